import { expect, test } from "vitest";
import { parseJsonBody } from "../../../../../src/adapters/kubernetes/http/json-body.ts";
import { shareEqualParts } from "../../../../../src/adapters/kubernetes/watch/cached-object.ts";
import { largeCrd } from "../../../../support/manifests/large-crd.ts";

const CRD = { ...largeCrd("example.com", 'é ,"spec": and ,"status":{'), status: {} };

function parse(value: object) {
  return parseJsonBody(Buffer.from(JSON.stringify(value)));
}

test("the response to a write and the later events of a CRD have one spec", () => {
  const written = shareEqualParts(parse(CRD), undefined);
  const object = { ...CRD, status: { conditions: [{ type: "Established", status: "True" }] } };
  const event = parse({ type: "MODIFIED", object });
  expect(event).toEqual({ type: "MODIFIED", object });
  expect(shareEqualParts(event.object, undefined).spec).toBe(written.spec);
});

test("a change of one character in the spec is seen", () => {
  const [first, second] = ["a", "b"].map((text) => ({ ...largeCrd("x.io", text), status: {} }));
  expect([parse(first), parse(second)]).toEqual([first, second]);
});

const { spec, status, ...head } = CRD;

test.each([
  { layout: "no status", value: { ...head, spec } },
  { layout: "the status first", value: { ...head, status, spec } },
  { layout: "a field after the spec", value: { ...head, spec, other: 1, status } },
  { layout: "a status inside the spec", value: { ...head, spec: { ...spec, status } } },
  { layout: "an earlier spec", value: { ...head, metadata: { a: 1, spec: {} }, spec, status } },
  { layout: "a spec that is a list", value: { ...head, spec: [spec], status } },
  { layout: "a list around it", value: { items: [CRD, CRD] } },
])("a CRD with $layout is parsed correctly", ({ value }) => {
  expect(parse(value)).toEqual(value);
});

test.each(['"served":true', '"status":{}}'])("a CRD that lacks %s is invalid", (part) => {
  parse(CRD);
  expect(parseJsonBody(Buffer.from(JSON.stringify(CRD).replace(part, "")))).toBeUndefined();
});

import { expect, test } from "vitest";
import { type Json, type JsonObject } from "../../../../../src/core/model/object/json.ts";
import { diffManifests } from "../../../../../src/core/report/diff/change.ts";
import { diffFields } from "../../../../../src/core/report/diff/fields.ts";
import { diffLines } from "../../../../../src/core/report/diff/lines.ts";

const ID = { group: "", kind: "ConfigMap", namespace: "shop", name: "a" };

/** The diff of two objects, in at most 20 lines. */
function diffText(before: JsonObject | undefined, after: JsonObject, options = {}): string {
  return diffLines(
    diffFields(before, after, { id: ID, serverObjects: [], isSensitive: false, ...options }),
    20,
  ).join("\n");
}

test("one changed line of a long text is shown with its context", () => {
  const text = Array.from({ length: 900 }, (_, index) => `line ${index}`).join("\n");
  expect(diffText({ data: { text } }, { data: { text: text.replace("line 700", "new") } })).toBe(
    "  data.text:\n    line 698\n    line 699\n-   line 700\n+   new\n    line 701\n    line 702",
  );
});

test("a change of type is visible", () => {
  expect(diffText({ spec: { a: 1 } }, { spec: { a: "1" } })).toBe('  spec.a:\n-   1\n+   "1"');
});

test("the labels of a new object are one block", () => {
  expect(diffText(undefined, { metadata: { name: "a", labels: { a: "b", c: "d" } } })).toBe(
    "  metadata.labels:\n+   a: b\n+   c: d",
  );
});

test("a Secret shows its keys, but neither data nor annotations", () => {
  const secret = {
    metadata: { annotations: { copy: "hidden" } },
    stringData: { a: "hidden" },
    type: "Opaque",
  };
  expect(diffText(undefined, secret, { id: { ...ID, kind: "Secret" } })).toBe(
    "  metadata.annotations:\n+   (secret)\n  stringData:\n+   a: (secret)\n  type:\n+   Opaque",
  );
});

test("an object with decrypted values has all values masked, even in the key of a list item", () => {
  // managedFields shows that `ip` is the list's key, so its value would appear in the path.
  const fieldsV1 = { "f:spec": { "f:hosts": { 'k:{"ip":"hidden/1"}': { "f:ip": {} } } } };
  const serverObjects = [
    {
      metadata: {
        managedFields: [
          { manager: "m", operation: "Apply", apiVersion: "v1", fieldsType: "FieldsV1", fieldsV1 },
        ],
      },
    },
  ];
  const text = diffText(
    { spec: { hosts: [{ ip: "hidden/1" }] } },
    { spec: { hosts: [] } },
    { isSensitive: true, serverObjects },
  );
  expect(text).toBe("  spec.hosts[(secret)]:\n-   (secret)");
});

test.each<[string, JsonObject, Json, Json, string]>([
  ["a set item", { 'v:"hidden/1"': {} }, ["hidden/1"], [], '[="(secret)"]'],
  ["a keyed item", { 'k:{"ip":"hidden/1"}': {} }, [{ ip: "hidden/1" }], [], "[ip=(secret)]"],
  ["a map key", { "f:hidden/1": {} }, { "hidden/1": "a" }, {}, "(secret)"],
])(
  "a secret pasted as %s is masked in the path of its removal",
  (...[, fields, pasted, empty, end]) => {
    const fieldsV1 = { "f:spec": { "f:hosts": fields } };
    const managedFields = [
      { manager: "m", operation: "Update", apiVersion: "v1", fieldsType: "FieldsV1", fieldsV1 },
    ];
    function pathsOf(before: Json, after: Json): readonly string[] {
      return diffFields(
        { spec: { hosts: before } },
        { spec: { hosts: after } },
        {
          id: ID,
          serverObjects: [{ metadata: { managedFields } }],
          isSensitive: false,
          maskOld: (text) => text.replaceAll("hidden/1", "(secret)"),
        },
      ).map(({ path }) => path);
    }
    expect(pathsOf(pasted, empty)).toEqual([`/spec/hosts/${end}`]);
    // Masking what Git adds would tell its author that it matches a secret.
    expect(pathsOf(empty, pasted)).toEqual([expect.stringContaining("hidden~11")]);
  },
);

test("generated values and credentials in URLs are masked", () => {
  const wanted = { data: { password: "hidden-password", url: "postgres://me:hidden@db" } };
  const change = {
    step: undefined,
    live: {},
    applied: {},
    wanted,
    isSensitive: false,
    generated: [{ path: ["data", "password"] }],
  };
  expect(diffManifests(ID, change)?.fields).toEqual([
    { path: "/data", after: { password: "(secret)", url: "postgres://(credentials)@db" } },
  ]);
});

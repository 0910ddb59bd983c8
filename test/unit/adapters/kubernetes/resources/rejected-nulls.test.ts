import { expect, test } from "vitest";
import { sendManifest } from "../../../../../src/adapters/kubernetes/resources/rejected-nulls.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";

function nullAt(field: string): JsonObject {
  const message = `Invalid value: "null": ${field} in body must be of type object: "null"`;
  return { details: { causes: [{ field, message }] } };
}

/** All that is sent to a server that gives these errors, and then accepts. */
async function requestsFor(
  body: JsonObject,
  errors: readonly JsonObject[],
  isDryRun = false,
): Promise<readonly unknown[]> {
  const requests: unknown[] = [];
  const remaining = [...errors];
  async function send(request: unknown) {
    requests.push(request);
    const error = remaining.shift();
    return {
      status: error ? 422 : 200,
      body: error ?? { metadata: { resourceVersion: "8" } },
      retryAfterMs: undefined,
    };
  }
  await sendManifest(body, { send, patch: isDryRun ? undefined : send });
  return requests.slice(1);
}

test("only the nulls that the server rejects are dropped", async () => {
  const spec = { limit: null, other: null, steps: [{ run: "a" }, { run: null }] };
  const errors = [
    { message: "failed: .spec.other: field not declared in schema" },
    nullAt("spec.steps[4].run"),
  ];
  expect((await requestsFor({ spec }, errors)).at(-1)).toEqual({
    spec: { limit: null, steps: [{ run: "a" }, {}] },
  });
});

test.each([
  [{ other: 1 }, { message: ".spec.other: field not declared in schema" }],
  [{ other: {} }, { message: ".spec.other: field not declared in schema" }],
  [
    { config: {} },
    { details: { causes: [{ field: "spec.config", message: "too few properties" }] } },
  ],
])("the spec %j is not sent again after %j", async (spec, error) => {
  expect(await requestsFor({ spec }, [error])).toEqual([]);
});

const EMPTIED = { metadata: { resourceVersion: "7" }, spec: { config: {} } };

test("a map is emptied by a patch that keeps the apply's precondition", async () => {
  expect(await requestsFor(EMPTIED, [nullAt("spec.config")])).toEqual([
    [
      { op: "replace", path: "/metadata/resourceVersion", value: "7" },
      { op: "replace", path: "/spec/config", value: {} },
    ],
    { ...EMPTIED, metadata: { resourceVersion: "8" } },
  ]);
});

test("a dry run omits that map", async () => {
  expect(await requestsFor(EMPTIED, [nullAt("spec.config")], true)).toEqual([
    { ...EMPTIED, spec: {} },
  ]);
});

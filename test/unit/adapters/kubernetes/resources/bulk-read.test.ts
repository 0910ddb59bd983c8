import { expect, test } from "vitest";
import { readMany } from "../../../../../src/adapters/kubernetes/resources/bulk-read.ts";

function refOf(kind: string, namespace: string, name: string) {
  return { id: { group: "", kind, namespace, name }, apiVersion: "v1" };
}

test("a namespace that does not exist is listed once, and only the listed objects are read", async () => {
  // The namespace `old` exists and `new` does not, although `left-over` survives in it.
  const existingNames = new Set(["old", "a", "left-over"]);
  const requests: string[] = [];
  const refs = [
    ...["a", "b"].map((name) => refOf("ConfigMap", "old", name)),
    ...["c", "d", "left-over"].map((name) => refOf("ConfigMap", "new", name)),
    ...["old", "new"].map((name) => refOf("Namespace", "", name)),
  ];
  const observations = await readMany(refs, {
    concurrency: 1,
    async read({ id: { name } }) {
      requests.push(name);
      return existingNames.has(name) ? { kind: "present", object: {} } : { kind: "absent" };
    },
    async listNames({ id }) {
      requests.push(`list ${id.namespace}`);
      return existingNames;
    },
  });
  expect(requests.toSorted()).toEqual(["a", "b", "left-over", "list new", "new", "old"]);
  expect(observations.size).toBe(refs.length);
  expect(
    [...observations].flatMap(([key, { kind }]) => (kind === "present" ? key : [])).toSorted(),
  ).toEqual(["ConfigMap/new/left-over", "ConfigMap/old/a", "Namespace/old"]);
});

import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { buildObject, updateErrorsOf, validationErrorsOf } from "./kind-fixture.ts";

/**
 * Reads validation errors recorded from kube-apiserver 1.34 with `dryRun=All`, without syntax
 * explanations and diffs of Go structs. In each row of the file, `parts` holds the object's fields,
 * `change` the merge patch of an update, and `faults` the expected errors.
 */
function readRecordedRows(file: string): readonly JsonObject[] {
  const lines = readFileSync(new URL(file, import.meta.url), "utf8")
    .trim()
    .split("\n");
  return lines.map((line): unknown => JSON.parse(line)).filter(isJsonObject);
}

function summarize(row: JsonObject): string {
  return JSON.stringify(row["change"] ?? row["parts"]).slice(0, 120);
}

describe("create errors match the real server's", () => {
  const rows = readRecordedRows("recorded-faults.jsonl");
  const kinds = [...new Set(rows.map((each) => textAt(each, "kind") ?? ""))];

  test.each(kinds)("for %s", (kind) => {
    const kindRows = rows.filter((each) => each["kind"] === kind);
    const expected = kindRows.map((row) => [summarize(row), listAt(row, "faults")]);
    const actual = kindRows.map((row) => [
      summarize(row),
      validationErrorsOf(
        buildObject(kind, objectAt(row, "parts") ?? {}, textAt(row, "name") ?? "x"),
      ),
    ]);
    expect(actual).toEqual(expected);
  });
});

describe("update errors match the real server's", () => {
  const rows = readRecordedRows("recorded-changes.jsonl");
  const kinds = [...new Set(rows.map((each) => textAt(each, "kind") ?? ""))];

  test.each(kinds)("for %s", (kind) => {
    const kindRows = rows.filter((each) => each["kind"] === kind);
    const expected = kindRows.map((row) => [summarize(row), listAt(row, "faults")]);
    const actual = kindRows.map((row) => [
      summarize(row),
      updateErrorsOf(
        buildObject(kind, objectAt(row, "parts") ?? {}),
        objectAt(row, "change") ?? {},
      ),
    ]);
    expect(actual).toEqual(expected);
  });
});

test("a CRD's schema may have an example and a link to documentation", () => {
  const spec = { type: "string", example: "a", externalDocs: { url: "https://docs.example" } };
  const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
  const definition = {
    group: "docs.test",
    names: { kind: "Foo", plural: "foos" },
    scope: "Namespaced",
    versions: [{ name: "v1", served: true, storage: true, schema }],
  };
  const kind = "apiextensions.k8s.io/v1 CustomResourceDefinition";
  expect(validationErrorsOf(buildObject(kind, { spec: definition }, "foos.docs.test"))).toEqual([]);
});

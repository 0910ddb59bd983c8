import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { updateErrorsOf, validationErrorsOf, write } from "./kind-bench.ts";

/**
 * Validation errors recorded from kube-apiserver 1.34 with `dryRun=All`. Syntax explanations and
 * diffs of Go structs are removed. For an update, `faults` are the errors of its merge patch.
 */
function recorded(file: string): readonly JsonObject[] {
  const lines = readFileSync(new URL(file, import.meta.url), "utf8")
    .trim()
    .split("\n");
  return lines.map((line): unknown => JSON.parse(line)).filter(isJsonObject);
}

function brief(row: JsonObject): string {
  return JSON.stringify(row["change"] ?? row["parts"]).slice(0, 120);
}

describe("create errors match the real server's", () => {
  const rows = recorded("recorded-faults.jsonl");
  const kinds = [...new Set(rows.map((each) => textAt(each, "kind") ?? ""))];

  test.each(kinds)("%s", (kind) => {
    const own = rows.filter((each) => each["kind"] === kind);
    const expected = own.map((row) => [brief(row), listAt(row, "faults")]);
    const found = own.map((row) => [
      brief(row),
      validationErrorsOf(write(kind, objectAt(row, "parts") ?? {}, textAt(row, "name") ?? "x")),
    ]);
    expect(found).toEqual(expected);
  });
});

describe("update errors match the real server's", () => {
  const rows = recorded("recorded-changes.jsonl");
  const kinds = [...new Set(rows.map((each) => textAt(each, "kind") ?? ""))];

  test.each(kinds)("%s", (kind) => {
    const own = rows.filter((each) => each["kind"] === kind);
    const expected = own.map((row) => [brief(row), listAt(row, "faults")]);
    const found = own.map((row) => [
      brief(row),
      updateErrorsOf(write(kind, objectAt(row, "parts") ?? {}), objectAt(row, "change") ?? {}),
    ]);
    expect(found).toEqual(expected);
  });
});

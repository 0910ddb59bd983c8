import { expect, test } from "vitest";
import { checkContentType } from "../../../src/api/http/negotiation.ts";
import type { Verb } from "../../../src/api/http/verb.ts";

const VERBS: readonly Verb[] = ["create", "update", "patch", "delete"];
const PROTOBUF = "application/vnd.kubernetes.protobuf";
const STRATEGIC = "application/strategic-merge-patch+json";

// Columns: the verb and whether the kind is built-in or custom, the Content-Type, the outcome.
test.each<[string, string, string]>([
  ["create built-in", "", "accepted"],
  ["create built-in", "application/json", "accepted"],
  ["create built-in", "application/yaml", "accepted"],
  ["create built-in", PROTOBUF, "accepted"],
  ["create custom", PROTOBUF, "rejected"],
  ["create built-in", "text/plain", "rejected"],
  ["update custom", "application/x-www-form-urlencoded", "rejected"],
  ["delete built-in", "text/plain", "rejected"],
  ["get built-in", "text/plain", "rejected"],
  ["patch built-in", STRATEGIC, "accepted"],
  ["patch custom", STRATEGIC, "rejected"],
  ["patch built-in", "application/apply-patch+yaml", "accepted"],
  ["patch built-in", "application/json", "rejected"],
  ["patch built-in", "", "rejected"],
])("%s, with a body of type '%s': %s", (verbAndKind, contentType, expected) => {
  const [name = "", kind] = verbAndKind.split(" ");
  const verb = VERBS.find((each) => each === name) ?? "get";
  const request = { verb, isCustom: kind === "custom", contentType, hasBody: true };
  expect(outcome(request)).toBe(expected);
});

test("a delete without a body may have any content type", () => {
  const request = { verb: "delete" as const, isCustom: false, contentType: "text/plain" };
  expect(outcome({ ...request, hasBody: false })).toBe("accepted");
});

function outcome(request: Parameters<typeof checkContentType>[0]): string {
  try {
    checkContentType(request);
    return "accepted";
  } catch {
    return "rejected";
  }
}

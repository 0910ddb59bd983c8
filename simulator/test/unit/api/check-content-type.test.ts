import { expect, test } from "vitest";
import { checkContentType } from "../../../src/api/http/negotiation.ts";
import type { Verb } from "../../../src/api/http/verb.ts";

const VERBS: readonly Verb[] = ["create", "update", "patch", "delete"];
const PROTOBUF = "application/vnd.kubernetes.protobuf";
const STRATEGIC = "application/strategic-merge-patch+json";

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
])("%s, with a body of type '%s': %s", (what, contentType, expected) => {
  const [name = "", kind] = what.split(" ");
  const verb = VERBS.find((each) => each === name) ?? "get";
  const sent = { verb, isCustom: kind === "custom", contentType, hasBody: true };
  expect(outcome(sent)).toBe(expected);
});

test("a delete without a body may have any content type", () => {
  const sent = { verb: "delete" as const, isCustom: false, contentType: "text/plain" };
  expect(outcome({ ...sent, hasBody: false })).toBe("accepted");
});

function outcome(sent: Parameters<typeof checkContentType>[0]): string {
  try {
    checkContentType(sent);
    return "accepted";
  } catch {
    return "rejected";
  }
}

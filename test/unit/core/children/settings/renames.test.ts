import { expect, test } from "vitest";
import { indexFormerNames } from "../../../../../src/core/children/settings/renames.ts";

function child(name) {
  return { name, namespace: "web", source: { url: "git", path: "web" }, helm: {} };
}

test("a child that was renamed twice succeeds the later of its former names", () => {
  const states = new Map([
    ["first", { createdAt: "2026-01-01T00:00:00Z" }],
    ["second", { createdAt: "2026-01-02T00:00:00Z" }],
  ]);
  for (const names of [
    ["first", "second"],
    ["second", "first"],
  ]) {
    expect(indexFormerNames(names.map(child), states)(child("third"))).toBe("second");
  }
});

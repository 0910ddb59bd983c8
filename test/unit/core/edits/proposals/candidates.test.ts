import { expect, test } from "vitest";
import { DisclosureRule } from "../../../../../src/core/drift/disclosure/rule.ts";
import {
  isPartOfEdit,
  toProposedDrift,
} from "../../../../../src/core/edits/proposals/candidates.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

const URL = "https://bot:hunter2@host";

function propose(drift: object) {
  return toProposedDrift(
    { drift: { ...proposedDrift("x"), at: "", ...drift } },
    undefined,
    new DisclosureRule({ showsAll: true }),
  );
}

test.each<[string, object, string | undefined]>([
  ["a value", {}, undefined],
  ["a removal", { live: undefined, class: "removed" }, undefined],
  ["a value of 8 KiB", { live: "x".repeat(8_192) }, undefined],
  ["a longer value", { live: "x".repeat(8_193) }, "masked"],
  [
    "a Secret's data",
    { id: { group: "", kind: "Secret", namespace: "shop", name: "a" } },
    "masked",
  ],
  ["an object with secret values", { isSensitive: true }, "masked"],
  ["a URL with a password", { live: URL }, "credential"],
  ["the replacement of such a URL", { desired: URL }, "masked"],
  ["a key with a password", { path: "/data/https:~1~1bot:hunter2@host" }, "masked"],
  ["a deleted object", { class: "missing", path: "" }, "missing-object"],
])("the reason to withhold %s", (_, drift, reason) => {
  const proposed = propose(drift);
  expect(proposed.withheld).toBe(reason);
  expect(JSON.stringify(proposed)).not.toContain("hunter2");
});

test("a manager's name is masked, and its edit is kept", () => {
  expect(propose({ manager: URL })).toMatchObject({
    live: "2",
    manager: expect.not.stringContaining("hunter2"),
  });
});

test("of a value that is too long, the lines that differ are kept", () => {
  const head = "# padding\n".repeat(1_000);
  const proposed = propose({ desired: `${head}timeout 30;\n`, live: `${head}timeout 90;\n` });
  expect(proposed.live).toBeUndefined();
  expect(proposed.excerpt?.slice(-2)).toEqual(["-   timeout 30;", "+   timeout 90;"]);
});

test.each([
  ["changed", "/data/x", true],
  ["missing", "", true],
  ["coowned", "/data/x", false],
  ["removed", "/metadata/annotations/lockstep.dev~1revision", false],
  ["removed", "/metadata/labels/source.lockstep.dev~11234", false],
] as const)("a drift of class %s at %j is part of an edit: %s", (kind, path, expected) => {
  expect(isPartOfEdit({ class: kind, path })).toBe(expected);
});

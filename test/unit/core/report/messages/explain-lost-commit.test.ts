import { expect, test } from "vitest";
import { explainLostCommit } from "../../../../../src/core/report/messages/errors.ts";

test.each([
  ["lost", /^commit 1a2b3c4, .* is not in the repository: .* reapplied; /],
  ["unreachable", /^commit 1a2b3c4, .* cannot be read: .* held until it can be$/],
] as const)("explains the effect of a commit that is %s", (cause, sentence) => {
  expect(explainLostCommit("1a2b3c4d5e6f", cause)).toMatch(sentence);
});

test("the advice also covers `lockstep sync` from a folder, which has no commit", () => {
  expect(explainLostCommit("1a2b3c4d5e6f", "lost")).toMatch(
    /; this is expected after a sync from a folder; if the commit was removed from Git, push it again/,
  );
});

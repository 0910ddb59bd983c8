import { expect, test } from "vitest";
import { listPromotedStacks } from "../../../../../src/core/release/promotion/changes.ts";

// Each rollout is `trigger commit before after`, oldest first. The target branch lacks only `new`.
test.each([
  ["a release", ["commit old 1.3.0 1.4.1", "commit new 1.4.1 1.4.2"], "1.4.1 1.4.2"],
  [
    "a rollback of the branch's version",
    ["commit old 1.3.0 1.4.1", "rollback older 1.4.1 1.3.0", "commit new 1.3.0 1.4.2"],
    "1.4.1 1.4.2",
  ],
  [
    "a rollback whose predecessor has left the history",
    ["rollback older 1.4.1 1.3.0", "commit new 1.3.0 1.4.2"],
    "1.4.1 1.4.2",
  ],
  ["a hot-fix", ["commit old 1.3.0 1.4.1", "commit new 1.4.1-fix 1.4.2"], "1.4.1 1.4.2"],
  [
    "a return to the branch's version",
    ["commit old 1.3.0 1.4.1", "rollback older 1.4.1 1.3.0", "commit new 1.3.0 1.4.1"],
    undefined,
  ],
])("after %s, the old version is the target branch's", (_, lines, expected) => {
  const rollouts = lines.map((line, index) => {
    const [trigger, commit, before, after] = line.split(" ");
    const versions = [{ id: "Deployment.apps/web/web", before, after }];
    return { number: index + 1, trigger, commit, content: after, versions };
  });
  const stack = { name: "web", isParent: false, rollouts: rollouts.toReversed() };
  const [promoted] = listPromotedStacks([stack], new Set(["new"]));
  expect(promoted?.versions.map(({ after, before }) => `${before} ${after}`).join()).toBe(expected);
});

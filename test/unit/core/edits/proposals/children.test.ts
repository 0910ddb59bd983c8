import { expect, test } from "vitest";
import { copyChildProposals } from "../../../../../src/core/edits/proposals/children.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

test("the proposals of a child whose state is unknown are kept until the child is certainly gone", () => {
  const declined = { state: "open", foundAtMs: 0, pullRequest: 1, outcome: "declined" } as const;
  const [ofParent, ofStartingChild, ofGoneChild] = [undefined, "starting", "gone"].map((stack) => ({
    ...declined,
    drifts: [proposedDrift(stack ?? "own")],
    stack,
  }));
  // The callback says whether a child without known state may still exist.
  const next = copyChildProposals(
    [ofParent, ofStartingChild, ofGoneChild],
    new Map(),
    (name) => name === "starting",
  );
  expect(next).toEqual([ofParent, ofStartingChild]);
});

import { expect, test } from "vitest";
import { copyChildProposals } from "../../../../../src/core/drift/proposals/children.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

test("the proposals of a child whose state is unknown stay until it is certainly gone", () => {
  const declined = { state: "open", foundAtMs: 0, pullRequest: 1, isDeclined: true } as const;
  const [own, starting, gone] = [undefined, "starting", "gone"].map((stack) => ({
    ...declined,
    drift: proposedDrift(stack ?? "own"),
    stack,
  }));
  // The callback says whether a child without known state may still exist.
  const next = copyChildProposals([own, starting, gone], new Map(), (name) => name === "starting");
  expect(next).toEqual([own, starting]);
});

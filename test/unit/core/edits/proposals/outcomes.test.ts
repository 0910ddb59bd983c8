import { expect, test } from "vitest";
import {
  applyPullRequestState,
  assignPullRequest,
} from "../../../../../src/core/edits/proposals/outcomes.ts";
import { editIdentity } from "../../../../../src/core/edits/proposals/proposal.ts";
import {
  formatProposals,
  proposalCandidate,
  proposalsAfterPass,
  proposedDrift,
} from "../../../../support/documents/proposal-builder.ts";

// Three edits by different tools. Pull request 3 offers the first, lists the second and lacks the third.
const EDITS = proposalsAfterPass(
  [],
  0,
  ["x", "y", "z"].map((name) =>
    proposalCandidate(proposedDrift(name, { manager: `kubectl-${name}` }), "observed"),
  ),
);
const SHOWN = assignPullRequest(
  EDITS,
  3,
  new Map([
    [editIdentity(EDITS[0]), { isOffered: true }],
    [editIdentity(EDITS[1]), { isOffered: false }],
  ]),
);

function after(state: "open" | "merged" | "closed", base = "main", proposals = SHOWN) {
  return applyPullRequestState(proposals, { number: 3, state, base }, "main");
}

test.each([
  ["open", "main", ["pending", "pending", "pending"]],
  ["closed", "main", ["declined", "acknowledged", "pending"]],
  ["merged", "main", ["merged", "acknowledged", "pending"]],
  ["merged", "next", ["declined", "acknowledged", "pending"]],
] as const)("a pull request that is %s, into %s, leaves its edits %j", (state, base, outcomes) => {
  expect(after(state, base).map(({ outcome }) => outcome)).toEqual(outcomes);
});

test("reopening a pull request brings its edits back", () => {
  expect(after("open", "main", after("closed"))).toEqual(SHOWN);
});

test("an edit that was removed from a pull request is not finished with it", () => {
  expect(after("closed", "main", assignPullRequest(SHOWN, 3, new Map()))).toEqual(EDITS);
});

test("the next pull request leaves finished edits where they are", () => {
  const all = new Map(EDITS.map((each) => [editIdentity(each), { isOffered: true }]));
  expect(formatProposals(assignPullRequest(after("closed"), 4, all))).toEqual([
    "open /data/x=2 in 3 declined",
    "open /data/y=2 in 3 acknowledged",
    "open /data/z=2 in 4",
  ]);
});

test("an edit that an earlier pull request listed is acknowledged", () => {
  const next = applyPullRequestState(SHOWN, { number: 4, state: "open", base: "main" }, "main");
  expect(formatProposals(next)[1]).toBe("open /data/y=2 in 3 acknowledged");
});

test("the same array is returned if nothing changes", () => {
  expect(applyPullRequestState(SHOWN, undefined, "main")).toBe(SHOWN);
  expect(after("open")).toBe(SHOWN);
});

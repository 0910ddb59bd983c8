import { describe, expect, test } from "vitest";
import { compileManagerPattern } from "../../../../../src/core/drift/ownership/rules/field-managers.ts";
import {
  driftIdentity,
  type ProposalCandidate,
  TRACKED_PROPOSALS_MAX,
} from "../../../../../src/core/drift/proposals/proposal.ts";
import {
  applyPullRequestState,
  assignPullRequest,
  dropProposals,
} from "../../../../../src/core/drift/proposals/tracking.ts";
import {
  formatProposals,
  proposalCandidate,
  proposalsAfterPass,
  proposalsAfterPassWithRules,
  proposedDrift,
  RULES,
} from "../../../../support/documents/proposal-builder.ts";

// A proposal is a drifted value that Lockstep offers to commit to Git in a pull request. Each
// expected one is `state path=live [in <pull request>] [declined]`. `proposalsAfterPass` takes the
// earlier proposals, the day of the pass, and the drift it found in the ConfigMap `a`, the only
// object that it checks. By default, drift is by kubectl-edit, and expires 7 days after its revert.
describe("which drift is proposed", () => {
  test.each<[string, ProposalCandidate, readonly string[]]>([
    [
      "observed drift is proposed",
      proposalCandidate(proposedDrift("x"), "observed"),
      ["open /data/x=2"],
    ],
    [
      "a controller's change is proposed in observe mode",
      proposalCandidate(proposedDrift("x", { manager: "bot" }), "observed"),
      ["open /data/x=2"],
    ],
    [
      "drift in create-only mode is not proposed",
      proposalCandidate(proposedDrift("x"), "observed", "create-only"),
      [],
    ],
    [
      "a user's change is proposed after its revert",
      proposalCandidate(proposedDrift("x"), "reverted"),
      ["reverted /data/x=2"],
    ],
    [
      "a controller's change is not proposed after its revert",
      proposalCandidate(proposedDrift("x", { manager: "bot" }), "reverted"),
      [],
    ],
    [
      "drift whose revert failed is proposed",
      proposalCandidate(proposedDrift("x", { manager: "bot" }), "failed"),
      ["open /data/x=2"],
    ],
    [
      "a field that a controller contests is not proposed",
      proposalCandidate(proposedDrift("x", { manager: "bot" }), "contested"),
      [],
    ],
    [
      "a field that a user contests is proposed",
      proposalCandidate(proposedDrift("x"), "contested"),
      ["open /data/x=2"],
    ],
    ["ignored drift is not proposed", proposalCandidate(proposedDrift("x"), "ignored"), []],
    ["skipped drift is not proposed", proposalCandidate(proposedDrift("x"), "skipped"), []],
  ])("%s", (_, drift, expected) => {
    expect(formatProposals(proposalsAfterPass([], 0, [drift]))).toEqual(expected);
  });

  test.each([
    "kubectl",
    "kubectl-edit",
    "k9s",
    "rancher",
    "headlamp",
    "lens",
    "Mozilla",
    "node-fetch",
  ])("%s counts as a user's tool, and reports.people adds others", (manager) => {
    const drift = proposalCandidate(proposedDrift("x", { manager }), "reverted");
    expect(proposalsAfterPass([], 0, [drift])).toHaveLength(1);
    const otherManagerDrift = proposalCandidate(
      proposedDrift("x", { manager: `not-${manager}` }),
      "reverted",
    );
    expect(proposalsAfterPass([], 0, [otherManagerDrift])).toHaveLength(0);
    const people = [compileManagerPattern(`not-${manager.slice(0, 3)}*`)];
    expect(
      proposalsAfterPassWithRules(
        { ...RULES, people },
        { proposals: [], day: 0, drifts: [otherManagerDrift] },
      ),
    ).toHaveLength(1);
  });

  test("open drift is proposed until it ends, and reverted drift until it expires", () => {
    const proposals = proposalsAfterPass([], 0, [
      proposalCandidate(proposedDrift("x"), "observed"),
      proposalCandidate(proposedDrift("y"), "reverted"),
    ]);
    expect(formatProposals(proposalsAfterPass(proposals, 1, []))).toEqual(["reverted /data/y=2"]);
    expect(formatProposals(proposalsAfterPass(proposals, 6.9, []))).toEqual(["reverted /data/y=2"]);
    expect(formatProposals(proposalsAfterPass(proposals, 7, []))).toEqual([]);
  });

  test("an object that was not checked keeps its proposals", () => {
    const uncheckedDrift = proposedDrift("x", {
      id: { group: "", kind: "ConfigMap", namespace: "shop", name: "b" },
    });
    const proposals = proposalsAfterPass([], 0, [proposalCandidate(uncheckedDrift, "observed")]);
    expect(formatProposals(proposalsAfterPass(proposals, 30, []))).toEqual(["open /data/x=2"]);
  });

  test("a new value replaces the proposal for its field, and is not declined", () => {
    const declined = declineAll(
      proposalsAfterPass([], 0, [proposalCandidate(proposedDrift("x"), "reverted")]),
    );
    expect(formatProposals(declined)).toEqual(["reverted /data/x=2 in 3 declined"]);
    expect(
      formatProposals(
        proposalsAfterPass(declined, 1, [
          proposalCandidate(proposedDrift("x", { live: "3" }), "reverted"),
        ]),
      ),
    ).toEqual(["reverted /data/x=3"]);
  });

  test("repeated drift stays declined, and its expiry restarts", () => {
    const proposals = declineAll(
      proposalsAfterPass([], 0, [proposalCandidate(proposedDrift("x"), "reverted")]),
    );
    const afterRepeat = proposalsAfterPass(proposals, 6, [
      proposalCandidate(proposedDrift("x"), "reverted"),
    ]);
    expect(formatProposals(afterRepeat)).toEqual(["reverted /data/x=2 in 3 declined"]);
    expect(formatProposals(proposalsAfterPass(afterRepeat, 12, []))).toEqual([
      "reverted /data/x=2 in 3 declined",
    ]);
  });

  test("the same array is returned if nothing changes", () => {
    const drifts = [proposalCandidate(proposedDrift("x"), "observed")];
    const proposals = proposalsAfterPass([], 0, drifts);
    expect(proposalsAfterPass(proposals, 1, drifts)).toBe(proposals);
    expect(applyPullRequestState(proposals, undefined, "main")).toBe(proposals);
    expect(
      applyPullRequestState(proposals, { number: 3, state: "closed", base: "main" }, "main"),
    ).toBe(proposals);
    expect(dropProposals(proposals, new Set())).toBe(proposals);
  });

  test("only the newest proposals are kept if there are too many", () => {
    const drifts = Array.from({ length: TRACKED_PROPOSALS_MAX + 5 }, (_, index) =>
      proposalCandidate(proposedDrift(`k${index}`), "observed"),
    );
    const proposals = proposalsAfterPass([], 0, drifts);
    expect(proposals).toHaveLength(TRACKED_PROPOSALS_MAX);
    expect(proposals[0]?.drift.path).toBe("/data/k5");
  });
});

test("a proposal with a time in the future expires", () => {
  const proposals = proposalsAfterPass([], 0, [proposalCandidate(proposedDrift("x"), "reverted")]);
  const futureProposals = proposals.map((proposal) => ({ ...proposal, foundAtMs: 8.64e15 }));
  expect(proposalsAfterPass(futureProposals, 1, [])).toEqual([]);
});

// The last argument of `applyPullRequestState` is the stack's source branch.
describe("the state of the pull request", () => {
  const proposals = proposalsAfterPass([], 0, [
    proposalCandidate(proposedDrift("x"), "observed"),
    proposalCandidate(proposedDrift("y"), "observed"),
  ]);
  const proposalIds = proposals.slice(0, 1).map(({ drift }) => driftIdentity(drift));
  const assigned = assignPullRequest(proposals, 3, new Set(proposalIds));

  test("closing it declines only the changes that it contains", () => {
    expect(
      formatProposals(
        applyPullRequestState(assigned, { number: 3, state: "closed", base: "main" }, "main"),
      ),
    ).toEqual(["open /data/x=2 in 3 declined", "open /data/y=2"]);
  });

  test("reopening it proposes the changes again", () => {
    const closed = applyPullRequestState(
      assigned,
      { number: 3, state: "closed", base: "main" },
      "main",
    );
    expect(
      applyPullRequestState(closed, { number: 3, state: "open", base: "main" }, "main"),
    ).toEqual(assigned);
  });

  test("merging it declines its changes only if its base is not the source branch", () => {
    expect(
      applyPullRequestState(assigned, { number: 3, state: "merged", base: "main" }, "main"),
    ).toBe(assigned);
    const mergedElsewhere = applyPullRequestState(
      assigned,
      { number: 3, state: "merged", base: "next" },
      "main",
    );
    expect(formatProposals(mergedElsewhere)).toEqual(
      formatProposals(
        applyPullRequestState(assigned, { number: 3, state: "closed", base: "main" }, "main"),
      ),
    );
  });

  test("a change that was removed from it is not declined with it", () => {
    const unassigned = assignPullRequest(assigned, 3, new Set());
    expect(
      formatProposals(
        applyPullRequestState(unassigned, { number: 3, state: "closed", base: "main" }, "main"),
      ),
    ).toEqual(["open /data/x=2", "open /data/y=2"]);
  });
});

function declineAll(
  proposals: ReturnType<typeof proposalsAfterPass>,
): ReturnType<typeof proposalsAfterPass> {
  const allIdentities = new Set(proposals.map(({ drift }) => driftIdentity(drift)));
  return applyPullRequestState(
    assignPullRequest(proposals, 3, allIdentities),
    { number: 3, state: "closed", base: "main" },
    "main",
  );
}

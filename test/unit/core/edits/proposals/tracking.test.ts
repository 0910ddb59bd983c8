import { describe, expect, test } from "vitest";
import { compileManagerPattern } from "../../../../../src/core/drift/ownership/rules/field-managers.ts";
import {
  applyPullRequestState,
  assignPullRequest,
  markMerged,
} from "../../../../../src/core/edits/proposals/outcomes.ts";
import {
  editIdentity,
  type ProposalCandidate,
} from "../../../../../src/core/edits/proposals/proposal.ts";
import { updateProposals } from "../../../../../src/core/edits/proposals/tracking.ts";
import {
  formatProposals,
  proposalCandidate,
  proposalsAfterPass,
  proposalsAfterPassWithRules,
  proposedDrift,
  RULES,
} from "../../../../support/documents/proposal-builder.ts";

// A proposal is a manual edit that a pull request offers to commit to Git, or lists. Each
// expected one is `state path=live… [in <pull request>] [outcome]`. `proposalsAfterPass` takes the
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
      proposalCandidate(proposedDrift("y", { manager: "k9s" }), "reverted"),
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
  });
});

test("a proposal with a time in the future expires", () => {
  const proposals = proposalsAfterPass([], 0, [proposalCandidate(proposedDrift("x"), "reverted")]);
  const futureProposals = proposals.map((proposal) => ({ ...proposal, foundAtMs: 8.64e15 }));
  expect(proposalsAfterPass(futureProposals, 1, [])).toEqual([]);
});

const REMOVED = { class: "removed", live: undefined, manager: "" };

/** Drifts of one pass, as `name` or `[name, fields]`. */
function found(action: string, ...drifts: readonly (string | readonly [string, object])[]) {
  return drifts.map((each) => proposalCandidate(proposedDrift(...[each].flat()), action));
}

/** The proposals after one pass each day. */
function afterPasses(...passes: readonly (readonly ProposalCandidate[])[]) {
  return passes.reduce((proposals, drifts, day) => proposalsAfterPass(proposals, day, drifts), []);
}

describe("an edit", () => {
  test.each<[string, readonly ProposalCandidate[], readonly string[]]>([
    ["has all fields of one write", found("reverted", "x", "y"), ["reverted /data/x=2 /data/y=2"]],
    [
      "has no field of another tool",
      found("reverted", "x", ["y", { manager: "k9s" }]),
      ["reverted /data/x=2", "reverted /data/y=2"],
    ],
    [
      "has a removal whose writer is unknown",
      found("reverted", "x", ["y", REMOVED]),
      ["reverted /data/x=2 /data/y="],
    ],
    ["may be only a removal", found("reverted", ["y", REMOVED]), ["reverted /data/y="]],
    [
      "may be a deletion",
      found("reverted", ["", { ...REMOVED, class: "missing", path: "" }]),
      ["reverted ="],
    ],
    [
      "may be scaling to 0, which has no manager",
      found("reverted", ["", { path: "/spec/replicas", live: 0, manager: "" }]),
      ["reverted /spec/replicas=0"],
    ],
    ["is not a value that no client wrote", found("reverted", ["x", { manager: "" }]), []],
    ["is not a program's removal", found("reverted", ["y", { ...REMOVED, manager: "bot" }]), []],
    [
      "is not a field that a program replaced",
      found("reverted", ["x", { manager: "bot" }], ["y", REMOVED]),
      [],
    ],
    [
      "is a known user's write with any tool",
      found("reverted", ["x", { manager: "bot", user: "alice" }]),
      ["reverted /data/x=2"],
    ],
    [
      "is not joined by a program's fight",
      [...found("contested", ["x", { manager: "bot" }]), ...found("reverted", ["y", REMOVED])],
      ["reverted /data/y="],
    ],
  ])("%s", (_, drifts, expected) => {
    expect(formatProposals(afterPasses(drifts))).toEqual(expected);
  });

  test.each<[string, readonly (readonly ProposalCandidate[])[], readonly string[]]>([
    [
      "is separate from a later write of the same tool",
      [found("observed", "x"), found("observed", "x", "y")],
      ["open /data/x=2", "open /data/y=2"],
    ],
    [
      "is continued by a write to one of its live fields",
      [found("observed", "x", "y"), found("observed", "x", ["y", { live: "3", manager: "k9s" }])],
      ["open /data/y=3 /data/x=2"],
    ],
    [
      "loses a field that was undone by hand",
      [found("observed", "x", "y"), found("observed", "x")],
      ["open /data/x=2"],
    ],
    [
      "stays whole while only a part is reverted",
      [[...found("reverted", "x"), ...found("open", "y")], found("open", "y")],
      ["open /data/x=2 /data/y=2"],
    ],
    [
      "stays whole beside a later edit of one of its reverted fields",
      [found("reverted", "x", "y"), found("reverted", ["y", { live: "3" }])],
      ["reverted /data/x=2 /data/y=2", "reverted /data/y=3"],
    ],
    [
      "is the same if its repeat has no known writer",
      [found("reverted", ["y", { ...REMOVED, manager: "k9s" }]), found("reverted", ["y", REMOVED])],
      ["reverted /data/y="],
    ],
    [
      "stays one row through a fight",
      [found("reverted", ["y", REMOVED]), found("contested", ["y", REMOVED]), []],
      ["reverted /data/y="],
    ],
    [
      "outlives the deletion of its object",
      [found("reverted", "x"), found("reverted", ["", { ...REMOVED, class: "missing", path: "" }])],
      ["reverted /data/x=2", "reverted ="],
    ],
  ])("%s", (_, passes, expected) => {
    expect(formatProposals(afterPasses(...passes))).toEqual(expected);
  });

  test("that is recorded before its revert counts as reverted once it is gone", () => {
    const scan = { candidates: found("reverted", "x"), checkedKeys: new Set(), nowMs: 0 };
    const recorded = updateProposals([], { ...scan, isBeforeWrites: true }, RULES);
    expect(formatProposals(recorded)).toEqual(["open /data/x=2"]);
    expect(formatProposals(proposalsAfterPass(recorded, 0, []))).toEqual(["reverted /data/x=2"]);
  });

  test("that was declined does not return with a later write", () => {
    const declined = declineAll(afterPasses(found("observed", "x", "y")));
    const next = proposalsAfterPass(declined, 1, found("observed", "x", ["y", { live: "3" }]));
    expect(formatProposals(next)).toEqual(["open /data/x=2 in 3 declined", "open /data/y=3"]);
  });

  test("without values is new if it was written at another time", () => {
    const secret = {
      live: undefined,
      desired: undefined,
      withheld: "secret",
      at: "2026-01-01T00:00:00Z",
    };
    const finished = declineAll(afterPasses(found("reverted", ["x", secret])));
    const later = found("reverted", ["x", { ...secret, at: "2026-01-02T00:00:00Z" }]);
    expect(formatProposals(proposalsAfterPass(finished, 1, later))).toEqual(["reverted /data/x="]);
  });

  test("that was merged is forgotten, so that the same write is a new edit", () => {
    const proposals = afterPasses(found("reverted", "x"));
    const merged = markMerged(proposals, new Set(proposals.map(editIdentity)));
    expect(proposalsAfterPass(merged, 1, [])).toEqual([]);
    expect(formatProposals(proposalsAfterPass(merged, 1, found("reverted", "x")))).toEqual([
      "reverted /data/x=2",
    ]);
  });

  test("that is live and merged stays so, until Git has yet another value", () => {
    const proposals = afterPasses(found("observed", "x"));
    const merged = markMerged(proposals, new Set(proposals.map(editIdentity)));
    expect(proposalsAfterPass(merged, 1, found("observed", "x"))).toBe(merged);
    const next = proposalsAfterPass(merged, 1, found("observed", ["x", { desired: "7" }]));
    expect(formatProposals(next)).toEqual(["open /data/x=2"]);
  });

  test("of more fields than a pull request holds is listed for the whole object", () => {
    const names = Array.from({ length: 500 }, (_, index) => `k${index}`);
    expect(afterPasses(found("reverted", ...names))).toMatchObject([
      { drifts: [{ path: "", withheld: "too-large" }] },
    ]);
  });
});

function declineAll(
  proposals: ReturnType<typeof proposalsAfterPass>,
): ReturnType<typeof proposalsAfterPass> {
  const allIdentities = new Map(proposals.map((each) => [editIdentity(each), { isOffered: true }]));
  return applyPullRequestState(
    assignPullRequest(proposals, 3, allIdentities),
    { number: 3, state: "closed", base: "main" },
    "main",
  );
}

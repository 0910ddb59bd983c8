import { describe, expect, test } from "vitest";
import {
  driftIdentity,
  EMPTY_PULL_REQUEST_RECORD,
  isProposable,
  type ProposedDrift,
} from "../../../../../src/core/drift/proposals/proposal.ts";
import {
  parseProposals,
  serializeProposals,
} from "../../../../../src/core/drift/proposals/storage.ts";
import {
  applyPullRequestState,
  assignPullRequest,
} from "../../../../../src/core/drift/proposals/tracking.ts";
import {
  proposalCandidate,
  proposalsAfterPass,
  proposedDrift,
} from "../../../../support/documents/proposal-builder.ts";

// A proposal is a drifted value that Lockstep offers to commit to Git in a pull request.
// `proposalsAfterPass` takes the earlier proposals, the day of the pass, and the drift it found.
describe("proposals in the state ConfigMap", () => {
  test("survive a round trip", () => {
    const values = [null, true, 7, "é\n", { a: [1, { b: null }] }, undefined];
    const proposals = proposalsAfterPass(
      [],
      3,
      values.map((live, index) =>
        proposalCandidate(proposedDrift(`k${index}`, { live }), "observed"),
      ),
    );
    const stored = {
      proposals,
      // `notes` is the stored state of the pull request: the last pushed commit, and the newest
      // pull request number before it was opened.
      notes: { ...EMPTY_PULL_REQUEST_RECORD, pushed: "0123abcd", newest: 7, isUnlabelled: true },
    };
    expect(parseProposals(serializeProposals(stored))).toEqual(stored);
    expect(parseProposals(serializeProposals({ ...stored, proposals: [] }))).toEqual({
      ...stored,
      proposals: [],
    });
    expect(serializeProposals({ proposals: [], notes: EMPTY_PULL_REQUEST_RECORD })).toBe("");
  });

  test.each(['"', "\n", "\u0001"])(
    "a long value of %j, which JSON must escape, is stored along with the other entries",
    (character) => {
      const drift = proposedDrift("k", { live: character.repeat(1_024) });
      expect(isProposable(drift)).toBe(true);
      const proposals = proposalsAfterPass([], 3, [
        proposalCandidate(proposedDrift("x"), "observed"),
        proposalCandidate(drift, "observed"),
      ]);
      const stored = { proposals, notes: { ...EMPTY_PULL_REQUEST_RECORD, newest: 7 } };
      expect(parseProposals(serializeProposals(stored))).toEqual(stored);
    },
  );

  test("a malformed entry is dropped without affecting the others", () => {
    const drifts = [
      proposalCandidate(proposedDrift("x"), "observed"),
      proposalCandidate(proposedDrift("y"), "observed"),
    ];
    const text = serializeProposals({
      proposals: proposalsAfterPass([], 3, drifts),
      notes: EMPTY_PULL_REQUEST_RECORD,
    });
    const { proposals } = parseProposals(text.replace('"open"', '"no-such-state"'));
    expect(proposals.map(({ drift }) => drift.path)).toEqual(["/data/y"]);
  });

  test("only the newest are stored if the list is too long", () => {
    const live = "x".repeat(1000);
    const drifts = Array.from({ length: 100 }, (_, index) =>
      proposalCandidate(proposedDrift(`k${index}`, { live: live + index }), "observed"),
    );
    const text = serializeProposals({
      proposals: proposalsAfterPass([], 0, drifts),
      notes: EMPTY_PULL_REQUEST_RECORD,
    });
    expect(text.length).toBeLessThanOrEqual(60_000);
    expect(parseProposals(text).proposals.at(-1)?.drift.path).toBe("/data/k99");
  });

  test("declined changes are stored in preference to newer ones", () => {
    const live = "x".repeat(1000);
    const drifts = Array.from({ length: 100 }, (_, index) => proposedDrift(`k${index}`, { live }));
    const observed = proposalsAfterPass(
      [],
      0,
      drifts.map((drift) => proposalCandidate(drift, "observed")),
    );
    const assigned = assignPullRequest(observed, 3, new Set(drifts.slice(0, 1).map(driftIdentity)));
    const proposals = applyPullRequestState(
      assigned,
      { number: 3, state: "closed", base: "main" },
      "main",
    );
    const { proposals: stored } = parseProposals(
      serializeProposals({ proposals, notes: EMPTY_PULL_REQUEST_RECORD }),
    );
    expect(stored[0]).toMatchObject({ drift: { path: "/data/k0" }, isDeclined: true });
    expect(stored.at(-1)?.drift.path).toBe("/data/k99");
  });

  test.each([
    ["invalid JSON", "{"],
    ["another shape", '{"a":1}'],
    ["excessive length", `[${" ".repeat(70_000)}]`],
    ["a Secret's value", textWith({ id: "Secret/shop/a" })],
    ["an invalid id", textWith({ id: "nobody" })],
    ["a credential", textWith({ live: '"https://bot:hunter2@git.example"' })],
    ["a whole object", textWith({ path: "" })],
    ["a value that is not JSON", textWith({ live: "[".repeat(500) })],
  ])("stored text with %s is read as no proposals", (_, text) => {
    expect(parseProposals(text)).toEqual({ proposals: [], notes: EMPTY_PULL_REQUEST_RECORD });
  });
});

// Columns: title, the fields that differ from an ordinary drift, and whether it may be proposed.
test.each<[string, Partial<ProposedDrift>, boolean]>([
  ["a value", {}, true],
  ["a value that is gone", { live: undefined, class: "removed" }, true],
  [
    "the data of a Secret",
    { id: { group: "", kind: "Secret", namespace: "shop", name: "a" } },
    false,
  ],
  ["a URL with a password", { live: "https://bot:hunter2@host" }, false],
  ["a value that a report truncates", { live: "x".repeat(2000) }, false],
  ["an object that is gone", { class: "missing", path: "" }, false],
  ["a co-owned field", { class: "coowned" }, false],
  ["an annotation of Lockstep", { path: "/metadata/annotations/lockstep.dev~1revision" }, false],
  ["a manager that a report masks", { manager: "https://bot:hunter2@host" }, false],
  ["a path that a report masks", { path: "/data/https:~1~1bot:hunter2@host" }, false],
])("decides whether to propose %s", (_, drift, expected) => {
  expect(isProposable(proposedDrift("x", drift))).toBe(expected);
});

/** The stored text of one proposal, with these fields overridden. */
function textWith(change: Readonly<Record<string, string>>): string {
  const proposal = {
    id: "ConfigMap/shop/a",
    class: "changed",
    path: "/data/x",
    live: '"2"',
    manager: "kubectl",
    state: "open",
    foundAtMs: 0,
    pullRequest: 0,
    isDeclined: false,
    ...change,
  };
  // `offers` is the stored name of the proposals.
  return JSON.stringify({ notes: EMPTY_PULL_REQUEST_RECORD, offers: [proposal] });
}

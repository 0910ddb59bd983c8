import { describe, expect, test } from "vitest";
import { compilePattern } from "../../../../../src/core/drift/ownership/rules/field-managers.ts";
import {
  identityOf,
  type ProposalCandidate,
  TRACKED_PROPOSALS_MAX,
} from "../../../../../src/core/drift/proposals/proposal.ts";
import {
  applyPullRequestState,
  assignPullRequest,
  dropProposals,
} from "../../../../../src/core/drift/proposals/tracking.ts";
import {
  brief,
  found,
  lookAt,
  proposed,
  RULES,
  snapshotWith,
} from "../../../../support/documents/proposal-builder.ts";

// Each expected proposal is `state path=live [in <pull request>] [declined]`.
describe("which drift is proposed", () => {
  test.each<[string, ProposalCandidate, readonly string[]]>([
    ["is observed is proposed", found(proposed("x"), "observed"), ["open /data/x=2"]],
    [
      "a controller made is proposed in observe mode",
      found(proposed("x", { manager: "bot" }), "observed"),
      ["open /data/x=2"],
    ],
    ["create-only mode keeps is not proposed", found(proposed("x"), "observed", "create-only"), []],
    [
      "a user made is proposed after its revert",
      found(proposed("x"), "reverted"),
      ["reverted /data/x=2"],
    ],
    [
      "a controller made is not proposed after its revert",
      found(proposed("x", { manager: "bot" }), "reverted"),
      [],
    ],
    [
      "could not be reverted is proposed",
      found(proposed("x", { manager: "bot" }), "failed"),
      ["open /data/x=2"],
    ],
    [
      "a controller contests is not proposed",
      found(proposed("x", { manager: "bot" }), "contested"),
      [],
    ],
    ["a user contests is proposed", found(proposed("x"), "contested"), ["open /data/x=2"]],
    ["is ignored is not proposed", found(proposed("x"), "ignored"), []],
    ["is skipped is not proposed", found(proposed("x"), "skipped"), []],
  ])("a drift that %s", (_, drift, offers) => {
    expect(brief(lookAt([], 0, [drift]))).toEqual(offers);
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
    const drift = found(proposed("x", { manager }), "reverted");
    expect(lookAt([], 0, [drift])).toHaveLength(1);
    const other = found(proposed("x", { manager: `not-${manager}` }), "reverted");
    expect(lookAt([], 0, [other])).toHaveLength(0);
    const people = [compilePattern(`not-${manager.slice(0, 3)}*`)];
    expect(snapshotWith({ ...RULES, people }, { book: [], day: 0, drifts: [other] })).toHaveLength(
      1,
    );
  });

  test("open drift is proposed until it ends, and reverted drift until it expires", () => {
    const book = lookAt([], 0, [
      found(proposed("x"), "observed"),
      found(proposed("y"), "reverted"),
    ]);
    expect(brief(lookAt(book, 1, []))).toEqual(["reverted /data/y=2"]);
    expect(brief(lookAt(book, 6.9, []))).toEqual(["reverted /data/y=2"]);
    expect(brief(lookAt(book, 7, []))).toEqual([]);
  });

  test("an object that was not checked keeps its proposals", () => {
    const other = proposed("x", {
      id: { group: "", kind: "ConfigMap", namespace: "shop", name: "b" },
    });
    const book = lookAt([], 0, [found(other, "observed")]);
    expect(brief(lookAt(book, 30, []))).toEqual(["open /data/x=2"]);
  });

  test("a new value replaces the proposal for its field, and is not declined", () => {
    const first = declined(lookAt([], 0, [found(proposed("x"), "reverted")]));
    expect(brief(first)).toEqual(["reverted /data/x=2 in 3 declined"]);
    expect(brief(lookAt(first, 1, [found(proposed("x", { live: "3" }), "reverted")]))).toEqual([
      "reverted /data/x=3",
    ]);
  });

  test("repeated drift stays declined, and its expiry restarts", () => {
    const book = declined(lookAt([], 0, [found(proposed("x"), "reverted")]));
    const again = lookAt(book, 6, [found(proposed("x"), "reverted")]);
    expect(brief(again)).toEqual(["reverted /data/x=2 in 3 declined"]);
    expect(brief(lookAt(again, 12, []))).toEqual(["reverted /data/x=2 in 3 declined"]);
  });

  test("the list keeps its identity if nothing changes", () => {
    const drifts = [found(proposed("x"), "observed")];
    const book = lookAt([], 0, drifts);
    expect(lookAt(book, 1, drifts)).toBe(book);
    expect(applyPullRequestState(book, undefined, "main")).toBe(book);
    expect(applyPullRequestState(book, { number: 3, state: "closed", base: "main" }, "main")).toBe(
      book,
    );
    expect(dropProposals(book, new Set())).toBe(book);
  });

  test("the newest proposals are kept", () => {
    const drifts = Array.from({ length: TRACKED_PROPOSALS_MAX + 5 }, (_, index) =>
      found(proposed(`k${index}`), "observed"),
    );
    const book = lookAt([], 0, drifts);
    expect(book).toHaveLength(TRACKED_PROPOSALS_MAX);
    expect(book[0]?.drift.path).toBe("/data/k5");
  });
});

test("a proposal with a time in the future expires", () => {
  const book = lookAt([], 0, [found(proposed("x"), "reverted")]);
  const later = book.map((offer) => ({ ...offer, foundAtMs: 8.64e15 }));
  expect(lookAt(later, 1, [])).toEqual([]);
});

describe("the state of the pull request", () => {
  const book = lookAt([], 0, [found(proposed("x"), "observed"), found(proposed("y"), "observed")]);
  const offers = book.slice(0, 1).map(({ drift }) => identityOf(drift));
  const entered = assignPullRequest(book, 3, new Set(offers));

  test("closing it declines only the changes that it contains", () => {
    expect(
      brief(applyPullRequestState(entered, { number: 3, state: "closed", base: "main" }, "main")),
    ).toEqual(["open /data/x=2 in 3 declined", "open /data/y=2"]);
  });

  test("reopening it proposes the changes again", () => {
    const closed = applyPullRequestState(
      entered,
      { number: 3, state: "closed", base: "main" },
      "main",
    );
    expect(
      applyPullRequestState(closed, { number: 3, state: "open", base: "main" }, "main"),
    ).toEqual(entered);
  });

  test("merging it declines its changes only if the target is another branch", () => {
    expect(
      applyPullRequestState(entered, { number: 3, state: "merged", base: "main" }, "main"),
    ).toBe(entered);
    const elsewhere = applyPullRequestState(
      entered,
      { number: 3, state: "merged", base: "next" },
      "main",
    );
    expect(brief(elsewhere)).toEqual(
      brief(applyPullRequestState(entered, { number: 3, state: "closed", base: "main" }, "main")),
    );
  });

  test("a change that was removed from it is not declined with it", () => {
    const without = assignPullRequest(entered, 3, new Set());
    expect(
      brief(applyPullRequestState(without, { number: 3, state: "closed", base: "main" }, "main")),
    ).toEqual(["open /data/x=2", "open /data/y=2"]);
  });
});

function declined(book: ReturnType<typeof lookAt>): ReturnType<typeof lookAt> {
  const all = new Set(book.map(({ drift }) => identityOf(drift)));
  return applyPullRequestState(
    assignPullRequest(book, 3, all),
    { number: 3, state: "closed", base: "main" },
    "main",
  );
}

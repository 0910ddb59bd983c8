import { describe, expect, test } from "vitest";
import { parseEditLog } from "../../../../../src/core/edits/log/storage.ts";
import {
  EMPTY_PULL_REQUEST_RECORD,
  UNREVIEWED,
} from "../../../../../src/core/edits/proposals/proposal.ts";
import {
  PROPOSALS_MAX,
  selectForPullRequest,
} from "../../../../../src/core/edits/proposals/selection.ts";
import { readEarlierState } from "../../../../support/documents/earlier-state.ts";
import {
  editLogText,
  formatProposals,
  proposedDrift,
} from "../../../../support/documents/proposal-builder.ts";

function edit(drifts: readonly object[], fields: object = {}) {
  return { drifts, state: "reverted", foundAtMs: 3, ...UNREVIEWED, ...fields };
}

describe("proposals in the state ConfigMap", () => {
  test("survive a round trip", () => {
    const values = [
      null,
      true,
      7,
      "é\n",
      '"\u0001'.repeat(500),
      { a: [1, { b: null }] },
      undefined,
    ];
    const withheld = {
      desired: undefined,
      live: undefined,
      withheld: "masked",
      excerpt: ["+   a"],
    };
    const proposals = [
      edit(values.map((live, index) => proposedDrift(`k${index}`, { live }))),
      edit([
        proposedDrift("x", { user: "alice", at: "2026-01-01T00:00:00Z", nextItem: "/a/[name=b]" }),
      ]),
      edit([proposedDrift("y", { class: "added", ...withheld })], {
        state: "open",
        isReverting: true,
      }),
      edit([proposedDrift("a")], { pullRequest: 2, isOffered: true, outcome: "declined" }),
      edit([proposedDrift("b")], { pullRequest: 2, outcome: "acknowledged" }),
      edit([proposedDrift("c")], { pullRequest: -1 }),
      edit([proposedDrift("d")], { outcome: "merged", stack: "child" }),
    ];
    // `notes` is the stored state of the pull request.
    const notes = {
      ...EMPTY_PULL_REQUEST_RECORD,
      pushed: "0123abcd",
      newest: 7,
      isUnlabelled: true,
    };
    expect(parseEditLog(editLogText({ proposals, notes }))).toEqual({
      proposals,
      notes,
      others: [],
      dropped: 0,
    });
    expect(parseEditLog(editLogText({ proposals: [], notes })).notes).toEqual(notes);
    expect(editLogText({ proposals: [], notes: EMPTY_PULL_REQUEST_RECORD })).toBe("");
  });

  test("a malformed field drops its whole edit, and no other", () => {
    const proposals = [edit([proposedDrift("x"), proposedDrift("y")]), edit([proposedDrift("z")])];
    const text = editLogText({ proposals, notes: EMPTY_PULL_REQUEST_RECORD });
    const damaged = parseEditLog(text.replace('"reverted"', '"no-such-state"')).proposals;
    expect(formatProposals(damaged)).toEqual(["reverted /data/z=2"]);
  });

  test("a pull request has the newest edits", () => {
    const proposals = Array.from({ length: PROPOSALS_MAX + 1 }, (_, index) =>
      edit([proposedDrift(`k${index}`)]),
    );
    expect(selectForPullRequest(proposals)).toEqual(proposals.slice(1));
  });

  test.each([
    ["invalid JSON", "{"],
    ["another shape", '{"a":1}'],
    ["a Secret's value", textWith({ id: "Secret/shop/a" })],
    ["an invalid id", textWith({ id: "nobody" })],
    ["a credential", textWith({ live: '"https://bot:hunter2@git.example"' })],
    ["a whole object", textWith({ path: "" })],
    ["a value that is not JSON", textWith({ live: "[".repeat(500) })],
  ])("stored text with %s is read as no proposals", (_, text) => {
    expect(parseEditLog(text).proposals).toEqual([]);
    expect(parseEditLog(readEarlierState(6, { offers: text }).edits).proposals).toEqual([]);
  });
});

const LISTED = {
  class: "missing",
  withheld: "credential",
  live: undefined,
  path: "/data/y",
  reportedIn: 4,
};

test.each<[string, readonly object[], readonly string[]]>([
  [
    "that one pass reverted are one edit, also if only a part was offered",
    [{ pullRequest: 4 }, LISTED],
    ["reverted /data/x=2 /data/y= in 4"],
  ],
  [
    "that were reverted at different times are two edits",
    [{ pullRequest: 4 }, { path: "/data/y", foundAtMs: 1 }],
    ["reverted /data/x=2 in 4", "reverted /data/y=2"],
  ],
  [
    "stay declined",
    [{ pullRequest: 4, isDeclined: true }, LISTED],
    ["reverted /data/x=2 /data/y= in 4 declined"],
  ],
  [
    "that are live are not declined with another",
    [
      { state: "open", pullRequest: 4, isDeclined: true },
      { state: "open", path: "/data/y" },
    ],
    ["open /data/x=2 in 4 declined", "open /data/y=2"],
  ],
])("the single fields of an earlier release %s", (_, fields, expected) => {
  const { edits } = readEarlierState(6, { offers: textWith(...fields) });
  expect(formatProposals(parseEditLog(edits).proposals)).toEqual(expected);
});

/** The text that release 0.5.0 stores for single fields, each with these overrides. */
function textWith(...changes: readonly object[]): string {
  const proposal = {
    id: "ConfigMap/shop/a",
    class: "changed",
    path: "/data/x",
    live: '"2"',
    manager: "kubectl",
    state: "reverted",
    foundAtMs: 0,
    pullRequest: 0,
    isDeclined: false,
  };
  // `offers` is the stored name of the proposals.
  const offers = changes.map((change) => ({ ...proposal, ...change }));
  return JSON.stringify({ notes: EMPTY_PULL_REQUEST_RECORD, offers });
}

import { describe, expect, test } from "vitest";
import {
  identityOf,
  isProposable,
  NO_NOTES,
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
import { found, lookAt, proposed } from "../../../../support/documents/proposal-builder.ts";

describe("proposals in the state ConfigMap", () => {
  test("survive a round trip", () => {
    const values = [null, true, 7, "é\n", { a: [1, { b: null }] }, undefined];
    const book = lookAt(
      [],
      3,
      values.map((live, index) => found(proposed(`k${index}`, { live }), "observed")),
    );
    const kept = {
      book,
      notes: { ...NO_NOTES, pushed: "0123abcd", newest: 7, isUnlabelled: true },
    };
    expect(parseProposals(serializeProposals(kept))).toEqual(kept);
    expect(parseProposals(serializeProposals({ ...kept, book: [] }))).toEqual({
      ...kept,
      book: [],
    });
    expect(serializeProposals({ book: [], notes: NO_NOTES })).toBe("");
  });

  test.each(['"', "\n", "\u0001"])(
    "a value of many %j is stored along with the other entries",
    (character) => {
      const drift = proposed("k", { live: character.repeat(1_024) });
      expect(isProposable(drift)).toBe(true);
      const book = lookAt([], 3, [found(proposed("x"), "observed"), found(drift, "observed")]);
      const kept = { book, notes: { ...NO_NOTES, newest: 7 } };
      expect(parseProposals(serializeProposals(kept))).toEqual(kept);
    },
  );

  test("a malformed entry is dropped without affecting the others", () => {
    const drifts = [found(proposed("x"), "observed"), found(proposed("y"), "observed")];
    const text = serializeProposals({ book: lookAt([], 3, drifts), notes: NO_NOTES });
    const { book } = parseProposals(text.replace('"open"', '"lost"'));
    expect(book.map(({ drift }) => drift.path)).toEqual(["/data/y"]);
  });

  test("only the newest are stored if the list is too long", () => {
    const live = "x".repeat(1000);
    const drifts = Array.from({ length: 100 }, (_, index) =>
      found(proposed(`k${index}`, { live: live + index }), "observed"),
    );
    const text = serializeProposals({ book: lookAt([], 0, drifts), notes: NO_NOTES });
    expect(text.length).toBeLessThanOrEqual(60_000);
    expect(parseProposals(text).book.at(-1)?.drift.path).toBe("/data/k99");
  });

  test("declined changes are stored in preference to newer ones", () => {
    const live = "x".repeat(1000);
    const all = Array.from({ length: 100 }, (_, index) => proposed(`k${index}`, { live }));
    const looked = lookAt(
      [],
      0,
      all.map((drift) => found(drift, "observed")),
    );
    const told = assignPullRequest(looked, 3, new Set(all.slice(0, 1).map(identityOf)));
    const book = applyPullRequestState(told, { number: 3, state: "closed", base: "main" }, "main");
    const { book: kept } = parseProposals(serializeProposals({ book, notes: NO_NOTES }));
    expect(kept[0]).toMatchObject({ drift: { path: "/data/k0" }, isDeclined: true });
    expect(kept.at(-1)?.drift.path).toBe("/data/k99");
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
    expect(parseProposals(text)).toEqual({ book: [], notes: NO_NOTES });
  });
});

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
  ["our own annotation", { path: "/metadata/annotations/lockstep.dev~1revision" }, false],
  ["a manager that a report masks", { manager: "https://bot:hunter2@host" }, false],
  ["a path that a report masks", { path: "/data/https:~1~1bot:hunter2@host" }, false],
])("%s: proposable is %o", (_, drift, expected) => {
  expect(isProposable(proposed("x", drift))).toBe(expected);
});

function textWith(change: Readonly<Record<string, string>>): string {
  const offer = {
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
  return JSON.stringify({ notes: NO_NOTES, offers: [offer] });
}

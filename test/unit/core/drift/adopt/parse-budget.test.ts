import { describe, expect, test } from "vitest";
import { type EditedParts, editParts } from "../../../../../src/core/drift/adopt/document-edits.ts";
import { PARSE_BUDGET_MAX } from "../../../../../src/core/drift/adopt/parse-budget.ts";
import { planAdoption } from "../../../../../src/core/drift/adopt/plan.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";
import { FILE, HEAD, manifestsOf } from "../../../../support/adopt/adopt-text.ts";

/**
 * An edit: the object's index, a key of its map `m` (or undefined for all of `m`), and the live
 * value.
 */
type Asked = readonly [object: number, name: string | undefined, live: Json];

interface Edited extends EditedParts {
  /** The number of characters that were parsed. */
  readonly read: number;
  readonly count: number;
}

function times<Each>(count: number, draw: (index: number) => Each): readonly Each[] {
  return Array.from({ length: count }, (_, index) => draw(index));
}

function lines(count: number, draw: (index: number) => string): string {
  return times(count, (index) => `  ${draw(index)}\n`).join("");
}

function edit(text: string, asked: readonly Asked[], readingMax = PARSE_BUDGET_MAX): Edited {
  const manifests = manifestsOf(text);
  const budget = { remaining: readingMax };
  const wishes = asked.map(([object, name, live]) => {
    const below = name === undefined ? [] : [{ kind: "field" as const, name }];
    const path = [{ kind: "field" as const, name: "m" }, ...below];
    return {
      edit: { path, live, desired: undefined, isAddition: false },
      location: manifests[object]?.location ?? { file: FILE, line: 1, column: 1 },
    };
  });
  const edited = editParts(FILE, { text, manifests }, { edits: wishes, budget });
  const count = edited.outcomes.filter(({ outcome }) => outcome === "edited").length;
  return { ...edited, read: readingMax - budget.remaining, count };
}

const FILL = "x".repeat(40);
const ANCHORED = `${HEAD}m:\n${lines(100, (at) => `a${at}: &a${at} ${FILL}\n  b${at}: *a${at}\n  c${at}: 1`)}`;
const MANY = times(500, (at) => `---\n${HEAD.replace("name: a", `name: a${at}`)}m: {a: 1}\n`).join(
  "",
);
const PIECES = `${HEAD}m:\n${lines(50, (at) => `k${at}: {v: 1} # why`)}fill:\n${lines(1_000, (at) => `f${at}: ${FILL}`)}`;

describe("the parsing cost of editing a large file", () => {
  test.each<{ name: string; text: string; asked: readonly Asked[]; most: number }>([
    {
      name: "editing one of many documents parses the file once",
      text: MANY,
      asked: [[400, "a", 2]],
      most: 1,
    },
    {
      name: "editing a hundred of many documents parses the file once, and each of them four times",
      text: MANY,
      asked: times(100, (at) => [at * 5, "a", 2]),
      most: 2,
    },
    {
      name: "editing a hundred values beside anchors parses the file three times",
      text: ANCHORED,
      asked: times(100, (at) => [0, `c${at}`, 2]),
      most: 3,
    },
    {
      name: "editing one value in many places parses the file three times",
      text: PIECES,
      asked: [[0, undefined, Object.fromEntries(times(50, (at) => [`k${at}`, { v: 2 }]))]],
      most: 3,
    },
    {
      name: "adding members parses the file three times",
      text: PIECES,
      asked: times(50, (at) => [0, `n${at}`, at]),
      most: 3,
    },
  ])("$name", ({ text, asked, most }) => {
    const { read, count, text: after } = edit(text, asked);
    expect(count).toBe(asked.length);
    expect(after.split("# why")).toHaveLength(text.split("# why").length);
    expect(Math.round(read / text.length)).toBeLessThanOrEqual(most);
  });

  test("tries a value with a shared anchor only once", () => {
    const { read, outcomes } = edit(ANCHORED, [[0, "a7", "y"]]);
    expect(outcomes.map(({ outcome }) => outcome)).toEqual(["shared-anchor"]);
    expect(Math.round(read / ANCHORED.length)).toBe(2);
  });

  test("reports the remaining edits as too large once one-by-one edits exhaust the budget", () => {
    const most = 20 * ANCHORED.length;
    const { read, count, outcomes } = edit(
      ANCHORED,
      times(100, (at) => [0, `b${at}`, at]),
      most,
    );
    expect(count).toBeGreaterThan(5);
    expect(outcomes.at(-1)?.outcome).toBe("too-large");
    expect(read).toBeLessThanOrEqual(most + 4 * ANCHORED.length);
  });
});

test("charges every file to the shared parse budget", () => {
  const text = `${HEAD}a: old\n`;
  const [manifest] = manifestsOf(text);
  if (manifest === undefined) throw new Error("a manifest");
  const { id } = manifest;
  const drifts = [{ id, class: "changed", path: "/a", desired: "old", live: "new" }] as const;
  const request = { manifests: [manifest], files: new Map([[FILE, text]]), drifts };
  const budget = { remaining: 10 * text.length };
  expect(planAdoption({ ...request, budget }).edited).toHaveLength(1);
  expect(budget.remaining).toBeLessThan(10 * text.length);
  const spent = planAdoption({ ...request, budget: { remaining: 0 } });
  expect(spent.refused.map(({ reason }) => reason)).toEqual(["too-large"]);
});

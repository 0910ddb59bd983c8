import { describe, expect, test } from "vitest";
import { editByDocument } from "../../../../../src/core/drift/adopt/document-edits.ts";
import { PARSE_BUDGET_MAX } from "../../../../../src/core/drift/adopt/parse-budget.ts";
import { planAdoption } from "../../../../../src/core/drift/adopt/plan.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";
import { FILE, MANIFEST_HEADER, manifestsOf } from "../../../../support/adopt/adopt-text.ts";

/**
 * An edit: the object's index, a key of its map `m` (or undefined for all of `m`), and the live
 * value.
 */
type EditRequest = readonly [object: number, name: string | undefined, live: Json];

interface EditResult extends EditedParts {
  /** The number of characters that were parsed. */
  readonly parsedChars: number;
  readonly editedCount: number;
}

function times<Each>(count: number, create: (index: number) => Each): readonly Each[] {
  return Array.from({ length: count }, (_, index) => create(index));
}

function lines(count: number, create: (index: number) => string): string {
  return times(count, (index) => `  ${create(index)}\n`).join("");
}

function editFile(
  text: string,
  requests: readonly EditRequest[],
  budgetMax = PARSE_BUDGET_MAX,
): EditResult {
  const manifests = manifestsOf(text);
  const budget = { remaining: budgetMax };
  const edits = requests.map(([object, name, live]) => {
    const subpath = name === undefined ? [] : [{ kind: "field" as const, name }];
    const path = [{ kind: "field" as const, name: "m" }, ...subpath];
    return {
      edit: { path, live, desired: undefined, isAddition: false },
      location: manifests[object]?.location ?? { file: FILE, line: 1, column: 1 },
    };
  });
  const edited = editByDocument(FILE, { text, manifests }, { edits, budget });
  const editedCount = edited.outcomes.filter(({ outcome }) => outcome === "edited").length;
  return { ...edited, parsedChars: budgetMax - budget.remaining, editedCount };
}

const PADDING = "x".repeat(40);
const FILE_WITH_ANCHORS = `${MANIFEST_HEADER}m:\n${lines(100, (index) => `a${index}: &a${index} ${PADDING}\n  b${index}: *a${index}\n  c${index}: 1`)}`;
const MANY_DOCUMENTS = times(
  500,
  (index) => `---\n${MANIFEST_HEADER.replace("name: a", `name: a${index}`)}m: {a: 1}\n`,
).join("");
const COMMENTED_MAPS = `${MANIFEST_HEADER}m:\n${lines(50, (index) => `k${index}: {v: 1} # why`)}fill:\n${lines(1_000, (index) => `f${index}: ${PADDING}`)}`;

describe("the parsing cost of editing a large file", () => {
  test.each<{ name: string; text: string; requests: readonly EditRequest[]; maxParses: number }>([
    {
      name: "editing one of many documents parses the file once",
      text: MANY_DOCUMENTS,
      requests: [[400, "a", 2]],
      maxParses: 1,
    },
    {
      name: "editing a hundred of many documents parses the file once, and each edited document four times",
      text: MANY_DOCUMENTS,
      requests: times(100, (index) => [index * 5, "a", 2]),
      maxParses: 2,
    },
    {
      name: "editing a hundred values beside anchors parses the file three times",
      text: FILE_WITH_ANCHORS,
      requests: times(100, (index) => [0, `c${index}`, 2]),
      maxParses: 3,
    },
    {
      name: "replacing a map in which many values change parses the file three times",
      text: COMMENTED_MAPS,
      requests: [[0, undefined, Object.fromEntries(times(50, (index) => [`k${index}`, { v: 2 }]))]],
      maxParses: 3,
    },
    {
      name: "adding map keys parses the file three times",
      text: COMMENTED_MAPS,
      requests: times(50, (index) => [0, `n${index}`, index]),
      maxParses: 3,
    },
  ])("$name", ({ text, requests, maxParses }) => {
    const { parsedChars, editedCount, text: after } = editFile(text, requests);
    expect(editedCount).toBe(requests.length);
    expect(after.split("# why")).toHaveLength(text.split("# why").length);
    expect(Math.round(parsedChars / text.length)).toBeLessThanOrEqual(maxParses);
  });

  test("does not retry an edit that is refused because its anchor is shared", () => {
    const { parsedChars, outcomes } = editFile(FILE_WITH_ANCHORS, [[0, "a7", "y"]]);
    expect(outcomes.map(({ outcome }) => outcome)).toEqual(["shared-anchor"]);
    expect(Math.round(parsedChars / FILE_WITH_ANCHORS.length)).toBe(2);
  });

  test("reports the remaining edits as too large once one-by-one edits exhaust the budget", () => {
    const maxChars = 20 * FILE_WITH_ANCHORS.length;
    const { parsedChars, editedCount, outcomes } = editFile(
      FILE_WITH_ANCHORS,
      times(100, (index) => [0, `b${index}`, index]),
      maxChars,
    );
    expect(editedCount).toBeGreaterThan(5);
    expect(outcomes.at(-1)?.outcome).toBe("too-large");
    expect(parsedChars).toBeLessThanOrEqual(maxChars + 4 * FILE_WITH_ANCHORS.length);
  });
});

test("charges every file to the shared parse budget", () => {
  const text = `${MANIFEST_HEADER}a: old\n`;
  const [manifest] = manifestsOf(text);
  if (manifest === undefined) throw new Error("the text has no manifest");
  const { id } = manifest;
  const drifts = [{ id, class: "changed", path: "/a", desired: "old", live: "new" }] as const;
  const request = { manifests: [manifest], files: new Map([[FILE, text]]), drifts };
  const budget = { remaining: 10 * text.length };
  expect(planAdoption({ ...request, budget }).edited).toHaveLength(1);
  expect(budget.remaining).toBeLessThan(10 * text.length);
  const planWithoutBudget = planAdoption({ ...request, budget: { remaining: 0 } });
  expect(planWithoutBudget.unadopted.map(({ reason }) => reason)).toEqual(["too-large"]);
});

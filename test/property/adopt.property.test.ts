import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { AdoptableDrift } from "../../src/core/drift/adopt/adoption.ts";
import { planAdoption } from "../../src/core/drift/adopt/plan.ts";
import {
  formatPath,
  type PathElement,
  parsePath,
} from "../../src/core/drift/ownership/fields/path.ts";
import type { Manifest } from "../../src/core/manifests/manifest.ts";
import { parseFile } from "../../src/core/manifests/parsing/file.ts";
import { parseYaml } from "../../src/core/manifests/yaml/parser.ts";
import { type Json, type PathSegment, valueAt } from "../../src/core/model/object/json.ts";
import { changedLines, commentsAbove, linesOfEditedNode } from "../support/adopt/changed-lines.ts";
import { drawLiveEdit, type LiveEdit } from "../support/adopt/live-edit-generator.ts";
import { drawYaml } from "../support/adopt/yaml-generator.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const FILE = "stack/gadgets.yaml";

function documentsOf(text: string): readonly Json[] {
  return [...parseYaml(text)].flatMap(({ value, problems }) => {
    expect(problems).toEqual([]);
    return value === null ? [] : [value];
  });
}

/** Applies the edit to the documents, independently of the code under test. */
function applyEdit(values: readonly Json[], { document, steps, live }: LiveEdit): readonly Json[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a copy that only this test changes
  const copies = JSON.parse(JSON.stringify(values)) as Record<PathSegment, never>[];
  let parent: Record<PathSegment, unknown> = copies[document] ?? {};
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- all but the last step lead to maps and lists
  for (const step of steps.slice(0, -1)) parent = parent[step] as Record<PathSegment, unknown>;
  const last = steps.at(-1) ?? "";
  if (live !== undefined) parent[last] = live;
  else if (Array.isArray(parent)) parent.splice(Number(last), 1);
  else delete parent[last];
  return copies;
}

function manifestsOf(text: string): readonly Manifest[] {
  const parsed = parseFile({ path: FILE, text });
  if (!parsed.ok) throw new Error(JSON.stringify([text, parsed.problems]));
  return parsed.value.manifests;
}

function driftOf(edit: LiveEdit, values: readonly Json[], id: Manifest["id"]): AdoptableDrift {
  const desired = valueAt(values[edit.document], ...edit.steps);
  const driftClass = edit.live === undefined ? "removed" : "changed";
  const drift = {
    id,
    class: desired === undefined ? "added" : driftClass,
    path: formatPath(edit.path),
  } as const;
  return { ...drift, desired, live: edit.live };
}

/**
 * Whether skipping an edit is justified: the value is already in Git (`already`), comes from a
 * shared anchor or a YAML merge key (`merged`), or is a number that YAML cannot represent.
 */
function isSkipJustified(outcome: string, { live }: AdoptableDrift, text: string): boolean {
  if (outcome === "already" || /1e\+21/.test(JSON.stringify(live ?? ""))) return true;
  // `drawYaml` names its anchors `x0`, `x1` and so on.
  return /[&*]x\d/.test(text) && ["shared-anchor", "merged"].includes(outcome);
}

test("adopting writes exactly the live value, and changes no other line", async () => {
  const outcomeCounts = new Map<string, number>();
  await fc.assert(
    fc.property(fc.gen(), (draw) => {
      const text = drawYaml(draw);
      const manifests = manifestsOf(text);
      const values = documentsOf(text);
      const edit = drawLiveEdit(draw, values);
      const manifest = manifests[edit.document];
      if (manifest === undefined) throw new Error(text);
      const drift = driftOf(edit, values, manifest.id);
      const plan = planAdoption({ manifests, files: new Map([[FILE, text]]), drifts: [drift] });
      const adoptedText = plan.files.get(FILE);
      const outcome = plan.unadopted[0]?.reason ?? "edited";
      outcomeCounts.set(outcome, (outcomeCounts.get(outcome) ?? 0) + 1);
      if (adoptedText === undefined) {
        if (!isSkipJustified(outcome, drift, text)) {
          throw new Error(`${outcome} ${JSON.stringify(drift)}\n${text}`);
        }
        return;
      }
      expect(documentsOf(adoptedText)).toEqual(applyEdit(values, edit));
      const editableLines = linesOfEditedNode(text, edit);
      const changed = changedLines(text, adoptedText);
      if (changed.first < editableLines.first || changed.last > editableLines.last) {
        throw new Error(
          `${JSON.stringify({ editableLines, changed, drift })}\n${text}\n-----\n${adoptedText}`,
        );
      }
      const originalComments = commentsAbove(text, edit);
      const remainingComments = adoptedText.split(/\r?\n/).filter((line) => /^\s*#/.test(line));
      expect(remainingComments).toEqual(expect.arrayContaining([...originalComments]));
    }),
    { ...propertyRuns(300, { sample: 60 }), endOnFailure: true },
  );
  const runCount = [...outcomeCounts.values()].reduce((sum, count) => sum + count, 0);
  expect((outcomeCounts.get("edited") ?? 0) / runCount).toBeGreaterThan(0.75);
});

test("with several edits of one file, exactly those reported as edited are applied", async () => {
  await fc.assert(
    fc.property(fc.gen(), (draw) => {
      const text = drawYaml(draw);
      const manifests = manifestsOf(text);
      const values = documentsOf(text);
      const edits = withoutOverlaps(Array.from({ length: 4 }, () => drawLiveEdit(draw, values)));
      const drifts = edits.map((edit) => {
        const id = manifests[edit.document]?.id ?? NO_ID;
        return { ...driftOf(edit, values, id), edit };
      });
      const plan = planAdoption({ manifests, files: new Map([[FILE, text]]), drifts });
      // Removals go last, and from the end of each list, so that no index shifts.
      const appliedEdits = plan.edited
        .map(({ drift }) => drift.edit)
        .toSorted(
          (a, b) =>
            Number(a.live === undefined) - Number(b.live === undefined) || compareListIndexes(b, a),
        );
      const expected = appliedEdits.reduce((all, edit) => applyEdit(all, edit), values);
      expect(documentsOf(plan.files.get(FILE) ?? text)).toEqual(expected);
      expect(plan.edited.length + plan.unadopted.length).toBe(drifts.length);
    }),
    { ...propertyRuns(150, { sample: 30 }), endOnFailure: true },
  );
});

const NO_ID: Manifest["id"] = { group: "", kind: "", namespace: "", name: "" };

function compareListIndexes(a: LiveEdit, b: LiveEdit): number {
  return Number(a.steps.at(-1)) - Number(b.steps.at(-1)) || 0;
}

/** Drops edits whose path overlaps an earlier one, or that add to the same list. */
function withoutOverlaps(edits: readonly LiveEdit[]): readonly LiveEdit[] {
  return edits.filter((edit, index) =>
    edits.slice(0, index).every((other) => {
      const [a, b] = [edit, other].map(
        ({ document, steps }) => `${JSON.stringify([document, ...steps]).slice(0, -1)},`,
      );
      return a === undefined || b === undefined || !(a.startsWith(b) || b.startsWith(a));
    }),
  );
}

test("a formatted path parses back to itself", async () => {
  const scalar = fc.oneof(
    fc.string(),
    fc.integer(),
    fc.boolean(),
    fc.constantFrom("a/b~c", "[x]", "1", "true"),
  );
  const element: fc.Arbitrary<PathElement> = fc.oneof(
    fc.string().map((name): PathElement => ({ kind: "field", name })),
    fc.constantFrom("[x", "a/b", "~", "").map((name): PathElement => ({ kind: "field", name })),
    fc
      .array(fc.tuple(fc.string(), scalar), { minLength: 1, maxLength: 3 })
      .map((keys): PathElement => ({ kind: "key", keys: new Map(keys) })),
    scalar.map((value): PathElement => ({ kind: "value", value })),
  );
  await fc.assert(
    fc.property(fc.array(element), (path) => {
      const parsedPath = parsePath(formatPath(path));
      expect(parsedPath === undefined ? undefined : formatPath(parsedPath)).toBe(formatPath(path));
      expect(parsedPath?.map(({ kind }) => kind)).toEqual(path.map(({ kind }) => kind));
    }),
    propertyRuns(200),
  );
});

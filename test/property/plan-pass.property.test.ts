import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Manifest } from "../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { objectKey } from "../../src/core/model/object/object-id.ts";
import type { WriteStep } from "../../src/core/plan/model/plan.ts";
import { applyJsonPatch, applyObject, editObject } from "../support/agent/server-side-apply.ts";
import { historyAfterPass, planPass } from "../support/plan/full-pass.ts";
import { manifest, yaml } from "../support/plan/graph-builders.ts";
import { planLines } from "../support/plan/plan-lines.ts";
import { planWithQueryResults } from "../support/plan/query-results.ts";
import {
  appliedAt,
  keyFrom,
  keyOf,
  NEW_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../support/plan/snapshot-builder.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

/** Few runs, because each plans a whole pass, often twice. */
const RUNS = propertyRuns(50, { sample: 25 });

const NAMES = ["a", "b", "c", "d", "e"];

interface ObjectCase {
  readonly name: string;
  /** The names of the objects that it depends on. `z` does not exist. */
  readonly after: readonly string[];
  readonly state: "absent" | "applied" | "field-edited" | "field-added" | "unowned";
  /** Whether preflight is on. The first case's value applies to the whole stack. */
  readonly isPreflighted: boolean;
}

const objectCases: fc.Arbitrary<readonly ObjectCase[]> = fc
  .uniqueArray(fc.constantFrom(...NAMES), { minLength: 1 })
  .chain((names) =>
    fc.tuple(
      ...names.map((name) =>
        fc.record({
          name: fc.constant(name),
          after: fc.uniqueArray(fc.constantFrom(...NAMES.filter((each) => each < name), "z"), {
            maxLength: 2,
          }),
          state: fc.constantFrom("absent", "applied", "field-edited", "field-added", "unowned"),
          isPreflighted: fc.boolean(),
        }),
      ),
    ),
  );

function manifestOf({ name, after }: ObjectCase): Manifest {
  const edges = after.map((each) => `ConfigMap/shop/${each}@exists`).join(", ");
  const extraFields = "data: {x: '1'}";
  return manifest(
    `ConfigMap/shop/${name}`,
    edges === "" ? { extraFields } : { after: edges, extraFields },
  );
}

function liveOf(each: ObjectCase): readonly JsonObject[] {
  const desired = manifestOf(each);
  switch (each.state) {
    case "absent":
      return [];
    case "applied":
      return [appliedAt(desired, NEW_COMMIT)];
    case "field-edited":
      return [editObject(appliedAt(desired, NEW_COMMIT), "kubectl-edit", yaml("data: {x: '9'}"))];
    case "field-added":
      return [editObject(appliedAt(desired, NEW_COMMIT), "kubectl-edit", yaml("data: {y: '9'}"))];
    case "unowned":
      return [applyObject(undefined, desired.body, "kubectl")];
  }
}

function snapshotOptionsOf(cases: readonly ObjectCase[]): SnapshotOptions {
  return {
    git: cases.map(manifestOf),
    live: cases.flatMap(liveOf),
    absent: cases
      .filter(({ state }) => state === "absent")
      .map(({ name }) => `ConfigMap/shop/${name}`),
    observations: { "ConfigMap/shop/z": { kind: "absent" } },
    rules: { isPreflighted: cases[0]?.isPreflighted === true },
  };
}

describe("planPass", () => {
  test("the plan and its queries do not depend on the order of the manifests", async () => {
    await fc.assert(
      fc.property(objectCases, fc.nat(), (cases, rotation) => {
        const options = snapshotOptionsOf(cases);
        const pivot = rotation % cases.length;
        const reordered = [
          ...options.git.slice(pivot),
          ...options.git.slice(0, pivot),
        ].toReversed();
        const [originalResult, reorderedResult] = [
          planWithQueryResults(snapshotOf(options)),
          planWithQueryResults(snapshotOf({ ...options, git: reordered })),
        ];
        expect(reorderedResult.lines).toEqual(originalResult.lines);
        expect(reorderedResult.queries).toEqual(originalResult.queries);
      }),
      RUNS,
    );
  });

  test("no query is sent twice in one pass", async () => {
    await fc.assert(
      fc.property(objectCases, (cases) => {
        const { queries } = planWithQueryResults(snapshotOf(snapshotOptionsOf(cases)));
        expect(queries).toEqual([...new Set(queries)]);
      }),
      RUNS,
    );
  });

  test("after a pass whose writes all succeeded, the next one has no queries and no writes", async () => {
    await fc.assert(
      fc.property(objectCases, (cases) => {
        const options = snapshotOptionsOf(cases);
        const first = planWithQueryResults(snapshotOf(options));
        const results = new Map(
          first.plan.objects.flatMap(({ ref, step }) =>
            step === undefined ? [] : [[objectKey(ref.id), writeResult(step)] as const],
          ),
        );
        const history = historyAfterPass(first.plan, results, first.snapshot);
        const live = new Map([
          ...(options.live ?? []).map((object) => [keyOf(object), object] as const),
          ...[...results].map(([key, { object }]) => [key, object] as const),
        ]);
        const absent = (options.absent ?? []).filter((id) => !live.has(keyFrom(id)));
        const next = planPass(
          snapshotOf({ ...options, live: [...live.values()], absent, history }),
        );
        expect(planLines(next).filter((line) => !/^(?:keep|hold) /.test(line))).toEqual([]);
        expect(next.objects).toHaveLength(cases.length);
      }),
      RUNS,
    );
  });
});

function writeResult(step: WriteStep): { readonly kind: "written"; readonly object: JsonObject } {
  const hasTransfer = step.live !== undefined && step.transfer.length > 0;
  const liveAfterTransfer = hasTransfer ? applyJsonPatch(step.live, step.transfer) : step.live;
  return { kind: "written", object: applyObject(liveAfterTransfer, step.desired) };
}

// An object (the dependent) has lockstep gates on its targets. The version skew rule says that a
// dependent must not run a higher version than any of its targets.

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  deleteObject,
  editLiveSpec,
  highestVersion,
  isConverged,
  lowestVersion,
  type ModelObject,
  type ModelSpec,
  type ModelWrite,
  runPass,
  stepController,
} from "../support/rollout/model.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

/**
 * One event in a scenario. In a `rollout`, the controllers of some objects take `times` steps each.
 */
type ModelEvent =
  | {
      readonly kind: "commit";
      readonly specs: readonly ModelSpec[];
      readonly isSatisfiable: boolean;
    }
  | { readonly kind: "pass"; readonly order: readonly number[] }
  | { readonly kind: "rollout"; readonly objects: readonly number[]; readonly times: number }
  | { readonly kind: "edit"; readonly object: number; readonly spec: ModelSpec }
  | { readonly kind: "delete"; readonly object: number };

const SIZE_MAX = 6;
const indexes = [...Array(SIZE_MAX).keys()];

const spec: fc.Arbitrary<ModelSpec> = fc.record({
  version: fc.integer({ min: 1, max: 4 }),
  config: fc.integer({ min: 0, max: 1 }),
  // Whether the rollout of this spec never finishes.
  isBroken: fc.oneof({ weight: 4, arbitrary: fc.constant(false) }, fc.boolean()),
});
const specs = fc.array(spec, { minLength: SIZE_MAX, maxLength: SIZE_MAX });
const order = fc.shuffledSubarray(indexes, { minLength: SIZE_MAX });
const objectIndex = fc.nat({ max: SIZE_MAX - 1 });

const modelEvent: fc.Arbitrary<ModelEvent> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("commit" as const),
      specs,
      isSatisfiable: fc.oneof({ weight: 4, arbitrary: fc.constant(true) }, fc.boolean()),
    }),
  },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant("pass" as const), order }) },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("rollout" as const),
      objects: fc.subarray(indexes, { minLength: 1 }),
      times: fc.integer({ min: 1, max: 6 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant("edit" as const), object: objectIndex, spec }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant("delete" as const), object: objectIndex }),
  },
);

/**
 * Chains and other graphs of two to six objects: each depends on some of those before it. An object
 * is either a StatefulSet with visible pods, or a kind that reports its version only in its status.
 */
const modelFactory: fc.Arbitrary<() => ModelObject[]> = fc
  .record({
    size: fc.oneof(fc.integer({ min: 2, max: 3 }), fc.integer({ min: 2, max: SIZE_MAX })),
    kinds: fc.array(fc.constantFrom("StatefulSet" as const, "Elasticsearch" as const), {
      minLength: SIZE_MAX,
      maxLength: SIZE_MAX,
    }),
    edges: fc.array(fc.boolean(), {
      minLength: SIZE_MAX * SIZE_MAX,
      maxLength: SIZE_MAX * SIZE_MAX,
    }),
    isChain: fc.boolean(),
    gitSpecs: specs,
  })
  .map(
    (shape) => () =>
      indexes.slice(0, shape.size).map((index) => ({
        index,
        kind: shape.kinds[index] ?? "StatefulSet",
        targets: indexes
          .slice(0, index)
          .filter((targetIndex) =>
            shape.isChain ? targetIndex === index - 1 : shape.edges[index * SIZE_MAX + targetIndex],
          ),
        git: shape.gitSpecs[index] ?? { version: 1, config: 0, isBroken: false },
        applied: undefined,
        live: undefined,
        pods: [],
      })),
  );

/** Sets each object's spec in Git. With `isSatisfiable`, no version exceeds that of a target. */
function commit(
  model: readonly ModelObject[],
  requestedSpecs: readonly ModelSpec[],
  isSatisfiable: boolean,
): void {
  for (const each of model) {
    const requestedSpec = requestedSpecs[each.index] ?? each.git;
    const versionLimit = Math.min(...each.targets.map((index) => model[index]?.git.version ?? 0));
    each.git = isSatisfiable
      ? { ...requestedSpec, version: Math.min(requestedSpec.version, versionLimit) }
      : requestedSpec;
  }
}

function applyEvent(
  model: readonly ModelObject[],
  event: ModelEvent,
  onWrite: (write: ModelWrite) => void,
): void {
  switch (event.kind) {
    case "commit":
      commit(model, event.specs, event.isSatisfiable);
      return;
    case "pass":
      runPass(model, event.order, onWrite);
      return;
    case "rollout":
      for (const index of event.objects) stepControllerTimes(model[index], event.times);
      return;
    case "edit":
      editLiveSpec(model[event.object], event.spec);
      return;
    case "delete":
      deleteObject(model[event.object]);
  }
}

function stepControllerTimes(object: ModelObject | undefined, times: number): void {
  if (object === undefined) return;
  for (let time = 0; time < times; time += 1) stepController(object);
}

/**
 * Finds the edges on which this write raised a dependent above its target, or lowered a target
 * below its dependent.
 */
function findViolations(
  model: readonly ModelObject[],
  { object: writtenObject, before }: ModelWrite,
): string[] {
  return model.flatMap((dependent) =>
    dependent.targets.flatMap((index) => {
      const target = model[index];
      if (target === undefined || dependent.live === undefined) return [];
      const isAbove = highestVersion(dependent) > lowestVersion(target);
      const isRaised = writtenObject === dependent && highestVersion(dependent) > before.highest;
      const isLowered = writtenObject === target && lowestVersion(target) < before.lowest;
      return isAbove && (isRaised || isLowered) ? [`${dependent.index} above ${index}`] : [];
    }),
  );
}

describe("the version skew rule in a small model", () => {
  const scenario = fc.array(modelEvent, { minLength: 20, maxLength: 60 });

  test("no write by the agent puts a dependent's version above its target's lowest version", async () => {
    await fc.assert(
      fc.property(modelFactory, scenario, (createModel, events) => {
        const model = createModel();
        const skewViolations: string[] = [];
        for (const event of events) {
          applyEvent(model, event, (write) => skewViolations.push(...findViolations(model, write)));
        }
        expect(skewViolations).toEqual([]);
      }),
      { seed: 1, ...propertyRuns(350, { sample: 100 }) },
    );
  });

  test("every stack converges after a final commit with compatible versions", async () => {
    await fc.assert(
      fc.property(
        modelFactory,
        scenario,
        specs,
        order,
        (createModel, events, ...[finalSpecs, passOrder]) => {
          const model = createModel();
          for (const event of events) applyEvent(model, event, () => undefined);
          commit(
            model,
            finalSpecs.map((each) => ({ ...each, isBroken: false })),
            true,
          );
          for (let round = 0; round < 80 && !model.every(isConverged); round += 1) {
            runPass(model, passOrder, () => undefined);
            for (const each of model) stepController(each);
          }
          expect(model.filter((each) => !isConverged(each)).map((each) => each.index)).toEqual([]);
        },
      ),
      { seed: 2, ...propertyRuns(80) },
    );
  });
});

import { test } from "vitest";
import { summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { describeStep, generateHistory, type Step } from "../../../support/helm/history.ts";
import type { Observation } from "../../../support/helm/observer.ts";
import { Release } from "../../../support/helm/releases.ts";
import { IS_SOAK, suiteSize } from "../../../support/runner/soak.ts";

/**
 * A field whose value differs between Helm and Lockstep. The field name `exists` stands for an object that
 * only one of the two has.
 */
interface Difference {
  readonly object: string;
  readonly field: string;
  readonly helm: string | undefined;
  readonly lockstep: string | undefined;
}

interface Circumstances {
  readonly step: Step;
  /** The objects in Lockstep's namespace after the previous step. */
  readonly before: Observation | undefined;
  /** The objects that Helm deleted in the step in which Lockstep took over. */
  readonly droppedAtTakeOver: readonly string[];
  /**
   * Whether the release is still at Helm's last revision: neither the take-over nor a later step
   * changed it.
   */
  readonly isAtHelmRevision: boolean;
}

/** Every way in which Lockstep differs from Helm on purpose. Each belongs in `docs/guides/helm.md`. */
const INTENDED_DIFFERENCES: Readonly<
  Record<string, (difference: Difference, circumstances: Circumstances) => boolean>
> = {
  "Lockstep adds its own labels and annotations": ({ field }) =>
    /^metadata\.(labels|annotations)\.(lockstep\.dev|applyset\.kubernetes\.io)\//.test(field),

  "Helm's ownership label and annotations are not added": ({ field, lockstep }) =>
    /^metadata\..*(meta\.helm\.sh\/|app\.kubernetes\.io\/managed-by)/.test(field) &&
    lockstep === undefined,

  "A random value is kept even without a lookup": ({ object, field, lockstep }, { before }) =>
    object === "Secret/session" &&
    field === "data.token" &&
    lockstep === before?.objects.get(object)?.get(field),

  "A hook that the chart no longer renders is pruned": ({ object, field, lockstep }, { step }) =>
    field === "exists" &&
    lockstep === undefined &&
    ((object === "Job/snapshot" && !step.source.values.backup) ||
      (object === "Job/flush" && !step.source.values.cache.enabled)),

  "A take-over does not delete what only Helm's last revision had, so a lookup still finds it": (
    { object, field, helm },
    { droppedAtTakeOver },
  ) =>
    droppedAtTakeOver.includes(object) &&
    (field === "exists" ? helm === undefined : field.startsWith("data.tls.")),

  "Pods restart for a changed value that they read at their start": ({ field, helm }) =>
    field.startsWith("spec.template.metadata.annotations.lockstep.dev/content-") &&
    helm === undefined,

  "A take-over without a change runs the upgrade hooks, even at revision 1": (
    { object, field, helm },
    { isAtHelmRevision },
  ) =>
    isAtHelmRevision &&
    ["Job/snapshot", "Job/flush"].includes(object) &&
    field === "exists" &&
    helm === undefined,
};

/**
 * The sample's seeds are chosen so that their histories cover an install, a take-over and most kinds of
 * step.
 */
const SEEDS = suiteSize({ sample: [6, 77], soak: Array.from({ length: 40 }, (_, seed) => seed) });
const STEP_COUNT = suiteSize({ sample: 4, soak: 8 });

function differencesOf(helm: Observation, lockstep: Observation): readonly Difference[] {
  return keysOf(helm.objects, lockstep.objects).flatMap((object) => {
    const [expected, actual] = [helm.objects.get(object), lockstep.objects.get(object)];
    if (expected === undefined || actual === undefined) {
      return { object, field: "exists", helm: expected && "yes", lockstep: actual && "yes" };
    }
    return keysOf(expected, actual)
      .map((field) => ({ object, field, helm: expected.get(field), lockstep: actual.get(field) }))
      .filter((each) => each.helm !== each.lockstep);
  });
}

function keysOf(...maps: readonly ReadonlyMap<string, unknown>[]): readonly string[] {
  return [...new Set(maps.flatMap((map) => [...map.keys()]))];
}

function isIntended(difference: Difference, circumstances: Circumstances): boolean {
  return Object.values(INTENDED_DIFFERENCES).some((covers) => covers(difference, circumstances));
}

describeReal("a chart under Helm and under Lockstep", () => {
  test.for(SEEDS.map((seed) => [seed, seed % 2 === 0 ? "helm" : "helm3"] as const))(
    "seed %i: Lockstep and %s leave the same objects and run the same hooks",
    { concurrent: !IS_SOAK },
    async ([seed, program], { expect, onTestFinished }) => {
      const options = { helm: program, registerCleanup: onTestFinished };
      // Only Helm manages `helmRelease`. Lockstep installs `lockstepRelease`, or takes it over from
      // Helm.
      const [helmRelease, lockstepRelease] = await Promise.all([
        Release.open(options),
        Release.open(options),
      ]);
      const history = generateHistory(seed, STEP_COUNT);
      let before: Observation | undefined;
      let droppedAtTakeOver: readonly string[] = [];
      let isAtHelmRevision = false;
      for (const [index, step] of history.entries()) {
        const [expected, actual] = await Promise.all([
          helmRelease.runHelm(step),
          step.runner === "Helm"
            ? lockstepRelease.runHelm(step)
            : lockstepRelease.runLockstep(step),
        ]);
        if (step.isTakeOver && before !== undefined) {
          droppedAtTakeOver = keysOf(before.objects).filter((id) => !expected.objects.has(id));
        }
        isAtHelmRevision = (isAtHelmRevision || step.isTakeOver) && !step.createsRevision;
        const circumstances = { step, before, droppedAtTakeOver, isAtHelmRevision };
        const differences = differencesOf(expected, actual).filter(
          (each) => !isIntended(each, circumstances),
        );
        // If Lockstep takes over an unchanged release, Helm runs no hook in that step. Lockstep keeps the
        // revision number but runs the upgrade hooks once, so those are expected instead.
        const jobs =
          step.isTakeOver && !step.createsRevision
            ? await helmRelease.recordedUpgradeHooks()
            : expected.jobs;
        const needlessWrites =
          step.createsRevision || step.isTakeOver ? [] : actual.writes.map(summarizeEntry);
        const stepsSoFar = history
          .slice(0, index + 1)
          .map(describeStep)
          .join("; ");
        expect({ differences, jobs: actual.jobs, needlessWrites }, stepsSoFar).toEqual({
          differences: [],
          jobs,
          needlessWrites: [],
        });
        before = actual;
      }
    },
  );
});

import pLimit from "p-limit";
import { CONTROL_KEYS } from "../../core/base/control-keys.ts";
import { ClusterError } from "../../core/base/errors.ts";
import type { JsonObject } from "../../core/object/json.ts";
import { annotationOf, resourceVersionOf, uidOf } from "../../core/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../core/object/object-id.ts";
import { asOfCreate } from "../../core/plan/apply/recreate.ts";
import { guardBody } from "../../core/plan/desired/request-body.ts";
import type { WriteRefusal } from "../../core/plan/model/look.ts";
import type { AnswerStep, DeleteStep, Plan, WriteStep } from "../../core/plan/model/plan.ts";
import type { StepResult } from "../../core/status/summary.ts";
import type { ClusterPort, JsonPatchOperation } from "../../ports/cluster-port.ts";
import type { Learned } from "./executor.ts";

/** What became of one step. */
export type StepOutcome =
  | {
      readonly kind: "written";
      readonly step: WriteStep;
      readonly object: JsonObject;
      /** Requests that changed something: the transfer counts for itself. */
      readonly writes: number;
    }
  /** It was deleted to be made anew. */
  | { readonly kind: "deleted"; readonly step: WriteStep }
  /** Somebody wrote between our look and our write, or between our transfer and our apply (`isHalfDone`): look again. */
  | { readonly kind: "conflict"; readonly step: WriteStep; readonly isHalfDone: boolean }
  | {
      readonly kind: "refused";
      readonly step: WriteStep;
      readonly refusal: WriteRefusal;
      /** Not the transfer before the apply, which was written. */
      readonly isHalfDone: boolean;
    }
  /** Not begun: a step before it failed, or the pass may not write any more. */
  | { readonly kind: "skipped"; readonly step: WriteStep };

interface ExecuteOptions {
  readonly cluster: ClusterPort;
  readonly concurrency: number;
  /** Asked before each write: false once a newer commit was chosen or the Lease is lost. */
  readonly mayWrite: () => boolean;
}

/** Executes the plan's steps: the only place that writes objects of the stack. Never throws `ClusterError`. */
export async function executePlan(
  plan: Plan,
  options: ExecuteOptions,
): Promise<readonly StepOutcome[]> {
  const limit = pLimit(options.concurrency);
  const running = new Map<ObjectKey, Promise<StepOutcome>>();
  for (const { ref, step } of plan.objects) {
    if (step === undefined) continue;
    const before: Promise<StepOutcome>[] = [];
    for (const key of step.after) {
      const earlier = running.get(key);
      if (earlier !== undefined) before.push(earlier);
    }
    running.set(
      objectKey(ref.id),
      startStep(step, before, async () => limit(async () => executeStep(step, options))),
    );
  }
  return Promise.all(running.values());
}

async function startStep(
  step: WriteStep,
  before: readonly Promise<StepOutcome>[],
  execute: () => Promise<StepOutcome>,
): Promise<StepOutcome> {
  const outcomes = await Promise.all(before);
  const areAllWritten = outcomes.every((outcome) => outcome.kind === "written");
  return areAllWritten ? execute() : { kind: "skipped", step };
}

async function executeStep(step: WriteStep, options: ExecuteOptions): Promise<StepOutcome> {
  if (!options.mayWrite()) return { kind: "skipped", step };
  try {
    return await writeStep(step, options.cluster);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return failed(step, error, { isHalfDone: false });
  }
}

function failed(
  step: WriteStep,
  error: ClusterError,
  { isHalfDone }: { readonly isHalfDone: boolean },
): StepOutcome {
  if (error.code === "conflict") return { kind: "conflict", step, isHalfDone };
  const { code, message, retry } = error;
  const refusal = { code, message, retry };
  return { kind: "refused", step, refusal: step.live ? refusal : asOfCreate(refusal), isHalfDone };
}

async function writeStep(step: WriteStep, cluster: ClusterPort): Promise<StepOutcome> {
  if (step.why === "recreate" && step.live !== undefined) {
    const { ref, live } = step;
    await cluster.delete({ ref, uid: uidOf(live), resourceVersion: resourceVersionOf(live) });
    return { kind: "deleted", step };
  }
  if (step.why === "release") {
    const object = await cluster.patchOwnership({ ref: step.ref, patch: step.transfer });
    return { kind: "written", step, object, writes: 1 };
  }
  return applyStep(step, cluster);
}

async function applyStep(step: WriteStep, cluster: ClusterPort): Promise<StepOutcome> {
  const hasTransfer = step.transfer.length > 0;
  const base = hasTransfer
    ? await cluster.patchOwnership({ ref: step.ref, patch: step.transfer })
    : step.live;
  try {
    const { object } = await cluster.apply({
      ref: step.ref,
      body: base === undefined ? step.intent : guardBody(step.intent, base),
      isDryRun: false,
    });
    return { kind: "written", step, object, writes: hasTransfer ? 2 : 1 };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return failed(step, error, { isHalfDone: hasTransfer });
  }
}

/**
 * Takes the annotation of each answered request off its object, after the object's own step: whoever dies in between reverts once
 * more, and loses nothing.
 */
export async function executeAnswers(
  plan: Plan,
  writes: readonly StepOutcome[],
  options: ExecuteOptions,
): Promise<ReadonlyMap<ObjectKey, Learned>> {
  const limit = pLimit(options.concurrency);
  const outcomes = new Map(writes.map((each) => [objectKey(each.step.ref.id), each] as const));
  const done = await Promise.all(
    plan.objects.map(async ({ answer, ref, step }) => {
      const key = objectKey(ref.id);
      const live = step === undefined ? answer?.live : writtenIn(outcomes.get(key));
      if (answer === undefined || live === undefined) return [];
      return [[key, await limit(async () => executeAnswer(answer, live, options))] as const];
    }),
  );
  return new Map(done.flat());
}

function writtenIn(outcome: StepOutcome | undefined): JsonObject | undefined {
  return outcome?.kind === "written" ? outcome.object : undefined;
}

async function executeAnswer(
  { ref }: AnswerStep,
  live: JsonObject,
  { cluster, mayWrite }: ExecuteOptions,
): Promise<Learned> {
  if (!mayWrite() || annotationOf(live, CONTROL_KEYS.revert) === undefined) {
    return { kind: "skipped" };
  }
  try {
    return { kind: "written", object: await cluster.patchOwnership({ ref, patch: patchOf(live) }) };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    if (error.code === "conflict") return { kind: "conflict" };
    const { code, message, retry } = error;
    return { kind: "refused", refusal: { code, message, retry } };
  }
}

/** Touches nothing else, and only the very version of the object that was reverted or found as it should be. */
function patchOf(live: JsonObject): readonly JsonPatchOperation[] {
  const key = CONTROL_KEYS.revert.replaceAll("/", "~1");
  return [
    { op: "remove", path: `/metadata/annotations/${key}` },
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
  ];
}

/**
 * Deletes what the plan lets go. Which comes first was decided by looks: one waits for another over passes, not here, but for those
 * that can only go together.
 */
export async function executeDeletes(
  plan: Plan,
  options: ExecuteOptions,
): Promise<ReadonlyMap<ObjectKey, StepResult>> {
  const limit = pLimit(options.concurrency);
  const steps = plan.orphans.flatMap(({ step }) => step ?? []);
  const results = new Map<ObjectKey, Promise<StepResult>>();
  async function runStep(step: DeleteStep): Promise<StepResult> {
    const before = await Promise.all(step.after.map(async (key) => results.get(key)));
    const isFree = before.every((each) => each?.kind === "deleted");
    return isFree ? limit(async () => executeDelete(step, options)) : { kind: "skipped" };
  }
  // Those that a step comes after stand before it.
  for (const step of steps) results.set(objectKey(step.ref.id), runStep(step));
  const all = [...results].map(async ([key, result]) => [key, await result] as const);
  return new Map(await Promise.all(all));
}

async function executeDelete(step: DeleteStep, options: ExecuteOptions): Promise<StepResult> {
  if (!options.mayWrite()) return { kind: "skipped" };
  try {
    await options.cluster.delete(step);
    return { kind: "deleted" };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    if (error.code === "conflict") return { kind: "conflict" };
    const { code, message, retry } = error;
    return { kind: "refused", refusal: { code, message, retry } };
  }
}

import { escapePathComponent } from "fast-json-patch";
import pLimit from "p-limit";
import { planTransferUndo } from "../../core/drift/ownership/transfer.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { hasOperatorFinalizer } from "../../core/model/object/finalizers.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { annotationOf, resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { asCreateError } from "../../core/plan/apply/recreate.ts";
import {
  withAbsencePrecondition,
  withPreconditions,
} from "../../core/plan/desired/request-body.ts";
import type {
  AcknowledgeStep,
  DeleteStep,
  ObjectPlan,
  WriteStep,
} from "../../core/plan/model/plan.ts";
import type { StepResult } from "../../core/plan/model/step-result.ts";
import type { ClusterPort, DeleteRequest, JsonPatchOperation } from "../../ports/cluster-port.ts";
import { CONFLICTS_MAX } from "../runtime/errors.ts";
import { readLive } from "../runtime/reads.ts";
import { settleClaims } from "./claims.ts";

export type Outcome = StepResult & {
  /** The object as it was written. */
  readonly object?: JsonObject;
};

export type Step = WriteStep | DeleteStep;

export interface StepOptions {
  readonly cluster: ClusterPort;
  readonly concurrency: number;
  /** Checked before each write. It turns false when, for example, the Lease is lost. */
  readonly mayWrite: () => boolean;
  /**
   * Sends a step's requests. Returns `undefined` if they are slow and continue in the background.
   */
  readonly send?: (
    step: Step | AcknowledgeStep,
    request: () => Promise<Outcome>,
  ) => Promise<Outcome | undefined>;
}

export const SKIPPED: Outcome = { kind: "skipped" };

/**
 * Executes steps concurrently. A step waits for the steps in its `after`, which must come earlier
 * in the list, and is skipped unless they succeed. If one is missing from the list, a write goes
 * ahead but a delete does not. Never throws `ClusterError`.
 */
export async function executeSteps(
  steps: readonly Step[],
  options: StepOptions,
): Promise<ReadonlyMap<ObjectKey, Outcome>> {
  const limit = pLimit(options.concurrency);
  const outcomes = new Map<ObjectKey, Promise<Outcome>>();
  async function start(step: Step): Promise<Outcome> {
    const prerequisites = await Promise.all(step.after.map(async (key) => outcomes.get(key)));
    // Only a write step has `why`; the others are deletes.
    const mayStart = prerequisites.every((each) =>
      "why" in step ? each === undefined || each.kind === "written" : each?.kind === "deleted",
    );
    return mayStart
      ? limit(async () => sendIfAllowed(step, options, async () => execute(step, options)))
      : SKIPPED;
  }
  for (const step of steps) outcomes.set(objectKey(step.ref.id), start(step));
  return new Map(
    await Promise.all([...outcomes].map(async ([key, outcome]) => [key, await outcome] as const)),
  );
}

/**
 * Removes the annotations that requested a revert or hot-fix, after the object's write if it has
 * one. A crash between a revert and the removal only repeats the revert.
 */
export async function acknowledgeRevertRequests(
  objects: readonly ObjectPlan[],
  writes: ReadonlyMap<ObjectKey, Outcome>,
  options: StepOptions,
): Promise<ReadonlyMap<ObjectKey, Outcome>> {
  const steps = objects.flatMap(({ acknowledge, ref, step }) => {
    // `live` is `undefined` if the object's write did not succeed, so the annotations stay.
    const live =
      acknowledge &&
      (step === undefined ? acknowledge.live : writes.get(objectKey(ref.id))?.object);
    return acknowledge === undefined || live === undefined ? [] : [{ ...acknowledge, live }];
  });
  const outcomes = await pLimit(options.concurrency).map(steps, async (step) => {
    const outcome = await sendIfAllowed(step, options, async () =>
      removeAnnotations(step, options),
    );
    return [objectKey(step.ref.id), outcome] as const;
  });
  return new Map(outcomes);
}

async function sendIfAllowed(
  step: Step | AcknowledgeStep,
  { mayWrite, send }: StepOptions,
  request: () => Promise<Outcome>,
): Promise<Outcome> {
  if (!mayWrite()) return SKIPPED;
  return (await (send === undefined ? request() : send(step, request))) ?? SKIPPED;
}

async function execute(step: Step, { cluster, mayWrite }: StepOptions): Promise<Outcome> {
  if (!("why" in step)) return prune(step, { cluster, mayWrite });
  const { ref, why, live } = step;
  // A recreate only deletes the object here; a later pass creates it.
  if (why === "recreate" && live !== undefined) {
    const preconditions = { uid: uidOf(live), resourceVersion: resourceVersionOf(live), mayWrite };
    const propagation = step.keepsPods === true ? { keepsDependents: true } : {};
    return remove(
      {
        ref,
        ...preconditions,
        ...propagation,
        ...(hasOperatorFinalizer(live) && { isBackground: true }),
      },
      cluster,
    );
  }
  return write(step, { cluster, mayWrite });
}

type StepWriter = Pick<StepOptions, "cluster" | "mayWrite">;

async function write(step: WriteStep, { cluster, mayWrite }: StepWriter): Promise<Outcome> {
  const { ref, why, transfer, desired } = step;
  let { live } = step;
  // True once the ownership transfer is written and only the apply remains.
  let isOwnershipTransferred = false;
  try {
    // `transfer` is a patch of managedFields. A `release` step consists of that patch alone.
    if (why === "release" || transfer.length > 0) {
      live = await cluster.patchMetadata({ ref, patch: transfer, mayWrite });
      if (why === "release") return { kind: "written", object: live };
      isOwnershipTransferred = true;
    }
    const createBody = step.isOnlyIfAbsent === true ? withAbsencePrecondition(desired) : desired;
    const body = live === undefined ? createBody : withPreconditions(desired, live);
    const { object } = await cluster.apply({ ref, body, isDryRun: false, mayWrite });
    return { kind: "written", object };
  } catch (error) {
    const failure = { ...toFailureOutcome(error), isOwnershipTransferred };
    if (step.isTransferTentative === true && isOwnershipTransferred && live !== undefined) {
      await undoTransfer(step, live, { cluster, mayWrite });
    }
    return failure.kind === "refused" && live === undefined
      ? { ...failure, error: asCreateError(failure.error) }
      : failure;
  }
}

async function prune(
  step: DeleteStep,
  writer: Pick<StepOptions, "cluster" | "mayWrite">,
): Promise<Outcome> {
  const failure = step.claims && (await settleClaims(step, writer).catch(toFailureOutcome));
  return failure ?? remove({ ...step, mayWrite: writer.mayWrite }, writer.cluster);
}

/**
 * Gives the fields back to their managers. Otherwise the next apply would remove them, needed or not.
 * Never throws `ClusterError`.
 */
async function undoTransfer(
  { ref, live: before = {} }: WriteStep,
  after: JsonObject,
  { cluster, mayWrite }: StepWriter,
): Promise<void> {
  for (let attempt = 1; attempt <= CONFLICTS_MAX; attempt += 1) {
    try {
      const patch = planTransferUndo({ before, after, live: (await readLive(cluster, ref)) ?? {} });
      if (patch.length > 0) await cluster.patchMetadata({ ref, patch, mayWrite });
      return;
    } catch (error) {
      if (toFailureOutcome(error).kind !== "conflict") return;
    }
  }
}

async function remove(request: DeleteRequest, cluster: ClusterPort): Promise<Outcome> {
  return cluster.delete(request).then((): Outcome => ({ kind: "deleted" }), toFailureOutcome);
}

/** Removes the step's annotations. Fails with a conflict if the object is newer than `live`. */
async function removeAnnotations(
  { ref, live, annotations }: AcknowledgeStep,
  { cluster, mayWrite }: StepOptions,
): Promise<Outcome> {
  const keys = annotations.filter((key) => annotationOf(live, key) !== undefined);
  if (keys.length === 0) return SKIPPED;
  const paths = keys.map((key) => `/metadata/annotations/${escapePathComponent(key)}`);
  const patch: readonly JsonPatchOperation[] = [
    ...paths.map((path) => ({ op: "remove" as const, path })),
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
  ];
  return cluster
    .patchMetadata({ ref, patch, mayWrite })
    .then((object): Outcome => ({ kind: "written", object }), toFailureOutcome);
}

function toFailureOutcome(
  error: unknown,
): Extract<StepResult, { readonly kind: "conflict" | "refused" }> {
  if (!(error instanceof ClusterError)) throw error;
  const { code, message, retry } = error;
  return code === "conflict"
    ? { kind: "conflict" }
    : { kind: "refused", error: { code, message, retry } };
}

/** Counts the requests that changed something. An ownership transfer is a separate request. */
export function countWrites(step: Step, outcome: Outcome): number {
  if (outcome.kind === "written") {
    return "why" in step && step.why !== "release" && step.transfer.length > 0 ? 2 : 1;
  }
  if (outcome.kind === "deleted") return 1;
  return "isOwnershipTransferred" in outcome && outcome.isOwnershipTransferred ? 1 : 0;
}

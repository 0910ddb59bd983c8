import type { Successor } from "../../core/drift/ownership/handover.ts";
import { planObjectRelease } from "../../core/drift/ownership/release.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { ClusterError, type ClusterErrorCode } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { labelOf } from "../../core/model/object/live-object.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { ReleasedObject } from "../../core/report/documents/release-document.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { CONFLICTS_MAX } from "../runtime/errors.ts";
import { readLive } from "../runtime/reads.ts";

interface ReleaseOptions {
  readonly cluster: ClusterPort;
  readonly clock: ClockPort;
  /** Our field manager, and its earlier names. */
  readonly managers: readonly string[];
  readonly isDryRun: boolean;
  /** Whether the object, as just read, belongs to the stack that is being released. */
  readonly belongsToStack: (live: JsonObject) => boolean;
  /** The object of Flux or Argo CD that gets the fields and marks. With `none`, no tool may have it. */
  readonly successor?: Successor | "none" | undefined;
}

/**
 * Stops managing one object. A patch with a resourceVersion precondition removes Lockstep's
 * managedFields entry, labels and annotations, and keeps all other values. An absent or unmanaged
 * object is not an error. Never throws `ClusterError`.
 */
export async function releaseObject(
  ref: ObjectRef,
  options: ReleaseOptions,
): Promise<ReleasedObject> {
  const id = objectKey(ref.id);
  for (let attempt = 1; ; attempt += 1) {
    try {
      return { id, ...(await releaseOnce(ref, options)) };
    } catch (error) {
      if (!isRetryable(error) || attempt === CONFLICTS_MAX) return failedRelease(id, error);
    }
  }
}

type Outcome = Omit<ReleasedObject, "id">;

async function releaseOnce(ref: ObjectRef, options: ReleaseOptions): Promise<Outcome> {
  const { cluster, clock, managers, isDryRun, successor } = options;
  const live = await readLive(cluster, ref);
  if (live === undefined) return { outcome: "gone", message: "not found in the cluster" };
  const time = `${new Date(clock.now()).toISOString().slice(0, 19)}Z`;
  if (!options.belongsToStack(live)) return { outcome: "not-ours", message: describeOwner(live) };
  const input = { managers, time, successor };
  if (planObjectRelease({ ...input, live }).length === 0) {
    return { outcome: "not-ours", message: "not managed by Lockstep" };
  }
  if (isDryRun) return RELEASED;
  let stored = live;
  // A successor's marks may need a patch of their own.
  for (let patchesLeft = typeof successor === "object" ? 2 : 1; patchesLeft > 0; patchesLeft -= 1) {
    const patch = planObjectRelease({ ...input, live: stored });
    stored = await cluster.patchMetadata({ ref, patch, isRelease: true });
    // A mutating webhook may have changed the object in the same request, so check what was stored.
    if (planObjectRelease({ live: stored, managers, time }).length === 0) return RELEASED;
  }
  return LABELS_RESTORED_BY_WEBHOOK;
}

const RELEASED: Outcome = { outcome: "released", message: "" };

/** The outcome is `refused`, as for every failed release, although the patch was accepted. */
const LABELS_RESTORED_BY_WEBHOOK: Outcome = {
  outcome: "refused",
  message:
    "its Lockstep labels were restored during the update, probably by a mutating admission webhook; disable the webhook, then retry",
};

/** Names the object's current owner from its labels. */
function describeOwner(live: JsonObject): string {
  const owner = labelOf(live, CONTROL_KEYS.stack) ?? labelOf(live, CONTROL_KEYS.partOf) ?? "";
  return `it is now managed by ${owner}`;
}

/**
 * Whether the error may indicate a race. That includes `invalid`: if another client has removed a
 * label, the server rejects the patch before it compares resource versions.
 */
function isRetryable(error: unknown): boolean {
  return error instanceof ClusterError && (error.code === "conflict" || error.code === "invalid");
}

/** Converts an API error into a failed outcome. Any other error is rethrown. */
export function failedRelease(id: string, error: unknown): ReleasedObject {
  if (!(error instanceof ClusterError)) throw error;
  return { id, outcome: "refused", message: explainFailedRelease(error) };
}

/** The error's message, followed by advice for the user. */
function explainFailedRelease({ code, message, retry }: ClusterError): string {
  const advice = ADVICE.get(code) ?? (retry === "after-wait" ? "try again later" : undefined);
  return advice === undefined ? message : `${message}; ${advice}`;
}

const ADVICE: ReadonlyMap<ClusterErrorCode, string> = new Map([
  ["forbidden", "grant the permission, or retry as a user who has it"],
  ["unauthorized", "retry with valid credentials"],
  ["conflict", "another client keeps updating the object; stop it, then retry"],
  ["unknown-kind", "retry when the cluster serves this kind"],
]);

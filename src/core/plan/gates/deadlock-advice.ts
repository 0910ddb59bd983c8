import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { maskedExcerpt } from "../../model/base/masking.ts";
import { joinSentences } from "../../model/base/sentences.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { describeOrigin } from "../../rollout/graph/model/origin.ts";
import { formatCycle } from "../../rollout/graph/order/cycles.ts";
import type { ReasonCode } from "../../rollout/verdict.ts";

/** A wait that can end only when the target is written. */
export interface PermanentWait {
  readonly dependent: ObjectId;
  readonly target: ObjectId;
  readonly gate: string;
  /** The origin of the edge; empty for an orphan that waits to be deleted. */
  readonly origin: string;
  readonly reason: ReasonCode | undefined;
  /**
   * True if the wait runs against the edge: `target` depends on the waiting object. Removing that
   * edge in Git does not help until `target` is written.
   */
  readonly isReverse: boolean;
  /** The number of other gates that hold the waiting object. */
  readonly otherGateCount: number;
}

/** Lists the cycle, with the gate and origin of each wait, and suggests a fix in Git. */
export function explainDeadlock(cycle: readonly PermanentWait[]): string {
  const text = formatCycle(cycle, describeWait);
  return joinSentences([`these objects wait for each other: ${text}`, suggestFix(cycle)]);
}

function describeWait({ gate, origin }: PermanentWait): string {
  return origin === "" ? gate : `${maskedExcerpt(gate)}, ${describeOrigin(origin)}`;
}

/**
 * Suggests a change in Git that breaks the deadlock. Edges from annotations are removed first,
 * because an object may really need what it refers to. If no edge can be removed, it suggests
 * postponing a downgrade.
 */
function suggestFix(cycle: readonly PermanentWait[]): string {
  const [bestEdge] = cycle
    .filter(({ isReverse }) => !isReverse)
    .toSorted((a, b) => removalRankOf(a) - removalRankOf(b) || a.otherGateCount - b.otherGateCount);
  if (bestEdge !== undefined) {
    return `in Git, ${describeEdgeRemoval(bestEdge)}, at least until all of them are applied`;
  }
  const downgraded = cycle
    .filter(({ reason }) => reason === "VersionAhead")
    .map(({ dependent }) => objectKey(dependent));
  return `in Git, keep ${downgraded[0] ?? "one of them"} at its running version, and downgrade it in a later commit`;
}

const ANNOTATION_ORIGIN_PREFIX = "annotation:";

const AFTER_ORIGIN = `${ANNOTATION_ORIGIN_PREFIX}${CONTROL_KEYS.after}`;

function removalRankOf({ origin }: PermanentWait): number {
  if (origin === AFTER_ORIGIN) return 0;
  return origin.startsWith(ANNOTATION_ORIGIN_PREFIX) ? 1 : 2;
}

function describeEdgeRemoval(wait: PermanentWait): string {
  const [dependent, target] = [objectKey(wait.dependent), objectKey(wait.target)];
  const { origin } = wait;
  if (origin === AFTER_ORIGIN) {
    return `remove or relax ${target} in ${CONTROL_KEYS.after} of ${dependent}`;
  }
  return origin.startsWith(ANNOTATION_ORIGIN_PREFIX)
    ? `change ${origin.slice(ANNOTATION_ORIGIN_PREFIX.length)} of ${dependent}, so that it no longer comes after ${target}`
    : `add ${target}@none to ${CONTROL_KEYS.after} of ${dependent}`;
}

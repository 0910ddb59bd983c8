import { CONTROL_KEYS } from "../base/control-keys.ts";
import { shortText } from "../base/masking.ts";
import type { BlockerStatus, ObjectStatus } from "../documents/status-document.ts";
import { spellCycle } from "../graph/order/cycles.ts";
import { type ObjectId, objectKey } from "../object/object-id.ts";
import { reasonInfo } from "../rollout/reasons.ts";
import { OWN_ORIGIN, type ReasonCode } from "../rollout/verdict.ts";
import type { Naming } from "./objects.ts";

/** Why a gate is shut, in words about the target: `it runs 8.19.2, 9.1.0 wanted`. */
export function explainBlocker(blocker: BlockerStatus): string {
  return reasonInfo(blocker.reason).message(blocker);
}

/** The cause of a stall in words: `pod web-1: ImagePullBackOff: …`. */
export function explainCause({ pod, reason, message }: NonNullable<ObjectStatus["cause"]>): string {
  const where = pod === "" ? "" : `pod ${pod}: `;
  return `${where}${message === "" ? reason : `${reason}: ${message}`}`;
}

/** What a held object waits for and why, as a sentence about it: `waits for Deployment/shop/db: it runs 1.4.0, 1.5.0 wanted`. */
export function explainHeld(blocker: BlockerStatus, name: Naming): string {
  return heldSentence(blocker, name).join("");
}

/** The same in parts, where what it waits for is more than a name. */
export function heldSentence<Target>(
  blocker: BlockerStatus,
  target: (id: string) => Target,
): readonly (string | Target)[] {
  const { note } = blocker;
  const words = `${explainBlocker(blocker)}${note === undefined ? "" : `; ${note}`}`;
  if (reasonInfo(blocker.reason).isWholeSentence === true) return [words];
  if (blocker.origin === OWN_ORIGIN) return [`is held: ${words}`];
  return ["waits for ", target(blocker.to), `: ${words}`];
}

/** One object waits for another one, and only a write of that one ends it. */
export interface FirmWait {
  readonly dependent: ObjectId;
  readonly target: ObjectId;
  readonly gate: string;
  /** Of the edge; empty for an orphan, which waits to be deleted. */
  readonly origin: string;
  readonly reason: ReasonCode | undefined;
  /** It waits for one that depends on it: dropped in Git, that still counts until the other one is written. */
  readonly isOfTarget: boolean;
  /** How many more gates hold the one that waits. */
  readonly others: number;
}

/** The circle, each wait with its gate and origin, and what a person can do in Git. */
export function explainDeadlock(circle: readonly FirmWait[]): string {
  const text = spellCycle(circle, describeWait);
  return `these objects block each other: ${text}; ${adviceOf(circle)}`;
}

function describeWait({ gate, origin }: FirmWait): string {
  return origin === "" ? gate : `${shortText(gate)}, ${origin}`;
}

/**
 * What a person wrote to order two objects is given up more easily than a reference that the one needs. Without an edge that Git
 * can drop, one that goes down can do so later.
 */
function adviceOf(circle: readonly FirmWait[]): string {
  const [easiest] = circle
    .filter(({ isOfTarget }) => !isOfTarget)
    .toSorted((a, b) => rankOf(a) - rankOf(b) || a.others - b.others);
  if (easiest !== undefined) {
    return `in Git, ${loosen(easiest)}, at least until all of them are applied`;
  }
  const lowered = circle
    .filter(({ reason }) => reason === "VersionAhead")
    .map(({ dependent }) => objectKey(dependent));
  return `in Git, keep ${lowered[0] ?? "one of them"} at its running version, and downgrade it in a later commit`;
}

const PREFIX = "annotation:";
const AFTER = `${PREFIX}${CONTROL_KEYS.after}`;

function rankOf({ origin }: FirmWait): number {
  if (origin === AFTER) return 0;
  return origin.startsWith(PREFIX) ? 1 : 2;
}

function loosen(wait: FirmWait): string {
  const [dependent, target] = [objectKey(wait.dependent), objectKey(wait.target)];
  const { origin } = wait;
  if (origin === AFTER) return `remove or relax ${target} in ${CONTROL_KEYS.after} of ${dependent}`;
  return origin.startsWith(PREFIX)
    ? `change ${origin.slice(PREFIX.length)} of ${dependent}, so that it no longer comes after ${target}`
    : `add ${target}@none to ${CONTROL_KEYS.after} of ${dependent}`;
}

import { CONTROL_KEYS } from "../base/control-keys.ts";
import { shortText } from "../base/masking.ts";
import type { BlockerStatus, ObjectStatus } from "../documents/status-document.ts";
import { spellCycle } from "../graph/order/cycles.ts";
import { type ObjectId, objectKey } from "../object/object-id.ts";
import { OWN_ORIGIN, type ReasonCode } from "../rollout/verdict.ts";
import type { Naming } from "./objects.ts";

/** A reason in words, when the gate's own words do not say it better. */
type Words = (blocker: BlockerStatus) => string;

const WORDS: Readonly<Record<ReasonCode, Words>> = {
  TargetNotFound: seen("it is neither in the cluster nor in Git"),
  TargetNotApplied: seen("its own change is not applied yet"),
  TargetTerminating: seen("it is being deleted"),
  NotObserved: seen("its controller has not seen the change yet"),
  RollingOut: seen("it is rolling out"),
  NotReady: seen("it is not ready"),
  VersionUnknown: wanted(versionUnknown),
  VersionBehind: wanted(runs),
  VersionAhead: (blocker) => `${runs(blocker)}, which is above ${blocker.want}`,
  VersionOutOfRange: (blocker) => `${runs(blocker)}, which is outside of ${blocker.want}`,
  VersionUnsatisfiable: ({ have, want }) =>
    `Git declares ${have} for it, but ${want} is required; change one of the versions in Git`,
  StatusBehindPods: wanted(seen("its status is behind its pods")),
  ExternalUnreachable: seen("the external target is unavailable"),
  Stalled: seen("it is making no progress"),
  Cycle: seen("the two are in a dependency cycle"),
  Unreadable: seen("it could not be read"),
  NotServed: seen("the cluster does not serve its kind yet"),
  Refused: seen("it was rejected"),
  OwnedByOther: ({ have, want }) => `belongs to ${have}; managing it here requires ${want}`,
};

/** Why a gate is shut, in words about the target: `it runs 8.19.2, 9.1.0 wanted`. */
export function explainBlocker(blocker: BlockerStatus): string {
  const { reason } = blocker;
  return isReasonCode(reason) ? WORDS[reason](blocker) : seen("its gate is closed")(blocker);
}

/**
 * How a sentence about a held object begins: one that others own waits for nobody, and what stands in its own way is no
 * waiting for itself.
 */
function leadIn({ origin, reason }: BlockerStatus): "waits for" | "is held" | "" {
  if (reason === "OwnedByOther") return "";
  return origin === OWN_ORIGIN ? "is held" : "waits for";
}

function isReasonCode(reason: string): reason is ReasonCode {
  return Object.hasOwn(WORDS, reason);
}

/** What the gate saw is a sentence of its own (`it is paused`) or a detail (`2 of 3 pods updated`). */
function seen(words: string): Words {
  return ({ have }) => {
    if (have === "" || have === words) return words;
    return isSentence(have) ? have : `${words}: ${have}`;
  };
}

/** Whoever has written no status yet is not at fault: a first report takes its time. */
function versionUnknown(blocker: BlockerStatus): string {
  const have = blocker.have.replace(
    /^status reports no version/,
    "it has not reported a version yet",
  );
  return seen("the version that it runs is not known")({ ...blocker, have });
}

function isSentence(have: string): boolean {
  return /^(?:its?|the) /.test(have);
}

function runs({ have }: BlockerStatus): string {
  if (have === "") return "it runs another version";
  return isSentence(have) ? have : `it runs ${have}`;
}

/** Adds the version, if the gate asks for a particular one. */
function wanted(words: Words): Words {
  return (blocker) =>
    ["", "a version"].includes(blocker.want)
      ? words(blocker)
      : `${words(blocker)}, ${blocker.want} wanted`;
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
  const lead = leadIn(blocker);
  const { note } = blocker;
  const words = `${explainBlocker(blocker)}${note === undefined ? "" : `; ${note}`}`;
  if (lead === "waits for") return [`${lead} `, target(blocker.to), `: ${words}`];
  return [lead === "" ? words : `${lead}: ${words}`];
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

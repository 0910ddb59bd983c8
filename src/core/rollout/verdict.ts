import type { ObjectId } from "../model/object/object-id.ts";
import type { REASONS } from "./reasons.ts";
import type { StallCode } from "./stall-codes.ts";

/** Why a gate is closed. These codes are stable: logs, metrics and the JSON output use them. */
export type ReasonCode = keyof typeof REASONS;

/** The `origin` of a blocker that is about the held object itself: `to` is that object's id. */
export const SELF_BLOCKER_ORIGIN = "structure:object";

/** Such a blocker is no wait for anything, so no output may name its `to`. */
export function isSelfBlocker({ origin }: Pick<Blocker, "origin">): boolean {
  return origin === SELF_BLOCKER_ORIGIN;
}

/** The origin of a blocker that is about another stack: `to` is `Stack/<name>`. */
export const STACK_ORIGIN = "config:dependsOn";

/** The `reason` of a stall that an entry of `gates.analysis` causes. */
export const CHECK_FAILED = "CheckFailed";

/** Machine-readable details of why a gate is closed. */
export interface ObservedFacts {
  /** With `Unreadable`: RBAC or the stack's access policy forbids the read. */
  readonly denied?: true;
  /**
   * With `VersionUnknown`: the target's status has no version yet. The value is `recreated` if the
   * target was recreated after the last apply.
   */
  readonly unreportedVersion?: "pending" | "recreated";
}

/** One closed gate. */
export interface Blocker extends ObservedFacts {
  /** The object that the held object waits for. */
  readonly to: ObjectId;
  /** `lockstep`, `rolled-out`, `ready`, `exists`, or the semver range. */
  readonly gate: string;
  /** Where the dependency comes from, such as `annotation:lockstep.dev/after`. */
  readonly origin: string;
  readonly reason: ReasonCode;
  /** What the gate requires, as text or as a version: `9.1.0`. */
  readonly want: string;
  /** The gate accepts any known version, so `want` names none. */
  readonly anyVersion?: true;
  /** What was observed: `8.19.2`, `2 of 3 pods updated`. */
  readonly have: string;
  /** An explanation of why Lockstep does not change the target itself. */
  readonly note?: string;
  /** The commit whose confirmation ends the hold. `note` then has the command. */
  readonly confirm?: string;
}

/** The fields of a blocker that state its requirement. `undefined` stands for any known version. */
export function requirementOf(want: string | undefined): Pick<Blocker, "want" | "anyVersion"> {
  return want === undefined ? { want: "a version", anyVersion: true } : { want };
}

/** A health script's result that is not `Healthy`, and no fault either. It holds only a declared order. */
export interface Reservation {
  readonly isSuspended: boolean;
  readonly message: string;
}

export function reservationOf(verdict: Verdict | undefined): Reservation | undefined {
  return verdict?.kind === "ok" ? verdict.reservation : undefined;
}

/** The result of a health or version check. `message` describes what was observed. */
export type Verdict =
  | { readonly kind: "ok"; readonly reservation?: Reservation }
  | {
      readonly kind: "waiting";
      readonly reason: ReasonCode;
      readonly message: string;
      readonly facts?: ObservedFacts;
      /** For the cause, if the wait becomes a stall. */
      readonly codes?: readonly StallCode[] | undefined;
    }
  | { readonly kind: "failed"; readonly message: string; readonly cause: StallCause | undefined };

/**
 * Why a rollout is stuck. `pod` is a pod of the new revision, or empty if the cause is the object
 * itself.
 */
export interface StallCause {
  readonly pod: string;
  readonly reason: string;
  readonly message: string;
  readonly container?: string;
  readonly lastExit?: { readonly reason: string; readonly code: number };
  /** With `CrashLoopBackOff`: how often the container has exited. */
  readonly exits?: number;
  /** See `StallCode`. */
  readonly codes?: readonly string[];
  /** For a failed hook: `message` without the advice on how to retry it. */
  readonly finding?: string;
}

/** A container that has exited with an error, and its pod. */
export type FailedContainer = Required<Pick<StallCause, "pod" | "container" | "lastExit">>;

export const OK: Verdict = { kind: "ok" };

export function waiting(reason: ReasonCode, message: string, facts?: ObservedFacts): Verdict {
  return { kind: "waiting", reason, message, ...(facts && { facts }) };
}

export function failed(message: string, cause?: StallCause): Verdict {
  return { kind: "failed", message, cause };
}

/** The first verdict that is not `ok`. Callers list the most informative one first. */
export function firstNotOk(verdicts: readonly Verdict[]): Verdict {
  return verdicts.find((each) => each.kind !== "ok") ?? OK;
}

/** Whether only a recovery, `stableFor` or a check keeps the object from being ready. */
export function isUnproven(verdict: Verdict): boolean {
  if (verdict.kind === "waiting") return ["NotStable", "Recovering"].includes(verdict.reason);
  return verdict.kind === "failed" && verdict.cause?.reason === CHECK_FAILED;
}

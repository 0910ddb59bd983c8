import { type Blocker, SELF_BLOCKER_ORIGIN } from "../../../rollout/verdict.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import type { CandidateWrite } from "../../desired/desired-object.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import type { DriftDecision } from "../../drift/detection.ts";
import type { GatedWrite, WriteEdges } from "../../gates/edges.ts";
import type { VersionChange } from "../../model/announcement.ts";
import type { WriteError } from "../../model/snapshot.ts";
import type { Decision } from "../../result/decision.ts";
import { type Check, holdWith, PASS, type Until } from "../rule.ts";

/** What an apply rule puts into the object's decision. */
export type ApplyHold = Partial<
  Pick<Decision, "blockers" | "error" | "isSkipped" | "waitsForNextPass">
>;

export type ApplyCheck = Check<ApplyHold>;

export interface ObjectSubject {
  readonly item: ObjectState;
  readonly context: PlanContext;
}

export interface WriteSubject extends ObjectSubject {
  readonly write: CandidateWrite;
  readonly drift: DriftDecision;
  /** The error of the drift check or of the write that was tried before this one. */
  readonly earlierError: WriteError | undefined;
}

export interface GateSubject extends ObjectSubject {
  readonly write: GatedWrite;
  readonly edges: WriteEdges;
  /** Set only for `FRESH_READ_RULES`. */
  readonly versionChange?: VersionChange | undefined;
}

export interface RecreateSubject extends ObjectSubject {
  readonly write: CandidateWrite;
  readonly drift: DriftDecision;
  /** The API server's rejection of the update, which changes an immutable field. */
  readonly updateError: WriteError;
}

/** Holds the write with these blockers, or passes if there are none. */
export function blockWith(blockers: readonly Blocker[], until: Until): ApplyCheck {
  return blockers.length === 0 ? PASS : holdWith({ blockers }, until);
}

type Cause = Pick<Blocker, "reason" | "want" | "have" | "denied">;

/** Holds the write for a cause in the object itself, until that changes. */
export function blockSelf(item: ObjectState, cause: Cause): ApplyCheck {
  return holdWith({ blockers: [selfBlocker(item, cause)] }, "event");
}

/** A blocker that names the object itself. */
export function selfBlocker({ manifest }: ObjectState, cause: Cause): Blocker {
  return { to: manifest.id, gate: "exists", origin: SELF_BLOCKER_ORIGIN, ...cause };
}

/** Whether the write only restarts pods for a changed Secret or ConfigMap. */
export function isRestartOnlyWrite({ item: { restart }, write }: GateSubject): boolean {
  return write.kind === "change" && restart.isDue && restart.isRestartOnly;
}

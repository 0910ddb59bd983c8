import type { GateOverride } from "../../rollout/gates/result.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import { type DriftDecision, NO_DRIFT } from "../drift/detection.ts";
import type { FightDecision } from "../drift/fights.ts";
import { type HotfixDecision, NO_HOTFIX } from "../drift/hotfix.ts";
import type { AcknowledgeStep, WriteStep } from "../model/plan.ts";
import type { ObjectHistory, WriteError } from "../model/snapshot.ts";
import type { RevertScope } from "../policy/revert-request.ts";

/** The decision for one object, before it is turned into a plan. */
export interface Decision {
  readonly step: WriteStep | undefined;
  /** The step that a held change will take once its gates open. It is used only to show a diff. */
  readonly heldStep?: WriteStep;
  /** Removes the annotation of a revert or hot-fix request that was acted on. */
  readonly acknowledge: AcknowledgeStep | undefined;
  /** Which drift the step reverts. */
  readonly scope: RevertScope;
  readonly blockers: readonly Blocker[];
  /** The gates that are open only because of `unknownVersion: allow`. */
  readonly overrides: readonly GateOverride[];
  readonly error: WriteError | undefined;
  /** The change fails on an immutable field, unless a pre-hook deletes the object first. */
  readonly errorBeforeHook?: WriteError;
  readonly drift: DriftDecision;
  /** The object's hot-fix. The edits in `hotfix.kept` are left out of `drift`. */
  readonly hotfix: HotfixDecision;
  readonly preflight: ObjectHistory["preflight"];
  /** A cluster read is outstanding, so the decision is provisional. */
  readonly hasQueries: boolean;
  /** The write waits only for another step of this plan. The next pass follows at once. */
  readonly waitsForNextPass: boolean;
  /** `undefined` if drift was not checked. */
  readonly fight: FightDecision | undefined;
  /** Mode `off` or a skip stops all writes. */
  readonly isSkipped: boolean;
  /** When the first timed hold ends. */
  readonly untilMs: number | undefined;
}

export const NOTHING_DECIDED: Decision = {
  step: undefined,
  acknowledge: undefined,
  scope: "all",
  blockers: [],
  overrides: [],
  error: undefined,
  drift: NO_DRIFT,
  hotfix: NO_HOTFIX,
  preflight: undefined,
  hasQueries: false,
  waitsForNextPass: false,
  fight: undefined,
  isSkipped: false,
  untilMs: undefined,
};

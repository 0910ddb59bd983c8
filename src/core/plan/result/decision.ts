import type { GateOverride } from "../../rollout/gates/result.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import { type DriftDecision, NO_DRIFT } from "../drift/detection.ts";
import type { FightDecision } from "../drift/fights.ts";
import type { AcknowledgeStep, WriteStep } from "../model/plan.ts";
import type { ObjectHistory, WriteError } from "../model/snapshot.ts";
import type { RevertScope } from "../policy/revert-request.ts";

/** What was decided on one object. */
export interface Decision {
  readonly step: WriteStep | undefined;
  /** Only for a diff: the step of a held change, once its gates open. */
  readonly heldStep?: WriteStep;
  readonly answer: AcknowledgeStep | undefined;
  /** Which differences the step takes back. */
  readonly scope: RevertScope;
  readonly blockers: readonly Blocker[];
  readonly overrides: readonly GateOverride[];
  readonly refusal: WriteError | undefined;
  readonly drift: DriftDecision;
  readonly preflight: ObjectHistory["preflight"];
  /** An answer is missing: the decision is only a sketch. */
  readonly hasQueries: boolean;
  /** Its revert goes as soon as what this pass makes again was seen, which is at once. */
  readonly waitsForNextPass: boolean;
  /** `undefined`: whether somebody took something was not looked at. */
  readonly fight: FightDecision | undefined;
  /** Its mode or a person says: hands off. */
  readonly isSkipped: boolean;
  /** When the first timed hold ends. */
  readonly untilMs: number | undefined;
}

export const NOTHING_DECIDED: Decision = {
  step: undefined,
  answer: undefined,
  scope: "all",
  blockers: [],
  overrides: [],
  refusal: undefined,
  drift: NO_DRIFT,
  preflight: undefined,
  hasQueries: false,
  waitsForNextPass: false,
  fight: undefined,
  isSkipped: false,
  untilMs: undefined,
};

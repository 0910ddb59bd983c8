import type { Message } from "../../../rollout/messages/message.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import type { OrphanPlan } from "../../model/plan.ts";
import type { Orphan } from "../../prune/dependents.ts";
import type { PruneInputs } from "../../prune/inputs.ts";
import { type Check, holdWith, PASS, type Until } from "../rule.ts";

export interface PruneSubject {
  readonly orphan: Orphan;
  readonly inputs: PruneInputs;
  readonly context: PlanContext;
}

/** What a prune rule puts into the orphan's plan. */
export interface PruneHold
  extends Pick<
    OrphanPlan,
    | "after"
    | "confirm"
    | "startsDeleteHooks"
    | "deadlock"
    | "endsByItself"
    | "trailerRequest"
    | "user"
    | "waits"
  > {
  readonly why: Message;
  readonly blockingStacks?: OrphanPlan["blockingStacks"];
}

export type PruneCheck = Check<PruneHold>;

/** Holds the prune for this reason, or passes if there is none. */
export function holdFor(why: Message | undefined, until: Until): PruneCheck {
  return why === undefined ? PASS : holdWith({ why }, until);
}

import type { RuleList } from "../rule.ts";
import { checkDeleteBackoff } from "./backoff.ts";
import { checkConfirmation, checkLastWorkload } from "./confirmation.ts";
import { checkData, checkLikelyData } from "./data.ts";
import { checkDeleteHooks } from "./delete-hooks.ts";
import { checkDependents } from "./dependents.ts";
import { checkFailedLists } from "./failed-lists.ts";
import { checkChildRemoval, checkFamilyPlans, checkReplacingStack } from "./family.ts";
import { checkForbiddenLists } from "./forbidden-lists.ts";
import { checkIgnoredFile } from "./ignored-files.ts";
import { checkInvalidOrder } from "./invalid-order.ts";
import { checkMissingRights } from "./missing-rights.ts";
import { checkLeavingAccounts, checkOtherStacks } from "./other-stacks.ts";
import { checkPendingHooks } from "./pending-hooks.ts";
import { checkPodUse } from "./pod-use.ts";
import { checkProbableMove } from "./probable-move.ts";
import { checkRollouts } from "./rollouts.ts";
import { checkRunningHook } from "./running-hook.ts";
import { checkRunningJob } from "./running-job.ts";
import { checkSecretDeletion } from "./secret-deletion.ts";
import { checkServingPods } from "./serving-pods.ts";
import { checkStackRollouts } from "./stack-rollouts.ts";
import { checkStaleState } from "./stale-state.ts";
import type { PruneHold, PruneSubject } from "./subject.ts";
import { checkUnparsedFiles } from "./unparsed-files.ts";
import { checkUnreadSource } from "./unread-source.ts";
import { checkUnreadableObjects } from "./unreadable-objects.ts";
import { checkUpgradeHold } from "./upgrade.ts";

/**
 * Checked for each orphan that is not kept. The first hold gives the reported reason. Rules that
 * need requests come late, so that no requests are sent for an orphan that is held anyway.
 */
export const PRUNE_RULES: RuleList<PruneSubject, PruneHold> = {
  stopAt: ["hold"],
  rules: [
    checkUnreadSource,
    checkStaleState,
    checkFailedLists,
    checkUnparsedFiles,
    checkUnreadableObjects,
    checkMissingRights,
    checkInvalidOrder,
    checkRunningHook,
    checkPendingHooks,
    checkRunningJob,
    checkFamilyPlans,
    checkConfirmation,
    checkIgnoredFile,
    checkLikelyData,
    checkServingPods,
    checkProbableMove,
    checkLastWorkload,
    checkChildRemoval,
    checkReplacingStack,
    checkDependents,
    checkLeavingAccounts,
    checkForbiddenLists,
    checkDeleteBackoff,
    checkUpgradeHold,
    checkStackRollouts,
    checkPodUse,
    checkRollouts,
    checkData,
    checkOtherStacks,
    checkDeleteHooks,
  ],
};

const USE_RULES: ReadonlySet<unknown> = new Set([
  checkDependents,
  checkStackRollouts,
  checkPodUse,
  checkRollouts,
]);

/**
 * Checked instead of `PRUNE_RULES` for a producer that leaves its Secret to a successor. Consumers lose
 * nothing, and may be waiting for that successor, which cannot take a Secret that has another owner.
 */
export const SECRET_HANDOVER_RULES: RuleList<PruneSubject, PruneHold> = {
  ...PRUNE_RULES,
  rules: [checkSecretDeletion, ...PRUNE_RULES.rules.filter((rule) => !USE_RULES.has(rule))],
};

/**
 * Checked instead of `PRUNE_RULES` for an orphaned hook that is overdue. The
 * list is shorter because newer hooks wait for its delete.
 */
export const OVERDUE_HOOK_RULES: RuleList<PruneSubject, PruneHold> = {
  stopAt: ["hold"],
  rules: [
    checkStaleState,
    checkFailedLists,
    checkUnparsedFiles,
    checkFamilyPlans,
    checkConfirmation,
    checkChildRemoval,
    checkDeleteBackoff,
  ],
};

import { mayDeclareVersion, workloadFamilyOfKind } from "../../model/object/kind-family.ts";
import type { CrashStatus, RolloutWatch } from "../../report/documents/judgement.ts";
import type { ObjectStatus } from "../../report/documents/status-document.ts";
import type { RolloutBlame } from "../../report/history/observation.ts";
import { CHECK_FAILED } from "../../rollout/verdict.ts";
import { isWithin, type JudgementRules } from "./observation.ts";

/** Whether a rollout has caused what keeps an object from being ready. */
export function findBlame(
  { cause, crashes, id, phase }: ObjectStatus,
  watch: RolloutWatch | undefined,
  rules: JudgementRules,
): RolloutBlame {
  if (watch === undefined || phase !== "Stalled" || !mayRunPods(id)) return "blamed";
  if (cause?.reason === CHECK_FAILED) {
    // The plan may be from before a new rollout began to ask the check again.
    const hasFailed = watch.checks?.some(
      ({ object, state }) => object === id && state === "failed",
    );
    return hasFailed === true ? "blamed" : "excused";
  }
  const loop = crashes?.isLoop === true ? crashes : undefined;
  // Not its pods, but a rejected write or its operator says that it is stalled.
  if (loop === undefined && !cause?.pod) return "blamed";
  return findBlameForPods(id, loop, watch, rules);
}

function findBlameForPods(
  id: string,
  loop: CrashStatus | undefined,
  { isTruncated, workloads }: RolloutWatch,
  rules: JudgementRules,
): RolloutBlame {
  const workload = workloads.find((each) => each.id === id);
  if (workload === undefined) return isTruncated === true ? "blamed" : "unrelated";
  const { endedAt, hasNewPods, wasCrashing } = workload;
  if (loop === undefined) return endedAt === undefined ? "blamed" : "unrelated";
  if (hasNewPods !== true) return "unrelated";
  if (endedAt === undefined) return wasCrashing === true ? "excused" : "blamed";
  const hasBegunSoon = isWithin(Date.parse(loop.firstAt), endedAt, rules);
  return hasBegunSoon && wasCrashing !== true ? "blamed" : "unrelated";
}

/** Whether an object's kind may keep pods running: a custom resource, or a workload other than a Job. */
export function mayRunPods(id: string): boolean {
  const kind = kindOf(id);
  return mayDeclareVersion(kind) && !kind.endsWith("Job.batch");
}

export function isCustomResource(id: string): boolean {
  return mayRunPods(id) && workloadFamilyOfKind(kindOf(id)) === undefined;
}

function kindOf(id: string): string {
  return id.slice(0, id.indexOf("/"));
}

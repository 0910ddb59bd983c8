import { type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { describeUnobservedGeneration, isGenerationObserved } from "../observed-generation.ts";
import { assessPrimary } from "../owned/primary.ts";
import { assessTemplateCopies } from "../owned/template-workload.ts";
import {
  assessReplicaSetCutover,
  findOwnedWorkloads,
  isOldReplicaSet,
} from "../owned/workloads.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { failed, firstNotOk, OK, type Verdict, waiting } from "../verdict.ts";
import { findStallCause } from "./stall-cause.ts";

/**
 * Checks that all workloads of a custom resource are rolled out, whatever health the operator
 * reports. A failure from this function always has a `cause`, unlike one from the operator.
 */
export function assessOwnedWorkloads(
  rollout: RolloutStatus,
  assessWorkload: (workload: RolloutStatus) => Verdict,
): Verdict {
  const { owned } = rollout;
  if (owned === undefined) return OK;
  if (owned.unreadable !== undefined) {
    return waiting("Unreadable", `its workloads could not be read: ${owned.unreadable}`);
  }
  const workloads = findOwnedWorkloads(rollout);
  const templateVerdict = assessTemplateCopies(rollout, workloads);
  // Until the operator has observed a new template, its workloads still reflect the old one.
  if (templateVerdict.kind === "waiting" && templateVerdict.reason === "NotObserved") {
    return templateVerdict;
  }
  const verdicts = workloads
    .filter((each) => !isOldReplicaSet(each))
    .map((each) => asOwnerVerdict(each, assessWorkload(each)));
  return firstNotOk([
    ...verdicts.filter(({ kind }) => kind === "failed"),
    ...verdicts,
    assessReplicaSetCutover(workloads),
    templateVerdict,
    assessPrimary(rollout),
    ...owned.objects
      .filter((each) => !isBuiltInKind(each))
      .map((each) => assessIntermediateOwner(each, rollout)),
  ]);
}

/** Turns a workload's verdict into its owner's by adding the workload's name and stall cause. */
function asOwnerVerdict(workload: RolloutStatus, verdict: Verdict): Verdict {
  if (verdict.kind === "ok") return verdict;
  const { kind, name } = idOf(workload.object);
  const message = `${kind} ${name}: ${verdict.message}`;
  if (verdict.kind === "failed") {
    return failed(message, verdict.cause ?? { pod: "", reason: "Failed", message });
  }
  const cause = kind === "Pod" ? undefined : findStallCause(workload);
  const { codes } = verdict;
  if (cause === undefined) return { ...waiting("RollingOut", message), ...(codes && { codes }) };
  const podPrefix = cause.pod === "" ? "" : `pod ${cause.pod}: `;
  return waiting("RollingOut", `${message}; ${podPrefix}${cause.reason}: ${cause.message}`);
}

/**
 * Checks a custom resource that is owned by the one being assessed. Until its generation is
 * observed, its workloads may not have received the change.
 */
function assessIntermediateOwner(
  object: JsonObject,
  { readAtMs, freshness }: RolloutStatus,
): Verdict {
  const hasStatusSubresource = listAt(object, "metadata", "managedFields").some(
    (entry) => textAt(entry, "subresource") === "status",
  );
  const facts = { hasStatusSubresource, declaresObservedGeneration: false };
  return isGenerationObserved({ object, pods: [], replicaSets: [], facts, readAtMs, freshness })
    ? OK
    : waiting("RollingOut", `${idOf(object).name}: ${describeUnobservedGeneration(object)}`);
}

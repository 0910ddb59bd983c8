import { findOperatorTargets, OPERATORS } from "../../../catalogue/delivery/operators.ts";
import { rolloutFactsOf } from "../../../catalogue/rollouts.ts";
import { ownersOf } from "../../../model/object/claim-owners.ts";
import { listAt } from "../../../model/object/json.ts";
import { uidOf } from "../../../model/object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  objectKey,
  parseObjectId,
} from "../../../model/object/object-id.ts";
import { findTemplateWorkload } from "../../../rollout/owned/template-workload.ts";
import { findLive, keysOf, type Snapshot } from "../../model/snapshot.ts";
import { isConfirmed } from "../../policy/confirmation.ts";
import { mayBePruned, type Orphan } from "../../prune/dependents.ts";
import { findCycleMembers } from "../../prune/inputs.ts";
import { requestFor } from "../../prune/limit.ts";
import { needs, PASS } from "../rule.ts";
import { holdUntilConfirmed } from "./confirmation.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Holds a prune until it is confirmed, if it would delete the primary that serves for a workload which stays. */
export function checkServingPods(subject: PruneSubject): PruneCheck {
  const members = findCycleMembers(subject.orphan.key, subject.inputs);
  return members.map((each) => checkMember(each, subject)).find((each) => each !== PASS) ?? PASS;
}

function checkMember(member: Orphan, subject: PruneSubject): PruneCheck {
  const { snapshot } = subject.context;
  const { primary } = rolloutFactsOf(member.object);
  const key = primary && findTemplateWorkload(member.object);
  const id = key && parseObjectId(key);
  // A target of another group, such as a Service, has no primary pods.
  if (!primary || !key || id?.group !== "apps" || isConfirmed(member.object, snapshot)) return PASS;
  const target = subject.inputs.orphans.get(key);
  if (target !== undefined && mayBePruned(target)) return PASS;
  const observation = snapshot.observations.get(key);
  if (!observation) return needs([{ type: "object", ref: { id, apiVersion: "apps/v1" } }]);
  const serves =
    observation.kind !== "absent" && primary.serves(member.object, findLive(key, snapshot));
  const detail = serves ? explainOutage(member, id, primary.revertFinalizer, snapshot) : undefined;
  if (detail === undefined) return PASS;
  const { parts } = requestFor([{ code: "Held", detail }], snapshot.rules.name, snapshot);
  return holdUntilConfirmed(subject, parts, "event");
}

/** The finalizer starts the target's pods in time, but does not keep a Service that the operator has made. */
function explainOutage(
  { object, ref: { id } }: Orphan,
  target: ObjectId,
  finalizer: string,
  snapshot: Snapshot,
): string | undefined {
  const service =
    OPERATORS.filter(({ kind }) => kind === kindKey(id))
      .flatMap((operator) => findOperatorTargets(operator, { id, body: object }))
      .find(({ kind }) => kind === "Service") ?? target;
  const keepsService =
    snapshot.memos.call(keysOf, snapshot.desired.manifests).has(objectKey(service)) &&
    ownersOf(findLive(objectKey(service), snapshot)).every(({ uid }) => uid !== uidOf(object));
  const reverts = listAt(object, "metadata", "finalizers").includes(finalizer);
  if (reverts && keepsService) return undefined;
  const loss = reverts
    ? `Service ${service.name}, through which ${target.kind} ${target.name} is reached`
    : `the pods that serve for ${target.kind} ${target.name} before its own are ready`;
  return `deleting ${id.kind} ${id.name} would delete ${loss}. To avoid an outage, first restore it in Git with revertOnDeletion: true, and have Service ${service.name} in Git and without an owner`;
}

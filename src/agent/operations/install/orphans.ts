import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import type { Mode } from "../../../core/model/base/mode.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  type ObjectId,
  objectKey,
  parseKind,
  parseObjectId,
} from "../../../core/model/object/object-id.ts";
import { unreadable } from "../../../core/model/object/observation.ts";
import { modeInManifest } from "../../../core/plan/model/mode.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import { ANY_KIND, applySetId } from "../../../core/state/inventory/apply-set.ts";
import { isMember } from "../../../core/state/inventory/membership.ts";
import { readStoredState, stateConfigMapId } from "../../../core/state/objects/state-config-map.ts";
import { stubDeleteHooks } from "../../../core/state/records/stored-delete-hooks.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { readOrUnreadable } from "../../runtime/reads.ts";
import { memberLabelSelector } from "../../runtime/selections.ts";

interface Orphan extends ObjectId {
  /** The mode that the object itself asks for, by Lockstep's annotation or another tool's mark. */
  readonly ownMode?: Mode | undefined;
}

/** A stack's orphans in the cluster, and the kinds in its inventory. */
export interface StackOrphans {
  readonly orphans: readonly Orphan[];
  readonly recordedKinds?: readonly string[];
  /** The delete hooks that its state lists, which Git may no longer have. */
  readonly recordedHooks?: DesiredState["manifests"];
  /** The releases whose Helm records it has kept, as `namespace/name`. Git may no longer have them. */
  readonly recordedReleases?: readonly string[];
  /** Why `orphans` may be incomplete: the reads and lists that failed. */
  readonly readFailures?: readonly string[];
}

interface Options {
  readonly agent: AgentConfig["agent"];
  readonly cluster: ClusterPort;
  readonly sha256: (text: string) => string;
}

/**
 * Finds a stack's orphans without running it. It reads the stored status, and also lists the
 * members (objects with the stack's ApplySet label), because the status may be stale, missing or
 * truncated.
 * @throws {ClusterError}
 */
export async function findOrphans(
  stack: StackConfig,
  { manifests }: Pick<DesiredState, "manifests">,
  { agent, cluster, sha256 }: Options,
): Promise<StackOrphans> {
  const stateIds = [stack.name, ...stack.renamedFrom].map((name) =>
    stateConfigMapId(name, agent.namespace),
  );
  const observations = await Promise.all(
    stateIds.map(async (id) => readOrUnreadable(cluster, { id, apiVersion: "v1" })),
  );
  const states = observations.flatMap((each) =>
    each.kind === "present" ? [readStoredState(each.object)] : [],
  );
  const statusObjects = states
    .flatMap(({ status }) => readStatus(status) ?? [])
    .flatMap(({ objects, orphans }) => [...objects, ...orphans])
    .flatMap(({ id }) => parseObjectId(id) ?? []);
  const [currentSetId = "", ...earlierSetIds] = stateIds.map((id) => applySetId(id, sha256));
  const labelSelector = memberLabelSelector(currentSetId, ...earlierSetIds);
  const recordedKinds = [...new Set(states.flatMap(({ scope }) => scope.kinds))];
  // Without a state ConfigMap, search every kind for members. Children skip this, because one
  // search per child would add up to thousands of requests.
  const kinds =
    states.length > 0 || stack.parent !== undefined
      ? recordedKinds
      : (await cluster.findKindsOf(labelSelector)).kinds;
  const lists = await Promise.all(
    kinds.map(async (kind) => listKind(kind, labelSelector, cluster).catch(unreadable)),
  );
  const readFailures = [...observations, ...lists].flatMap((each) =>
    each.kind === "unreadable" ? each.reason : [],
  );
  // Ignore members in unrelated namespaces: their labels could be forged to widen the generated
  // roles.
  const trustedNamespaces = new Set([
    "",
    agent.namespace,
    stack.namespace,
    ...manifests.map(({ id }) => id.namespace),
    ...states.flatMap(({ scope }) => scope.namespaces),
  ]);

  const membershipRules = {
    applySetId: currentSetId,
    earlierApplySetIds: new Set(earlierSetIds),
    manager: agent.name,
    renamedFrom: agent.renamedFrom,
  };
  const listedMembers = lists
    .flatMap((each) => (each.kind === "listed" ? each.objects : []))
    .filter(
      (live) => trustedNamespaces.has(idOf(live).namespace) && isMember(live, membershipRules),
    )
    .map((live) => ({ ...idOf(live), ownMode: modeInManifest(live) }));
  const orphansByKey = new Map(
    [...statusObjects, ...listedMembers].map((each) => [objectKey(each), each]),
  );
  for (const { id } of manifests) orphansByKey.delete(objectKey(id));
  const recordedHooks = states.flatMap(({ deleteHooks }) => stubDeleteHooks(deleteHooks));
  const recordedReleases = states.flatMap(({ helmRecords = [] }) => helmRecords);
  const orphans = [...orphansByKey.values()];
  return { orphans, recordedKinds, recordedHooks, recordedReleases, readFailures };
}

/** Lists the members of one kind. @throws {ClusterError} */
async function listKind(
  kindName: string,
  labelSelector: string,
  cluster: ClusterPort,
): Promise<{ readonly kind: "listed"; readonly objects: readonly JsonObject[] }> {
  const { group, kind } = parseKind(kindName);
  const servedKind = kind === ANY_KIND ? undefined : await cluster.findKind({ group, kind });
  if (servedKind === undefined) return { kind: "listed", objects: [] };
  const apiVersion = apiVersionOf(servedKind);
  const selection = { apiVersion, kind, namespace: "", name: "", labelSelector };
  return { kind: "listed", objects: await cluster.list(selection) };
}

import { ClusterError } from "../../../core/model/base/errors.ts";
import { refOf } from "../../../core/model/object/live-object.ts";
import {
  type ObjectKey,
  type ObjectRef,
  objectKey,
  versionOfApiVersion,
} from "../../../core/model/object/object-id.ts";
import { type Observation, unreadable } from "../../../core/model/object/observation.ts";
import type { Query } from "../../../core/plan/model/plan.ts";
import type {
  DryRunCreateResult,
  DryRunResult,
  EarlierManifest,
  FoundDependents,
  ListedClaims,
  ListedContents,
  ListedPods,
} from "../../../core/plan/model/snapshot.ts";
import type { VersionPaths } from "../../../core/rollout/graph/declared-version.ts";
import {
  chooseWarning,
  listWarnings,
  type WarningEvent,
} from "../../../core/rollout/owned/warning-event.ts";
import {
  formatLabelSelector,
  type PodSelection,
  podSelectionOf,
} from "../../../core/rollout/pods/selector.ts";
import type { ConfigSourceRead } from "../../../core/rollout/restart/source-view.ts";
import type { RolloutStatus } from "../../../core/rollout/rollout-status.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import type { ClusterCache } from "../../cache/cluster-cache.ts";
import { findCopiedSourceReads } from "../../cache/copied-sources.ts";
import { NO_FACTS } from "../../cache/kind-facts.ts";
import type { OwnedLists } from "../../cache/owned-lists.ts";
import { listRelated } from "../../cache/related-objects.ts";
import { namedSelection, podSelection, warningSelection } from "../../runtime/selections.ts";
import type { StackPorts } from "../../runtime/setup.ts";
import { listClaimsAndOwners } from "./claim-lists.ts";
import { listContents } from "./content-lists.ts";
import { listPodsAndControllers } from "./pod-users.ts";

/**
 * The result of a `Query` about the object with the key `object`. `config-source`: a Secret or
 * ConfigMap that a workload uses. `at-version`: a read at another API version. `manifest-at`: the
 * manifest at an earlier commit.
 */
export type QueryResult = { readonly object: ObjectKey } & (
  | { readonly type: "object"; readonly value: Observation; readonly rollout?: RolloutStatus }
  | { readonly type: "config-source"; readonly value: ConfigSourceRead }
  | { readonly type: "dependents"; readonly value: FoundDependents }
  | { readonly type: "other-stacks" }
  | { readonly type: "pods"; readonly key: string; readonly value: ListedPods }
  | { readonly type: "claims"; readonly key: string; readonly value: ListedClaims }
  | { readonly type: "contents"; readonly key: string; readonly value: ListedContents }
  | { readonly type: "warning"; readonly key: string; readonly value: WarningEvent | null }
  | { readonly type: "at-version"; readonly key: string; readonly value: Observation }
  | { readonly type: "dry-run"; readonly key: string; readonly value: DryRunResult }
  | { readonly type: "dry-run-create"; readonly key: string; readonly value: DryRunCreateResult }
  | { readonly type: "manifest-at"; readonly key: string; readonly value: EarlierManifest }
);

export type QueryOf<Type extends Query["type"]> = Extract<Query, { readonly type: Type }>;

export type ClusterQuery = QueryOf<
  | "object"
  | "object-via-list"
  | "at-version"
  | "config-source"
  | "rollout"
  | "pods"
  | "claims"
  | "contents"
  | "warning"
  | "dry-run"
  | "dry-run-create"
>;

type Ports = Pick<StackPorts, "cluster" | "clock">;

/** The inputs for finding the pods, Events and other objects that an object's health depends on. */
interface RolloutScope {
  readonly paths: VersionPaths;
  readonly cache: Pick<ClusterCache, "relatedReadsOf" | "readOwned" | "runScriptsOn" | "servedBy">;
  readonly lists: OwnedLists;
  /** The agent's field manager names, under which it also records Events. */
  readonly managers: readonly string[];
}

/** Runs a query about one object. An API error is returned as part of the result. */
export async function queryCluster(
  query: ClusterQuery,
  ports: Ports,
  scope: RolloutScope,
): Promise<QueryResult> {
  const { cluster } = ports;
  const { type, ref } = query;
  const object = objectKey(ref.id);
  switch (type) {
    case "object":
      return { type, object, value: await read(ref, cluster) };
    case "object-via-list":
      return { type: "object", object, value: await listByName(ref, cluster).catch(unreadable) };
    case "rollout":
      return { type: "object", object, ...(await readWithRolloutStatus(ref, ports, scope)) };
    case "config-source": {
      const readResult = await read(ref, cluster);
      const observation =
        readResult.kind === "not-served"
          ? ({ kind: "unreadable", reason: "the cluster does not serve its kind" } as const)
          : readResult;
      return { type, object, value: { isFresh: true, observation } };
    }
    case "at-version":
      return { type, object, key: query.key, value: await read(ref, cluster) };
    case "pods":
      return {
        type,
        object,
        key: query.key,
        value: await listPodsAndControllers(query, cluster),
      };
    case "claims":
      return { type, object, key: query.key, value: await listClaimsAndOwners(query.key, cluster) };
    case "contents":
      return { type, object, key: query.key, value: await listContents(query, cluster) };
    case "warning":
      return { type, object, key: query.key, value: await readWarning(query, cluster, scope) };
    case "dry-run":
      return { type, object, key: query.key, value: await dryRun(query, cluster) };
    case "dry-run-create":
      return { type, object, key: query.key, value: await dryRunCreate(query, cluster) };
  }
}

async function read(ref: ObjectRef, cluster: ClusterPort): Promise<Observation> {
  return cluster.read(ref).catch(unreadable);
}

async function listByName(ref: ObjectRef, cluster: ClusterPort): Promise<Observation> {
  const [object] = await cluster.list(namedSelection(ref));
  return object === undefined ? { kind: "absent" } : { kind: "present", object };
}

interface RolloutRead {
  readonly value: Observation;
  readonly rollout?: RolloutStatus;
}

/** Reads an object with everything that its health depends on. */
export async function readWithRolloutStatus(
  ref: ObjectRef,
  ports: Ports,
  scope: RolloutScope,
): Promise<RolloutRead> {
  const { value, rollout } = await readOwnStatus(ref, ports, scope);
  const cached = scope.cache.servedBy(objectKey(ref.id));
  if (rollout === undefined) return { value };
  if (cached === undefined) return { value, rollout };
  const serving = await readOwnStatus(refOf(cached.object), ports, scope);
  if (serving.value.kind === "unreadable") return serving;
  const servedBy = serving.rollout && { ...serving.rollout, rule: cached.rule };
  return { value, rollout: { ...rollout, servedBy } };
}

async function readOwnStatus(
  ref: ObjectRef,
  { cluster, clock }: Ports,
  { paths, cache, lists }: RolloutScope,
): Promise<RolloutRead> {
  const readAtMs = clock.now();
  try {
    const servedKind = await cluster.findKind({
      group: ref.id.group,
      kind: ref.id.kind,
      version: versionOfApiVersion(ref.apiVersion),
    });
    const value = await cluster.read(ref);
    if (value.kind !== "present") return { value };
    const { object } = value;
    const pods = await readPods(ref, podSelectionOf(object, paths), cluster);
    const selection = cache.relatedReadsOf(objectKey(ref.id), object);
    const related = selection && (await listRelated(selection, cluster));
    const owned = await cache.readOwned(object, lists);
    const sourceReads = findCopiedSourceReads({ object, owned });
    return {
      value,
      rollout: {
        object,
        ...pods,
        related,
        owned,
        copiedSources: sourceReads && (await listRelated(sourceReads, cluster)),
        facts: servedKind?.facts ?? NO_FACTS,
        scriptVerdict: await cache.runScriptsOn(object, readAtMs),
        readAtMs,
        freshness: "fresh",
      },
    };
  } catch (error) {
    return { value: unreadable(error) };
  }
}

async function readPods(
  ref: ObjectRef,
  selection: PodSelection | undefined,
  cluster: ClusterPort,
): Promise<Pick<RolloutStatus, "pods" | "replicaSets">> {
  if (selection === undefined) return { pods: [], replicaSets: [] };
  const labelSelector = formatLabelSelector(selection.selector);
  const { namespace } = ref.id;
  const [pods, replicaSets] = await Promise.all([
    cluster.list({ ...podSelection("Pod", namespace), labelSelector }),
    selection.hasReplicaSets
      ? cluster.list({ ...podSelection("ReplicaSet", namespace), labelSelector })
      : [],
  ]);
  return { pods, replicaSets };
}

async function readWarning(
  { ref, uid, namespace = ref.id.namespace }: QueryOf<"warning">,
  cluster: ClusterPort,
  { managers }: RolloutScope,
): Promise<WarningEvent | null> {
  try {
    const events = await cluster.list(warningSelection(namespace, uid));
    return chooseWarning(listWarnings(events, managers)) ?? null;
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { reason: "", message: `its Events could not be listed (${error.code})`, at: "" };
  }
}

export async function dryRun(
  { ref, body }: Pick<QueryOf<"dry-run">, "ref" | "body">,
  cluster: ClusterPort,
): Promise<DryRunResult> {
  try {
    const result = await cluster.apply({ ref, body, isDryRun: true });
    return {
      kind: "accepted",
      isCreated: result.isCreated,
      // The adapter parses the response only if it is used.
      get object() {
        return result.object;
      },
    };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    const { code, message, retry, fields } = error;
    return { kind: "refused", error: { code, message, retry }, fields };
  }
}

/** Dry-runs a create under a generated name. */
async function dryRunCreate(
  { ref, body }: QueryOf<"dry-run-create">,
  cluster: ClusterPort,
): Promise<DryRunCreateResult> {
  try {
    return { kind: "created", object: await cluster.dryRunCreate({ ref, body }) };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { kind: "rejected", retry: error.retry, message: error.message };
  }
}

import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { claimTemplatesOf } from "../../model/object/claim-templates.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind, podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { podLabelsOf, selectorOf, selects } from "../../rollout/references/service-selector.ts";
import { statusCount } from "../../rollout/status-fields.ts";
import {
  findEarlierManifest,
  type PlanContext,
  type Queried,
  selectOrphan,
  withoutQueries,
} from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { findLive } from "../model/snapshot.ts";
import { hasClaim } from "../policy/claimed-data.ts";
import { holdsData } from "../policy/data-loss.ts";

/** A Service that selects both a running database that has left Git, and one that Git brings back. */
export interface SharedService {
  readonly service: ObjectId;
  readonly kept: JsonObject;
  readonly restored: ObjectState;
  /** Whether the live selector matches both. */
  readonly isSharedNow: boolean;
  /** Whether the selector matches both once the rollback is done. */
  readonly isSharedAfter: boolean;
}

interface Service {
  readonly id: ObjectId;
  readonly live: JsonObject | undefined;
  readonly wanted: JsonObject;
}

/** The Services that a workload in Git shares with a kept database. Empty unless both store data. */
export function findSharedServices(
  restored: ObjectState,
  context: PlanContext,
): readonly SharedService[] {
  const body = restored.wanted.expected;
  const isRollback = context.snapshot.isRollback === true;
  // A database that a commit adds may be meant to join the old one, as a node group does.
  const isBroughtBack = isRollback || (restored.live !== undefined && isStopped(restored));
  if (!isBroughtBack || !storesData(body, context)) return [];
  if (restored.manifest.hook?.isTask === true || numberAt(body, "spec", "replicas") === 0) {
    return [];
  }
  return [...context.select(selectKeptDatabase).values()]
    .filter((kept) => idOf(kept).namespace === restored.ref.id.namespace)
    .flatMap((kept) =>
      listServices(kept, context).flatMap(({ id, live, wanted }) => {
        const [isSharedNow = false, isSharedAfter = false] = [live, wanted].map((service) =>
          [kept, body].every((each) => selects(selectorOf(service), each)),
        );
        const shared = { service: id, kept, restored, isSharedNow, isSharedAfter };
        // Outside a rollback, a new selector waits for ready pods, so the pods cannot wait for it.
        return isSharedAfter || (isSharedNow && isRollback) ? [shared] : [];
      }),
    );
}

/** The pairs of databases that a Service's selector in Git would join, and its live one does not. */
export function findJoinedBy(service: ObjectState, context: PlanContext): readonly SharedService[] {
  if (context.snapshot.isRollback !== true || kindKey(service.ref.id) !== "Service") return [];
  return [...context.select(selectRunningDatabase).keys()]
    .flatMap((key) => context.states.get(key) ?? [])
    .flatMap((each) => findSharedServices(each, context))
    .filter((each) => objectKey(each.service) === service.key && !each.isSharedNow);
}

/** Names a database in Git that gets some of an orphaned one's traffic for as long as that stays. */
export function explainSplitTraffic(orphan: JsonObject, context: PlanContext): string | undefined {
  const { namespace } = idOf(orphan);
  const databases = [...context.states.values()].filter(
    ({ ref, wanted }) => ref.id.namespace === namespace && storesData(wanted.expected, context),
  );
  for (const { id, wanted } of databases.length === 0 ? [] : listServices(orphan, context)) {
    const selector = selectorOf(wanted);
    const other = databases.find((each) => selects(selector, each.wanted.expected));
    if (other !== undefined && selects(selector, orphan)) {
      return `${objectKey(id)} selects both it and ${other.key}`;
    }
  }
  return undefined;
}

/** Whether the workload's pods are yet to be started. */
export function isStopped({ live }: ObjectState): boolean {
  return live === undefined || numberAt(live, "spec", "replicas") === 0;
}

/**
 * Whether the kept database replaced the other one, which runs on because its prune was held. If one commit
 * declared both, they are meant to share the Service, as the node groups of one cluster do.
 */
export function wasReplaced(
  { kept, restored }: SharedService,
  context: PlanContext,
): Queried<boolean> {
  const commit = annotationOf(kept, CONTROL_KEYS.revision);
  if (commit === undefined) return withoutQueries(false);
  const { value, queries } = findEarlierManifest(restored.ref, commit, context);
  return { value: value === "lost", queries };
}

function storesData(workload: JsonObject, { snapshot: { rules } }: PlanContext): boolean {
  if (podLabelsOf(workload) === undefined) return false;
  return (
    claimTemplatesOf(workload).length > 0 ||
    listAt(podTemplateOrPodOf(workload), "spec", "volumes").some(isWritableClaim) ||
    (!isBuiltInKind(workload) && (hasClaim(workload) || holdsData(workload, rules)))
  );
}

function isWritableClaim(volume: Json): boolean {
  const source = valueAt(volume, "persistentVolumeClaim");
  return source !== undefined && valueAt(source, "readOnly") !== true;
}

function selectKeptDatabase(key: ObjectKey, context: PlanContext): JsonObject | undefined {
  const orphan = selectOrphan(key, context);
  if (orphan === undefined || !holdsData(orphan, context.snapshot.rules)) return undefined;
  const hasPods =
    numberAt(orphan, "spec", "replicas") !== 0 || (statusCount(orphan, "replicas") ?? 0) > 0;
  return hasPods && storesData(orphan, context) ? orphan : undefined;
}

function selectRunningDatabase(key: ObjectKey, context: PlanContext): true | undefined {
  const item = context.states.get(key);
  return item && !isStopped(item) && storesData(item.wanted.expected, context) ? true : undefined;
}

function selectService(key: ObjectKey, { states }: PlanContext): Service | undefined {
  const item = states.get(key);
  if (item === undefined || kindKey(item.ref.id) !== "Service") return undefined;
  return { id: item.ref.id, live: item.live, wanted: item.wanted.expected };
}

/** The Services in Git, also of other stacks, and the one that the rollback keeps with a StatefulSet. */
function listServices(kept: JsonObject, context: PlanContext): readonly Service[] {
  const { namespace } = idOf(kept);
  const name = textAt(kept, "spec", "serviceName") ?? "";
  const governingId = { group: "", kind: "Service", namespace, name };
  const governing = context.states.has(objectKey(governingId))
    ? undefined
    : findLive(objectKey(governingId), context.snapshot);
  const foreign = context.snapshot.otherStacks
    .all()
    .flatMap(({ manifests }) => manifests.filter(({ id }) => kindKey(id) === "Service"));
  return [
    ...context.select(selectService).values(),
    ...(governing === undefined ? [] : [{ id: governingId, live: governing, wanted: governing }]),
    ...foreign.map(({ id, body }) => ({ id, live: body, wanted: body })),
  ].filter(({ id }) => id.namespace === namespace);
}

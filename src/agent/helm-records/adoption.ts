import { wasReleased } from "../../core/drift/ownership/release.ts";
import type { ParsedManifest } from "../../core/manifests/manifest.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { annotationOf, isTerminating, refOf, uidOf } from "../../core/model/object/live-object.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { withPreconditions } from "../../core/plan/desired/request-body.ts";
import { chooseMode, modeInManifest } from "../../core/plan/model/mode.ts";
import {
  keysOf,
  NO_HISTORY,
  type ObjectHistory,
  type Snapshot,
} from "../../core/plan/model/snapshot.ts";
import { findOwner } from "../../core/plan/policy/owner.ts";
import { scopeOf, unionScopes } from "../../core/state/inventory/apply-set.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { readLive } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { decodeRelease, type ReleaseSecret, readObjects } from "../source/release/helm-storage.ts";
import type { StateStore } from "../state/store.ts";
import type { RecordWriter } from "./history.ts";

export interface AdoptionDeps {
  readonly setup: StackSetup;
  readonly state: Pick<StateStore, "write">;
  readonly cache: Pick<ClusterCache, "recordWrite">;
  readonly history: { set(key: ObjectKey, entry: ObjectHistory): void };
}

/**
 * Makes orphans of the objects that Helm has brought back from one of Lockstep's records, and that Git no
 * longer has. Helm's next upgrade would delete them. As orphans, they get every safeguard of a prune.
 * @param records Newest first.
 * @throws {ClusterError}
 */
export async function adoptRevivedObjects(
  deps: AdoptionDeps,
  writer: RecordWriter,
  records: readonly ReleaseSecret[],
  { desired, members, rules }: Snapshot,
): Promise<readonly ObjectId[]> {
  if (!rules.prune.isEnabled) return [];
  const { config } = deps.setup;
  const keysInGit = keysOf(desired.manifests);
  const adopted: ObjectId[] = [];
  for (const { apiVersion, body, id: recorded } of await findRevived(records)) {
    const isNamespaced = (await writer.cluster.findKind(recorded))?.isNamespaced === true;
    const id = {
      ...recorded,
      namespace: isNamespaced ? recorded.namespace || config.namespace : "",
    };
    const [key, ownMode] = [objectKey(id), modeInManifest(body)];
    const isEnforced = chooseMode(id, ownMode, rules).mode === "enforce";
    if (keysInGit.has(key) || members.has(key) || !isEnforced) continue;
    // The roles need not cover a kind that has left Git. The warning about Helm's command then names the object.
    const object = await readLive(writer.cluster, { id, apiVersion })
      .then(async (live) => live && adopt(deps, writer, live))
      .catch(tolerate(ClusterError, "forbidden"));
    if (object === undefined) continue;
    deps.cache.recordWrite(key, object);
    deps.history.set(key, { ...NO_HISTORY, uid: uidOf(object), ownMode: ownMode ?? "none" });
    adopted.push(id);
  }
  return adopted;
}

/** The objects of Lockstep's records that are also in one that Helm has added since. */
async function findRevived(records: readonly ReleaseSecret[]): Promise<readonly ParsedManifest[]> {
  const manualCount = records.findIndex(({ origin }) => origin !== undefined);
  if (manualCount < 1) return [];
  const manual = await readAllObjects(records.slice(0, manualCount));
  const own = await readAllObjects(
    records.filter(({ origin }) => origin !== undefined).toReversed(),
  );
  const manualKeys = new Set(manual.map(({ id }) => objectKey(id)));
  return [...new Map(own.map((each) => [objectKey(each.id), each])).values()].filter(({ id }) =>
    [id, { ...id, namespace: "" }].some((each) => manualKeys.has(objectKey(each))),
  );
}

async function readAllObjects(
  records: readonly ReleaseSecret[],
): Promise<readonly ParsedManifest[]> {
  const lists: (readonly ParsedManifest[])[] = [];
  for (const record of records) lists.push(await readObjects(decodeRelease(record)));
  return lists.flat();
}

/** Adds the stack's labels, if Helm has made the object for this release. */
async function adopt(
  { setup: { config, rules, stateId }, state }: AdoptionDeps,
  { cluster, mayWrite }: RecordWriter,
  live: JsonObject,
): Promise<JsonObject | undefined> {
  const isInRelease =
    annotationOf(live, "meta.helm.sh/release-name") === config.helm.releaseName &&
    annotationOf(live, "meta.helm.sh/release-namespace") === config.namespace;
  // An apply of only the labels would remove the fields of an earlier apply.
  const wasApplied = annotationOf(live, CONTROL_KEYS.revision) !== undefined || wasReleased(live);
  const isForeign = !isInRelease || findOwner(live, rules).kind === "other";
  if (isForeign || wasApplied || isTerminating(live)) return undefined;
  const ref = refOf(live);
  const { kind, name, namespace } = ref.id;
  await state.write(({ scope }) =>
    mayWrite() ? { scope: unionScopes(scope, scopeOf([ref.id], stateId.namespace)) } : {},
  );
  const metadata = {
    name,
    ...(namespace !== "" && { namespace }),
    labels: { [CONTROL_KEYS.stack]: rules.name, [CONTROL_KEYS.partOf]: rules.applySetId },
    // Only a rendered Secret is kept as the password of data that stays.
    annotations: { [CONTROL_KEYS.rendered]: "helm" },
  };
  const body = withPreconditions({ apiVersion: ref.apiVersion, kind, metadata }, live);
  return (await cluster.apply({ ref, body, isDryRun: false, mayWrite })).object;
}

import { mayHoldPassword } from "../../catalogue/security/secret-producers.ts";
import { appliedDigestOf } from "../../manifests/inputs/render-digest.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { claimTemplatesOf } from "../../model/object/claim-templates.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isCrd } from "../../model/object/kind-family.ts";
import { createdAt, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { KeepReason, Plan } from "../model/plan.ts";
import { findLive, findStackWithKey, type Snapshot } from "../model/snapshot.ts";
import { hasClaim } from "../policy/claimed-data.ts";
import { assessData, holdsData } from "../policy/data-loss.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { findLiveDependents, type Orphan } from "./dependents.ts";

/** Kinds that hold no data of their own, but whose deletion also deletes the objects in them. */
export const ENCLOSING_KINDS: ReadonlySet<string> = new Set([
  "CustomResourceDefinition.apiextensions.k8s.io",
  "Namespace",
]);

/** The orphans that hold data, except kept Namespaces and CRDs, and moves to another stack. */
function findDataHolders(orphans: readonly Orphan[], snapshot: Snapshot): readonly Orphan[] {
  return orphans.filter(
    ({ key, ref, object, keepReason }) =>
      holdsData(object, snapshot.rules) &&
      (keepReason === undefined ||
        (!ENCLOSING_KINDS.has(kindKey(ref.id)) && findStackWithKey(key, snapshot) === undefined)),
  );
}

/**
 * The orphans that hold data, if their stack is removed or replaced. A change of namespace, path or Helm
 * release can replace a stack's objects. A stack counts as replaced in a namespace if it has a prunable
 * orphan there, and each desired object there is absent or newer than all orphans there.
 */
export function findAbandonedData(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): readonly Orphan[] {
  const { desired, family } = snapshot;
  // A rollback abandons no data: it keeps every object with data, and the objects that those need.
  if (snapshot.isRollback === true) return [];
  const holders = findDataHolders(orphans, snapshot);
  if (family?.removal !== undefined) return holders;
  // The prune of a Namespace or CRD is judged by its contents.
  const stores = holders.filter(({ ref }) => !ENCLOSING_KINDS.has(kindKey(ref.id)));
  return [...Map.groupBy(stores, ({ ref }) => ref.id.namespace)].flatMap(
    ([namespace, namespaceHolders]) => {
      const namespaceOrphans = orphans.filter(({ ref }) => ref.id.namespace === namespace);
      if (namespaceOrphans.every(({ keepReason }) => keepReason !== undefined)) return [];
      const isReplaced = desired.manifests.every(
        (each) =>
          each.id.namespace !== namespace ||
          namespaceOrphans.every(({ object }) => isAbsentOrNewer(each, object, snapshot)),
      );
      return namespaceHolders.filter(
        (each) =>
          (isReplaced && (family !== undefined || hasSuccessor(each, snapshot))) ||
          isOfFormerRelease(each, desired),
      );
    },
  );
}

/** A top-level stack may span many applications, so it can drop a whole namespace without being replaced. */
function hasSuccessor({ object, ref }: Orphan, snapshot: Snapshot): boolean {
  return snapshot.desired.manifests.some(
    (each) => kindKey(each.id) === kindKey(ref.id) && isAbsentOrNewer(each, object, snapshot),
  );
}

/**
 * Finds a renamed Helm release even if some of its objects keep their names.
 * @see https://helm.sh/docs/chart_best_practices/labels/#standard-labels
 */
function isOfFormerRelease({ object, ref }: Orphan, { manifests }: Snapshot["desired"]): boolean {
  const releases = manifests
    .filter(({ id, rendering }) => rendering?.isInRelease && kindKey(id) === kindKey(ref.id))
    .flatMap(({ body }) => labelOf(body, RELEASE_LABEL) ?? []);
  const release = labelOf(object, RELEASE_LABEL);
  return release !== undefined && releases.length > 0 && !releases.includes(release);
}

const RELEASE_LABEL = "app.kubernetes.io/instance";

function isAbsentOrNewer({ id }: Manifest, orphan: JsonObject, snapshot: Snapshot): boolean {
  const live = findLive(objectKey(id), snapshot);
  return live === undefined || createdAt(live) > createdAt(orphan);
}

/** Whether the orphan is kept, or its data outlives it, as a StatefulSet's claims do. */
export function leavesData(
  { ref, object, keepReason }: Orphan,
  { family, rules }: Snapshot,
): boolean {
  const isStatefulSet = kindKey(ref.id) === "StatefulSet.apps";
  if (isStatefulSet && claimTemplatesOf(object).length === 0) return false;
  if (keepReason !== undefined) return true;
  const { closing } = family?.removal ?? {};
  const fate = assessData(object, rules).kind;
  if (closing === "keeps-claims") {
    return fate === "unknown" ? hasClaim(object) : !ENCLOSING_KINDS.has(kindKey(ref.id));
  }
  if (closing === "deletes-claims" && isStatefulSet) return false;
  return fate === "stays";
}

/** Keeps what `prune.allowKinds` would delete, if that takes claims that outlive a closed environment. */
export function explainKeptByClosing(
  { ref }: Pick<Orphan, "ref">,
  { claims, family }: Snapshot,
): Queried<KeepReason | undefined> {
  const { closing } = family?.removal ?? {};
  if (closing === undefined || !isProtectedKind(ref.id)) return withoutQueries(undefined);
  if (isCrd(ref.id)) return withoutQueries({ reason: "other environments may use it" });
  if (closing === "deletes-claims") return withoutQueries(undefined);
  const reason = "claims stay unless children.pullRequests.deleteClaims is set";
  if (ref.id.kind !== "Namespace") return withoutQueries({ reason });
  const listed = claims?.get(ref.id.name);
  if (listed === undefined || listed === "unreadable") {
    const queries = listed ? [] : [{ type: "claims", ref, key: ref.id.name } as const];
    return { value: { reason: "its claims cannot be listed", keptAs: "held" }, queries };
  }
  return withoutQueries(
    listed === "forbidden" || listed.claims.length > 0 ? { reason } : undefined,
  );
}

const PASSWORD_REASON: KeepReason = {
  reason: "it may have the password of data that stays in the cluster",
  keptAs: "possible-password",
};

/**
 * Keeps the rendered Secrets that may have the password of data that stays: all those of a removed or
 * replaced stack, and in any stack those that a workload uses together with the data. A generated
 * password exists only in its Secret, and a chart that is installed again would generate another.
 */
export function keepPasswords(orphans: readonly Orphan[], context: PlanContext): readonly Orphan[] {
  const { snapshot } = context;
  const secrets = orphans.filter(
    ({ keepReason, object, ref }) =>
      mayHoldPassword(ref.id) &&
      appliedDigestOf(object) !== undefined &&
      // A held Secret may be pruned later, when nothing shows any more that the data needs it.
      (keepReason === undefined || keepReason.keptAs === "held"),
  );
  if (secrets.length === 0) return orphans;
  const isDataLeft = findAbandonedData(orphans, snapshot).some((each) =>
    leavesData(each, snapshot),
  );
  const needed = new Set([...(snapshot.keptSecrets ?? []), ...findUsedWithData(orphans, context)]);
  const kept = new Set(secrets.filter(({ key }) => isDataLeft || needed.has(key)));
  return orphans.map((each) => (kept.has(each) ? { ...each, keepReason: PASSWORD_REASON } : each));
}

/** The orphans that are used by an orphan whose data stays, or by a workload that mounts one. */
function findUsedWithData(orphans: readonly Orphan[], context: PlanContext): readonly ObjectKey[] {
  const { snapshot } = context;
  const holders = findDataHolders(orphans, snapshot).filter((each) => leavesData(each, snapshot));
  // A rollback has rules of its own.
  if (holders.length === 0 || snapshot.isRollback === true) return [];
  const { byOrphan } = findLiveDependents(
    context,
    new Map(orphans.map((each) => [each.key, each])),
  );
  function dependentsOf(key: ObjectKey): readonly ObjectKey[] {
    return (byOrphan.get(key) ?? []).map(({ id }) => objectKey(id));
  }
  const users = new Set(holders.flatMap(({ key }) => [key, ...dependentsOf(key)]));
  return [...byOrphan.keys()].filter((key) => dependentsOf(key).some((each) => users.has(each)));
}

/**
 * Whether a kept Secret is not yet recorded in the state ConfigMap. Once the object with the data, such as a
 * StatefulSet, is deleted, only that record shows why the Secret is kept.
 */
export function hasUnrecordedPassword(orphans: readonly Orphan[], snapshot: Snapshot): boolean {
  return (
    snapshot.waitsUntilSecretsStored === true &&
    orphans.some(
      ({ key, keepReason }) =>
        keepReason?.keptAs === "possible-password" && snapshot.keptSecrets?.includes(key) !== true,
    )
  );
}

/**
 * The Secrets to record as kept: those that the plan keeps, and those already recorded unless Git has them
 * again.
 */
export function updateKeptSecrets(
  recorded: readonly string[],
  plan: Plan,
  { desired }: Snapshot,
): readonly string[] | undefined {
  const kept = plan.orphans.filter(({ keptAs }) => keptAs === "possible-password");
  const keysInGit: ReadonlyMap<string, number> = desired.graph.tiers;
  const keys = new Set([
    ...recorded.filter((key) => !keysInGit.has(key)),
    ...kept.map(({ ref }) => objectKey(ref.id)),
  ]);
  return keys.size === 0 ? undefined : [...keys];
}

/** The kept orphans that another stack has in Git, with the name of that stack. */
export function findMoves({ orphans }: Plan, snapshot: Snapshot): ReadonlyMap<ObjectKey, string> {
  return new Map(
    orphans.flatMap(({ ref, action }) => {
      const key = objectKey(ref.id);
      const receivingStack = action === "keep" ? findStackWithKey(key, snapshot)?.name : undefined;
      return receivingStack === undefined ? [] : [[key, receivingStack] as const];
    }),
  );
}

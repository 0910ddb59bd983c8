import type { Manifest } from "../../manifests/manifest.ts";
import { type JsonObject, listAt, valueAt } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { STACK_ORIGIN } from "../../rollout/verdict.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { withoutReady } from "../../state/status/status-predicates.ts";
import { needsPodResourceOf } from "./contention.ts";
import { imagesKey } from "./moved-workloads.ts";

/** A stack's manifests, by what they may have in common with the objects that they replace. */
interface Counterparts {
  readonly byName: ReadonlyMap<string, readonly { readonly manifest: Manifest }[]>;
  readonly byImages: ReadonlyMap<string, readonly Manifest[]>;
}

export function indexCounterparts(manifests: readonly Manifest[], stack: string): Counterparts {
  const names = manifests.flatMap((manifest) =>
    nameVariantsOf(manifest.id, stack).map((name) => ({ name, manifest })),
  );
  return {
    byName: Map.groupBy(names, ({ name }) => name),
    byImages: Map.groupBy(manifests, ({ body }) => imagesKey(body)),
  };
}

/**
 * The object's kind and name in two forms: unchanged, and with the stack's name replaced by `*`. A
 * chart prefixes names with the Helm release's name, which is the stack's name by default.
 */
function nameVariantsOf(id: ObjectId, stack: string): readonly string[] {
  return [id.name, id.name.replace(`${stack}-`, "*")].map((name) => `${kindKey(id)}/${name}`);
}

/** A stack whose orphans another one may replace. */
interface LeavingStack {
  readonly name: string;
  readonly isRemoved: boolean;
  readonly orphans: readonly JsonObject[];
}

/** A stack that may replace them. */
export interface Candidate {
  readonly counterparts: Counterparts;
  readonly isNew: (id: ObjectId) => boolean;
}

/**
 * Whether another stack seems to replace a stack's orphans, in any namespace. It does if it has a new
 * workload with the name and the images of an orphan. For a removed child, either is enough, and so
 * are the names of more than half of the orphans, but not for orphans that a closer match replaces.
 *
 * @param findRivals Lists the other candidates, whether ready or not.
 */
export function seemsToReplace(
  leaving: LeavingStack,
  candidate: Candidate,
  findRivals: () => readonly Candidate[],
): boolean {
  const { name, isRemoved, orphans } = leaving;
  function hasSameWorkload(stack: Candidate): boolean {
    return orphans.some((orphan) => isLongRunning(orphan) && hasCopy(stack, orphan, name));
  }
  function resembles(someOrphans: readonly JsonObject[]): boolean {
    const namesakes = someOrphans.filter((each) => findNamesakes(candidate, each, name).length > 0);
    return (
      namesakes.length * 2 > orphans.length ||
      namesakes.some(isLongRunning) ||
      someOrphans
        .filter(isLongRunning)
        .flatMap((each) => candidate.counterparts.byImages.get(imagesKey(each)) ?? [])
        .some(({ id }) => candidate.isNew(id))
    );
  }
  if (hasSameWorkload(candidate)) return true;
  if (!isRemoved || !resembles(orphans)) return false;
  const successors = findRivals().filter(hasSameWorkload);
  return resembles(
    orphans.filter((orphan) => !successors.some((each) => hasCopy(each, orphan, name))),
  );
}

/** Whether the candidate has a new object with the orphan's name, and with its images if it has any. */
function hasCopy(candidate: Candidate, orphan: JsonObject, stack: string): boolean {
  const images = imagesKey(orphan);
  return findNamesakes(candidate, orphan, stack).some(({ body }) => imagesKey(body) === images);
}

function findNamesakes(
  { counterparts, isNew }: Candidate,
  orphan: JsonObject,
  stack: string,
): readonly Manifest[] {
  return nameVariantsOf(idOf(orphan), stack)
    .flatMap((each) => counterparts.byName.get(each) ?? [])
    .flatMap(({ manifest }) => (isNew(manifest.id) ? manifest : []));
}

/** Whether the manifests have a workload with exactly the name and the images of an orphan. */
export function hasIdenticalWorkload(
  orphans: readonly JsonObject[],
  { byImages }: Counterparts,
): boolean {
  return orphans
    .filter(isLongRunning)
    .some((each) => byImages.get(imagesKey(each))?.some(({ id }) => id.name === idOf(each).name));
}

/**
 * Like `seemsToReplace`, for a child of which only the ids are known. One identical id is enough.
 * Cluster-scoped objects do not count, because unrelated stacks share Namespaces and CRDs.
 */
export function seemsToSucceed(
  leaving: { readonly name: string; readonly ids: readonly ObjectId[] },
  { byName }: Counterparts,
): boolean {
  const ids = leaving.ids.filter(({ namespace }) => namespace !== "");
  const namesakes = ids.map((id) =>
    nameVariantsOf(id, leaving.name)
      .flatMap((each) => byName.get(each) ?? [])
      .map(({ manifest }) => objectKey(manifest.id)),
  );
  return (
    ids.some((id, index) => namesakes[index]?.includes(objectKey(id))) ||
    namesakes.filter((each) => each.length > 0).length * 2 > ids.length
  );
}

export function isLongRunning(object: JsonObject): boolean {
  const family = workloadFamilyOf(object);
  return family !== "Job" && family !== "CronJob" && imagesKey(object) !== "";
}

export function findUnreadyObjects({ objects }: StackStatus): readonly ObjectStatus[] {
  return withoutReady(objects).filter(
    ({ mode, phase }) => mode !== "off" && !["Ready", "Done", "Skipped"].includes(phase),
  );
}

/**
 * The orphans that must be deleted before their replacement can become ready, because they hold a
 * port, address, host name or volume that it needs. There are none while the replacement is also
 * unready for another reason, because deleting them would then leave nothing that serves.
 */
export function findNeededOrphans(
  orphans: readonly JsonObject[],
  status: StackStatus,
  rollouts: ReadonlyMap<string, RolloutStatus>,
): readonly ObjectKey[] {
  const rejections = new Map(status.refusals.map(({ id, message }) => [id, message]));
  const neededKeys = new Set<ObjectKey>();
  for (const { id, phase, blockers } of findUnreadyObjects(status)) {
    if (blockers.some(({ origin }) => origin === STACK_ORIGIN)) return [];
    const [rejection, rollout] = [rejections.get(id), rollouts.get(id)];
    // An object behind a gate waits for another one, which this loop checks too.
    if (rejection === undefined && blockers.length > 0) continue;
    const holders = orphans.filter((orphan) =>
      rejection === undefined
        ? phase === "Stalled" && rollout !== undefined && isStalledBy(orphan, rollout, rollouts)
        : id.startsWith(`${kindKey(idOf(orphan))}/`) && isRejectedFor(orphan, rejection),
    );
    if (holders.length === 0) return [];
    for (const each of holders) neededKeys.add(objectKey(idOf(each)));
  }
  return [...neededKeys];
}

/** Whether an error of the API server or a webhook names the orphan, or a value that only it may use. */
function isRejectedFor(orphan: JsonObject, message: string): boolean {
  const { namespace, name } = idOf(orphan);
  const words = new Set(message.split(/[\s"',;()[\]]+/).map((each) => each.replace(/[.:]$/, "")));
  return [`${namespace}/${name}`, ...exclusiveValuesOf(orphan)].some((each) => words.has(each));
}

function isStalledBy(
  orphan: JsonObject,
  rollout: RolloutStatus,
  rollouts: ReadonlyMap<string, RolloutStatus>,
): boolean {
  const values = orphan["kind"] === rollout.object["kind"] ? exclusiveValuesOf(orphan) : [];
  return (
    exclusiveValuesOf(rollout.object).some((each) => values.includes(each)) ||
    needsPodResourceOf(rollout, orphan, {
      findClaim: (key) => rollouts.get(key)?.object,
      // The workload has stalled, so its pods have had the whole progress deadline.
      overdueIfScheduledByMs: Infinity,
    })
  );
}

/** The node ports and addresses of a Service, and the host names of an Ingress or a route. */
function exclusiveValuesOf(object: JsonObject): readonly string[] {
  const spec = valueAt(object, "spec");
  return [
    ...["clusterIP", "loadBalancerIP", "healthCheckNodePort", "host"].map((field) =>
      valueAt(spec, field),
    ),
    ...listAt(spec, "hostnames"),
    ...listAt(spec, "ports").map((port) => valueAt(port, "nodePort")),
    ...listAt(spec, "rules").map((rule) => valueAt(rule, "host")),
  ]
    .flatMap((each) => (typeof each === "string" || typeof each === "number" ? String(each) : []))
    .filter((each) => each !== "" && each !== "None");
}

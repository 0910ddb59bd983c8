import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  objectAt,
} from "../../model/object/json.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { type Hook, isSideHook, PHASE_RANK, phaseNameOf } from "../hook-annotations.ts";
import { formatLocation, type Manifest, type Warning } from "../manifest.ts";

type HookManifest = Manifest & { readonly hook: Hook };

/** Gives a hook a name that no other object has. */
type Rename = (manifest: Manifest, hook: Hook) => Manifest;

/** Objects with the same id, called twins. `primary` keeps the name, and `others` are hooks. */
interface Twins {
  readonly primary: Manifest;
  readonly others: readonly HookManifest[];
}

/** The fields of a pod spec that name a ConfigMap or Secret, each as `<parent key>.<field>`. */
const REFERENCE_FIELDS_BY_KIND: ReadonlyMap<string, readonly string[]> = new Map([
  ["ConfigMap", ["configMap.name", "configMapRef.name", "configMapKeyRef.name"]],
  [
    "Secret",
    [
      "secret.name",
      "secret.secretName",
      "secretRef.name",
      "secretKeyRef.name",
      "imagePullSecrets.name",
    ],
  ],
]);

/**
 * Resolves twins: hooks with the same id as an ordinary object or another hook. Helm deletes one to
 * create the next, which would lose data. Lockstep instead renames a hook Job or Pod. It also renames a
 * ConfigMap or Secret that a hook Job or Pod uses, if its content differs. All other twins are merged
 * into one object.
 */
export function resolveTwins(
  manifests: readonly Manifest[],
  rename: Rename,
): { readonly manifests: readonly Manifest[]; readonly warnings: readonly Warning[] } {
  const groups = findTwins(manifests);
  const twins = new Set(groups.flatMap(({ primary, others }) => [primary, ...others]));
  let resolvedManifests = [
    ...manifests.filter((each) => !twins.has(each)),
    ...groups
      .filter(({ others }) => others.some(isTask))
      .flatMap(({ primary, others }) => [
        { ...primary, twins: [] },
        ...others.map((each) => rename(each, each.hook)),
      ]),
  ];
  const warnings: Warning[] = [];
  for (const { primary, others } of groups.filter((each) => !each.others.some(isTask))) {
    const mergedHooks: Hook[] = [];
    for (const twin of others) {
      const isSame = isEqualExceptMetadata(twin, primary);
      if (!isSame && resolvedManifests.some((each) => usesTwin(each, twin))) {
        resolvedManifests = [...renameTwinAndReferences(twin, resolvedManifests, rename)];
        continue;
      }
      mergedHooks.push(twin.hook);
      if (!isSame) warnings.push(warnOfIgnoredContent(twin, primary));
    }
    resolvedManifests.push(merge(primary, mergedHooks));
  }
  return { manifests: resolvedManifests, warnings };
}

/**
 * Groups the twins. Two ordinary objects, or two Argo CD hooks in one phase, are skipped here, so
 * that a later check reports them as duplicates.
 */
function findTwins(manifests: readonly Manifest[]): readonly Twins[] {
  const hookKeys = new Set(manifests.filter(isHook).map(({ id }) => objectKey(id)));
  if (hookKeys.size === 0) return [];
  const candidates = manifests.filter(({ id }) => hookKeys.has(objectKey(id)));
  return [...Map.groupBy(candidates, ({ id }) => objectKey(id)).values()].flatMap((group) => {
    const primary =
      group.find((each) => !isHook(each)) ??
      group.find(({ hook }) => !isSideHook(hook)) ??
      group[0];
    const others = group.filter((each) => each !== primary);
    const argoPhases = group.flatMap(({ hook }) =>
      hook?.tool === "argo" ? [phaseNameOf(hook)] : [],
    );
    const hasDuplicateArgoPhase = new Set(argoPhases).size < argoPhases.length;
    if (primary === undefined || others.length === 0 || hasDuplicateArgoPhase) return [];
    return others.every(isHook) ? [{ primary, others }] : [];
  });
}

function isHook(manifest: Manifest): manifest is HookManifest {
  return manifest.hook !== undefined;
}

function isTask({ hook }: Manifest): boolean {
  return hook?.isTask === true;
}

function isEqualExceptMetadata(a: Manifest, b: Manifest): boolean {
  return isJsonEqual({ ...a.body, metadata: null }, { ...b.body, metadata: null });
}

/**
 * Merges twin hooks into `primary`. If `primary` is a hook too, it gets the settings of the
 * earliest hook and the operations of all. It is deleted on success only if all of them say so.
 */
function merge(primary: Manifest, twins: readonly Hook[]): Manifest {
  if (primary.hook === undefined) return { ...primary, twins };
  const hooks = [primary.hook, ...twins];
  const [earliest = primary.hook] = hooks.toSorted(
    (a, b) => PHASE_RANK[phaseNameOf(a)] - PHASE_RANK[phaseNameOf(b)] || a.weight - b.weight,
  );
  const events = combineEvents(hooks);
  const operations = events.operations.toSorted();
  const complete = hooks.every(({ deleteWhen }) => deleteWhen.complete);
  const deleteWhen = { ...earliest.deleteWhen, complete };
  return { ...primary, twins, hook: { ...earliest, ...events, operations, deleteWhen } };
}

/** When a support object that stands for all these hooks is due. A test adds no operation to another hook. */
export function combineEvents(hooks: readonly Hook[]): Pick<Hook, "operations" | "servesTests"> {
  const others = hooks.filter(({ isTest }) => !isTest);
  const operations = (others.length > 0 ? others : hooks).flatMap((each) => each.operations);
  const servesTests = others.length > 0 && hooks.some((each) => each.isTest ?? each.servesTests);
  return { operations: [...new Set(operations)], ...(servesTests && { servesTests }) };
}

/** Whether the manifest is a hook Job or Pod that refers to the twin, in the same phase and operation. */
function usesTwin(manifest: Manifest, { id, hook }: HookManifest): manifest is HookManifest {
  const spec = objectAt(manifest.body, "spec") ?? {};
  return (
    manifest.hook?.isTask === true &&
    manifest.id.namespace === id.namespace &&
    phaseNameOf(manifest.hook) === phaseNameOf(hook) &&
    manifest.hook.operations.some((each) => hook.operations.includes(each)) &&
    !isJsonEqual(spec, replaceReferences(spec, id, ""))
  );
}

/**
 * Renames the twin, and points the hook Jobs and Pods that use it at the new name. If a Job or Pod
 * runs on both install and upgrade but the twin exists for only one of them, the Job or Pod is
 * split in two.
 */
function renameTwinAndReferences(
  twin: HookManifest,
  manifests: readonly Manifest[],
  rename: Rename,
): readonly Manifest[] {
  const renamed = rename(twin, twin.hook);
  const redirected = manifests.flatMap((manifest): readonly Manifest[] => {
    if (!usesTwin(manifest, twin)) return [manifest];
    const spec = replaceReferences(objectAt(manifest.body, "spec") ?? {}, twin.id, renamed.id.name);
    const redirectedTask = { ...manifest, body: { ...manifest.body, spec } };
    const operationsWithoutTwin = manifest.hook.operations.filter(
      (operation) => !twin.hook.operations.includes(operation),
    );
    if (operationsWithoutTwin.length === 0) return [redirectedTask];
    return [
      { ...manifest, hook: { ...manifest.hook, operations: operationsWithoutTwin } },
      rename(redirectedTask, { ...manifest.hook, operations: twin.hook.operations }),
    ];
  });
  return [...redirected, renamed];
}

/** Replaces each reference to the ConfigMap or Secret `from` with `name`. */
function replaceReferences(value: Json, from: ObjectId, name: string, parent = ""): Json {
  if (isJsonList(value)) return value.map((each) => replaceReferences(each, from, name, parent));
  if (!isJsonObject(value)) return value;
  const fields = REFERENCE_FIELDS_BY_KIND.get(kindKey(from)) ?? [];
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [
      key,
      each === from.name && fields.includes(`${parent}.${key}`)
        ? name
        : replaceReferences(each, from, name, key),
    ]),
  );
}

function warnOfIgnoredContent(twin: HookManifest, primary: Manifest): Warning {
  const primaryDescription = primary.hook === undefined ? "the main object" : "the first hook";
  return {
    where: formatLocation(twin.location),
    what: `${objectKey(twin.id)}: this ${phaseNameOf(twin.hook)} hook differs from ${primaryDescription} of the same name, which is applied in its place`,
  };
}

import { ownEntryOf } from "../../drift/ownership/field-owners.ts";
import {
  EMPTY_SET,
  type FieldSet,
  fieldSetOf,
  hasPath,
  nodeAt,
  pathsOf,
  sortedNodes,
  unionAll,
} from "../../drift/ownership/fields/field-set.ts";
import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { type FieldPath, fieldPath } from "../../drift/ownership/fields/path.ts";
import { setsPath, valueIn } from "../../drift/ownership/fields/resolution.ts";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { CandidateWrite } from "../desired/desired-object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { preflightKey, type Snapshot } from "../model/snapshot.ts";

/** The maps, lists and list items that Lockstep has applied, and that the change removes as a whole. */
export function findDroppedSections(
  { live }: ObjectState,
  { kind, desired }: CandidateWrite,
  { rules }: Snapshot,
): readonly FieldPath[] {
  function search(set: FieldSet, prefix: FieldPath): readonly FieldPath[] {
    return sortedNodes(set).flatMap(({ element, children }) => {
      const path = [...prefix, element];
      if (children.nodes.size === 0 || patternOf(path) === "metadata") return [];
      return setsPath(desired.created, path) ? search(children, path) : [path];
    });
  }
  if (live === undefined || kind !== "change") return [];
  return search(ownEntryOf(live, rules.manager)?.fields ?? EMPTY_SET, []);
}

/**
 * What others own in the dropped sections, if the API server refuses the change because it stays behind,
 * such as the CA bundle of a conversion webhook. The dry run decides. If it names any field that this
 * does not explain, the manifest is at fault, and nothing is taken.
 */
export function findBlockingLeftovers(
  item: ObjectState,
  write: CandidateWrite & { readonly live: JsonObject },
  snapshot: Snapshot,
): FieldSet {
  const result = snapshot.dryRuns.get(preflightKey(item.key, write.desired.hash));
  if (result?.kind !== "refused") return EMPTY_SET;
  const { entries } = readManagerEntries(write.live);
  const ownEntry = ownEntryOf(write.live, snapshot.rules.manager);
  const own = ownEntry?.fields ?? EMPTY_SET;
  const foreign = unionAll(
    entries.flatMap(({ raw, fields }) => (raw === ownEntry?.raw ? [] : fields)),
  );
  const sections = findDroppedSections(item, write, snapshot);
  const leftovers = (result.fields ?? []).map((name) => {
    const field = V1_FIELDS.get(name) ?? name;
    const pattern = `${field.replaceAll(/\[[^\]]*\]/g, "[]")}.`;
    const inSections = sections.filter(
      (section) => nodeAt(foreign, section) !== undefined && isWithin(pattern, section),
    );
    // A field may also depend on the section beside it, as an APIService's `caBundle` does on `service`.
    const beside = sections
      .map((section) => [...section.slice(0, -1), ...fieldPath(field.split(".").slice(-1))])
      .filter((path) => `${patternOf(path)}.` === pattern && nodeAt(own, path) === undefined)
      .filter((path) => valueIn(write.live, path) !== undefined)
      .filter((path) => !setsPath(write.desired.body, path));
    return [...inSections, ...beside].flatMap((path) => withPathsBelow(path, foreign));
  });
  return leftovers.every((paths) => paths.length > 0) ? fieldSetOf(leftovers.flat()) : EMPTY_SET;
}

/**
 * Fields that the API server reports under their internal names.
 * @see https://github.com/kubernetes/apiextensions-apiserver/blob/master/pkg/apis/apiextensions/validation/validation.go
 */
const V1_FIELDS: ReadonlyMap<string, string> = new Map([
  ["spec.conversion.webhookClientConfig", "spec.conversion.webhook.clientConfig"],
  ["spec.conversion.conversionReviewVersions", "spec.conversion.webhook.conversionReviewVersions"],
]);

/** A path as the API server names it, without indexes: they count in the merged list, which is unknown. */
function patternOf(path: FieldPath): string {
  return path
    .map((element) => (element.kind === "field" ? `.${element.name}` : "[]"))
    .join("")
    .slice(1);
}

function isWithin(pattern: string, section: FieldPath): boolean {
  return [".", "["].some((separator) => pattern.startsWith(`${patternOf(section)}${separator}`));
}

function withPathsBelow(path: FieldPath, set: FieldSet): readonly FieldPath[] {
  const below = pathsOf(nodeAt(set, path)?.children ?? EMPTY_SET);
  return [path, ...below.map((each) => [...path, ...each])];
}

/** Update strategies that forbid or ignore `rollingUpdate`, which the API server sets by default. */
const STRATEGIES: ReadonlyMap<
  string,
  { readonly field: string; readonly types: readonly string[] }
> = new Map([
  ["Deployment.apps", { field: "strategy", types: ["Recreate"] }],
  ["DaemonSet.apps", { field: "updateStrategy", types: ["OnDelete"] }],
  ["StatefulSet.apps", { field: "updateStrategy", types: ["OnDelete", "Recreate"] }],
]);

/**
 * Defaults in the live object that contradict the desired state. Server-side apply removes only
 * what the applier owns, so these defaults would make the apply fail, or would undo its change.
 * Once they are transferred to Lockstep, the same apply removes them.
 *
 * @param removed The paths that this apply drops.
 */
export function findBlockingDefaults(
  live: JsonObject,
  desired: JsonObject,
  removed: FieldSet,
): FieldSet {
  const candidates = [...findWorkloadDefaults(desired, removed), ...findServiceDefaults(desired)];
  return fieldSetOf(
    candidates.flatMap((path) => {
      const liveValue = valueIn(live, path);
      if (liveValue === undefined || (valueIn(desired, path) ?? null) !== null) return [];
      const childNames = Object.keys(objectAt(liveValue) ?? {});
      return [path, ...childNames.map((name) => [...path, ...fieldPath([name])])];
    }),
  );
}

/** The API server clears a Service's other defaults itself when its type changes. */
function findServiceDefaults(desired: JsonObject): readonly FieldPath[] {
  return kindKey(idOf(desired)) === "Service" && textAt(desired, "spec", "type") === "ExternalName"
    ? [fieldPath(["spec", "internalTrafficPolicy"])]
    : [];
}

function findWorkloadDefaults(desired: JsonObject, removed: FieldSet): readonly FieldPath[] {
  const family = workloadFamilyOf(desired);
  if (family === undefined || family === "Pod" || family === "Job") return [];
  const podSpecPath = [
    ...(family === "CronJob" ? ["spec", "jobTemplate"] : []),
    "spec",
    "template",
    "spec",
  ];
  // The API server refills an empty `serviceAccountName` from its deprecated alias
  // `serviceAccount`, so the alias must be removed too.
  const dropsServiceAccount = hasPath(removed, fieldPath([...podSpecPath, "serviceAccountName"]));
  return [
    ...findStrategyDefaults(desired),
    ...findVolumeDefaults(desired, podSpecPath),
    ...(dropsServiceAccount ? [fieldPath([...podSpecPath, "serviceAccount"])] : []),
  ];
}

function findStrategyDefaults(desired: JsonObject): readonly FieldPath[] {
  const strategy = STRATEGIES.get(kindKey(idOf(desired)));
  return strategy?.types.includes(textAt(desired, "spec", strategy.field, "type") ?? "")
    ? [fieldPath(["spec", strategy.field, "rollingUpdate"])]
    : [];
}

/**
 * The `emptyDir` path of each desired volume that has a source. The API server defaults a volume
 * without a source to `emptyDir`, and allows only one source.
 */
function findVolumeDefaults(
  desired: JsonObject,
  podSpecPath: readonly string[],
): readonly FieldPath[] {
  return listAt(desired, ...podSpecPath, "volumes")
    .filter(isJsonObject)
    .filter((volume) => Object.values(volume).some(isJsonObject))
    .map(({ name = "" }) => [
      ...fieldPath([...podSpecPath, "volumes"]),
      { kind: "key", keys: new Map([["name", name]]) },
      ...fieldPath(["emptyDir"]),
    ]);
}

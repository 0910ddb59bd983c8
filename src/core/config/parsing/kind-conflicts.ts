import { type Json, listAt, type PathSegment, textAt, valueAt } from "../../model/object/json.ts";
import { workloadFamilyOfKind } from "../../model/object/kind-family.ts";
import { type Conflict, conflictAt } from "./issues.ts";

/** An entry of a list of per-kind settings. `conflicts` covers only its `kind` key. */
interface KindEntry {
  readonly entry: Json;
  readonly kind: string;
  readonly path: readonly PathSegment[];
  readonly conflicts: readonly Conflict[];
}

/** The core kinds that are accepted without an API group. */
const CORE_KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "Endpoints",
  "Event",
  "LimitRange",
  "Namespace",
  "Node",
  "PersistentVolume",
  "PersistentVolumeClaim",
  "Pod",
  "PodTemplate",
  "ReplicationController",
  "ResourceQuota",
  "Secret",
  "Service",
  "ServiceAccount",
]);

/** Returns the entries that have a kind, with a conflict if it is repeated or lacks its group. */
export function checkKindEntries(
  stack: Json,
  index: number,
  list: "health" | "modes" | "secrets.templates",
): readonly KindEntry[] {
  const steps = list.split(".");
  const entries = listAt(stack, ...steps);
  const kinds = entries.map((entry) => textAt(entry, "kind"));
  return entries.flatMap((entry, position) => {
    const kind = kinds[position];
    if (kind === undefined) return [];
    const path = ["stacks", index, ...steps, position];
    const firstIndex = kinds.indexOf(kind);
    const what = `is already used by ${list}[${firstIndex}]`;
    const duplicate =
      firstIndex < position ? [conflictAt([...path, "kind"], what, "one entry for each kind")] : [];
    return [{ entry, kind, path, conflicts: [...duplicate, ...findMissingGroup(kind, path)] }];
  });
}

function findMissingGroup(kind: string, path: readonly PathSegment[]): readonly Conflict[] {
  if (!/^[A-Z]\w*$/.test(kind) || CORE_KINDS.has(kind)) return [];
  return [
    conflictAt(
      [...path, "kind"],
      "has no API group and is not a core kind",
      "Kind.group, such as Deployment.apps",
    ),
  ];
}

/** Finds `health` entries that pass the schema but are duplicated, empty or ineffective. */
export function findHealthConflicts(stack: Json, index: number): readonly Conflict[] {
  return checkKindEntries(stack, index, "health").flatMap(({ kind, path, entry, conflicts }) => [
    ...conflicts,
    ...findHealthEntryConflicts(entry, kind, path),
  ]);
}

function findHealthEntryConflicts(
  entry: Json,
  kind: string,
  path: readonly PathSegment[],
): readonly Conflict[] {
  const hasCheck = [
    "ready",
    "cel",
    "progressing",
    "failed",
    "observedGeneration",
    "workloads",
    "version",
  ].some((key) => valueAt(entry, key) !== undefined);
  if (!hasCheck) return [conflictAt(path, "defines no health check", "ready, failed or version")];
  const hasVersion = valueAt(entry, "version") !== undefined;
  if (hasVersion && kind.includes("*")) {
    const what = "cannot be used with a kind pattern";
    return [conflictAt([...path, "version"], what, "one entry for each kind")];
  }
  const hasNoEffect = hasVersion && workloadFamilyOfKind(kind) !== undefined;
  if (!hasNoEffect) return [];
  return [
    conflictAt(
      [...path, "version"],
      "has no effect: the version of this kind comes from its pod template",
      "the key to be removed",
    ),
  ];
}

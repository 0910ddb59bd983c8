import type { Operation } from "fast-json-patch";
import {
  APPLIERS,
  type Applier,
  ARGO_LABEL,
  ARGO_MANAGER,
  appliesServerSide,
  type MetadataKey,
  type ToolOwner,
  type TrackedObject,
  type TrackingMark,
} from "../../catalogue/delivery/tracking.ts";
import { CONTROL_KEYS, CONTROL_PREFIXES, LAST_APPLIED } from "../../model/base/control-keys.ts";
import { type Json, type JsonObject, objectAt, textAt } from "../../model/object/json.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { pointerOf } from "../../model/object/pointer.ts";
import {
  differenceSets,
  type FieldSet,
  fieldSetOf,
  filterSet,
  hasPath,
  unionAll,
} from "./fields/field-set.ts";
import { formatFieldSet } from "./fields/fields-v1.ts";
import { isOwnEntry, type ManagerEntry, readManagerEntries } from "./fields/manager-entry.ts";
import { type FieldPath, fieldPath } from "./fields/path.ts";
import { renderLastApplied } from "./last-applied.ts";
import { ownsValue } from "./transfer.ts";

/** The Kustomization, HelmRelease or Application that applies a stack's objects after a release. */
export interface Successor {
  readonly kind: string;
  /** `undefined` for a root that Git does not declare. Its objects keep their marks. */
  readonly owner: ToolOwner | undefined;
  /** Without `owner`: those that it is known not to be. Marks that name them are removed. */
  readonly otherOwners?: readonly ToolOwner[];
  /** Whether an Application has the sync option `ServerSideApply=true`. */
  readonly isServerSide?: boolean | undefined;
  /** Whether an object without a tool's marks is left without them. */
  readonly needsMarks?: boolean;
}

/** What a successor gets of one object. */
export interface Handover {
  readonly live: JsonObject;
  readonly managers: readonly string[];
  readonly applier: Applier;
  /** The fields that Git sets, as far as Lockstep has applied them. */
  readonly fields: FieldSet;
  /** The marks that the successor would set itself. */
  readonly marks: readonly TrackingMark[];
  /** The marks that keep an earlier owner from deleting the object. */
  readonly keepMarks: readonly TrackingMark[];
  readonly staleKeys: readonly MetadataKey[];
}

interface HandoverInput {
  readonly live: JsonObject;
  /** Lockstep's field manager, and its earlier names. */
  readonly managers: readonly string[];
  readonly successor?: Successor | "none" | undefined;
}

/** Returns `undefined` if the successor must not get the object. */
export function findHandover({ live, managers, successor }: HandoverInput): Handover | undefined {
  if (successor === undefined || successor === "none") return undefined;
  const applier = APPLIERS.get(successor.kind);
  if (applier === undefined) return undefined;
  if (annotationOf(live, CONTROL_KEYS.shared) !== undefined) return undefined;
  const { entries } = readManagerEntries(live);
  const ownEntries = findOwnEntries(entries, managers);
  const fields = filterSet(unionAll(ownEntries.map((entry) => entry.fields)), isFromGit);
  const object: TrackedObject = {
    live,
    isSetByTool: (key) =>
      entries
        .filter((entry) => !ownEntries.includes(entry))
        .filter(({ manager }) => manager === applier.manager || managers.includes(manager))
        .some((entry) => hasPath(entry.fields, pathOf(key))),
  };
  const marks = successor.owner ? applier.marksOf(successor.owner, object) : [];
  const liveKeys = findToolKeys(live, fields);
  const needsMarks =
    successor.needsMarks === true || applier.untrackedKinds.includes(kindKey(idOf(live)));
  if (needsMarks && liveKeys.length === 0 && !marks.some(object.isSetByTool)) return undefined;
  const staleKeys = [
    ...liveKeys.filter((key) => !applier.keys.includes(key)),
    ...(successor.otherOwners ?? [])
      .map((owner) => applier.marksOf(owner, object))
      .filter((each) => each.every((mark) => hasMark(live, mark)))
      .flat()
      .filter((mark) => !hasPath(fields, pathOf(mark))),
  ];
  const keepMarks = findKeepMarks(liveKeys, (key) =>
    marks.some((mark) => mark.key === key.key && hasMark(live, mark)),
  );
  const handover = { live, managers, applier, fields, marks, keepMarks, staleKeys };
  return ownEntries.length === 0 ? handover : withLastApplied(handover, successor);
}

function findOwnEntries(
  entries: readonly ManagerEntry[],
  managers: readonly string[],
): readonly ManagerEntry[] {
  return entries.filter((entry) => managers.some((name) => isOwnEntry(entry, name)));
}

/** The keys on the object that name a tool's owner, unless Lockstep has applied them from Git. */
function findToolKeys(live: JsonObject, ownFields: FieldSet): readonly MetadataKey[] {
  return [...APPLIERS.values()]
    .flatMap(({ keys }) => keys)
    .filter((key) => textOf(live, key) !== undefined && !hasPath(ownFields, pathOf(key)));
}

/**
 * The changes after which no tool deletes an object that has no successor. The marks from before a
 * take-over would let the tool prune it when it is started again.
 */
export function planUntracking({ live, managers }: HandoverInput): readonly Operation[] {
  const { entries } = readManagerEntries(live);
  const ownEntries = findOwnEntries(entries, managers);
  const staleKeys = findToolKeys(live, unionAll(ownEntries.map(({ fields }) => fields)));
  const labelOwners = entries.filter(({ fields }) => hasPath(fields, pathOf(ARGO_LABEL)));
  // Charts set this label too, so it is a tracking mark only if Argo CD alone owns it.
  const isArgoLabel = labelOwners.length === 1 && labelOwners[0]?.manager === ARGO_MANAGER;
  return planMarks({
    live,
    marks: [],
    keepMarks: findKeepMarks(staleKeys, () => false),
    staleKeys: isArgoLabel ? [...staleKeys, ARGO_LABEL] : staleKeys,
  });
}

/** Replaces the manifest that an earlier client-side apply has left, or else removes it. */
function withLastApplied(handover: Handover, { isServerSide = false }: Successor): Handover {
  const { live, applier, fields, marks, staleKeys } = handover;
  const isClientSide = applier.isClientSide && !appliesServerSide(live, isServerSide);
  const otherFields = differenceSets(fields, fieldSetOf(marks.map(pathOf)));
  const lastApplied = isClientSide ? renderLastApplied(live, otherFields, marks) : undefined;
  return lastApplied === undefined
    ? { ...handover, staleKeys: [...staleKeys, { field: "annotations", key: LAST_APPLIED }] }
    : { ...handover, marks: [...marks, lastApplied] };
}

/**
 * Lockstep's own labels and annotations are not passed on. The successor would remove them, which
 * restarts the pods if they are on a pod template.
 */
function isFromGit(path: FieldPath): boolean {
  const last = path.at(-1);
  const name = last?.kind === "field" ? last.name : "";
  return (
    !WRITTEN_KEYS.has(name) &&
    !Object.values(CONTROL_PREFIXES).some((prefix) => name.startsWith(prefix))
  );
}

const WRITTEN_KEYS: ReadonlySet<string> = new Set(
  (
    ["stack", "partOf", "revision", "rendered", "sourcePath", "hashInputs", "filledBy"] as const
  ).map((name) => CONTROL_KEYS[name]),
);

function findKeepMarks(
  liveKeys: readonly MetadataKey[],
  namesSuccessor: (key: MetadataKey) => boolean,
): readonly TrackingMark[] {
  return [...APPLIERS.values()].flatMap(({ keys, keepMark }) =>
    keepMark && keys.some((key) => liveKeys.includes(key) && !namesSuccessor(key)) ? keepMark : [],
  );
}

/** The changes after which the object's marks name only its successor. */
export function planMarks(
  changes: Pick<Handover, "live" | "marks" | "keepMarks" | "staleKeys">,
): readonly Operation[] {
  const { live, marks, keepMarks, staleKeys } = changes;
  const missingMarks = [...marks, ...keepMarks].filter((mark) => !hasMark(live, mark));
  const missingMaps = new Set(
    missingMarks
      .map(({ field }) => field)
      .filter((field) => objectAt(live, "metadata", field) === undefined),
  );
  const removals = new Set(
    staleKeys.filter((key) => textOf(live, key) !== undefined).map(pointerTo),
  );
  return [
    ...[...removals].map((path): Operation => ({ op: "remove", path })),
    ...[...missingMaps].map(
      (field): Operation => ({ op: "add", path: `/metadata/${field}`, value: {} }),
    ),
    ...missingMarks.map(
      (mark): Operation => ({ op: "add", path: pointerTo(mark), value: mark.value }),
    ),
  ];
}

/**
 * Adds the fields and marks to the Apply entry of the successor's manager, so that its next apply
 * removes those that Git has dropped.
 * @param rawEntries The entries of `managedFields` that stay.
 */
export function withSuccessorEntry(
  rawEntries: readonly Json[],
  { live, managers, applier: { manager }, fields, marks }: Handover,
  written: { readonly apiVersion: string; readonly time: string },
): readonly Json[] {
  const { entries } = readManagerEntries(live);
  const earlierEntry = entries.find((entry) => isOwnEntry(entry, manager));
  const markPaths = fieldSetOf(marks.map(pathOf));
  const others = rawEntries.flatMap((raw): readonly Json[] => {
    const entry = entries.find((each) => each.raw === raw);
    if (entry === undefined) return [raw];
    if (entry === earlierEntry) return [];
    if (!managers.includes(entry.manager) || entry.subresource !== "") return [raw];
    // This is the Update entry for the patch of `planMarks`.
    const rest = differenceSets(entry.fields, markPaths);
    return ownsValue(rest, live) ? [{ ...entry.raw, fieldsV1: formatFieldSet(rest) }] : [];
  });
  const allFields = unionAll([fields, markPaths, ...(earlierEntry ? [earlierEntry.fields] : [])]);
  const fieldsV1 = formatFieldSet(allFields);
  return [...others, { manager, operation: "Apply", ...written, fieldsType: "FieldsV1", fieldsV1 }];
}

function hasMark(live: JsonObject, mark: TrackingMark): boolean {
  return textOf(live, mark) === mark.value;
}

function textOf(live: JsonObject, { field, key }: MetadataKey): string | undefined {
  return textAt(live, "metadata", field, key);
}

function pathOf({ field, key }: MetadataKey): FieldPath {
  return fieldPath(["metadata", field, key]);
}

function pointerTo({ field, key }: MetadataKey): string {
  return pointerOf(["metadata", field, key]);
}

import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { isPersonLike } from "../../drift/ownership/rules/field-managers.ts";
import { parseTime } from "../../model/base/time.ts";
import { ownersOf } from "../../model/object/claim-owners.ts";
import { type JsonObject, valueAt } from "../../model/object/json.ts";
import { createdAt, idOf, uidOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { SourceChange, Suspect } from "./blame.ts";
import { listReadSources } from "./changes.ts";
import { isCustomResource } from "./kinds.ts";

/** A server-side apply is recorded with the fields that it sent, so it may own `stringData` alone. */
const DATA_FIELDS = ["f:data", "f:binaryData", "f:stringData"];

/** A live ConfigMap or Secret. */
export interface ReadSource {
  readonly object: JsonObject;
  /** The stack's field manager, if the object is in its Git. */
  readonly ownManager: string | undefined;
}

/** The writes of others to a workload's ConfigMaps and Secrets, as far as `managedFields` shows them. */
export function listSourceChanges(
  reader: RolloutStatus | undefined,
  sources: readonly ReadSource[],
  suspect: Suspect | undefined,
  records: readonly RolloutRecord[],
): readonly SourceChange[] {
  if (reader === undefined) return [];
  const readAtStart = listReadSources(reader);
  return sources.flatMap(({ object, ownManager }) =>
    readManagerEntries(object).entries.flatMap(({ manager, raw, time = "" }) => {
      const atMs = parseTime(time);
      const ownsData = DATA_FIELDS.some((key) => valueAt(raw, "fieldsV1", key));
      if (atMs === undefined || !ownsData || manager === ownManager) return [];
      const isCreation = atMs === parseTime(createdAt(object));
      const isNews =
        suspect === undefined ||
        (isApart(atMs, isCreation, suspect, records) && !isWrittenFor(reader, object, manager));
      const id = objectKey(idOf(object));
      return isNews ? { id, manager, atMs, isReadAtStart: readAtStart.get(id) === true } : [];
    }),
  );
}

/** Whether a write is that of a custom resource's own operator, which makes it part of the release. */
function isWrittenFor({ object }: RolloutStatus, source: JsonObject, manager: string): boolean {
  if (!isCustomResource(objectKey(idOf(object))) || isPersonLike(manager, [])) return false;
  return (
    ownersOf(source).some(({ uid }) => uid === uidOf(object)) ||
    readManagerEntries(object).entries.some(
      (each) => each.manager === manager && each.subresource === "status",
    )
  );
}

/** The writes of others to a workload's pod template since the suspect's rollout has ended, as in a hot-fix. */
export function listTemplateEdits(
  object: JsonObject | undefined,
  ownManager: string,
  {
    suspect,
    records,
  }: { readonly suspect: Suspect | undefined; readonly records: readonly RolloutRecord[] },
): readonly SourceChange[] {
  const end = records.find(({ number }) => number === suspect?.rollout)?.end;
  if (object === undefined || end === undefined) return [];
  return readManagerEntries(object).entries.flatMap(({ manager, raw, time = "" }) => {
    const atMs = parseTime(time) ?? 0;
    const ownsPodSpec = valueAt(raw, "fieldsV1", "f:spec", "f:template", "f:spec") !== undefined;
    const isEdit = ownsPodSpec && manager !== ownManager && atMs > Date.parse(end);
    return isEdit ? { id: objectKey(idOf(object)), manager, atMs } : [];
  });
}

/**
 * Whether a write is no part of a release, and is too new for the earlier pods to have proved it. An
 * operator that produces a Secret does so between the start of a rollout and the change of its readers.
 */
function isApart(
  atMs: number,
  isCreation: boolean,
  { changedAtMs, rollout }: Suspect,
  records: readonly RolloutRecord[],
): boolean {
  const start = records.find(({ number }) => number === rollout)?.start ?? "";
  const previousEnd = records.find(({ number }) => number === rollout - 1)?.end ?? "";
  const end = records.find(({ number }) => number === rollout)?.end ?? "";
  if (isCreation) return atMs > Date.parse(end);
  return atMs > changedAtMs || (atMs > Date.parse(previousEnd) && atMs < Date.parse(start) - 1_000);
}

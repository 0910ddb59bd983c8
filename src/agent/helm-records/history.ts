// Writes to a release's records. Source: pkg/storage and pkg/action in github.com/helm/helm.

import { ClusterError } from "../../core/model/base/errors.ts";
import { type JsonObject, objectAt, textAt } from "../../core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import {
  decodeRelease,
  encodeRelease,
  originLabelOf,
  type RecordLocation,
  type RecordOrigin,
  type ReleaseSecret,
  recordNameOf,
} from "../source/release/helm-storage.ts";

/** The 1 MiB of a Secret, in the base64 of `data`. */
const ENCODED_LENGTH_MAX = Math.floor(2 ** 20 / 3) * 4;

/** Ends the description of a record that was deployed before it failed. */
const FAILED_LATE = ", then failed";

/** Functions that take one throw `ClusterError`. */
export interface RecordWriter {
  readonly cluster: ClusterPort;
  readonly mayWrite: () => boolean;
  readonly nowMs: number;
}

export interface RecordStatus {
  readonly status: "deployed" | "failed" | "superseded";
  readonly description?: string;
}

export interface NewRecord {
  readonly release: JsonObject & { readonly version: number; readonly info: RecordStatus };
  /** The record whose custom labels carry over, such as those of `helm install --labels`. */
  readonly labelSource: ReleaseSecret | undefined;
}

export async function createRecord(
  { cluster, mayWrite, nowMs }: RecordWriter,
  { namespace, name }: RecordLocation,
  { release, labelSource }: NewRecord,
  origin: RecordOrigin,
): Promise<void> {
  const { version, info } = release;
  const data = { release: await encodeRelease(release) };
  if (data.release.length > ENCODED_LENGTH_MAX) {
    throw new ClusterError("too-large", "the record needs more than the 1 MiB of a Secret");
  }
  const { createdAt: _, ...inherited } = objectAt(labelSource?.secret, "metadata", "labels") ?? {};
  const labels = {
    ...inherited,
    name,
    owner: "helm",
    status: info.status,
    version: String(version),
    modifiedAt: secondsOf(nowMs),
    ...originLabelOf(version, origin),
  };
  const metadata = { name: recordNameOf(name, version), namespace, labels };
  const body = { apiVersion: "v1", kind: "Secret", type: "helm.sh/release.v1", metadata, data };
  await cluster.create({
    ref: { id: idOf(body), apiVersion: "v1" },
    body,
    mayWrite,
    isMetadataOnly: true,
  });
}

async function setStatus(
  { cluster, mayWrite, nowMs }: RecordWriter,
  record: ReleaseSecret,
  change: RecordStatus,
): Promise<void> {
  const { secret } = record;
  const release = decodeRelease(record);
  const info = { ...objectAt(release, "info"), ...change };
  const values = {
    "/metadata/resourceVersion": resourceVersionOf(secret),
    "/metadata/labels/status": change.status,
    "/metadata/labels/modifiedAt": secondsOf(nowMs),
    ...(release && { "/data/release": await encodeRelease({ ...release, info }) }),
  };
  const patch = Object.entries(values).map(([path, value]) => ({
    op: "add" as const,
    path,
    value,
  }));
  await cluster.patchMetadata({ ref: { id: idOf(secret), apiVersion: "v1" }, patch, mayWrite });
}

/**
 * Turns the deployed record into a failed one. As after a failed upgrade, the one before it is deployed.
 * @param earlier Newest first.
 */
export async function markFailedLate(
  writer: RecordWriter,
  record: ReleaseSecret,
  earlier: readonly ReleaseSecret[],
): Promise<void> {
  const previous = earlier.find(({ status }) => status === "superseded" || status === "deployed");
  // This comes first, so that an interruption leaves a record that still has to be marked.
  if (previous?.status === "superseded") await setStatus(writer, previous, { status: "deployed" });
  const description = descriptionOf(record) + FAILED_LATE;
  await setStatus(writer, record, { status: "failed", description });
}

export function isMarkedFailedLate(record: ReleaseSecret): boolean {
  return record.status === "failed" && descriptionOf(record).endsWith(FAILED_LATE);
}

/** Undoes `markFailedLate` in place, so that a release that keeps recovering fills no history. */
export async function markRecovered(writer: RecordWriter, record: ReleaseSecret): Promise<void> {
  const description = descriptionOf(record).slice(0, -FAILED_LATE.length);
  await setStatus(writer, record, { status: "deployed", description });
}

function descriptionOf(record: ReleaseSecret): string {
  return textAt(decodeRelease(record), "info", "description") ?? "";
}

/**
 * Updates the records before the newest, and deletes the oldest beyond the limit. As in Helm, a
 * failed revision leaves the deployed one as it is.
 * @param earlier Newest first.
 */
export async function retireRecords(
  writer: RecordWriter,
  earlier: readonly ReleaseSecret[],
  { isNewestDeployed, countMax }: { readonly isNewestDeployed: boolean; readonly countMax: number },
): Promise<void> {
  const deployed = earlier.find(({ status }) => status === "deployed" && !isNewestDeployed);
  const others = earlier.filter((each) => each !== deployed);
  const keptCount = Math.max(0, countMax - (deployed === undefined ? 1 : 2));
  for (const record of others.slice(0, keptCount)) {
    if (record.status === "deployed") await setStatus(writer, record, { status: "superseded" });
    if (isUnfinished(record)) {
      await setStatus(writer, record, { status: "failed", description: "Helm did not finish" });
    }
  }
  await deleteRecords(writer, others.slice(keptCount));
}

export function isUnfinished({ status }: ReleaseSecret): boolean {
  return status.startsWith("pending-") || status === "uninstalling";
}

/** Deletes the oldest first, so that an interruption leaves the newest. */
export async function deleteRecords(
  { cluster, mayWrite }: RecordWriter,
  records: readonly ReleaseSecret[],
): Promise<void> {
  for (const { secret } of records.toReversed()) {
    const preconditions = { uid: uidOf(secret), resourceVersion: resourceVersionOf(secret) };
    const ref = { id: idOf(secret), apiVersion: "v1" };
    await cluster.delete({ ref, ...preconditions, isBackground: true, mayWrite });
  }
}

function secondsOf(epochMs: number): string {
  return String(Math.floor(epochMs / 1_000));
}

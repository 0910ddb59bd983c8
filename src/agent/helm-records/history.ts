// Writes to a release's records. Source: pkg/storage and pkg/action in github.com/helm/helm.

import { ClusterError } from "../../core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../core/model/object/json.ts";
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
  const data = { release: encodeRelease(release) };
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
  await cluster.create({ ref: { id: idOf(body), apiVersion: "v1" }, body, mayWrite });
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
    ...(release && { "/data/release": encodeRelease({ ...release, info }) }),
  };
  const patch = Object.entries(values).map(([path, value]) => ({
    op: "add" as const,
    path,
    value,
  }));
  await cluster.patchMetadata({ ref: { id: idOf(secret), apiVersion: "v1" }, patch, mayWrite });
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

// Helm's release Secrets. Source: pkg/storage/driver in github.com/helm/helm.

import { promisify } from "node:util";
import { gunzipSync, gzip, gzipSync } from "node:zlib";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { ParsedManifest } from "../../../core/manifests/manifest.ts";
import {
  isJsonObject,
  type JsonObject,
  parseJson,
  textAt,
} from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { parseFileAsync } from "../../../workers/parsing.ts";

/** A record is read without a pause. A real one that fills its Secret is far below both limits. */
const UNPACKED_BYTES_MAX = 32 * 2 ** 20;
const VALUES_MAX = 250_000;
/** A longer release is compressed in another thread. */
const BLOCKING_LENGTH_MAX = 256 * 1024;
/** In base64, this is a little less than the 1 MiB of a Secret. */
const COMPRESSED_BYTES_MAX = 760 * 1024;

/**
 * Marks a record as Lockstep's: `<number>.<revision>.<key>.<content>`. Helm copies labels to its next
 * record, so the label counts only on the record with that number.
 */
const ORIGIN_LABEL = "lockstep.dev/record";

const PAST_STATUSES = ["superseded", "uninstalled"];

/** Where the records of a release are. */
export interface RecordLocation {
  readonly namespace: string;
  readonly name: string;
}

/** What Lockstep made a record from. */
export interface RecordOrigin {
  /** `.Release.Revision` in the render. It may differ from the record's number. */
  readonly revision: number;
  /** A digest of the chart and its values. */
  readonly key: string;
  /** A digest of the applied objects. */
  readonly content: string;
}

export interface ReleaseSecret {
  readonly secret: JsonObject;
  readonly number: number;
  readonly status: string;
  /** `undefined` if Helm wrote it. */
  readonly origin: RecordOrigin | undefined;
}

export function recordLocationOf({ helm, namespace }: StackConfig): RecordLocation {
  return { namespace: helm.storageNamespace ?? namespace, name: helm.releaseName };
}

export function recordNameOf(release: string, number: number | ""): string {
  return `sh.helm.release.v1.${release}.v${number}`;
}

/**
 * The records of a release, newest first. `current` leaves out the superseded and uninstalled ones.
 * @throws {ClusterError}
 */
export async function listRecords(
  cluster: Pick<ClusterPort, "list">,
  { namespace, name }: RecordLocation,
  which: "all" | "current",
): Promise<readonly ReleaseSecret[]> {
  const filter = which === "all" ? "" : `,status notin (${PAST_STATUSES.join(",")})`;
  const labelSelector = `owner=helm,name=${name}${filter}`;
  const selection = { apiVersion: "v1", kind: "Secret", namespace, name: "", labelSelector };
  return (await cluster.list(selection))
    .map((secret) => ({
      secret,
      number: Number(labelOf(secret, "version")),
      status: labelOf(secret, "status") ?? "",
      origin: originOf(secret),
    }))
    .filter(({ number }) => Number.isSafeInteger(number) && number > 0)
    .toSorted((a, b) => b.number - a.number);
}

export function isCurrentRecord({ status }: ReleaseSecret): boolean {
  return !PAST_STATUSES.includes(status);
}

export function originOf(secret: JsonObject): RecordOrigin | undefined {
  const label = labelOf(secret, ORIGIN_LABEL) ?? "";
  const [, number, revision, key = "", content = ""] =
    /^(\d+)\.([1-9]\d{0,8})\.(\w+)\.(\w+)$/.exec(label) ?? [];
  return number !== undefined && number === labelOf(secret, "version")
    ? { revision: Number(revision), key, content }
    : undefined;
}

export function originLabelOf(
  number: number,
  { revision, key, content }: RecordOrigin,
): JsonObject {
  return { [ORIGIN_LABEL]: [number, revision, key, content].join(".") };
}

/**
 * Helm stores a release as gzipped JSON in base64, and the Secret's `data` adds a second layer of
 * base64. Returns `undefined` for a damaged or oversized record.
 */
export function decodeRelease({ secret }: Pick<ReleaseSecret, "secret">): JsonObject | undefined {
  const encoded = Buffer.from(textAt(secret, "data", "release") ?? "", "base64").toString();
  try {
    const options = { maxOutputLength: UNPACKED_BYTES_MAX };
    const text = String(gunzipSync(Buffer.from(encoded, "base64"), options));
    const release = hasTooManyValues(text) ? undefined : parseJson(text);
    return isJsonObject(release) ? release : undefined;
  } catch {
    return undefined;
  }
}

/** Counts the commas and opening brackets of a JSON text, outside its strings. */
function hasTooManyValues(text: string): boolean {
  let count = 0;
  for (let index = 0; index < text.length && count <= VALUES_MAX; index += 1) {
    const character = text[index];
    if (character === '"') index = findClosingQuote(text, index);
    else if (character === "," || character === "[" || character === "{") count += 1;
  }
  return count > VALUES_MAX;
}

function findClosingQuote(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (text[end - backslashes - 1] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return end;
  }
  return text.length;
}

export async function encodeRelease(release: JsonObject): Promise<string> {
  const json = Buffer.from(JSON.stringify(release));
  const compress = json.length > BLOCKING_LENGTH_MAX ? promisify(gzip) : gzipSync;
  const quick = await compress(json, { level: 6 });
  // Helm's level takes several times as long, so it is only for a record that would not fit otherwise.
  const bytes = quick.length > COMPRESSED_BYTES_MAX ? await compress(json, { level: 9 }) : quick;
  return btoa(bytes.toString("base64"));
}

/** The objects of a release, without its hooks. Helm's manifests usually omit the namespace. */
export async function readObjects(
  release: JsonObject | undefined,
): Promise<readonly ParsedManifest[]> {
  const text = textAt(release, "manifest") ?? "";
  const parsed = await parseFileAsync({ path: "release.yaml", text, allowsRepeatedKeys: true });
  return parsed.ok ? parsed.value.manifests : parsed.readableManifests;
}

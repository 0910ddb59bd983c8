import { gunzipSync } from "node:zlib";
import { profileOf } from "../../../core/catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Manifest, Warning } from "../../../core/manifests/manifest.ts";
import { parseFile } from "../../../core/manifests/parsing/file.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { type Json, type JsonObject, parseJson, textAt } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";

const UNPACKED_BYTES_MAX = 64 * 2 ** 20;
const LISTED_NAMES_MAX = 10;

/** The newest revision that Helm itself has recorded for a release. */
export interface HelmRecord {
  readonly revision: number;
  /** Its objects, without hooks. */
  readonly ids: readonly ObjectId[];
  /**
   * The counter that Flux appends to a chart's version (4 in `1.2.3+4`). Set only with
   * `helm.versionCounter`.
   */
  readonly counter?: number | undefined;
  /** Equals `revision` if Helm used client-side apply, and the stack's tool then leaves CRDs as they are. */
  readonly clientSideRevision?: number | undefined;
}

/**
 * Reads the newest revision from Helm's release Secrets, ignoring superseded and uninstalled ones.
 * Returns `undefined` if there is none, or if the stack is not allowed to list those Secrets.
 *
 * @throws {ClusterError}
 * @see https://github.com/helm/helm/blob/v4.2.0/pkg/storage/driver/secrets.go
 */
export async function readHelmRecord(
  stack: StackConfig,
  cluster: Pick<ClusterPort, "list">,
): Promise<HelmRecord | undefined> {
  const { releaseName, storageNamespace: namespace = stack.namespace } = stack.helm;
  const labelSelector = `owner=helm,name=${releaseName},status notin (superseded,uninstalled)`;
  const secrets = await cluster
    .list({ apiVersion: "v1", kind: "Secret", namespace, name: "", labelSelector })
    .catch((error: unknown) => {
      if (error instanceof ClusterError && error.code === "forbidden") return [];
      throw error;
    });
  const [newest] = secrets
    .map((secret) => ({ secret, revision: Number(labelOf(secret, "version")) }))
    .filter(({ revision }) => Number.isSafeInteger(revision) && revision > 0)
    .toSorted((a, b) => b.revision - a.revision);
  if (newest === undefined) return undefined;
  const release = decodeRelease(newest.secret);
  const version = textAt(release, "chart", "metadata", "version") ?? "";
  // With `helm.versionSuffix`, a hash precedes the counter: `1.2.3+<hash>.4`.
  const [, counter] = /\+(?:\w+\.)?(\d{1,9})$/.exec(version) ?? [];
  const hasCounter = stack.helm.versionCounter === true && counter !== undefined;
  // Helm 3 records no method, and always applies on the client side.
  const keepsCrds =
    profileOf(stack).crdsFollowApplyMethod && textAt(release, "apply_method") !== "ssa";
  return {
    revision: newest.revision,
    ids: readIds(release),
    ...(keepsCrds && { clientSideRevision: newest.revision }),
    ...(hasCounter && { counter: Number(counter) }),
  };
}

/**
 * Helm stores a release as gzipped JSON in base64, and the Secret's `data` adds a second layer of
 * base64. Returns `undefined` for a damaged record.
 */
function decodeRelease(secret: JsonObject): Json | undefined {
  const encoded = Buffer.from(textAt(secret, "data", "release") ?? "", "base64").toString();
  try {
    const options = { maxOutputLength: UNPACKED_BYTES_MAX };
    return parseJson(String(gunzipSync(Buffer.from(encoded, "base64"), options)));
  } catch {
    return undefined;
  }
}

function readIds(release: Json | undefined): readonly ObjectId[] {
  const text = textAt(release, "manifest") ?? "";
  const parsed = parseFile({ path: "release.yaml", text, allowsRepeatedKeys: true });
  return (parsed.ok ? parsed.value.manifests : parsed.readableManifests).map(({ id }) => id);
}

/**
 * Warns of objects in Helm's last revision that the chart no longer renders. `helm upgrade` would
 * delete them, but Lockstep leaves them, because it prunes only what it has applied.
 */
export function warnOfDroppedObjects(
  recordedIds: readonly ObjectId[],
  manifests: readonly Manifest[],
): readonly Warning[] {
  if (recordedIds.length === 0) return [];
  const renderedNames = new Set(manifests.map(({ id }) => kindAndNameOf(id)));
  const names = recordedIds.map(kindAndNameOf).filter((name) => !renderedNames.has(name));
  if (names.length === 0) return [];
  const list =
    names.slice(0, LISTED_NAMES_MAX).join(", ") + (names.length > LISTED_NAMES_MAX ? ", …" : "");
  const what = `Helm's last revision has objects that the chart no longer renders; delete them if they are not needed: ${list}`;
  return [{ where: "take-over", what }];
}

/** An object's kind and name. The namespace is left out, because Helm's manifests usually omit it. */
function kindAndNameOf(id: ObjectId): string {
  return `${kindKey(id)}/${id.name}`;
}

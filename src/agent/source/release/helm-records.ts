import { profileOf } from "../../../core/catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Manifest, Warning } from "../../../core/manifests/manifest.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import { textAt } from "../../../core/model/object/json.ts";
import { kindKey, type ObjectId } from "../../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { decodeRelease, listRecords, readObjects, recordLocationOf } from "./helm-storage.ts";

const LISTED_NAMES_MAX = 10;

/** The newest revision in Helm's records of a release. */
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
 */
export async function readHelmRecord(
  stack: StackConfig,
  cluster: Pick<ClusterPort, "list">,
): Promise<HelmRecord | undefined> {
  const listing = listRecords(cluster, recordLocationOf(stack), "current");
  const [newest] = (await listing.catch(tolerate(ClusterError, "forbidden"))) ?? [];
  if (newest === undefined) return undefined;
  const revision = newest.origin?.revision ?? newest.number;
  const release = decodeRelease(newest);
  const version = textAt(release, "chart", "metadata", "version") ?? "";
  // With `helm.versionSuffix`, a hash precedes the counter: `1.2.3+<hash>.4`.
  const [, counter] = /\+(?:\w+\.)?(\d{1,9})$/.exec(version) ?? [];
  const hasCounter = stack.helm.versionCounter === true && counter !== undefined;
  // Helm 3 records no method, and always applies on the client side.
  const keepsCrds =
    profileOf(stack).crdsFollowApplyMethod && textAt(release, "apply_method") !== "ssa";
  return {
    revision,
    ids: (await readObjects(release)).map(({ id }) => id),
    ...(keepsCrds && { clientSideRevision: revision }),
    ...(hasCounter && { counter: Number(counter) }),
  };
}

/**
 * Warns of objects in Helm's last revision that the chart no longer renders. `helm upgrade` would
 * delete them, but Lockstep leaves them, because it prunes only what it has applied.
 */
export function warnOfDroppedObjects(
  recordedIds: readonly ObjectId[],
  manifests: readonly Pick<Manifest, "id">[],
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

import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Manifest, Warning } from "../../../core/manifests/manifest.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import { textAt } from "../../../core/model/object/json.ts";
import { kindKey, type ObjectId, objectKey } from "../../../core/model/object/object-id.ts";
import type { Snapshot } from "../../../core/plan/model/snapshot.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import {
  decodeRelease,
  listRecords,
  type ReleaseSecret,
  readObjects,
  recordLocationOf,
} from "./helm-storage.ts";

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
  const newest = await findNewestRecord(stack, cluster);
  if (newest === undefined) return undefined;
  const revision = newest.origin?.revision ?? newest.number;
  const release = decodeRelease(newest);
  const version = textAt(release, "chart", "metadata", "version") ?? "";
  // With `helm.versionSuffix`, a hash precedes the counter: `1.2.3+<hash>.4`.
  const [, counter] = /\+(?:\w+\.)?(\d{1,9})$/.exec(version) ?? [];
  const hasCounter = stack.helm.versionCounter === true && counter !== undefined;
  return {
    revision,
    ids: (await readObjects(release)).map(({ id }) => id),
    ...(hasCounter && { counter: Number(counter) }),
  };
}

/**
 * Reads `Snapshot.helmObjects`. Flux may upgrade the release until it stops, so each plan reads them anew.
 * @throws {ClusterError}
 */
export async function readDeployedObjects(
  { config: stack, ports }: Pick<StackSetup, "config" | "ports">,
  { isSinglePass, members, rules }: Pick<Snapshot, "isSinglePass" | "members" | "rules">,
): Promise<Snapshot["helmObjects"]> {
  const mayTakeOver = members.size === 0 && (rules.mode === "enforce" || isSinglePass);
  if (!mayTakeOver || rules.tools?.helmRelease === undefined) return undefined;
  const newest = await findNewestRecord(stack, ports.cluster);
  if (newest?.status !== "deployed") return undefined;
  // A manifest without a namespace is in the release's, unless its kind has none.
  const entries = (await readObjects(decodeRelease(newest))).flatMap(({ id, body }) =>
    [id, { ...id, namespace: id.namespace || stack.namespace }].map(
      (each) => [objectKey(each), body] as const,
    ),
  );
  return new Map(entries);
}

async function findNewestRecord(
  stack: StackConfig,
  cluster: Pick<ClusterPort, "list">,
): Promise<ReleaseSecret | undefined> {
  const listing = listRecords(cluster, recordLocationOf(stack), "current");
  return (await listing.catch(tolerate(ClusterError, "forbidden")))?.[0];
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
  const what = `the last Helm revision has objects that the chart no longer renders; delete them if they are not needed: ${list}`;
  return [{ where: "take-over", what }];
}

/** An object's kind and name. The namespace is left out, because Helm's manifests usually omit it. */
function kindAndNameOf(id: ObjectId): string {
  return `${kindKey(id)}/${id.name}`;
}

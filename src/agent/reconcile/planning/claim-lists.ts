import { uniqueBy } from "../../../core/model/base/collections.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import {
  isEphemeralClaim,
  isNamespaceOwner,
  ownersOf,
} from "../../../core/model/object/claim-owners.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../core/model/object/live-object.ts";
import type { ListedClaims } from "../../../core/plan/model/snapshot.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { kindKeyOf, selectAll } from "../../runtime/selections.ts";

/**
 * Lists the lasting claims of a namespace, and follows their owner references. Owners are listed by kind,
 * because derived roles do not allow a GET of the objects that an operator creates.
 */
export async function listClaimsAndOwners(
  namespace: string,
  cluster: ClusterPort,
): Promise<ListedClaims> {
  try {
    const all = await cluster.list(selectAll("v1", "PersistentVolumeClaim", namespace));
    const claims = all.filter((each) => !isTerminating(each) && !isEphemeralClaim(each));
    return { claims, owners: await listOwners(claims, namespace, cluster) };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return error.code === "forbidden" ? "forbidden" : "unreadable";
  }
}

async function listOwners(
  claims: readonly JsonObject[],
  namespace: string,
  cluster: ClusterPort,
): Promise<ReadonlyMap<string, JsonObject>> {
  const listedKinds = new Set<string>();
  const listed = new Map<string, JsonObject>();
  const owners = new Map<string, JsonObject>();
  for (let level = claims; level.length > 0;) {
    const references = level
      .flatMap(ownersOf)
      .filter((each) => !owners.has(each.uid) && !isNamespaceOwner(each));
    for (const reference of uniqueBy(references, kindKeyOf)) {
      if (listedKinds.has(kindKeyOf(reference))) continue;
      listedKinds.add(kindKeyOf(reference));
      const selection = selectAll(reference.apiVersion, reference.kind, namespace);
      for (const each of await cluster.list(selection).catch(emptyIfLasting)) {
        listed.set(uidOf(each), each);
      }
    }
    level = references.map(({ uid }) => listed.get(uid)).filter((each) => each !== undefined);
    for (const each of level) owners.set(uidOf(each), each);
  }
  return owners;
}

/** An owner of a forbidden or removed kind stays unknown. To wait for it would hold every prune for good. */
function emptyIfLasting(error: unknown): readonly JsonObject[] {
  if (error instanceof ClusterError && ["forbidden", "unknown-kind"].includes(error.code)) {
    return [];
  }
  throw error;
}

import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { ObjectRef } from "../../core/model/object/object-id.ts";
import {
  type Observation,
  type Presence,
  unreadable,
} from "../../core/model/object/observation.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";

type Reader = Pick<ClusterPort, "read">;

/** Reads an object. `undefined` means that it does not exist. @throws {ClusterError} */
export async function readLive(cluster: Reader, ref: ObjectRef): Promise<JsonObject | undefined> {
  const presence = await cluster.read(ref);
  return presence.kind === "present" ? presence.object : undefined;
}

/**
 * Reads an object for a caller that can go on without permission, and says what a denial means.
 * @throws {ClusterError} for every other failure.
 */
export async function readOrElse<const Denied>(
  cluster: Reader,
  ref: ObjectRef,
  { denied }: { readonly denied: (error: ClusterError) => Denied },
): Promise<Presence | Denied> {
  try {
    return await cluster.read(ref);
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== "forbidden") throw error;
    return denied(error);
  }
}

/** Reads an object for a caller that reports or holds on `unreadable`, which here is a denial. */
export async function readOrUnreadable(cluster: Reader, ref: ObjectRef): Promise<Observation> {
  return readOrElse(cluster, ref, { denied: unreadable });
}

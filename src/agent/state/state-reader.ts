import pLimit from "p-limit";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import type { ObjectId } from "../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { selectAll } from "../runtime/selections.ts";

/** The maximum number of concurrent requests. Further reads wait, and may then share a list. */
const REQUESTS_MAX = 8;

/** Once this many reads are waiting, one list of the agent's namespace answers them all. */
const LIST_THRESHOLD = 16;

/** The objects by name. `undefined` if each read must send its own request, and report its own error. */
type Listing = Promise<ReadonlyMap<string, JsonObject> | undefined>;

/** Finds at least those of the objects that exist. @throws {ClusterError} */
type Lister = (
  namespace: string,
  ids: readonly ObjectId[],
) => Promise<readonly JsonObject[] | undefined>;

interface WaitingRead {
  readonly id: ObjectId;
  listing?: Listing;
}

/**
 * Reads objects of one kind from the server, for many stacks at once, as after a restart. A read never
 * joins a list that has begun, so the result is as fresh as a separate GET would be.
 */
class StateReader {
  readonly #lister: Lister;
  readonly #limit = pLimit(REQUESTS_MAX);
  readonly #waiting = new Set<WaitingRead>();
  #mayList = true;

  constructor(lister: Lister) {
    this.#lister = lister;
  }

  /** @param readOne Reads the object by name, if no list does. */
  async read(
    id: ObjectId,
    readOne: () => Promise<JsonObject | undefined>,
  ): Promise<JsonObject | undefined> {
    const read: WaitingRead = { id };
    this.#waiting.add(read);
    return this.#limit(async () => {
      if (read.listing === undefined) this.#listIfUseful(id.namespace);
      this.#waiting.delete(read);
      const listed = await read.listing;
      return listed === undefined ? readOne() : listed.get(id.name);
    });
  }

  #listIfUseful(namespace: string): void {
    if (!this.#mayList || this.#waiting.size < LIST_THRESHOLD) return;
    const reads = [...this.#waiting].filter(({ id }) => id.namespace === namespace);
    const ids = reads.map(({ id }) => id);
    const listing = this.#list(namespace, ids);
    for (const read of reads) {
      read.listing = listing;
      this.#waiting.delete(read);
    }
  }

  async #list(namespace: string, ids: readonly ObjectId[]): Listing {
    try {
      const objects = await this.#lister(namespace, ids);
      return objects && new Map(objects.map((each) => [idOf(each).name, each]));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      if (error.code === "forbidden") this.#mayList = false;
      return undefined;
    }
  }
}

/** Unlike a full list, `readMany` does not fetch the stored revisions of every stack. */
async function readSecrets(cluster: ClusterPort, ids: readonly ObjectId[]): ReturnType<Lister> {
  const refs = ids.map((id) => ({ id, apiVersion: "v1" }));
  const observations = [...(await cluster.readMany(refs)).values()];
  if (observations.some(({ kind }) => kind === "unreadable")) return undefined;
  return observations.flatMap((each) => (each.kind === "present" ? [each.object] : []));
}

type StateReaders = Readonly<Record<"configMaps" | "leases" | "secrets", StateReader>>;

const readersByCluster = new WeakMap<ClusterPort, StateReaders>();

/** The readers that all stacks on this connection share. */
export function stateReadersOf(cluster: ClusterPort): StateReaders {
  const readers = readersByCluster.get(cluster) ?? {
    configMaps: new StateReader(async (namespace) =>
      cluster.list(selectAll("v1", "ConfigMap", namespace)),
    ),
    leases: new StateReader(async (namespace) =>
      cluster.list(selectAll("coordination.k8s.io/v1", "Lease", namespace)),
    ),
    secrets: new StateReader(async (_, ids) => readSecrets(cluster, ids)),
  };
  readersByCluster.set(cluster, readers);
  return readers;
}

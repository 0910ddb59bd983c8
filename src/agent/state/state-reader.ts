import pLimit from "p-limit";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { type ObjectId } from "../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { selectAll } from "../runtime/selections.ts";

/** The maximum number of concurrent requests. Further reads wait, and may then share a list. */
const REQUESTS_MAX = 8;

/** Once this many reads are waiting, one list of the agent's namespace answers them all. */
const LIST_THRESHOLD = 16;

type Listing = Promise<ReadonlyMap<string, JsonObject> | undefined>;

interface WaitingRead {
  readonly namespace: string;
  listing?: Listing;
}

/**
 * Reads state ConfigMaps from the server, for many stacks at once, as after a restart. A read never
 * joins a list that has begun, so the result is as fresh as a separate GET would be.
 */
class StateReader {
  readonly #cluster: ClusterPort;
  readonly #limit = pLimit(REQUESTS_MAX);
  readonly #waiting = new Set<WaitingRead>();
  #mayList = true;

  constructor(cluster: ClusterPort) {
    this.#cluster = cluster;
  }

  /** @param readOne Reads the ConfigMap by name, if no list does. */
  async read(
    id: ObjectId,
    readOne: () => Promise<JsonObject | undefined>,
  ): Promise<JsonObject | undefined> {
    const read: WaitingRead = { namespace: id.namespace };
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
    const listing = this.#list(namespace);
    for (const read of this.#waiting) {
      if (read.namespace !== namespace) continue;
      read.listing = listing;
      this.#waiting.delete(read);
    }
  }

  /** The ConfigMaps by name. If the list fails, each read sends its own request and reports its own error. */
  async #list(namespace: string): Listing {
    const selection = selectAll("v1", "ConfigMap", namespace);
    try {
      return new Map((await this.#cluster.list(selection)).map((each) => [idOf(each).name, each]));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      if (error.code === "forbidden") this.#mayList = false;
      return undefined;
    }
  }
}

const readers = new WeakMap<ClusterPort, StateReader>();

/** The reader that all stacks on this connection share. */
export function stateReaderOf(cluster: ClusterPort): StateReader {
  const reader = readers.get(cluster) ?? new StateReader(cluster);
  readers.set(cluster, reader);
  return reader;
}

import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import type { ObjectRef } from "../../core/model/object/object-id.ts";
import { readLive } from "../runtime/reads.ts";
import type { StackPorts } from "../runtime/setup.ts";
import { INDEX_LABEL } from "./secrets.ts";

/** Once this many stacks have yet to read their index, one list answers them all. */
const LIST_THRESHOLD = 16;

/** How long the result of a list is kept for the stacks that have not asked yet. */
const LISTING_MS = 60_000;

/**
 * Reads the indexes of many stacks with one list, as after a restart. Children start a few at a
 * time, so each announces its read. It gets no result of a list that began before that.
 */
export class RevisionIndexReader {
  readonly #ports: Pick<StackPorts, "agentCluster" | "clock">;
  /** The announced reads by the Secret's name, each with the list that answers it, if one has begun. */
  readonly #announced = new Map<string, Listing | undefined>();
  #mayList = true;

  constructor(ports: Pick<StackPorts, "agentCluster" | "clock">) {
    this.#ports = ports;
  }

  announce({ id }: ObjectRef): void {
    this.#announced.set(id.name, undefined);
  }

  /** @throws {ClusterError} */
  async read(ref: ObjectRef): Promise<JsonObject | undefined> {
    const { name, namespace } = ref.id;
    const nowMs = this.#ports.clock.now();
    for (const [each, listing] of this.#announced) {
      if (listing !== undefined && nowMs - listing.atMs > LISTING_MS) this.#announced.delete(each);
    }
    const waiting = [...this.#announced.keys()].filter((each) => !this.#announced.get(each));
    if (this.#mayList && waiting.includes(name) && waiting.length >= LIST_THRESHOLD) {
      const listing = { atMs: nowMs, secrets: this.#list(namespace, new Set(waiting)) };
      for (const each of waiting) this.#announced.set(each, listing);
    }
    const listing = this.#announced.get(name);
    this.#announced.delete(name);
    const secrets = await listing?.secrets;
    return secrets === undefined ? readLive(this.#ports.agentCluster, ref) : secrets.get(name);
  }

  /** If the list fails, each read sends its own request and reports its own error. */
  async #list(namespace: string, names: ReadonlySet<string>): Listing["secrets"] {
    const selection = { apiVersion: "v1", kind: "Secret", labelSelector: INDEX_LABEL, name: "" };
    try {
      const secrets = await this.#ports.agentCluster.list({ ...selection, namespace });
      const entries = secrets.map((each) => [idOf(each).name, each] as const);
      return new Map(entries.filter(([name]) => names.has(name)));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      if (error.code === "forbidden") this.#mayList = false;
      return undefined;
    }
  }
}

interface Listing {
  readonly atMs: number;
  readonly secrets: Promise<ReadonlyMap<string, JsonObject> | undefined>;
}

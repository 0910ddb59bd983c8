import { setOrDelete } from "../../core/model/base/collections.ts";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import { groupOf, versionOfApiVersion } from "../../core/model/object/object-id.ts";
import type { KindFacts } from "../../core/rollout/rollout-status.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { reuseIfEqual } from "../runtime/reuse.ts";
import type { KindAtVersion } from "../runtime/selections.ts";

/** The default for a kind that is not served or has not been looked up. */
export const NO_FACTS: KindFacts = {
  hasStatusSubresource: false,
  declaresObservedGeneration: false,
};

/**
 * What discovery reports about each watched kind. Unchanged facts stay the same object, so they can
 * be compared with `===`.
 */
export class KindFactsCache {
  readonly #cluster: Pick<ClusterPort, "findKind">;
  readonly #facts = new Map<string, KindFacts>();

  constructor(cluster: Pick<ClusterPort, "findKind">) {
    this.#cluster = cluster;
  }

  /** Keyed by `apiVersion/kind`. */
  get all(): ReadonlyMap<string, KindFacts> {
    return this.#facts;
  }

  factsOf(object: JsonObject): KindFacts {
    return this.#facts.get(`${textAt(object, "apiVersion")}/${textAt(object, "kind")}`) ?? NO_FACTS;
  }

  /** Reads the facts of these kinds again, and calls `onChange` for each that changed. */
  async update(kinds: readonly KindAtVersion[], onChange: () => void): Promise<void> {
    for (const { apiVersion, kind } of kinds) {
      const key = `${apiVersion}/${kind}`;
      const group = groupOf(apiVersion);
      const served = await this.#cluster.findKind({
        group,
        kind,
        version: versionOfApiVersion(apiVersion),
      });
      const facts = reuseIfEqual(this.#facts.get(key), served?.facts ?? NO_FACTS);
      if (setOrDelete(this.#facts, key, facts)) onChange();
    }
  }
}

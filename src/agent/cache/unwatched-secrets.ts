import { uniqueBy } from "../../core/model/base/collections.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { listKey } from "../../core/rollout/restart/source-view.ts";
import type { StackPorts } from "../runtime/setup.ts";
import type { RevisionIndex } from "./revision-index.ts";

/** The maximum number of Secrets to read after a new live edit. */
const READS_MAX = 500;

/**
 * Reads the unwatched Secrets that the stack's workloads use, so that their values can be masked if
 * a user pastes them into a live object.
 */
export class UnwatchedSecrets {
  readonly #ports: Pick<StackPorts, "cluster" | "digest">;
  /**
   * Digests of the edits that caused the last read, so that unchanged drift causes no further
   * requests.
   */
  #editDigests: ReadonlySet<string> = new Set();

  constructor(ports: Pick<StackPorts, "cluster" | "digest">) {
    this.#ports = ports;
  }

  /**
   * Returns the Secrets if the plan has a live edit that is new since the last read, and otherwise
   * none.
   */
  async read(
    plan: Plan,
    snapshot: Snapshot,
    { references }: RevisionIndex,
  ): Promise<readonly JsonObject[]> {
    const ids = references
      .map(({ id }) => id)
      .filter((id) => id.kind === "Secret" && !snapshot.members.has(objectKey(id)))
      .filter((id) => snapshot.sources?.watched.has(objectKey(id)) !== true)
      // Keep the namespaces whose list has no error (`""`). If listing Secrets is forbidden,
      // reading them would be too.
      .filter((id) => snapshot.sources?.lists.get(listKey(id)) === "");
    if (ids.length === 0) return [];
    const editDigests = plan.active
      .flatMap(({ drifts }) => drifts)
      .filter(({ drift }) => drift.live !== undefined && drift.live !== null)
      .map(({ drift }) => this.#ports.digest(JSON.stringify([drift.path, drift.live])));
    if (editDigests.every((each) => this.#editDigests.has(each))) return [];
    this.#editDigests = new Set(editDigests);
    const refs = uniqueBy(ids, objectKey).map((id) => ({ id, apiVersion: "v1" }));
    const observations = await this.#ports.cluster.readMany(refs.slice(0, READS_MAX));
    return [...observations.values()].flatMap((each) =>
      each.kind === "present" ? [each.object] : [],
    );
  }
}

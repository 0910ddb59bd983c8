import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type ObjectId, objectKey } from "../../../../src/core/model/object/object-id.ts";
import { AGENT_NAMESPACE, ownerOf } from "./cluster.ts";
import { memberOf } from "./history.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/** Finds `web` or `web-3` in the name of a state ConfigMap, or of a Secret with inputs or revisions. */
const STATE_NAME = /^lockstep-([a-z]+(?:-\d+)?)/;

/** Checks that a replica sends no write for a stack whose Lease another one has acquired. */
export class TermLaws implements WorldObserver {
  readonly #world: FamilyWorld;

  constructor(world: FamilyWorld) {
    this.#world = world;
  }

  onWriteSent(replica: string, id: ObjectId, body?: JsonObject): void {
    const holders = this.#findWriters(id, body).map((stack) => this.#world.lastHolderOf(stack));
    const [holder] = holders;
    if (holder === undefined || holders.includes(replica)) return;
    const text = `${replica} sends a write of ${objectKey(id)} after ${holder} has acquired the Lease`;
    this.#world.report("Term", text);
  }

  /**
   * The stacks for which the write may be. An applied object names its stack. In a rename, any other
   * write may be for either name, because the new one takes over and cleans up what the former has left.
   */
  #findWriters(id: ObjectId, body: JsonObject | undefined): readonly string[] {
    const { cluster } = this.#world;
    const isState = id.namespace === AGENT_NAMESPACE;
    const named = isState ? undefined : ownerOf(body);
    if (named !== undefined) return [named];
    const stack = isState
      ? STATE_NAME.exec(id.name)?.[1]
      : ownerOf(cluster.objects.get(objectKey(id)));
    const member = memberOf(stack ?? "");
    if (stack === undefined || member === undefined) return [];
    return [stack, ...[...cluster.states().keys()].filter((name) => memberOf(name) === member)];
  }
}

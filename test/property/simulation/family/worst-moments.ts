import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { HOOK_KEY } from "./cluster.ts";
import { type FamilyCommit, memberOf } from "./history.ts";
import type { FamilyOnCall } from "./on-call.ts";
import type { Takeovers } from "./takeovers.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/** Aims takeovers at a leader that is in a render, a hook or a rollback. */
export class WorstMoments implements WorldObserver {
  readonly #world: FamilyWorld;
  readonly #onCall: FamilyOnCall;
  readonly #takeovers: Takeovers<FamilyCommit>;

  constructor(world: FamilyWorld, onCall: FamilyOnCall, takeovers: Takeovers<FamilyCommit>) {
    this.#world = world;
    this.#onCall = onCall;
    this.#takeovers = takeovers;
  }

  onSlowRender(replica: string, path: string): void {
    const { git } = this.#world;
    const stack = git.tip.names[memberOf(path.split("/")[0] ?? "") ?? "prod"];
    if (this.#world.leaderOf(stack)?.id === replica) this.#takeovers.aim("mid-render", replica);
  }

  onAgentWrite(key: ObjectKey, before?: JsonObject, after?: JsonObject, replica = ""): void {
    const member = memberOf(idOf(after ?? before ?? {}).namespace);
    if (member === undefined) return;
    if (this.#onCall.rollbacksOf(member).length > 0) this.#takeovers.aim("mid-rollback", replica);
    else if (key === HOOK_KEY && before === undefined) this.#takeovers.aim("mid-hook", replica);
  }
}

import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import {
  parseRollback,
  rollbackKeyOf,
  type StoredRollback,
} from "../../../../src/core/state/holds/stored-rollback.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { keyOfObject, stateKeyOf } from "./cluster.ts";
import { CHILDREN, type FamilyCommit, type Member, memberOf } from "./history.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/** A suspension or a rollback that the user has asked for. */
export interface Order {
  readonly member: Member;
  readonly sinceMs: number;
  /** `Infinity` while it lasts. */
  endMs: number;
}

export interface RollbackOrder extends Order {
  /**
   * A parent's rollback is `requested` of each child, until the child has answered or for as long as the parent
   * pins it. A changed child answers with a rollback to its own earlier rollout, which is `inherited`.
   */
  readonly kind: "own" | "requested" | "inherited";
  /** Identifies the user's command. See `rollbackKeyOf`. */
  readonly key: string;
  readonly from: FamilyCommit;
  readonly to: FamilyCommit;
  /** How many rollbacks in a row have led to `to`. `Infinity` if `--to` chose it. */
  readonly stepsBack: number;
}

/** The user who suspends, rolls back and resumes, by writing what the commands write. */
export class FamilyOnCall implements WorldObserver {
  /** Whether the user also reacts to what the agent does. */
  isOnDuty = false;
  readonly #suspensions: Order[] = [];
  readonly #rollbacks: RollbackOrder[] = [];
  readonly #world: FamilyWorld;
  /** The keys of the parent's rollbacks that the user has ended. */
  readonly #resumed = new Set<string>();

  constructor(world: FamilyWorld) {
    this.#world = world;
  }

  /** The suspensions of the member or its parent that lasted beyond `afterMs`. */
  suspensionsOf(member: Member, afterMs = this.#world.clock.now()): readonly Order[] {
    return this.#suspensions.filter((each) => covers(each, member) && each.endMs > afterMs);
  }

  /** The rollbacks of the member that lasted beyond `afterMs`. */
  rollbacksOf(member: Member, afterMs = this.#world.clock.now()): readonly RollbackOrder[] {
    return this.#rollbacks.filter((each) => each.member === member && each.endMs > afterMs);
  }

  suspend(member: Member): void {
    const { clock } = this.#world;
    const [name, state] = this.#findOnlyState(member) ?? [];
    if (name === undefined || textAt(state, "data", "suspendedSince") !== undefined) return;
    this.#world.note(`suspend ${name}`);
    this.#world.changeState(name, { suspendedSince: new Date(clock.now()).toISOString() });
    this.#suspensions.push({ member, sinceMs: clock.now(), endMs: Infinity });
  }

  rollBack(member: Member): void {
    const { clock, git, random } = this.#world;
    const pick = random.int(12);
    const [name, state] = this.#findOnlyState(member) ?? [];
    // The command refuses a child that its parent pins.
    if (name === undefined || this.rollbacksOf(member).some(({ kind }) => kind === "requested")) {
      return;
    }
    const records = parseRollouts(textAt(state, "data", "rollouts"));
    const chosenCommit = records[pick]?.commit;
    const choice = chooseRollback({
      stack: name,
      records,
      current: parseRollback(textAt(state, "data", "rollback")),
      to: chosenCommit,
      reason: "",
      nowMs: clock.now(),
      comparesContent: member !== "prod",
    });
    if (choice.kind !== "chosen") return;
    const [from, to] = [git.find(choice.rollback.from), git.find(choice.rollback.to)];
    if (from === undefined || to === undefined) throw new Error("a rollback of an unknown commit");
    this.#world.note(`rollback ${name} from ${from.id.slice(0, 3)} to ${to.id.slice(0, 3)}`);
    this.#world.changeState(name, { rollback: JSON.stringify(choice.rollback) });
    const stepsBack = chosenCommit === undefined ? this.#countSteps(member, from) : Infinity;
    const key = rollbackKeyOf(choice.rollback);
    const order = { key, from, to, stepsBack, sinceMs: clock.now(), endMs: Infinity };
    this.#endRollbacks(member);
    this.#rollbacks.push({ ...order, member, kind: "own" });
    for (const child of member === "prod" ? CHILDREN : []) {
      this.#rollbacks.push({ ...order, member: child, kind: "requested" });
    }
  }

  endRollback(order: RollbackOrder): void {
    order.endMs = Math.min(order.endMs, this.#world.clock.now());
  }

  /** Records what a child has stored in answer to its parent's rollback. */
  replaceRollback(request: RollbackOrder, stored: StoredRollback | undefined): void {
    const { clock, git } = this.#world;
    const { member } = request;
    const earlier = this.rollbacksOf(member).filter(({ kind }) => kind !== "requested");
    if (stored === undefined && earlier.some(({ kind }) => kind === "own")) {
      this.#world.report("Rollback", `that of ${member} ends in answer to its parent's`);
    }
    for (const order of earlier) this.endRollback(order);
    const [held, to] = [git.find(stored?.from ?? ""), git.find(stored?.to ?? "")];
    if (held === undefined || to === undefined) return;
    // The child may also hold back a commit that the parent had not begun, but it need not.
    const from = held.index > request.from.index ? request.from : held;
    const kind = stored?.inheritedFrom === undefined ? "own" : "inherited";
    const stepsBack = Math.max(request.stepsBack, this.#countSteps(member, from));
    // An answer that crosses the parent's `resume` must be withdrawn at once.
    const isResumed = kind === "inherited" && this.#resumed.has(request.key);
    const times = { sinceMs: clock.now(), endMs: isResumed ? clock.now() : Infinity };
    this.#rollbacks.push({ ...request, kind, from, to, stepsBack, ...times });
  }

  /** Resumes one of the members that are suspended or rolled back. */
  resumeAny(): void {
    const rollbacks = this.#rollbacks.filter(({ kind }) => kind !== "requested");
    const orders = [...this.#suspensions, ...rollbacks];
    const lasting = orders.filter(({ endMs }) => endMs === Infinity);
    const order = lasting[this.#world.random.int(lasting.length)];
    if (order === undefined) return;
    const isInherited = "kind" in order && order.kind === "inherited";
    this.resume(isInherited && this.#world.random.chance(0.5) ? "prod" : order.member);
  }

  /** Ends the member's suspension or else its rollback, under each name that it has now. */
  resume(member: Member): void {
    const isSuspended = this.suspensionsOf(member).some((each) => each.member === member);
    const keys = isSuspended ? ["suspendedSince"] : ["rollback", "keptRollbacks"];
    for (const [name, state] of this.#statesOf(member)) {
      if (keys.every((key) => textAt(state, "data", key) === undefined)) continue;
      this.#world.note(`resume ${name}, which ends its ${isSuspended ? "suspension" : "rollback"}`);
      this.#world.changeState(name, Object.fromEntries(keys.map((key) => [key, null])));
    }
    if (isSuspended) return this.#end(this.#suspensions, member);
    this.#endRollbacks(member);
    if (member !== "prod") return;
    for (const order of this.#rollbacks) {
      if (order.member === "prod") this.#resumed.add(order.key);
      if (order.kind === "inherited") this.endRollback(order);
    }
  }

  /** The orders for a removed child end with its state. Its parent may still pin it. */
  onAgentWrite(key: ObjectKey, _?: JsonObject, after?: JsonObject): void {
    const member = memberOf(key.replace(stateKeyOf(""), ""));
    if (member && after === undefined && this.#statesOf(member).length === 1) {
      this.#world.note(`  ${key} is deleted`);
      this.#end(this.#suspensions, member);
      this.#endRollbacks(member);
    }
  }

  /** The worst moment for a rollback of `db` is while a write of `api` is on its way. */
  onSlowWrite(key: string): void {
    if (!this.isOnDuty || key !== keyOfObject("api", "main")) return;
    this.#world.clock.after(0, () => this.rollBack("db"));
  }

  /** The orders are part of the state: later ones are lost, and those in the backup hold again. */
  onStateRestored(backupAtMs: number): void {
    const nowMs = this.#world.clock.now();
    for (const orders of [this.#suspensions, this.#rollbacks]) {
      restoreOrders(orders, backupAtMs, nowMs);
    }
  }

  #countSteps(member: Member, from: FamilyCommit): number {
    const previous = this.rollbacksOf(member, 0).findLast((each) => each.to === from);
    return 1 + (previous?.stepsBack ?? 0);
  }

  /** Ends what a member has stored. A parent's requests end with its own rollback. */
  #endRollbacks(member: Member): void {
    for (const order of this.#rollbacks) {
      const owner = order.kind === "requested" ? "prod" : order.member;
      if (owner === member) this.endRollback(order);
    }
  }

  #end(orders: readonly Order[], member: Member): void {
    for (const order of orders.filter((each) => each.member === member)) {
      order.endMs = Math.min(order.endMs, this.#world.clock.now());
    }
  }

  #statesOf(member: Member): readonly (readonly [string, JsonObject])[] {
    return [...this.#world.cluster.states()].filter(([name]) => memberOf(name) === member);
  }

  /** `undefined` in the middle of a rename, when the user could not tell which name to use. */
  #findOnlyState(member: Member): readonly [string, JsonObject] | undefined {
    const states = this.#statesOf(member);
    const [[stateName] = []] = states;
    const isRenamed = [...this.#world.replicas.values()]
      .flatMap((each) => each.names())
      .some((name) => memberOf(name) === member && name !== stateName);
    return states.length === 1 && !isRenamed ? states[0] : undefined;
  }
}

function restoreOrders(orders: Order[], backupAtMs: number, nowMs: number): void {
  const saved = orders.filter(({ sinceMs, endMs }) => sinceMs < backupAtMs && backupAtMs <= endMs);
  for (const order of orders) order.endMs = Math.min(order.endMs, nowMs);
  orders.push(...saved.map((each) => ({ ...each, sinceMs: nowMs, endMs: Infinity })));
}

function covers({ member }: Order, other: Member): boolean {
  return member === "prod" || member === other;
}

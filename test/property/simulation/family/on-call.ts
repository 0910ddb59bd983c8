import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { chooseRollback } from "../../../../src/core/plan/inventory/rollback-target.ts";
import { parseRollouts } from "../../../../src/core/plan/inventory/rollout-history.ts";
import { parseRollback } from "../../../../src/core/plan/inventory/stored-rollback.ts";
import { keyOfObject, stateKeyOf } from "./cluster.ts";
import { type FamilyCommit, type Member, memberOf, scopeOf } from "./history.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/** A suspension or a rollback that the user has asked for. */
export interface Order {
  readonly member: Member;
  readonly sinceMs: number;
  /** `Infinity` while it lasts. */
  endMs: number;
}

export interface RollbackOrder extends Order {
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

  constructor(world: FamilyWorld) {
    this.#world = world;
  }

  /** The suspensions of the member or its parent that lasted beyond `afterMs`. */
  suspensionsOf(member: Member, afterMs = this.#world.clock.now()): readonly Order[] {
    return this.#suspensions.filter((each) => covers(each, member) && each.endMs > afterMs);
  }

  /** The rollbacks of the member or its parent that lasted beyond `afterMs`. */
  rollbacksOf(member: Member, afterMs = this.#world.clock.now()): readonly RollbackOrder[] {
    return this.#rollbacks.filter((each) => covers(each, member) && each.endMs > afterMs);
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
    // The command refuses a child that follows its parent's rollback.
    if (name === undefined || (member !== "prod" && this.rollbacksOf("prod").length > 0)) return;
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
    this.#end(this.#rollbacks, member);
    const previous = this.rollbacksOf(member, 0).findLast((each) => each.to === from);
    const stepsBack = chosenCommit === undefined ? 1 + (previous?.stepsBack ?? 0) : Infinity;
    this.#rollbacks.push({ member, from, to, stepsBack, sinceMs: clock.now(), endMs: Infinity });
  }

  /** Resumes one of the members that are suspended or rolled back. */
  resumeAny(): void {
    const orders = [...this.#suspensions, ...this.#rollbacks];
    const lasting = orders.filter(({ endMs }) => endMs === Infinity);
    const order = lasting[this.#world.random.int(lasting.length)];
    if (order !== undefined) this.resume(order.member);
  }

  /** Ends the member's suspension or else its rollback, under each name that it has now. */
  resume(member: Member): void {
    const isSuspended = this.suspensionsOf(member).some((each) => each.member === member);
    const key = isSuspended ? "suspendedSince" : "rollback";
    for (const [name, state] of this.#statesOf(member)) {
      if (textAt(state, "data", key) === undefined) continue;
      this.#world.note(`resume ${name}, which ends its ${isSuspended ? "suspension" : key}`);
      this.#world.changeState(name, { [key]: null });
    }
    this.#end(isSuspended ? this.#suspensions : this.#rollbacks, member);
  }

  /** Checks that the agent ends a rollback only for a commit that changes the stack. */
  onAgentWrite(key: ObjectKey, before?: JsonObject, after?: JsonObject): void {
    const member = memberOf(key.replace(stateKeyOf(""), ""));
    if (member && after === undefined && this.#statesOf(member).length === 1) {
      this.#world.note(`  ${key} is deleted`);
      for (const orders of [this.#suspensions, this.#rollbacks]) this.#end(orders, member);
    }
    if (after === undefined || hasRollback(after)) return;
    const order = member && this.rollbacksOf(member).find((each) => each.member === member);
    // A renamed child begins with a new state, which may leave the rollback behind.
    if (order === undefined || (before !== undefined && !hasRollback(before))) return;
    this.#world.note(`  ${key} has no rollback`);
    if (!this.#mayEnd(order)) {
      this.#world.report("Rollback", `that of ${member} ends although no commit has changed it`);
    }
    this.#end(this.#rollbacks, order.member);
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

  /** Whether the tip, or the parent's own rollback, changes what was rolled back. */
  #mayEnd({ member, from, sinceMs }: RollbackOrder): boolean {
    const { fetched = from } = this.#world.git;
    const parentRollbacks = member === "prod" ? [] : this.rollbacksOf("prod", sinceMs);
    return [fetched, ...parentRollbacks.map(({ to }) => to)].some(({ releases, names }) =>
      scopeOf(member).some(
        (each) =>
          releases[each] !== from.releases[each] ||
          (member === "prod" && names[each] !== from.names[each]),
      ),
    );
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

function hasRollback(state: JsonObject | undefined): boolean {
  return (textAt(state, "data", "rollback") ?? "") !== "";
}

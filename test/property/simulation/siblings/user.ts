import { dequal } from "dequal";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { readStoredState } from "../../../../src/core/state/objects/state-config-map.ts";
import { readStatus } from "../../../../src/core/state/records/stored-status.ts";
import {
  chooseRollback,
  storeRollback,
} from "../../../../src/core/state/rollback/rollback-target.ts";
import { readTreeHistory } from "../../../../src/core/state/rollback/tree-history.ts";
import { stateKeyOf } from "../family/cluster.ts";
import { idOfCommit } from "../family/git-server.ts";
import type { FamilyWorld } from "../family/world.ts";
import { applyChange, type Change, formatChange, type SiblingsCommit } from "./repository.ts";
import type { Step } from "./script.ts";

/** Takes the steps of a script, by pushing commits and by writing what the commands write. */
export class User {
  readonly #world: FamilyWorld<SiblingsCommit>;

  constructor(world: FamilyWorld<SiblingsCommit>) {
    this.#world = world;
  }

  take(step: Step): void {
    if (step.kind === "commit") return this.commit(step.change);
    if (step.kind === "undo sibling") return this.#rollBack("prod", { isOnlyForTip: true });
    const { kind, stack } = step;
    if (!this.#world.cluster.objects.has(stateKeyOf(stack))) {
      return this.#world.note(`${kind} ${stack} is refused: there is no such stack`);
    }
    const commands = {
      approve: () => this.#approve(stack),
      suspend: () => this.#suspend(stack),
      resume: () => this.#resume(stack),
      rollback: () => this.#rollBack(stack, { isOnlyForTip: false }),
    };
    commands[kind]();
  }

  commit(change: Change): void {
    const { git } = this.#world;
    const index = git.tip.index + 1;
    const id = idOfCommit(index);
    this.#world.note(`commit ${id.slice(0, 3)}: ${formatChange(change)}`);
    this.#world.push({
      index,
      id,
      ...applyChange(git.tip, change),
      trailers: change.trailers ?? [],
    });
  }

  /** An approval on the page names the content that was shown. One on the command line names only the commit. */
  #approve(stack: string): void {
    if (this.#isSuspended(stack)) return this.#world.note(`approve ${stack} is refused`);
    const status = readStatus(this.#read(stack, "status.json"));
    const content = this.#world.random.chance(0.5) ? status?.approval?.content : undefined;
    this.#world.note(`approve ${stack} on the ${content ? "page" : "command line"}`);
    this.#world.changeState(stack, {
      requestedSync: this.#world.git.tip.id,
      approvedContent: content ?? null,
    });
  }

  #suspend(stack: string): void {
    this.#world.note(`suspend ${stack}`);
    const suspendedSince = new Date(this.#world.clock.now()).toISOString();
    this.#world.changeState(stack, { suspendedSince });
  }

  #resume(stack: string): void {
    this.#world.note(`resume ${stack}`);
    const changes = this.#isSuspended(stack)
      ? { suspendedSince: null }
      : { rollback: null, keptRollbacks: null };
    this.#world.changeState(stack, changes);
  }

  #rollBack(stack: string, { isOnlyForTip }: { readonly isOnlyForTip: boolean }): void {
    const world = this.#world;
    const state = readStoredState(world.cluster.objects.get(stateKeyOf(stack)) ?? {});
    const records = readTreeHistory(state);
    const outcomes = records.map(({ commit, outcome }) => `${commit.slice(0, 3)} ${outcome}`);
    world.note(`history of ${stack}: ${outcomes.join(", ")}`);
    const choice = chooseRollback({
      stack,
      records,
      current: state.rollback,
      reason: "",
      nowMs: world.clock.now(),
      comparesContent: stack !== "prod",
    });
    if (choice.kind !== "chosen") return world.note(`rollback ${stack} is ${choice.kind}`);
    const [from, to] = [choice.undone[0]?.commit ?? "", choice.target.commit];
    const text = `rollback ${stack} from ${from.slice(0, 3)} to ${to.slice(0, 3)}`;
    const { tip, commits } = world.git;
    const [target, previous] = [world.git.find(to), commits.at(-2)];
    const undoesOnlyTip =
      from === tip.id && dequal([target?.apps, target?.parent], [previous?.apps, previous?.parent]);
    if (isOnlyForTip && !undoesOnlyTip) {
      return world.note(`${text} is called off, because it would undo more`);
    }
    world.note(text);
    const { keptRollbacks, rollback } = storeRollback(choice.rollback, records, state);
    world.changeState(stack, {
      rollback: JSON.stringify(rollback),
      ...(keptRollbacks && { keptRollbacks: keptRollbacks.join() }),
    });
  }

  #isSuspended(stack: string): boolean {
    return this.#read(stack, "suspendedSince") !== "";
  }

  #read(stack: string, key: string): string {
    return textAt(this.#world.cluster.objects.get(stateKeyOf(stack)), "data", key) ?? "";
  }
}

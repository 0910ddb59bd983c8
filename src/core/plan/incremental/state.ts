import { dequal } from "dequal";
import type { ObjectKey } from "../../object/object-id.ts";
import type { World } from "../context/world.ts";
import type { Desired, Look } from "../model/look.ts";
import type { Plan, Question } from "../model/plan.ts";
import { CaseTable } from "./cases.ts";
import { DecisionTable } from "./decisions.ts";
import { Entries, type Entry } from "./entries.ts";
import { type Input, ReadLog, UNTRACKED } from "./reads.ts";
import { TrackedLook } from "./tracked-look.ts";
import { TrackedWorld } from "./tracked-world.ts";

/** Everything that the planner retains between plans, and the rules that say what is out of date. */
export class PlanState {
  readonly world: TrackedWorld;
  readonly #entries = new Entries();
  readonly #look: TrackedLook;
  readonly #cases: CaseTable;
  readonly #decisions: DecisionTable;
  #desired: Desired | undefined;

  constructor(look: Look) {
    const log = new ReadLog();
    this.#look = new TrackedLook(look, log, (key) => this.#entries.recall(key));
    this.world = new TrackedWorld(this.#look, this.#entries, log);
    this.#cases = new CaseTable(this.world, this.#entries);
    this.#decisions = new DecisionTable(this.world, this.#entries, this.#cases);
  }

  get hookState(): string | undefined {
    return this.#cases.hookState;
  }

  isOutdatedBy(look: Look): boolean {
    return this.#look.isOutdatedBy(look);
  }

  /** Takes in a snapshot: describes the affected objects again, and marks their decisions as out of date. */
  *observe(given: Look, changed: Iterable<ObjectKey>): Generator<void, void> {
    const known = this.#desired;
    const isSame = known?.revision === given.desired.revision && dequal(known, given.desired);
    const look = { ...given, desired: isSame ? known : given.desired };
    const hasTimePassed = look.nowMs !== this.#look.raw.nowMs;
    const fields = this.#look.update(look);
    if (!isSame) this.#activate(look);
    if (hasTimePassed) {
      for (const entry of this.#decisions.findExpired(look.nowMs)) this.#invalidate(entry);
    }
    for (const input of [UNTRACKED, ...fields]) this.#invalidateReaders(input);
    for (const key of changed) this.#noteChange(key);
    for (const input of yield* this.#cases.update(look)) {
      const entry = typeof input === "string" ? this.#entries.get(input) : undefined;
      if (entry !== undefined) this.#decisions.invalidate(entry);
      this.#decisions.invalidateReaders(input);
    }
  }

  /** What must be answered before any object can be decided. */
  findCaseQuestions(): readonly Question[] {
    if (this.world.select(selectAsking).size === 0) return [];
    return this.#entries.listed.flatMap(({ base }) => base?.questions ?? []);
  }

  decide(): Generator<void, void> {
    return this.#decisions.update();
  }

  readDecisions(): Pick<Plan, "objects" | "active"> {
    return this.#decisions.read();
  }

  #activate(look: Look): void {
    const { changed, removed } = this.#entries.activate(look, this.#desired);
    this.world.noteNewRevision(removed.length === 0 && look.desired.graph === this.#desired?.graph);
    this.#desired = look.desired;
    for (const entry of removed) {
      this.#cases.remove(entry);
      this.#decisions.remove(entry);
    }
    for (const key of changed) this.#noteChange(key);
    for (const entry of this.#decisions.active) this.#invalidate(entry);
  }

  #noteChange(key: ObjectKey): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#invalidate(entry);
    this.#invalidateReaders(key);
    this.world.noteObjectChange(key);
  }

  #invalidate(entry: Entry): void {
    this.#cases.invalidate(entry);
    this.#decisions.invalidate(entry);
  }

  #invalidateReaders(input: Input): void {
    this.#cases.invalidateReaders(input);
    this.#decisions.invalidateReaders(input);
  }
}

function selectAsking(key: ObjectKey, { cases }: World): true | undefined {
  return cases.get(key)?.questions[0] === undefined ? undefined : true;
}

import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { parseChildrenAhead } from "../../../../src/core/state/holds/children-ahead.ts";
import {
  parseRollback,
  type StoredRollback,
} from "../../../../src/core/state/holds/stored-rollback.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { isGoodRollout } from "../../../../src/core/state/status/rollout-record.ts";
import { keyOfObject, releaseNumberOf, stateKeyOf } from "./cluster.ts";
import {
  CHILDREN,
  type FamilyCommit,
  isRelocated,
  MEMBERS,
  type Member,
  memberOf,
} from "./history.ts";
import type { FamilyOnCall, RollbackOrder } from "./on-call.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/**
 * Checks how the agent passes a parent's rollback on to the children, and when it ends a rollback. The user's
 * orders follow what it stores, so that the other laws can hold it to that.
 */
export class RollbackLaws implements WorldObserver {
  readonly #world: FamilyWorld;
  readonly #onCall: FamilyOnCall;
  /** The releases that each member's object `main` has had. */
  readonly #ran = new Map(MEMBERS.map((member) => [member, new Set<number | undefined>()]));
  /** When each member's object `main` last got another release. */
  readonly #changedAtMs = new Map<Member, number>();
  #wasStateRestored = false;

  constructor(world: FamilyWorld, onCall: FamilyOnCall) {
    this.#world = world;
    this.#onCall = onCall;
  }

  onAgentWrite(key: ObjectKey, before?: JsonObject, after?: JsonObject): void {
    const owner = MEMBERS.find((each) => keyOfObject(each, "main") === key);
    if (owner !== undefined) this.#recordWrite(owner, before, after);
    const member = memberOf(key.replace(stateKeyOf(""), ""));
    if (member === undefined || after === undefined) return;
    // A renamed child begins with a new state, which may leave the rollback behind.
    const hasEnded = !rollbackOf(after) && (before === undefined || rollbackOf(before));
    if (member === "prod") this.#checkPins(before, after);
    else if (this.#checkAnswer(member, before, after)) return;
    if (hasEnded) this.#checkEnd(member, key);
  }

  onStateRestored(): void {
    this.#wasStateRestored = true;
  }

  #recordWrite(member: Member, before?: JsonObject, after?: JsonObject): void {
    this.#ran.get(member)?.add(releaseNumberOf(after));
    if (releaseNumberOf(before) === releaseNumberOf(after)) return;
    this.#changedAtMs.set(member, this.#world.clock.now());
  }

  #runningNumberOf(member: Member): number {
    return releaseNumberOf(this.#world.cluster.objects.get(keyOfObject(member, "main"))) ?? 0;
  }

  /** The parent keeps a child at its own commit only if it takes back the child's addition, removal or rename. */
  #checkPins(before: JsonObject | undefined, after: JsonObject): void {
    for (const child of CHILDREN) {
      const request = this.#findRequest(child);
      if (request === undefined) continue;
      const [wasPinned, isPinned] = [pins(before, request), pins(after, request)];
      const { from, to } = request;
      if (isPinned && !this.#commitsSince(from).some((each) => isRelocated(child, to, each))) {
        this.#report(`the parent pins ${child}, whose declaration is unchanged`);
      }
      if (!wasPinned || isPinned || !rollbackOf(after)) continue;
      this.#world.note(`  the parent no longer pins ${child}`);
      if (!this.#commitsSince(from).some((each) => differs(child, from, each))) {
        this.#report(`the parent lets go of ${child} although no commit has changed it`);
      }
      this.#onCall.endRollback(request);
    }
  }

  /** @returns whether the write answers the parent's rollback. */
  #checkAnswer(child: Member, before: JsonObject | undefined, after: JsonObject): boolean {
    const request = this.#findRequest(child);
    const [earlier, stored] = [rollbackOf(before), rollbackOf(after)];
    const isNew = stored && (stored.to !== earlier?.to || stored.since !== earlier.since);
    if (request === undefined || textAt(after, "data", "answeredRollback") !== request.key) {
      if (isNew && before !== undefined) this.#checkUnasked(child, stored);
      return false;
    }
    if (stored === undefined) {
      this.#checkFollows(request, after);
      return true;
    }
    this.#world.note(
      `  ${child} answers the parent's rollback: it goes back to ${stored.to.slice(0, 3)}`,
    );
    this.#onCall.endRollback(request);
    if (!isNew) return true;
    this.#checkTarget(request, stored, after);
    this.#onCall.replaceRollback(request, stored);
    return true;
  }

  #checkFollows(request: RollbackOrder, state: JsonObject): void {
    // A later name may follow the tip, because the pinned one keeps the objects.
    if (pins(this.#world.cluster.states().get("prod"), request)) return;
    this.#world.note(`  ${request.member} answers the parent's rollback: it follows the tip`);
    this.#onCall.endRollback(request);
    if (!this.#hasForgotten(request, state)) this.#checkMayFollow(request);
    this.#onCall.replaceRollback(request, undefined);
  }

  /** An answer may cross the end of its request, and a renamed child takes its rollback along. */
  #checkUnasked(child: Member, stored: StoredRollback): void {
    const { clock } = this.#world;
    if (this.#onCall.rollbacksOf(child).some(({ to }) => to.id === stored.to)) return;
    const request = this.#onCall
      .rollbacksOf(child, clock.now() - CROSSING_MS)
      .findLast(({ kind }) => kind === "requested");
    if (request === undefined) this.#report(`${child} stores one that nobody has asked for`);
    else this.#onCall.replaceRollback(request, stored);
  }

  /** Whether a child's state is from a backup, and has no rollout after the target. */
  #hasForgotten({ to }: RollbackOrder, state: JsonObject): boolean {
    const [newest] = parseRollouts(textAt(state, "data", "rollouts"));
    const { index = Infinity } = this.#world.git.find(newest?.commit ?? "") ?? {};
    return this.#wasStateRestored && index <= to.index;
  }

  /** A child may ignore the rollback unless it runs, or is about to get, a release that this undoes. */
  #checkMayFollow({ member, from, key, to }: RollbackOrder): void {
    if (this.#commitsSince(from).some((each) => differs(member, from, each))) return;
    const { number, quality } = from.releases[member];
    const running = this.#runningNumberOf(member);
    // The target is an earlier rollback of the parent, which the child was resumed from before it went back.
    const changedAtMs = this.#changedAtMs.get(member) ?? 0;
    const predatesTarget = this.#onCall
      .rollbacksOf("prod", 0)
      .some((each) => each.key !== key && each.to === to && each.sinceMs > changedAtMs);
    if (predatesTarget && running === number) return;
    const isDue = quality === "good" || quality === "broken";
    if (running > to.index || (isDue && number > to.index)) {
      this.#report(`${member} does not go back with its parent`);
    }
  }

  /** A changed child goes back to what it has run itself, and no further than it must. */
  #checkTarget(request: RollbackOrder, stored: StoredRollback, state: JsonObject): void {
    const { from, member, stepsBack, to } = request;
    const { git } = this.#world;
    const { number = 0 } = git.find(stored.to)?.releases[member] ?? {};
    const wanted = to.releases[member];
    const ranWell = parseRollouts(textAt(state, "data", "rollouts")).some(
      (each) => isGoodRollout(each) && git.find(each.commit)?.releases[member] === wanted,
    );
    const wasEverBack = this.#onCall
      .rollbacksOf(member, 0)
      .some(({ kind }) => kind !== "requested");
    // Without `--to`, a child undoes only its newest release, however far its parent goes.
    const newest =
      stepsBack === Infinity
        ? 0
        : Math.max(from.releases[member].number, this.#runningNumberOf(member));
    const isFarEnough = number <= wanted.number || number < newest;
    if (!this.#commitsSince(to).some((each) => differs(member, to, each))) {
      this.#report(`${member} goes back with its parent although it is unchanged`);
    } else if (this.#ran.get(member)?.has(number) !== true) {
      this.#report(`${member} goes back to r${number}, which it never ran`);
    } else if (!isFarEnough || (number < wanted.number && ranWell && !wasEverBack)) {
      this.#report(`${member} goes back to r${number} instead of r${wanted.number}`);
    }
  }

  #checkEnd(member: Member, key: ObjectKey): void {
    const order = this.#onCall.rollbacksOf(member).find(({ kind }) => kind !== "requested");
    if (order === undefined) return;
    this.#world.note(`  ${key} has no rollback`);
    if (!this.#mayEnd(order)) {
      this.#report(`that of ${member} ends although no commit has changed it`);
    }
    this.#onCall.endRollback(order);
    if (member !== "prod") return;
    for (const request of CHILDREN.flatMap((child) => this.#findRequest(child) ?? [])) {
      if (!isRelocated(request.member, request.to, request.from)) this.#checkMayFollow(request);
      this.#onCall.endRollback(request);
    }
  }

  /** Only a change of what a rollback holds ends it. That of a parent which holds nothing ends with any change. */
  #mayEnd({ member, from, to, sinceMs }: RollbackOrder): boolean {
    const { fetched = from } = this.#world.git;
    if (member !== "prod") {
      const requests = this.#onCall
        .rollbacksOf(member, sinceMs)
        .filter(({ kind }) => kind === "requested");
      const pinned = requests.filter((each) => isRelocated(member, each.to, each.from));
      return [fetched, ...pinned.map((each) => each.to)].some(
        ({ releases }) => releases[member] !== from.releases[member],
      );
    }
    if (differs("prod", from, fetched)) return true;
    const held = MEMBERS.filter((each) =>
      each === "prod" ? differs(each, to, from) : isRelocated(each, to, from),
    );
    const changed = CHILDREN.filter((each) => differs(each, from, fetched));
    return changed.length > 0 && held.every((each) => changed.some((child) => child === each));
  }

  #findRequest(child: Member): RollbackOrder | undefined {
    return this.#onCall.rollbacksOf(child).find(({ kind }) => kind === "requested");
  }

  /** This commit and the later ones that the agent may have seen. */
  #commitsSince({ index }: FamilyCommit): readonly FamilyCommit[] {
    const { commits, fetched } = this.#world.git;
    return commits.slice(index, Math.max(index, fetched?.index ?? 0) + 1);
  }

  #report(text: string): void {
    this.#world.report("Rollback", text);
  }
}

/** How long an answer may be on its way. */
const CROSSING_MS = 1_000;

function rollbackOf(state: JsonObject | undefined): StoredRollback | undefined {
  return parseRollback(textAt(state, "data", "rollback"));
}

function pins(state: JsonObject | undefined, { key, member }: RollbackOrder): boolean {
  const { rollback } = parseChildrenAhead(textAt(state, "data", "childrenAhead")) ?? {};
  return rollback?.key === key && rollback.pinned.some((name) => memberOf(name) === member);
}

function differs(member: Member, a: FamilyCommit, b: FamilyCommit): boolean {
  return a.releases[member] !== b.releases[member] || isRelocated(member, a, b);
}

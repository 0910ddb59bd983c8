import { setOrDelete } from "../../../../src/core/model/base/collections.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import {
  CHART_KEYS,
  HOOK_KEY,
  keyOfObject,
  majorVersionOf,
  ownerOf,
  releaseNumberOf,
  stateKeyOf,
} from "./cluster.ts";
import {
  type FamilyCommit,
  MEMBERS,
  type Member,
  memberOf,
  type Release,
  scopeOf,
} from "./history.ts";
import type { FamilyOnCall, Order } from "./on-call.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

/** How long the agent may act on an outdated fact: a pass that has begun cannot know the new one. */
const GRACE_MS = 1_000;

type Breach = readonly [law: string, text: string];

/** Checks each write of a managed object against Git, the windows and what the user has asked for. */
export class WriteLaws implements WorldObserver {
  /** The release that the agent last wrote to each object. A prune removes the entry. */
  readonly applied = new Map<ObjectKey, number>();
  readonly #world: FamilyWorld;
  readonly #onCall: FamilyOnCall;
  /** The releases whose rollout may have begun, and may therefore finish in a closed window. */
  readonly #begun = new Map(MEMBERS.map((member) => [member, new Set<Release>()]));
  /** When each member last got a release that no rollback asked for. */
  readonly #advancedAtMs = new Map<Member, number>();
  /** The release that last removed each member. */
  readonly #removedBy = new Map<Member, number>();
  /** How long ago the write that is being checked was sent. */
  #delayMs = 0;

  constructor(world: FamilyWorld, onCall: FamilyOnCall) {
    this.#world = world;
    this.#onCall = onCall;
  }

  sample(): void {
    const { commits, fetched } = this.#world.git;
    if (fetched === undefined) return;
    if (this.#onCall.suspensionsOf("prod").some((each) => this.#isKnown(each))) return;
    for (const member of MEMBERS) {
      const index = this.#findNewestAllowed(member, fetched)?.index ?? -1;
      // While the tip renders, an earlier commit may still begin.
      for (const { releases } of commits.slice(0, index + 1)) {
        const needsParent = member === "prod" || releases[member].quality === "removed";
        if (needsParent && releases.prod.quality === "invalid") continue;
        this.#begun.get(member)?.add(releases[member]);
      }
    }
  }

  /** The window may close before the next sample. */
  onFetched(): void {
    this.sample();
  }

  /** The newest commit whose rollout may begin now. */
  #findNewestAllowed(member: Member, fetched: FamilyCommit): FamilyCommit | undefined {
    const { isWindowOpen } = this.#world;
    if (this.#isRolledBack(member, fetched.releases[member])) return undefined;
    if (member === "prod" && fetched.releases.prod.quality === "invalid") {
      // The parent may only return to what an ended rollback has undone.
      return isWindowOpen ? this.#onCall.rollbacksOf(member, 0).at(-1)?.from : undefined;
    }
    return isWindowOpen || this.#isOverridden(member, fetched) ? fetched : undefined;
  }

  /** A trailer lasts until a commit changes the member, or for the parent, any child. */
  #isOverridden(member: Member, { index, names, releases }: FamilyCommit): boolean {
    const commits = this.#world.git.commits.slice(0, index + 1);
    const lastDifferent = commits.findLastIndex((commit) =>
      scopeOf(member).some(
        (each) => commit.releases[each] !== releases[each] || commit.names[each] !== names[each],
      ),
    );
    return commits
      .slice(lastDifferent + 1)
      .some(({ overrides }) => overrides === "prod" || overrides === member);
  }

  /** To an older state, what a later rollback has undone is still the running release. */
  onStateRestored(backupAtMs: number): void {
    for (const member of MEMBERS) {
      for (const { from, sinceMs } of this.#onCall.rollbacksOf(member, 0)) {
        if (sinceMs >= backupAtMs) this.#begun.get(member)?.add(from.releases[member]);
      }
    }
  }

  onObjectsRestored(member: Member): void {
    for (const key of [keyOfObject(member, "main"), keyOfObject(member, "extra")]) {
      setOrDelete(this.applied, key, releaseNumberOf(this.#world.cluster.objects.get(key)));
    }
  }

  onAgentWrite(key: ObjectKey, before?: JsonObject, after?: JsonObject, replica?: string): void {
    const { clock, replicas, slowWrites } = this.#world;
    this.sample();
    const member = memberOf(idOf(after ?? before ?? {}).namespace);
    if (member === undefined) return after ? undefined : this.#forgetRemoved(key);
    const content = CHART_KEYS.has(key) ? "" : ` r${releaseNumberOf(after)} to`;
    const action = after ? `writes${content}` : "deletes";
    this.#world.note(`  ${ownerOf(after ?? before)} on ${replica} ${action} ${key}`);
    this.#delayMs = clock.now() - (slowWrites.get(key) ?? clock.now());
    // A frozen process learns nothing, so that time is no part of its grace.
    this.#delayMs += replicas.get(replica)?.lifecycle.frozenMsWithin(GRACE_MS) ?? 0;
    this.#checkWrite(member, key, before, after);
    this.#delayMs = 0;
  }

  /** A removal ends without a prune if a user has deleted the object first. */
  #forgetRemoved(deletedKey: ObjectKey): void {
    const { cluster, git } = this.#world;
    const key = keyOfObject("web", "main");
    const wasRemoved = git.commits.some(({ releases }) => releases.web.quality === "removed");
    if (wasRemoved && deletedKey.startsWith(stateKeyOf("web")) && !cluster.objects.has(key)) {
      this.applied.delete(key);
    }
  }

  #checkWrite(member: Member, key: ObjectKey, before?: JsonObject, after?: JsonObject): void {
    const number = releaseNumberOf(after);
    if (this.#onCall.suspensionsOf(member).some((each) => this.#isKnown(each))) {
      this.#world.report("Suspension", `${key} is written while suspended`);
    }
    // The Job of the last run is deleted before the next, which is no prune.
    if (key === HOOK_KEY) return;
    if (after === undefined || number === undefined) this.#checkDelete(member, key);
    else if (!CHART_KEYS.has(key) && number !== this.applied.get(key)) {
      this.#checkChange(member, key, number);
      if (after["kind"] === "Server") this.#checkGate(member, before, after);
    }
  }

  #checkChange(member: Member, key: ObjectKey, number: number): void {
    const release = this.#world.git.commits[number]?.releases[member];
    if (release === undefined) throw new Error(`${key}: no release ${number}`);
    const [law, text] = this.#findBreach(member, key, release) ?? [];
    if (law !== undefined) this.#world.report(law, `${key} gets r${number} ${text}`);
    this.applied.set(key, number);
    if (!this.#isRollbackTarget(member, release)) {
      this.#advancedAtMs.set(member, this.#world.clock.now());
    } else if (this.#onCall.rollbacksOf(member).length > 0) this.#begun.get(member)?.clear();
  }

  /** A prune is a step of a release without the object, so one such release must be allowed. */
  #checkDelete(member: Member, key: ObjectKey): void {
    const { git, clock } = this.#world;
    const allowed = git.commits
      .map(({ releases }) => releases[member])
      .filter((each) => !each.hasExtra && each.quality !== "invalid")
      .filter((each) => key === keyOfObject(member, "extra") || each.quality === "removed")
      .filter((each) => this.#findBreach(member, key, each) === undefined);
    const isGitUnreadable = (git.failingSinceMs ?? Infinity) < clock.now() - GRACE_MS;
    const running = this.applied.get(keyOfObject(member, "main"));
    if (allowed.length === 0) {
      this.#world.report("Prune", `${key} is deleted although its stack must keep it`);
    } else if (
      isGitUnreadable &&
      !allowed.some((each) => each.number === running || this.#isRollbackTarget(member, each))
    ) {
      this.#world.report("Prune without Git", `${key} is deleted`);
    }
    this.applied.delete(key);
    if (key === keyOfObject(member, "main")) this.#removedBy.set(member, allowed[0]?.number ?? 0);
  }

  /** The law that forbids moving an object to this release now. */
  #findBreach(member: Member, key: ObjectKey, release: Release): Breach | undefined {
    const { clock } = this.#world;
    const recentRollbacks = this.#onCall.rollbacksOf(
      member,
      clock.now() - this.#delayMs - GRACE_MS,
    );
    if (recentRollbacks.some(({ to }) => to.releases[member] === release)) return undefined;
    if (this.#isRolledBack(member, release)) {
      return ["Rollback", "during a rollback to another release"];
    }
    if (this.#isRollbackTarget(member, release)) return undefined;
    const running =
      this.applied.get(key) ??
      this.applied.get(keyOfObject(member, "main")) ??
      this.#removedBy.get(member) ??
      0;
    if (release.number < running) return ["Backwards", `after r${running}, without a rollback`];
    if (this.#begun.get(member)?.has(release) === true) return undefined;
    if (this.#hasUnusedOverride(member, release)) return undefined;
    return ["Held commit", "although a window, a suspension or an invalid commit has held it"];
  }

  /** Whether a rollback keeps the member from this release. A removal ends a rollback that the child has stored. */
  #isRolledBack(member: Member, { quality }: Release): boolean {
    return this.#onCall
      .rollbacksOf(member)
      .some((each) => this.#isKnown(each) && (quality !== "removed" || each.kind === "requested"));
  }

  /** A commit that did not change a member has its first rollout there when a rollback ends. */
  #hasUnusedOverride(member: Member, release: Release): boolean {
    const hasCommit = this.#world.git.commits.some(
      ({ index, overrides, releases }) =>
        (overrides === "prod" || overrides === member) &&
        releases[member] === release &&
        release.number < index,
    );
    return hasCommit && this.#onCall.rollbacksOf(member, 0).length > 0;
  }

  /** A rollback's rollout may go on after the rollback has ended, until another one replaces it. */
  #isRollbackTarget(member: Member, release: Release): boolean {
    return this.#onCall
      .rollbacksOf(member, (this.#advancedAtMs.get(member) ?? 0) - GRACE_MS)
      .some(({ to }) => to.releases[member] === release);
  }

  #checkGate(member: Member, before: JsonObject | undefined, after: JsonObject): void {
    const { objects } = this.#world.cluster;
    const otherMember = member === "api" ? "db" : "api";
    const other = objects.get(keyOfObject(otherMember, "main"));
    const otherVersions = [majorVersionOf(other, "spec"), majorVersionOf(other, "status")];
    const [from = 0, to = 0] = [majorVersionOf(before, "spec"), majorVersionOf(after, "spec")];
    if (member === "api" && to > from && otherVersions.some((each = 0) => each < to)) {
      this.#world.report("Gate", `api is raised to v${to} before db runs it`);
    }
    if (member === "db" && to < from && otherVersions.some((each = 0) => each > to)) {
      this.#world.report("Gate", `db is lowered to v${to} before api`);
    }
  }

  #isKnown({ sinceMs }: Order): boolean {
    return sinceMs < this.#world.clock.now() - this.#delayMs - GRACE_MS;
  }
}

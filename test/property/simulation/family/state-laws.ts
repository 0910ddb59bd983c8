import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../src/core/model/object/live-object.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import {
  HOOK_KEY,
  isEdited,
  isRolledOut,
  keyOfObject,
  majorVersionOf,
  ownerOf,
  releaseNumberOf,
} from "./cluster.ts";
import {
  type FamilyCommit,
  isRelocated,
  isWorkload,
  MEMBERS,
  type Member,
  memberOf,
  type Release,
  scopeOf,
} from "./history.ts";
import type { FamilyOnCall, RollbackOrder } from "./on-call.ts";
import type { FamilyWorld, SimReplica, WorldObserver } from "./world.ts";
import type { WriteLaws } from "./write-laws.ts";

/** How long a wrong status may be shown, a due write may take, a stack may lack a leader, and a lost write may hold a gate. */
const LIMIT_MS = { status: 5_000, write: 15_000, leader: 30_000, lostWrite: 90_000 } as const;

/** A standby has no verdict of its own. It doubts the stored one after 8 s without a renewal, and looks each second. */
const SILENT_LEADER_MS = 10_000;

/** Checks for states that must not last, such as a wrong "in sync" or drift that nothing excuses. */
export class StateLaws implements WorldObserver {
  readonly #world: FamilyWorld;
  readonly #onCall: FamilyOnCall;
  readonly #writes: WriteLaws;
  /** Since when each fault has been seen in every sample. */
  #faults = new Map<string, number>();
  #earlierFaults = new Map<string, number>();
  #wasStateRestored = false;
  readonly #restoredMembers = new Set<Member>();

  constructor(world: FamilyWorld, onCall: FamilyOnCall, writes: WriteLaws) {
    this.#world = world;
    this.#onCall = onCall;
    this.#writes = writes;
  }

  /** Whether a fault has been seen that has not reached its limit or been repaired yet. */
  get isSuspicious(): boolean {
    return this.#faults.size > 0;
  }

  /** A leader may come and freeze between two samples. */
  onAgentWrite(): void {
    for (const key of this.#faults.keys()) if (key.startsWith("Leader")) this.#faults.delete(key);
  }

  onReplicaEnded(): void {
    this.forgetFaults();
  }

  /** Gives the agent the full time again, as a restart requires. */
  forgetFaults(): void {
    this.#faults.clear();
  }

  onStateRestored(): void {
    this.#wasStateRestored = true;
    this.forgetFaults();
  }

  onObjectsRestored(member: Member): void {
    this.#restoredMembers.add(member);
    this.forgetFaults();
  }

  sample(): void {
    const { cluster, serving } = this.#world;
    [this.#earlierFaults, this.#faults] = [this.#faults, new Map()];
    // Nothing can be asked of an agent whose only replica is frozen.
    if (serving.length === 0) return;
    for (const replica of serving) this.#checkPage(replica);
    const states = cluster.states();
    for (const [name, state] of states) {
      const leader = this.#world.leaderOf(name);
      if (leader && isStoredInSync(state) && !this.#isIdleStart) {
        this.#checkInSync(name, "the stored status", leader);
      }
    }
    const names = serving.flatMap((each) => each.names());
    const leaderless = names.find((name) => this.#world.leaderOf(name) === undefined);
    if (leaderless !== undefined) {
      return this.#suspect("Leader", `${leaderless} has none`, LIMIT_MS.leader);
    }
    for (const member of MEMBERS) {
      if (this.#onCall.suspensionsOf(member).length > 0) continue;
      this.#checkDrift(member);
      this.#checkProgress(member);
    }
  }

  #checkPage(replica: SimReplica): void {
    const statuses = replica.statuses();
    const page = `the page of ${replica.id}`;
    for (const { name, inSync } of statuses) {
      if (inSync) this.#checkInSync(name, page, replica);
    }
    this.#checkOutageIsShown(statuses.find(({ name }) => name === "prod"));
    if (this.#world.slowFile !== undefined) return;
    for (const member of MEMBERS) {
      const hasRun = this.#writes.applied.has(keyOfObject(member, "main"));
      if (hasRun && !statuses.some(({ name }) => memberOf(name) === member)) {
        this.#suspect("Listed", `${member} is not on ${page}`, LIMIT_MS.status);
      }
    }
  }

  /**
   * Why the member's objects are not those of the commit, rolled out.
   * @param stack If set, the orphans of the member's other names do not count.
   */
  findDifference(member: Member, { releases }: FamilyCommit, stack?: string): string | undefined {
    const { number, hasExtra, quality } = releases[member];
    for (const name of ["main", "extra"] as const) {
      const key = keyOfObject(member, name);
      const live = this.#world.cluster.objects.get(key);
      const isInGit = name === "main" ? quality !== "removed" : hasExtra;
      if (!isInGit && stack !== undefined && ownerOf(live) !== stack) continue;
      if (releaseNumberOf(live) !== (isInGit ? number : undefined)) {
        return `${key} differs from Git`;
      }
      if (live !== undefined && isEdited(live)) return `${key} is edited`;
      if (live !== undefined && !isRolledOut(live)) return `${key} is not rolled out`;
    }
    return undefined;
  }

  #checkInSync(name: string, where: string, replica: SimReplica): void {
    const { fetched, failingSinceMs } = this.#world.git;
    const member = memberOf(name);
    if (member === undefined || fetched === undefined) return;
    if (member !== "prod" && this.#awaitsParentRender(member, name)) return;
    const leader = this.#world.leaderOf(name);
    const claim = `${where} says that ${name} is in sync${leader ? "" : " without a leader"}`;
    const limitMs = leader ? LIMIT_MS.status : SILENT_LEADER_MS;
    // A child that runs may stay in sync with the last commit that its parent has fetched.
    if (failingSinceMs !== undefined && (member === "prod" || !(leader ?? replica).hasReadGit())) {
      this.#suspect("In sync without Git", claim, limitMs);
    }
    for (const each of scopeOf(member)) {
      const isRolledBack = this.#onCall.rollbacksOf(each).some(({ kind }) => kind !== "requested");
      const cause = isRolledBack
        ? `${each} is rolled back`
        : this.findDifference(each, fetched, member === "prod" ? undefined : name);
      if (cause !== undefined) this.#suspect("In sync", `${claim}, but ${cause}`, limitMs);
    }
  }

  /** A new leader without a change from Git or a user's order leaves the stored status until its first pass. */
  get #isIdleStart(): boolean {
    const { git, isStartDelayed } = this.#world;
    return (
      isStartDelayed &&
      MEMBERS.every(
        (member) =>
          this.#onCall.rollbacksOf(member).length === 0 &&
          this.#writes.applied.get(keyOfObject(member, "main")) === git.tip.releases[member].number,
      )
    );
  }

  /** Until the parent has rendered and compared a commit, a child cannot know that it is changed. */
  #awaitsParentRender(member: Member, name: string): boolean {
    const { git, isSlowRenderHeld, isWindowOpen, slowFile } = this.#world;
    if (slowFile === undefined) return false;
    return !(
      slowFile.startsWith(`${member}/`) &&
      isWindowOpen &&
      !isSlowRenderHeld &&
      name === git.fetched?.names[member]
    );
  }

  #checkOutageIsShown(parent: StackStatus | undefined): void {
    const { git, slowFile } = this.#world;
    if (parent === undefined || git.failingSinceMs === undefined || slowFile !== undefined) return;
    if (this.#world.leaderOf("prod") === undefined) return;
    const { group } = assess(parent);
    if (group === "failing") return;
    this.#suspect("Outage", `prod is shown as ${group}, not as failing`, LIMIT_MS.status);
  }

  #checkDrift(member: Member): void {
    const { cluster, git } = this.#world;
    const key = keyOfObject(member, "main");
    const live = cluster.objects.get(key);
    // The gate between `api` and `db` may hold a create.
    const isMissing = this.#writes.applied.has(key) && (member === "prod" || member === "web");
    if (live === undefined ? !isMissing : !isEdited(live)) return;
    if (this.#isRemoved(member) || (member === "web" && this.#isPausedByHook(live))) return;
    if (git.isDown && (this.#awaitsDroppedRevision(member) || this.#isHalfRenamed(member, live))) {
      return;
    }
    if (this.#isHeldByRestore(member, live)) return;
    const law = git.failingSinceMs === undefined ? "Drift" : "Drift without Git";
    this.#suspect(law, `${key} is not ${live ? "reverted" : "recreated"}`, LIMIT_MS.write);
  }

  /** Checks that a member gets the release that is due, unless the gate may hold it. */
  #checkProgress(member: Member): void {
    const [law, commit] = this.#findDueCommit(member) ?? [];
    const release = commit?.releases[member];
    if (law === undefined || release === undefined || release.quality === "invalid") return;
    const key = keyOfObject(member, "main");
    const isDone =
      release.quality === "removed"
        ? !this.#world.cluster.objects.has(key)
        : this.#writes.applied.get(key) === release.number;
    if (isDone || this.#isHeldAsStale(member)) return;
    if (this.#lacksManifest(member, this.#world.cluster.objects.get(key))) return;
    if (this.#mayGateHold(member, release) || this.#awaitsLostWrite(member)) return;
    this.#suspect(law, `${member} does not get r${release.number}`, LIMIT_MS.write);
  }

  /** Whether the other end of the gate has announced a write, which a killed process may have sent. */
  #awaitsLostWrite(member: Member): boolean {
    const { clock, cluster, killedAtMs } = this.#world;
    if (!isWorkload(member) || clock.now() - killedAtMs > LIMIT_MS.lostWrite) return false;
    return [...cluster.states()].some(
      ([name, state]) => memberOf(name) !== member && textAt(state, "data", "announced"),
    );
  }

  #mayGateHold(member: Member, { quality, version }: Release): boolean {
    const { cluster, git } = this.#world;
    if (member === "db") return this.#mayApiHoldDb(version);
    // The objects of a removed child may be moving to a stack that cannot be read.
    if (quality === "removed") {
      return git.isDown || MEMBERS.some((each) => git.tip.releases[each].quality === "invalid");
    }
    if (member !== "api") return false;
    const live = cluster.objects.get(keyOfObject("api", "main"));
    const isDowngrade = version < (majorVersionOf(live, "spec") ?? 0);
    const isDbDone =
      !git.isDown &&
      this.#onCall.rollbacksOf("db").length === 0 &&
      !this.#awaitsValidParent("db", git.tip) &&
      this.findDifference("db", git.tip) === undefined;
    return !isDowngrade && !isDbDone;
  }

  /** Until `api` is rolled out, its highest version is unknown, which holds any downgrade. */
  #mayApiHoldDb(version: number): boolean {
    const { objects } = this.#world.cluster;
    const api = objects.get(keyOfObject("api", "main"));
    const versions = [majorVersionOf(api, "spec"), majorVersionOf(api, "status")];
    if (api !== undefined && !isRolledOut(api)) {
      versions.push(majorVersionOf(objects.get(keyOfObject("db", "main")), "spec"));
    }
    return versions.some((each = 0) => each > version);
  }

  /** The commit that a member must move to now, with the name of the law that says so. */
  #findDueCommit(member: Member): readonly [string, FamilyCommit] | undefined {
    const { cluster, git, isWindowOpen } = this.#world;
    const { fetched, failingSinceMs } = git;
    const [rollback, other] = this.#onCall.rollbacksOf(member);
    if (other !== undefined || fetched === undefined) return undefined;
    if (rollback !== undefined) return this.#findDueRollback(member, rollback);
    const isReadable = failingSinceMs === undefined && !git.isDown;
    const isDeclared =
      cluster.states().has(fetched.names[member]) && fetched.releases[member].quality !== "removed";
    // A trailer counts only for the commit's first rollout, and so not after a rollback. It cannot
    // release a child whose declaration or removal is still held.
    const isOverridden =
      (fetched.overrides === "prod" || (fetched.overrides === member && isDeclared)) &&
      this.#onCall.rollbacksOf(member, 0).length === 0;
    const mayBegin = (isWindowOpen || isOverridden) && !this.#awaitsValidParent(member, fetched);
    return isReadable && mayBegin ? ["Progress", fetched] : undefined;
  }

  /** An invalid parent removes no child, so a renamed one cannot take over its objects either. */
  #awaitsValidParent(member: Member, { names, releases }: FamilyCommit): boolean {
    const owner = ownerOf(this.#world.cluster.objects.get(keyOfObject(member, "main")));
    const isRenamed = owner !== undefined && owner !== names[member];
    const needsParent = member === "prod" || isRenamed || releases[member].quality === "removed";
    return needsParent && releases.prod.quality === "invalid";
  }

  #findDueRollback(
    member: Member,
    order: RollbackOrder,
  ): readonly [string, FamilyCommit] | undefined {
    const { git, settings } = this.#world;
    // A removal ends the child's own rollback, and deletes its revisions.
    const wasRemoved = git.commits
      .slice(order.to.index)
      .some(({ releases }) => releases[member].quality === "removed");
    if (wasRemoved && (git.isDown || order.kind !== "requested")) return undefined;
    if (!git.isDown) return ["Rollback", order.to];
    if (order.kind === "requested" && isRelocated(member, order.to, order.from)) return undefined;
    return order.stepsBack <= settings.revisions ? ["Rollback without Git", order.to] : undefined;
  }

  /** Whether the hook of a release that is still held may have made the edit, and the page says so. */
  #isPausedByHook(live: JsonObject | undefined): boolean {
    const hook = this.#world.cluster.objects.get(HOOK_KEY);
    return (
      hook !== undefined &&
      annotationOf(hook, "release") !== String(releaseNumberOf(live)) &&
      this.#statusesOf("web").some(({ objects }) =>
        JSON.stringify(objects).includes("a pre-hook may have edited"),
      )
    );
  }

  #isHeldByRestore(member: Member, live: JsonObject | undefined): boolean {
    return (live === undefined && this.#isHeldAsStale(member)) || this.#lacksManifest(member, live);
  }

  /** Whether a restored state holds the member while the tip cannot be applied, and the page says so. */
  #isHeldAsStale(member: Member): boolean {
    if (!this.#wasStateRestored) return false;
    const [law, commit] = this.#findDueCommit(member) ?? [];
    const isTipDue =
      law === "Progress" &&
      commit?.releases[member].quality !== "invalid" &&
      this.#findDueCommit("prod")?.[0] === "Progress";
    return (
      !isTipDue &&
      this.#statusesOf(member).some(({ objects, orphans }) =>
        JSON.stringify([objects, orphans]).includes("only the newest commit may be applied"),
      )
    );
  }

  /** Whether a restore has left an object whose manifest only Git has, and Git is down. */
  #lacksManifest(member: Member, live: JsonObject | undefined): boolean {
    const { cluster, git } = this.#world;
    const wasRestored = this.#wasStateRestored || this.#restoredMembers.has(member);
    if (!git.isDown || !wasRestored) return false;
    if (live === undefined) {
      const number = this.#writes.applied.get(keyOfObject(member, "main"));
      return !this.#statusesOf(member)
        .flatMap(({ name }) => cluster.storedCommitsOf(name))
        .some((id) => git.find(id)?.releases[member].number === number);
    }
    const commit = annotationOf(live, "lockstep.dev/revision") ?? "";
    return !cluster.storedCommitsOf(ownerOf(live) ?? "").includes(commit);
  }

  /** The objects of a removed child are orphans, which have no drift. */
  #isRemoved(member: Member): boolean {
    return (
      this.#world.git.commits.some(({ releases }) => releases[member].quality === "removed") &&
      this.#statusesOf(member).every(({ removed }) => removed)
    );
  }

  /** Whether the object still belongs to a former name, whose removal the page shows. */
  #isHalfRenamed(member: Member, live: JsonObject | undefined): boolean {
    const owner = ownerOf(live);
    const statuses = this.#statusesOf(member);
    return (
      statuses.some(({ name, removed }) => removed && name === owner) &&
      statuses.some(({ name, removed }) => !removed && name !== owner)
    );
  }

  #statusesOf(member: Member): readonly StackStatus[] {
    return this.#world.serving
      .flatMap((each) => each.statuses())
      .filter(({ name }) => memberOf(name) === member);
  }

  /** Whether a rollback to a revision that need not be stored has stopped the member, and the page says so. */
  #awaitsDroppedRevision(member: Member): boolean {
    const { settings } = this.#world;
    const orders = this.#onCall.rollbacksOf(member);
    return (
      orders.some(({ stepsBack }) => stepsBack > settings.revisions) &&
      this.#statusesOf(member).some(({ notEnforcing }) => notEnforcing)
    );
  }

  #suspect(law: string, text: string, limitMs: number): void {
    const nowMs = this.#world.clock.now();
    const sinceMs = this.#earlierFaults.get(law + text) ?? nowMs;
    if (nowMs - sinceMs > limitMs) this.#world.report(law, text);
    this.#faults.set(law + text, sinceMs);
  }
}

export function isStoredInSync(state: JsonObject): boolean {
  return textAt(state, "data", "status.json")?.includes('"inSync":true') === true;
}

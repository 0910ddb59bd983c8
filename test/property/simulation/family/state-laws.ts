import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import type { StackStatus } from "../../../../src/core/report/documents/status-document.ts";
import { assess } from "../../../../src/core/report/verdict/assessment.ts";
import { isEdited, isRolledOut, keyOfObject, majorVersionOf, releaseNumberOf } from "./cluster.ts";
import {
  type FamilyCommit,
  MEMBERS,
  type Member,
  memberOf,
  type Release,
  scopeOf,
} from "./history.ts";
import type { FamilyOnCall } from "./on-call.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";
import type { WriteLaws } from "./write-laws.ts";

/** How long a wrong status may be shown, and how long a due write may take. */
const LIMIT_MS = { status: 5_000, write: 15_000 } as const;

/** Checks for states that must not last, such as a wrong "in sync" or drift that nothing excuses. */
export class StateLaws implements WorldObserver {
  readonly #world: FamilyWorld;
  readonly #onCall: FamilyOnCall;
  readonly #writes: WriteLaws;
  /** Since when each fault has been seen in every sample. */
  #faults = new Map<string, number>();
  #earlierFaults = new Map<string, number>();

  constructor(world: FamilyWorld, onCall: FamilyOnCall, writes: WriteLaws) {
    this.#world = world;
    this.#onCall = onCall;
    this.#writes = writes;
  }

  /** Whether a fault has been seen that has not reached its limit or been repaired yet. */
  get isSuspicious(): boolean {
    return this.#faults.size > 0;
  }

  /** Gives the agent the full time again, as a restart requires. */
  forgetFaults(): void {
    this.#faults.clear();
  }

  sample(): void {
    const { agent, cluster, slowFile } = this.#world;
    [this.#earlierFaults, this.#faults] = [this.#faults, new Map()];
    const statuses = agent.statuses();
    for (const { name, inSync } of statuses) {
      if (inSync) this.#checkInSync(name, "the page");
    }
    this.#checkOutageIsShown(statuses.find(({ name }) => name === "prod"));
    for (const [name, state] of cluster.states()) {
      if (isStoredInSync(state) && !this.#isIdleStart) this.#checkInSync(name, "the stored status");
    }
    for (const member of MEMBERS) {
      const hasRun = this.#writes.applied.has(keyOfObject(member, "main"));
      if (
        hasRun &&
        slowFile === undefined &&
        !statuses.some(({ name }) => memberOf(name) === member)
      ) {
        this.#suspect("Listed", `${member} is not on the page`, LIMIT_MS.status);
      }
      if (this.#onCall.suspensionsOf(member).length > 0) continue;
      this.#checkDrift(member);
      this.#checkProgress(member);
    }
  }

  /**
   * Why the member's objects are not those of the commit, rolled out.
   * @param stack If set, the orphans of the member's other names do not count.
   */
  findDifference(member: Member, { releases }: FamilyCommit, stack?: string): string | undefined {
    const { number, hasExtra } = releases[member];
    for (const name of ["main", "extra"] as const) {
      const key = keyOfObject(member, name);
      const live = this.#world.cluster.objects.get(key);
      const isInGit = name === "main" || hasExtra;
      if (!isInGit && stack !== undefined && ownerOf(live) !== stack) continue;
      if (releaseNumberOf(live) !== (isInGit ? number : undefined)) {
        return `${key} differs from Git`;
      }
      if (live !== undefined && isEdited(live)) return `${key} is edited`;
      if (live !== undefined && !isRolledOut(live)) return `${key} is not rolled out`;
    }
    return undefined;
  }

  #checkInSync(name: string, where: string): void {
    const { fetched, failingSinceMs } = this.#world.git;
    const member = memberOf(name);
    if (member === undefined || fetched === undefined) return;
    if (member !== "prod" && this.#awaitsParentRender(member, name)) return;
    const claim = `${where} says that ${name} is in sync`;
    // A child that runs may stay in sync with the last commit that its parent has fetched.
    if (failingSinceMs !== undefined && (member === "prod" || this.#world.isStartedWithoutGit)) {
      this.#suspect("In sync without Git", claim, LIMIT_MS.status);
    }
    for (const each of scopeOf(member)) {
      const isRolledBack = this.#onCall.rollbacksOf(each).some((order) => order.member === each);
      const cause = isRolledBack
        ? `${each} is rolled back`
        : this.findDifference(each, fetched, member === "prod" ? undefined : name);
      if (cause !== undefined) this.#suspect("In sync", `${claim}, but ${cause}`, LIMIT_MS.status);
    }
  }

  /** A restart without a change from Git or a user's order leaves the stored status until its first pass. */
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
    const { git, isWindowOpen, slowFile } = this.#world;
    if (slowFile === undefined) return false;
    return !(
      slowFile.startsWith(`${member}/`) &&
      isWindowOpen &&
      name === git.fetched?.names[member]
    );
  }

  #checkOutageIsShown(parent: StackStatus | undefined): void {
    const { git, slowFile } = this.#world;
    if (parent === undefined || git.failingSinceMs === undefined || slowFile !== undefined) return;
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
    if (git.isDown && this.#awaitsDroppedRevision(member)) return;
    if (this.#awaitsTakeOver(member, live)) return;
    const law = git.failingSinceMs === undefined ? "Drift" : "Drift without Git";
    this.#suspect(law, `${key} is not ${live ? "reverted" : "recreated"}`, LIMIT_MS.write);
  }

  /** Checks that a member gets the release that is due, unless the gate may hold it. */
  #checkProgress(member: Member): void {
    const [law, commit] = this.#findDueCommit(member) ?? [];
    const release = commit?.releases[member];
    if (law === undefined || release === undefined || release.quality === "invalid") return;
    if (this.#writes.applied.get(keyOfObject(member, "main")) === release.number) return;
    if (this.#mayGateHold(member, release)) return;
    this.#suspect(law, `${member} does not get r${release.number}`, LIMIT_MS.write);
  }

  #mayGateHold(member: Member, { version }: Release): boolean {
    const { cluster, git } = this.#world;
    if (member === "db") return this.#mayApiHoldDb(version);
    if (member !== "api") return false;
    const live = cluster.objects.get(keyOfObject("api", "main"));
    const isDowngrade = version < (majorVersionOf(live, "spec") ?? 0);
    const isDbDone =
      !git.isDown &&
      this.#onCall.rollbacksOf("db").length === 0 &&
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
    const { cluster, git, isWindowOpen, settings } = this.#world;
    const { fetched, failingSinceMs } = git;
    const [rollback, other] = this.#onCall.rollbacksOf(member);
    if (other !== undefined || fetched === undefined) return undefined;
    if (rollback !== undefined) {
      if (!git.isDown) return ["Rollback", rollback.to];
      const isStored = rollback.stepsBack <= settings.revisions;
      return isStored ? ["Rollback without Git", rollback.to] : undefined;
    }
    const isReadable = failingSinceMs === undefined && !git.isDown;
    // A trailer counts only for the commit's first rollout, and so not after a rollback. It cannot
    // release a child whose declaration is still held.
    const isOverridden =
      (fetched.overrides === "prod" ||
        (fetched.overrides === member && cluster.states().has(fetched.names[member]))) &&
      this.#onCall.rollbacksOf(member, 0).length === 0;
    const mayBegin = (isWindowOpen || isOverridden) && fetched.releases.prod.quality !== "invalid";
    return isReadable && mayBegin ? ["Progress", fetched] : undefined;
  }

  /** Whether the object still belongs to a former name, and the tip or a gate holds its move. */
  #awaitsTakeOver(member: Member, live: JsonObject | undefined): boolean {
    const { agent, git } = this.#world;
    const { releases } = git.tip;
    const isHeld =
      git.isDown ||
      releases.prod.quality === "invalid" ||
      this.#mayGateHold(member, releases[member]);
    return (
      isHeld && agent.statuses().some(({ name, removed }) => name === ownerOf(live) && removed)
    );
  }

  /** Whether a rollback to a revision that need not be stored has stopped the member, and the page says so. */
  #awaitsDroppedRevision(member: Member): boolean {
    const { agent, settings } = this.#world;
    const orders = this.#onCall.rollbacksOf(member);
    return (
      orders.some(({ stepsBack }) => stepsBack > settings.revisions) &&
      agent.statuses().some(({ name, notEnforcing }) => memberOf(name) === member && notEnforcing)
    );
  }

  #suspect(law: string, text: string, limitMs: number): void {
    const nowMs = this.#world.clock.now();
    const sinceMs = this.#earlierFaults.get(law + text) ?? nowMs;
    if (nowMs - sinceMs > limitMs) this.#world.report(law, text);
    this.#faults.set(law + text, sinceMs);
  }
}

function ownerOf(live: JsonObject | undefined): string | undefined {
  return live && labelOf(live, "lockstep.dev/stack");
}

export function isStoredInSync(state: JsonObject): boolean {
  return textAt(state, "data", "status.json")?.includes('"inSync":true') === true;
}

import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { annotationOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { StoredRollback } from "../../../../src/core/state/holds/stored-rollback.ts";
import type { RolloutRecord } from "../../../../src/core/state/status/rollout-record.ts";
import type { Commit } from "../commit.ts";
import { configText, readSpec, revisionText } from "../desired-spec.ts";
import type { SimEnvironment } from "../environment.ts";
import type { SimAgent } from "../sim-agent.ts";
import type { SimClock } from "../sim-clock.ts";
import type { SimObject } from "../sim-object.ts";
import { listNewPods } from "./cause.ts";
import { mayBegin, type Policy } from "./policy.ts";
import { readRecords, readRollback, STATE_KEY } from "./stored-state.ts";

/**
 * The situation when the agent began a request. Checks use this rather than the present, because a
 * killed agent's request may be served much later.
 */
interface RequestContext {
  readonly atMs: number;
  /**
   * The target commit of each rollback that was stored at some time since the agent last read its
   * state ConfigMap. The agent may act on any of them. An `undefined` item means "no rollback".
   */
  readonly rollbackTargets: readonly (string | undefined)[];
  /** The `Commit.content` of the latest rollout that had begun, which may continue in a closed window. */
  readonly startedRolloutContent: string | undefined;
}

/** The late write of a killed agent may have used the same number for another commit. */
function isSameRollout(a: RolloutRecord, b: RolloutRecord | undefined): boolean {
  return a.number === b?.number && a.commit === b.commit;
}

interface Hotfix {
  readonly uid: string;
  readonly config: string;
  readonly untilMs: number;
}

/**
 * Checks the agent's writes against the rules of windows, rollbacks and hot-fixes, independently of
 * the product code that implements those rules.
 */
export class IncidentChecker {
  /** The latest hot-fix of each object that has ever had one. */
  readonly hotfixes = new Map<SimObject, Hotfix>();
  /** True while the scenario injects no faults and no other edits. */
  isFaultFree = false;
  readonly #environment: SimEnvironment;
  readonly #policy: Policy;
  readonly #clock: SimClock;
  readonly #violations: string[];
  readonly #contextsByRequest = new Map<string, RequestContext>();
  readonly #automaticallyRolledBackCommits = new Set<string>();
  #rollbackTargets: RequestContext["rollbackTargets"] = [];
  #startedRolloutContent: string | undefined;
  #tipAtRollback: Commit | undefined;

  constructor(
    environment: SimEnvironment,
    parts: { readonly policy: Policy; readonly clock: SimClock; readonly violations: string[] },
  ) {
    this.#environment = environment;
    this.#policy = parts.policy;
    this.#clock = parts.clock;
    this.#violations = parts.violations;
  }

  /**
   * Records that a user has requested or ended a rollback. The running pass may not have seen the
   * request, so the earlier rollback targets stay acceptable.
   */
  onRollbackRequest(rollback: StoredRollback | undefined): void {
    this.#tipAtRollback = this.#environment.commits.at(-1);
    this.#rollbackTargets = [...this.#rollbackTargets, rollback?.to];
  }

  /**
   * Records that the agent has the current state ConfigMap, so only the stored rollback is
   * acceptable.
   */
  onStateSeen(): void {
    this.#rollbackTargets = [readRollback(this.#environment.server)?.to];
  }

  /** Records the situation in which the agent begins a write of the object `key`. */
  onBegin(key: string, { name }: SimAgent): void {
    this.#contextsByRequest.set(`${name} ${key}`, {
      atMs: this.#clock.now(),
      rollbackTargets: this.#rollbackTargets,
      startedRolloutContent: this.#startedRolloutContent,
    });
  }

  /**
   * Whether the agent may be writing under the rules of a rollback. Those rules still apply after the
   * rollback ends, until another rollout begins.
   */
  isRollback(key: string, agent: SimAgent): boolean {
    const [newestRollout] = readRecords(this.#environment.server);
    return (
      this.#contextOf(key, agent).rollbackTargets.includes(agent.commit?.revision ?? "") ||
      (newestRollout?.trigger === "rollback" && newestRollout.commit === agent.commit?.revision)
    );
  }

  /**
   * Sends a write of the state ConfigMap, and checks any rollback or rollout that it begins or ends.
   */
  monitorStateWrite(send: () => JsonObject, agent: SimAgent): JsonObject {
    const { server } = this.#environment;
    const [rollbackBefore, [previousRollout]] = [readRollback(server), readRecords(server)];
    const result = send();
    const [rollbackAfter, [newestRollout]] = [readRollback(server), readRecords(server)];
    // A running agent learns the current state from the response. The late write of a killed agent
    // resets the acceptable rollback targets only if it changes the rollback.
    if (!agent.port.isDead || rollbackBefore?.to !== rollbackAfter?.to) this.onStateSeen();
    if (rollbackBefore !== undefined && rollbackAfter === undefined) {
      this.#checkRollbackEnd(rollbackBefore, agent);
    }
    if (rollbackAfter?.automatic === true && rollbackAfter.since !== rollbackBefore?.since) {
      this.#checkAutomaticRollback(rollbackAfter, agent);
    }
    if (newestRollout !== undefined && !isSameRollout(newestRollout, previousRollout)) {
      this.#onRolloutRecorded(newestRollout, agent);
    }
    return result;
  }

  /** A rollout has begun once it is recorded, because the agent may be killed before its first write. */
  #onRolloutRecorded(record: RolloutRecord, agent: SimAgent): void {
    this.#environment.trace(() => `  records ${record.commit.slice(0, 6)} as ${record.outcome}`);
    const commit = this.#findCommit(record.commit);
    const needsNoWrite = record.outcome === "succeeded";
    if (needsNoWrite || this.#mayApply(commit, this.#contextOf(STATE_KEY, agent))) {
      this.#startedRolloutContent = commit?.content;
    }
  }

  /**
   * Checks that the agent's commit may be applied now. Called for each delete, and for each write
   * that differs from the object's last apply.
   */
  checkChange(key: string, agent: SimAgent): void {
    const context = this.#contextOf(key, agent);
    const subject = `${key}: ${agent.commit?.revision.slice(0, 6) ?? ""}`;
    if (this.#mayApply(agent.commit, context)) return;
    const mayHaveNoRollback = context.rollbackTargets.includes(undefined);
    this.#violations.push(
      `${subject} is applied ${mayHaveNoRollback ? "in a closed window" : "during a rollback"}`,
    );
  }

  /** Checks that a delete is allowed now, spares hot-fixes, and removes no data in a rollback. */
  checkDelete(key: string, object: SimObject, before: JsonObject, agent: SimAgent): void {
    this.checkChange(key, agent);
    if (this.#findActiveHotfix(object, before, this.#contextOf(key, agent)) !== undefined) {
      this.#violations.push(`${key} is deleted during its hot-fix`);
    }
    if (
      object.identity.kind === "Elasticsearch" &&
      !this.#contextOf(key, agent).rollbackTargets.includes(undefined)
    ) {
      this.#violations.push(`${key} holds data, and is deleted by a rollback`);
    }
  }

  /**
   * Checks that a healthy target is rolled back only after its dependents. To avoid false alarms, it
   * runs only without faults, and only for a dependent that no other edge can hold.
   */
  checkRollbackOrder(key: string, target: SimObject, agent: SimAgent): void {
    if (!this.isFaultFree || !this.isRollback(key, agent)) return;
    const { commits, server } = this.#environment;
    for (const { identity, live } of server.objects) {
      const spec = agent.commit?.specs[identity.index];
      if (live === undefined || spec === undefined) continue;
      const dependsOnlyOnTarget =
        spec.edges.length === 1 &&
        spec.edges.every(
          (edge) => edge.target === target.identity.index && edge.gate === "rolled-out",
        );
      const hasNoGatedDependents = commits
        .flatMap(({ specs }) => specs.flatMap((each) => each?.edges ?? []))
        .every((edge) => edge.target !== identity.index || edge.gate === "exists");
      if (
        dependsOnlyOnTarget &&
        hasNoGatedDependents &&
        readSpec(live).revision !== revisionText(spec)
      ) {
        this.#violations.push(`${key} is rolled back before its dependent o${identity.index}`);
      }
    }
  }

  /**
   * Checks that a write keeps a hot-fixed edit until the hot-fix expires, unless Git changes the same
   * field.
   */
  checkHotfixKept(key: string, object: SimObject, before: JsonObject, agent: SimAgent): void {
    const hotfix = this.#findActiveHotfix(object, before, this.#contextOf(key, agent));
    if (hotfix === undefined || hasConfig(object.live, hotfix.config)) return;
    const [appliedSpec, desiredSpec] = [
      this.#findCommit(annotationOf(before, CONTROL_KEYS.revision)),
      agent.commit,
    ].map((commit) => commit?.specs[object.identity.index]);
    if (appliedSpec && desiredSpec && configText(appliedSpec) !== configText(desiredSpec)) return;
    this.#violations.push(`${key}: its hot-fix is reverted early`);
  }

  #findActiveHotfix(
    object: SimObject,
    live: JsonObject,
    { atMs }: RequestContext,
  ): Hotfix | undefined {
    const hotfix = this.hotfixes.get(object);
    const isEditLive = hotfix?.uid === uidOf(live) && hasConfig(live, hotfix.config);
    return isEditLive && atMs < hotfix.untilMs ? hotfix : undefined;
  }

  #mayApply(
    commit: Commit | undefined,
    { atMs, rollbackTargets, startedRolloutContent }: RequestContext,
  ): boolean {
    if (commit === undefined) return false;
    if (rollbackTargets.includes(commit.revision)) return true;
    if (!rollbackTargets.includes(undefined)) return false;
    return commit.content === startedRolloutContent || mayBegin(this.#policy, commit.message, atMs);
  }

  #checkRollbackEnd({ from, to }: StoredRollback, { tip }: SimAgent): void {
    const { commits, trace } = this.#environment;
    trace(() => "  the rollback ends");
    if (tip?.content === this.#findCommit(to)?.content) return;
    const undone = listNewPods(this.#findCommit(to), this.#findCommit(from));
    const changed = listNewPods(this.#findCommit(from), tip);
    if (undone.length > 0 && !undone.some((id) => changed.includes(id))) {
      this.#violations.push(
        "a rollback ends although Git has changed none of the pods that it took back",
      );
    }
    const commitsSinceRollback = commits.slice(
      commits.findIndex((each) => each === this.#tipAtRollback),
    );
    if (commitsSinceRollback.every(({ content }) => content === this.#tipAtRollback?.content)) {
      this.#violations.push("a rollback ends although no commit has changed the stack");
    }
  }

  #checkAutomaticRollback({ from, to }: StoredRollback, agent: SimAgent): void {
    this.#environment.trace(() => `  rolls back from ${from.slice(0, 6)} to ${to.slice(0, 6)}`);
    this.#tipAtRollback = agent.tip;
    if (!this.#policy.rollsBack || this.#automaticallyRolledBackCommits.has(from)) {
      this.#violations.push(`an automatic rollback from ${from.slice(0, 6)} is not wanted`);
    }
    this.#automaticallyRolledBackCommits.add(from);
  }

  #findCommit(revision: string | undefined): Commit | undefined {
    return this.#environment.commits.find((each) => each.revision === revision);
  }

  #contextOf(key: string, { name }: SimAgent): RequestContext {
    const context = this.#contextsByRequest.get(`${name} ${key}`);
    if (context === undefined) throw new Error(`${key}: a write without a beginning`);
    return context;
  }
}

function hasConfig(live: JsonObject | undefined, config: string): boolean {
  return live !== undefined && readSpec(live).revision.endsWith(` ${config}`);
}

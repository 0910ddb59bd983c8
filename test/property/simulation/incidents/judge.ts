import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { annotationOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { StoredRollback } from "../../../../src/core/plan/inventory/stored-rollback.ts";
import type { RolloutRecord } from "../../../../src/core/report/documents/rollout-record.ts";
import type { Commit } from "../commit.ts";
import { configText, readSpec, revisionText } from "../desired-spec.ts";
import type { SimEnvironment } from "../environment.ts";
import type { SimAgent } from "../sim-agent.ts";
import type { SimClock } from "../sim-clock.ts";
import type { SimObject } from "../sim-object.ts";
import { mayBegin, type Policy } from "./policy.ts";
import { readRecords, readRollback, STATE_KEY } from "./stored-state.ts";

/** What was true when the agent began a request. A killed agent's request may be served much later. */
interface Moment {
  readonly atMs: number;
  /** The commits of the rollbacks that were stored since it last saw its state. `undefined` stands for none. */
  readonly targets: readonly (string | undefined)[];
  /** The content of the rollout that had begun. */
  readonly begun: string | undefined;
}

interface Hotfix {
  readonly uid: string;
  readonly config: string;
  readonly untilMs: number;
}

/** Checks the agent's writes against windows, rollbacks and hot-fixes, without the code that decides them. */
export class IncidentJudge {
  /** The objects that have ever had a hot-fix, with the latest one. */
  readonly hotfixes = new Map<SimObject, Hotfix>();
  /** Set while there are no faults and no other edits. */
  isCalm = false;
  readonly #environment: SimEnvironment;
  readonly #policy: Policy;
  readonly #clock: SimClock;
  readonly #violations: string[];
  readonly #moments = new Map<string, Moment>();
  readonly #automaticOrigins = new Set<string>();
  #targets: Moment["targets"] = [];
  #begun: string | undefined;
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

  /** A user has requested a rollback, or ended one. The current pass need not notice. */
  onRequest(rollback: StoredRollback | undefined): void {
    this.#tipAtRollback = this.#environment.commits.at(-1);
    this.#targets = [...this.#targets, rollback?.to];
  }

  onStateSeen(): void {
    this.#targets = [readRollback(this.#environment.server)?.to];
  }

  onBegin(key: string, { name }: SimAgent): void {
    this.#moments.set(`${name} ${key}`, {
      atMs: this.#clock.now(),
      targets: this.#targets,
      begun: this.#begun,
    });
  }

  /** Whether the rules of a rollback may hold. They outlast it until another rollout begins. */
  isRollback(key: string, agent: SimAgent): boolean {
    const [newest] = readRecords(this.#environment.server);
    return (
      this.#momentOf(key, agent).targets.includes(agent.commit?.revision ?? "") ||
      (newest?.trigger === "rollback" && newest.commit === agent.commit?.revision)
    );
  }

  /** Sends a write of the state ConfigMap, and checks what it begins or ends. */
  monitorState(send: () => JsonObject, agent: SimAgent): JsonObject {
    const { server } = this.#environment;
    const [before, [previous]] = [readRollback(server), readRecords(server)];
    const result = send();
    const [after, [newest]] = [readRollback(server), readRecords(server)];
    if (!agent.port.isDead || before?.to !== after?.to) this.onStateSeen();
    if (before !== undefined && after === undefined) this.#checkEnd(before, agent);
    if (after?.automatic === true && after.since !== before?.since) {
      this.#checkAutomatic(after, agent);
    }
    if (newest !== undefined && newest.number !== previous?.number) this.#onRecord(newest, agent);
    return result;
  }

  /** A rollout has begun once it is recorded, because the agent may be killed before its first write. */
  #onRecord(record: RolloutRecord, agent: SimAgent): void {
    this.#environment.trace(() => `  records ${record.commit.slice(0, 6)} as ${record.outcome}`);
    const commit = this.#find(record.commit);
    const needsNoWrite = record.outcome === "succeeded";
    if (needsNoWrite || this.#mayApply(commit, this.#momentOf(STATE_KEY, agent))) {
      this.#begun = commit?.content;
    }
  }

  /** Checks a delete, or a write that differs from the last one. */
  checkChange(key: string, agent: SimAgent): void {
    const moment = this.#momentOf(key, agent);
    const name = `${key}: ${agent.commit?.revision.slice(0, 6) ?? ""}`;
    if (this.#mayApply(agent.commit, moment)) return;
    const isFree = moment.targets.includes(undefined);
    this.#violations.push(
      `${name} is applied ${isFree ? "in a closed window" : "during a rollback"}`,
    );
  }

  checkDelete(key: string, object: SimObject, before: JsonObject, agent: SimAgent): void {
    this.checkChange(key, agent);
    if (this.#findHotfix(object, before, this.#momentOf(key, agent)) !== undefined) {
      this.#violations.push(`${key} is deleted during its hot-fix`);
    }
    if (
      object.identity.kind === "Elasticsearch" &&
      !this.#momentOf(key, agent).targets.includes(undefined)
    ) {
      this.#violations.push(`${key} holds data, and is deleted by a rollback`);
    }
  }

  /** Without faults, a healthy target returns only after a dependent that nothing else can hold. */
  checkReturn(key: string, target: SimObject, agent: SimAgent): void {
    if (!this.isCalm || !this.isRollback(key, agent)) return;
    const { commits, server } = this.#environment;
    for (const { identity, live } of server.objects) {
      const spec = agent.commit?.specs[identity.index];
      if (live === undefined || spec === undefined) continue;
      const isWaitedFor =
        spec.edges.length === 1 &&
        spec.edges.every(
          (edge) => edge.target === target.identity.index && edge.gate === "rolled-out",
        );
      const isFree = commits
        .flatMap(({ specs }) => specs.flatMap((each) => each?.edges ?? []))
        .every((edge) => edge.target !== identity.index || edge.gate === "exists");
      if (isWaitedFor && isFree && readSpec(live).revision !== revisionText(spec)) {
        this.#violations.push(`${key} is rolled back before its dependent o${identity.index}`);
      }
    }
  }

  /** A hot-fixed edit stays until its end, unless Git changes the same field. */
  checkEdit(key: string, object: SimObject, before: JsonObject, agent: SimAgent): void {
    const hotfix = this.#findHotfix(object, before, this.#momentOf(key, agent));
    if (hotfix === undefined || hasConfig(object.live, hotfix.config)) return;
    const [applied, desired] = [
      this.#find(annotationOf(before, CONTROL_KEYS.revision)),
      agent.commit,
    ].map((commit) => commit?.specs[object.identity.index]);
    if (applied && desired && configText(applied) !== configText(desired)) return;
    this.#violations.push(`${key}: its hot-fix is reverted early`);
  }

  #findHotfix(object: SimObject, live: JsonObject, { atMs }: Moment): Hotfix | undefined {
    const hotfix = this.hotfixes.get(object);
    const isLive = hotfix?.uid === uidOf(live) && hasConfig(live, hotfix.config);
    return isLive && atMs < hotfix.untilMs ? hotfix : undefined;
  }

  #mayApply(commit: Commit | undefined, { atMs, targets, begun }: Moment): boolean {
    if (commit === undefined) return false;
    if (targets.includes(commit.revision)) return true;
    if (!targets.includes(undefined)) return false;
    return commit.content === begun || mayBegin(this.#policy, commit.message, atMs);
  }

  #checkEnd({ to }: StoredRollback, { tip }: SimAgent): void {
    const { commits, trace } = this.#environment;
    trace(() => "  the rollback ends");
    if (tip?.content === this.#find(to)?.content) return;
    const since = commits.slice(commits.findIndex((each) => each === this.#tipAtRollback));
    if (since.every(({ content }) => content === this.#tipAtRollback?.content)) {
      this.#violations.push("a rollback ends although no commit has changed the stack");
    }
  }

  #checkAutomatic({ from, to }: StoredRollback, agent: SimAgent): void {
    this.#environment.trace(() => `  rolls back from ${from.slice(0, 6)} to ${to.slice(0, 6)}`);
    this.#tipAtRollback = agent.tip;
    if (!this.#policy.rollsBack || this.#automaticOrigins.has(from)) {
      this.#violations.push(`an automatic rollback from ${from.slice(0, 6)} is not wanted`);
    }
    this.#automaticOrigins.add(from);
  }

  #find(revision: string | undefined): Commit | undefined {
    return this.#environment.commits.find((each) => each.revision === revision);
  }

  #momentOf(key: string, { name }: SimAgent): Moment {
    const moment = this.#moments.get(`${name} ${key}`);
    if (moment === undefined) throw new Error(`${key}: a write without a beginning`);
    return moment;
  }
}

function hasConfig(live: JsonObject | undefined, config: string): boolean {
  return live !== undefined && readSpec(live).revision.endsWith(` ${config}`);
}

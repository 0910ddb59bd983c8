import { formatTime } from "../../../../src/core/model/base/time.ts";
import { isJsonEqual } from "../../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { StoredRollback } from "../../../../src/core/state/holds/stored-rollback.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { type Commit, editConfig } from "../commit.ts";
import { isMember } from "../delete-check.ts";
import { readSpec, type SimEdge } from "../desired-spec.ts";
import {
  addCommit,
  matchesGit,
  pushCommit,
  randomObject,
  type SimEnvironment,
} from "../environment.ts";
import type { SimClock } from "../sim-clock.ts";
import type { SimObject } from "../sim-object.ts";
import { listNewPods } from "./cause.ts";
import type { IncidentChecker } from "./incident-checker.ts";
import type { Policy } from "./policy.ts";
import { readRecords, readRollback, writeRollback } from "./stored-state.ts";

interface OnCallOptions {
  readonly policy: Policy;
  readonly incidentChecker: IncidentChecker;
  readonly clock: SimClock;
  readonly violations: string[];
  /** Runs passes and operators for at most `rounds` rounds. Returns whether `isDone` became true. */
  readonly runUntil: (isDone: () => boolean, rounds?: number) => Promise<boolean>;
}

/** The user who rolls back, resumes and hot-fixes. */
export class OnCall {
  readonly #environment: SimEnvironment;
  readonly #options: OnCallOptions;
  #hotfixCount = 0;

  constructor(environment: SimEnvironment, options: OnCallOptions) {
    this.#environment = environment;
    this.#options = options;
  }

  actRandomly(): void {
    const roll = this.#environment.random.int(10);
    if (roll < 3) this.#rollBack();
    else if (roll < 5) this.#resume();
    else if (roll < 7) this.#commitUnrelatedChange();
    else this.#hotfix();
  }

  /** Resumes the stack if the tip lacks the fix that its rollback waits for. It would never get in sync. */
  resumeIfStuck(): void {
    const { commits, server } = this.#environment;
    // `seen` is the tip at the time when the leader first saw the rollback.
    const { awaitedFix, from, seen } = readRollback(server) ?? {};
    const { objects = [], anyField } = awaitedFix ?? {};
    const tip = commits.at(-1);
    function lacksFix(commit: Commit): boolean {
      if (objects.length === 0) return commit.content === tip?.content;
      if (!anyField) return !listNewPods(commit, tip).some((id) => objects.includes(id));
      const [a, b] = [commit, tip].map((each) =>
        each?.manifests.flatMap(({ id, body }) => (objects.includes(objectKey(id)) ? body : [])),
      );
      return isJsonEqual(a, b);
    }
    const rolledBack = commits.filter(({ revision }) => [from, seen?.commit].includes(revision));
    if (rolledBack.some(lacksFix)) this.#resume();
  }

  /**
   * Runs one rollback or hot-fix without faults, starting from a stack in sync. No fault can delay
   * the agent, so it also checks that the agent finishes.
   */
  async runFaultFreeIncident(): Promise<void> {
    const { incidentChecker } = this.#options;
    incidentChecker.isFaultFree = true;
    if (this.#environment.random.chance(0.7)) await this.#runRollbackIncident();
    else await this.#runHotfixIncident();
    incidentChecker.isFaultFree = false;
  }

  async #runRollbackIncident(): Promise<void> {
    const environment = this.#environment;
    const { commits, random, server } = environment;
    const { policy, runUntil, violations } = this.#options;
    const goodCommits = commits.slice(-1);
    const isBroken = random.chance(policy.rollsBack ? 0.8 : 0.4);
    addCommit(environment, { isSatisfiable: true, isHealthy: true, isBroken });
    await runUntil(() => readRecords(server).length > 1, 10);
    if (isBroken && policy.rollsBack) {
      await runUntil(() => readRollback(server) !== undefined, 40);
      if (readRollback(server) === undefined && readRecords(server)[0]?.outcome === "failed") {
        violations.push("a failed rollout is not rolled back");
      }
    } else await runUntil(() => false, random.int(5));
    this.#rollBack();
    if (readRollback(server) === undefined) return;
    if (random.chance(0.5)) this.#commitUnrelatedChange();
    await this.#expectRollbackTo(goodCommits);
  }

  async #expectRollbackTo(goodCommits: Commit[]): Promise<void> {
    const environment = this.#environment;
    const { server } = environment;
    const { runUntil, violations } = this.#options;
    // A rollback may be blocked for good reason: a range gate may exclude the newer running versions,
    // and an orphan that is not pruned may still need them. A rollback also never scales down a database.
    const specs = goodCommits[0]?.specs ?? [];
    const mayBeBlocked =
      specs.some((spec) => spec?.edges.some(({ gate }) => gate === "range")) ||
      server.objects.some((each) => {
        const spec = specs[each.identity.index];
        return spec === undefined ? isMember(each) : scalesDownDatabase(each, spec.replicas);
      });
    const isAutomatic = readRollback(server)?.automatic === true;
    function listKept(): readonly SimObject[] {
      return server.objects.filter((each) => isAutomatic && isUpgradedDatabase(each, specs));
    }
    const kept = listKept();
    const staying = withGatedObjects(kept, specs);
    const others = server.objects.filter(({ identity }) => !staying.has(identity.index));
    const isRolledBack = await runUntil(
      () => others.every((each) => matchesGit({ ...environment, commits: goodCommits }, each)),
      mayBeBlocked ? 4 : undefined,
    );
    if (!isRolledBack && !mayBeBlocked) violations.push("a rollback does not finish");
    if (listKept().length < kept.length) {
      violations.push("an automatic rollback downgrades a database");
    }
  }

  async #runHotfixIncident(): Promise<void> {
    const environment = this.#environment;
    this.#hotfix();
    const { objects } = environment.server;
    if (
      !(await this.#options.runUntil(() => objects.every((each) => matchesGit(environment, each))))
    ) {
      this.#options.violations.push("a hot-fix is not reverted after its end");
    }
  }

  #rollBack(): void {
    const { server, trace } = this.#environment;
    const choice = chooseRollback({
      stack: "shop",
      records: readRecords(server),
      current: readRollback(server),
      reason: "",
      // An automatic rollback stays as it is.
      allowsDowngrade: readRollback(server) === undefined,
      nowMs: this.#options.clock.now(),
    });
    if (choice.kind !== "chosen") return;
    trace(() => `a user rolls back to ${choice.rollback.to.slice(0, 6)}`);
    this.#storeRollback(choice.rollback);
  }

  #resume(): void {
    if (readRollback(this.#environment.server) === undefined) return;
    this.#environment.trace(() => "a user resumes");
    this.#storeRollback(undefined);
  }

  #storeRollback(rollback: StoredRollback | undefined): void {
    writeRollback(this.#environment.server, rollback);
    this.#options.incidentChecker.onRollbackRequest(rollback);
  }

  /** Adds a commit that leaves the stack's manifests as they are. */
  #commitUnrelatedChange(): void {
    const tip = this.#environment.commits.at(-1);
    if (tip !== undefined) pushCommit(this.#environment, tip);
  }

  #hotfix(): void {
    const { random, server, trace } = this.#environment;
    const object = randomObject(this.#environment);
    const { live, identity } = object;
    if (live === undefined || !isMember(object) || isTerminating(live)) return;
    this.#hotfixCount += 1;
    const until = formatTime(this.#options.clock.now() + 20_000 + random.int(60_000));
    const config = `hotfix-${this.#hotfixCount}`;
    const annotations = { "lockstep.dev/hotfix": `${until} ${config}` };
    server.put(object, editObject(live, "kubectl-annotate", { metadata: { annotations } }));
    server.edit(object, editConfig(identity, config));
    this.#options.incidentChecker.hotfixes.set(object, {
      uid: uidOf(live),
      config,
      untilMs: Date.parse(until),
    });
    trace(() => `a user hot-fixes o${identity.index} until ${until}`);
  }
}

/** An automatic rollback keeps such an object, and takes back the rest. */
function isUpgradedDatabase({ identity, live }: SimObject, specs: Commit["specs"]): boolean {
  const isDatabase = identity.kind === "Elasticsearch" || identity.kind === "Kibana";
  const version = specs[identity.index]?.version ?? Infinity;
  return isDatabase && live !== undefined && readSpec(live).version > version;
}

/**
 * The indexes of kept databases, and of what their gates hold: a `lockstep` target must not go below its
 * dependent, and a dependent waits for a target that is still broken.
 */
function withGatedObjects(kept: readonly SimObject[], specs: Commit["specs"]): ReadonlySet<number> {
  function edgesOf(index: number): readonly SimEdge[] {
    return specs[index]?.edges ?? [];
  }
  const targets = new Set(kept.map(({ identity }) => identity.index));
  for (const index of targets) {
    for (const { gate, target } of edgesOf(index)) if (gate === "lockstep") targets.add(target);
  }
  const broken = kept.filter(({ live }) => live !== undefined && readSpec(live).neverGetsReady);
  const waiting = new Set(broken.map(({ identity }) => identity.index));
  for (const index of specs.keys()) {
    if (edgesOf(index).some(({ target }) => waiting.has(target))) waiting.add(index);
  }
  return new Set([...targets, ...waiting]);
}

function scalesDownDatabase({ identity, live }: SimObject, replicas: number): boolean {
  return (
    identity.kind === "Elasticsearch" && live !== undefined && readSpec(live).replicas > replicas
  );
}

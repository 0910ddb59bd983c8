import { confirmPrune } from "../../../src/agent/operations/controls.ts";
import { formatTime } from "../../../src/core/model/base/time.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import { loseLease } from "../../support/agent/leadership.ts";
import { type Commit, drawIdentities } from "./commit.ts";
import { objectIdOf, readSpec } from "./desired-spec.ts";
import {
  addCommit,
  addFinalCommit,
  addRandomCommit,
  disruptOperator,
  disruptPod,
  editExternally,
  editHeldObject,
  isAllWritten,
  isWritten,
  matchesGit,
  randomObject,
  rollBackDependentAndTarget,
  runAllOperators,
  runRandomOperatorSteps,
  type SimEnvironment,
  toggleWatchLag,
} from "./environment.ts";
import { FaultInjector } from "./fault-injector.ts";
import { IncidentChecker } from "./incidents/incident-checker.ts";
import { OnCall } from "./incidents/on-call.ts";
import { drawPolicy, OVERRIDE_MESSAGE, settingsOf } from "./incidents/policy.ts";
import { readRollback, STATE_KEY } from "./incidents/stored-state.ts";
import { type Random, seededRandom } from "./random.ts";
import {
  fetchCommits,
  isSyncedAndIdle,
  isTriggered,
  passOnce,
  type SimAgent,
  startAgent,
} from "./sim-agent.ts";
import { SimClock } from "./sim-clock.ts";
import type { SimObject } from "./sim-object.ts";
import { SimPort, type SimRequest, WRITE_VERBS } from "./sim-port.ts";
import { SimServer } from "./sim-server.ts";
import { TAGGINGS } from "./tagging.ts";
import { WriteMonitor } from "./write-monitor.ts";

/** The outcome of one scenario. */
export interface ScenarioResult {
  readonly violations: readonly string[];
  readonly trace: readonly string[];
  readonly writes: number;
  readonly deletes: number;
  readonly passes: number;
}

/**
 * After the last commit, which satisfies all gates, the stack must be in sync within this many
 * rounds of passes and operator steps.
 */
const ROUNDS_MAX = 150;

/** The most operator steps in a row: as a scenario event, and between two requests of a pass. */
const OPERATOR_STEPS_MAX = { perEvent: 30, betweenRequests: 14 } as const;

/**
 * The probability of running a pass when nothing is left to write. Idle passes are as slow as
 * others, but find few bugs.
 */
const IDLE_PASS_PROBABILITY = 0.2;

/** The probability that a pod fails before an event. */
const POD_FAULT_PROBABILITY = 0.15;

/** One seed in this many has incidents: rollbacks, hot-fixes and deployment windows. */
const INCIDENT_SEED_INTERVAL = 5;

/**
 * One random history of a stack. The seed determines commits, rollouts, user edits, lagging
 * watches, API errors, kills and Lease changes, which can also happen between two requests of a
 * pass. The agent is the real code. Traces and violations name the objects `o0`, `o1` and so on.
 */
export class Scenario {
  readonly #random: Random;
  readonly #server: SimServer;
  readonly #monitor: WriteMonitor;
  readonly #commits: Commit[] = [];
  readonly #trace: string[] = [];
  readonly #environment: SimEnvironment;
  readonly #faultInjector: FaultInjector;
  #leader: SimAgent;
  #agentCount = 0;
  #passes = 0;
  #notedCommits = 0;
  readonly #clock = new SimClock();
  /** The simulated on-call engineer, in a scenario with incidents. */
  readonly #onCall: OnCall | undefined;
  /** Additional keys of the stack's configuration. */
  readonly #settings: object = {};
  /** Whether something has happened since the latest pass began that the agent may not have seen. */
  #mayHaveUnseenChange = false;

  /** Whether the scenario is about tags and the edits of held objects. It then has no incidents. */
  readonly #isAboutTags: boolean;

  constructor(
    seed: number,
    {
      isTraced,
      isAboutTags = false,
    }: { readonly isTraced: boolean; readonly isAboutTags?: boolean },
  ) {
    this.#isAboutTags = isAboutTags;
    // One in five has semver.
    const tagging = isAboutTags ? TAGGINGS[seed % (TAGGINGS.length + 1)] : undefined;
    this.#random = seededRandom(seed);
    this.#faultInjector = new FaultInjector(this.#random);
    this.#server = new SimServer(drawIdentities(this.#random, tagging), () => ({
      hasFinalizer: this.#random.chance(0.25),
      updatesObservedGenerationEarly: this.#random.chance(0.4),
    }));
    this.#monitor = new WriteMonitor(this.#server, this.#clock);
    const policy =
      seed % INCIDENT_SEED_INTERVAL === 0 && !isAboutTags ? drawPolicy(this.#random) : undefined;
    this.#environment = {
      drawMessage: policy && (() => (this.#random.chance(0.25) ? OVERRIDE_MESSAGE : "change")),
      random: this.#random,
      server: this.#server,
      commits: this.#commits,
      appliedBuilds: (object) => this.#monitor.returns.appliedBuilds(object),
      trace: (text) => {
        if (isTraced) this.#trace.push(text());
      },
    };
    if (policy !== undefined) {
      const incidentOptions = { policy, clock: this.#clock, violations: this.#monitor.violations };
      const incidentChecker = new IncidentChecker(this.#environment, incidentOptions);
      this.#monitor.incidentChecker = incidentChecker;
      this.#settings = settingsOf(policy);
      this.#onCall = new OnCall(this.#environment, {
        ...incidentOptions,
        incidentChecker,
        runUntil: async (isDone, rounds) => this.#runUntil(isDone, rounds),
      });
    }
    const isHealthy = policy !== undefined || this.#random.chance(0.7);
    addCommit(this.#environment, { isSatisfiable: true, isHealthy });
    this.#leader = this.#startAgent();
  }

  async run(): Promise<ScenarioResult> {
    if (this.#onCall !== undefined) {
      this.#faultInjector.isStopped = true;
      await this.#runUntilInSync();
      await this.#onCall.runFaultFreeIncident();
      this.#faultInjector.isStopped = false;
    }
    if (this.#isAboutTags) await this.#releaseWithoutFaults();
    const eventCount = 8 + this.#random.int(14);
    for (let step = 0; step < eventCount; step += 1) {
      await this.#runRandomEvent();
      this.#clock.advance(this.#random.int(20_000));
    }
    await this.#converge();
    if (this.#onCall === undefined && this.#random.chance(0.5)) await this.#rollBackManually();
    const { violations, writes, deletes } = this.#monitor;
    return { violations, trace: this.#trace, writes, deletes, passes: this.#passes };
  }

  /** Gives the stack a history to return to. */
  async #releaseWithoutFaults(): Promise<void> {
    this.#faultInjector.isStopped = true;
    for (let count = 0; count < 3; count += 1) {
      addFinalCommit(this.#environment);
      await this.#runUntilInSync();
    }
    this.#faultInjector.isStopped = false;
  }

  async #runRandomEvent(): Promise<void> {
    if (this.#isAboutTags && this.#random.chance(0.3)) {
      editHeldObject(this.#environment);
      await this.#passIfTriggered();
    }
    if (this.#onCall !== undefined && this.#random.chance(0.3)) {
      this.#onCall.actRandomly();
      if (this.#random.chance(0.5)) await this.#passIfTriggered();
    }
    if (this.#random.chance(this.#podFaultProbability)) disruptPod(this.#environment);
    const roll = this.#random.int(100);
    if (roll < 29) await this.#passIfUseful();
    else if (roll < 48) runRandomOperatorSteps(this.#environment, OPERATOR_STEPS_MAX.perEvent);
    else if (roll < 62) addRandomCommit(this.#environment);
    else this.#injectFault();
  }

  /** A target with failing pods may go back first, so frequent faults would leave little to judge. */
  get #podFaultProbability(): number {
    return this.#isAboutTags ? POD_FAULT_PROBABILITY / 10 : POD_FAULT_PROBABILITY;
  }

  #injectFault(): void {
    const roll = this.#random.int(100);
    if (roll < 45) editExternally(this.#environment);
    else if (roll < 60) toggleWatchLag(this.#environment, this.#leader.port.watches);
    else if (roll < 72) disruptOperator(this.#environment);
    else if (roll < 80) {
      this.#faultInjector.toggleRejection(
        objectKey(objectIdOf(randomObject(this.#environment).identity)),
      );
    } else if (roll < 93) this.#faultInjector.scheduleKill();
    else this.#moveLease();
  }

  async #passIfUseful(): Promise<void> {
    const isIdle = !this.#hasUnseenCommit() && isAllWritten(this.#environment);
    if (!isIdle || this.#random.chance(IDLE_PASS_PROBABILITY)) await this.#passIfTriggered();
  }

  #hasUnseenCommit(): boolean {
    return this.#leader.tip !== this.#commits.at(-1);
  }

  /**
   * Runs a pass only if the real loop would. There are no scheduled passes, because they would hide
   * a missing trigger.
   */
  async #passIfTriggered(): Promise<void> {
    this.#clock.fireDueTimers();
    const agent = this.#leader;
    if (this.#hasUnseenCommit() || isTriggered(agent, this.#clock.now())) await this.#pass(agent);
  }

  async #pass(agent: SimAgent): Promise<void> {
    for (const commit of this.#commits.slice(this.#notedCommits)) {
      this.#monitor.returns.noteCommit(commit);
    }
    this.#notedCommits = this.#commits.length;
    fetchCommits(agent, this.#commits);
    if (this.#faultInjector.lateRequests.isEmpty()) this.#monitor.trimHistory();
    this.#monitor.incidentChecker?.onStateSeen();
    agent.reads.clear();
    agent.transferred.clear();
    this.#passes += 1;
    this.#environment.trace(
      () =>
        `pass of ${agent.name} at ${agent.stack.source.tip.slice(0, 6)}, ${formatTime(this.#clock.now()).slice(14, 19)}`,
    );
    const previousViolationCount = this.#monitor.violations.length;
    this.#mayHaveUnseenChange = !this.#faultInjector.lateRequests.isEmpty();
    const outcome = await passOnce(agent);
    if (outcome?.status.inSync === true) this.#checkInSync(agent);
    for (const violation of this.#monitor.violations.slice(previousViolationCount)) {
      this.#environment.trace(() => `VIOLATION ${violation}`);
    }
    if (outcome !== undefined) return;
    this.#environment.trace(() => `${agent.name} is killed`);
    if (agent === this.#leader) this.#startLeader();
  }

  /**
   * Checks a status that says "in sync": the cluster must match the tip, and no rollback may be
   * active. Skipped unless the agent leads and has seen every change.
   */
  #checkInSync({ port, stack }: SimAgent): void {
    const isLagging = [...port.watches].some((each) => each.isLagging && !each.isStopped);
    if (this.#mayHaveUnseenChange || isLagging || !stack.setup.term.isValid) return;
    const specs = this.#commits.at(-1)?.specs ?? [];
    const differingObjects = this.#server.objects.filter(
      (each) => specs[each.identity.index] !== undefined && !isWritten(this.#environment, each),
    );
    const causes = differingObjects.map(({ identity }) => `o${identity.index} differs`);
    if (readRollback(this.#server) !== undefined) causes.push("it is rolled back");
    this.#monitor.violations.push(...causes.map((cause) => `in sync although ${cause}`));
  }

  #startLeader(): void {
    this.#leader = this.#startAgent();
    this.#leader.isPassRequested = true;
  }

  #startAgent(): SimAgent {
    this.#agentCount += 1;
    const reads = new Map<SimObject, number>();
    const transferred = new Set<SimObject>();
    const port: SimPort = new SimPort(this.#server, {
      onBegin: (request) => this.#checkWriteStart(request, agent),
      onRequest: (request) => this.#onRequest(request, agent),
      onRead: (key) => {
        const object = this.#server.find(key);
        if (object !== undefined) reads.set(object, this.#server.serial);
      },
      write: (key, body, send) => {
        const object = this.#server.find(key);
        if (object === undefined) {
          return (
            (key === STATE_KEY && this.#monitor.incidentChecker?.monitorStateWrite(send, agent)) ||
            send()
          );
        }
        const after = this.#monitor.monitorWrite(object, { body, send }, agent);
        this.#environment.trace(
          () => `  wrote o${object.identity.index}: ${readSpec(body).revision}`,
        );
        return after;
      },
      remove: (key, request) => {
        const object = this.#server.find(key);
        if (object !== undefined) this.#monitor.monitorDelete(object, request, agent);
      },
    });
    const agent = startAgent(
      { name: `agent-${this.#agentCount}`, port, reads, transferred },
      this.#clock,
      this.#settings,
    );
    return agent;
  }

  /** Checks that no write starts for a superseded commit, or without the Lease. */
  #checkWriteStart({ verb, key }: Pick<SimRequest, "verb" | "key">, agent: SimAgent): void {
    const { tip, stack, port } = agent;
    const { incidentChecker } = this.#monitor;
    const object = this.#server.find(key);
    if (port.isDead || !WRITE_VERBS.has(verb)) return;
    if (object === undefined || !agent.transferred.has(object)) this.#recordWriteStart(key, agent);
    if (object === undefined) return;
    // An apply after an ownership transfer completes a write that has already started.
    const hasStarted = agent.transferred.has(object);
    if (verb === "patch") agent.transferred.add(object);
    // A write for the tip is superseded once a newer tip has been fetched. A write for a pinned
    // commit or for a rollback is never superseded.
    const isCurrent =
      stack.source.tip === tip?.revision ||
      agent.commit !== tip ||
      incidentChecker?.isRollback(key, agent) === true;
    if (hasStarted || (stack.setup.term.isValid && isCurrent)) return;
    this.#monitor.violations.push(
      `o${object.identity.index}: a write begins after it was superseded`,
    );
  }

  /**
   * In a scenario with incidents, records the commit that the agent is applying, which a rollback or
   * window may keep behind the tip. `IncidentChecker` decides whether that commit is allowed.
   */
  #recordWriteStart(key: string, agent: SimAgent): void {
    const { incidentChecker } = this.#monitor;
    if (incidentChecker === undefined) return;
    incidentChecker.onBegin(key, agent);
    const activeRevision = agent.stack.source.desired?.revision;
    agent.commit = this.#commits.find(({ revision }) => revision === activeRevision) ?? agent.tip;
  }

  #onRequest(request: SimRequest, agent: SimAgent): void {
    const isWrite = WRITE_VERBS.has(request.verb);
    if (isWrite) this.#environment.trace(() => `  ${request.verb} ${request.key}`);
    this.#faultInjector.maybeKill(request, agent.port);
    if (isWrite) this.#faultInjector.lateRequests.serveAll();
    if (!this.#faultInjector.isStopped && this.#random.chance(0.06)) {
      this.#interleaveEvent(request, agent);
    }
    try {
      this.#faultInjector.maybeReject(request);
    } catch (error) {
      this.#monitor.returns.noteRejection(this.#server.find(request.key));
      throw error;
    }
  }

  /** Injects a random event between two requests of a pass. */
  #interleaveEvent({ key }: SimRequest, agent: SimAgent): void {
    const roll = this.#random.int(this.#onCall === undefined ? 9 : 12);
    this.#environment.trace(() => "  meanwhile:");
    this.#mayHaveUnseenChange = true;
    if (this.#random.chance(this.#podFaultProbability)) disruptPod(this.#environment);
    if (roll >= 9) this.#onCall?.actRandomly();
    else if (roll < 4) {
      runRandomOperatorSteps(this.#environment, OPERATOR_STEPS_MAX.betweenRequests);
    } else if (roll < 6) editExternally(this.#environment);
    else if (roll < 7) this.#moveLease();
    else if (this.#server.find(key) !== undefined) {
      // The pass has already read the repository, so it continues with its commit.
      addCommit(this.#environment, { isSatisfiable: true, isHealthy: true });
      agent.stack.source.observeTip(this.#commits.at(-1)?.revision ?? "");
      agent.source.tip = agent.stack.source.tip;
    }
  }

  #moveLease(): void {
    loseLease(this.#leader.stack);
    this.#startLeader();
    this.#environment.trace(() => `the Lease moves to ${this.#leader.name}`);
  }

  /** Stops all commits, edits and faults. The stack must then get in sync. */
  async #converge(): Promise<void> {
    this.#stopFaults();
    addFinalCommit(this.#environment);
    await this.#runUntilInSync();
  }

  /**
   * Rolls back by hand after convergence. Git has not changed, so the agent must restore the
   * versions in Git.
   */
  async #rollBackManually(): Promise<void> {
    if (this.#monitor.violations.length > 0) return;
    if (!rollBackDependentAndTarget(this.#environment)) return;
    if (this.#random.chance(0.5)) disruptPod(this.#environment);
    for (let step = 0; step < 6; step += 1) {
      await this.#passIfTriggered();
      runRandomOperatorSteps(this.#environment, OPERATOR_STEPS_MAX.betweenRequests);
    }
    this.#stopFaults();
    await this.#runUntilInSync();
  }

  async #runUntil(isDone: () => boolean, rounds = ROUNDS_MAX): Promise<boolean> {
    for (let round = 0; round < rounds; round += 1) {
      await this.#passIfTriggered();
      if (isDone()) return true;
      await this.#confirmMove();
      runAllOperators(this.#environment);
      this.#clock.advance(10_000);
    }
    return false;
  }

  /** A commit that replaces one Elasticsearch with another looks like a rename, so the user confirms it. */
  async #confirmMove(): Promise<void> {
    const { stack } = this.#leader;
    const blockers = stack.status.objects.flatMap((each) => each.blockers);
    const commit = blockers.find(({ reason }) => reason === "ProbableMove")?.confirm;
    if (commit === undefined) return;
    this.#environment.trace(() => "a user confirms the move");
    await confirmPrune(stack, commit);
    this.#leader.isPassRequested = true;
  }

  async #runUntilInSync(): Promise<void> {
    const isInSync = await this.#runUntil(() => {
      this.#onCall?.resumeIfStuck();
      return this.#isInSync();
    });
    if (isInSync) return;
    const unsyncedObjects = this.#server.objects.filter(
      (each) => !matchesGit(this.#environment, each),
    );
    const names = unsyncedObjects.map(({ identity }) => `o${identity.index}`).join(" ");
    this.#monitor.violations.push(`not in sync after ${ROUNDS_MAX} rounds: ${names}`);
    for (const each of this.#leader.stack.status.objects) {
      this.#environment.trace(() => `${each.id} ${each.phase} ${JSON.stringify(each.blockers)}`);
    }
  }

  #stopFaults(): void {
    this.#environment.trace(() => "faults stop");
    this.#faultInjector.stop();
    for (const object of this.#server.objects) {
      object.isStuck = false;
      object.isHanging = false;
      object.isSilent = false;
    }
    for (const watch of this.#leader.port.watches) watch.isLagging = false;
  }

  #isInSync(): boolean {
    const { objects } = this.#server;
    return (
      isSyncedAndIdle(this.#leader) &&
      this.#leader.stack.status.inSync &&
      objects.every((each) => matchesGit(this.#environment, each))
    );
  }
}

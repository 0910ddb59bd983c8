import { objectKey } from "../../../src/core/model/object/object-id.ts";
import { setLeader } from "../../support/agent/leadership.ts";
import { type Commit, drawRoles } from "./commit.ts";
import { idOfRole, readSpec } from "./desired-spec.ts";
import {
  commitAny,
  commitLast,
  commitSome,
  disruptOperator,
  editExternally,
  isAllWritten,
  lag,
  matchesGit,
  operateAll,
  operateSome,
  rollBackPair,
  type SimEnvironment,
  someObject,
} from "./environment.ts";
import { FaultInjector } from "./fault-injector.ts";
import { type Random, seededRandom } from "./random.ts";
import {
  isAtRest,
  isTriggered,
  passOnce,
  type SimAgent,
  startAgent,
  takeCommit,
} from "./sim-agent.ts";
import { SimClock } from "./sim-clock.ts";
import type { SimObject } from "./sim-object.ts";
import { type RequestLine, SimPort, WRITES } from "./sim-port.ts";
import { SimServer } from "./sim-server.ts";
import { WriteMonitor } from "./write-monitor.ts";

/** The outcome of one scenario. */
export interface ScenarioResult {
  readonly faults: readonly string[];
  readonly trace: readonly string[];
  readonly writes: number;
  readonly deletes: number;
  readonly passes: number;
}

/**
 * After the last commit, every satisfiable stack must be in sync within this many rounds of passes
 * and operator steps.
 */
const ROUNDS_MAX = 150;

/** The most operator steps in a row, within one scenario step and between two requests. */
const MOVES_MAX = { step: 30, request: 14 } as const;

/**
 * The probability of running a pass when nothing is left to write. Idle passes are as slow as
 * others, but find few bugs.
 */
const IDLE_PASS = 0.2;

/**
 * One random history of a stack. The seed determines commits, rollouts, user edits, lagging
 * watches, API errors, kills and Lease changes, also between requests. The agent is the real code.
 */
export class Scenario {
  readonly #dice: Random;
  readonly #server: SimServer;
  readonly #witness: WriteMonitor;
  readonly #commits: Commit[] = [];
  readonly #trace: string[] = [];
  readonly #stage: SimEnvironment;
  readonly #hazards: FaultInjector;
  /** The current holder of the Lease, then the previous one. */
  #agents: readonly SimAgent[] = [];
  #started = 0;
  #passes = 0;
  readonly #clock = new SimClock();

  constructor(seed: number, { isTraced }: { readonly isTraced: boolean }) {
    this.#dice = seededRandom(seed);
    this.#hazards = new FaultInjector(this.#dice);
    this.#server = new SimServer(drawRoles(this.#dice), () => ({
      isFinalized: this.#dice.chance(0.25),
      isHasty: this.#dice.chance(0.4),
    }));
    this.#witness = new WriteMonitor(this.#server);
    this.#stage = {
      dice: this.#dice,
      server: this.#server,
      commits: this.#commits,
      say: (text) => {
        if (isTraced) this.#trace.push(text());
      },
    };
    commitSome(this.#stage, { isSatisfiable: true, isGood: this.#dice.chance(0.7) });
    this.#agents = [this.#start()];
  }

  async play(): Promise<ScenarioResult> {
    const length = 8 + this.#dice.int(14);
    for (let step = 0; step < length; step += 1) {
      await this.#happen();
      this.#clock.pass(this.#dice.int(20_000));
    }
    await this.#end();
    if (this.#dice.chance(0.5)) await this.#goBack();
    const { faults, writes, deletes } = this.#witness;
    return { faults, trace: this.#trace, writes, deletes, passes: this.#passes };
  }

  async #happen(): Promise<void> {
    const what = this.#dice.int(100);
    if (what < 29) await this.#passIfUseful();
    else if (what < 48) operateSome(this.#stage, MOVES_MAX.step);
    else if (what < 62) commitAny(this.#stage);
    else this.#disturb();
  }

  #disturb(): void {
    const what = this.#dice.int(100);
    if (what < 45) editExternally(this.#stage);
    else if (what < 60) lag(this.#stage, this.#holder().port.followings);
    else if (what < 72) disruptOperator(this.#stage);
    else if (what < 80) this.#hazards.refuse(objectKey(idOfRole(someObject(this.#stage).role)));
    else if (what < 93) this.#hazards.kill();
    else this.#moveLease();
  }

  async #passIfUseful(): Promise<void> {
    const isIdle = !this.#isBehind() && isAllWritten(this.#stage);
    if (!isIdle || this.#dice.chance(IDLE_PASS)) await this.#passIfTriggered();
  }

  #isBehind(): boolean {
    return this.#holder().commit !== this.#commits.at(-1);
  }

  /**
   * Runs a pass only if the real loop would. There are no scheduled passes, because they would hide
   * a missing trigger.
   */
  async #passIfTriggered(): Promise<void> {
    this.#clock.ringDue();
    const agent = this.#holder();
    if (this.#isBehind() || isTriggered(agent, this.#clock.now())) await this.#pass(agent);
  }

  async #pass(agent: SimAgent): Promise<void> {
    takeCommit(agent, this.#commits);
    if (this.#hazards.late.isEmpty()) this.#witness.forget();
    agent.reads.clear();
    agent.transferred.clear();
    this.#passes += 1;
    this.#stage.say(() => `pass of ${agent.name} at ${agent.stack.source.tip.slice(0, 6)}`);
    const faults = this.#witness.faults.length;
    const outcome = await passOnce(agent);
    for (const fault of this.#witness.faults.slice(faults)) this.#stage.say(() => `FAULT ${fault}`);
    if (outcome !== undefined) return;
    this.#stage.say(() => `${agent.name} is killed`);
    const others = this.#agents.filter((each) => each !== agent);
    this.#agents = others.length > 0 ? others : [this.#start()];
    this.#takeLease(this.#holder());
  }

  #takeLease(next: SimAgent): void {
    setLeader(next.stack, true);
    next.stack.state.invalidate();
    next.looksAgain = true;
  }

  #holder(): SimAgent {
    const [holder] = this.#agents;
    if (holder === undefined) throw new Error("a scenario without an agent");
    return holder;
  }

  #start(): SimAgent {
    this.#started += 1;
    const reads = new Map<SimObject, number>();
    const transferred = new Set<SimObject>();
    const port: SimPort = new SimPort(this.#server, {
      onBegin: (line) => this.#begin(line, agent),
      onRequest: (line) => this.#request(line, agent),
      onRead: (key) => {
        const object = this.#server.find(key);
        if (object !== undefined) reads.set(object, this.#server.serial);
      },
      write: (key, body, send) => {
        const object = this.#server.find(key);
        if (object === undefined) return send();
        const after = this.#witness.watch(object, { body, send }, agent);
        this.#stage.say(() => `  wrote o${object.role.index}: ${readSpec(body).revision}`);
        return after;
      },
      remove: (key, request) => {
        const object = this.#server.find(key);
        if (object !== undefined) this.#witness.watchDelete(object, request, agent);
      },
    });
    const agent = startAgent(
      { name: `agent-${this.#started}`, port, reads, transferred },
      this.#clock,
    );
    return agent;
  }

  /** Checks that no write starts for a superseded commit, or without the Lease. */
  #begin({ verb, key }: Pick<RequestLine, "verb" | "key">, agent: SimAgent): void {
    const { commit, stack, port } = agent;
    const object = this.#server.find(key);
    if (object === undefined || port.isDead || !WRITES.has(verb)) return;
    // An apply after an ownership transfer completes a write that has already started.
    const isBegun = agent.transferred.has(object);
    if (verb === "patch") agent.transferred.add(object);
    if (isBegun || (stack.elector.isLeader && stack.source.tip === commit?.revision)) return;
    this.#witness.faults.push(`o${object.role.index}: a write begins after it was superseded`);
  }

  #request(line: RequestLine, agent: SimAgent): void {
    const isWrite = WRITES.has(line.verb);
    if (isWrite) this.#stage.say(() => `  ${line.verb} ${line.key}`);
    this.#hazards.mayDie(line, agent.port);
    if (isWrite) this.#hazards.late.arrive();
    if (!this.#hazards.isCalm && this.#dice.chance(0.06)) this.#meanwhile(line, agent);
    this.#hazards.mayRefuse(line);
  }

  /** Injects a random event between two requests of a pass. */
  #meanwhile({ key }: RequestLine, agent: SimAgent): void {
    const what = this.#dice.int(9);
    this.#stage.say(() => "  meanwhile:");
    if (what < 4) operateSome(this.#stage, MOVES_MAX.request);
    else if (what < 6) editExternally(this.#stage);
    else if (what < 7) this.#moveLease();
    else if (this.#server.find(key) !== undefined) {
      // The pass has already read the repository, so it continues with its commit.
      commitSome(this.#stage, { isSatisfiable: true, isGood: true });
      agent.stack.source.observeTip(this.#commits.at(-1)?.revision ?? "");
      agent.source.tip = agent.stack.source.tip;
    }
  }

  #moveLease(): void {
    const [old, standby] = this.#agents;
    if (old === undefined) return;
    const next = standby ?? this.#start();
    setLeader(old.stack, false);
    this.#takeLease(next);
    this.#agents = [next, old];
    this.#stage.say(() => `the Lease moves to ${next.name}`);
  }

  /** Stops all commits, edits and faults. The stack must then get in sync. */
  async #end(): Promise<void> {
    this.#calmDown();
    commitLast(this.#stage);
    await this.#getInSync();
  }

  /**
   * Rolls back by hand after convergence. Git has not changed, so the agent must revert the
   * rollback.
   */
  async #goBack(): Promise<void> {
    if (this.#witness.faults.length > 0 || !rollBackPair(this.#stage)) return;
    for (let step = 0; step < 6; step += 1) {
      await this.#passIfTriggered();
      operateSome(this.#stage, MOVES_MAX.request);
    }
    this.#calmDown();
    await this.#getInSync();
  }

  async #getInSync(): Promise<void> {
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      await this.#passIfTriggered();
      if (this.#isInSync()) return;
      operateAll(this.#stage);
      this.#clock.pass(10_000);
    }
    const open = this.#server.objects.filter((each) => !matchesGit(this.#stage, each));
    const names = open.map(({ role }) => `o${role.index}`).join(" ");
    this.#witness.faults.push(`not in sync after ${ROUNDS_MAX} rounds: ${names}`);
    for (const each of this.#holder().stack.status.objects) {
      this.#stage.say(() => `${each.id} ${each.phase} ${JSON.stringify(each.blockers)}`);
    }
  }

  #calmDown(): void {
    this.#stage.say(() => "faults stop");
    this.#hazards.calmDown();
    for (const object of this.#server.objects) {
      object.isStuck = false;
      object.isHanging = false;
      object.isSilent = false;
    }
    for (const following of this.#holder().port.followings) following.isLagging = false;
  }

  #isInSync(): boolean {
    const { objects } = this.#server;
    return isAtRest(this.#holder()) && objects.every((each) => matchesGit(this.#stage, each));
  }
}

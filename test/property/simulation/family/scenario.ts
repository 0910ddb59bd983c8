import { editObject } from "../../../support/agent/server-side-apply.ts";
import { seededRandom } from "../random.ts";
import { familyStackOf } from "./agent-process.ts";
import { Backups } from "./backups.ts";
import { keyOfObject } from "./cluster.ts";
import { DataLaws } from "./data-laws.ts";
import { SimGitServer } from "./git-server.ts";
import {
  drawFirstCommit,
  drawNextCommit,
  type FamilyCommit,
  filesOf,
  findRepair,
  formatFamilyCommit,
  isWorkload,
  MEMBERS,
  messageOf,
  namesOf,
  withChartUpgrade,
} from "./history.ts";
import { HookLaws } from "./hook-laws.ts";
import { FamilyOnCall } from "./on-call.ts";
import { RollbackLaws } from "./rollback-laws.ts";
import { isStoredInSync, StateLaws } from "./state-laws.ts";
import { StoreLaws } from "./store-laws.ts";
import { Takeovers } from "./takeovers.ts";
import { TermLaws } from "./term-laws.ts";
import { FamilyWorld } from "./world.ts";
import { WorstMoments } from "./worst-moments.ts";
import { WriteLaws } from "./write-laws.ts";

/** After the faults end, the family must be in sync within this time. It includes a closed window. */
const CONVERGENCE_MS = 180_000;

/**
 * One random history of a parent with three children. The seed determines commits, renames, removals,
 * rollbacks, suspensions, edits, restores, Git outages, restarts and takeovers, and the time between them.
 */
export class FamilyScenario {
  readonly #world: FamilyWorld;
  readonly #onCall: FamilyOnCall;
  readonly #stateLaws: StateLaws;
  readonly #storeLaws: StoreLaws;
  readonly #backups: Backups;
  readonly #takeovers: Takeovers<FamilyCommit>;

  constructor(seed: number) {
    this.#world = createWorld(seed);
    this.#onCall = new FamilyOnCall(this.#world);
    const writeLaws = new WriteLaws(this.#world, this.#onCall);
    this.#stateLaws = new StateLaws(this.#world, this.#onCall, writeLaws);
    this.#storeLaws = new StoreLaws(this.#world, writeLaws.applied);
    this.#takeovers = new Takeovers(this.#world, this.#onCall, seed);
    this.#world.observers.push(
      this.#onCall,
      new RollbackLaws(this.#world, this.#onCall),
      this.#storeLaws,
      writeLaws,
      this.#stateLaws,
      new DataLaws(this.#world),
      new HookLaws(this.#world, this.#onCall),
      new TermLaws(this.#world),
      new WorstMoments(this.#world, this.#onCall, this.#takeovers),
    );
    this.#backups = new Backups(this.#world);
  }

  async run(): Promise<Pick<FamilyWorld, "violations" | "trace">> {
    const world = this.#world;
    const { git, random } = world;
    world.note(`${JSON.stringify(world.settings)} ${formatFamilyCommit(git.tip)}`);
    await this.#converge();
    this.#onCall.isOnDuty = true;
    if (world.settings.hasRestores) this.#backups.take();
    // A second commit gives the rollbacks somewhere to go.
    const second = drawNextCommit(random, git.tip, { isFaultFree: true, hasRemovals: false });
    this.#push(world.settings.hasChart ? withChartUpgrade(second) : second);
    await world.wait(random.int(20_000));
    for (let steps = 6 + random.int(8); steps > 0; steps -= 1) {
      this.#takeStep();
      this.#takeovers.afterStep();
      // A short wait ends in the middle of the agent's reaction.
      await world.wait(random.int(random.pick([400, 5_000, 20_000, 40_000])));
      if (random.chance(0.5)) await world.wait(16_000, () => !this.#stateLaws.isSuspicious);
    }
    this.#endFaults();
    await this.#converge();
    await world.wait(2_000);
    this.#storeLaws.checkNothingAccumulates();
    world.close();
    return world;
  }

  #takeStep(): void {
    const { git, random } = this.#world;
    const { hasRemovals, hasRestores } = this.#world.settings;
    if (hasRestores && random.chance(0.25)) return this.#restore();
    if (hasRestores && random.chance(0.4)) this.#backups.take();
    const [roll, member] = [random.int(100), random.pick(MEMBERS)];
    if (roll < 28) this.#push(drawNextCommit(random, git.tip, { isFaultFree: false, hasRemovals }));
    else if (roll < 45) this.#onCall.rollBack(random.chance(0.2) ? "prod" : member);
    else if (roll < 52) this.#onCall.suspend(member);
    else if (roll < 62) this.#onCall.resumeAny();
    else if (roll < 74) this.#setGitDown(!git.isDown);
    else if (roll < 87) this.#restart();
    else this.#editByHand();
  }

  #restore(): void {
    const { git, random, slowWrites } = this.#world;
    const [roll, member] = [random.int(100), random.pick(MEMBERS)];
    if (roll < 25) this.#backups.copy(member);
    else if (roll >= 55) {
      if (!git.isDown && random.chance(0.3)) this.#setGitDown(true);
      this.#backups.restoreState();
    } else if (slowWrites.size === 0) this.#backups.restoreInPlace(member);
  }

  #push(commit: FamilyCommit): void {
    this.#world.note(`commit ${formatFamilyCommit(commit)}`);
    this.#world.push(commit);
  }

  #setGitDown(isDown: boolean): void {
    this.#world.note(isDown ? "Git goes down" : "Git is up");
    this.#world.git.isDown = isDown;
    this.#world.poll();
  }

  #restart(): void {
    const { git, random } = this.#world;
    if (!git.isDown && random.chance(0.3)) this.#setGitDown(true);
    const keepsWorkDirectory = random.chance(0.25);
    this.#world.note(`restart with ${keepsWorkDirectory ? "the same" : "an empty"} work directory`);
    this.#world.restart({ keepsWorkDirectory });
    if (random.chance(0.5)) this.#editByHand();
  }

  #editByHand(): void {
    const { cluster, random, slowWrites } = this.#world;
    const [member, isDelete] = [random.pick(MEMBERS), random.chance(0.3)];
    const key = keyOfObject(member, "main");
    const live = cluster.objects.get(key);
    // No gate can stop a write that is on its way.
    if (live === undefined || (isDelete && slowWrites.size > 0)) return;
    this.#world.note(`a user ${isDelete ? "deletes" : "edits"} ${key}`);
    // A withheld value would add requests, and so change the history that each seed stands for.
    const patch = { [isWorkload(member) ? "spec" : "data"]: { setting: "off" } };
    this.#world.change(key, isDelete ? undefined : editObject(live, "kubectl-edit", patch));
  }

  #endFaults(): void {
    const { git } = this.#world;
    this.#world.note("faults end");
    this.#onCall.isOnDuty = false;
    if (git.isDown) this.#setGitDown(false);
    // The first `resume` ends a suspension, and the second a rollback.
    for (const member of [...MEMBERS, ...MEMBERS]) this.#onCall.resume(member);
    const repair = findRepair(git.tip);
    if (repair !== undefined) this.#push(repair);
  }

  async #converge(): Promise<void> {
    await this.#world.wait(CONVERGENCE_MS, () => this.#findUnfinished() === undefined);
    const unfinished = this.#findUnfinished();
    if (unfinished !== undefined) this.#world.report("Convergence", unfinished);
  }

  #findUnfinished(): string | undefined {
    const { cluster, git, serving, settings } = this.#world;
    if (serving.length < settings.replicas) return "a replica is not serving";
    for (const member of MEMBERS) {
      const difference = this.#stateLaws.findDifference(member, git.tip);
      if (difference !== undefined) return difference;
    }
    const states = cluster.states();
    const names = namesOf(git.tip);
    const former = [...states.keys()].find((name) => !names.includes(name));
    if (former !== undefined) return `the state of ${former} remains`;
    const unsynced = names.find((name) => !isStoredInSync(states.get(name) ?? {}));
    if (unsynced !== undefined) return `${unsynced} is not shown in sync`;
    const behind = serving.find((each) => each.statuses().some(({ inSync }) => !inSync));
    return behind && `the page of ${behind.id} shows a stack out of sync`;
  }
}

function createWorld(seed: number): FamilyWorld {
  const random = seededRandom(seed);
  const first = drawFirstCommit(random);
  // The divisors have no common factor, so all combinations occur.
  const settings = {
    hasWindows: random.chance(0.5),
    revisions: seed % 2 === 0 ? 1 : 3,
    replicas: seed % 3 === 1 ? 2 : 1,
    hasChart: seed % 5 < 2,
    hasRemovals: seed % 7 > 3,
    hasRestores: seed % 11 > 4,
    hasSlowWrites: seed % 13 < 6,
    hasFreezes: seed % 17 < 8,
  };
  const git = new SimGitServer(first, (commit) => ({
    message: messageOf(commit),
    files: filesOf(commit, settings.hasChart),
  }));
  return new FamilyWorld(seed, {
    random,
    git,
    settings,
    stack: familyStackOf(settings),
    findChartRelease: () => git.tip.releases.web.number,
  });
}

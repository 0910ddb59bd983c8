import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { Takeovers } from "../family/takeovers.ts";
import type { FamilyWorld } from "../family/world.ts";
import { seededRandom } from "../random.ts";
import { DELAYS, type Delay } from "./delays.ts";
import { Play } from "./play.ts";
import {
  applyChange,
  type Change,
  formatChange,
  type SiblingsCommit,
  SUBJECT,
} from "./repository.ts";
import { drawScript, type Round, type Script, type Step } from "./script.ts";

type Report = Pick<FamilyWorld, "violations" | "trace">;

/** The subject's writes after its installation, and after each round. Each list includes the earlier ones. */
type Expectations = readonly (readonly string[])[];

const RESTART_PROBABILITY = 0.07;

/** Plays one child's history alone and beside siblings. It must get the same writes in each round. */
export async function playSiblings(seed: number): Promise<Report> {
  const script = drawScript(seededRandom(seed));
  const alone = await playAlone(seed, script);
  const beside = await new PlayBesideSiblings(seed, script).run(alone.expectations);
  return {
    violations: [...alone.violations, ...beside.violations],
    trace: ["Alone:", ...alone.trace, "Beside siblings:", ...beside.trace],
  };
}

/** The agent is neither restarted nor replaced here, so that these must make no difference either. */
async function playAlone(
  seed: number,
  script: Script,
): Promise<Report & { readonly expectations: Expectations }> {
  const first = applyChange(script.first, {
    db: { isDeclared: false },
    web: { isDeclared: false },
  });
  const play = new Play(seed, { ...script, first }, { replicas: 1, hasFreezes: false });
  await play.settle();
  const expectations = [[...play.writes]];
  for (const { own } of script.rounds) {
    play.user.take(own);
    await play.settle();
    expectations.push([...play.writes]);
  }
  play.world.close();
  return { expectations, violations: play.world.violations, trace: play.world.trace };
}

class PlayBesideSiblings {
  readonly #script: Script;
  readonly #play: Play;
  readonly #world: FamilyWorld<SiblingsCommit>;
  readonly #takeovers: Takeovers<SiblingsCommit>;
  readonly #faults = { isOnDuty: false };
  /** The subject's writes so far when it is alone. */
  #expected: readonly string[] = [];
  /** The last commit that ended a delay. */
  #remedy: SiblingsCommit | undefined;

  constructor(seed: number, script: Script) {
    this.#script = script;
    this.#play = new Play(seed, script, {
      replicas: seed % 3 === 1 ? 2 : 1,
      hasFreezes: seed % 5 === 0,
    });
    this.#world = this.#play.world;
    this.#takeovers = new Takeovers(this.#world, this.#faults, seed);
    this.#world.observers.push({
      onAgentWrite: (_, before, after, replica = "") => {
        if (idOf(after ?? before ?? {}).namespace === SUBJECT) {
          this.#takeovers.aim("mid-release", replica);
        }
      },
    });
  }

  async run([installed = [], ...expectations]: Expectations): Promise<Report> {
    const world = this.#world;
    const { first, rounds } = this.#script;
    world.note(`${world.settings.replicas} replicas; ${formatChange(first.apps)}`);
    this.#expected = installed;
    await this.#check();
    this.#faults.isOnDuty = true;
    for (const [index, round] of rounds.entries()) {
      if (world.violations.length > 0) break;
      // It would undo the remedy instead of the subject's release.
      if (isParentRollback(round.own) && world.git.tip === this.#remedy) break;
      await this.#playRound(round, expectations[index] ?? []);
    }
    // One more commit of a sibling must not undo the subject's last step.
    if (world.violations.length === 0) {
      await this.#takeSiblingStep({ kind: "commit", change: { web: { release: 99 } } });
    }
    world.close();
    return world;
  }

  async #playRound(
    { before, own, shared, next }: Round,
    expected: readonly string[],
  ): Promise<void> {
    const world = this.#world;
    for (const step of before) {
      await this.#takeSiblingStep(step);
      if (world.violations.length > 0) return;
    }
    this.#expected = expected;
    this.#play.user.take(
      own.kind === "commit" ? { ...own, change: merge(own.change, shared) } : own,
    );
    if (next !== undefined) {
      // A commit that is replaced before it is fetched is never applied, with or without siblings.
      await world.wait(60_000, () => world.git.fetched === world.git.tip);
      await world.wait(world.random.int(200));
      this.#play.user.commit(next);
    }
    await this.#disturb();
    await this.#awaitDelays(own);
    await this.#check();
  }

  async #takeSiblingStep(step: Step): Promise<void> {
    this.#play.user.take(step);
    await this.#disturb();
    await this.#check();
  }

  /** May freeze or restart the agent while it reacts to a step. */
  async #disturb(): Promise<void> {
    const world = this.#world;
    this.#takeovers.afterStep();
    if (!world.random.chance(RESTART_PROBABILITY)) return;
    await world.wait(world.random.int(world.random.pick([200, 3_000])));
    world.note("restart with an empty work directory");
    world.restart({ keepsWorkDirectory: false });
  }

  /** Ends the cause of each intended delay, so that the missing deletions become due. */
  async #awaitDelays(own: Step): Promise<void> {
    const { user, world } = this.#play;
    for (let count = 0; count < DELAYS.length; count += 1) {
      await this.#play.settle(() => this.#isAsAlone || this.#findDelay() !== undefined);
      const delay = this.#findDelay();
      if (delay === undefined) return;
      world.note(`intended delay: ${delay.reason}`);
      user.commit(delay.findRemedy(world));
      this.#remedy = world.git.tip;
      if (own.kind === "approve") {
        // An approval ends when its stack makes no more progress.
        await this.#play.settle();
        user.take(own);
      }
    }
  }

  #findDelay(): Delay | undefined {
    const { missing, extra } = this.#compare();
    const lacksOnlyDeletions =
      extra.length === 0 &&
      missing.length > 0 &&
      missing.every((each) => each.startsWith("deletes"));
    return lacksOnlyDeletions ? DELAYS.find((each) => each.applies(this.#world)) : undefined;
  }

  async #check(): Promise<void> {
    await this.#play.settle(() => this.#isAsAlone || this.#compare().extra.length > 0);
    const { missing, extra } = this.#compare();
    if (extra.length > 0) {
      this.#world.report("Only beside siblings", `the agent ${extra.join(", ")}`);
    }
    if (missing.length > 0) this.#world.report("Only alone", `the agent ${missing.join(", ")}`);
  }

  get #isAsAlone(): boolean {
    const { missing, extra } = this.#compare();
    return missing.length + extra.length === 0;
  }

  /** The order within a round does not count, because a stack writes several objects at once. */
  #compare(): { readonly missing: readonly string[]; readonly extra: readonly string[] } {
    const missing = [...this.#expected];
    const extra: string[] = [];
    for (const write of this.#play.writes) {
      if (missing.includes(write)) missing.splice(missing.indexOf(write), 1);
      else extra.push(write);
    }
    return { missing, extra };
  }
}

function isParentRollback(step: Step): boolean {
  return step.kind === "rollback" && step.stack === "prod";
}

function merge(own: Change, shared: Change = {}): Change {
  return { ...own, ...shared, trailers: [...(own.trailers ?? []), ...(shared.trailers ?? [])] };
}

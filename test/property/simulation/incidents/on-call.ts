import { formatTime } from "../../../../src/core/model/base/time.ts";
import { isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { chooseRollback } from "../../../../src/core/plan/inventory/rollback-target.ts";
import type { StoredRollback } from "../../../../src/core/plan/inventory/stored-rollback.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { editConfig } from "../commit.ts";
import { isMember } from "../delete-check.ts";
import {
  addCommit,
  matchesGit,
  pushCommit,
  randomObject,
  type SimEnvironment,
} from "../environment.ts";
import type { SimClock } from "../sim-clock.ts";
import type { IncidentJudge } from "./judge.ts";
import type { Policy } from "./policy.ts";
import { readRecords, readRollback, writeRollback } from "./stored-state.ts";

interface Parts {
  readonly policy: Policy;
  readonly judge: IncidentJudge;
  readonly clock: SimClock;
  readonly violations: string[];
  /** Runs passes and operators until the condition holds, for at most `rounds`. @returns whether it does. */
  readonly runUntil: (isDone: () => boolean, rounds?: number) => Promise<boolean>;
}

/** The user who rolls back, resumes and hot-fixes. */
export class OnCall {
  readonly #environment: SimEnvironment;
  readonly #parts: Parts;
  #hotfixCount = 0;

  constructor(environment: SimEnvironment, parts: Parts) {
    this.#environment = environment;
    this.#parts = parts;
  }

  actRandomly(): void {
    const roll = this.#environment.random.int(10);
    if (roll < 3) this.#rollBack();
    else if (roll < 5) this.#resume();
    else if (roll < 7) this.#commitElsewhere();
    else this.#hotfix();
  }

  /** Ends a rollback that the tip cannot end, because the tip is what it left. */
  resumeIfStuck(): void {
    const { commits, server } = this.#environment;
    const { from, seen } = readRollback(server) ?? {};
    const left = commits.filter(({ revision }) => revision === from || revision === seen?.commit);
    if (left.some(({ content }) => content === commits.at(-1)?.content)) this.#resume();
  }

  /** Starts from a stack in sync and has no faults, so the agent must also make progress. */
  async drill(): Promise<void> {
    const { judge } = this.#parts;
    judge.isCalm = true;
    if (this.#environment.random.chance(0.7)) await this.#drillRollback();
    else await this.#drillHotfix();
    judge.isCalm = false;
  }

  async #drillRollback(): Promise<void> {
    const environment = this.#environment;
    const { commits, random, server } = environment;
    const { policy, runUntil, violations } = this.#parts;
    const good = commits.slice(-1);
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
    if (random.chance(0.5)) this.#commitElsewhere();
    // A range may exclude the newer versions, and an orphan that is kept may need them.
    const specs = good[0]?.specs ?? [];
    const mayBeBlocked =
      specs.some((spec) => spec?.edges.some(({ gate }) => gate === "range")) ||
      server.objects.some((each) => isMember(each) && specs[each.identity.index] === undefined);
    const isBack = await runUntil(
      () => server.objects.every((each) => matchesGit({ ...environment, commits: good }, each)),
      mayBeBlocked ? 4 : undefined,
    );
    if (!isBack && !mayBeBlocked) violations.push("a rollback does not finish");
  }

  async #drillHotfix(): Promise<void> {
    const environment = this.#environment;
    this.#hotfix();
    const { objects } = environment.server;
    if (
      !(await this.#parts.runUntil(() => objects.every((each) => matchesGit(environment, each))))
    ) {
      this.#parts.violations.push("a hot-fix is not reverted after its end");
    }
  }

  #rollBack(): void {
    const { server, trace } = this.#environment;
    const choice = chooseRollback({
      stack: "shop",
      records: readRecords(server),
      current: readRollback(server),
      reason: "",
      nowMs: this.#parts.clock.now(),
    });
    if (choice.kind !== "chosen") return;
    trace(() => `a user rolls back to ${choice.rollback.to.slice(0, 6)}`);
    this.#store(choice.rollback);
  }

  #resume(): void {
    if (readRollback(this.#environment.server) === undefined) return;
    this.#environment.trace(() => "a user resumes");
    this.#store(undefined);
  }

  #store(rollback: StoredRollback | undefined): void {
    writeRollback(this.#environment.server, rollback);
    this.#parts.judge.onRequest(rollback);
  }

  #commitElsewhere(): void {
    const tip = this.#environment.commits.at(-1);
    if (tip !== undefined) pushCommit(this.#environment, tip);
  }

  #hotfix(): void {
    const { random, server, trace } = this.#environment;
    const object = randomObject(this.#environment);
    const { live, identity } = object;
    if (live === undefined || !isMember(object) || isTerminating(live)) return;
    this.#hotfixCount += 1;
    const until = formatTime(this.#parts.clock.now() + 20_000 + random.int(60_000));
    const config = `hotfix-${this.#hotfixCount}`;
    const annotations = { "lockstep.dev/hotfix": `${until} ${config}` };
    server.put(object, editObject(live, "kubectl-annotate", { metadata: { annotations } }));
    server.edit(object, editConfig(identity, config));
    this.#parts.judge.hotfixes.set(object, {
      uid: uidOf(live),
      config,
      untilMs: Date.parse(until),
    });
    trace(() => `a user hot-fixes o${identity.index} until ${until}`);
  }
}

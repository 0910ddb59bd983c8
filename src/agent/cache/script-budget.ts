import pLimit from "p-limit";
import { Index } from "../../core/model/base/collections.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { LONG_RUN_STEPS, SHORT_RUN_STEPS } from "../../core/rollout/health/script.ts";
import type { Scripts } from "../../core/rollout/health-rule.ts";
import { type Verdict, waiting } from "../../core/rollout/verdict.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { ScriptPort } from "../../ports/script-port.ts";
import { Timer } from "../runtime/timers.ts";

/** What a stack's long runs may take in each period: about a second of CPU time. */
const BUDGET_STEPS = 10 * LONG_RUN_STEPS;
const PERIOD_MS = 60_000;

/**
 * Once the budget is spent, a script stops after this many objects have needed a long run. With one, a single odd
 * object would stop it for all others.
 */
const REFUSED_OBJECTS_MAX = 3;

/** The verdict of an object whose script has to wait for the next period. */
export const BUDGET_SPENT = waiting(
  "NotReady",
  "the health script has not run: the stack's budget for slow scripts is spent, and is renewed each minute",
);

/**
 * Runs the health scripts of one stack. Short runs are free, so an ordinary script works on any number of objects,
 * whatever the stack's other scripts do. The budget is in steps, which a busy machine does not use up.
 */
export class ScriptBudget {
  readonly #scripts: ScriptPort;
  readonly #onRenewed: () => void;
  readonly #period: Timer;
  /** With one run at a time for each stack, the stacks take turns. */
  readonly #oneAtATime = pLimit(1);
  #spentSteps = 0;
  /** By script: the objects that were refused a long run in this period. */
  #refused = new Index<string>();
  #hasRefused = false;

  /** @param onRenewed Called at the end of a period in which a verdict was `BUDGET_SPENT`. */
  constructor(scripts: ScriptPort, clock: ClockPort, onRenewed: () => void) {
    this.#scripts = scripts;
    this.#period = new Timer(clock);
    this.#onRenewed = onRenewed;
  }

  async assess({ cel, lua }: Scripts, object: JsonObject, nowMs: number): Promise<Verdict> {
    return this.#oneAtATime(async () => {
      const script = lua ?? JSON.stringify(cel);
      if (this.#refused.get(script).size >= REFUSED_OBJECTS_MAX) return BUDGET_SPENT;
      const request = { cel, lua, object, nowMs };
      let run = await this.#scripts.run({ ...request, stepsMax: SHORT_RUN_STEPS });
      if (run?.isAtLimit === false) return run.verdict;
      if (run !== undefined && this.#spentSteps < BUDGET_STEPS) {
        run = await this.#scripts.run({ ...request, stepsMax: LONG_RUN_STEPS });
        if (run !== undefined) {
          this.#charge(run.isAtLimit ? LONG_RUN_STEPS : run.steps);
          return run.verdict;
        }
      }
      if (run === undefined) this.#charge(BUDGET_STEPS);
      this.#refused.add(script, objectKey(idOf(object)));
      this.#hasRefused = true;
      return BUDGET_SPENT;
    });
  }

  stop(): void {
    this.#period.stop();
  }

  #charge(steps: number): void {
    if (this.#spentSteps === 0) this.#period.set(PERIOD_MS, () => this.#renew());
    this.#spentSteps += steps;
  }

  #renew(): void {
    if (this.#hasRefused) this.#onRenewed();
    this.#spentSteps = 0;
    this.#refused = new Index();
    this.#hasRefused = false;
  }
}

import type { StackWait } from "../../../core/plan/model/snapshot.ts";
import { createStackWait } from "../../../core/plan/stacks/stack-wait.ts";
import type { StackHold } from "../../../core/target/holds.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { HoldContext, ProjectWait } from "./context.ts";

/** How long a stack counts as new, and so waits for relatives that start with it. */
const START_WAIT_MS = 120_000;

const EXPLANATIONS: Readonly<Record<ProjectWait["cause"], string>> = {
  replaced: "it has new settings for this stack",
  provisional: "its AppProject has not admitted its newest declarations",
  unread: "its files have this Application's AppProject, and it has not read them",
  unfetched: "it may not have fetched this commit, which may change this Application's AppProject",
  behind: "it is reading a commit that may change this Application's AppProject",
  starting: "it is starting, and may declare the AppProject default or argocd-cm",
  unsearched: "its files are being searched for this Application's AppProject",
};

/** Holds a stack's changes while the limits of its AppProject may not be those of its commit. */
export class ProjectHold {
  readonly #setup: StackSetup;
  readonly #relatives: HoldContext["registry"]["children"]["projects"];
  readonly #startedAtMs: number;
  /** Whether the newest plan was held. */
  #wasHeld: boolean | undefined;
  /** Until the stack is first admitted, it waits for starting relatives, however long they take. */
  #wasAdmitted = false;

  constructor({ registry, setup }: HoldContext) {
    this.#setup = setup;
    this.#relatives = registry.children.projects;
    this.#startedAtMs = setup.ports.clock.now();
  }

  get hold(): StackHold | undefined {
    return this.#wasHeld ? { cause: "project" } : undefined;
  }

  get isStarting(): boolean {
    return this.#setup.ports.clock.now() < this.#startedAtMs + START_WAIT_MS;
  }

  get wait(): ProjectWait | undefined {
    return this.#relatives.findWait(this.#setup.config, this.#awaitsStartingRelatives);
  }

  /** Whether the newest plan, or else the first, is held. */
  get isProvisional(): boolean {
    return this.#setup.term !== undefined && (this.#wasHeld ?? this.wait !== undefined);
  }

  /** Whether the project may be about to permit what it forbids now. */
  get mayBeWidened(): boolean {
    return ["replaced", "unfetched", "behind"].includes(this.wait?.cause ?? "");
  }

  /** See `ProjectRelatives.check`. */
  check(): ProjectWait | undefined {
    const wait = this.#relatives.check(this.#setup.config, this.#awaitsStartingRelatives);
    this.#wasAdmitted ||= wait === undefined;
    return wait;
  }

  beginPass(isRollback: boolean): readonly StackWait[] {
    const wait = isRollback ? undefined : this.check();
    this.#wasHeld = wait !== undefined;
    return wait ? [createStackWait(wait.stack, "NotObserved", EXPLANATIONS[wait.cause])] : [];
  }

  /** A stack that has just started may be admitted before a later commit adds a relative. */
  get #awaitsStartingRelatives(): boolean {
    return this.isStarting || !this.#wasAdmitted;
  }
}

import type { WaitProgress } from "../../../agent/operations/wait.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import { DETAILED_STACKS_MAX, describeStack } from "../../../core/report/messages/overview.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { assess } from "../../../core/state/verdict/assessment.ts";
import type { CommandRun } from "../../invocation/invocation.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { paintLines } from "../../terminal/line.ts";

/** A parent may have thousands of children, so they are read less often than it is. */
const CHILDREN_POLL_MS = 5_000;

type ChildReader = (parent: StackStatus) => Promise<readonly StackStatus[]>;

/** Prints each change in the state of an awaited stack, and finds out whether its rollout has failed. */
export class RolloutWatcher {
  readonly #run: CommandRun<"wait">;
  readonly #readChildren: ChildReader;
  readonly #printed = new Map<string, string>();
  #childrenDueAtMs = 0;

  constructor(run: CommandRun<"wait">, readChildren: ChildReader) {
    this.#run = run;
    this.#readChildren = readChildren;
  }

  /** @returns the name of the stack or descendant in which the commit has failed. */
  async observe(progress: WaitProgress): Promise<string | undefined> {
    const { status, hasCommit, isRolledOut, isHeld, isRejected } = progress;
    if (isRolledOut || hasCommit === undefined) return undefined;
    if (isHeld === true) return status.name;
    if (!hasCommit && isRejected !== true) {
      // A failure of an earlier commit says nothing about this one, which may be its fix.
      this.#print(status, `waiting for ${shortCommit(this.#run.command.commit)}; now `);
      return undefined;
    }
    this.#print(status);
    if (isRejected === true || hasFailed(status)) return status.name;
    const children = await this.#readStuckChildren(status);
    for (const child of children.slice(0, DETAILED_STACKS_MAX)) this.#print(child);
    return children.find(hasFailed)?.name;
  }

  /** A child that the parent counts as progressing may still have the status of an earlier commit. */
  async #readStuckChildren(parent: StackStatus): Promise<readonly StackStatus[]> {
    const stuck = parent.children?.notInSync.filter(({ isProgressing }) => !isProgressing) ?? [];
    const nowMs = this.#run.context.now();
    if (stuck.length === 0 || nowMs < this.#childrenDueAtMs) return [];
    this.#childrenDueAtMs = nowMs + CHILDREN_POLL_MS;
    const names = new Set(stuck.flatMap(({ name, below = [] }) => [name, ...below]));
    return (await this.#readChildren(parent)).filter(({ name }) => names.has(name));
  }

  #print(status: StackStatus, prefix = ""): void {
    const { stderr } = this.#run.context;
    const { state, cause } = describeStack({ status });
    const text = `${status.name}: ${prefix}${state}${cause === "" ? "" : `; ${cause}`}`;
    if (this.#printed.get(status.name) === text) return;
    this.#printed.set(status.name, text);
    stderr.write(paintLines([[text]], stderr.palette));
  }
}

/** A step that still runs, or a change that awaits approval, may be the repair. */
function hasFailed(status: StackStatus): boolean {
  const { commitStatus, exitCode, isQuiescent } = assess(status);
  const isFailure = commitStatus === "failure" || exitCode === EXIT_CODES.invalidInput;
  return isFailure && isQuiescent && status.approval === undefined;
}

import { childStateOf } from "../../core/report/status/children.ts";
import { findUnconfirmedCommit } from "../../core/state/status/actions.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { readStoredStatus } from "../state/stored-status.ts";

/** How long a parent may list a child that has no status. The child is removed, or cannot start. */
const PARENT_LAG_MS = 15_000;
/** The most statuses that one check reads. */
const READS_MAX = 200;

/** Whether the status asks for the prune confirmation that the user has just given. */
export function asksForConfirmation({ source, state }: Reconciler, status: StackStatus): boolean {
  const commits = [state.current?.content.confirmedPrune || source.tip, source.tip];
  const commit = findUnconfirmedCommit(status);
  return commit !== undefined && commits.includes(commit);
}

/**
 * Follows a prune confirmation through a family that another process runs. Each stack stores its own status, so
 * a parent looks settled until its children have seen the confirmation, and it has seen their progress.
 */
export class ConfirmationWait {
  readonly #stack: Reconciler;
  #laggingSinceMs: number | undefined;

  /** @param laggingSinceMs Continues the wait of another instance. */
  constructor(stack: Reconciler, laggingSinceMs?: number) {
    this.#stack = stack;
    this.#laggingSinceMs = laggingSinceMs;
  }

  get laggingSinceMs(): number | undefined {
    return this.#laggingSinceMs;
  }

  /** Whether the stack's settled status is still to change. @throws {ClusterError} */
  async isOutdated(status: StackStatus): Promise<boolean> {
    if (asksForConfirmation(this.#stack, status)) return true;
    const descendants = await this.#readDescendants(status);
    const nowMs = this.#stack.setup.ports.clock.now();
    const sinceMs = this.#laggingSinceMs ?? nowMs;
    this.#laggingSinceMs = descendants === "ahead" ? sinceMs : undefined;
    return descendants === "ahead" ? nowMs - sinceMs < PARENT_LAG_MS : descendants === "working";
  }

  async #readDescendants(parent: StackStatus): Promise<"working" | "ahead" | "settled"> {
    const unsynced = [...(parent.children?.notInSync ?? [])];
    let isAhead = false;
    // The list grows while it is walked.
    for (const [index, { name }] of unsynced.entries()) {
      if (index === READS_MAX) break;
      const { status } = await readStoredStatus(this.#stack.setup, name);
      if (status.notEnforcing !== undefined) continue;
      const isWorking =
        asksForConfirmation(this.#stack, status) || childStateOf(name, status).isProgressing;
      if (status.inSync || status.tip === "") isAhead = true;
      else if (isWorking) return "working";
      unsynced.push(...(status.children?.notInSync ?? []));
    }
    return isAhead ? "ahead" : "settled";
  }
}

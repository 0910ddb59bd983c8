import type { Action } from "../core/config/access/verbs.ts";
import type { Parsed } from "../core/model/base/problem.ts";
import type { PlanBlock } from "../core/report/diff/plan-blocks.ts";

/** A request whose user has the verb on the stack, and on those that are below it now. */
export interface ActionRequest {
  readonly stack: string;
  readonly verb: Action;
  readonly user: string;
  readonly reason: string;
  readonly to?: string | undefined;
  readonly until?: string | undefined;
  /** The full id of one of the stack's objects. */
  readonly object?: string | undefined;
  readonly for?: string | undefined;
  readonly end?: boolean | undefined;
  /** Whether a sync also deletes what a manual Application no longer has. */
  readonly prune?: boolean | undefined;
  /** Whether a rollback also downgrades workloads on their data. */
  readonly allowDowngrade?: boolean | undefined;
  /** Set for the page of a form, which must change nothing. */
  readonly isPreview: boolean;
  /** Set for the form of a resume, if its user may get the stack. The verb `resume` alone shows no object. */
  readonly showsSteps?: boolean;
  /** The digest of the plan that the user has seen. */
  readonly plan?: string | undefined;
  readonly command?: CommandRequest | undefined;
}

/** Set by a command with `--server`, which asks its user nothing and prints the result itself. */
export interface CommandRequest {
  /** Whether the user did not name the stack, as with `--all`. */
  readonly isForAll?: boolean | undefined;
  readonly isDryRun?: boolean | undefined;
  readonly timeoutMs?: number | undefined;
  /** The commit of `sync --commit`. */
  readonly reviewed?: string | undefined;
  readonly confirmedPrune?: string | undefined;
  readonly confirmedReset?: string | undefined;
}

export interface ActionResult {
  /** Only `done` changes anything. `plan-changed` comes with the new plan. */
  readonly outcome: "done" | "planned" | "plan-changed" | "invalid" | "refused" | "denied";
  /** What the command of the same name would print. Empty if the request's own verb is `denied`. */
  readonly message: string;
  /** `message` for the page to draw, if it has a plan. */
  readonly blocks?: readonly PlanBlock[];
  readonly plan?: string;
  /** What a person must agree to, beyond the plan, before the page's form can be sent. */
  readonly consent?: string;
  /** Set if a rollback keeps an object that `allowDowngrade` would take back. */
  readonly keepsData?: boolean;
  /** The newest commit that `fetch` has found. */
  readonly commit?: string;
  /** The commit that a `sync` has approved. */
  readonly approved?: string | undefined;
  /** The commit that last changed the stack, if `approved` did not. */
  readonly approvedChange?: string | undefined;
  /** For a `command`, in place of `message`. */
  readonly document?: Parsed<unknown>;
}

/** A stack as RBAC names it. It need not exist. An empty field stands for all. */
export interface StackScope {
  readonly namespace: string;
  readonly name: string;
}

/**
 * Whether the user may take the action on these stacks too. If not, its outcome is `denied`.
 * @param verb Asks for this verb instead of the request's.
 */
export type ReachCheck = (stacks: readonly StackScope[], verb?: Action) => Promise<boolean>;

/** @throws {AgentError} */
export type StackActions = (request: ActionRequest, mayReach: ReachCheck) => Promise<ActionResult>;

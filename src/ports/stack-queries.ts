import type { Parsed } from "../core/model/base/problem.ts";

/** Raised when a command of the previous release could misread the answers to queries and actions. */
export const COMMAND_PROTOCOL = 1;

export type StackQueryName =
  | "status"
  | "history"
  | "graph"
  | "selection"
  | "awaited"
  | "owner"
  | "commit-progress"
  | "rollback-progress"
  | "sync-progress";

/** What a command with `--server` asks. */
export interface StackQuery {
  readonly name: StackQueryName;
  /** `undefined` selects all that are `visible`. */
  readonly stack: string | undefined;
  readonly parameters: Readonly<Record<string, string>>;
  /** The names of the stacks that the user may see. */
  readonly visible: ReadonlySet<string>;
  /** Finds them again, among the stacks that the replica has now. @throws {ClusterError} */
  readonly reviewAgain: () => Promise<ReadonlySet<string>>;
}

/**
 * A value may name other stacks, so the caller must conceal it. Problems name none.
 * @throws {AgentError}
 */
export type StackQueries = (query: StackQuery) => Promise<Parsed<unknown>>;

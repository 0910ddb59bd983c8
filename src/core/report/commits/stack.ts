import type { LoggedChange } from "../../changes/log.ts";
import type { Mode } from "../../model/base/mode.ts";
import type { CommitSummary } from "../../state/status/stack-change.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import type { SharedPromotion } from "./promotion.ts";

/** Its text is masked. */
export interface KnownCommit extends CommitSummary {
  readonly parents: readonly string[];
  /** RFC 3339. Empty if it is unknown. */
  readonly at: string;
}

/** The recent commits of one ref, by id. */
export type RecentCommits = ReadonlyMap<string, KnownCommit>;

/** What is needed to follow a commit through a stack. */
export interface FollowingStack {
  readonly status: StackStatus;
  readonly mode: Mode;
  /** The stored rollout history. */
  readonly rollouts?: string | undefined;
  /** The stored log of changes. It may name other teams' stacks. */
  readonly changes?: string | undefined;
  /** For a child, its ancestors' changes that may concern it. They have the commits that it has not been given. */
  readonly listAncestorChanges?: () => readonly LoggedChange[];
  /** The promotion of the stack, or of the stack that it is promoted with. */
  readonly promotion?: SharedPromotion | undefined;
  /** `undefined` for an artifact, before the first fetch, and while Git cannot be read. */
  readonly readRecent?: () => Promise<RecentCommits | undefined>;
}

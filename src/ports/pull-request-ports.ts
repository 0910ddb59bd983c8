import type { StatusFile } from "../core/report/fleet/status-file.ts";
import type { ForgePort } from "./forge-port.ts";
import type { ProposalBranchPort } from "./proposal-branch-port.ts";

/**
 * The ports for pull requests that have a branch each, such as reverts and hot-fixes. A top-level
 * stack shares them with all its descendants.
 */
export interface PullRequestPorts {
  readonly forge: ForgePort;
  /** The top-level stack's source. `findBaseBranch` says which branch the pull requests target. */
  readonly base: { readonly url: string; readonly branch: string };
  readonly labels: readonly string[];
  readonly branchOf: (name: string) => Omit<ProposalBranchPort, "close">;
  /** Those of all clusters, as of a few minutes ago. Anyone who can push may have written them. @throws {SourceError} */
  readonly readStatusFiles: () => Promise<readonly StatusFile[]>;
  close(): Promise<void>;
}

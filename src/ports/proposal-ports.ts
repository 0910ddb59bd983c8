import type { ForgePort } from "./forge-port.ts";
import type { ProposalBranchPort } from "./proposal-branch-port.ts";

/** The ports for a stack's proposal: the pull request that proposes its drift as a change in Git. */
export interface ProposalPorts {
  readonly forge: ForgePort;
  readonly branch: ProposalBranchPort;
}

import type { ForgePort } from "./forge-port.ts";
import type { ProposalBranchPort } from "./proposal-branch-port.ts";

/** The ports for a stack that has a pull request configured. */
export interface ProposalPorts {
  readonly forge: ForgePort;
  readonly branch: ProposalBranchPort;
}

import type { ForgePort } from "./forge-port.ts";
import type { OfferBranchPort } from "./offer-branch-port.ts";

/** The ports for a stack that has a pull request configured. */
export interface OfferPorts {
  readonly forge: ForgePort;
  readonly branch: OfferBranchPort;
}

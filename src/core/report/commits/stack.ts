import type { Mode } from "../../model/base/mode.ts";
import type { StackStatus } from "../documents/status-document.ts";
import type { SharedPromotion } from "./promotion.ts";
import type { StackRepository } from "./repository.ts";

/** What is needed to follow a commit through a stack. */
export interface FollowingStack {
  readonly status: StackStatus;
  readonly mode: Mode;
  /** The stored rollout history. */
  readonly rollouts?: string | undefined;
  /** The promotion of the stack, or of the stack that it is promoted with. */
  readonly promotion?: SharedPromotion | undefined;
  readonly repository?: () => StackRepository;
  /** The images of the workloads in Git, by object id. */
  readonly images?: () => ReadonlyMap<string, readonly string[]>;
}

import type { ObjectKey } from "../../model/object/object-id.ts";
import type { Graph } from "../../rollout/graph/model/edge.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import type { PodChange } from "../../state/status/pod-change.ts";

/** What inferred edges need to know about the other stacks of this process. It stays valid for one pass. */
export interface ForeignCalls {
  /** The graph of the one stack that has the object in Git. */
  readonly findGraph: (key: ObjectKey) => Graph | undefined;
  /** The workloads that have an address of the Service. */
  readonly findCallers: (service: ObjectKey) => readonly ObjectKey[];
  /** A stack that has not read its objects yet. `unread` needs an `other-stacks` query. */
  readonly findStarting: () => { readonly stack: string } | "unread" | undefined;
  /** `unread` needs a `stacks` query. */
  readonly findChange: (key: ObjectKey, waiter: ObjectKey) => ForeignWait | "unread" | undefined;
}

/** Why something must wait for another stack. */
export interface ForeignWait extends Pick<Blocker, "reason" | "have"> {
  /** For a call: the unfinished change of the pods at its other end. Absent while that is unknown. */
  readonly change?: PodChange;
}

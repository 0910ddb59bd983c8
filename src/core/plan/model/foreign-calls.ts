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
  readonly findChange: (key: ObjectKey, waiter: ObjectKey) => ForeignPodChange | undefined;
}

export type ForeignWait = Pick<Blocker, "reason" | "have">;

/** An unfinished change of a workload's pods in another stack. */
export type ForeignPodChange =
  /** It needs a `target-stack` query. */
  | { readonly kind: "unread"; readonly stack: string }
  /** Its stack has yet to show whether it has one. */
  | { readonly kind: "unknown"; readonly wait: ForeignWait }
  | { readonly kind: "known"; readonly change: PodChange; readonly wait: ForeignWait };

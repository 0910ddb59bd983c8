import type { Manifest } from "../manifests/manifest.ts";
import type { ObjectKey } from "../model/object/object-id.ts";
import type { Graph } from "../rollout/graph/model/edge.ts";

/** The desired state of a stack at one commit. */
export interface DesiredState {
  readonly revision: string;
  /** Sorted by object key; ids unique. */
  readonly manifests: readonly Manifest[];
  readonly graph: Graph;
  /** Objects with Argo CD's `Skip` hook, which are neither applied nor pruned. */
  readonly skipped?: ReadonlySet<ObjectKey>;
  /** Whether the stack's path declares a child stack, and so does not count as empty. */
  readonly hasChildren?: boolean;
  /** The files in Git that may have manifests, and that an ignore rule or a convention leaves out. */
  readonly ignoredFiles?: readonly string[] | undefined;
  /** The hooks that run when the child is removed. Until then they are only stored. */
  readonly deleteHooks?: readonly Manifest[];
}

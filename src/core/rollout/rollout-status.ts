import type { JsonObject } from "../model/object/json.ts";
import type { HealthRule } from "./health-rule.ts";
import type { Verdict } from "./verdict.ts";

/** The facts about a kind's schema and subresources that health rules need. */
export interface KindFacts {
  /** The kind serves a `status` subresource. Without one, status writes bump `generation`. */
  readonly hasStatusSubresource: boolean;
  /** The kind's schema declares `status.observedGeneration`, so a missing value means "not observed". */
  readonly declaresObservedGeneration: boolean;
  /** The `specReplicasPath` of the kind's CRD, as a JSON Pointer. */
  readonly replicasPath?: string;
  /**
   * The `status` fields in its CRD, and whether unknown fields are preserved (`isOpen`). Absent if there
   * is no readable CRD.
   */
  readonly statusSchema?:
    | { readonly fields: readonly string[]; readonly isOpen: boolean }
    | undefined;
  /** The fields that its CRD makes a number, an enum, a quantity or a time, such as `spec.ports.port`. */
  readonly typedFields?: readonly string[];
}

/** The objects that a custom resource owns. */
export interface OwnedResources {
  /** The workloads and pods that it owns at any depth, and the custom resources in between. */
  readonly objects: readonly JsonObject[];
  /** The workload from which it takes its pod template. */
  readonly templateWorkload: JsonObject | undefined;
  /** Pods or a built-in workload kind could not be listed. */
  readonly isPartial: boolean;
  /**
   * Why such a list failed. Unset if it was forbidden: waiting would not fix that, so it must not
   * close a gate.
   */
  readonly unreadable: string | undefined;
}

/** The live object and the related objects from which its rollout is assessed, from one read. */
export interface RolloutStatus {
  /** The live object, with status. */
  readonly object: JsonObject;
  /**
   * The pods that match `podSelectionOf(object)`, with any owner. `findLivePods` picks the
   * object's own.
   */
  readonly pods: readonly JsonObject[];
  /** Its pods or ReplicaSets have not been listed yet, so the empty lists do not mean that it has none. */
  readonly awaitsPodList?: true;
  /** The last of its pods that the watch saw end. A StatefulSet or DaemonSet deletes such a pod at once. */
  readonly endedPod?: JsonObject | undefined;
  /** For a Deployment, the ReplicaSets that match its selector. Otherwise empty. */
  readonly replicaSets: readonly JsonObject[];
  /**
   * The objects picked by `findRelatedReads`: a custom resource's pods, a pending claim's
   * StorageClass, a StatefulSet's claims and the StorageClasses, or the Jobs in a CronJob's namespace.
   */
  readonly related?: readonly JsonObject[] | undefined;
  /** Absent for a built-in kind, and for a custom resource that runs nothing. */
  readonly owned?: OwnedResources | undefined;
  /** For a resource with a primary: those objects of `findCopiedSources` that could be read. */
  readonly copiedSources?: readonly JsonObject[] | undefined;
  /** For a workload: the resource, such as a Canary, whose primary serves in its place. */
  readonly servedBy?: RolloutStatus | undefined;
  readonly facts: KindFacts;
  /** The configured health rule for the kind. */
  readonly rule?: HealthRule | undefined;
  /** What the rule's `cel` and `lua` say about `object`. Absent until they have run. */
  readonly scriptVerdict?: Verdict | undefined;
  /** When the read began, or when the cached status last changed, in epoch milliseconds. */
  readonly readAtMs: number;
  /** `fresh` means read from the server for this decision. Only a fresh status can open a gate. */
  readonly freshness: "cache" | "fresh";
}

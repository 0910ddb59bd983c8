import type { JsonObject } from "../object/json.ts";
import type { HealthRule } from "./health-rule.ts";

/** What the API server serves for a kind, as far as health rules need it. */
export interface KindFacts {
  /** The kind serves a `status` subresource. Without one its own status writes bump `generation`. */
  readonly hasStatusSubresource: boolean;
  /** Its schema declares `status.observedGeneration`: then an absent one means "not observed". */
  readonly declaresObservedGeneration: boolean;
  /** The `specReplicasPath` of its CRD, as a pointer. */
  readonly replicasPath?: string;
  /** The fields of `status` in its CRD, and whether it keeps others too. Absent if there is no CRD that we may read. */
  readonly statusSchema?:
    | { readonly fields: readonly string[]; readonly isOpen: boolean }
    | undefined;
}

/** What a custom resource runs. */
export interface Owned {
  /** The workloads and pods that it owns at any depth, and the custom resources in between. */
  readonly objects: readonly JsonObject[];
  /** The workload from which it takes its pod template. */
  readonly templateSource: JsonObject | undefined;
  /** Some kind of workload could not be listed. */
  readonly isPartial: boolean;
  /** Why, unless a permission is missing. That would not end by waiting, so it holds nothing. */
  readonly unreadable: string | undefined;
}

/** All that one read says about how far one object is rolled out. */
export interface RolloutReading {
  /** The live object, with status. */
  readonly object: JsonObject;
  /** Workloads: the pods that its selector finds (the rules check the owner). Else empty. */
  readonly pods: readonly JsonObject[];
  /** Deployments: the ReplicaSets that its selector finds. Else empty. */
  readonly replicaSets: readonly JsonObject[];
  /** The result of `findRelated`: the pods that a custom resource owns, or the StorageClass of a pending claim. */
  readonly related?: readonly JsonObject[] | undefined;
  /** Absent for a built-in kind, and for a custom resource that runs nothing. */
  readonly owned?: Owned | undefined;
  readonly facts: KindFacts;
  /** What the user's config says of the kind's health. */
  readonly rule?: HealthRule | undefined;
  /** Epoch milliseconds at which the read began; for the cache, of the newest event in it. */
  readonly readAtMs: number;
  /** `fresh`: read from the server for this decision; only such a reading opens a gate. */
  readonly source: "cache" | "fresh";
}

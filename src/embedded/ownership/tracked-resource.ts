import { EMPTY_SET, type FieldSet, fieldSetOf } from "../../core/ownership/fields/field-set.ts";
import type { Schema } from "../schema/schema.ts";
import { excludePaths, fieldPathOf } from "./values/field-sets.ts";

/** What ownership has to know of a kind. Every `Resource` is one. */
export interface TrackedResource {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  /** Of the whole object. */
  readonly schema: Schema;
  readonly isCustom: boolean;
  readonly subresources: readonly { readonly name: string }[];
  /**
   * All versions in which entries may be: those of a built-in kind that are served, those that a CRD names. When it is left
   * out, only `version` of a built-in kind, and any of a custom one.
   */
  readonly versions?: readonly string[];
  /** Where the number of replicas is, for a kind that can be scaled. */
  readonly scale?: { readonly specReplicas: readonly string[] } | undefined;
}

/** Which endpoint of a kind a request came through. */
export interface Endpoint {
  readonly resource: TrackedResource;
  /** Empty for the object itself. */
  readonly subresource: string;
}

const STATUS = fieldSetOf([fieldPathOf("status")]);
const SPEC = fieldSetOf([fieldPathOf("spec")]);

/** What some kinds besides `spec` do not take from a write through their status. By group and kind. */
const OF_STATUS: ReadonlyMap<string, FieldSet> = new Map([
  ["apps/Deployment", fieldSetOf([fieldPathOf("spec"), fieldPathOf("metadata", "labels")])],
  [
    "/Pod",
    fieldSetOf([
      fieldPathOf("spec"),
      fieldPathOf("metadata", "deletionTimestamp"),
      fieldPathOf("metadata", "ownerReferences"),
    ]),
  ],
  ["storage.k8s.io/VolumeAttachment", fieldSetOf([fieldPathOf("spec"), fieldPathOf("metadata")])],
]);

/**
 * The members of a set that can be owned through this endpoint: the status only through its subresource, where the kind
 * has one, and the spec only through the object itself.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function trackedPart(set: FieldSet, endpoint: Endpoint): FieldSet {
  return excludePaths(set, resetPaths(endpoint));
}

function resetPaths({ resource, subresource }: Endpoint): FieldSet {
  if (subresource === "status") {
    return OF_STATUS.get(`${resource.group}/${resource.kind}`) ?? SPEC;
  }
  const hasStatus = resource.subresources.some(({ name }) => name === "status");
  return hasStatus && subresource === "" ? STATUS : EMPTY_SET;
}

/** Who writes through an endpoint, and when. */
export interface Writer extends Endpoint {
  /** Name of the field manager. */
  readonly manager: string;
  /** Epoch milliseconds. */
  readonly now: number;
}

import {
  EMPTY_SET,
  type FieldSet,
  fieldSetOf,
} from "../../../src/core/drift/ownership/fields/field-set.ts";
import type { Schema } from "../schema/schema.ts";
import { excludePaths, fieldPathOf } from "./values/field-sets.ts";

/** The part of a `Resource` that ownership tracking needs. */
export interface TrackedResource {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  /** The schema of the whole object. */
  readonly schema: Schema;
  readonly isCustom: boolean;
  readonly subresources: readonly { readonly name: string }[];
  /**
   * The API versions that `managedFields` entries may have: the served ones of a built-in kind, or those
   * that a CRD lists. If unset, a built-in kind allows only `version`, and a custom kind allows any
   * version.
   */
  readonly versions?: readonly string[];
  /** The path of the replica count, if the kind has a scale subresource. */
  readonly scale?: { readonly specReplicas: readonly string[] } | undefined;
}

/** The API endpoint that a request came through: the object itself, or one of its subresources. */
export interface Endpoint {
  readonly resource: TrackedResource;
  /** Empty for the object itself. */
  readonly subresource: string;
}

const STATUS = fieldSetOf([fieldPathOf("status")]);
const SPEC = fieldSetOf([fieldPathOf("spec")]);

/**
 * The fields that a write to the `status` subresource cannot own, for kinds where that is more than
 * `spec`. Keyed by `group/kind`, where the core group is empty.
 */
const UNOWNABLE_THROUGH_STATUS: ReadonlyMap<string, FieldSet> = new Map([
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
 * Keeps the paths that can be owned through this endpoint. If the kind has a status subresource,
 * `status` can be owned only through it, and `spec` only through the object itself.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function ownableFieldsOf(set: FieldSet, endpoint: Endpoint): FieldSet {
  return excludePaths(set, unownablePaths(endpoint));
}

function unownablePaths({ resource, subresource }: Endpoint): FieldSet {
  if (subresource === "status") {
    return UNOWNABLE_THROUGH_STATUS.get(`${resource.group}/${resource.kind}`) ?? SPEC;
  }
  const hasStatus = resource.subresources.some(({ name }) => name === "status");
  return hasStatus && subresource === "" ? STATUS : EMPTY_SET;
}

/** The manager, endpoint and time of a write. */
export interface Writer extends Endpoint {
  /** Name of the field manager. */
  readonly manager: string;
  /** Epoch milliseconds. */
  readonly now: number;
}

import { StatusError, unsupportedMediaType } from "../../base/status-error.ts";

/** @see https://kubernetes.io/docs/reference/using-api/api-concepts/#patch-and-apply */
export const JSON_PATCH = "application/json-patch+json";
export const MERGE_PATCH = "application/merge-patch+json";
export const STRATEGIC_PATCH = "application/strategic-merge-patch+json";
export const APPLY_PATCH = "application/apply-patch+yaml";

const COMMON_PATCH_TYPES = [JSON_PATCH, MERGE_PATCH, APPLY_PATCH];

/** The patch media types that a kind accepts. */
export function patchTypesOf({ isCustom }: { readonly isCustom: boolean }): readonly string[] {
  return isCustom ? COMMON_PATCH_TYPES : [...COMMON_PATCH_TYPES, STRATEGIC_PATCH];
}

/** The 415 error for an unsupported patch type. */
export function unsupportedPatchType({ isCustom }: { readonly isCustom: boolean }): StatusError {
  if (isCustom) return unsupportedMediaType(COMMON_PATCH_TYPES);
  return new StatusError(415, {
    reason: "UnsupportedMediaType",
    message: "415: Unsupported Media Type",
    details: {},
  });
}

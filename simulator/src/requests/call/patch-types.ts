import { StatusError, unknownFormat } from "../../base/status-error.ts";

/** @see https://kubernetes.io/docs/reference/using-api/api-concepts/#patch-and-apply */
export const JSON_PATCH = "application/json-patch+json";
export const MERGE_PATCH = "application/merge-patch+json";
export const STRATEGIC_PATCH = "application/strategic-merge-patch+json";
export const APPLY_PATCH = "application/apply-patch+yaml";

const FOR_ALL = [JSON_PATCH, MERGE_PATCH, APPLY_PATCH];

/** The patch media types that a kind accepts. */
export function patchTypesOf({ isCustom }: { readonly isCustom: boolean }): readonly string[] {
  return isCustom ? FOR_ALL : [...FOR_ALL, STRATEGIC_PATCH];
}

/** The 415 error for an unsupported patch type. */
export function wrongPatchType({ isCustom }: { readonly isCustom: boolean }): StatusError {
  if (isCustom) return unknownFormat(FOR_ALL);
  return new StatusError(415, {
    reason: "UnsupportedMediaType",
    message: "415: Unsupported Media Type",
    details: {},
  });
}

import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import { canonicalText, type JsonObject, objectAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { Manifest } from "../manifest.ts";
import { setField, stableTextOf, withoutGeneratedValues } from "./generated/generated-fields.ts";

/**
 * Marks a digest that covers the patterns of generated fields. A manifest whose generated fields have
 * no fixed text keeps the digest of version 1, which has no mark.
 */
export const DIGEST_VERSION = "v2-";

/**
 * The digest prefix of an object that holds secret values. It marks the live object as sensitive,
 * so that its values stay masked after they are removed from Git.
 */
const SECRET_PREFIX = "secret-";

const DIGEST_LENGTH = 32;

export interface Digests {
  readonly plain: Digest;
  /** A keyed digest, for content with secret values. The key prevents offline guessing. */
  readonly keyed: Digest;
}

/**
 * Sets `digest` on a manifest that depends on more than its commit, such as on a chart or
 * variables. Generated values and the mode annotation are not digested. A manifest that was stored
 * without patterns keeps its digest.
 */
export function withDigest(manifest: Manifest, digests: Digests): Manifest {
  const { body, rendering } = manifest;
  if (rendering === undefined || lacksPatterns(manifest)) return manifest;
  const stableBody = withoutGeneratedValues(body, rendering.generated);
  const { [CONTROL_KEYS.mode]: _, ...annotations } =
    objectAt(stableBody, "metadata", "annotations") ?? {};
  const text = canonicalText(setField(stableBody, ["metadata", "annotations"], annotations));
  const version = rendering.generated.some((each) => stableTextOf(each)) ? DIGEST_VERSION : "";
  const digest = rendering.isSensitive
    ? SECRET_PREFIX + version + digests.keyed(text).slice(-DIGEST_LENGTH)
    : version + digests.plain(text).slice(-DIGEST_LENGTH);
  return { ...manifest, digest };
}

export function hasGeneratedFields({ rendering }: Manifest): boolean {
  return (rendering?.generated.length ?? 0) > 0;
}

/** Whether the manifest is from a revision that was stored before charts were pinned. */
export function lacksPatterns({ rendering }: Manifest): boolean {
  return rendering?.generated.some(({ pinned }) => pinned === undefined) === true;
}

export function hasDigestVersion(digest: string): boolean {
  return digest.includes(DIGEST_VERSION);
}

/** The digest of the manifest that was last applied to a live object. */
export function appliedDigestOf(live: JsonObject | undefined): string | undefined {
  return live === undefined ? undefined : annotationOf(live, CONTROL_KEYS.rendered);
}

/** Stands for the digest of a missing object whose last manifest is not known. It matches none. */
export const UNKNOWN_DIGEST = "unknown";

/** Whether any of these digests belongs to a manifest with secret values. */
export function isAnyDigestSensitive(...digests: readonly (string | undefined)[]): boolean {
  return digests.some((digest) => digest?.startsWith(SECRET_PREFIX) === true);
}

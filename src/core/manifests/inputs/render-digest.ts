import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import { canonicalText, type JsonObject, objectAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { Manifest } from "../manifest.ts";
import { setField, withoutGeneratedValues } from "./generated/generated-fields.ts";

/** Marks the digest of an object that holds secret values, so that they stay masked after Git drops them. */
const SECRET_PREFIX = "secret-";

const DIGEST_LENGTH = 32;

export interface Digests {
  readonly plain: Digest;
  /** For content with secret values. The key prevents offline guessing. */
  readonly keyed: Digest;
}

/** Identifies the content of a manifest that its commit alone does not determine. Generated values and the mode do not count. */
export function withDigest(manifest: Manifest, digests: Digests): Manifest {
  const { body, rendering } = manifest;
  if (rendering === undefined) return manifest;
  const fixed = withoutGeneratedValues(body, rendering.generated);
  const { [CONTROL_KEYS.mode]: _, ...annotations } =
    objectAt(fixed, "metadata", "annotations") ?? {};
  const text = canonicalText(setField(fixed, ["metadata", "annotations"], annotations));
  const digest = rendering.isSensitive
    ? SECRET_PREFIX + digests.keyed(text).slice(-DIGEST_LENGTH)
    : digests.plain(text).slice(-DIGEST_LENGTH);
  return { ...manifest, digest };
}

/** The digest of the manifest that was last applied to a live object. */
export function appliedDigestOf(live: JsonObject | undefined): string | undefined {
  return live === undefined ? undefined : annotationOf(live, CONTROL_KEYS.rendered);
}

/** Whether one of these versions of an object holds secret values. */
export function isSensitive(...digests: readonly (string | undefined)[]): boolean {
  return digests.some((digest) => digest?.startsWith(SECRET_PREFIX) === true);
}

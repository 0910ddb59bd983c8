import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import { canonicalText, type JsonObject, objectAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { Manifest } from "../manifest.ts";
import {
  type GeneratedField,
  setField,
  withoutGeneratedValues,
} from "./generated/generated-fields.ts";
import { fillPattern, findLetterKeyPattern, generatedValues } from "./generated/generated-text.ts";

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
 * variables. Generated values and the mode annotation are not digested.
 */
export function withDigest(manifest: Manifest, digests: Digests): Manifest {
  const { body, rendering } = manifest;
  if (rendering === undefined) return manifest;
  const { generated, isRevisionTracked = false } = rendering;
  const fields = isRevisionTracked ? generated : generated.map(withLetterKeyPattern);
  const stableBody = withoutGeneratedValues(body, fields);
  const { [CONTROL_KEYS.mode]: _, ...annotations } =
    objectAt(stableBody, "metadata", "annotations") ?? {};
  const text = canonicalText(setField(stableBody, ["metadata", "annotations"], annotations));
  const digest = rendering.isSensitive
    ? SECRET_PREFIX + digests.keyed(text).slice(-DIGEST_LENGTH)
    : digests.plain(text).slice(-DIGEST_LENGTH);
  return { ...manifest, digest };
}

/**
 * The field as earlier versions of Lockstep digested it. Their digests are stored in the cluster,
 * and a different digest would rerun the chart's hooks when Lockstep is upgraded.
 */
function withLetterKeyPattern(field: GeneratedField): GeneratedField {
  const { pattern, other } = field;
  if (pattern === undefined || other === undefined) return field;
  const rendered = fillPattern(pattern, generatedValues(pattern));
  return { ...field, pattern: findLetterKeyPattern(rendered, other) };
}

/** The digest of the manifest that was last applied to a live object. */
export function appliedDigestOf(live: JsonObject | undefined): string | undefined {
  return live === undefined ? undefined : annotationOf(live, CONTROL_KEYS.rendered);
}

/** Whether any of these digests belongs to a manifest with secret values. */
export function isAnyDigestSensitive(...digests: readonly (string | undefined)[]): boolean {
  return digests.some((digest) => digest?.startsWith(SECRET_PREFIX) === true);
}

import type { StackConfig } from "../../core/config/agent-config.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { annotationOf } from "../../core/model/object/live-object.ts";
import type { Checkout } from "./checkout.ts";
import { createContentDigest, digestDeclarations } from "./revision-content.ts";

/**
 * A digest of what an approval covers: a stack's name, settings, objects and declarations. It is the same in
 * every process, and at every commit that changes none of them.
 */
export function digestApprovedContent(
  { declarations, desired: { manifests } }: Checkout,
  { parent, ...settings }: StackConfig,
  digest: Digest,
): string {
  const content = [
    settings,
    parent?.isRemoved,
    createContentDigest(digest)(manifests),
    // The digest of a rendered manifest leaves out its mode.
    manifests.map(({ body }) => annotationOf(body, CONTROL_KEYS.mode)),
    declarations && digestDeclarations(declarations, digest),
  ];
  return digest(JSON.stringify(content)).slice(-16);
}

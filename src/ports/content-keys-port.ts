import type { JsonObject } from "../core/model/object/json.ts";
import type { ContentDigester } from "../core/rollout/restart/source-view.ts";

/**
 * Keyed digests of the contents of Secrets and ConfigMaps, which detect changes without revealing
 * values. The keys are stored in a Secret in the agent's namespace.
 */
export interface ContentKeysPort {
  /** The keys in that Secret, or `undefined` if it has no usable key. */
  open(secret: JsonObject): ContentDigester | undefined;
  /** The `data` for a new Secret, with one new key. */
  generate(): JsonObject;
}

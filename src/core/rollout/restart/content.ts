import type { JsonObject } from "../../model/object/json.ts";
import { listEntries, type ReadKeys } from "./keys.ts";
import { ABSENT, UNKNOWN_CONTENT } from "./marks.ts";
import type { ContentDigester } from "./source-view.ts";

/** The part of a Secret or ConfigMap that counts for one workload. */
export interface Content {
  readonly object: JsonObject;
  readonly readKeys?: ReadKeys;
}

/** To a container, an object without any of the keys that it names is like a missing one. */
export function digestContent({ object, readKeys }: Content, keys: ContentDigester): string {
  const isAbsent = readKeys !== undefined && listEntries(object, readKeys).length === 0;
  return isAbsent ? ABSENT : keys.digest(object, readKeys);
}

/** Whether the keys that a recorded digest covers have other values by now. */
export function isOtherContent(content: Content, digest: string, keys: ContentDigester): boolean {
  if (digest === ABSENT) return digestContent(content, keys) !== ABSENT;
  // `isSame` is `undefined` if the baseline's key no longer exists, which is not a change. The
  // baseline is recorded again under the newest key.
  return digest === UNKNOWN_CONTENT || keys.isSame(content.object, digest) === false;
}

import { isOwnPath } from "../../drift/ownership/field-owners.ts";
import { fieldPath, metadataPath } from "../../drift/ownership/fields/path.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Content } from "../../rollout/restart/content.ts";
import { listEntries } from "../../rollout/restart/keys.ts";
import type { PlanContext } from "../context/plan-context.ts";

const STACK_LABEL_PATH = metadataPath("labels", CONTROL_KEYS.stack);

/**
 * A Secret or ConfigMap as Git has it, without edits and without what controllers have filled in. `undefined`
 * if it is not from Git, or if someone else wrote a key and the applied manifest is not at hand.
 * @param isLive False if the content is the predicted result of a write in this pass.
 */
export function findCommitted(
  { object, readKeys }: Content,
  isLive: boolean,
  { snapshot, states }: PlanContext,
): JsonObject | undefined {
  const source = states.get(objectKey(idOf(object)));
  if (source?.mode.mode === "enforce" && !source.isOwnedByOther) {
    const { lastApplied, live, wanted } = source;
    if (!isLive) return live === undefined ? object : wanted.created;
    if (lastApplied.kind === "known") return lastApplied.desired.created;
    // The pods of a first sync run what it finds.
    if (lastApplied.kind === "none") return object;
  }
  const paths = [STACK_LABEL_PATH, ...listEntries(object, readKeys).map(fieldPath)];
  return paths.every((path) => isOwnPath(object, path, snapshot.rules.manager))
    ? object
    : undefined;
}

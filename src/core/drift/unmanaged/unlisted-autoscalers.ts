import type { AutoscalerEntry } from "../../catalogue/schema/integration.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  membersOf,
  valueAt,
} from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { parseQuantity } from "../../model/object/quantity.ts";
import { autoscalerEntries, findScalablePaths } from "./autoscalers.ts";
import { withLiveValues } from "./live-values.ts";
import type { UnmanagedPath } from "./unmanaged-path.ts";

/** Why a path is left to an autoscaler of a kind that cannot be listed. */
export function unlistedCause(
  kinds: readonly string[],
): Pick<UnmanagedPath, "by" | "controllerOrRule" | "advice"> {
  const advice = `if there is none, let the agent list ${kinds.join(" and ")} in that namespace`;
  return { by: "controller", controllerOrRule: "an autoscaler", advice };
}

interface ScaledObject {
  readonly body: JsonObject;
  readonly live: JsonObject;
  readonly appliedBody: JsonObject | undefined;
}

/**
 * Finds the fields that an autoscaler of these kinds may have raised above Git's value, by editing the object.
 * The field manager is no evidence: the last manager to write part of an atomic list owns all of it.
 */
export function findRaisedPaths(
  { body, live, appliedBody }: ScaledObject,
  unlistedKinds: readonly string[],
  configured: readonly AutoscalerEntry[] | undefined,
): readonly UnmanagedPath[] {
  return autoscalerEntries(configured)
    .filter(({ kind, target }) => unlistedKinds.includes(kind) && target === kindKey(idOf(body)))
    .flatMap((entry) =>
      findScalablePaths(entry, body).map(
        (path): UnmanagedPath => ({ kind: "copied", path, ...unlistedCause([entry.kind]) }),
      ),
    )
    .filter((path) => {
      const isFromGit =
        appliedBody !== undefined &&
        isJsonEqual(withLiveValues(appliedBody, live, [path]), appliedBody);
      return !isFromGit && hasHigherValue(withLiveValues(body, live, [path]), body);
    });
}

/** A number that `other` lacks counts as higher. */
function hasHigherValue(value: Json, other: Json | undefined): boolean {
  if (isJsonEqual(value, other)) return false;
  const quantity = parseQuantity(value);
  return quantity === undefined
    ? membersOf(value).some(([step, member]) => hasHigherValue(member, valueAt(other, step)))
    : quantity > (parseQuantity(other) ?? 0);
}

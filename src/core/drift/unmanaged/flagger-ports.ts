import { listAt, valueAt } from "../../model/object/json.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { nodeAt, sortedNodes } from "../ownership/fields/field-set.ts";
import { readManagerEntries } from "../ownership/fields/manager-entry.ts";
import { fieldPath, formatPath } from "../ownership/fields/path.ts";
import { setsPath } from "../ownership/fields/resolution.ts";
import type { DesiredAndLive } from "./placeholders.ts";
import { controllerPath, type UnmanagedPath } from "./unmanaged-path.ts";

const PORTS = fieldPath(["spec", "ports"]);

/**
 * Treats a Service's ports as unmanaged if Flagger, the canary controller, has changed one of the
 * port numbers. An allow rule cannot cover that, because the removal of the old port has no field
 * manager. An apply would add Git's port again under a duplicate name.
 * @see https://github.com/fluxcd/flagger/blob/HEAD/pkg/router/kubernetes_default.go
 */
export function findPortsReplacedByFlagger(
  id: ObjectId,
  { body, live }: DesiredAndLive,
): readonly UnmanagedPath[] {
  if (live === undefined || kindKey(id) !== "Service") return [];
  const livePortNumbers = new Set(
    listAt(live, "spec", "ports").map((each) => valueAt(each, "port")),
  );
  if (listAt(body, "spec", "ports").every((each) => livePortNumbers.has(valueAt(each, "port")))) {
    return [];
  }
  const hasPortAddedByFlagger = readManagerEntries(live).entries.some(({ manager, fields }) => {
    const ports = manager === "flagger" ? nodeAt(fields, PORTS) : undefined;
    const items = ports === undefined ? [] : sortedNodes(ports.children);
    return items.some(({ isMember, element }) => isMember && !setsPath(body, [...PORTS, element]));
  });
  if (!hasPortAddedByFlagger) return [];
  const advice = "give the Service the ports of its Canary";
  return [{ ...controllerPath(formatPath(PORTS), "Flagger"), advice }];
}

import { type JsonObject, listAt, valueAt } from "../../model/object/json.ts";
import { idOf, labelOf } from "../../model/object/live-object.ts";
import { findWriteTime } from "../../rollout/write-times.ts";

/** A Service without a ready endpoint. It shows the outage of a dependency that is in no stack. */
export interface EmptyService {
  readonly service: JsonObject;
  /** When its endpoints last changed. */
  readonly sinceMs: number;
}

/** Both lists are of one namespace. A Service without slices, such as an ExternalName, shows nothing. */
export function findEmptyServices(
  services: readonly JsonObject[],
  slices: readonly JsonObject[],
): readonly EmptyService[] {
  const byService = Map.groupBy(
    slices,
    (each) => labelOf(each, "kubernetes.io/service-name") ?? "",
  );
  return services.flatMap((service) => {
    const own = byService.get(idOf(service).name) ?? [];
    if (own.length === 0 || own.some(hasReadyEndpoint)) return [];
    return { service, sinceMs: Math.max(...own.map((each) => findWriteTime(each) ?? 0)) };
  });
}

/** An absent condition is true. With `publishNotReadyAddresses`, only `serving` follows the pod. */
function hasReadyEndpoint(slice: JsonObject): boolean {
  return listAt(slice, "endpoints").some((each) =>
    ["ready", "serving"].every((key) => valueAt(each, "conditions", key) !== false),
  );
}

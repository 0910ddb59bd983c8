import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { ApplyRequest, ApplyResult, ServedKind } from "../../../src/ports/cluster-port.ts";
import { FakeCluster } from "../agent/fake-cluster.ts";

/** A time as Kubernetes stores it, in whole seconds. */
export function timestamp(timeMs: number): string {
  return new Date(timeMs - (timeMs % 1_000)).toISOString().replace(".000", "");
}

/**
 * A cluster that dates the `managedFields` of Secrets and ConfigMaps as `managedFieldsUpdater` in
 * k8s.io/apimachinery does: an apply that changes anything, and an update that adds or changes a field.
 */
export class DatedCluster extends FakeCluster {
  /** Called after each write to a Secret or ConfigMap in `shop`. */
  onSourceWrite: (name: string, isDataDated: boolean) => void = () => undefined;
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    super();
    this.#nowMs = nowMs;
  }

  override put(object: JsonObject, writer = "lockstep"): void {
    const { kind, name, namespace } = idOf(object);
    if (namespace !== "shop" || !["Secret", "ConfigMap"].includes(kind)) return super.put(object);
    const before = this.objects.get(objectKey(idOf(object)));
    if (before === object) return;
    const now = timestamp(this.#nowMs());
    const setsField = [["data"], ["metadata", "labels"], ["metadata", "annotations"]].some((path) =>
      Object.entries(objectAt(object, ...path) ?? {}).some(
        ([key, value]) => !isJsonEqual(value, valueAt(before, ...path, key)),
      ),
    );
    const isDated = setsField || writer === "lockstep";
    const earlierEntries = listAt(before, "metadata", "managedFields");
    const managedFields = listAt(object, "metadata", "managedFields")
      .filter(isJsonObject)
      .map((entry) => {
        const earlier = earlierEntries.find((each) => textAt(each, "manager") === entry["manager"]);
        const isKept = !isDated || entry["manager"] !== writer;
        return { ...entry, time: (isKept ? textAt(earlier, "time") : undefined) ?? now };
      });
    const creationTimestamp = textAt(before, "metadata", "creationTimestamp") ?? now;
    const metadata = { ...objectAt(object, "metadata"), creationTimestamp, managedFields };
    super.put({ ...object, metadata });
    this.onSourceWrite(name, isDated);
  }

  /** Without the status subresource, a workload would count as rolled out before its controller ran. */
  override async findKind(
    kind: Parameters<FakeCluster["findKind"]>[0],
  ): Promise<ServedKind | undefined> {
    const served = await super.findKind(kind);
    if (served === undefined || kind.group !== "apps") return served;
    return { ...served, facts: { hasStatusSubresource: true, declaresObservedGeneration: true } };
  }

  override async apply(request: ApplyRequest): Promise<ApplyResult> {
    const result = await super.apply(request);
    const stored = request.isDryRun ? undefined : this.objects.get(objectKey(request.ref.id));
    return { ...result, object: stored ?? result.object };
  }
}

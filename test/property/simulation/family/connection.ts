import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../../src/core/model/object/object-id.ts";
import type {
  ApplyRequest,
  ApplyResult,
  ClusterPort,
  ObjectSelection,
  ResourceWatch,
  ServedKind,
  WatchHandler,
} from "../../../../src/ports/cluster-port.ts";
import { FakeCluster } from "../../../support/agent/fake-cluster.ts";
import { isSelected } from "../../../support/agent/fake-kinds.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { AGENT_NAMESPACE, type FamilyCluster } from "./cluster.ts";
import { MEMBERS } from "./history.ts";

/** Stores a write of the agent. `after` is `undefined` for a delete. */
type WriteHandler = (key: ObjectKey, after?: JsonObject) => void;

/** The API server as one agent process reaches it. */
export class ClusterConnection extends FakeCluster {
  override readonly objects: Map<ObjectKey, JsonObject>;
  readonly #cluster: FamilyCluster;
  readonly #write: WriteHandler;
  readonly #watches = new Set<(key: ObjectKey) => void>();

  constructor(cluster: FamilyCluster, write: WriteHandler) {
    super();
    this.objects = cluster.objects;
    this.#cluster = cluster;
    this.#write = write;
    for (const namespace of [AGENT_NAMESPACE, ...MEMBERS]) this.namespaces.add(namespace);
  }

  override put(object: JsonObject): void {
    this.#write(objectKey(idOf(object)), object);
  }

  override remove(id: string): void {
    this.#write(keyFrom(id));
  }

  /** The response has the times that were stored. */
  override async apply(request: ApplyRequest): Promise<ApplyResult> {
    const result = await super.apply(request);
    const stored = request.isDryRun ? undefined : this.objects.get(objectKey(request.ref.id));
    return { ...result, object: stored ?? result.object };
  }

  override async findKind(
    kind: Parameters<ClusterPort["findKind"]>[0],
  ): Promise<ServedKind | undefined> {
    const served = await super.findKind(kind);
    const facts = { hasStatusSubresource: true, declaresObservedGeneration: true };
    return served?.kind === "Server" ? { ...served, facts } : served;
  }

  /** The inherited watches list all objects after each write, which is too slow here. */
  override watch(selection: ObjectSelection, onChange: WatchHandler): ResourceWatch {
    const objects = new Map(this.select(selection));
    const fixed = { kind: "synced", reason: "", code: undefined, deletedJobs: new Map() } as const;
    let { resourceVersion } = this.#cluster;
    let version = 1;
    const update = (key: ObjectKey): void => {
      ({ resourceVersion } = this.#cluster);
      const [before, live] = [objects.get(key), this.objects.get(key)];
      const after = live && matches(live, selection) ? live : undefined;
      if (after === before) return;
      if (after === undefined) objects.delete(key);
      else objects.set(key, after);
      version += 1;
      onChange(key, before);
    };
    this.#watches.add(update);
    return {
      selection,
      state: () => ({ ...fixed, objects, resourceVersion, version }),
      relist() {
        version += 1;
        onChange(undefined);
      },
      stop: () => void this.#watches.delete(update),
    };
  }

  /** Tells the watches about a write. */
  deliver(key: ObjectKey): void {
    for (const update of this.#watches) update(key);
  }
}

function matches(live: JsonObject, selection: ObjectSelection): boolean {
  if (live["kind"] !== selection.kind) return false;
  const { name, namespace } = idOf(live);
  return (
    ["", namespace].includes(selection.namespace) &&
    ["", name].includes(selection.name) &&
    (selection.labelSelector === "" || isSelected(live, selection.labelSelector))
  );
}

import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type {
  ObjectId,
  ObjectKey,
  ObjectRef,
} from "../../../../src/core/model/object/object-id.ts";
import type { ClusterPort, WriteGuard } from "../../../../src/ports/cluster-port.ts";
import type { FamilyCluster } from "./cluster.ts";
import { ClusterConnection } from "./connection.ts";
import type { Lifecycle } from "./lifecycle.ts";

type Request<Method extends "apply" | "create" | "patchMetadata" | "delete" | "read" | "list"> =
  Parameters<ClusterPort[Method]>[0];

/** The requests whose responses wait for the end of a freeze. */
export const HELD_REQUEST = /^(?:apply|dry-run|create|patch|delete|read|list) /;

interface Handlers {
  /** Called when a write leaves the process. A patch or delete has no `body`. */
  readonly onSent: (id: ObjectId, body?: JsonObject) => void;
  /** Stores a write that has arrived. `after` is `undefined` for a delete. */
  readonly write: (key: ObjectKey, after?: JsonObject) => void;
}

/** The connection of a process that can freeze. Its requests still arrive, but responses and watch events wait. */
export class ProcessConnection extends ClusterConnection {
  readonly #lifecycle: Lifecycle;
  readonly #onSent: Handlers["onSent"];
  readonly #undelivered = new Set<ObjectKey>();

  constructor(cluster: FamilyCluster, lifecycle: Lifecycle, { onSent, write }: Handlers) {
    super(cluster, write);
    this.#lifecycle = lifecycle;
    this.#onSent = onSent;
  }

  override async read(ref: Request<"read">): ReturnType<ClusterPort["read"]> {
    return this.#receive(super.read(ref));
  }

  override async list(selection: Request<"list">): ReturnType<ClusterPort["list"]> {
    return this.#receive(super.list(selection));
  }

  override async apply(request: Request<"apply">): ReturnType<ClusterPort["apply"]> {
    return this.#receive(super.apply(request.isDryRun ? request : this.#observed(request)));
  }

  override async create(request: Request<"create">): Promise<JsonObject> {
    return this.#receive(super.create(this.#observed(request)));
  }

  override async patchMetadata(request: Request<"patchMetadata">): Promise<JsonObject> {
    return this.#receive(super.patchMetadata(this.#observed(request)));
  }

  override async delete(request: Request<"delete">): Promise<void> {
    return this.#receive(super.delete(this.#observed(request)));
  }

  /** The missed events come together, so that no watch claims a version whose events it lacks. */
  override deliver(key: ObjectKey): void {
    const isWaiting = this.#undelivered.size > 0;
    this.#undelivered.add(key);
    if (isWaiting) return;
    this.#lifecycle.run(() => {
      const keys = [...this.#undelivered];
      this.#undelivered.clear();
      for (const each of keys) super.deliver(each);
    });
  }

  /** A write is sent at the moment at which its guard allows it. */
  #observed<Write extends WriteGuard & { readonly ref: ObjectRef; readonly body?: JsonObject }>(
    request: Write,
  ): Write {
    const mayWrite = (): boolean => {
      const isAllowed = request.mayWrite?.() ?? true;
      if (isAllowed) this.#onSent(request.ref.id, request.body);
      return isAllowed;
    };
    return { ...request, mayWrite };
  }

  async #receive<Response>(response: Promise<Response>): Promise<Response> {
    try {
      return await response;
    } finally {
      await new Promise<void>((resolve) => {
        this.#lifecycle.run(resolve);
      });
    }
  }
}

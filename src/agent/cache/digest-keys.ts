import { ClusterError } from "../../core/model/base/errors.ts";
import { isJsonEqual, type Json, type JsonObject } from "../../core/model/object/json.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { ConfigSourceView } from "../../core/rollout/restart/source-view.ts";
import type { ClusterPort, ObjectSelection } from "../../ports/cluster-port.ts";
import { readOrElse } from "../runtime/reads.ts";
import { namedSelection } from "../runtime/selections.ts";
import type { StackPorts, StackSetup } from "../runtime/setup.ts";
import { createAgentNamespace } from "../state/store.ts";
import type { Watches } from "./watches.ts";

/** The Secret that holds the keys. All stacks of an installation share it. */
const SECRET_NAME = "lockstep-digest-keys";

/** How long to wait after the Secret could not be created. */
const RETRY_MS = 60_000;

type KeysResult = Pick<ConfigSourceView, "keys" | "reason" | "isForbidden">;

/**
 * The secret keys for hashing the content of Secrets and ConfigMaps. A workload is restarted when
 * such a hash changes.
 */
export class DigestKeys {
  readonly selection: ObjectSelection;
  readonly #ports: StackPorts;
  readonly #secretRef: ObjectRef;
  #failure: { readonly error: ClusterError; readonly retryAtMs: number } | undefined;
  #temporarySecret: JsonObject | undefined;
  #cachedKeys: { readonly data: Json | undefined; readonly result: KeysResult } | undefined;

  constructor({ ports, agentNamespace: namespace }: StackSetup) {
    this.#ports = ports;
    this.#secretRef = {
      id: { group: "", kind: "Secret", namespace, name: SECRET_NAME },
      apiVersion: "v1",
    };
    this.selection = namedSelection(this.#secretRef);
  }

  /**
   * Returns the keys. A missing Secret is created if `mayCreate` is set. Otherwise temporary keys
   * are used, which cannot check any stored hash, so no content counts as changed.
   */
  async read(watches: Watches, mayCreate: boolean): Promise<KeysResult> {
    const { clock, contentKeys } = this.#ports;
    const state = watches.stateOf(this.selection);
    const secret = state?.objects.get(objectKey(this.#secretRef.id));
    if (secret !== undefined) return this.#loadKeys(secret);
    if (state?.kind !== "synced") {
      const reason = state?.reason || "the digest keys have not been read yet";
      return { keys: undefined, reason, isForbidden: state?.code === "forbidden" };
    }
    if (!mayCreate) {
      this.#temporarySecret ??= { data: contentKeys.generate() };
      return this.#loadKeys(this.#temporarySecret);
    }
    if (this.#failure === undefined || this.#failure.retryAtMs <= clock.now()) {
      try {
        return this.#loadKeys(await this.#create());
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        this.#failure = { error, retryAtMs: clock.now() + RETRY_MS };
      }
    }
    const { message, code } = this.#failure.error;
    return { keys: undefined, reason: message, isForbidden: code === "forbidden" };
  }

  async #create(): Promise<JsonObject> {
    const { agentCluster: cluster, contentKeys } = this.#ports;
    const ref = this.#secretRef;
    // The watch has shown that the Secret is missing, and a create cannot overwrite it.
    const observed = await readOrElse(cluster, ref, { denied: () => undefined });
    if (observed?.kind === "present") return observed.object;
    const { name, namespace } = ref.id;
    const body = {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name, namespace },
      type: "Opaque",
      data: contentKeys.generate(),
    };
    try {
      return await createOrGet(cluster, { ref, body });
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "missing-namespace") throw error;
      await createAgentNamespace(cluster, namespace);
      return createOrGet(cluster, { ref, body });
    }
  }

  /**
   * Loads the keys from the Secret. The loaded object caches the digests that it computes, so it is
   * reused until the Secret's data changes.
   */
  #loadKeys(secret: JsonObject): KeysResult {
    const { data } = secret;
    if (this.#cachedKeys === undefined || !isJsonEqual(this.#cachedKeys.data, data)) {
      const keys = this.#ports.contentKeys.open(secret);
      const reason =
        keys === undefined
          ? `${objectKey(this.#secretRef.id)} has no valid digest key (k1: at least 16 bytes); delete it so that Lockstep recreates it`
          : "";
      this.#cachedKeys = { data, result: { keys, reason } };
    }
    return this.#cachedKeys.result;
  }
}

/** Creates the Secret, or returns the existing one if another process was first. */
async function createOrGet(
  cluster: ClusterPort,
  request: Parameters<ClusterPort["create"]>[0],
): Promise<JsonObject> {
  try {
    return await cluster.create(request);
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== "conflict") throw error;
    const existing = await cluster.read(request.ref);
    if (existing.kind !== "present") throw error;
    return existing.object;
  }
}

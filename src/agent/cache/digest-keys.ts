import { ClusterError } from "../../core/model/base/errors.ts";
import { isJsonEqual, type Json, type JsonObject } from "../../core/model/object/json.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { ConfigSourceView } from "../../core/rollout/restart/source-view.ts";
import type { ObjectSelection } from "../../ports/cluster-port.ts";
import { namedSelection } from "../runtime/selections.ts";
import type { StackPorts, StackSetup } from "../runtime/setup.ts";
import { createDigestKeys, digestKeysRef } from "../state/digest-key-secret.ts";
import type { Watches } from "./watches.ts";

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
    this.#secretRef = digestKeysRef(namespace);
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
        return this.#loadKeys(await createDigestKeys(this.#ports, this.#secretRef.id.namespace));
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        this.#failure = { error, retryAtMs: clock.now() + RETRY_MS };
      }
    }
    const { message, code } = this.#failure.error;
    return { keys: undefined, reason: message, isForbidden: code === "forbidden" };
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

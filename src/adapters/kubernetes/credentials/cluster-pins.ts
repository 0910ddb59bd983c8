import { ClusterError } from "../../../core/base/errors.ts";
import { type CredentialSource, type Credentials, loadCredentials } from "./credentials.ts";
import type { PluginOptions } from "./exec-plugin.ts";

/**
 * Keeps a process on the context and API server that a kubeconfig first led to. The file is read again to renew
 * credentials, and `kubectl config use-context` may have rewritten it by then.
 */
export class ClusterPins {
  readonly #pins = new Map<string, Pick<Credentials, "context" | "server">>();

  /** @throws {ClusterError} `no-cluster` when the context now names another server. */
  async load(source: CredentialSource, options?: PluginOptions): Promise<Credentials> {
    if (source.kind === "in-cluster") return await loadCredentials(source, options);
    const key = JSON.stringify([source.files, source.context]);
    const context = this.#pins.get(key)?.context ?? source.context;
    const loaded = await loadCredentials({ ...source, context }, options);
    const pin = this.#pins.get(key) ?? { context: loaded.context, server: loaded.server };
    this.#pins.set(key, pin);
    if (loaded.server === pin.server) return loaded;
    throw new ClusterError(
      "no-cluster",
      `kubeconfig ${source.files.join(", ")}: context "${pin.context}" now points to ${loaded.server}, but Lockstep started on ${pin.server}; restore the kubeconfig, or restart Lockstep to switch clusters`,
    );
  }
}

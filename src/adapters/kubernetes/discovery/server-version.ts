import { setTimeout as delay } from "node:timers/promises";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import { textAt } from "../../../core/model/object/json.ts";
import type { ApiClient } from "../http/client.ts";

/**
 * The oldest supported minor version of Kubernetes. Before 1.22, `managedFields` does not record
 * writes to `scale`, so an autoscaler's replicas could be reverted as drift. A StatefulSet also has
 * no `status.availableReplicas` there, so it would never be healthy.
 *
 * @see https://github.com/kubernetes/kubernetes/pull/98377
 */
const MINOR_MIN = 22;

/**
 * How long a caller waits for the version. A response that arrives after that is still recorded,
 * and blocks later writes if the cluster is too old.
 */
const WAIT_MS = 3_000;

/**
 * Matches a `gitVersion` such as `v1.30.4-eks-a737599`. The response's `major` and `minor` fields
 * are not used, because they are free text, such as `30+`.
 */
const GIT_VERSION = /^v?1\.(\d{1,4})\.\d{1,4}/;

/** Refuses a cluster that is too old. A version that cannot be read or parsed is accepted. */
export class ServerVersion {
  readonly #client: ApiClient;
  #gitVersion: string | undefined;
  #readForFirstWrite: Promise<void> | undefined;

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /** @throws {ClusterError} `cluster-too-old`, and no other. */
  async requireSupported(): Promise<void> {
    await this.#read();
    this.#throwIfTooOld();
  }

  /**
   * Like `requireSupported`, but requests the version at most once. The check at startup is not
   * enough, because the server may have been unreachable then.
   * @throws {ClusterError} `cluster-too-old`, and no other.
   */
  async beforeWrite(): Promise<void> {
    this.#readForFirstWrite ??= this.#read();
    await this.#readForFirstWrite;
    this.#throwIfTooOld();
  }

  async #read(): Promise<void> {
    if (this.#gitVersion !== undefined) return;
    await Promise.race([this.#request(), delay(WAIT_MS, undefined, { ref: false })]);
  }

  async #request(): Promise<void> {
    const request = this.#client.send({ method: "GET", path: "/version" });
    // The next request reports a broken connection or missing credentials.
    const response = await request.catch(tolerate(ClusterError));
    if (response?.status === 200) this.#gitVersion = textAt(response.body, "gitVersion");
  }

  #throwIfTooOld(): void {
    const match = GIT_VERSION.exec(this.#gitVersion ?? "");
    if (match === null || Number(match[1]) >= MINOR_MIN) return;
    throw new ClusterError(
      "cluster-too-old",
      `the cluster runs Kubernetes ${match[0]}, but Lockstep needs 1.${MINOR_MIN} or later`,
    );
  }
}

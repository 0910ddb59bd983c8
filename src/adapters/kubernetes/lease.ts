import { ClusterError } from "../../core/model/base/errors.ts";
import { type JsonObject, numberAt, objectAt, textAt } from "../../core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import {
  type LeasePort,
  type LeaseSignals,
  type LeaseState,
  SIGNAL_PREFIX,
} from "../../ports/lease-port.ts";
import { throwOnError } from "./http/api-errors.ts";
import type { ApiClient, ApiRequest, ApiResponse } from "./http/client.ts";

/** The Lease expires this long after its last renewal. */
const DURATION_SECONDS = 15;
/** We stop writing this long after the start of our last successful renewal. */
const RENEW_WITHIN_MS = 8_000;

/**
 * The gap between a holder's last write and its successor's first, so that writes in flight can
 * finish.
 */
const SAFETY_MARGIN_MS = 5_000;

/**
 * An annotation with the value `<milliseconds> <holder>`, which says how long after a renewal the
 * holder may still write. A standby replica waits for this time plus `SAFETY_MARGIN_MS`. The sum is
 * less than the Lease's duration, so the standby can take over within that duration even though it
 * sees each renewal a little late. The value names the holder because another client may
 * acquire the Lease and leave the annotation in place without obeying it.
 */
const RENEW_DEADLINE_ANNOTATION = "lockstep.dev/renew-deadline";

const TRIES_MAX = 3;
/** The time limit in `#send`. It leaves time for another renewal before the Lease expires. */
const TIMEOUT_MS = 7_000;

export interface KubernetesLeaseOptions {
  readonly client: ApiClient;
  /** The agent's own namespace. */
  readonly namespace: string;
  /** Our holder identity, unique across replicas and restarts. */
  readonly holder: string;
  /** Field manager. */
  readonly manager: string;
  readonly clock: ClockPort;
}

/**
 * When we last saw another holder's Lease change, measured on our own clock. Clocks of different
 * machines are never compared.
 */
interface ObservedLease {
  /** The Lease's uid and spec as JSON. */
  readonly fingerprint: string;
  readonly changedAtMs: number;
}

/**
 * Leader election on `Lease` objects, following client-go. Updates are guarded by resource version.
 * A Lease expires when we have seen no change for longer than its holder may keep writing.
 *
 * @see https://kubernetes.io/docs/concepts/architecture/leases/
 */
export class KubernetesLease implements LeasePort {
  readonly #options: KubernetesLeaseOptions;
  readonly #observedLeases = new Map<string, ObservedLease>();
  /** Each Lease as it was last read or written. */
  readonly #lastLeases = new Map<string, JsonObject>();
  /**
   * The names of Leases that we tried to acquire. A name stays until `hold` returns `isAcquired`,
   * because the write may succeed although its response is lost. Without this set, the next call
   * would then report only a renewal.
   */
  readonly #unreportedAcquisitions = new Set<string>();

  constructor(options: KubernetesLeaseOptions) {
    this.#options = options;
  }

  async hold(
    name: string,
    mayAcquire?: () => boolean,
    signals: LeaseSignals = {},
  ): Promise<LeaseState> {
    for (let tries = 1; ; tries += 1) {
      // A renewal needs no read, because it is conditional on the resource version.
      const lastLease = this.#lastLeases.get(name);
      const ownLease =
        tries === 1 && holderOf(lastLease) === this.#options.holder ? lastLease : undefined;
      const state = await this.#tryHold(name, ownLease, mayAcquire, signals);
      const stored = readSignals(this.#lastLeases.get(name));
      if (state !== undefined) return { ...state, signals: stored };
      if (tries === TRIES_MAX) {
        throw new ClusterError("conflict", `${this.#describe(name)}: too many update conflicts`);
      }
    }
  }

  async signal(name: string, signals: LeaseSignals): Promise<void> {
    const annotations = annotationsOf(signals);
    this.#throwOnError(await this.#mergePatch(name, { metadata: { annotations } }), name);
  }

  async release(name: string, isFinal = false): Promise<void> {
    const lease = await this.#read(name);
    this.#lastLeases.delete(name);
    if (lease === undefined || holderOf(lease) !== this.#options.holder) return;
    const response = await this.#patchIfUnchanged(name, lease, {
      holderIdentity: "",
      // Anyone may acquire it at once. The duration only tells commands to expect a successor.
      ...(isFinal && { leaseDurationSeconds: 1 }),
    });
    // A deleted Lease, or one that another replica has taken, needs no release.
    if (response.status !== 404 && response.status !== 409) this.#throwOnError(response, name);
  }

  async remove(name: string): Promise<void> {
    for (let tries = 1; tries <= TRIES_MAX; tries += 1) {
      const lease = await this.#read(name);
      if (lease === undefined || !["", this.#options.holder].includes(holderOf(lease))) return;
      // Delete only the version that was read.
      const preconditions = { uid: uidOf(lease), resourceVersion: resourceVersionOf(lease) };
      const body = { apiVersion: "v1", kind: "DeleteOptions", preconditions };
      const response = await this.#options.client.send({
        method: "DELETE",
        path: this.#path(name),
        body,
      });
      if (response.status !== 404 && response.status !== 409) this.#throwOnError(response, name);
      if (response.status !== 409) return;
    }
    throw new ClusterError("conflict", `${this.#describe(name)}: too many update conflicts`);
  }

  /**
   * Makes one attempt to acquire or renew the Lease. Returns `undefined` after a 409 or 404, so
   * that the caller retries.
   */
  async #tryHold(
    name: string,
    ownLease: JsonObject | undefined,
    mayAcquire: (() => boolean) | undefined,
    signals: LeaseSignals,
  ): Promise<LeaseState | undefined> {
    const startedAtMs = this.#options.clock.now();
    const lease = ownLease ?? (await this.#read(name));
    const holder = holderOf(lease);
    if (holder !== this.#options.holder) {
      const expiresAtMs =
        lease === undefined || holder === "" ? startedAtMs : this.#observeExpiry(name, lease);
      if (startedAtMs < expiresAtMs) return { kind: "not-held", holder, expiresAtMs };
      if (mayAcquire?.() === false) return { kind: "not-held", holder: "", expiresAtMs };
      this.#unreportedAcquisitions.add(name);
    }
    const response =
      lease === undefined
        ? await this.#create(name, { ...this.#acquisitionSpec(), leaseTransitions: 0 }, signals)
        : await this.#patchIfUnchanged(name, lease, this.#nextSpec(lease), signals);
    if (isMissingNamespace(response)) return this.#createNamespace(response, name);
    if (response.status === 409 || response.status === 404) return undefined;
    this.#throwOnError(response, name);
    this.#observedLeases.delete(name);
    this.#lastLeases.set(name, response.body);
    const isAcquired = this.#unreportedAcquisitions.delete(name);
    return { kind: "held", renewBeforeMs: startedAtMs + RENEW_WITHIN_MS, isAcquired };
  }

  /** Records when another holder's Lease last changed, and returns the time at which it expires. */
  #observeExpiry(name: string, lease: JsonObject): number {
    const spec = objectAt(lease, "spec");
    const fingerprint = JSON.stringify([textAt(lease, "metadata", "uid"), spec]);
    const previousObservation = this.#observedLeases.get(name);
    const changedAtMs =
      previousObservation?.fingerprint === fingerprint
        ? previousObservation.changedAtMs
        : this.#options.clock.now();
    this.#observedLeases.set(name, { fingerprint, changedAtMs });
    const [, deadlineMs, holder] =
      /^(\d+) (.+)$/.exec(
        textAt(lease, "metadata", "annotations", RENEW_DEADLINE_ANNOTATION) ?? "",
      ) ?? [];
    if (holder === holderOf(lease)) return changedAtMs + Number(deadlineMs) + SAFETY_MARGIN_MS;
    return changedAtMs + (numberAt(spec, "leaseDurationSeconds") ?? DURATION_SECONDS) * 1_000;
  }

  #nextSpec(lease: JsonObject): JsonObject {
    const spec = this.#acquisitionSpec();
    if (holderOf(lease) !== this.#options.holder) {
      return { ...spec, leaseTransitions: (numberAt(lease, "spec", "leaseTransitions") ?? 0) + 1 };
    }
    const acquireTime = textAt(lease, "spec", "acquireTime");
    return acquireTime === undefined ? spec : { ...spec, acquireTime };
  }

  #annotations(signals: LeaseSignals): JsonObject {
    const deadline = `${RENEW_WITHIN_MS} ${this.#options.holder}`;
    return { [RENEW_DEADLINE_ANNOTATION]: deadline, ...annotationsOf(signals) };
  }

  #acquisitionSpec(): JsonObject {
    // A `metav1.MicroTime` requires exactly six fractional digits.
    const now = new Date(this.#options.clock.now()).toISOString().replace("Z", "000Z");
    return {
      holderIdentity: this.#options.holder,
      leaseDurationSeconds: DURATION_SECONDS,
      acquireTime: now,
      renewTime: now,
    };
  }

  async #read(name: string): Promise<JsonObject | undefined> {
    const lastLease = this.#lastLeases.get(name);
    const response = await this.#send({ method: "GET", path: this.#path(name) });
    if (response.status === 404) {
      this.#lastLeases.delete(name);
      return undefined;
    }
    this.#throwOnError(response, name);
    // After a restore of the cluster, nothing that was read before can be trusted.
    if (lastLease !== undefined && !isSameOrLaterVersion(response.body, lastLease)) {
      this.#unreportedAcquisitions.add(name);
    }
    this.#lastLeases.set(name, response.body);
    return response.body;
  }

  async #create(name: string, spec: JsonObject, signals: LeaseSignals): Promise<ApiResponse> {
    const { namespace } = this.#options;
    return this.#send({
      method: "POST",
      path: this.#withFieldManager(this.#path("")),
      body: {
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        metadata: { name, namespace, annotations: this.#annotations(signals) },
        spec,
      },
    });
  }

  async #patchIfUnchanged(
    name: string,
    lease: JsonObject,
    spec: JsonObject,
    signals: LeaseSignals = {},
  ): Promise<ApiResponse> {
    return this.#mergePatch(name, {
      metadata: {
        resourceVersion: resourceVersionOf(lease),
        annotations: this.#annotations(signals),
      },
      spec,
    });
  }

  async #mergePatch(name: string, body: JsonObject): Promise<ApiResponse> {
    return this.#send({
      method: "PATCH",
      path: this.#withFieldManager(this.#path(name)),
      contentType: "application/merge-patch+json",
      body,
    });
  }

  /**
   * Creates the agent's namespace, which may be missing because the Lease is the first write.
   * Returns `undefined`, so that the caller retries.
   */
  async #createNamespace(notFoundResponse: ApiResponse, leaseName: string): Promise<undefined> {
    const { namespace } = this.#options;
    const response = await this.#options.client.send({
      method: "POST",
      path: this.#withFieldManager("/api/v1/namespaces"),
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } },
    });
    if (response.status >= 400 && response.status !== 409) {
      // Report the missing namespace, rather than the failure to create it.
      this.#throwOnError(notFoundResponse, leaseName);
    }
  }

  async #send(request: ApiRequest): Promise<ApiResponse> {
    return this.#options.client.send({ ...request, timeoutMs: TIMEOUT_MS });
  }

  #throwOnError(response: ApiResponse, name: string): void {
    throwOnError(response, this.#describe(name));
  }

  #describe(name: string): string {
    return `Lease.coordination.k8s.io/${this.#options.namespace}/${name}`;
  }

  #path(name: string): string {
    const namespace = encodeURIComponent(this.#options.namespace);
    const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
    return name === "" ? leases : `${leases}/${encodeURIComponent(name)}`;
  }

  #withFieldManager(path: string): string {
    return `${path}?fieldManager=${encodeURIComponent(this.#options.manager)}`;
  }
}

function isMissingNamespace(response: ApiResponse): boolean {
  return response.status === 404 && textAt(response.body, "details", "kind") === "namespaces";
}

function isSameOrLaterVersion(lease: JsonObject, previousLease: JsonObject): boolean {
  return (
    uidOf(lease) === uidOf(previousLease) &&
    !(Number(resourceVersionOf(lease)) < Number(resourceVersionOf(previousLease)))
  );
}

function annotationsOf(signals: LeaseSignals): JsonObject {
  return Object.fromEntries(
    Object.entries(signals).map(([key, value]) => [SIGNAL_PREFIX + key, String(value)]),
  );
}

function readSignals(lease: JsonObject | undefined): LeaseSignals {
  const names = ["webhook", "failing", "takeover", "unconfirmed", "refused"];
  const [webhook, failing, takeover, unconfirmed, refused] = names.map((name) =>
    textAt(lease, "metadata", "annotations", SIGNAL_PREFIX + name),
  );
  return { webhook, failing, takeover, unconfirmed, refused };
}

function holderOf(lease: JsonObject | undefined): string {
  return textAt(lease, "spec", "holderIdentity") ?? "";
}

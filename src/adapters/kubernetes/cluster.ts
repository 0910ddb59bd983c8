import type { Permission } from "../../core/config/install/rbac.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { Observation, Presence } from "../../core/model/object/observation.ts";
import type {
  ApplyRequest,
  ApplyResult,
  ClusterEvent,
  ClusterPort,
  CreateRequest,
  DeleteRequest,
  KindSearchResult,
  ObjectSelection,
  ResourceWatch,
  ServedKind,
  WatchHandler,
} from "../../ports/cluster-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import { DefinitionVersions } from "./discovery/definition-versions.ts";
import { changesDiscovery, Discovery, type KindQuery } from "./discovery/discovery.ts";
import type { DiscoveredKind } from "./discovery/documents.ts";
import { KindFactsReader } from "./discovery/kind-facts.ts";
import { EventRecorder } from "./event-recorder.ts";
import { translateApiError } from "./http/api-errors.ts";
import type { ApiClient, ApiRequest, ApiResponse } from "./http/client.ts";
import { readPodLog } from "./pod-log.ts";
import { reviewAccess } from "./resources/access-review.ts";
import { readMany } from "./resources/bulk-read.ts";
import {
  KindSearch,
  METADATA_ONLY_ACCEPT,
  OBJECT_METADATA_ACCEPT,
} from "./resources/kind-search.ts";
import { listAllObjects } from "./resources/list.ts";
import {
  describeSelection,
  kindQueryOf,
  kindQueryOfSelection,
  pathOf,
  resourcePath,
  selectionQuery,
} from "./resources/paths.ts";
import { sendManifest } from "./resources/rejected-nulls.ts";
import { shareEqualParts } from "./watch/cached-object.ts";
import { InformerPool } from "./watch/informer-pool.ts";

/**
 * The time limit for listing the names of a kind's objects. The list is only an optimization that
 * avoids reading absent objects, so after a timeout each object is read separately.
 */
const NAMES_TIMEOUT_MS = 3_000;

const STRICT_VALIDATION_QUERY = "fieldValidation=Strict";
const DRY_RUN_QUERY = "&dryRun=All";

interface KubernetesClusterOptions {
  readonly client: ApiClient;
  /** Field manager of every write. */
  readonly manager: string;
  readonly concurrency: number;
  readonly log: LogPort;
  /**
   * The number of namespaces that the stacks use. If there are many, informers share cluster-wide
   * watches from the start.
   */
  readonly countNamespaces?: (() => number) | undefined;
}

/**
 * `ClusterPort` for a real API server. It sends and returns raw JSON, translates API errors, and
 * caches discovery.
 */
export class KubernetesCluster implements ClusterPort {
  readonly #client: ApiClient;
  readonly #options: KubernetesClusterOptions;
  readonly #managerQuery: string;
  readonly #discovery: Discovery;
  /** Reads each kind's status fields and replicas field from its CRD. */
  readonly #kindFacts: KindFactsReader;
  readonly #definitionVersions = new DefinitionVersions();
  readonly #kindSearch = new KindSearch();
  readonly #eventRecorder: EventRecorder;
  readonly #informers: InformerPool;
  /** The informer pools of the agent and of every user that it impersonates. */
  readonly #allInformerPools: Set<InformerPool>;
  readonly #clustersByUser = new Map<string, KubernetesCluster>();
  /**
   * The last apply result of each kind. The next result reuses the subtrees that are equal in both,
   * which saves memory because callers keep the results.
   */
  readonly #lastApplyResults = new Map<string, JsonObject>();

  /** @param agentCluster When impersonating, the agent's own instance, to share its discovery. */
  constructor(options: KubernetesClusterOptions, agentCluster?: KubernetesCluster) {
    const { client, manager, log } = options;
    this.#options = options;
    this.#client = client;
    this.#managerQuery = new URLSearchParams({ fieldManager: manager }).toString();
    this.#discovery = agentCluster === undefined ? new Discovery(client) : agentCluster.#discovery;
    this.#kindFacts =
      agentCluster === undefined ? new KindFactsReader(client) : agentCluster.#kindFacts;
    this.#eventRecorder = new EventRecorder(client, manager);
    this.#informers = new InformerPool({
      client,
      log,
      // The namespaces are counted over all stacks. An impersonated service account usually runs
      // only a few stacks, so its informers ignore the count.
      countNamespaces: agentCluster === undefined ? options.countNamespaces : undefined,
      findKind: async (selection) => this.#discovery.find(kindQueryOfSelection(selection)),
    });
    this.#allInformerPools =
      agentCluster === undefined ? new Set() : agentCluster.#allInformerPools;
    this.#allInformerPools.add(this.#informers);
  }

  /**
   * Returns a view of this cluster that impersonates `user`. Connections and discovery are shared;
   * watches and cached objects are not.
   */
  impersonating(user: string): KubernetesCluster {
    const cluster =
      this.#clustersByUser.get(user) ??
      new KubernetesCluster({ ...this.#options, client: this.#client.impersonating(user) }, this);
    this.#clustersByUser.set(user, cluster);
    return cluster;
  }

  async findKind(kind: KindQuery): Promise<ServedKind | undefined> {
    const found = await this.#discovery.find(kind);
    if (found === undefined) return undefined;
    const { hasStatusSubresource: _status, isManageable: _, ...served } = found;
    return { ...served, facts: await this.#kindFacts.read(found) };
  }

  async readCapabilities(bypassesCache: boolean): ReturnType<ClusterPort["readCapabilities"]> {
    return this.#discovery.capabilities(bypassesCache);
  }

  async read(ref: ObjectRef): Promise<Presence> {
    const kind = await this.#discovery.find(kindQueryOf(ref));
    if (kind === undefined) return { kind: "not-served" };
    const response = await this.#client.send({ method: "GET", path: pathOf(kind, ref) });
    if (response.status === 200) return { kind: "present", object: response.body };
    const apiError = apiErrorOf(response, ref);
    if (apiError.code === "unknown-kind") {
      this.#invalidateDiscovery();
      return { kind: "not-served" };
    }
    // An object whose namespace does not exist also gets a 404.
    if (response.status === 404) return { kind: "absent" };
    throw apiError;
  }

  async readMany(
    refs: readonly ObjectRef[],
    read = async (ref: ObjectRef): Promise<Observation> => this.read(ref),
  ): Promise<ReadonlyMap<ObjectKey, Observation>> {
    return readMany(refs, {
      concurrency: this.#options.concurrency,
      read,
      listNames: async (sample) => this.#listNames(sample),
    });
  }

  async list(selection: ObjectSelection): Promise<readonly JsonObject[]> {
    const { apiVersion, kind } = selection;
    const found = await this.#discovery.find(kindQueryOfSelection(selection));
    if (found === undefined) {
      throw new ClusterError(
        "unknown-kind",
        `${describeSelection(selection)}: the cluster does not serve this kind`,
      );
    }
    const { items } = await listAllObjects(this.#client, {
      path: resourcePath(found, { namespace: selection.namespace }),
      query: selectionQuery(selection),
      what: describeSelection(selection),
      transform: (item) => ({ ...item, apiVersion, kind }),
    });
    return items;
  }

  async findKindsOf(
    labelSelector: string,
    group?: string,
    namespaces?: readonly string[],
  ): Promise<KindSearchResult> {
    return this.#kindSearch.find(labelSelector, {
      client: this.#client,
      discovered: await this.#discovery.all(),
      group,
      namespaces,
      concurrency: this.#options.concurrency,
    });
  }

  async apply({ ref, body, isDryRun, mayWrite }: ApplyRequest): Promise<ApplyResult> {
    const query = `${this.#managerQuery}&force=true&${STRICT_VALIDATION_QUERY}${isDryRun ? DRY_RUN_QUERY : ""}`;
    const path = `${pathOf(await this.#kindOf(ref), ref)}?${query}`;
    const request = {
      method: "PATCH",
      path,
      contentType: "application/apply-patch+yaml",
      mayWrite,
    } as const;
    const response = await sendManifest(body, {
      send: async (manifest) => this.#send(ref, { ...request, body: manifest }),
      patch: isDryRun
        ? undefined
        : async (operations) => this.#sendPatch(ref, operations, mayWrite),
    });
    this.#throwOnError(ref, response);
    if (!isDryRun && changesDiscovery(ref.id)) this.#invalidateDiscovery(ref.id.name);
    const deduplicatedObject = once(() => {
      const object = shareEqualParts(response.body, this.#lastApplyResults.get(ref.id.kind));
      this.#lastApplyResults.set(ref.id.kind, object);
      return object;
    });
    return {
      isCreated: response.status === 201,
      get object() {
        return deduplicatedObject();
      },
    };
  }

  async create(request: CreateRequest): Promise<JsonObject> {
    return this.#create(request, "");
  }

  async dryRunCreate(request: CreateRequest): Promise<JsonObject> {
    return this.#create(request, DRY_RUN_QUERY);
  }

  async patchMetadata(request: Parameters<ClusterPort["patchMetadata"]>[0]): Promise<JsonObject> {
    const { ref, patch, mayWrite } = request;
    const operations = patch.map((operation) => ({ ...operation }));
    const response = await this.#sendPatch(ref, operations, mayWrite);
    this.#throwOnError(ref, response);
    return response.body;
  }

  async delete(request: DeleteRequest): Promise<void> {
    const { ref, uid, resourceVersion, mayWrite, keepsDependents = false } = request;
    const propagation = request.isBackground === true ? "Background" : "Foreground";
    const response = await this.#client.send({
      method: "DELETE",
      mayWrite,
      path: pathOf(await this.#kindOf(ref), ref),
      body: {
        apiVersion: "v1",
        kind: "DeleteOptions",
        propagationPolicy: keepsDependents ? "Orphan" : propagation,
        preconditions: { uid, resourceVersion },
      },
    });
    if (changesDiscovery(ref.id)) this.#invalidateDiscovery(ref.id.name);
    // The object is already gone, so the plan is stale. A conflict makes the caller plan again.
    if (response.status === 404) {
      throw new ClusterError("conflict", `${objectKey(ref.id)}: already deleted`);
    }
    if (response.status >= 400) throw apiErrorOf(response, ref);
  }

  watch(selection: ObjectSelection, onChange: WatchHandler): ResourceWatch {
    const watchedKind = kindQueryOfSelection(selection);
    const findChanges = changesDiscovery(watchedKind)
      ? this.#definitionVersions.track()
      : undefined;
    const watch = this.#informers.watch(selection, (key, previous) => {
      for (const name of findChanges?.(key, watch.state().objects) ?? []) {
        this.#invalidateDiscovery(name);
      }
      // A call without a key reports a new list or a change of the watch's state. Permissions may
      // have changed, so retry reading the kind's CRD if an earlier read was forbidden.
      if (key === undefined) this.#kindFacts.forgetForbidden(watchedKind);
      onChange(key, previous);
    });
    return watch;
  }

  async isAllowed(permission: Permission): Promise<boolean> {
    return reviewAccess(this.#client, permission);
  }

  readLog: NonNullable<ClusterPort["readLog"]> = (request, signal) =>
    readPodLog(this.#client, request, signal);

  async recordEvent(event: ClusterEvent): Promise<void> {
    await this.#eventRecorder.record(event);
  }

  requestCounts(): { readonly reads: number; readonly writes: number; readonly watches: number } {
    return this.#client.counts();
  }

  async close(): Promise<void> {
    for (const pool of this.#allInformerPools) pool.stop();
    await this.#client.close();
  }

  /** The names of all objects with the kind and namespace of `sample`. */
  async #listNames(sample: ObjectRef): Promise<ReadonlySet<string>> {
    const { items } = await listAllObjects(this.#client, {
      path: resourcePath(await this.#kindOf(sample), { namespace: sample.id.namespace }),
      query: {},
      what: `list of ${sample.id.kind} names`,
      accept: METADATA_ONLY_ACCEPT,
      timeoutMs: NAMES_TIMEOUT_MS,
      transform: (item) => ({ name: idOf(item).name }),
    });
    return new Set(items.map((item) => textAt(item, "name") ?? ""));
  }

  async #create(create: CreateRequest, extraQuery: string): Promise<JsonObject> {
    const { ref, body, mayWrite, isMetadataOnly = false } = create;
    const path = resourcePath(await this.#kindOf(ref), { namespace: ref.id.namespace });
    const query = `${this.#managerQuery}&${STRICT_VALIDATION_QUERY}${extraQuery}`;
    const accept = isMetadataOnly ? OBJECT_METADATA_ACCEPT : undefined;
    const request = { method: "POST", path: `${path}?${query}`, accept, mayWrite } as const;
    const response = await sendManifest(body, {
      send: async (manifest) => this.#send(ref, { ...request, body: manifest }),
    });
    this.#throwOnError(ref, response);
    return response.body;
  }

  async #sendPatch(
    ref: ObjectRef,
    operations: readonly JsonObject[],
    mayWrite: ApiRequest["mayWrite"],
  ): Promise<ApiResponse> {
    return this.#send(ref, {
      method: "PATCH",
      path: `${pathOf(await this.#kindOf(ref), ref)}?${this.#managerQuery}`,
      body: operations,
      contentType: "application/json-patch+json",
      mayWrite,
    });
  }

  async #send(ref: ObjectRef, request: ApiRequest): Promise<ApiResponse> {
    const response = await this.#client.send(request);
    const isStored = response.status < 400 && !request.path.includes("dryRun=");
    if (isStored) this.#informers.recordWrite(ref.id.kind, response.body);
    return response;
  }

  #throwOnError(ref: ObjectRef, response: ApiResponse): void {
    if (response.status < 400) return;
    const apiError = apiErrorOf(response, ref);
    if (apiError.code === "unknown-kind") this.#invalidateDiscovery();
    throw apiError;
  }

  async #kindOf(ref: ObjectRef): Promise<DiscoveredKind> {
    const kind = await this.#discovery.find(kindQueryOf(ref));
    if (kind !== undefined) return kind;
    throw new ClusterError(
      "unknown-kind",
      `${objectKey(ref.id)}: the cluster does not serve ${ref.id.kind} in ${ref.apiVersion}`,
    );
  }

  /**
   * Drops the cached discovery and retries the kinds that were not served. Called when a CRD or
   * APIService changes, or when the server no longer serves a discovered kind.
   * @param name That of the CRD or APIService. It has the group after its first dot.
   */
  #invalidateDiscovery(name?: string): void {
    const group = name?.slice(name.indexOf(".") + 1);
    this.#discovery.invalidate(group);
    this.#kindFacts.invalidate(group);
    for (const pool of this.#allInformerPools) pool.retryUnservedKinds();
  }
}

function apiErrorOf(response: ApiResponse, { id }: ObjectRef): ClusterError {
  return translateApiError(response, {
    what: objectKey(id),
    isSecret: id.group === "" && id.kind === "Secret",
  });
}

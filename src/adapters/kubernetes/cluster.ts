import { ClusterError } from "../../core/base/errors.ts";
import { type JsonObject, textAt } from "../../core/object/json.ts";
import { idOf } from "../../core/object/live-object.ts";
import {
  groupOf,
  type ObjectKey,
  type ObjectRef,
  objectKey,
  versionOf,
} from "../../core/object/object-id.ts";
import type { Sighting } from "../../core/object/sighting.ts";
import type {
  ApplyAnswer,
  ApplyRequest,
  ClusterEvent,
  ClusterPort,
  DeleteRequest,
  Following,
  JsonPatchOperation,
  KindsOf,
  Selection,
  ServedKind,
  WatchHandler,
} from "../../ports/cluster-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import { Discovery, servesKinds, type WantedKind } from "./discovery/discovery.ts";
import type { DiscoveredKind } from "./discovery/documents.ts";
import { KindFactsReader } from "./discovery/kind-facts.ts";
import { EventRecorder } from "./event-recorder.ts";
import { translateRefusal } from "./http/api-errors.ts";
import type { ApiAnswer, ApiRequest, HttpClient } from "./http/client.ts";
import { readMany } from "./resources/bulk-read.ts";
import { KindSearch, NAMES_ONLY } from "./resources/kind-search.ts";
import { listPages } from "./resources/list.ts";
import {
  describeSelection,
  pathOf,
  resourcePath,
  selectionQuery,
  wantedOf,
  wantedOfSelection,
} from "./resources/paths.ts";
import { shareEqualParts } from "./watch/cached-object.ts";
import { InformerPool } from "./watch/informer-pool.ts";

/** A list of names only saves requests. If it is slow, single reads follow, each of which holds only its object. */
const NAMES_TIMEOUT_MS = 3_000;

type Query = Readonly<Record<string, string>>;

interface KubernetesClusterOptions {
  readonly client: HttpClient;
  /** Field manager of every write. */
  readonly manager: string;
  readonly concurrency: number;
  readonly log: LogPort;
}

/**
 * `ClusterPort` for a real API server. It sends and returns raw JSON, translates API errors, and
 * caches discovery.
 */
export class KubernetesCluster implements ClusterPort {
  readonly #client: HttpClient;
  readonly #options: KubernetesClusterOptions;
  readonly #discovery: Discovery;
  readonly #kindFacts: KindFactsReader;
  readonly #kindSearch = new KindSearch();
  readonly #events: EventRecorder;
  readonly #informers: InformerPool;
  /** The informers of all identities on this connection. */
  readonly #pools: Set<InformerPool>;
  readonly #impersonated = new Map<string, KubernetesCluster>();
  /** By kind. Callers keep the results of applies, which share memory like cached objects. */
  readonly #lastApplied = new Map<string, JsonObject>();

  constructor(options: KubernetesClusterOptions, agent?: KubernetesCluster) {
    const { client, manager, log } = options;
    this.#options = options;
    this.#client = client;
    this.#discovery = agent === undefined ? new Discovery(client) : agent.#discovery;
    this.#kindFacts = agent === undefined ? new KindFactsReader(client) : agent.#kindFacts;
    this.#events = new EventRecorder(client, manager);
    this.#informers = new InformerPool({
      client,
      log,
      findKind: async (selection) => this.#discovery.find(wantedOfSelection(selection)),
    });
    this.#pools = agent === undefined ? new Set() : agent.#pools;
    this.#pools.add(this.#informers);
  }

  /** The same cluster as another user. Connections and discovery are shared; watches and cached objects are not. */
  impersonating(user: string): KubernetesCluster {
    const cluster =
      this.#impersonated.get(user) ??
      new KubernetesCluster({ ...this.#options, client: this.#client.impersonating(user) }, this);
    this.#impersonated.set(user, cluster);
    return cluster;
  }

  async findKind(kind: WantedKind): Promise<ServedKind | undefined> {
    const found = await this.#discovery.find(kind);
    if (found === undefined) return undefined;
    const { hasStatusSubresource: _status, mayHoldMembers: _, ...served } = found;
    return { ...served, facts: await this.#kindFacts.read(found) };
  }

  async readCapabilities(isFresh: boolean): ReturnType<ClusterPort["readCapabilities"]> {
    return this.#discovery.capabilities(isFresh);
  }

  /** A forbidden object is `unreadable`. An unreachable server throws. */
  async read(ref: ObjectRef): Promise<Sighting> {
    const kind = await this.#discovery.find(wantedOf(ref));
    if (kind === undefined) return { kind: "not-served" };
    const answer = await this.#client.send({ method: "GET", path: pathOf(kind, ref) });
    if (answer.status === 200) return { kind: "present", object: answer.body };
    const refusal = refusalOf(answer, ref);
    if (refusal.code === "unknown-kind") {
      this.#kindsChanged();
      return { kind: "not-served" };
    }
    // This includes objects in a missing namespace.
    if (answer.status === 404) return { kind: "absent" };
    if (refusal.code !== "forbidden") throw refusal;
    return { kind: "unreadable", reason: refusal.message };
  }

  async readMany(
    refs: readonly ObjectRef[],
    read = async (ref: ObjectRef): Promise<Sighting> => this.read(ref),
  ): Promise<ReadonlyMap<ObjectKey, Sighting>> {
    return readMany(refs, {
      concurrency: this.#options.concurrency,
      read,
      listNames: async (like) => this.#listNames(like),
    });
  }

  async list(selection: Selection): Promise<readonly JsonObject[]> {
    const { apiVersion, kind } = selection;
    const found = await this.#discovery.find(wantedOfSelection(selection));
    if (found === undefined) {
      throw new ClusterError(
        "unknown-kind",
        `${describeSelection(selection)}: the cluster does not serve this kind`,
      );
    }
    const { items } = await listPages(this.#client, {
      path: resourcePath(found, { namespace: selection.namespace }),
      query: selectionQuery(selection),
      what: describeSelection(selection),
      keep: (item) => ({ ...item, apiVersion, kind }),
    });
    return items;
  }

  async findKindsOf(
    labelSelector: string,
    group?: string,
    namespaces?: readonly string[],
  ): Promise<KindsOf> {
    return this.#kindSearch.find(labelSelector, {
      client: this.#client,
      known: await this.#discovery.all(),
      group,
      namespaces,
      concurrency: this.#options.concurrency,
    });
  }

  async apply({ ref, body, isDryRun, mayWrite }: ApplyRequest): Promise<ApplyAnswer> {
    const query = {
      force: "true",
      fieldValidation: "Strict",
      ...(isDryRun ? { dryRun: "All" } : {}),
    };
    const answer = await this.#write(ref, {
      method: "PATCH",
      path: `${pathOf(await this.#kindOf(ref), ref)}?${this.#query(query)}`,
      body,
      contentType: "application/apply-patch+yaml",
      mayWrite,
    });
    if (!isDryRun && servesKinds(ref.id)) this.#kindsChanged();
    const object = shareEqualParts(answer.body, this.#lastApplied.get(ref.id.kind));
    this.#lastApplied.set(ref.id.kind, object);
    return { object, isCreated: answer.status === 201 };
  }

  async create({ ref, body }: { ref: ObjectRef; body: JsonObject }): Promise<JsonObject> {
    return this.#create(ref, body, {});
  }

  async probeCreate({ ref, body }: { ref: ObjectRef; body: JsonObject }): Promise<JsonObject> {
    return this.#create(ref, body, { dryRun: "All" });
  }

  async patchOwnership(request: {
    readonly ref: ObjectRef;
    readonly patch: readonly JsonPatchOperation[];
  }): Promise<JsonObject> {
    const { ref, patch } = request;
    const answer = await this.#write(ref, {
      method: "PATCH",
      path: `${pathOf(await this.#kindOf(ref), ref)}?${this.#query({})}`,
      body: patch.map((operation) => ({ ...operation })),
      contentType: "application/json-patch+json",
    });
    return answer.body;
  }

  async delete(request: DeleteRequest): Promise<void> {
    const { ref, uid, resourceVersion, mayWrite, keepsDependents = false } = request;
    const answer = await this.#client.send({
      method: "DELETE",
      mayWrite,
      path: pathOf(await this.#kindOf(ref), ref),
      body: {
        apiVersion: "v1",
        kind: "DeleteOptions",
        propagationPolicy: keepsDependents ? "Orphan" : "Foreground",
        preconditions: { uid, resourceVersion },
      },
    });
    if (servesKinds(ref.id)) this.#kindsChanged();
    // The plan was based on a stale observation. A conflict makes the caller plan again.
    if (answer.status === 404) {
      throw new ClusterError("conflict", `${objectKey(ref.id)}: already deleted`);
    }
    if (answer.status >= 400) throw refusalOf(answer, ref);
  }

  follow(selection: Selection, onChange: WatchHandler): Following {
    const { apiVersion, kind } = selection;
    const watched = { group: groupOf(apiVersion), version: versionOf(apiVersion), kind };
    const isAboutKinds = servesKinds(watched);
    return this.#informers.follow(selection, (key) => {
      if (isAboutKinds) this.#kindsChanged();
      if (key === undefined) this.#kindFacts.retryForbidden(watched);
      onChange(key);
    });
  }

  async recordEvent(event: ClusterEvent): Promise<void> {
    await this.#events.record(event);
  }

  requestCounts(): { readonly reads: number; readonly writes: number; readonly watches: number } {
    return this.#client.counts();
  }

  async close(): Promise<void> {
    for (const pool of this.#pools) pool.stop();
    await this.#client.close();
  }

  async #listNames(like: ObjectRef): Promise<ReadonlySet<string>> {
    const { items } = await listPages(this.#client, {
      path: resourcePath(await this.#kindOf(like), { namespace: like.id.namespace }),
      query: {},
      what: `list of ${like.id.kind} names`,
      accept: NAMES_ONLY,
      timeoutMs: NAMES_TIMEOUT_MS,
      keep: (item) => ({ name: idOf(item).name }),
    });
    return new Set(items.map((item) => textAt(item, "name") ?? ""));
  }

  async #create(ref: ObjectRef, body: JsonObject, more: Query): Promise<JsonObject> {
    const path = resourcePath(await this.#kindOf(ref), { namespace: ref.id.namespace });
    const query = this.#query({ fieldValidation: "Strict", ...more });
    const answer = await this.#write(ref, { method: "POST", path: `${path}?${query}`, body });
    return answer.body;
  }

  async #write(ref: ObjectRef, request: ApiRequest): Promise<ApiAnswer> {
    const answer = await this.#client.send(request);
    if (answer.status < 400) return answer;
    const refusal = refusalOf(answer, ref);
    if (refusal.code === "unknown-kind") this.#kindsChanged();
    throw refusal;
  }

  async #kindOf(ref: ObjectRef): Promise<DiscoveredKind> {
    const kind = await this.#discovery.find(wantedOf(ref));
    if (kind !== undefined) return kind;
    throw new ClusterError(
      "unknown-kind",
      `${objectKey(ref.id)}: the cluster does not serve ${ref.id.kind} in ${ref.apiVersion}`,
    );
  }

  /**
   * After a CRD or APIService changes, drops the cached discovery and retries the kinds that were
   * not served.
   */
  #kindsChanged(): void {
    this.#discovery.invalidate();
    this.#kindFacts.invalidate();
    for (const pool of this.#pools) pool.wake();
  }

  #query(more: Query): string {
    return new URLSearchParams({ fieldManager: this.#options.manager, ...more }).toString();
  }
}

function refusalOf(answer: ApiAnswer, { id }: ObjectRef): ClusterError {
  return translateRefusal(answer, {
    what: objectKey(id),
    isSecret: id.group === "" && id.kind === "Secret",
  });
}

import type { ClusterError } from "../../../core/model/base/errors.ts";
import { isJsonObject, type JsonObject, listAt, textAt } from "../../../core/model/object/json.ts";
import { apiVersionOf, kindKey } from "../../../core/model/object/object-id.ts";
import { conditionStatus } from "../../../core/rollout/status-fields.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { translateApiError } from "../http/api-errors.ts";
import type { ApiClient } from "../http/client.ts";
import {
  type DiscoveredKind,
  findUnavailableGroups,
  indexKinds,
  type KindIndex,
  parseAggregated,
  parseGroupList,
  parseResourceList,
} from "./documents.ts";

/** A kind to look up. Without `version`, the server's preferred version is used. */
export interface KindQuery {
  readonly group: string;
  readonly kind: string;
  readonly version?: string | undefined;
  /** Few clusters serve this kind, so a cache miss reloads discovery at most once a minute. */
  readonly isRarelyServed?: boolean;
}

const AGGREGATED_DISCOVERY_ACCEPT =
  "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json";

const API_SERVICES_PATH = "/apis/apiregistration.k8s.io/v1/apiservices";

/** Cache misses for the same kind and version, or in the same unknown group, reload discovery at most this often. */
const MISS_RETRY_MS = 1_000;
const RARE_MISS_RETRY_MS = 60_000;
const TRACKED_MISSES_MAX = 1_000;

interface DiscoveryResult {
  readonly index: KindIndex;
  /** The served versions and kinds, sorted: `apps/v1`, `apps/v1/Deployment`. */
  readonly apiVersions: readonly string[];
  readonly groups: ReadonlySet<string>;
  /** The discovery error of each group that failed. */
  readonly failures: ReadonlyMap<string, ClusterError>;
  /** Groups whose kinds are unknown: those in `failures`, and those whose aggregated API server is down. */
  readonly unavailableGroups: readonly string[];
}

/** All discovered kinds, and the groups whose discovery is incomplete. */
export interface AllKinds {
  readonly kinds: readonly DiscoveredKind[];
  readonly unavailableGroups: readonly string[];
}

/**
 * Caches API discovery until `invalidate` is called, or a kind is not found in the cache. The first
 * load normally costs two requests, and a reload one.
 */
export class Discovery {
  readonly #client: ApiClient;
  #cachedResult: Promise<DiscoveryResult> | undefined;
  #reloadInProgress: Promise<DiscoveryResult> | undefined;
  /** No CRD or APIService changes the core group, so most reloads keep it. */
  #coreKinds: readonly DiscoveredKind[] | undefined;
  #serverVersion: string | undefined;
  #versionRequest: Promise<JsonObject> | undefined;
  /** The groups that may have changed since the last load began. */
  readonly #staleGroups = new Set<string>();
  /** When a miss last caused a reload. Each key starts with the group and a space. */
  readonly #lastReloadAtMsByMiss = new Map<string, number>();

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /**
   * Looks up a kind. Returns `undefined` if it is not currently served, which includes a kind whose
   * APIService is down.
   * @throws {ClusterError} if discovery fails, entirely or for the kind's group. A failure does not
   * prove that the kind is missing.
   */
  async find(query: KindQuery): Promise<DiscoveredKind | undefined> {
    if (this.#staleGroups.has(query.group)) this.#dropResult();
    this.#cachedResult ??= this.#load();
    let discovered = await this.#cachedResult;
    const cachedKind = findInIndex(discovered.index, query);
    if (cachedKind !== undefined) return cachedKind;
    if (this.#claimReloadForMiss(query, discovered)) {
      if (query.group === "") this.#coreKinds = undefined;
      discovered = await this.#reloadShared();
    } else {
      // Another kind of the group may have just started a reload.
      discovered = await (this.#cachedResult ?? discovered);
    }
    const kind = findInIndex(discovered.index, query);
    const failure = discovered.failures.get(query.group);
    if (kind === undefined && failure !== undefined) throw failure;
    return kind;
  }

  /**
   * Every kind at the server's preferred version.
   *
   * @throws {ClusterError} if discovery fails entirely.
   */
  async all(): Promise<AllKinds> {
    if (this.#staleGroups.size > 0) this.#dropResult();
    this.#cachedResult ??= this.#load();
    let discovered = await this.#cachedResult;
    if (discovered.unavailableGroups.length > 0) discovered = await this.#reloadShared();
    const kinds = [...discovered.index.values()].flatMap(([preferred]) => preferred ?? []);
    return { kinds, unavailableGroups: discovered.unavailableGroups };
  }

  /** @throws {ClusterError} */
  async capabilities(bypassesCache: boolean): ReturnType<ClusterPort["readCapabilities"]> {
    if (bypassesCache || this.#serverVersion === undefined) {
      // The stacks of one schedule ask at the same moment.
      this.#versionRequest ??= this.#get("/version").finally(() => {
        this.#versionRequest = undefined;
      });
      const version = textAt(await this.#versionRequest, "gitVersion") ?? "";
      if (version !== (this.#serverVersion ?? version)) this.#coreKinds = undefined;
      this.#serverVersion = version;
    }
    if (this.#staleGroups.size > 0) this.#dropResult();
    const { apiVersions, unavailableGroups } = await (bypassesCache
      ? this.#reloadShared()
      : (this.#cachedResult ??= this.#load()));
    return { kubeVersion: this.#serverVersion, apiVersions, unavailableGroups };
  }

  /** @param group If set, the kinds of other groups are still found without a reload. */
  invalidate(group?: string): void {
    if (group !== undefined) {
      this.#staleGroups.add(group);
      for (const key of this.#lastReloadAtMsByMiss.keys()) {
        if (key.startsWith(`${group} `)) this.#lastReloadAtMsByMiss.delete(key);
      }
      return;
    }
    this.#coreKinds = undefined;
    this.#lastReloadAtMsByMiss.clear();
    this.#dropResult();
  }

  #dropResult(): void {
    this.#cachedResult = undefined;
    this.#reloadInProgress = undefined;
  }

  /** Returns whether a cache miss may reload discovery now, and if so records the time. */
  #claimReloadForMiss(query: KindQuery, { groups }: DiscoveryResult): boolean {
    const { group, kind, version = "" } = query;
    const key = groups.has(group) ? `${group} ${kind} ${version}` : `${group} `;
    const now = Date.now();
    const lastReloadAtMs = this.#lastReloadAtMsByMiss.get(key);
    const retryMs = query.isRarelyServed === true ? RARE_MISS_RETRY_MS : MISS_RETRY_MS;
    if (lastReloadAtMs !== undefined && now - lastReloadAtMs < retryMs) return false;
    if (this.#lastReloadAtMsByMiss.size >= TRACKED_MISSES_MAX) this.#lastReloadAtMsByMiss.clear();
    this.#lastReloadAtMsByMiss.set(key, now);
    return true;
  }

  /** Reloads discovery. Concurrent callers share one reload. */
  async #reloadShared(): Promise<DiscoveryResult> {
    const reload = (this.#reloadInProgress ??= this.#load());
    this.#cachedResult = reload;
    try {
      return await reload;
    } finally {
      if (this.#reloadInProgress === reload) this.#reloadInProgress = undefined;
    }
  }

  async #load(): Promise<DiscoveryResult> {
    this.#staleGroups.clear();
    const failures = new Map<string, ClusterError>();
    const downGroups: string[] = [];
    try {
      const [core, groups] = await Promise.all([
        this.#coreKinds ?? this.#readCoreGroup(failures),
        this.#readGroups(failures, downGroups),
      ]);
      const index = indexKinds([...core, ...groups]);
      const unavailableGroups = [...new Set([...failures.keys(), ...downGroups])];
      return {
        index,
        apiVersions: listApiVersions(index),
        groups: new Set([...core, ...groups].map(({ group }) => group)),
        failures,
        unavailableGroups,
      };
    } catch (error) {
      // Failures are not cached, so the next call tries again.
      this.#cachedResult = undefined;
      throw error;
    }
  }

  async #readCoreGroup(failures: Map<string, ClusterError>): Promise<readonly DiscoveredKind[]> {
    const aggregated = parseAggregated(await this.#get("/api"));
    const kinds =
      aggregated ?? (await this.#readGroupVersion({ group: "", version: "v1" }, failures));
    if (!failures.has("")) this.#coreKinds = kinds;
    return kinds;
  }

  async #readGroups(
    failures: Map<string, ClusterError>,
    downGroups: string[],
  ): Promise<readonly DiscoveredKind[]> {
    const body = await this.#get("/apis");
    const aggregated = parseAggregated(body);
    if (aggregated !== undefined) {
      downGroups.push(...findUnavailableGroups(body));
      return aggregated;
    }
    const versions = await Promise.all(
      parseGroupList(body).map(async (each) => this.#readGroupVersion(each, failures)),
    );
    // This server lacks aggregated discovery (before 1.30), so a group whose APIService is down has
    // been recorded as a failure. Report it as unavailable instead, as aggregated discovery does,
    // so that it does not stop a whole stack.
    for (const group of failures.size === 0 ? [] : await this.#listDownGroups()) {
      if (failures.delete(group)) downGroups.push(group);
    }
    return versions.flat();
  }

  /** The groups whose aggregated API server is down. Empty if APIServices cannot be listed. */
  async #listDownGroups(): Promise<readonly string[]> {
    const { body } = await this.#client.send({ method: "GET", path: API_SERVICES_PATH });
    return listAt(body, "items")
      .filter(isJsonObject)
      .filter((each) => conditionStatus(each, "Available") === "False")
      .flatMap((each) => textAt(each, "spec", "group") ?? []);
  }

  /**
   * Reads the kinds of one group and version. A failure is recorded instead of thrown, so that one
   * unavailable APIService neither hides other groups nor looks empty.
   */
  async #readGroupVersion(
    groupVersion: { group: string; version: string },
    failures: Map<string, ClusterError>,
  ): Promise<readonly DiscoveredKind[]> {
    const path =
      groupVersion.group === ""
        ? `/api/${groupVersion.version}`
        : `/apis/${groupVersion.group}/${groupVersion.version}`;
    const response = await this.#client.send({ method: "GET", path });
    if (response.status === 200) return parseResourceList(response.body, groupVersion);
    if (response.status !== 404) {
      const what = `discovery of ${apiVersionOf(groupVersion)}`;
      failures.set(groupVersion.group, translateApiError(response, { what, isSecret: false }));
    }
    return [];
  }

  async #get(path: string): Promise<JsonObject> {
    const response = await this.#client.send({
      method: "GET",
      path,
      accept: AGGREGATED_DISCOVERY_ACCEPT,
    });
    if (response.status === 200) return response.body;
    throw translateApiError(response, { what: "discovery", isSecret: false });
  }
}

function listApiVersions(index: KindIndex): readonly string[] {
  const names = [...index.values()]
    .flat()
    .flatMap((kind) => [apiVersionOf(kind), `${apiVersionOf(kind)}/${kind.kind}`]);
  return [...new Set(names)].toSorted();
}

function findInIndex(index: KindIndex, query: KindQuery): DiscoveredKind | undefined {
  const versions = index.get(kindKey(query)) ?? [];
  if (query.version === undefined) return versions[0];
  return versions.find((each) => each.version === query.version);
}

/** Whether objects of this kind change which kinds the server serves. */
export function changesDiscovery({ group, kind }: KindQuery): boolean {
  return (
    (group === "apiextensions.k8s.io" && kind === "CustomResourceDefinition") ||
    (group === "apiregistration.k8s.io" && kind === "APIService")
  );
}

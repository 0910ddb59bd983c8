import type { ClusterError } from "../../../core/base/errors.ts";
import { type JsonObject, textAt } from "../../../core/object/json.ts";
import { apiVersionOf, kindKey } from "../../../core/object/object-id.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { translateRefusal } from "../http/api-errors.ts";
import type { HttpClient } from "../http/client.ts";
import {
  type DiscoveredKind,
  findSilentGroups,
  indexKinds,
  type KindIndex,
  parseAggregated,
  parseGroupList,
  parseResourceList,
} from "./documents.ts";

/** Without `version`, it means the server's preferred version. */
export interface WantedKind {
  readonly group: string;
  readonly kind: string;
  readonly version?: string | undefined;
}

const AGGREGATED =
  "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json";

/** A missing kind reloads discovery at most this often. */
const ASK_AGAIN_MS = 1_000;
const MISSES_MAX = 1_000;

interface Discovered {
  readonly index: KindIndex;
  /** Sorted, as `apps/v1` and `apps/v1/Deployment`. */
  readonly apiVersions: readonly string[];
  /** The discovery error of each group that failed. */
  readonly failures: ReadonlyMap<string, ClusterError>;
  /** Groups whose aggregated API server is down, so their kinds are unknown. */
  readonly silent: readonly string[];
}

/** All known kinds. `silent` lists the groups whose discovery is incomplete. */
export interface AllKinds {
  readonly kinds: readonly DiscoveredKind[];
  readonly silent: readonly string[];
}

/** Caches API discovery until `invalidate` or a miss. A load normally costs two requests. */
export class Discovery {
  readonly #client: HttpClient;
  #index: Promise<Discovered> | undefined;
  #reload: Promise<Discovered> | undefined;
  #version: string | undefined;
  readonly #missedAtMs = new Map<string, number>();

  constructor(client: HttpClient) {
    this.#client = client;
  }

  /**
   * @throws {ClusterError} if discovery fails, entirely or for the kind's group. A failure does not
   * prove that the kind is missing.
   */
  async find(wanted: WantedKind): Promise<DiscoveredKind | undefined> {
    this.#index ??= this.#load();
    const discovered = await this.#index;
    const isKnown = choose(discovered.index, wanted) !== undefined;
    if (isKnown || !this.#mayAskAgain(wanted)) return chooseOrThrow(discovered, wanted);
    return chooseOrThrow(await this.#loadAgain(), wanted);
  }

  /**
   * Every kind at the server's preferred version.
   *
   * @throws {ClusterError} if discovery fails entirely.
   */
  async all(): Promise<AllKinds> {
    this.#index ??= this.#load();
    let known = await this.#index;
    if (silentIn(known).length > 0) known = await this.#loadAgain();
    const kinds = [...known.index.values()].flatMap(([preferred]) => preferred ?? []);
    return { kinds, silent: silentIn(known) };
  }

  /** @throws {ClusterError} */
  async capabilities(isFresh: boolean): ReturnType<ClusterPort["readCapabilities"]> {
    if (isFresh || this.#version === undefined) {
      this.#version = textAt(await this.#get("/version"), "gitVersion") ?? "";
    }
    const known = await (isFresh || this.#index === undefined ? this.#loadAgain() : this.#index);

    return {
      kubeVersion: this.#version,
      apiVersions: known.apiVersions,
      silentGroups: silentIn(known),
    };
  }

  /** Drops the cache, after a CRD or APIService has changed. */
  invalidate(): void {
    this.#index = undefined;
    this.#missedAtMs.clear();
  }

  #mayAskAgain(wanted: WantedKind): boolean {
    const key = `${kindKey(wanted)} ${wanted.version ?? ""}`;
    const now = Date.now();
    const missedAtMs = this.#missedAtMs.get(key);
    if (missedAtMs !== undefined && now - missedAtMs < ASK_AGAIN_MS) return false;
    if (this.#missedAtMs.size >= MISSES_MAX) this.#missedAtMs.clear();
    this.#missedAtMs.set(key, now);
    return true;
  }

  /** Concurrent misses share one reload. */
  async #loadAgain(): Promise<Discovered> {
    this.#reload ??= this.#load().finally(() => {
      this.#reload = undefined;
    });
    this.#index = this.#reload;
    return this.#reload;
  }

  async #load(): Promise<Discovered> {
    const failures = new Map<string, ClusterError>();
    const silent: string[] = [];
    try {
      const [core, groups] = await Promise.all([
        this.#askCore(failures),
        this.#askGroups(failures, silent),
      ]);
      const index = indexKinds([...core, ...groups]);
      return { index, apiVersions: listApiVersions(index), failures, silent };
    } catch (error) {
      // Failures are not cached, so the next call tries again.
      this.#index = undefined;
      throw error;
    }
  }

  async #askCore(failures: Map<string, ClusterError>): Promise<readonly DiscoveredKind[]> {
    const aggregated = parseAggregated(await this.#get("/api"));
    return aggregated ?? this.#askVersion({ group: "", version: "v1" }, failures);
  }

  async #askGroups(
    failures: Map<string, ClusterError>,
    silent: string[],
  ): Promise<readonly DiscoveredKind[]> {
    const body = await this.#get("/apis");
    const aggregated = parseAggregated(body);
    if (aggregated !== undefined) {
      silent.push(...findSilentGroups(body));
      return aggregated;
    }
    const versions = await Promise.all(
      parseGroupList(body).map(async (each) => this.#askVersion(each, failures)),
    );
    return versions.flat();
  }

  /**
   * Records a failure instead of throwing, so that one unavailable APIService neither hides other
   * groups nor looks empty.
   */
  async #askVersion(
    at: { group: string; version: string },
    failures: Map<string, ClusterError>,
  ): Promise<readonly DiscoveredKind[]> {
    const path = at.group === "" ? `/api/${at.version}` : `/apis/${at.group}/${at.version}`;
    const answer = await this.#client.send({ method: "GET", path });
    if (answer.status === 200) return parseResourceList(answer.body, at);
    if (answer.status !== 404) {
      const what = `discovery of ${apiVersionOf(at)}`;
      failures.set(at.group, translateRefusal(answer, { what, isSecret: false }));
    }
    return [];
  }

  async #get(path: string): Promise<JsonObject> {
    const answer = await this.#client.send({ method: "GET", path, accept: AGGREGATED });
    if (answer.status === 200) return answer.body;
    throw translateRefusal(answer, { what: "discovery", isSecret: false });
  }
}

function listApiVersions(index: KindIndex): readonly string[] {
  const names = [...index.values()]
    .flat()
    .flatMap((kind) => [apiVersionOf(kind), `${apiVersionOf(kind)}/${kind.kind}`]);
  return [...new Set(names)].toSorted();
}

function silentIn({ failures, silent }: Discovered): readonly string[] {
  return [...new Set([...failures.keys(), ...silent])];
}

function chooseOrThrow(
  { index, failures }: Discovered,
  wanted: WantedKind,
): DiscoveredKind | undefined {
  const chosen = choose(index, wanted);
  const failure = chosen === undefined ? failures.get(wanted.group) : undefined;
  if (failure !== undefined) throw failure;
  return chosen;
}

function choose(index: KindIndex, wanted: WantedKind): DiscoveredKind | undefined {
  const versions = index.get(kindKey(wanted)) ?? [];
  if (wanted.version === undefined) return versions[0];
  return versions.find((each) => each.version === wanted.version);
}

/** Whether objects of this kind change which kinds the server serves. */
export function servesKinds({ group, kind }: WantedKind): boolean {
  return (
    (group === "apiextensions.k8s.io" && kind === "CustomResourceDefinition") ||
    (group === "apiregistration.k8s.io" && kind === "APIService")
  );
}

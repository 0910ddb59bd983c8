import pLimit from "p-limit";
import { listAt } from "../../../core/model/object/json.ts";
import { kindKey } from "../../../core/model/object/object-id.ts";
import { ANY_KIND } from "../../../core/state/inventory/apply-set.ts";
import type { KindSearchResult } from "../../../ports/cluster-port.ts";
import type { AllKinds } from "../discovery/discovery.ts";
import type { DiscoveredKind } from "../discovery/documents.ts";
import { translateApiError } from "../http/api-errors.ts";
import { type ApiClient, isClosedConnection } from "../http/client.ts";
import { ListRights } from "./list-rights.ts";
import { resourcePath } from "./paths.ts";

/** The `Accept` header for a list of metadata only. */
export const METADATA_ONLY_ACCEPT =
  "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";
/** The same for one object, or for the events of a watch. */
export const OBJECT_METADATA_ACCEPT =
  "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json";

interface SearchScope {
  readonly client: ApiClient;
  readonly discovered: AllKinds;
  /** Restricts the search to one API group. */
  readonly group?: string | undefined;
  /** The namespaces to search if a cluster-wide list of a kind is forbidden. */
  readonly namespaces?: readonly string[] | undefined;
  readonly concurrency: number;
}

/** An ApplySet's id has about 55 characters, and proxies limit the length of a URL. */
const VALUES_MAX = 50;

/** Searches that have not started yet. */
interface Batch {
  /** The kinds without any object that has the label. */
  readonly emptyForLabel: Promise<ReadonlySet<string>>;
  /** The newest of its groups, and the kinds without any object that has one of these values. */
  group?: { readonly values: string[]; readonly empty: Promise<ReadonlySet<string>> };
}

/**
 * Finds the kinds that have objects with a label. On a first start, many stacks search at once.
 * Searches that arrive while another is running wait for it. They share one search for the label with any
 * value, and then one for each group of values. Each skips the kinds in which those found nothing.
 */
export class KindSearch {
  #runningSearch: Promise<unknown> | undefined;
  /** By label. */
  readonly #batches = new Map<string, Batch>();

  /** @param labelSelector `label=value` or `label in (values)`. */
  async find(labelSelector: string, scope: SearchScope): Promise<KindSearchResult> {
    if (scope.group !== undefined) return findKindsWithLabel(labelSelector, scope);
    if (this.#runningSearch === undefined) return this.#runAndTrack(labelSelector, scope);
    const [label = "", values = ""] = labelSelector.split(/=| in \(|\)/);
    const batch = this.#batches.get(label) ?? {
      emptyForLabel: this.#findEmptyKindsAfterRunningSearch(label, scope),
    };
    this.#batches.set(label, batch);
    if (batch.group === undefined || batch.group.values.length === VALUES_MAX) {
      const all: string[] = [];
      const empty = batch.emptyForLabel.then(async (known) =>
        all.length === 1
          ? known
          : findEmptyKinds(`${label} in (${all.join(",")})`, scope, known, findKindsWithLabel),
      );
      batch.group = { values: all, empty };
    }
    batch.group.values.push(values);
    return findKindsWithLabel(labelSelector, withoutKinds(scope, await batch.group.empty));
  }

  async #findEmptyKindsAfterRunningSearch(
    label: string,
    scope: SearchScope,
  ): Promise<ReadonlySet<string>> {
    await Promise.allSettled([this.#runningSearch]);
    this.#batches.delete(label);
    return findEmptyKinds(label, scope, new Set(), async (...args) => this.#runAndTrack(...args));
  }

  async #runAndTrack(labelSelector: string, scope: SearchScope): Promise<KindSearchResult> {
    const search = findKindsWithLabel(labelSelector, scope).finally(() => {
      this.#runningSearch = undefined;
    });
    this.#runningSearch = search;
    return search;
  }
}

/** Adds the kinds to `known` in which a cluster-wide search finds nothing. */
async function findEmptyKinds(
  labelSelector: string,
  scope: SearchScope,
  known: ReadonlySet<string>,
  search: typeof findKindsWithLabel,
): Promise<ReadonlySet<string>> {
  const { kinds, forbiddenKinds, unavailableKinds } = await search(labelSelector, {
    ...withoutKinds(scope, known),
    namespaces: [],
  });
  const possibleKinds = new Set([...kinds, ...forbiddenKinds, ...unavailableKinds]);
  const searched = scope.discovered.kinds.map(kindKey);
  return new Set([...known, ...searched.filter((kind) => !possibleKinds.has(kind))]);
}

function withoutKinds(scope: SearchScope, skipped: ReadonlySet<string>): SearchScope {
  const kinds = scope.discovered.kinds.filter((each) => !skipped.has(kindKey(each)));
  return { ...scope, discovered: { ...scope.discovered, kinds } };
}

/**
 * Finds the kinds that have objects with these labels, by one list with `limit=1` per kind. An
 * unavailable kind or group does not fail the search.
 *
 * @throws {ClusterError} for other errors, such as 401.
 */
async function findKindsWithLabel(
  labelSelector: string,
  { client, discovered, group, namespaces = [], concurrency }: SearchScope,
): Promise<KindSearchResult> {
  function isInScope(kindGroup: string): boolean {
    return group === undefined || kindGroup === group;
  }
  const kinds = discovered.kinds.filter((each) => each.isManageable && isInScope(each.group));
  const query = new URLSearchParams({ labelSelector, limit: "1" }).toString();
  const limit = pLimit(concurrency);
  const probe = createProbe(client, query);
  async function search(kind: DiscoveredKind): Promise<ProbeResult> {
    return searchKind(kind, namespaces, probe);
  }
  // The first kind goes alone, so that a limited user is usually known after one denial.
  const results = [
    ...(await limit.map(kinds.slice(0, 1), search)),
    ...(await limit.map(kinds.slice(1), search)),
  ];
  function kindsWithResult(expectedResult: ProbeResult): readonly string[] {
    return kinds
      .filter((_, index) => results[index] === expectedResult)
      .map(kindKey)
      .toSorted();
  }
  const unavailableKinds = [
    ...kindsWithResult("unavailable"),
    // `ANY_KIND` stands for all kinds of a group, because they could not be discovered.
    ...discovered.unavailableGroups
      .filter(isInScope)
      .map((each) => kindKey({ group: each, kind: ANY_KIND })),
  ].toSorted();
  return {
    kinds: kindsWithResult("has-objects"),
    forbiddenKinds: kindsWithResult("forbidden"),
    unavailableKinds,
  };
}

/** Whether a kind has matching objects. `unavailable`: the server returned 429 or 5xx. */
type ProbeResult = "has-objects" | "empty" | "forbidden" | "unavailable";

type Probe = (kind: DiscoveredKind, namespace: string) => Promise<ProbeResult>;

/** The clients that have been denied a list. Only they ask for their rights first. */
const limitedClients = new WeakSet<ApiClient>();

function createProbe(client: ApiClient, query: string): Probe {
  const rights = new ListRights(client);
  return async (kind, namespace) => {
    if (limitedClients.has(client) && !(await rights.mayList(kind, namespace))) return "forbidden";
    const result = await probeKind(client, kind, query, namespace);
    if (result === "forbidden") limitedClients.add(client);
    return result;
  };
}

async function searchKind(
  kind: DiscoveredKind,
  namespaces: readonly string[],
  probe: Probe,
): Promise<ProbeResult> {
  const clusterWide = await probe(kind, "");
  if (clusterWide !== "forbidden" || !kind.isNamespaced) return clusterWide;
  const namespaceResults = await Promise.all(
    namespaces.map(async (namespace) => probe(kind, namespace)),
  );
  // In order of precedence. The result stays `forbidden` if no namespace could be listed.
  return (
    (["has-objects", "unavailable", "empty"] as const).find((result) =>
      namespaceResults.includes(result),
    ) ?? clusterWide
  );
}

/** @param namespace Empty for a cluster-wide list. */
async function probeKind(
  client: ApiClient,
  kind: DiscoveredKind,
  query: string,
  namespace: string,
): Promise<ProbeResult> {
  const path = `${resourcePath(kind, { namespace })}?${query}`;
  const request = { method: "GET", path, accept: METADATA_ONLY_ACCEPT } as const;
  // The client has already retried a closed connection once. Retry again, because a failure makes
  // the caller repeat the lists of all kinds.
  const response = await client.send(request).catch(async (error: unknown) => {
    if (!isClosedConnection(error)) throw error;
    return client.send(request);
  });
  switch (response.status) {
    case 200:
      return listAt(response.body, "items").length > 0 ? "has-objects" : "empty";
    case 403:
      return "forbidden";
    // The kind was removed since discovery, or cannot be listed.
    case 404:
    case 405:
      return "empty";
    case 429:
      return "unavailable";
    default:
      if (response.status >= 500) return "unavailable";
      throw translateApiError(response, { what: `list of ${kindKey(kind)}`, isSecret: false });
  }
}

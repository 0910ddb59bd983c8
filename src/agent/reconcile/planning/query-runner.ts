import { once } from "../../../core/model/base/memoize.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { Query } from "../../../core/plan/model/plan.ts";
import { manifestAtKey } from "../../../core/plan/model/snapshot.ts";
import type { Announcer } from "../../apply/announcer.ts";
import type { ClusterCache } from "../../cache/cluster-cache.ts";
import { OwnedLists } from "../../cache/owned-lists.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { SLOW_REASON, type SlowRequests } from "../../runtime/slow-requests.ts";
import type { OtherStacks } from "../../stacks/other-stacks.ts";
import type { StateStore } from "../../state/store.ts";
import type { SourceTracker } from "../../target/tracker.ts";
import {
  type ClusterQuery,
  dryRun,
  type QueryOf,
  type QueryResult,
  queryCluster,
} from "./cluster-queries.ts";
import { searchDependents } from "./dependents.ts";

/** If there are more reads than this, they form one batch, which the adapter may send as a LIST. */
const SINGLE_READS_MAX = 16;

/** How long an object keeps the longer time-out that it gets after a slow read. */
const EXTENDED_WAIT_TTL_MS = 120_000;

/**
 * How long a pass waits for Git. It is longer than for the API server, because earlier commits must
 * be fetched and rendered.
 */
const GIT_WAIT_MS = 10_000;

export interface QueryDeps {
  readonly source: Pick<SourceTracker, "desired" | "fetch" | "earlierManifests">;
  readonly state: Pick<StateStore, "applySetIds" | "current">;
  readonly otherStacks: Pick<OtherStacks, "refresh">;
  readonly requests: SlowRequests;
  readonly announcer: Announcer;
  readonly cache: Pick<ClusterCache, "relatedReadsOf" | "readOwned" | "runScriptsOn" | "servedBy">;
}

export interface Round {
  readonly queryResults: readonly QueryResult[];
  /** The objects whose request is slow. */
  readonly slowKeys: readonly ObjectKey[];
}

/** Runs the planner's queries against the cluster, Git and the other stacks. */
export class QueryRunner {
  readonly #setup: StackSetup;
  readonly #deps: QueryDeps;
  readonly #lateResults: QueryResult[] = [];
  readonly #extendedWaits = new Map<
    ObjectKey,
    { readonly waitMs: number; readonly untilMs: number }
  >();

  constructor(setup: StackSetup, deps: QueryDeps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /** Returns the results that arrived after their pass had continued without them. */
  takeLateResults(): readonly QueryResult[] {
    const nowMs = this.#setup.ports.clock.now();
    for (const [key, { untilMs }] of this.#extendedWaits) {
      if (untilMs < nowMs) this.#extendedWaits.delete(key);
    }
    return this.#lateResults.splice(0);
  }

  /** Runs one round of queries. */
  async run(queries: readonly Query[]): Promise<Round> {
    const reads = ofType(queries, "object");
    const isBatch = !this.#deps.requests.movesToBackground || reads.length > SINGLE_READS_MAX;
    const singleQueries = [
      ...(isBatch ? [] : reads),
      ...ofType(queries, "object-via-list"),
      ...ofType(
        queries,
        "at-version",
        "config-source",
        "rollout",
        "pods",
        "claims",
        "contents",
        "warning",
        "dry-run",
        "dry-run-create",
      ),
    ];
    const slowKeys: ObjectKey[] = [];
    const keysWithSlowRequest = new Set(this.#deps.requests.backgroundKeys);
    const manifestQueries = ofType(queries, "manifest-at");
    const unreachableResults = manifestQueries
      .filter(({ ref }) => keysWithSlowRequest.has(objectKey(ref.id)))
      .map(asUnreachable);
    const lists = new OwnedLists(this.#setup.ports.cluster);
    const runOne = async (query: ClusterQuery): Promise<QueryResult | undefined> => {
      const key = objectKey(query.ref.id);
      const result = keysWithSlowRequest.has(key)
        ? undefined
        : await this.#queryCluster(query, lists);
      if (result === undefined) slowKeys.push(key);
      return result;
    };
    const results = await Promise.all([
      this.#readMany(isBatch ? reads : [], runOne),
      mapConcurrently(singleQueries, this.#setup.concurrency, runOne),
      this.#queryEarlierManifests(
        manifestQueries.filter(({ ref }) => !keysWithSlowRequest.has(objectKey(ref.id))),
        slowKeys,
      ),
      this.#queryOtherStacks(ofType(queries, "other-stacks"), slowKeys),
      this.#queryDependents(ofType(queries, "dependents"), slowKeys),
    ]);
    return {
      queryResults: [...unreachableResults, ...results.flat()].filter((each) => each !== undefined),
      slowKeys,
    };
  }

  /**
   * Dry-runs the creation of objects that have not been read. A response that creates its object is also a
   * fresh read of its absence. Any other is dropped, because an existing object needs another body.
   */
  async dryRunIfAbsent(queries: readonly QueryOf<"dry-run">[]): Promise<Round> {
    const { concurrency, ports } = this.#setup;
    const slowKeys: ObjectKey[] = [];
    const results = await mapConcurrently(queries, concurrency, async (query) =>
      this.#runBatch([query], slowKeys, {
        body: query.body,
        send: async () => {
          const value = await dryRun(query, ports.cluster);
          if (value.kind !== "accepted" || value.isCreated !== true) return [];
          const object = objectKey(query.ref.id);
          return [
            { type: "object", object, value: { kind: "absent" } },
            { type: "dry-run", object, key: query.key, value },
          ];
        },
        keepsLateResult: ({ type }) => type === "dry-run",
      }),
    );
    return { queryResults: results.flat(), slowKeys };
  }

  async #queryCluster(query: ClusterQuery, lists: OwnedLists): Promise<QueryResult | undefined> {
    const { ports, rules } = this.#setup;
    const key = objectKey(query.ref.id);
    return this.#deps.requests.run({
      keys: [key],
      body: query.type === "dry-run" ? query.body : undefined,
      waitMs: this.#extendedWaits.get(key)?.waitMs,
      send: async () =>
        queryCluster(query, ports, {
          paths: rules.versionPaths,
          cache: this.#deps.cache,
          lists,
          managers: [rules.manager, ...rules.renamedFrom],
        }),
      onLateResult: (result, durationMs) => {
        // Discard a late successful read, because only a read in the current pass may open a gate.
        // The next pass repeats it and waits longer.
        if (mustBeFresh(result)) this.#extendWait(key, durationMs);
        else this.#lateResults.push(result);
      },
    });
  }

  async #readMany(
    queries: readonly QueryOf<"object">[],
    runOne: (query: ClusterQuery) => Promise<QueryResult | undefined>,
  ): Promise<readonly QueryResult[]> {
    const refs = queries.map(({ ref }) => ref);
    const observations = await this.#setup.ports.cluster.readMany(refs, async (ref) => {
      const result = await runOne({ type: "object", ref });
      return result?.type === "object" ? result.value : { kind: "unreadable", reason: SLOW_REASON };
    });
    return [...observations].map(([object, value]) => ({ type: "object", object, value }));
  }

  async #queryEarlierManifests(
    queries: readonly QueryOf<"manifest-at">[],
    slowKeys: ObjectKey[],
  ): Promise<readonly QueryResult[]> {
    return this.#runBatch(queries, slowKeys, {
      waitMs: GIT_WAIT_MS,
      send: async () => this.#readEarlierManifests(queries),
      keepsLateResult: () => true,
    });
  }

  async #readEarlierManifests(
    queries: readonly QueryOf<"manifest-at">[],
  ): Promise<readonly QueryResult[]> {
    const { source } = this.#deps;
    // A commit that is not stored may be a newer one that another process has applied. If the tip has
    // moved, this pass writes nothing.
    const fetch = once(async () => source.fetch());
    const results: QueryResult[] = [];
    for (const [commit, group] of Map.groupBy(queries, (each) => each.commit)) {
      const wantedDigests = new Map(group.map(({ ref, digest }) => [objectKey(ref.id), digest]));
      for (const [object, value] of await source.earlierManifests.read(
        commit,
        wantedDigests,
        fetch,
      )) {
        const key = manifestAtKey(object, commit, wantedDigests.get(object));
        results.push({ type: "manifest-at", object, key, value });
      }
    }
    return results;
  }

  async #queryOtherStacks(
    queries: readonly QueryOf<"other-stacks">[],
    slowKeys: ObjectKey[],
  ): Promise<readonly QueryResult[]> {
    const { otherStacks, source } = this.#deps;
    const revision = source.desired?.revision;
    return this.#runBatch(queries, slowKeys, {
      waitMs: GIT_WAIT_MS,
      send: async () => {
        await otherStacks.refresh(queries.map(({ ref }) => objectKey(ref.id)));
        return queries.map(({ type, ref }) => ({ type, object: objectKey(ref.id) }));
      },
      // Discard a late result after a new commit, which may have moved the objects.
      keepsLateResult: () => source.desired?.revision === revision,
    });
  }

  async #queryDependents(
    queries: readonly QueryOf<"dependents">[],
    slowKeys: ObjectKey[],
  ): Promise<readonly QueryResult[]> {
    return this.#runBatch(queries, slowKeys, {
      send: async () => {
        const dependentsByTarget = await searchDependents(
          this.#setup,
          this.#deps,
          queries.map(({ ref }) => ref.id),
        );
        return [...dependentsByTarget].map(([object, value]) => ({
          type: "dependents",
          object,
          value,
        }));
      },
      // Keep a late result only if a list failed, which closes the gate. Only a result of the
      // current pass may open it.
      keepsLateResult: (result) =>
        result.type === "dependents" && result.value.listFailed.length > 0,
    });
  }

  /**
   * Sends one request for several objects, and adds them to `slowKeys` if it is slow. If a late
   * result is discarded, the next pass repeats the query.
   */
  async #runBatch(
    queries: readonly Query[],
    slowKeys: ObjectKey[],
    request: {
      readonly waitMs?: number;
      readonly body?: JsonObject;
      readonly send: () => Promise<readonly QueryResult[]>;
      readonly keepsLateResult: (result: QueryResult) => boolean;
    },
  ): Promise<readonly QueryResult[]> {
    const keys = queries.map(({ ref }) => objectKey(ref.id));
    const [first] = keys;
    if (first === undefined) return [];
    const results = await this.#deps.requests.run({
      keys,
      waitMs: request.waitMs ?? this.#extendedWaits.get(first)?.waitMs,
      body: request.body,
      send: request.send,
      onLateResult: (lateResults, durationMs) => {
        for (const result of lateResults) {
          if (request.keepsLateResult(result)) this.#lateResults.push(result);
          else this.#extendWait(result.object, durationMs);
        }
      },
    });
    if (results === undefined) for (const key of keys) slowKeys.push(key);
    return results ?? [];
  }

  #extendWait(key: ObjectKey, durationMs: number): void {
    const untilMs = this.#setup.ports.clock.now() + EXTENDED_WAIT_TTL_MS;
    this.#extendedWaits.set(key, { waitMs: 2 * durationMs, untilMs });
  }
}

export function ofType<Type extends Query["type"]>(
  queries: readonly Query[],
  ...types: readonly Type[]
): readonly QueryOf<Type>[] {
  return queries.filter((each): each is QueryOf<Type> => types.some((type) => type === each.type));
}

/** Answers a query for an earlier manifest with `unreachable`, without asking Git. */
function asUnreachable({ type, ref, commit, digest }: QueryOf<"manifest-at">): QueryResult {
  const object = objectKey(ref.id);
  return { type, object, key: manifestAtKey(object, commit, digest), value: "unreachable" };
}

/** Whether the result is a successful read that could allow a write or a prune. */
function mustBeFresh(result: QueryResult): boolean {
  if (result.type === "pods" || result.type === "claims") return result.value !== "unreadable";
  if (result.type === "contents") return result.value.unlisted === undefined;
  if (result.type === "config-source") return result.value.observation.kind !== "unreadable";
  return result.type === "object" && result.value.kind !== "unreadable";
}

/**
 * Maps items with limited concurrency, returning results in order of completion. Unlike p-limit, it
 * creates no promise for an item until its turn, which matters for the thousands in a first sync.
 */
async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  concurrency: number,
  map: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const iterator = items.values();
  await Promise.all(
    items.slice(0, concurrency).map(async () => {
      for (const item of iterator) results.push(await map(item));
    }),
  );
  return results;
}

import { groupBy } from "../../core/base/group-by.ts";
import { type ObjectKey, objectKey } from "../../core/object/object-id.ts";
import { manifestAtKey } from "../../core/plan/model/look.ts";
import type { Question } from "../../core/plan/model/plan.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { OwnedLists } from "../cache/owned-lists.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { SLOW_REASON, type SlowRequests } from "../runtime/slow-requests.ts";
import type { OtherStacks } from "../siblings/other-stacks.ts";
import type { SourceTracker } from "../source/tracker.ts";
import type { StateStore } from "../state/store.ts";
import {
  type ClusterQuery,
  type Query,
  type QueryAnswer,
  queryCluster,
} from "./cluster-queries.ts";
import { answerDependents } from "./dependents.ts";

/** More reads than this are sent as one batch, which the adapter may turn into a LIST. */
const SINGLE_READS_MAX = 16;

/** How long a slow read extends the wait for the next read of the same object. */
const EXTENSION_MS = 120_000;

/** Longer than for the API server, because earlier commits have to be fetched and rendered. */
const GIT_WAIT_MS = 10_000;

export interface QueryParts {
  readonly source: Pick<SourceTracker, "desired" | "fetch" | "readEarlier">;
  readonly state: Pick<StateStore, "memberSets" | "current">;
  readonly otherStacks: Pick<OtherStacks, "refresh">;
  readonly requests: SlowRequests;
  readonly cache: Pick<ClusterCache, "relatedOf" | "readOwned">;
}

/** Runs the planner's queries against the cluster, Git and the other stacks. */
export class Queries {
  readonly #setup: StackSetup;
  readonly #parts: QueryParts;
  readonly #late: QueryAnswer[] = [];
  readonly #extensions = new Map<
    ObjectKey,
    { readonly waitMs: number; readonly untilMs: number }
  >();

  constructor(setup: StackSetup, parts: QueryParts) {
    this.#setup = setup;
    this.#parts = parts;
  }

  /** Returns the results that arrived after their pass had continued without them. */
  takeLate(): readonly QueryAnswer[] {
    const nowMs = this.#setup.ports.clock.now();
    for (const [key, { untilMs }] of this.#extensions) {
      if (untilMs < nowMs) this.#extensions.delete(key);
    }
    return this.#late.splice(0);
  }

  /** @returns the results, and the objects whose request is slow. */
  async answer(
    questions: readonly Question[],
  ): Promise<{ readonly answers: readonly QueryAnswer[]; readonly slow: readonly ObjectKey[] }> {
    const reads = ofType(questions, "object");
    const isBatch = !this.#parts.requests.isEnabled || reads.length > SINGLE_READS_MAX;
    const singles = [
      ...(isBatch ? [] : reads),
      ...ofType(
        questions,
        "at-version",
        "source",
        "rollout",
        "pods",
        "warning",
        "dry-run",
        "probe",
      ),
    ];
    const slow: ObjectKey[] = [];
    const held = new Set(this.#parts.requests.heldKeys);
    const earlier = ofType(questions, "manifest-at");
    const unanswered = earlier.filter(({ ref }) => held.has(objectKey(ref.id))).map(asUnreachable);
    const lists = new OwnedLists(this.#setup.ports.cluster);
    const askOne = async (query: ClusterQuery): Promise<QueryAnswer | undefined> => {
      const key = objectKey(query.ref.id);
      const answer = held.has(key) ? undefined : await this.#askCluster(query, lists);
      if (answer === undefined) slow.push(key);
      return answer;
    };
    const answers = await Promise.all([
      this.#readMany(isBatch ? reads : [], askOne),
      mapConcurrently(singles, this.#setup.concurrency, askOne),
      this.#askGitInTime(
        earlier.filter(({ ref }) => !held.has(objectKey(ref.id))),
        slow,
      ),
      this.#askSiblings(ofType(questions, "siblings"), slow),
      this.#askDependents(ofType(questions, "dependents"), slow),
    ]);
    return {
      answers: [...unanswered, ...answers.flat()].filter((each) => each !== undefined),
      slow,
    };
  }

  async #askCluster(query: ClusterQuery, lists: OwnedLists): Promise<QueryAnswer | undefined> {
    const { ports, rules } = this.#setup;
    const key = objectKey(query.ref.id);
    return this.#parts.requests.run({
      keys: [key],
      waitMs: this.#extensions.get(key)?.waitMs,
      send: async () =>
        queryCluster(query, ports, {
          paths: rules.versionPaths,
          cache: this.#parts.cache,
          lists,
          managers: [rules.manager, ...rules.renamedFrom],
        }),
      onLate: (answer, durationMs) => {
        // Only a read of the running pass may open a gate, so the next pass repeats it and waits longer.
        if (isSuccessfulRead(answer)) this.#extendWait(key, durationMs);
        else this.#late.push(answer);
      },
    });
  }

  async #readMany(
    queries: readonly Query<"object">[],
    askOne: (query: ClusterQuery) => Promise<QueryAnswer | undefined>,
  ): Promise<readonly QueryAnswer[]> {
    const refs = queries.map(({ ref }) => ref);
    const seen = await this.#setup.ports.cluster.readMany(refs, async (ref) => {
      const answer = await askOne({ ask: "object", ref });
      return answer?.ask === "object" ? answer.value : { kind: "unreadable", reason: SLOW_REASON };
    });
    return [...seen].map(([object, value]) => ({ ask: "object", object, value }));
  }

  async #askGitInTime(
    queries: readonly Query<"manifest-at">[],
    slow: ObjectKey[],
  ): Promise<readonly QueryAnswer[]> {
    return this.#askTogether(queries, slow, {
      waitMs: GIT_WAIT_MS,
      send: async () => this.#askGit(queries),
      keepsLate: () => true,
    });
  }

  async #askGit(queries: readonly Query<"manifest-at">[]): Promise<readonly QueryAnswer[]> {
    const { source } = this.#parts;
    // Another process may have applied that commit because it is ahead of us. If the tip moved, this pass writes nothing.
    await source.fetch();
    const answers: QueryAnswer[] = [];
    for (const [commit, group] of groupBy(queries, (each) => each.commit)) {
      const wanted = new Map(group.map(({ ref, digest }) => [objectKey(ref.id), digest]));
      const found = await source.readEarlier(commit, wanted);
      for (const [object, digest] of wanted) {
        const value = typeof found === "string" ? found : (found.get(object) ?? "lost");
        answers.push({
          ask: "manifest-at",
          object,
          key: manifestAtKey(object, commit, digest),
          value,
        });
      }
    }
    return answers;
  }

  async #askSiblings(
    queries: readonly Query<"siblings">[],
    slow: ObjectKey[],
  ): Promise<readonly QueryAnswer[]> {
    const { otherStacks, source } = this.#parts;
    const revision = source.desired?.revision;
    return this.#askTogether(queries, slow, {
      waitMs: GIT_WAIT_MS,
      send: async () => {
        await otherStacks.refresh();
        return queries.map(({ ask, ref }) => ({ ask, object: objectKey(ref.id) }));
      },
      // A later commit may have moved the objects.
      keepsLate: () => source.desired?.revision === revision,
    });
  }

  async #askDependents(
    queries: readonly Query<"dependents">[],
    slow: ObjectKey[],
  ): Promise<readonly QueryAnswer[]> {
    return this.#askTogether(queries, slow, {
      send: async () => {
        const found = await answerDependents(
          this.#setup,
          this.#parts.state,
          queries.map(({ ref }) => ref.id),
        );
        return [...found].map(([object, value]) => ({ ask: "dependents", object, value }));
      },
      // A late result may close the gate, but not open it.
      keepsLate: (answer) => answer.ask === "dependents" && answer.value.unseen.length > 0,
    });
  }

  /**
   * Sends one request for several objects. If it is slow, they are added to `slow`. If a late
   * result is not kept, the next pass repeats the query.
   */
  async #askTogether(
    queries: readonly Question[],
    slow: ObjectKey[],
    request: {
      readonly waitMs?: number;
      readonly send: () => Promise<readonly QueryAnswer[]>;
      readonly keepsLate: (answer: QueryAnswer) => boolean;
    },
  ): Promise<readonly QueryAnswer[]> {
    const keys = queries.map(({ ref }) => objectKey(ref.id));
    const [first] = keys;
    if (first === undefined) return [];
    const answers = await this.#parts.requests.run({
      keys,
      waitMs: request.waitMs ?? this.#extensions.get(first)?.waitMs,
      send: request.send,
      onLate: (late, durationMs) => {
        for (const answer of late) {
          if (request.keepsLate(answer)) this.#late.push(answer);
          else this.#extendWait(answer.object, durationMs);
        }
      },
    });
    if (answers === undefined) for (const key of keys) slow.push(key);
    return answers ?? [];
  }

  #extendWait(key: ObjectKey, durationMs: number): void {
    const untilMs = this.#setup.ports.clock.now() + EXTENSION_MS;
    this.#extensions.set(key, { waitMs: 2 * durationMs, untilMs });
  }
}

export function ofType<Type extends Question["ask"]>(
  questions: readonly Question[],
  ...types: readonly Type[]
): readonly Query<Type>[] {
  return questions.filter((each): each is Query<Type> => types.some((type) => type === each.ask));
}

/** The result for an object that already has a slow request. */
function asUnreachable({ ask, ref, commit, digest }: Query<"manifest-at">): QueryAnswer {
  const object = objectKey(ref.id);
  return { ask, object, key: manifestAtKey(object, commit, digest), value: "unreachable" };
}

function isSuccessfulRead(answer: QueryAnswer): boolean {
  if (answer.ask === "pods") return answer.value !== "unreadable";
  if (answer.ask === "source") return answer.value.sighting.kind !== "unreadable";
  return answer.ask === "object" && answer.value.kind !== "unreadable";
}

/** Unlike p-limit, this creates no promise for an item until its turn, and a first sync has thousands. */
async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  concurrency: number,
  map: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const next = items.values();
  await Promise.all(
    items.slice(0, concurrency).map(async () => {
      for (const item of next) results.push(await map(item));
    }),
  );
  return results;
}

import { cleanManifestOf } from "../../core/drift/created/manifest.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import type { Memos } from "../../core/model/base/memoize.ts";
import { compareText, countText } from "../../core/model/base/text.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { isSecret } from "../../core/model/object/kind-family.ts";
import { createdAt, idOf, refOf } from "../../core/model/object/live-object.ts";
import {
  kindKey,
  type ObjectKey,
  objectKey,
  parseObjectId,
} from "../../core/model/object/object-id.ts";
import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import type { CreatedScan } from "../../core/report/status/created.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { OtherStacks } from "../stacks/other-stacks.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { chooseLister, isAccountedFor, type StackInGit, searchScopeOf } from "./lister.ts";
import { CandidateWatches, type CreatedCandidate, isWatchedWhole, WATCHES_MAX } from "./watches.ts";

/** The most objects that a stack lists. The newest come first, so that old ones never hide a new one. */
const LISTED_MAX = 50;

const RETRY_MS = 5_000;

/** How long a new finding waits for another stack's first render, which may have the object. */
const LOAD_WAIT_MS = 60_000;

interface Deps {
  readonly setup: StackSetup;
  readonly currentStatus: () => Pick<StackStatus, "drift">;
  readonly registry: { readonly memos: Memos };
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly requests: Pick<SlowRequests, "movesToBackground" | "run">;
  readonly source: Pick<SourceTracker, "inputs">;
  readonly otherStacks: Pick<OtherStacks, "listSources" | "readSecrets">;
}

/** Finds the objects that people made in a stack's namespaces, and that nothing owns. It only reads. */
export class CreatedObjects {
  warnings: readonly Warning[] = [];
  retryAtMs: number | undefined;
  readonly #deps: Deps;
  readonly #watches: CandidateWatches;
  /** What was read of each candidate. An entry lasts until the candidate changes. */
  readonly #drifts = new WeakMap<CreatedCandidate, PlannedDrift>();
  #loadingSinceMs: number | undefined;
  #isEnabled: boolean;
  #isRequired = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#isEnabled = deps.setup.term !== undefined;
    this.#watches = new CandidateWatches(deps.setup, (isOfCandidate) => {
      // A list may show that an object of the restored status is gone.
      const isAwaited = deps.currentStatus().drift.some((each) => each.class === "created");
      if (isOfCandidate || isAwaited) deps.queue.requestPass();
    });
  }

  /** For a command that needs the result before it ends. Other plans without a term do not search. */
  require(): void {
    this.#isEnabled = true;
    this.#isRequired = true;
  }

  relist(): void {
    this.#watches.relist();
  }

  close(): void {
    this.#isEnabled = false;
    this.#watches.close();
  }

  /** Sends requests only for a new watch, and for a candidate that is new or has changed. */
  async scan(desired: DesiredState): Promise<CreatedScan | undefined> {
    const { registry, requests, setup } = this.#deps;
    if (!this.#isEnabled) return undefined;
    const watches = this.#watches;
    await watches.select(searchScopeOf(setup.config, desired.manifests, registry.memos));
    if (this.#isRequired || !requests.movesToBackground) await watches.waitForInitialLists();
    this.retryAtMs = undefined;
    // The watches go on while this waits, and a change then requests another pass.
    const candidates = new Map(watches.candidates);
    const { drifts, undecided, unlisted } = await this.#decide(candidates, desired);
    this.warnings = warnOfLimits(unlisted.size, watches.unwatchedCount);
    return {
      drifts,
      stateOf: (id) => {
        const parsed = parseObjectId(id);
        if (parsed === undefined) return "known";
        const key = objectKey(parsed);
        if (unlisted.has(key)) return "unknowable";
        const isUndecided =
          undecided.has(key) || watches.candidates.get(key) !== candidates.get(key);
        return isUndecided ? "pending" : watches.coverageOf(key);
      },
    };
  }

  async #decide(
    candidates: ReadonlyMap<ObjectKey, CreatedCandidate>,
    desired: DesiredState,
  ): Promise<Decisions> {
    const { setup } = this.#deps;
    const { config } = setup;
    const { memos } = this.#deps.registry;
    const own = { config, desired };
    const open = [...candidates].filter(
      ([key, { object }]) => !isAccountedFor(object, [own], setup, memos) && !this.#isLookedUp(key),
    );
    const others = open.length === 0 ? [] : await this.#readOtherStacks();
    if (others === undefined) return { drifts: [], undecided: keysOf(open), unlisted: new Set() };
    const stacks = [own, ...others];
    const newestFirst = open
      .filter(([, { object }]) => !isAccountedFor(object, others, setup, memos))
      .filter(([, { object }]) => chooseLister(object, config, stacks, memos) === config.name)
      .toSorted(
        ([a, first], [b, second]) =>
          compareText(createdAt(second.object), createdAt(first.object)) || compareText(a, b),
      );
    const listed = newestFirst.slice(0, LISTED_MAX);
    await this.#read(listed.map(([, each]) => each).filter((each) => !this.#drifts.has(each)));
    return {
      drifts: listed.flatMap(([, each]) => this.#drifts.get(each) ?? []),
      undecided: keysOf(listed.filter(([, each]) => !this.#drifts.has(each))),
      unlisted: keysOf(newestFirst.slice(LISTED_MAX)),
    };
  }

  /** `undefined` while a stack that may share a namespace is still loading. */
  async #readOtherStacks(): Promise<readonly StackInGit[] | undefined> {
    const { otherStacks, requests, setup } = this.#deps;
    await requests.run({ keys: [], send: async () => otherStacks.readSecrets() });
    const views = otherStacks.listSources();
    const nowMs = setup.ports.clock.now();
    const isLoading = views.some(({ checkout, fault }) => (checkout ?? fault) === undefined);
    this.#loadingSinceMs = isLoading ? (this.#loadingSinceMs ?? nowMs) : undefined;
    if (requests.movesToBackground && nowMs < (this.#loadingSinceMs ?? -Infinity) + LOAD_WAIT_MS) {
      this.retryAtMs = nowMs + RETRY_MS;
      return undefined;
    }
    return views.flatMap(({ checkout, config }) =>
      checkout === undefined ? [] : { config, desired: checkout.desired },
    );
  }

  /** Whether a chart reads the object by `lookup`. */
  #isLookedUp(key: ObjectKey): boolean {
    const { responses = [] } = this.#deps.source.inputs.release?.lookups ?? {};
    return responses.some(({ kind, name, namespace }) => key === `${kind}/${namespace}/${name}`);
  }

  /** A Secret is never read. It is listed without values, like an object that may not be read. */
  async #read(unread: readonly CreatedCandidate[]): Promise<void> {
    const { requests, setup } = this.#deps;
    for (const each of unread) {
      if (isWatchedWhole(kindKey(idOf(each.object)))) this.#record(each, each.object);
      else if (isSecret(each.object)) this.#record(each, undefined);
    }
    const others = unread.filter((each) => !this.#drifts.has(each));
    if (others.length === 0) return;
    const send = async (): Promise<void> => {
      const reads = await setup.ports.cluster.readMany(others.map(({ object }) => refOf(object)));
      for (const each of others) {
        const read = reads.get(objectKey(idOf(each.object)));
        if (read?.kind === "present") this.#record(each, read.object);
        else if (read?.kind === "unreadable" && read.isForbidden) this.#record(each, undefined);
      }
    };
    await requests.run({ keys: [], send });
    if (others.some((each) => !this.#drifts.has(each))) {
      this.retryAtMs = setup.ports.clock.now() + RETRY_MS;
    }
  }

  #record(candidate: CreatedCandidate, live: JsonObject | undefined): void {
    const { manager, object, operation } = candidate;
    const manifest = cleanManifestOf(live ?? object, this.#deps.setup.rules.people ?? []);
    const drift = {
      id: idOf(object),
      class: "created",
      path: "",
      desired: undefined,
      live: manifest,
      manager,
      operation,
      at: createdAt(object),
      attribution: "recorded",
      sharedWith: [],
      ...(live === undefined && { isSensitive: true }),
    } as const;
    this.#drifts.set(candidate, { drift, action: "observed" });
  }
}

function keysOf(
  entries: readonly (readonly [ObjectKey, CreatedCandidate])[],
): ReadonlySet<ObjectKey> {
  return new Set(entries.map(([key]) => key));
}

interface Decisions {
  readonly drifts: readonly PlannedDrift[];
  /** The candidates that a later pass decides. */
  readonly undecided: ReadonlySet<ObjectKey>;
  /** Those beyond `LISTED_MAX`. */
  readonly unlisted: ReadonlySet<ObjectKey>;
}

function warnOfLimits(unlistedCount: number, unwatchedCount: number): readonly Warning[] {
  const messages = [
    unlistedCount > 0 &&
      `not listed: ${countText(unlistedCount, "older object")} that people made outside Git; a stack lists the newest ${LISTED_MAX}`,
    unwatchedCount > 0 &&
      `objects made outside Git may be missed: a stack searches ${WATCHES_MAX} pairs of a kind and a namespace, and this one has ${unwatchedCount} more`,
  ];
  return messages.flatMap((what) => (what === false ? [] : { where: "drift", what }));
}

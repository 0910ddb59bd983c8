import { HOTFIX_RULE } from "../../core/drift/drift.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { annotationOf, labelOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import {
  advanceHotfix,
  describeHotfixes,
  type HotfixClock,
  type HotfixFields,
  mergedAtMsOf,
  nextChangeAtMs,
  withExpiry,
} from "../../core/plan/hotfixes/lifecycle.ts";
import {
  applyHotfixAnnotation,
  findActiveHotfix,
  HOTFIXES_MAX,
  type HotfixRecord,
  parseHotfixes,
  type StoredHotfixes,
  serializeHotfixes,
} from "../../core/plan/hotfixes/records.ts";
import type { AnnotatedRequest, HotfixView } from "../../core/plan/model/hotfix.ts";
import type { Plan, PlannedDrift } from "../../core/plan/model/plan.ts";
import { findHotfixRequest, isNewRequest } from "../../core/plan/policy/hotfix-request.ts";
import type { Watches } from "../cache/watches.ts";
import { Timer } from "../runtime/timers.ts";
import type { StateStore } from "../state/store.ts";
import { HeldCommit } from "./held-commit.ts";
import { type HotfixContext, HotfixPullRequests } from "./pull-requests.ts";

type Deps = HotfixContext & {
  readonly state: Pick<StateStore, "current">;
  readonly cache: { readonly watches: Pick<Watches, "listen"> };
};

type PathsById = ReadonlyMap<string, readonly string[] | undefined>;

/** The delay before the next pass while a pull request waits for a Secret to be read. */
const WITHHELD_RETRY_MS = 5_000;

/** Starts and ends the hot-fixes of one stack. The state ConfigMap holds them, and only the leader changes it. */
export class HotfixTracker {
  readonly pullRequests: HotfixPullRequests;
  readonly #deps: Deps;
  readonly #timer: Timer;
  readonly #leadingSinceMs: number;
  readonly #heldCommit: HeldCommit;
  /** The requests from hot-fix annotations that are not stored yet, by object id. */
  readonly #pendingRequests = new Map<string, AnnotatedRequest>();
  readonly #parse = memoize((state: { readonly hotfixes?: string | undefined }) =>
    parseHotfixes(state.hotfixes),
  );
  #lastKnownHotfixes = parseHotfixes();
  #hasNewRequest = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#leadingSinceMs = this.#now();
    this.pullRequests = new HotfixPullRequests(deps);
    this.#heldCommit = new HeldCommit(deps.source);
    this.#timer = new Timer(deps.setup.ports.clock);
    deps.cache.watches.listen((live) => this.#onWatchedObject(live));
  }

  /** Whether a hot-fix annotation has arrived that the current plan may not know about. */
  get hasNewRequest(): boolean {
    return this.#hasNewRequest;
  }

  get status(): HotfixFields {
    return describeHotfixes(this.#currentHotfixes().records, this.#now());
  }

  /**
   * Checks each version of an object for a hot-fix annotation, because `kubectl rollout undo` may
   * remove it before the next pass.
   */
  #onWatchedObject(live: JsonObject): void {
    const request = this.#findRequest(live);
    if (request === undefined) return;
    const stored = this.#currentHotfixes();
    if (!isNewRequest(request, stored.requests)) {
      if (request.end === undefined || findActiveHotfix(stored, request.id) !== undefined) return;
      const message = `its annotation ${CONTROL_KEYS.hotfix} starts no hot-fix: this value was used before, or the stack already has ${HOTFIXES_MAX} hot-fixes; run lockstep hotfix`;
      this.#deps.setup.ports.log.warn(message, { id: request.id });
    } else if (!this.#isPending(request) && this.#tryAddPending(request)) {
      this.#hasNewRequest = true;
      this.#deps.queue.requestPass();
    }
  }

  #findRequest(live: JsonObject): AnnotatedRequest | undefined {
    if (annotationOf(live, CONTROL_KEYS.hotfix) === undefined) return undefined;
    const { ports, rules } = this.#deps.setup;
    // Accept only the stack's own objects: a ReplicaSet has a copy of its Deployment's annotations.
    if (labelOf(live, CONTROL_KEYS.partOf) !== rules.applySetId) return undefined;
    return findHotfixRequest(live, { digest: ports.digest, nowMs: this.#now(), rules }).request;
  }

  /**
   * Returns the hot-fixes that the planner must respect. Call it after the cache has been read.
   * @param orphans Checked for hot-fix annotations here, because the planner checks only the
   * objects that are in Git.
   */
  beginPlan(orphans: readonly JsonObject[]): HotfixView {
    this.#hasNewRequest = false;
    const stored = this.#currentHotfixes();
    for (const request of orphans.flatMap((each) => this.#findRequest(each) ?? [])) {
      if (isNewRequest(request, stored.requests)) this.#tryAddPending(request);
    }
    const { records } = this.#withRequestsAndExpiry(stored);
    const objects = new Map<string, "active" | "ended">();
    for (const { id, end, edits } of records) {
      if (end === undefined || edits > 0) objects.set(id, end === undefined ? "active" : "ended");
    }
    return { objects, requests: stored.requests };
  }

  /**
   * Updates the stored hot-fixes and their pull requests, and schedules a pass for the next expiry.
   * @param mayWrite False for a preview.
   * @param plan `undefined` if no revision is active.
   * @param withheldEdits Edits that may contain a secret. A hot-fix with such an edit proposes
   * nothing new until a later pass has checked it.
   * @throws {ClusterError}
   */
  async update(
    plan: Plan | undefined,
    mayWrite: boolean,
    withheldEdits?: ReadonlySet<PlannedDrift>,
  ): Promise<void> {
    const { queue, state } = this.#deps;
    const clock = this.#hotfixClock();
    for (const { hotfixRequest } of plan?.active ?? []) {
      if (hotfixRequest !== undefined) this.#tryAddPending(hotfixRequest);
    }
    if (this.#currentHotfixes().records.length + this.#pendingRequests.size === 0) {
      return this.stop();
    }
    if (mayWrite) {
      const committedPaths = await this.#findCommittedPaths(plan);
      const isWritten = await state.write(({ hotfixes = "" }) => {
        const next = serializeHotfixes(
          this.#advance(parseHotfixes(hotfixes), plan, committedPaths),
        );
        return next !== hotfixes ? { hotfixes: next } : {};
      });
      if (isWritten) queue.requestPass();
    }
    const { records, requests } = this.#currentHotfixes();
    const nowMs = this.#now();
    let retryAtMs = Infinity;
    this.pullRequests.publish(mayWrite ? records : [], (record) => {
      const edits = findEdits(record, plan)?.filter(
        ({ drift }) => record.committed?.paths.includes(drift.path) !== true,
      );
      if (edits?.some((each) => withheldEdits?.has(each) === true) !== true) return edits;
      retryAtMs = nowMs + WITHHELD_RETRY_MS;
      return undefined;
    });
    for (const [id, request] of this.#pendingRequests) {
      if (!isNewRequest(request, requests)) this.#pendingRequests.delete(id);
    }
    const atMs = Math.min(retryAtMs, ...records.map((each) => nextChangeAtMs(each, clock)));
    if (atMs < Infinity) this.#timer.set(Math.max(atMs - nowMs, 0), () => queue.requestPass());
  }

  stop(): void {
    this.#timer.stop();
    this.pullRequests.stop();
  }

  /** For each active hot-fix, the paths of the edits that a held commit already has. */
  async #findCommittedPaths(plan: Plan | undefined): Promise<PathsById> {
    const paths = new Map<string, readonly string[] | undefined>();
    for (const record of this.#withRequestsAndExpiry(this.#currentHotfixes()).records) {
      if (record.end !== undefined) continue;
      const edits = findEdits(record, plan);
      paths.set(
        record.id,
        await this.#heldCommit.findCommittedPaths(edits ?? [], record.committed?.paths ?? []),
      );
    }
    return paths;
  }

  #advance(stored: StoredHotfixes, plan: Plan | undefined, committed: PathsById): StoredHotfixes {
    const { records, requests } = this.#withRequestsAndExpiry(stored);
    const advanced = records.flatMap((record) => {
      const observation = {
        editedPaths: findEdits(record, plan)?.map(({ drift }) => drift.path),
        committedPaths: committed.get(record.id),
        ...this.pullRequests.observe(record),
      };
      return advanceHotfix(record, observation, this.#now()) ?? [];
    });
    return { requests, records: advanced };
  }

  #withRequestsAndExpiry(stored: StoredHotfixes): StoredHotfixes {
    const clock = this.#hotfixClock();
    const { allowSkip } = this.#deps.setup.rules;
    const records = stored.records.map((each) => withExpiry(each, clock, allowSkip));
    return [...this.#pendingRequests.values()].reduce<StoredHotfixes>(
      (before, request) => applyHotfixAnnotation(before, request, clock.nowMs),
      { ...stored, records },
    );
  }

  #isPending({ id, fingerprint, at }: AnnotatedRequest): boolean {
    const pendingRequest = this.#pendingRequests.get(id);
    return pendingRequest?.fingerprint === fingerprint && pendingRequest.at === at;
  }

  #tryAddPending(request: AnnotatedRequest): boolean {
    if (this.#pendingRequests.size >= HOTFIXES_MAX && !this.#pendingRequests.has(request.id)) {
      return false;
    }
    this.#pendingRequests.set(request.id, request);
    return true;
  }

  /** The stored hot-fixes, or the last known ones while the state ConfigMap is being read again. */
  #currentHotfixes(): StoredHotfixes {
    const content = this.#deps.state.current?.content;
    if (content !== undefined) this.#lastKnownHotfixes = this.#parse(content);
    return this.#lastKnownHotfixes;
  }

  #hotfixClock(): HotfixClock {
    return { nowMs: this.#now(), leadingSinceMs: this.#leadingSinceMs };
  }

  #now(): number {
    return this.#deps.setup.ports.clock.now();
  }
}

/** The live edits of a hot-fix, or `undefined` if the plan does not show them all. */
function findEdits(
  record: HotfixRecord,
  plan: Plan | undefined,
): readonly PlannedDrift[] | undefined {
  const { id, end } = record;
  const mergedAtMs = mergedAtMsOf(record);
  if (plan === undefined) return undefined;
  const object = plan.objects.find(({ ref }) => objectKey(ref.id) === id);
  // An object that is no longer in Git is not checked for drift, so its edits are unknown until the hot-fix
  // ends or is merged.
  if (object === undefined) return end === undefined && mergedAtMs === undefined ? undefined : [];
  // The edits of a pre-hook cannot be told from those of a person.
  if (object.hookPause === "drifted") return undefined;
  const edits = object.drifts.filter(({ action, drift }) =>
    end === undefined ? action === "hotfix" : drift.rule === HOTFIX_RULE,
  );
  // While a merged fix is being applied, the edits are unknown: the plan does not list them, and
  // the write may still fail.
  if (object.step?.why === "change" && mergedAtMs !== undefined) return undefined;
  const isKnownToMatchGit = object.step === undefined && object.nextHistory.verified !== undefined;
  return edits.length > 0 || isKnownToMatchGit ? edits : undefined;
}

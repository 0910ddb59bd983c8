import { declaresChildren } from "../../core/children/settings/names.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { preciseTime } from "../../core/model/base/period.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { earliest } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { advanceRollout, findNextJudgementTime } from "../../core/release/judgement/advance.ts";
import { advanceFaults, weighForRollout } from "../../core/release/judgement/faults.ts";
import { mayRunPods } from "../../core/release/judgement/kinds.ts";
import {
  DEFAULT_ON_FAILURE_AFTER_MS,
  findActionTime,
} from "../../core/release/judgement/stalls.ts";
import { beginWatch } from "../../core/release/judgement/watch.ts";
import { watchWrites } from "../../core/release/judgement/writes.ts";
import {
  findSighting,
  isAhead,
  type KnownRevision,
  listToolWrites,
  type Sighting,
} from "../../core/release/observed/sighting.ts";
import { withWouldBeRollback } from "../../core/release/observed/verdict.ts";
import {
  asOwnStatus,
  asOwnWrites,
  listStartedHooks,
  withoutHealthyTime,
} from "../../core/release/observed/views.ts";
import { assessProgress, findChanges } from "../../core/report/history/observation.ts";
import { isMigration, listDigests, type Tasks } from "../../core/report/history/tasks.ts";
import { addChanges, beginRollout } from "../../core/report/history/transitions.ts";
import { serializeRollouts } from "../../core/state/records/rollout-history.ts";
import { withObserved } from "../../core/state/rollback/tree-history.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { PlannedPass } from "./planning/planner-state.ts";
import { type ObserverDeps, RolloutObserver } from "./rollout-observer.ts";

type Records = readonly RolloutRecord[];

/** How many fetched revisions a release is recognised by. */
const CANDIDATES_MAX = 5;

interface Deps extends ObserverDeps {
  readonly source: Pick<SourceTracker, "changes" | "earlierManifests" | "loader">;
  readonly holds: StackHolds;
  readonly state: Pick<InheritingStateStore, "current" | "write">;
}

interface OwnHistory {
  records(): Records;
  /** The record that a rollout of the active revision would begin with. */
  describe(snapshot: Snapshot): Promise<RolloutRecord | undefined>;
  tasksOf(manifests: readonly Manifest[], snapshot: Snapshot): Tasks;
  readonly mask: (text: string) => string;
}

/**
 * Records and judges the releases of another tool while the stack only observes. They are stored apart until
 * Lockstep's next rollout begins, so nothing that acts on a stack's newest rollout ever sees one.
 */
export class ObservedRecorder {
  /** When the judgement may change without any event. */
  retryAtMs = 0;
  readonly #deps: Deps;
  readonly #own: OwnHistory;
  readonly #observer: RolloutObserver;
  readonly #withObserved = memoize(withObserved);
  /** Newest first. */
  #candidates: readonly KnownRevision[] = [];
  /** The revision of the newest record, or else the first that was seen. */
  #running: KnownRevision | undefined;
  readonly #deployed = new Map<ObjectKey, { body: Manifest["body"]; atMs: number }>();
  #notable: ReadonlyMap<string, ObjectStatus> = new Map();

  constructor(deps: Deps, own: OwnHistory) {
    this.#deps = deps;
    this.#own = own;
    this.#observer = new RolloutObserver(deps, () => this.history[0]);
  }

  /** The stack's own rollouts and the observed ones, newest first. */
  get history(): Records {
    const { observedRollouts } = this.#deps.state.current?.content ?? {};
    return this.#withObserved(this.#own.records(), observedRollouts);
  }

  stop(): void {
    this.retryAtMs = 0;
    this.#observer.stop();
    this.#candidates = [];
    this.#running = undefined;
    this.#deployed.clear();
  }

  hasWork({ snapshot }: PlannedPass): boolean {
    const stored = this.#deps.state.current?.content.observedRollouts;
    return snapshot.rules.mode === "observe" || stored !== undefined;
  }

  /** @throws {ClusterError} */
  async update(planned: PlannedPass, status: StackStatus): Promise<void> {
    const { queue, setup, state } = this.#deps;
    const { plan, snapshot } = planned;
    const [newest] = this.history;
    // A parent's rollout of children that enforce ends first.
    const isBusy =
      declaresChildren(setup.config) && newest?.outcome === "in-progress" && !newest.observed;
    const isObserving =
      !isBusy &&
      snapshot.rules.mode === "observe" &&
      plan.objects.some(({ observed }) => observed !== undefined) &&
      plan.objects.every(({ mode }) => mode.mode === "observe" || mode.mode === "off");
    if (!isObserving) this.stop();
    if (state.current === undefined) return;
    const base = state.current.content.observedRollouts;
    const next = isObserving ? await this.#advance(this.history, planned, status) : this.history;
    const observed = next.filter(({ number }) => number > (this.#own.records()[0]?.number ?? 0));
    const text = serializeRollouts(observed.map(withoutHealthyTime)) || undefined;
    if (text === base) return;
    // If the write fails, the next pass starts again from what is stored.
    const isWritten = await state
      .write(() => ({ observedRollouts: text }))
      .catch((error: unknown) => {
        this.stop();
        throw error;
      });
    if (isWritten && isObserving) queue.requestPass();
  }

  async #advance(history: Records, planned: PlannedPass, status: StackStatus): Promise<Records> {
    const { snapshot } = planned;
    const tip = await this.#addCandidate(snapshot);
    if (tip === undefined) return history;
    this.#running ??= await this.#restore(history, tip, snapshot);
    const deployed = this.#deployed;
    const writes = listToolWrites(tip.manifests.keys(), deployed, snapshot);
    const sighting = findSighting(this.#candidates, writes, { deployed, snapshot });
    const records = sighting
      ? this.#withSighting(history, sighting, planned)
      : this.#withFound(history, tip, planned);
    const [newest] = records;
    // The pods of an unknown release say nothing about the recorded one.
    const isUnknown = writes.some(
      (each) => !sighting?.writes.includes(each) && isAhead(each, deployed),
    );
    if (newest?.observed === undefined || isUnknown) return records;
    return this.#judge(records, { ...this.#running, record: newest }, planned, status);
  }

  async #addCandidate(snapshot: Snapshot): Promise<KnownRevision | undefined> {
    const content = this.#deps.source.loader.digestContent(snapshot.desired);
    if (this.#candidates[0]?.record.content === content) return this.#candidates[0];
    const record = await this.#own.describe(snapshot);
    const manifests = new Map(snapshot.desired.manifests.map((each) => [objectKey(each.id), each]));
    const others = this.#candidates.filter((each) => each.record.content !== content);
    if (record) this.#candidates = [{ record, manifests }, ...others].slice(0, CANDIDATES_MAX);
    return this.#candidates[0];
  }

  /** Reads the manifests of the last two records, so that a release or rollback during a restart is seen. */
  async #restore(
    history: Records,
    tip: KnownRevision,
    { nowMs }: Snapshot,
  ): Promise<KnownRevision> {
    const wanted = new Map([...tip.manifests.keys()].map((key) => [key, undefined]));
    const known: KnownRevision[] = [];
    for (const record of history.slice(0, 2)) {
      const isTip = record.content === tip.record.content;
      const read = isTip
        ? tip.manifests
        : await this.#deps.source.earlierManifests.read(record.commit, wanted);
      const found = [...read].flatMap(([key, each]) =>
        typeof each === "string" ? [] : [[key, each] as const],
      );
      if (found.length === 0) break;
      known.push({ record, manifests: new Map(found) });
    }
    this.#candidates = [tip, ...known.filter((each) => each.record.content !== tip.record.content)];
    const [newest, previous] = known;
    // The writes of a release in progress are seen again, because some may be missing.
    const base = (newest?.record.outcome === "in-progress" ? previous : undefined) ?? newest;
    // The API server rounds its times down to seconds.
    const atMs = (base ? Date.parse(base.record.end ?? base.record.start) : nowMs) - 1_000;
    for (const [key, { body }] of (base ?? tip).manifests) this.#deployed.set(key, { body, atMs });
    return newest ?? tip;
  }

  /** A release begins with the tool's write, which may be earlier than the fetch of its commit, or much later. */
  #withSighting(history: Records, sighting: Sighting, planned: PlannedPass): Records {
    const { manifests, record, writes } = sighting;
    const atMs = Math.min(planned.snapshot.nowMs, Math.max(...writes.map((each) => each.atMs)));
    const isNew = history[0]?.observed === undefined || history[0].content !== record.content;
    const records = isNew ? this.#begin(history, sighting, atMs, writes[0]?.manager) : history;
    const keys = [...writes.map(({ key }) => key), ...listStartedHooks(sighting, false)];
    const next = this.#withWrites(records, sighting, { keys, atMs }, planned);
    for (const { key, atMs: writtenAtMs } of writes) {
      this.#deployed.set(key, { body: manifests.get(key)?.body ?? {}, atMs: writtenAtMs });
    }
    for (const key of this.#deployed.keys()) if (!manifests.has(key)) this.#deployed.delete(key);
    this.#running = sighting;
    return next;
  }

  #withWrites(
    records: Records,
    candidate: KnownRevision,
    { atMs, keys }: { readonly keys: readonly ObjectKey[]; readonly atMs: number },
    planned: PlannedPass,
  ): Records {
    const own = asOwnWrites(new Set(keys), { ...candidate, deployed: this.#deployed }, planned);
    const tasks = this.#own.tasksOf([...candidate.manifests.values()], planned.snapshot);
    const changes = findChanges(own.plan, own.snapshot, (key) =>
      isMigration(key, tasks, records.slice(1)),
    );
    const context = { rules: this.#observer.rules, nowMs: atMs, before: this.#notable };
    return watchWrites(addChanges(records, [changes], this.#own.mask), own, context);
  }

  /** Begins the history with what runs well and matches Git, if no write of it was seen. */
  #withFound(history: Records, tip: KnownRevision, { plan, snapshot }: PlannedPass): Records {
    const isUnrecorded =
      this.#running?.record === tip.record && history[0]?.content !== tip.record.content;
    const runsWell = plan.objects.every(
      ({ mode, observed, ref }) =>
        mode.mode === "off" ||
        !mayRunPods(objectKey(ref.id)) ||
        (observed?.matchesGit === true && observed.phase === "Ready"),
    );
    return isUnrecorded && runsWell ? this.#begin(history, tip, snapshot.nowMs) : history;
  }

  /** @param manager Absent if no write was seen. */
  #begin(history: Records, { record }: KnownRevision, atMs: number, manager?: string): Records {
    const { author, change, commit, content, declarations, inputs, location, subject } = record;
    const earlier = change?.earlier?.filter(
      (each) => !history.some((old) => (old.change ?? old).commit === each.commit),
    );
    const origin = {
      trigger: manager === undefined ? "found" : this.#findTrigger(history, record),
      commit,
      observed: { ...(manager !== undefined && { manager }) },
      ...(inputs !== undefined && { inputs }),
      ...(location && { location }),
      ...(content !== undefined && { content }),
      ...(declarations !== undefined && { declarations }),
      ...(change && { change: { ...change, ...(earlier && { earlier }) } }),
    } as const;
    const details = { ...origin, author, message: subject, now: preciseTime(atMs) };
    const begun = beginRollout(history, details, this.#own.mask);
    return beginWatch(begun, { rules: this.#observer.rules, nowMs: atMs });
  }

  /** A return to an earlier revision is the tool's rollback, unless a revert has made it the newest. */
  #findTrigger(history: Records, { commit, content }: RolloutRecord): RolloutRecord["trigger"] {
    const [to = 0, from = 0] = [content, history[0]?.content].map((wanted) =>
      this.#candidates.findIndex(({ record }) => record.content === wanted),
    );
    const isReturn = from >= 0 && to > from && history.some((each) => each.content === content);
    if (isReturn) return "rollback";
    return history[0]?.commit === commit ? "inputs" : "commit";
  }

  async #judge(
    records: Records,
    release: KnownRevision,
    planned: PlannedPass,
    status: StackStatus,
  ): Promise<Records> {
    const { snapshot } = planned;
    const { manifests, record } = release;
    const own = asOwnStatus(status, planned, { ...release, deployed: this.#deployed });
    // What the tool writes to the stack's ConfigMaps and Secrets is part of the release.
    const rules = { ...snapshot.rules, manager: record.observed?.manager ?? "" };
    const view = {
      ...planned,
      snapshot: { ...snapshot, rules, members: new Set(manifests.keys()) },
    };
    const seen = { ...(await this.#observer.observe(view, own.status)), unproven: own.unproven };
    this.#notable = seen.notable;
    const blamed = advanceFaults(records, seen);
    const progress = assessProgress(own.status, undefined, (each) =>
      weighForRollout(each, blamed[0]?.watch),
    );
    const [newest = record, ...earlier] = advanceRollout(blamed, {
      ...seen,
      progress: { ...progress, isPartial: false },
      descendants: [],
      mask: this.#own.mask,
    });
    this.#observer.runChecks(newest);
    const facts = this.#rollbackFacts;
    const timesMs = [
      findNextJudgementTime(newest, seen),
      findActionTime(newest.stalls ?? [], facts.afterMs),
    ];
    this.retryAtMs = earliest(timesMs.filter((atMs = 0) => atMs > seen.nowMs)) ?? 0;
    const next = withWouldBeRollback({
      ...facts,
      records: [newest, ...earlier],
      nowMs: seen.nowMs,
    });
    const hasJustSucceeded = newest.outcome === "succeeded" && record.outcome !== "succeeded";
    return hasJustSucceeded ? this.#withTasks(next, release, planned) : next;
  }

  #withTasks(records: Records, release: KnownRevision, planned: PlannedPass): Records {
    const keys = release.record.trigger === "found" ? [] : listStartedHooks(release, true);
    const [newest, ...earlier] = this.#withWrites(records, release, { keys, atMs: 0 }, planned);
    const tasks = listDigests(this.#own.tasksOf([...release.manifests.values()], planned.snapshot));
    return newest && tasks.length > 0 ? [{ ...newest, tasks }, ...earlier] : records;
  }

  get #rollbackFacts(): Omit<Parameters<typeof withWouldBeRollback>[0], "nowMs" | "records"> {
    const { holds, registry, setup } = this.#deps;
    const { apply, dependsOn = [], name, onFailure, parent } = setup.config;
    const manual = apply.manual === true ? "the stack is synced manually" : undefined;
    return {
      stack: name,
      hasChildren: declaresChildren(setup.config),
      dependencies: dependsOn.flatMap((each) => registry.get(each)?.rollouts.history ?? []),
      isRemediated: parent?.isRemediated === true,
      afterMs: onFailure?.after ?? DEFAULT_ON_FAILURE_AFTER_MS,
      obstacle: holds.suspension === undefined ? manual : "the stack is suspended",
    };
  }
}

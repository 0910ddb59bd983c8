import { type AnalysisCheck, rootNameOf } from "../../core/config/agent-config.ts";
import { objectKeyOfCheck } from "../../core/config/analysis.ts";
import { memoizeScan, once } from "../../core/model/base/memoize.ts";
import { isBuiltInKind } from "../../core/model/object/kind-family.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { indexBystanders } from "../../core/release/judgement/bystanders.ts";
import type { CheckResult } from "../../core/release/judgement/check-result.ts";
import { checkpointTimeOf } from "../../core/release/judgement/checks.ts";
import { listTroubled } from "../../core/release/judgement/faults.ts";
import {
  type JudgementRules,
  type RolloutObservation,
  withinMsOf,
} from "../../core/release/judgement/observation.ts";
import { assessPromotionHealth } from "../../core/release/promotion/obstacles.ts";
import { assessPrimary } from "../../core/rollout/owned/primary.ts";
import { findPodRevisions } from "../../core/rollout/pods/revisions.ts";
import type { RolloutStatus } from "../../core/rollout/rollout-status.ts";
import type { WatchedCheck } from "../../core/state/status/judgement.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { isSettled } from "../../core/state/status/status-predicates.ts";
import { CheckRunner } from "../analysis/check-runner.ts";
import type { ChangeTracker } from "../changes/tracker.ts";
import { isAwaitingPromotion } from "../publish/promotion/awaited.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { PlannedPass } from "./planning/planner-state.ts";
import { ReleaseSurroundings } from "./surroundings.ts";

/** The results that wait for a pass. Older ones are dropped. */
const RESULTS_MAX = 100;

export interface ObserverDeps {
  readonly setup: StackSetup;
  readonly registry: StackRegistry;
  readonly source: { readonly changes: Pick<ChangeTracker, "log"> };
  readonly queue: Pick<WorkQueue, "requestPass">;
}

/** Gathers what `advanceRollout` judges by, and runs the checks that the newest rollout still has. */
export class RolloutObserver {
  readonly #deps: ObserverDeps;
  readonly #newest: () => RolloutRecord | undefined;
  readonly #listNotable = memoizeScan((objects: readonly ObjectStatus[]) =>
    objects.filter((each) => (each.crashes ?? each.outage) !== undefined || !isSettled(each)),
  );
  readonly #surroundings: ReleaseSurroundings;
  #runner: CheckRunner | undefined;
  #results: RolloutObservation["results"] = [];
  readonly #answered = new Set<string>();
  /** By check: the `changedAt` or `upAt` for which a run was last started, and whether it has ended. */
  readonly #started = new Map<string, { readonly at: string; hasEnded: boolean }>();

  constructor(deps: ObserverDeps, newest: () => RolloutRecord | undefined) {
    this.#deps = deps;
    this.#newest = newest;
    this.#surroundings = new ReleaseSurroundings(deps);
  }

  get rules(): JudgementRules {
    const { config, rules, stacks } = this.#deps.setup;
    const { analysis = [], stableFor = 0 } = config.parent?.isRemoved === true ? {} : config.gates;
    const root = analysis.length === 0 ? undefined : stacks.current.get(rootNameOf(config));
    return {
      manager: rules.manager,
      withinMs: withinMsOf([config]),
      stableForMs: stableFor,
      progressDeadlineMs: rules.progressDeadlineMs,
      checks: analysis.map((each) => ({ ...each, id: objectKeyOfCheck(each, config) })),
      reportsStatus: root?.reports.status === true,
    };
  }

  /** The objects that are not ready, or have crashed lately. */
  findNotable({ objects }: StackStatus): ReadonlyMap<string, ObjectStatus> {
    return new Map(this.#listNotable(objects).map((each) => [each.id, each]));
  }

  /** Takes the results that have arrived. @param status The stack's own status after the pass. */
  async observe({ plan, snapshot }: PlannedPass, status: StackStatus): Promise<RolloutObservation> {
    const { registry, setup } = this.#deps;
    const { rules } = this;
    const notable = this.findNotable(status);
    const onsets = this.#listOnsets(notable, status);
    const sources = await this.#surroundings.readSources(onsets, snapshot);
    const services = await this.#surroundings.readEmptyServices([...onsets.keys()], snapshot);
    const index = once(() =>
      indexBystanders(this.#surroundings.listViews(snapshot, status, rules), services),
    );
    const results = this.#results;
    this.#results = [];
    const rollouts: ReadonlyMap<string, RolloutStatus> = snapshot.rollouts;
    const unproven = notable.size === 0 ? [] : plan.objects.filter((each) => each.isUnproven);
    return {
      nowMs: setup.ports.clock.now(),
      rules,
      status,
      log: this.#deps.source.changes.log,
      notable,
      unproven: new Set(unproven.map(({ ref }) => objectKey(ref.id))),
      rolloutOf: (id) => rollouts.get(id),
      bystandersOf: (ids) => index()(ids),
      unreadNamespacesOf: (id) => this.#surroundings.listUnreadNamespaces(id, snapshot),
      sourcesOf: (id) => sources.get(id) ?? [],
      podsOf: (id) => describePods(rollouts.get(id)),
      health: assessPromotionHealth(status).state,
      results,
      answered: this.#answered,
      awaitsPromotion: () => {
        const record = this.#newest();
        return record !== undefined && isAwaitingPromotion(setup.config, record, registry);
      },
    };
  }

  /** When the trouble of each workload began, or that of its check. */
  #listOnsets(notable: RolloutObservation["notable"], status: StackStatus): Map<string, string> {
    const { watch } = this.#newest() ?? {};
    if (watch === undefined) return new Map();
    return new Map([
      ...(watch.checks ?? []).flatMap(({ failures, object }) =>
        failures && object ? [[object, failures.since] as const] : [],
      ),
      ...listTroubled(watch, { notable, status }).map(
        ({ id, outage }) => [id, outage?.since ?? ""] as const,
      ),
    ]);
  }

  /** Runs a record's checks: once before the change, again when the old pods are gone, and at their intervals. */
  runChecks(record: RolloutRecord | undefined): void {
    const { checks = [] } = record?.watch ?? {};
    if (checks.length === 0) return this.stop();
    const { registry, setup } = this.#deps;
    function find({ name }: WatchedCheck): AnalysisCheck | [] {
      return setup.config.gates.analysis?.find((each) => each.name === name) ?? [];
    }
    this.#runner ??= new CheckRunner({
      setup,
      registry,
      onResult: (name, result) => this.#onResult(name, result),
    });
    // A check that is new to the runner runs at once anyway.
    const known = new Set(this.#started.keys());
    const repeated = checks.filter((each) => this.#takeStart(each) && known.has(each.name));
    this.#runner.run(checks.flatMap(find));
    if (repeated.length > 0) this.#runner.restart(repeated.flatMap(find));
  }

  stop(): void {
    this.#runner?.stop();
    this.#runner = undefined;
    this.#results = [];
    this.#answered.clear();
    this.#started.clear();
  }

  /** Whether the check needs a run now. The run from before the change is left to end first. */
  #takeStart({ changedAt, name, upAt }: WatchedCheck): boolean {
    const last = this.#started.get(name);
    const at = upAt === undefined ? changedAt : `${changedAt} ${upAt}`;
    if (last?.at === at || (last?.at === changedAt && !last.hasEnded)) return false;
    this.#started.set(name, { at, hasEnded: false });
    return true;
  }

  /** A result that only confirms the record needs no pass. */
  #onResult(name: string, result: CheckResult): void {
    const { queue, setup } = this.#deps;
    const record = this.#newest();
    const check = record?.watch?.checks?.find((each) => each.name === name);
    const started = this.#started.get(name);
    if (started !== undefined) started.hasEnded = true;
    const confirms =
      check?.state === "passing" &&
      check.failures === undefined &&
      result.outcome === "passed" &&
      this.#answered.has(name) &&
      this.#results.length === 0;
    this.#answered.add(name);
    if (record && confirms && setup.ports.clock.now() < checkpointTimeOf(record)) return;
    this.#results = [...this.#results, { ...result, name }].slice(-RESULTS_MAX);
    queue.requestPass();
  }
}

function describePods(
  rollout: RolloutStatus | undefined,
): ReturnType<RolloutObservation["podsOf"]> {
  if (rollout === undefined) return "unknown";
  if (isBuiltInKind(rollout.object)) {
    const hasOldPrimary = rollout.servedBy && assessPrimary(rollout.servedBy).kind !== "ok";
    return hasOldPrimary || findPodRevisions(rollout).old.length > 0 ? "replaced" : "current";
  }
  return (rollout.owned?.objects.length ?? 0) > 0 ? "current" : "none";
}

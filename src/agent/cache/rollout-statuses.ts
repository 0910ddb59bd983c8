import { Index, setMembership, setOrDelete } from "../../core/model/base/collections.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { isJsonEqual, type JsonObject } from "../../core/model/object/json.ts";
import { idOf, isTerminating } from "../../core/model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { mayReadClock } from "../../core/rollout/health/script.ts";
import { type HealthRule, hasScripts } from "../../core/rollout/health-rule.ts";
import { findPrimary } from "../../core/rollout/owned/primary.ts";
import { findTemplateWorkload } from "../../core/rollout/owned/template-workload.ts";
import type { RolloutStatus } from "../../core/rollout/rollout-status.ts";
import type { Verdict } from "../../core/rollout/verdict.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Watchdog } from "../runtime/watchdog.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import { isSameOwned } from "./owned-lists.ts";
import { BUDGET_SPENT, ScriptBudget } from "./script-budget.ts";

type StatusObjects = Omit<RolloutStatus, "readAtMs" | "freshness">;

/** How long a status lasts if its health script may read the clock, which is the time of the status. */
const TIMED_STATUS_MS = 10_000;

/** The cached rollout status of each object. It keeps its identity until one of its objects changes, or it expires. */
export class RolloutStatuses {
  readonly #setup: StackSetup;
  readonly #byKey = new Map<ObjectKey, RolloutStatus>();
  /** By resource: the workloads in whose status it is `servedBy`. */
  readonly #servedWorkloads = new Index<ObjectKey>();
  readonly #expiryTimesMs = new Map<ObjectKey, number>();
  /** The objects whose health scripts have yet to run. */
  readonly #unassessed = new Set<ObjectKey>();
  readonly #budget: ScriptBudget;
  readonly #watchdog: Watchdog;

  constructor(setup: StackSetup, queue: WorkQueue, watchdog: Watchdog) {
    this.#setup = setup;
    this.#watchdog = watchdog;
    this.#budget = new ScriptBudget(setup.ports.scripts, setup.ports.clock, () => {
      for (const [key, { scriptVerdict }] of this.#byKey) {
        if (scriptVerdict === BUDGET_SPENT) this.#expiryTimesMs.set(key, 0);
      }
      queue.requestPass();
    });
  }

  get unassessedCount(): number {
    return this.#unassessed.size;
  }

  get all(): ReadonlyMap<ObjectKey, RolloutStatus> {
    return this.#byKey;
  }

  findExpiredKeys(): readonly ObjectKey[] {
    return [...this.#expiryTimesMs.keys()].filter((key) => this.#isExpired(key));
  }

  /**
   * Refreshes the statuses that include one of the changed objects, directly or not. Adds those that change
   * to `changed`.
   */
  propagate(
    changed: Set<ObjectKey>,
    findResources: (key: ObjectKey) => readonly ObjectKey[],
    refresh: (key: ObjectKey) => boolean,
  ): void {
    const pending = new Set(changed);
    for (const key of pending) {
      pending.delete(key);
      changed.add(key);
      for (const dependent of [...findResources(key), ...this.workloadsOf(key)]) {
        if (refresh(dependent)) pending.add(dependent);
      }
    }
  }

  /** The workloads that a resource serves for, or may begin to. */
  workloadsOf(resource: ObjectKey): readonly ObjectKey[] {
    const object = this.#byKey.get(resource)?.object;
    const target = object && findTemplateWorkload(object);
    return [...this.#servedWorkloads.get(resource), ...(target === undefined ? [] : [target])];
  }

  /**
   * @param resources The resources that take their pod template from the object.
   * @returns Whether the status changed.
   */
  update(
    key: ObjectKey,
    objects: StatusObjects | undefined,
    resources: readonly ObjectKey[],
  ): boolean {
    const previous = this.#byKey.get(key);
    if (previous?.servedBy) this.#servedWorkloads.delete(keyOf(previous.servedBy), key);
    if (objects === undefined) {
      this.#expiryTimesMs.delete(key);
      this.#unassessed.delete(key);
      return this.#byKey.delete(key);
    }
    const servedBy = this.#findServing(resources);
    if (servedBy) this.#servedWorkloads.add(keyOf(servedBy), key);
    const rule = this.#ruleOf(objects.object);
    const scriptVerdict = this.#isExpired(key)
      ? undefined
      : findVerdictFor(objects.object, previous);
    const status = { ...objects, servedBy, ...(scriptVerdict && { scriptVerdict }) };
    if (haveSameObjects(previous, status) && !this.#isExpired(key)) return false;
    const readAtMs = this.#setup.ports.clock.now();
    this.#byKey.set(key, { ...status, readAtMs, freshness: "cache" });
    if (scriptVerdict !== undefined) return true;
    setMembership(this.#unassessed, key, hasScripts(rule));
    setOrDelete(this.#expiryTimesMs, key, isTimed(rule) ? readAtMs + TIMED_STATUS_MS : undefined);
    return true;
  }

  /** Adds the missing verdicts of scripts. It changes only statuses that `update` has reported as changed. */
  async runScripts(): Promise<void> {
    for (const key of this.#unassessed) {
      const status = this.#byKey.get(key);
      if (status === undefined || this.#setup.term?.hasEnded === true) continue;
      const rule = this.#ruleOf(status.object);
      const scriptVerdict = await this.#budget.assess(rule ?? {}, status.object, status.readAtMs);
      this.#watchdog.recordProgress("reconcile");
      if (this.#byKey.get(key) !== status) continue;
      this.#unassessed.delete(key);
      this.#byKey.set(key, { ...status, scriptVerdict });
      for (const workloadKey of this.#servedWorkloads.get(key)) {
        const workload = this.#byKey.get(workloadKey);
        const servedBy = { ...status, scriptVerdict, rule };
        if (workload !== undefined) this.#byKey.set(workloadKey, { ...workload, servedBy });
      }
    }
  }

  /** Reuses the cached verdict where it can, so that a gate's fresh reads do not spend the budget again. */
  async runScriptsOn(object: JsonObject, readAtMs: number): Promise<Verdict | undefined> {
    const rule = this.#ruleOf(object);
    if (rule === undefined || !hasScripts(rule)) return undefined;
    const cached = isTimed(rule) ? undefined : this.#byKey.get(objectKey(idOf(object)));
    return findVerdictFor(object, cached) ?? this.#budget.assess(rule, object, readAtMs);
  }

  close(): void {
    this.#unassessed.clear();
    this.#budget.stop();
  }

  #ruleOf(object: JsonObject): HealthRule | undefined {
    return this.#setup.rules.health.get(kindKey(idOf(object)));
  }

  #isExpired(key: ObjectKey): boolean {
    const expiresAtMs = this.#expiryTimesMs.get(key);
    return expiresAtMs !== undefined && expiresAtMs <= this.#setup.ports.clock.now();
  }

  #findServing(resources: readonly ObjectKey[]): RolloutStatus | undefined {
    const resource = resources
      .flatMap((each) => this.#byKey.get(each) ?? [])
      .find((each) => findPrimary(each) !== undefined && !isTerminating(each.object));
    return resource && { ...resource, rule: this.#ruleOf(resource.object) };
  }
}

function isTimed(rule: HealthRule | undefined): boolean {
  return rule?.lua !== undefined && mayReadClock(rule.lua);
}

/** The verdict of a status's scripts, if they ran on the same content. */
function findVerdictFor(
  object: JsonObject,
  status: RolloutStatus | undefined,
): Verdict | undefined {
  const verdict = status?.scriptVerdict;
  return verdict !== undefined && isJsonEqual(status?.object, object) ? verdict : undefined;
}

function keyOf({ object }: RolloutStatus): ObjectKey {
  return objectKey(idOf(object));
}

const SINGLE_PARTS = ["object", "facts", "endedPod", "awaitsPodList", "scriptVerdict"] as const;

function haveSameObjects(a: StatusObjects | undefined, b: StatusObjects | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    SINGLE_PARTS.every((part) => a[part] === b[part]) &&
    isSameOwned(a.owned, b.owned) &&
    haveSameItems(a.pods, b.pods) &&
    // Unread is not the same as none found.
    (a.related && b.related ? haveSameItems(a.related, b.related) : a.related === b.related) &&
    haveSameItems(a.replicaSets, b.replicaSets) &&
    haveSameItems(a.copiedSources ?? [], b.copiedSources ?? []) &&
    haveSameObjects(a.servedBy, b.servedBy)
  );
}

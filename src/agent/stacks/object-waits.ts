import { declaresChildren } from "../../core/children/settings/names.ts";
import { arePeers, mayReadStack } from "../../core/config/access/policy.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { haveSameItems, once } from "../../core/model/base/memoize.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { ForeignCalls } from "../../core/plan/model/foreign-calls.ts";
import { listCallers } from "../../core/rollout/graph/calls/open-addresses.ts";
import { type Blocker, type Verdict, waiting } from "../../core/rollout/verdict.ts";
import { hasAnswered, isOrderedByCalls, UNKNOWN_WAIT_MS } from "../../core/waits/call.ts";
import { findStackWaits, findWait } from "../../core/waits/edges.ts";
import { listDependents, type RevertEdge } from "../../core/waits/going-back.ts";
import { findInstabilities, type StackRecord } from "../../core/waits/record.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import type { StackRecords } from "./records.ts";
import type { StackRegistry } from "./registry.ts";
import type { StackReader } from "./stack-reader.ts";

/** How often a gate looks whether its target's stack has started. */
const START_POLL_MS = 1_000;

const STARTING = waiting("NotObserved", "its stack is starting");
const HIDDEN = waiting("NotStable", "see the status of its stack");

interface Deps {
  readonly setup: StackSetup;
  readonly registry: StackRegistry;
  readonly reader: Pick<StackReader, "cachedViewOf">;
  readonly records: StackRecords;
}

/** Makes edges of the planner's questions about single objects, and times the waits that have a limit. */
export class ObjectWaits {
  readonly #deps: Deps;
  /** By stack: when a gate began to wait for its start. */
  readonly #startingSinceMs = new Map<string, number>();
  /** By stack, or by a workload without one: since when a call of this revision has waited to hear from it. */
  readonly #unknownSinceMs = new Map<string, number>();
  readonly #timer: Timer;
  #revert: { readonly change: readonly unknown[]; readonly startMs: number } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#timer = new Timer(deps.setup.ports.clock);
  }

  onNewRevision(): void {
    this.#unknownSinceMs.clear();
  }

  /** See `ForeignObjects.findPendingChange`. */
  findGateWait(
    target: ObjectKey,
    owner: string,
    dependent: ObjectKey,
  ): Verdict | "unread" | undefined {
    const { records, setup } = this.#deps;
    const to = setup.stacks.current.get(owner);
    if (to === undefined || owner === setup.config.name) return undefined;
    return records.decide((view) => {
      const wait = findWait({ kind: "gate", to, target, dependent }, view);
      return wait && waiting(wait.reason, wait.have);
    });
  }

  /** See `ForeignObjects.findReturnWaits`. */
  findRevertWaits(dependents: readonly ObjectKey[]): readonly Blocker[] | undefined {
    const { reader, records, registry, setup } = this.#deps;
    const view = records.view();
    const ends = [
      ...listDependents(setup.config, view.stacks).map((to) => ({ to })),
      ...dependents.flatMap((object) => view.findOwners(object).map((to) => ({ to, object }))),
    ].filter(({ to }) => to.name !== setup.config.name);
    if (ends.length === 0) return undefined;
    const nowMs = setup.ports.clock.now();
    const { desired, inputs } = registry.get(setup.config.name)?.source ?? {};
    const change = [desired?.revision, inputs?.current];
    // The limits do not run while the stack is suspended or waits for approval.
    if (!this.#revert || !haveSameItems(this.#revert.change, change) || !view.own.allowsWrites) {
      this.#revert = { change, startMs: nowMs };
    }
    const waitedMs = nowMs - this.#revert.startMs;
    const edges = ends.flatMap((end): RevertEdge | [] => {
      const { fault, isAtTip } = reader.cachedViewOf(end.to);
      return fault === undefined ? { ...end, kind: "revert", isAtTip, waitedMs } : [];
    });
    const waits = findStackWaits(edges, view).map(({ blocker }) => blocker);
    // The dependents stop waiting for this stack only once they see `DependentFirst`.
    return [waits.find(({ reason }) => reason === "DependentFirst") ?? waits[0] ?? []].flat();
  }

  /** See `ForeignObjects.findInstability`. */
  findInstability(key: ObjectKey, owner: string): Verdict | undefined {
    const { registry, setup } = this.#deps;
    const { config } = setup;
    if (owner === config.name) return undefined;
    // The lookup asks for a pass when the answer changes.
    registry.objects.find(key, config.name);
    if (!this.#isStarting(owner)) this.#startingSinceMs.delete(owner);
    else if (this.#time(this.#startingSinceMs, owner) < UNKNOWN_WAIT_MS) {
      this.#timer.set(START_POLL_MS, () => registry.get(config.name)?.queue.requestPass());
      return STARTING;
    }
    const record = registry.recordOf(owner);
    const verdict = record && findInstabilities(record).get(key);
    return record && verdict && (mayReadStack(config, record.config) ? verdict : HIDDEN);
  }

  /** See `ForeignCalls`. Nothing is looked up before it is asked for. */
  describeCalls(): ForeignCalls {
    const { objects } = this.#deps.registry;
    const findStarting = once(() => this.#findStartingPeer());
    // The planner keeps what it has found, so a stack that starts between two rounds must change no answer.
    function lookUp<Result>(find: (key: ObjectKey) => Result): (key: ObjectKey) => Result {
      const results = new Map<ObjectKey, Result>();
      return (key) => {
        findStarting();
        return results.getOrInsertComputed(key, find);
      };
    }
    return {
      findGraph: lookUp((key) => this.#findOwner(key)?.active?.desired.graph),
      findCallers: lookUp((service) =>
        this.#listPeers(objects.findCallers(service)).flatMap(({ active }) =>
          active ? listCallers(service, active.desired.graph) : [],
        ),
      ),
      findStarting,
      findChange: (key, waiter) => this.#findPodChange(key, waiter),
    };
  }

  stop(): void {
    this.#timer.stop();
  }

  #findPodChange(target: ObjectKey, dependent: ObjectKey): ReturnType<ForeignCalls["findChange"]> {
    const { records, registry, setup } = this.#deps;
    const to = this.#findOwner(target)?.config;
    // One of the two stacks has begun to stop since the edge was found.
    if (to === undefined || registry.isInTransition(setup.config.name)) {
      const hasTimeLeft = this.#time(this.#unknownSinceMs, target) < UNKNOWN_WAIT_MS;
      return hasTimeLeft ? { reason: "NotObserved", have: "a stack is restarting" } : undefined;
    }
    if (!isOrderedByCalls(to, records.view())) return undefined;
    return records.decide((view) => {
      const isAnswered = hasAnswered(view.readObjects(to), view);
      if (isAnswered) this.#unknownSinceMs.delete(to.name);
      const waitedMs = isAnswered ? 0 : this.#time(this.#unknownSinceMs, to.name);
      return findWait({ kind: "call", to, target, dependent, waitedMs }, view);
    });
  }

  #isPeer(stack: StackConfig): boolean {
    const { config } = this.#deps.setup;
    return stack.name !== config.name && arePeers(config, stack);
  }

  #listPeers(names: Iterable<string>): readonly StackRecord[] {
    return [...names]
      .flatMap((name) => this.#deps.registry.recordOf(name) ?? [])
      .filter(({ config }) => this.#isPeer(config));
  }

  #findOwner(key: ObjectKey): StackRecord | undefined {
    const { registry, setup } = this.#deps;
    const owners = this.#listPeers(registry.objects.find(key, setup.config.name));
    return owners.length === 1 ? owners[0] : undefined;
  }

  #findStartingPeer(): ReturnType<ForeignCalls["findStarting"]> {
    const { records, registry, setup } = this.#deps;
    const starting = setup.stacks.current.all.filter((stack) => {
      const isAway = registry.isInTransition(stack.name) || registry.hasStopped(stack);
      return (isAway || registry.isLoading(stack.name)) && this.#isPeer(stack);
    });
    if (records.isSinglePass) return starting.length > 0 ? "unread" : undefined;
    const [awaited] = starting.filter(
      ({ name }) => this.#time(this.#unknownSinceMs, name) < UNKNOWN_WAIT_MS,
    );
    return awaited && { stack: awaited.name };
  }

  /** An unknown stack may be the child of a parent that is starting. */
  #isStarting(owner: string): boolean {
    const { registry, setup } = this.#deps;
    const { current } = setup.stacks;
    const stack = current.get(owner);
    return (stack ? [stack] : current.all.filter(declaresChildren)).some(
      ({ name }) =>
        name !== setup.config.name &&
        (registry.isInTransition(name) || registry.recordOf(name)?.hasRun === false),
    );
  }

  /** Starts a wait, unless it has begun. @returns how long it has lasted. */
  #time(sinceMs: Map<string, number>, key: string): number {
    const nowMs = this.#deps.setup.ports.clock.now();
    return nowMs - sinceMs.getOrInsert(key, nowMs);
  }
}

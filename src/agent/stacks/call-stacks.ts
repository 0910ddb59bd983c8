import { arePeers } from "../../core/config/access/policy.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { AgentError, tolerate } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { templateOf } from "../../core/plan/calls/direction.ts";
import type {
  ForeignCalls,
  ForeignPodChange,
  ForeignWait,
} from "../../core/plan/model/foreign-calls.ts";
import {
  describePinnedPodChange,
  findUnfinishedPodChange,
} from "../../core/plan/stacks/target-change.ts";
import { listCallers } from "../../core/rollout/graph/calls/open-addresses.ts";
import type { Verdict } from "../../core/rollout/verdict.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { hasTipFailed } from "../../core/target/target.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { Checkout } from "../source/checkout.ts";
import { findInstabilities, type RegisteredStack, type StackRegistry } from "./registry.ts";
import { notObserved, type Read, type TargetStacks } from "./target-stacks.ts";

/** How long an inferred edge waits for a stack to start, or to report on a commit or a rollback. */
const UNKNOWN_WAIT_MS = 60_000;

interface Deps {
  readonly setup: StackSetup;
  readonly registry: StackRegistry;
}

/** Finds the callees and callers in other stacks, and asks those stacks whether the same release changes their pods. */
export class CallStacks {
  readonly #deps: Deps;
  readonly #targets: TargetStacks;
  /** By a commit of another stack's change: whether this stack was already as it is now. */
  readonly #isUnchangedSince = new Map<string, boolean>();
  /** By stack, or by a workload without one: since when an inferred edge has waited to hear from it. */
  readonly #unknownSinceMs = new Map<string, number>();
  #revision: Checkout | undefined;
  #isSinglePass = false;

  constructor(deps: Deps, targets: TargetStacks) {
    this.#deps = deps;
    this.#targets = targets;
  }

  beginPass(revision: Checkout, isSinglePass: boolean): void {
    if (revision !== this.#revision) {
      this.#isUnchangedSince.clear();
      this.#unknownSinceMs.clear();
    }
    this.#revision = revision;
    this.#isSinglePass = isSinglePass;
  }

  /** Answers a `target-stack` query. Git's history is read only once a change has turned out to be of another commit. */
  async read(name: string, requests: SlowRequests): Promise<void> {
    const isRepeated = this.#targets.lastRead(name) !== undefined;
    await this.#targets.read(name, requests, async () => {
      if (isRepeated) await this.#compareWithOtherCommits(name);
    });
  }

  /** See `ForeignCalls`. Nothing is looked up before it is asked for. */
  describe(): ForeignCalls {
    const { objects } = this.#deps.registry;
    const findStarting = once(() => this.#findStarting());
    // The planner keeps what it has found, so a stack that starts between two rounds must change no answer.
    function lookUp<Result>(find: (key: ObjectKey) => Result): (key: ObjectKey) => Result {
      const results = new Map<ObjectKey, Result>();
      return (key) => {
        findStarting();
        return results.getOrInsertComputed(key, find);
      };
    }
    return {
      findGraph: lookUp((key) => this.#findOwner(key)?.source.desired?.graph),
      findCallers: lookUp((service) =>
        this.#listPeers(objects.findCallers(service)).flatMap(({ source: { desired } }) =>
          desired ? listCallers(service, desired.graph) : [],
        ),
      ),
      findStarting,
      findChange: (key, waiter) => this.#findPodChange(key, waiter),
    };
  }

  #isPeer(stack: StackConfig): boolean {
    const { config } = this.#deps.setup;
    return stack.name !== config.name && arePeers(config, stack);
  }

  #listPeers(names: Iterable<string>): readonly RegisteredStack[] {
    return [...names]
      .flatMap((name) => this.#deps.registry.get(name) ?? [])
      .filter(({ setup }) => this.#isPeer(setup.config));
  }

  #findOwner(key: ObjectKey): RegisteredStack | undefined {
    const { registry, setup } = this.#deps;
    const owners = this.#listPeers(registry.objects.find(key, setup.config.name));
    return owners.length === 1 ? owners[0] : undefined;
  }

  #findStarting(): ReturnType<ForeignCalls["findStarting"]> {
    const { registry, setup } = this.#deps;
    const starting = setup.stacks.current.all.filter((stack) => {
      const isAway = registry.isInTransition(stack.name) || registry.hasStopped(stack);
      return (isAway || this.#isLoading(stack.name)) && this.#isPeer(stack);
    });
    if (this.#isSinglePass) return starting.length > 0 ? "unread" : undefined;
    const [awaited] = starting.filter(({ name }) => this.#awaitUnknown(name));
    return awaited && { stack: awaited.name };
  }

  /** A stack's first pass may end without a revision, and the index learns of one only when a pass ends. */
  #isLoading(name: string): boolean {
    const { registry } = this.#deps;
    const { source } = registry.get(name) ?? {};
    if (source === undefined) return false;
    if (registry.waitsOf(name) === undefined) return true;
    if (source.desired !== undefined) return !registry.objects.has(name);
    return source.target.kind !== "pinned" && !hasTipFailed(source.target.tip);
  }

  /** Starts the wait for a stack, unless it has begun. @returns whether it has time left. */
  #awaitUnknown(name: string): boolean {
    const nowMs = this.#deps.setup.ports.clock.now();
    return nowMs < this.#unknownSinceMs.getOrInsert(name, nowMs) + UNKNOWN_WAIT_MS;
  }

  #findPodChange(key: ObjectKey, waiter: ObjectKey): ForeignPodChange | undefined {
    const owner = this.#findOwner(key);
    // One of the two stacks has begun to stop since the edge was found.
    if (owner === undefined || this.#deps.registry.isInTransition(this.#deps.setup.config.name)) {
      const wait = { reason: "NotObserved", have: "a stack is restarting" } as const;
      return this.#awaitUnknown(key) ? { kind: "unknown", wait } : undefined;
    }
    if (!this.#isOrderOpen(owner.setup.config)) return undefined;
    const { name } = owner.setup.config;
    const [local, read] = [this.#targets.runningOf(name), this.#targets.lastRead(name)];
    if (read === undefined || (local === undefined && !read.isPlan)) {
      return { kind: "unread", stack: name };
    }
    if (this.#hasReported(local, read)) this.#unknownSinceMs.delete(name);
    else if (this.#awaitUnknown(name)) return { kind: "unknown", wait: waitOf(notObserved(name)) };
    const found = this.#findReportedPodChange(key, local, read);
    if (found?.kind !== "known") return undefined;
    if (this.#targets.waitsFor(key, waiter, read.plan?.status)) return undefined;
    return this.#placeInRelease(found, name, read);
  }

  /** The stacks of one rollback return to different commits, and a stack may see a commit only with a later one. */
  #placeInRelease(
    found: Extract<ForeignPodChange, { kind: "known" }>,
    stack: string,
    { endedAtMs }: Read,
  ): ForeignPodChange {
    const { change } = found;
    const { commit } = change.last;
    const isUnchanged = this.#isUnchangedSince.get(commit);
    const isUnasked = isUnchanged === undefined && this.#listOtherCommits(stack).includes(commit);
    if (isUnasked && endedAtMs !== undefined) return { kind: "unread", stack };
    const isSameRelease = this.#rollback !== undefined || isUnchanged === true || isUnasked;
    const last = { commit, atMs: Infinity };
    return isSameRelease ? { ...found, change: { ...change, last } } : found;
  }

  get #rollback(): StackStatus["rollback"] {
    const { registry, setup } = this.#deps;
    return registry.get(setup.config.name)?.source.target.status?.rollback;
  }

  /** `dependsOn` and waves win over a call. A rollback waits only for the stacks that may be part of it. */
  #isOrderOpen(other: StackConfig): boolean {
    const { config, stacks } = this.#deps.setup;
    function dependsOn(a: StackConfig, b: StackConfig): boolean {
      return stacks.current.withDependencies([a]).some(({ name }) => name === b.name);
    }
    if (dependsOn(config, other) || dependsOn(other, config)) return false;
    const root = this.#rollback && (this.#rollback.inheritedFrom ?? config.name);
    return root === undefined || other.name === root || descendsFrom(other, root);
  }

  /** @param local `undefined` for a stack that is planned instead. */
  #hasReported(local: RegisteredStack | undefined, { endedAtMs }: Read): boolean {
    if (endedAtMs === undefined || local === undefined) return endedAtMs !== undefined;
    const { hasReviewedTip, holds, target } = local.source;
    const { since } = this.#rollback ?? {};
    if (since !== undefined && holds.rollback.ofParent.staysOutOf(since)) return true;
    const isDecided =
      since === undefined
        ? target.kind !== "pinned" || hasReviewedTip || hasTipFailed(target.tip)
        : target.status?.rollback?.since === since;
    return isDecided && this.#targets.listBehind(local).length === 0;
  }

  #findReportedPodChange(
    key: ObjectKey,
    local: RegisteredStack | undefined,
    { plan }: Read,
  ): ForeignPodChange | undefined {
    if (local === undefined) return plan && findUnfinishedPodChange(plan.status, key, plan);
    const { ownStatus, source } = local;
    const { lastChange } = source.changes;
    const status = { ...ownStatus, ...(lastChange && { lastChange }) };
    const { rollback } = source.target.status ?? {};
    // A pinned stack without its tip may have any change, and a guess must not hold.
    const hasOtherTip = source.tipRevision !== undefined && source.tipRevision !== source.active;
    const pinned =
      hasOtherTip && !this.#rollback && this.#targets.findPinnedChange(key, local, templateOf);
    if (pinned) return describePinnedPodChange(status, key, rollback, waitOf(pinned));
    if (rollback?.since !== this.#rollback?.since) return undefined;
    const instability = findInstabilities(local).get(key);
    return findUnfinishedPodChange(status, key, { hasAgent: true, instability });
  }

  /** The commits of another stack's unfinished changes, other than the one that this stack is at. */
  #listOtherCommits(name: string): readonly string[] {
    if (this.#rollback !== undefined) return [];
    return (this.#targets.runningOf(name)?.ownStatus.objects ?? [])
      .flatMap(({ podChange }) => podChange?.last.commit ?? [])
      .filter((commit) => commit !== this.#revision?.desired.revision);
  }

  async #compareWithOtherCommits(name: string): Promise<void> {
    const { registry, setup } = this.#deps;
    const revision = this.#revision;
    const unchanged = registry.get(setup.config.name)?.source.unchanged;
    for (const commit of this.#listOtherCommits(name)) {
      if (this.#isUnchangedSince.has(commit)) continue;
      const found = await unchanged?.findCommit(commit).catch(tolerate(AgentError));
      if (revision === this.#revision) this.#isUnchangedSince.set(commit, found !== undefined);
    }
  }
}

function waitOf(verdict: Verdict): ForeignWait {
  return verdict.kind === "waiting"
    ? { reason: verdict.reason, have: verdict.message }
    : { reason: "Stalled", have: "" };
}

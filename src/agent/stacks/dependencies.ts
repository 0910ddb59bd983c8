import { dependencyKindOf } from "../../core/compat/stack-order.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { once } from "../../core/model/base/memoize.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot, StackWait } from "../../core/plan/model/snapshot.ts";
import { findAwaitedStacks } from "../../core/report/status/waits.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { reasonInfo } from "../../core/rollout/reasons.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import { isCleared } from "../../core/waits/change-order.ts";
import {
  findDependsOnErrors,
  findStackWaits,
  listEdges,
  type StackEdge,
} from "../../core/waits/edges.ts";
import { listDependents } from "../../core/waits/going-back.ts";
import type { ClearedMark } from "../../core/waits/view.ts";
import type { NewData } from "../children/probable-moves.ts";
import { readMoveWaits } from "../children/stored-moves.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { ActiveRevision, SourceTracker } from "../target/tracker.ts";
import { markCleared } from "./cleared-mark.ts";
import type { OtherStacks } from "./other-stacks.ts";
import { ANSWER_TTL_MS } from "./records.ts";
import type { StackRegistry, StackWaits } from "./registry.ts";
import { SourceOverrides } from "./source-overrides.ts";

/**
 * How long to wait for a missing kind after the dependencies have rolled out. API discovery, the discovery
 * cache and watch retries all lag behind a new CRD, and some operators install their CRDs after they start.
 */
const NEW_KIND_WAIT_MS = 15_000;

interface Deps {
  readonly setup: StackSetup;
  readonly requests: SlowRequests;
  readonly holds: StackHolds;
  readonly source: Pick<SourceTracker, "active" | "target">;
  readonly otherStacks: Pick<OtherStacks, "readSource" | "records">;
  readonly registry: Pick<StackRegistry, "children" | "get">;
  readonly currentStatus: () => StackStatus;
}

/** Finds the waits that hold a whole stack in each pass. */
export class StackDependencies {
  readonly overrides: SourceOverrides;
  readonly #deps: Deps;
  #edges: readonly StackEdge[] = [];
  #cleared: ClearedMark | undefined;
  /** What the stack waits for in the current pass. Empty if nothing blocks it, or if no check was needed. */
  #waits: readonly StackWait[] = [];
  #lastUnblocked: { readonly revision: string; readonly atMs: number } | undefined;
  #passAtMs = 0;
  #passRevision: ActiveRevision | undefined;
  /** The wait in one rollback. It does not start again, because this stack's rollout may make its dependents unready. */
  #rollback: { readonly since: string; readonly startMs: number; isOver: boolean } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.overrides = new SourceOverrides(deps.setup, deps.otherStacks);
  }

  get cleared(): ClearedMark | undefined {
    return this.#cleared ?? this.#deps.currentStatus().cleared;
  }

  get #awaitedStacks(): readonly string[] {
    return this.#waits.map(({ blocker }) => blocker.to.name);
  }

  /** The stacks whose progress calls for another pass. */
  get watchedStacks(): readonly string[] {
    return [...this.#awaitedStacks, ...this.overrides.stackNames];
  }

  /** What a pass with a complete plan waits for, including the stacks that its objects wait for. */
  describeWaits(plan: Plan, snapshot: Snapshot): StackWaits {
    const orphans = plan.orphans.flatMap(({ ref, waits }) =>
      waits === undefined ? [] : [[objectKey(ref.id), waits] as const],
    );
    const stacks = new Set([...findAwaitedStacks(plan, snapshot), ...this.#awaitedStacks]);
    const revision = this.#passRevision;
    return { stacks, watched: this.watchedStacks, orphans: new Map(orphans), revision };
  }

  /** Whether the stack is held by something that is expected to end by itself. */
  get isWaiting(): boolean {
    if (this.#waits.length === 0) return this.retryAtMs !== undefined;
    return this.#waits.every(({ blocker }) => reasonInfo(blocker.reason).endsBy === "progress");
  }

  get retryAtMs(): number | undefined {
    const newKindDeadlineMs = (this.#lastUnblocked?.atMs ?? -Infinity) + NEW_KIND_WAIT_MS;
    const isWaitingForKind =
      this.#passAtMs < newKindDeadlineMs &&
      withoutReady(this.#deps.currentStatus().objects).some(({ blockers }) =>
        blockers.some(({ reason }) => reason === "NotServed"),
      );
    const { holds, source } = this.#deps;
    // Such a pass has no waits, but its errors and its children may await the project.
    const ignoresProject = source.active === undefined || source.target.isRollback;
    const awaitsProject = ignoresProject && holds.project.wait !== undefined;
    return isWaitingForKind || awaitsProject || this.#waits.length > 0
      ? this.#deps.setup.ports.clock.now() + ANSWER_TTL_MS
      : undefined;
  }

  /**
   * Starts a pass. Returns the waits if they are known without a request, and `unread` if `read` must be
   * called.
   */
  beginPass(
    desired: DesiredState,
    isRollback: boolean,
    active: ActiveRevision,
  ): readonly StackWait[] | "unread" {
    const { config, stacks } = this.#deps.setup;
    this.#passRevision = active;
    this.#passAtMs = this.#deps.setup.ports.clock.now();
    const projectWaits = this.#deps.holds.project.beginPass(isRollback);
    // A rollback goes in reverse order, so it waits only for dependents. A dependency may have
    // failed, or be rolled back too.
    if (isRollback) {
      this.#waits = this.#findRollbackWaits();
      return this.#waits;
    }
    this.#edges = listEdges(config, stacks.current);
    const knownWaits = [
      ...findDependsOnErrors(config, this.#edges, stacks.current),
      ...projectWaits,
      ...this.overrides.waits,
      ...this.#deps.registry.children.findMoveWaits(config, this.#deps.holds.project.isStarting),
    ];
    const needsRead = this.#edges.length > 0 || this.#unjudgedData !== undefined;
    if (!needsRead || knownWaits.length > 0) {
      this.#waits = knownWaits;
      return knownWaits;
    }
    const waits = this.#unjudgedData === undefined ? this.#decide(this.#edges, desired) : "unread";
    this.#waits = [];
    return waits === "unread" ? waits : this.#onDecided(waits, desired);
  }

  /** Call it with each complete plan. */
  onPlanned(plan: Plan, snapshot: Snapshot): void {
    const { otherStacks, registry, setup } = this.#deps;
    const { config } = setup;
    otherStacks.records.forgetQuestions();
    if (config.dependsOn === undefined || dependencyKindOf(config) !== "readiness") return;
    if (snapshot.isRollback === true || config.parent?.invalid !== undefined) return;
    if (isCleared(plan, snapshot)) {
      this.#cleared = markCleared(plan.revision, setup, registry.children.tree);
    }
  }

  #findRollbackWaits(): readonly StackWait[] {
    const view = this.#deps.otherStacks.records.view();
    const { inheritedFrom, since = "" } = view.own.pin?.rollback ?? {};
    if (inheritedFrom === undefined) return [];
    if (this.#rollback?.since !== since) {
      this.#rollback = { since, startMs: this.#passAtMs, isOver: false };
    }
    if (this.#rollback.isOver) return [];
    const waitedMs = this.#passAtMs - this.#rollback.startMs;
    const edges = listDependents(view.own.config, view.stacks)
      .filter((each) => descendsFrom(each, inheritedFrom))
      .map((to) => ({ kind: "rollback", to, since, waitedMs }) as const);
    const waits = findStackWaits(edges, view).slice(0, 1);
    this.#rollback.isOver = waits.length === 0;
    return waits;
  }

  /** A pull request's preview has only a part of the family. */
  get #unjudgedData(): NewData | undefined {
    const { registry, setup } = this.#deps;
    return setup.previewedPrunes ? undefined : registry.children.findUnjudgedData(setup.config);
  }

  async #readMoveWaits(): Promise<readonly StackWait[]> {
    const { otherStacks, registry, setup } = this.#deps;
    const [data, active] = [this.#unjudgedData, registry.get(setup.config.name)?.source.active];
    if (data === undefined || active === undefined) return [];
    return readMoveWaits(data, {
      setup,
      active,
      readCheckout: async (name) => (await otherStacks.readSource(name))?.checkout,
      runsParent: (name) => registry.children.runsParent(name),
    });
  }

  /** Answers a `stacks` query. A slow read continues in the background, so that drift is still reverted. */
  async read({ desired, stackWaits = [] }: Snapshot): Promise<readonly StackWait[]> {
    await this.#deps.otherStacks.records.answer(this.#deps.requests);
    if (stackWaits !== "unread") return stackWaits;
    const moves = await this.#readMoveWaits();
    if (moves.length > 0 || this.#edges.length === 0) {
      this.#waits = moves;
      return moves;
    }
    return this.#onDecided(await this.readEdges(this.#edges, desired), desired);
  }

  /** The waits of any edges, such as that of a health check for a stack. */
  async readEdges(
    edges: readonly StackEdge[],
    desired: DesiredState,
  ): Promise<readonly StackWait[]> {
    const waits = this.#decide(edges, desired);
    if (waits !== "unread") return waits;
    await this.#deps.otherStacks.records.answer(this.#deps.requests);
    return this.readEdges(edges, desired);
  }

  #decide(
    edges: readonly StackEdge[],
    { graph, revision }: DesiredState,
  ): readonly StackWait[] | "unread" {
    const { otherStacks, registry, setup } = this.#deps;
    const readMarks = once(() => ({
      last: this.cleared,
      now: markCleared(revision, setup, registry.children.tree),
    }));
    return otherStacks.records.decide((view) =>
      findStackWaits(edges, { ...view, graph, readMarks }),
    );
  }

  #onDecided(waits: readonly StackWait[], { revision }: DesiredState): readonly StackWait[] {
    const atMs = this.#deps.setup.ports.clock.now();
    if (waits.length > 0) this.#lastUnblocked = undefined;
    else if (this.#lastUnblocked?.revision !== revision) this.#lastUnblocked = { revision, atMs };
    this.#waits = waits;
    return waits;
  }
}

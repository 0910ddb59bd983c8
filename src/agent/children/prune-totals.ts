import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import {
  closingOf,
  environmentKeyOf,
  isForeignEnvironment,
} from "../../core/config/environments/settings.ts";
import { fetcherOf } from "../../core/config/stack-set.ts";
import type {
  AwaitedReplacement,
  FamilyPrunes,
  StackDeletions,
} from "../../core/plan/model/family.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import {
  countPlannedPrunes,
  exceedsLimit,
  listDeletions,
  NO_PRUNES,
  type PruneCount,
} from "../../core/plan/prune/limit.ts";
import { findMoves } from "../../core/plan/prune/removal.ts";
import { heldFor } from "../../core/rollout/messages/message.ts";
import { confirmsPrune } from "../../core/state/objects/state-config-map.ts";
import { findUnconfirmedRename } from "./folder-renames.ts";
import { explainKeptByRename } from "./predecessors.ts";
import {
  explainUndecidedRemoval,
  findKeptDependent,
  findRemovalHold,
  predatesRollback,
  type StackLookup,
} from "./removal-holds.ts";
import { findAwaitedReplacement, findReplacements } from "./replacements.ts";
import type { RunningStack } from "./running-stack.ts";

/** The counts from a stack's last complete plan. They are summed for its family's prune limit. */
interface PlannedCount extends PruneCount {
  readonly revision: string;
}

interface Totals extends Omit<PruneCount, "deletions"> {
  readonly deletions: readonly StackDeletions[];
  /** The stacks that are about to plan, and so are missing from the totals. */
  readonly unplanned: readonly string[];
}

/** A stack whose prunes or removal depend on the other stacks. */
interface Waiter {
  readonly config: StackConfig;
  readonly stack: RunningStack;
  readonly plannedCount: PlannedCount;
  readonly asksForConfirmation: boolean;
  /** The stacks that its orphans are moving to. */
  readonly successors: readonly string[];
  /** What its plan needs to know about other stacks, as JSON. A change requeues the stack. */
  fingerprint: string;
}

/** API errors after which the stack soon plans again. */
const TRANSIENT_ERRORS: ReadonlySet<string> = new Set(["throttled", "conflict"]);

/**
 * Adds up the prunes of each top-level stack (root) and its descendants, whose sum must pass
 * the root's limit. It requeues the stacks that wait for the result.
 */
export class PruneTotals {
  readonly #lookup: StackLookup;
  readonly #counts = new WeakMap<RunningStack, PlannedCount>();
  /** The stacks that seem to replace the orphans of each stack, as of its last pass. */
  readonly #replacements = new WeakMap<StackConfig, readonly string[]>();
  /** The replacement that each stack's last plan waited for. */
  readonly #awaited = new WeakMap<RunningStack, AwaitedReplacement | undefined>();
  readonly #waiters = new Map<string, Waiter>();

  constructor(lookup: StackLookup) {
    this.#lookup = lookup;
  }

  /**
   * The prunes of the other stacks under the same root. It visits all of them, so call it only
   * for a stack that may prune.
   */
  familyPrunesOf(config: StackConfig): FamilyPrunes {
    this.#replacements.set(config, findReplacements(config, this.#lookup));
    return this.#familyPrunesFromTotals(config, this.#sum(config));
  }

  /**
   * Whether the user confirmed the prunes of `revision` for the stack, or for an ancestor at the same
   * commit, with `--confirm-prune` or a commit trailer. Trailers do not count during a rollback.
   */
  isConfirmed(config: StackConfig, revision: string): boolean {
    if (findUnconfirmedRename(config, this.#lookup) === revision) return false;
    const names = [...(config.parent?.lineage ?? []), config.name];
    return names.some((name) => {
      const stack = this.#lookup.running(name);
      const active = stack?.source.active;
      if (active?.desired.revision !== revision) return false;
      return (
        stack?.state.current?.content.confirmedPrune === revision ||
        (stack?.source.target.isRollback !== true &&
          names.some((each) => confirmsPrune(active.message, each)))
      );
    });
  }

  /** Records a complete plan's counts, and whether the stack waits. Call it before execution. */
  onPlanned(config: StackConfig, stack: RunningStack, plan: Plan, snapshot: Snapshot): void {
    const { family, confirmedPrune } = snapshot;
    const { revision } = plan;
    const plannedCount = { revision, ...countPlannedPrunes(plan, snapshot) };
    this.#counts.set(stack, plannedCount);
    this.#retryReplacement(stack);
    this.#awaited.set(stack, family?.replacement);
    const isWaiting =
      family?.removal !== undefined || plan.orphans.some(({ action }) => action === "hold");
    this.#waiters.delete(config.name);
    if (family === undefined || !isWaiting) return;
    const successors = family.removal ? [...new Set(findMoves(plan, snapshot).values())] : [];
    const asksForConfirmation = plan.orphans.some(({ confirm }) => confirm !== undefined);
    const waiter = { config, stack, plannedCount, successors, asksForConfirmation };
    const fingerprint = this.#fingerprintOf(waiter, family, confirmedPrune === revision);
    this.#waiters.set(config.name, { ...waiter, fingerprint });
  }

  /**
   * Requeues the waiters whose fingerprint has changed.
   * @param root Limits the check to one family. `undefined` checks all waiters.
   */
  requeueWaiters(root: string | undefined): void {
    const totalsByRoot = new Map<string, Totals>();
    for (const [name, waiter] of this.#waiters) {
      const { config, stack, plannedCount } = waiter;
      const waiterRoot = rootNameOf(config);
      if (this.#lookup.running(name) !== stack) this.#waiters.delete(name);
      else if (waiterRoot === (root ?? waiterRoot)) {
        const key = `${waiterRoot} ${environmentKeyOf(config)}`;
        const totals = totalsByRoot.get(key) ?? this.#sum(config);
        totalsByRoot.set(key, totals);
        const isConfirmed = this.isConfirmed(config, plannedCount.revision);
        const fingerprint = this.#fingerprintOf(
          waiter,
          this.#familyPrunesFromTotals(config, totals),
          isConfirmed,
        );
        if (fingerprint !== waiter.fingerprint) stack.queue.requestPass();
        waiter.fingerprint = fingerprint;
      }
    }
  }

  /** Once an orphan that its replacement needed is gone, nothing serves until that stack writes again. */
  #retryReplacement(stack: RunningStack): void {
    const { stack: name = "", neededKeys = [] } = this.#awaited.get(stack) ?? {};
    if (neededKeys.every((key) => stack.cache.orphans.has(key))) return;
    const replacement = this.#lookup.running(name);
    replacement?.planning.history.endBackoffs();
    replacement?.queue.requestPass();
  }

  #fingerprintOf(
    { asksForConfirmation, config, plannedCount, successors }: Omit<Waiter, "fingerprint">,
    family: FamilyPrunes,
    isConfirmed: boolean,
  ): string {
    const { otherOrphans, otherMembers, unplanned, removal, replacement } = family;
    const { limit = config.prune, deletions = [] } = family;
    const [orphans, members] = [
      plannedCount.orphans + otherOrphans,
      plannedCount.members + otherMembers,
    ];
    const orphansIfOverLimit = exceedsLimit(orphans, members, limit) ? orphans : 0;
    const shown = (asksForConfirmation ? deletions : []).reduce(
      (sum, { count, stack }) => (stack === config.name ? sum : sum + count),
      0,
    );
    return JSON.stringify([
      unplanned === undefined ? [orphansIfOverLimit, shown] : "unplanned",
      isConfirmed,
      config.parent?.lineage.map(
        (name) => this.#lookup.running(name)?.state.current?.content.confirmedPrune,
      ),
      removal,
      replacement,
      successors.map((name) => this.#lookup.running(name)?.ownStatus.inSync),
    ]);
  }

  #familyPrunesFromTotals(config: StackConfig, totals: Totals): FamilyPrunes {
    const ownCount = this.#countOf(config);
    return {
      confirmingStack: fetcherOf(config, this.#lookup.tree().byName).name,
      otherOrphans: totals.orphans - (ownCount?.orphans ?? 0),
      otherMembers: totals.members - (ownCount?.members ?? 0),
      limit: this.#lookup.tree().byName.get(rootNameOf(config))?.prune,
      deletions: totals.deletions,
      unplanned: totals.unplanned.find((name) => name !== config.name),
      removal: config.parent?.isRemoved && {
        closing: closingOf(config),
        isUndecided: explainUndecidedRemoval(config, this.#lookup) !== undefined,
        keptDependent: findKeptDependent(config, this.#lookup),
        predatesRollback: predatesRollback(config, this.#lookup),
        hold:
          findRemovalHold(config, this.#lookup) ??
          heldFor(explainKeptByRename(config, this.#lookup)),
      },
      replacement: findAwaitedReplacement(
        config,
        this.#replacements.get(config) ?? [],
        this.#lookup,
      ),
    };
  }

  /** The totals of a stack's family, without the environments of other pull requests. */
  #sum(stack: StackConfig): Totals {
    const totals = { orphans: 0, members: 0, unplanned: new Array<string>() };
    const deletions: StackDeletions[] = [];
    for (const config of this.#lookup.index().byRoot.get(rootNameOf(stack)) ?? []) {
      if (isForeignEnvironment(config, stack)) continue;
      const count = this.#countOf(config);
      if (count === undefined) totals.unplanned.push(config.name);
      totals.orphans += count?.orphans ?? 0;
      totals.members += count?.members ?? 0;
      deletions.push(...listDeletions(config, count));
    }
    return { ...totals, deletions };
  }

  /**
   * A stack's orphans and members, or `undefined` while it is about to plan. A broken stack counts as
   * having no orphans, so that the others need not wait for it.
   */
  #countOf({ name, parent }: StackConfig): PruneCount | undefined {
    const stack = this.#lookup.running(name);
    if (stack === undefined) {
      return this.#lookup.isInTransition(name) ? undefined : NO_PRUNES;
    }
    const { errors, source } = stack;
    const plannedCount = this.#counts.get(stack);
    const isAboutToGetParentCommit =
      errors.get("source")?.code === "held-by-parent" &&
      this.#lookup.feedOf(parent?.name ?? "")?.isAtTip === true;
    if (isAboutToGetParentCommit) return undefined;
    if (isBroken(stack)) return { ...NO_PRUNES, members: plannedCount?.members ?? 0 };
    return plannedCount?.revision === source.target.commit ? plannedCount : undefined;
  }
}

function isBroken({ errors, source }: RunningStack): boolean {
  const clusterError = errors.get("cluster");
  return (
    source.target.state === "failed" ||
    (clusterError !== undefined && !TRANSIENT_ERRORS.has(clusterError.code))
  );
}

import { dequal } from "dequal";
import {
  findChildrenWithChangedDeclaration,
  manifestsByKey,
  pairChangedManifests,
} from "../../../core/changes/content.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { memoize } from "../../../core/model/base/memoize.ts";
import type { Snapshot } from "../../../core/plan/model/snapshot.ts";
import {
  listHooks,
  narrowHold,
  type ReviewedPass,
  withReleased,
} from "../../../core/plan/upgrade/narrowing.ts";
import { findReinstallTime } from "../../../core/rollout/hooks/state.ts";
import {
  coverageOf,
  FULL_HOLD,
  HELD_KEYS_MAX,
  parseUpgrade,
  type StoredUpgrade,
  type StoredUpgradeHold,
} from "../../../core/state/holds/upgrade-record.ts";
import type { CommitWithInputs } from "../../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { hasUpgradeHold, isTipRejected } from "../../../core/state/status/status-predicates.ts";
import type { StackHold } from "../../../core/target/holds.ts";
import { reuseIfEqual } from "../../runtime/reuse.ts";
import type { Checkout } from "../../source/checkout.ts";
import type { LoadedRevision } from "../../source/revision.ts";
import type { HoldContext } from "./context.ts";
import { findSuspension } from "./stored.ts";

type Applied = NonNullable<Snapshot["upgrade"]>["applied"];

/**
 * Keeps an upgrade of the agent from deploying anything: an object stays as it is until Git changes it, or someone
 * runs `sync`. The earlier rules are not kept. Git's changes are found by rendering both sides with the new ones.
 * Async methods throw `ClusterError`.
 */
export class UpgradeHold {
  readonly #context: HoldContext;
  readonly #toSnapshot = memoize(toSnapshot);
  /** Whether the last review must be repeated, because an earlier commit could not be read. */
  #isUndecided = false;
  #stored: StoredUpgrade | undefined;
  /** The record after the last review. Only the leader stores it. */
  #record: StoredUpgrade = {};
  /** The tip for which the record is up to date, and whether the stack runs it. */
  #reviewed: { readonly tip: LoadedRevision; readonly isActive: boolean } | undefined;
  #reviewedRollback: CommitWithInputs | undefined;
  #applied: Applied | undefined;
  #changedChildren: { readonly commit: string; readonly names: readonly string[] } | undefined;

  constructor(context: HoldContext) {
    this.#context = context;
  }

  get hold(): StackHold<"upgrade"> | undefined {
    const { hold } = this.#record;
    const content = hold?.differing.length ? hold.stored : undefined;
    return hold && { cause: "upgrade", content, isUndecided: this.#isUndecided };
  }

  get forPlanner(): Pick<Snapshot, "upgrade" | "upgradedAt"> {
    const { from, hold } = this.#record;
    return { upgrade: hold && this.#toSnapshot(hold, this.#applied), upgradedAt: from };
  }

  /** How often someone has synced the stack or an ancestor since the upgrade. */
  get syncCount(): number {
    const { setup, state } = this.#context;
    const names = [...(setup.config.parent?.lineage ?? []), setup.config.name];
    return names.reduce((sum, each) => sum + (state.contentOf(each)?.upgrade?.syncs ?? 0), 0);
  }

  /**
   * The children that may be installed or removed even if Git has not changed their declaration. For the
   * others, only the new rules would ask for that. `undefined` until the state has been read.
   */
  get exemptChildren(): StoredUpgradeHold["busyChildren"] {
    const { hold } = this.#record;
    if (hold !== undefined) return hold.busyChildren ?? [];
    return this.#context.state.current && "all";
  }

  /** Whether what is held is a change from Git, for which dependent stacks must go on waiting. */
  holdsRollout({ objects }: StackStatus): boolean {
    const { hold } = this.#record;
    return (
      hold !== undefined &&
      objects.some(
        (each) => hasUpgradeHold(each) && (hold.isAhead ?? hold.refused.includes(each.id)),
      )
    );
  }

  /**
   * Releases the objects that Git or a rollback has changed.
   * @param tip `undefined` while the tip and its inputs are not known for certain.
   */
  async review(tip: LoadedRevision | undefined, pin: StackHold | undefined): Promise<void> {
    this.#readStored();
    const record = this.#withParentHold(tip);
    if (record.hold === undefined) return;
    this.#reviewed &&= { ...this.#reviewed, isActive: false };
    const hold = await this.#assess(record.hold, tip, pin);
    this.#isUndecided = hold === "unknown";
    if (hold !== "unknown" && tip && !pin) this.#reviewed = { tip, isActive: true };
    const next = this.#followSync(hold === "unknown" ? record.hold : hold, pin);
    this.#applied ??= await this.#readApplied(next);
    await this.#update({ ...record, from: record.from ?? next.commit, hold: next });
  }

  /** Call it after each pass. */
  async onPass(status: StackStatus, pass: Omit<ReviewedPass, "status"> | undefined): Promise<void> {
    const { hold } = this.#record;
    if (hold === undefined) return;
    const { tip, isActive } = this.#reviewed ?? {};
    let next: StoredUpgradeHold | undefined = hold;
    if (hold.isReviewed !== true && isTipRejected(status)) next = this.#followUser(hold);
    else if (isActive && pass && pass.plan.revision === tip?.commit) {
      next = narrowHold(hold, { ...pass, status });
    }
    if (next === undefined) [this.#reviewed, this.#applied] = [undefined, undefined];
    if (await this.#update({ ...this.#record, hold: next })) this.#context.queue.requestPass();
  }

  /**
   * The children whose declaration Git has changed between the upgrade and the active revision.
   * @param mayRender Whether the answer is worth a render of the earlier commit.
   */
  async findChangedChildren(
    active: Checkout,
    mayRender: boolean,
  ): Promise<readonly string[] | "unknown"> {
    const commit = active.desired.revision;
    const { from = commit } = this.#record;
    if (from === commit) return [];
    if (this.#changedChildren?.commit !== commit) {
      const { comparer, inputs } = this.#context;
      const isNeeded = mayRender || typeof this.exemptChildren === "object";
      const before = isNeeded ? await comparer.render(from, inputs.current) : "unknown";
      if (before === "unknown") return before;
      const names =
        typeof before === "string" ? [] : findChildrenWithChangedDeclaration(before, active);
      this.#changedChildren = { commit, names };
    }
    return this.#changedChildren.names;
  }

  #readStored(): void {
    const { current } = this.#context.state;
    if (current === undefined || current.content.upgrade === this.#stored) return;
    const { upgrade: record = {} } = current.content;
    // `sync` changes the record too, and keeps the hold.
    const isSameHold = dequal(record.hold, this.#stored?.hold);
    this.#record = isSameHold
      ? { ...this.#record, ...(record.syncs && { syncs: record.syncs }) }
      : record;
    if (!isSameHold) [this.#reviewed, this.#applied] = [undefined, undefined];
    this.#stored = current.content.upgrade;
  }

  /** Stores the record. @returns whether it has changed. */
  async #update(
    next: { [Key in keyof StoredUpgrade]: StoredUpgrade[Key] | undefined },
  ): Promise<boolean> {
    const { state } = this.#context;
    const previous = this.#record;
    // A hold with a new identity would make the planner plan every object again.
    this.#record = reuseIfEqual(previous, parseUpgrade(JSON.stringify(next)));
    const [stored, upgrade] = [this.#stored, this.#record];
    // A longer list stays in memory, and a restart finds it again from the stored commit.
    const fits = (next.hold?.released.length ?? 0) <= HELD_KEYS_MAX;
    if (fits && !dequal(stored ?? {}, upgrade)) {
      const isWritten = await state.write((it) => (dequal(it.upgrade, stored) ? { upgrade } : {}));
      if (isWritten) this.#stored = upgrade;
    }
    return this.#record !== previous;
  }

  /** The record, with a hold if this is a child that only the new rules find in its parent's commit. */
  #withParentHold(tip: LoadedRevision | undefined): StoredUpgrade {
    const { compareDeclarations, isHeldByParent, state } = this.#context;
    const { from, hold } = this.#record;
    const isNew = (from ?? hold) === undefined && state.current?.content.revision === "";
    const isHeld = isNew && tip && isHeldByParent() === true && compareDeclarations() !== "changed";
    return isHeld ? { ...this.#record, hold: FULL_HOLD } : this.#record;
  }

  /** A sync that cannot apply the tip releases nothing, or the difference would follow unasked after `resume`. */
  #followSync(hold: StoredUpgradeHold, pin: StackHold | undefined): StoredUpgradeHold {
    const syncs = this.syncCount;
    if (syncs <= (hold.missedSyncs ?? 0)) return hold;
    const isPaused = findSuspension(this.#context) !== undefined || pin?.cause === "rollback";
    if (isPaused) return { ...hold, missedSyncs: syncs };
    return hold.isReviewed ? releaseAll(hold) : hold;
  }

  /** Only a user can end a rejection, so whatever differs from the running revision afterwards is their change. */
  #followUser(hold: StoredUpgradeHold): StoredUpgradeHold | undefined {
    const { current, rollouts } = this.#context.state;
    if (hold.commit === undefined || current === undefined) return hold;
    const { isAhead: _, ...others } = hold;
    const { revision: commit } = current.content;
    return commit === "" ? undefined : { ...others, commit, inputs: rollouts[0]?.inputs ?? "" };
  }

  async #assess(
    hold: StoredUpgradeHold,
    tip: LoadedRevision | undefined,
    pin: StackHold | undefined,
  ): Promise<StoredUpgradeHold | "unknown"> {
    const { current } = this.#context.state;
    // A stack that is installed again has no running objects to protect.
    const reinstalledAtMs = findReinstallTime(current?.content.hooks ?? "") ?? 0;
    if (reinstalledAtMs > (hold.reinstalledAtMs ?? 0)) return releaseAll(hold);
    if (this.#context.setup.config.parent?.isRemoved === true) return this.#assessRemoval(hold);
    if (pin) return this.#assessPin({ ...(tip && { commit: tip.commit }), ...hold }, pin);
    return tip ? this.#assessTip(hold, tip) : hold;
  }

  async #assessTip(
    hold: StoredUpgradeHold,
    tip: LoadedRevision,
  ): Promise<StoredUpgradeHold | "unknown"> {
    const begun = hold.isReviewed ? hold : await this.#begin(hold, tip);
    if (begun === "unknown") return begun;
    const { commit = tip.commit, inputs } = begun;
    const after = { commit: tip.commit, inputs: tip.inputsId };
    const changed = await this.#listChanges({ commit, inputs: inputs || undefined }, after, tip);
    if (changed === "unknown") return changed;
    const next = { ...withChanges(begun, changed), ...after, inputs: tip.inputsId ?? "" };
    return hold.isReviewed ? next : this.#withDiffering(next, tip);
  }

  /** The tip's changes count once the stack runs it. Those of a rollback count at once. */
  async #assessPin(
    hold: StoredUpgradeHold,
    pin: StackHold,
  ): Promise<StoredUpgradeHold | "unknown"> {
    const [running] = this.#context.state.rollouts;
    const isNewRollback = pin.cause === "rollback" && !dequal(pin.at, this.#reviewedRollback);
    if (!isNewRollback || !pin.at || !running) return hold;
    const changed = await this.#listChanges(running, pin.at);
    if (changed === "unknown") return changed;
    this.#reviewedRollback = pin.at;
    return withChanges(hold, changed);
  }

  /** A removed child has no content of its own, so its parent knows whether Git has removed it. */
  #assessRemoval(hold: StoredUpgradeHold): StoredUpgradeHold | "unknown" {
    if (hold.isReviewed) return hold.isRemoved ? hold : releaseAll(hold);
    const [isHeld, declaration] = [
      this.#context.isHeldByParent(),
      this.#context.compareDeclarations(),
    ];
    if (isHeld === false || declaration === "changed") return releaseAll(hold);
    const isKnown = isHeld === true && declaration === "same";
    return isKnown ? { ...hold, isReviewed: true, isRemoved: true } : "unknown";
  }

  /**
   * The new rules may read the inputs differently too. So those of the first render are the baseline, unless Git has
   * changed the declaration since the upgrade.
   */
  async #begin(
    hold: StoredUpgradeHold,
    tip: LoadedRevision,
  ): Promise<StoredUpgradeHold | "unknown"> {
    const { compareDeclarations, state } = this.#context;
    const declaration = compareDeclarations();
    if (declaration === "unknown") return declaration;
    const running = state.current?.content.revision ?? "";
    if (declaration === "changed" && running === "") return releaseAll(hold);
    const inputs = declaration === "changed" ? state.rollouts[0]?.inputs : tip.inputsId;
    const isAhead = hold.commit === undefined && running !== tip.commit;
    return { inputs: inputs ?? "", ...hold, isReviewed: true, ...(isAhead && { isAhead }) };
  }

  /**
   * The objects that differ between two revisions under the same rules, and the hooks that are due if any does.
   * @param tip The revision `after`, if it is the tip.
   */
  async #listChanges(
    before: CommitWithInputs,
    after: CommitWithInputs,
    tip?: LoadedRevision,
  ): Promise<readonly string[] | "all" | "unknown"> {
    if (before.commit === after.commit && before.inputs === after.inputs) return [];
    const reviewed = tip && this.#reviewed?.tip.checkout;
    const [a, b] = reviewed
      ? [reviewed, tip.checkout]
      : [await this.#render(before), await this.#render(after)];
    if (a === "unknown" || b === "unknown") return "unknown";
    if (a === undefined || b === undefined) return "all";
    const changed = pairChangedManifests(a, b).map(([key]) => key);
    return changed.length === 0 ? [] : [...changed, ...listHooks(b.desired.manifests)];
  }

  /** If the new rules refuse a revision, or Git has lost it, the stored one takes its place. */
  async #render(at: CommitWithInputs): Promise<Checkout | "unknown" | undefined> {
    const { comparer, inputs, loader } = this.#context;
    const result = await comparer.render(
      at.commit,
      (await inputs.find(at.inputs)) ?? inputs.current,
    );
    if (typeof result === "object" || result === "unknown") return result;
    return (await loader.load(at, false).catch(tolerate(SourceError)))?.checkout;
  }

  /** Compares what the previous agent stored with the new render, which will replace it as the newest revision. */
  async #withDiffering(
    hold: StoredUpgradeHold,
    { checkout }: LoadedRevision,
  ): Promise<StoredUpgradeHold> {
    const stored = (await this.#context.loader.findLastGood())?.content;
    const before = await this.#readManifests(stored);
    const [covers, refused] = [coverageOf(hold), new Set(hold.refused)];
    const found = [...manifestsByKey(checkout)].flatMap(([key, { body, digest }]) => {
      // A digest on the live object already shows which manifest was applied.
      const differs = digest === undefined && !dequal(before.get(key)?.body ?? body, body);
      return differs && covers(key) && !refused.has(key) ? key : [];
    });
    const differing = [...new Set([...hold.differing, ...found])].slice(0, HELD_KEYS_MAX);
    this.#applied = undefined;
    // An object that an earlier upgrade holds runs an even older manifest.
    const hasAll = stored !== undefined && hold.differing.length === 0 && found.length > 0;
    return { ...hold, differing, ...(hasAll && { stored }) };
  }

  async #readApplied({ differing, stored }: StoredUpgradeHold): Promise<Applied> {
    const manifests = await this.#readManifests(stored);
    return new Map(differing.map((key) => [key, manifests.get(key) ?? "lost"]));
  }

  async #readManifests(content: string | undefined): Promise<ReadonlyMap<string, Manifest>> {
    const { restorer } = this.#context;
    const entry = content && (await restorer.list()).findLast((each) => each.content === content);
    const revision = entry ? await restorer.read(entry) : undefined;
    return revision === undefined ? new Map() : manifestsByKey(revision.checkout);
  }
}

/** The hold with nothing left to hold. It stays until the objects that differ are applied. */
function releaseAll(hold: StoredUpgradeHold): StoredUpgradeHold {
  return { ...hold, isReviewed: true, only: [], released: [] };
}

function withChanges(
  hold: StoredUpgradeHold,
  changed: readonly string[] | "all",
): StoredUpgradeHold {
  return changed === "all" ? releaseAll(hold) : withReleased(hold, changed);
}

function toSnapshot(
  hold: StoredUpgradeHold,
  applied: Applied | undefined,
): NonNullable<Snapshot["upgrade"]> {
  return {
    holds: coverageOf(hold),
    applied: new Map(hold.differing.map((key) => [key, applied?.get(key) ?? "lost"])),
    done: new Set(hold.done),
    isAhead: hold.isAhead === true,
  };
}

import { dequal } from "dequal";
import { declaredSettingsOf } from "../../core/config/children/record.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { describeRef } from "../../core/config/git/ref.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { StoredRollback } from "../../core/plan/inventory/stored-rollback.ts";
import {
  describeRejection,
  EDITION,
  findReinstallTime,
  parseUpgrade,
  type StoredHold,
  type StoredUpgrade,
} from "../../core/plan/inventory/stored-upgrade.ts";
import { findRefused, UNFINISHED_MAX } from "../../core/plan/inventory/unfinished-work.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { hasUpgradeHold, isTipRejected } from "../../core/report/documents/status-predicates.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import { reuseIfEqual } from "../runtime/reuse.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { Checkout } from "./checkout.ts";
import type { Comparer } from "./comparer.ts";
import { mayDiffer } from "./editions.ts";
import type { StackInputs } from "./inputs.ts";
import type { LoadedRevision } from "./revision.ts";
import { findChildrenWithChangedDeclaration, haveSameContent } from "./revision-content.ts";
import type { RevisionLoader } from "./revision-loader.ts";

export interface UpgradeHoldDeps {
  readonly state: Pick<StateStore, "current" | "isWritable" | "write">;
  /** Whether Git has changed the declaration of the stack, or of an ancestor, since the upgrade. */
  readonly compareDeclarations: () => Comparison;
  /** Whether the parent's hold covers this child's install or removal. `undefined` until it is known. */
  readonly isHeldByParent: () => boolean | undefined;
}

interface Deps extends UpgradeHoldDeps {
  readonly inputs: Pick<StackInputs, "current">;
  readonly comparer: Pick<Comparer, "render">;
  readonly loader: Pick<RevisionLoader, "findLastGood" | "readToCompare">;
}

type Setup = Pick<StackSetup, "config" | "ports">;

/** A rollback or a window that keeps the stack from the tip. */
interface Pin {
  readonly loaded: LoadedRevision | undefined;
  readonly isWindow: boolean;
}

/** `unknown`: the earlier commit cannot be rendered for now. */
type Comparison = "same" | "changed" | "unknown";

/**
 * Keeps an upgrade of the agent from deploying anything. The earlier rules are not kept. Instead,
 * whatever the new rules would do differently is held until Git or an input changes the stack.
 * Async methods throw `ClusterError`.
 */
export class UpgradeHold {
  readonly #setup: Setup;
  readonly #deps: Deps;
  readonly #toSnapshot = memoize(toSnapshot);
  #stored: { readonly text: string; readonly record?: StoredUpgrade | undefined } = { text: "" };
  /** The record after the last review. Only the leader stores it. */
  #record: StoredUpgrade | undefined;
  /** The revision for which `#record` is up to date. */
  #reviewed: LoadedRevision | undefined;
  #changedChildren: { readonly commit: string; readonly names: readonly string[] } | undefined;

  constructor(setup: Setup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  get forPlanner(): Pick<Snapshot, "upgrade" | "upgradedAt"> {
    const { from, hold } = this.#record ?? {};
    return { upgrade: hold && this.#toSnapshot(hold), upgradedAt: from };
  }

  /** The commit at which the stack stays, because its ref may now resolve to another. */
  get pinnedCommit(): string | undefined {
    return this.#record?.hold?.runs;
  }

  /**
   * The children that may be installed or removed even if Git has not changed their declaration. For the
   * others, only the new rules would ask for that. `undefined` until the stack has been reviewed.
   */
  get exemptChildren(): StoredHold["busyChildren"] {
    const [hold, revision] = [this.#record?.hold, this.#reviewed];
    if (hold === undefined) return this.#record && "all";
    if (revision === undefined) return undefined;
    const isAsFound =
      hold.commit === revision.commit && hold.settings === this.#digestSettings(revision);
    return isAsFound ? (hold.busyChildren ?? []) : "all";
  }

  /** Whether what is held is a change from Git, for which dependent stacks must go on waiting. */
  holdsRollout({ objects }: StackStatus): boolean {
    const { hold } = this.#record ?? {};
    if (hold === undefined || hold.isReleased === true) return false;
    const { refused, wasRejected } = this.#toSnapshot(hold);
    if (wasRejected && hold.runs !== undefined) return true;
    return objects.some((each) => hasUpgradeHold(each) && (wasRejected || refused.has(each.id)));
  }

  /**
   * Ends the hold if the revision to apply changes the stack.
   * @param tip `undefined` while the tip and its inputs are not known for certain.
   */
  async review(tip: LoadedRevision | undefined, pin: Pin | undefined): Promise<void> {
    this.#readStored();
    const record = this.#withParentHold(tip);
    if (record?.hold !== undefined) {
      const hold = this.#update(record.hold, tip);
      const isTip =
        pin === undefined || (hold.runs !== undefined && pin.loaded?.commit === hold.runs);
      const revision = isTip ? tip : findRevisionToReview(pin, hold);
      const isDecided = hold.isReleased === true || revision === this.#reviewed;
      const assessed = isDecided ? hold : revision && (await this.#assess(hold, revision, isTip));
      this.#reviewed = assessed && revision;
      // A hold with a new identity would make the planner plan every object again.
      this.#record = reuseIfEqual(record, { ...record, hold: assessed ?? hold });
    }
    if (tip !== undefined) await this.#reviewWait(tip, pin);
    await this.#store();
  }

  /** Ends the wait for an approval once Git or an input has changed the stack. */
  async #reviewWait(tip: LoadedRevision, pin: Pin | undefined): Promise<void> {
    if (this.#record?.waiting === undefined || this.#setup.config.parent?.isRemoved) return;
    const { waiting, ...record } = this.#record;
    const seen = { commit: tip.commit, settings: this.#digestSettings(tip) };
    const hasSameSettings = (waiting.settings ?? seen.settings) === seen.settings;
    // The stack's own window goes on holding what an ancestor's held.
    const isOver = !hasSameSettings || (waiting.commit === "" && pin?.isWindow === true);
    const comparison = isOver ? "changed" : await this.#compare(waiting, tip);
    if (comparison === "unknown") return;
    const next = comparison === "same" ? { ...record, waiting: seen } : record;
    this.#record = reuseIfEqual(this.#record, next);
  }

  /**
   * The rollback as its next review must see it. The new rules may give the tip other inputs or
   * another commit, which is no fix in Git. `undefined` if it cannot be reviewed yet.
   */
  adjustRollback(
    rollback: StoredRollback,
    tip: LoadedRevision | undefined,
  ): StoredRollback | undefined {
    const { hold } = this.#record ?? {};
    if (hold?.waitedFor !== "rollback" || rollback.seen === undefined) return rollback;
    const comparison = tip && this.#deps.compareDeclarations();
    if (tip === undefined || comparison === "unknown") return undefined;
    if (comparison === "changed") return rollback;
    const { baseline: _, inputs: __, ...seen } = rollback.seen;
    return { ...rollback, seen: hold.runs === undefined ? seen : { ...seen, commit: tip.commit } };
  }

  /** Call it once the review of an adjusted rollback is stored. */
  async onRollbackReviewed(): Promise<void> {
    if (this.#record?.hold?.waitedFor !== "rollback") return;
    const { waitedFor: _, ...hold } = this.#record.hold;
    this.#record = { ...this.#record, hold };
    await this.#store();
  }

  /** Call it after each pass. A stack that is in sync has no difference left to hold. */
  async onStatus(status: StackStatus): Promise<void> {
    if (status.inSync && this.#record?.waiting !== undefined) {
      const { waiting: _, ...rest } = this.#record;
      this.#record = rest;
      await this.#store();
    }
    const record = this.#record;
    if (record?.hold === undefined) return;
    const isOver = status.inSync && this.#reviewed !== undefined;
    const running = this.#deps.state.current?.content.revision ?? "";
    const hold = isOver ? undefined : withoutRepeatedRefusals(record.hold, status, running);
    this.#record = reuseIfEqual(record, withHold(record, hold));
    await this.#store();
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
    const { from = commit } = this.#record ?? {};
    if (from === commit) return [];
    if (this.#changedChildren?.commit !== commit) {
      const { comparer, inputs } = this.#deps;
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
    const text = this.#deps.state.current?.content.upgrade ?? this.#stored.text;
    if (text === this.#stored.text) return;
    const record = parseUpgrade(text);
    this.#stored = { text, record };
    if (dequal(record, this.#record)) return;
    const hold = record?.hold && this.#narrow(record.hold);
    this.#record = record && withHold(record, hold);
    this.#reviewed = undefined;
  }

  async #store(): Promise<void> {
    const { state } = this.#deps;
    const { text, record } = this.#stored;
    if (dequal(record, this.#record) || !state.isWritable) return;
    const upgrade = JSON.stringify(this.#record);
    await state.write((newest) => (newest.upgrade === text ? { upgrade } : {}));
    this.#readStored();
  }

  /** Drops what the changed rules cannot affect. */
  #narrow({ runs, ...hold }: StoredHold): StoredHold | undefined {
    const { config } = this.#setup;
    // Only a pin keeps a commit from the children.
    const isNewToChildren = hold.rejection !== undefined && hold.busyChildren !== undefined;
    const needsPin = isNewToChildren || mayDiffer("ref", config, hold);
    if (runs !== undefined && needsPin && config.parent?.isRemoved !== true) {
      return { ...hold, runs };
    }
    return hold.isCarried === true || mayDiffer("writes", config, hold) ? hold : undefined;
  }

  /** The record, with a hold if this is a child that only the new rules find in its parent's commit. */
  #withParentHold(tip: LoadedRevision | undefined): StoredUpgrade | undefined {
    const { compareDeclarations, isHeldByParent, state } = this.#deps;
    const record = this.#record;
    const isNew = record?.from === undefined && state.current?.content.revision === "";
    if (!isNew || tip === undefined || isHeldByParent() !== true) return record;
    if (compareDeclarations() === "changed") return record;
    const { commit } = tip;
    const hold = { commit, rejection: "", sharedCommit: false, pending: [], done: [] };
    return { edition: EDITION, from: commit, hold };
  }

  get #isRemovalHeld(): boolean {
    return this.#deps.isHeldByParent() !== false && this.#deps.compareDeclarations() !== "changed";
  }

  /** The hold after what is known without rendering a commit. */
  #update(hold: StoredHold, tip: LoadedRevision | undefined): StoredHold {
    const { runs, ...unpinned } = hold;
    const hooks = this.#deps.state.current?.content.hooks ?? "";
    // A stack that is installed again has no running objects to protect.
    if ((findReinstallTime(hooks) ?? 0) > (hold.reinstalledAtMs ?? 0)) return release(hold);
    // A removed child has no content of its own that could change.
    if (this.#setup.config.parent?.isRemoved === true && !this.#isRemovalHeld) return release(hold);
    const wasChosenBefore = tip?.commit === hold.tip && hold.rejection === undefined;
    if (runs !== undefined && (tip === undefined || !wasChosenBefore)) return hold;
    // The stack's next change in Git is there already, and must not roll out without its hooks.
    return hold.waitedFor === "resume" ? release(hold) : unpinned;
  }

  /** The hold after this revision; `undefined` if that cannot be decided yet. */
  async #assess(
    hold: StoredHold,
    revision: LoadedRevision,
    isTip: boolean,
  ): Promise<StoredHold | undefined> {
    const seen = { commit: revision.commit, settings: this.#digestSettings(revision) };
    if (this.#setup.config.parent?.isRemoved === true) return { ...hold, ...seen };
    if (hold.settings === undefined) return this.#assessFirst(hold, revision, isTip);
    if (hold.settings !== seen.settings) return release(hold);
    const comparison = await this.#compare(hold, revision);
    if (comparison === "unknown") return undefined;
    return comparison === "same" ? { ...hold, ...seen } : release(hold);
  }

  /**
   * The new rules may change a stack's settings too. So those of the first render are the baseline, unless a
   * user has changed them since the upgrade.
   */
  async #assessFirst(
    hold: StoredHold,
    revision: LoadedRevision,
    isTip: boolean,
  ): Promise<StoredHold | undefined> {
    const declaration = this.#deps.compareDeclarations();
    if (declaration === "unknown") return undefined;
    const stored =
      hold.rejection === undefined ? await this.#deps.loader.findLastGood() : undefined;
    const hasSameSettings =
      stored === undefined ||
      hold.isCarried === true ||
      mayDiffer("inputs", this.#setup.config, hold) ||
      (stored.inputsId === revision.inputsId && dequal(stored.location, revision.location));
    if (declaration === "changed" || !hasSameSettings) return release(hold);
    const comparison = await this.#compare(hold, revision);
    if (comparison === "unknown") return undefined;
    const next = { ...hold, commit: revision.commit, settings: this.#digestSettings(revision) };
    const { runs, ...unpinned } = next;
    // The first commit that such a ref resolves to may be the choice of the new rules.
    const mayBeNewChoice = isTip && runs !== undefined && hold.rejection === undefined;
    if (comparison === "changed") return mayBeNewChoice ? next : release(next);
    return this.#withDiffering(mayBeNewChoice ? unpinned : next, stored, revision);
  }

  /** Compares what the previous version stored with the new render, which will replace it. */
  async #withDiffering(
    hold: StoredHold,
    stored: RevisionEntry | undefined,
    { checkout }: LoadedRevision,
  ): Promise<StoredHold> {
    const at = stored && { commit: stored.commit, inputs: stored.inputsId };
    const before = at && (await this.#deps.loader.readToCompare(at));
    const bodies = new Map(before?.desired.manifests.map(({ id, body }) => [objectKey(id), body]));
    const differing = new Set(hold.differing);
    for (const { id, body, digest } of checkout.desired.manifests) {
      // A digest on the live object already shows which manifest was applied.
      if (digest !== undefined || dequal(bodies.get(objectKey(id)) ?? body, body)) continue;
      differing.add(objectKey(id));
    }
    for (const key of [...hold.pending, ...(hold.refused ?? [])]) differing.delete(key);
    return { ...hold, differing: [...differing].slice(0, UNFINISHED_MAX) };
  }

  #digestSettings({ inputsId, location }: LoadedRevision): string {
    const { config, ports } = this.#setup;
    const { children, mode, prune, source } = config;
    const declared =
      declaredSettingsOf(config) ??
      JSON.stringify([
        describeRef(source),
        location.namespace,
        location.path,
        mode,
        prune,
        children,
      ]);
    return ports.digest(`${inputsId} ${declared}`).slice(-16);
  }

  async #compare(
    { commit, runs }: Pick<StoredHold, "commit" | "runs">,
    revision: LoadedRevision,
  ): Promise<Comparison> {
    // A child whose declaration was never valid had no commit.
    if (commit === revision.commit || commit === "") return "same";
    // The pin also keeps the children at their commit, and any commit may change one of them.
    if (runs !== undefined && declaresChildren(this.#setup.config)) return "changed";
    const before = await this.#deps.comparer.render(commit, revision.inputs);
    const after = await this.#deps.comparer.render(revision.commit, revision.inputs);
    if (typeof before === "string") return before === "unknown" ? before : "changed";
    if (typeof after === "string") return after === "unknown" ? after : "changed";
    return haveSameContent(before, after) ? "same" : "changed";
  }
}

/**
 * What the new rules refuse too is no longer held. Only a user can end that refusal, and need not commit to
 * do so: a missing Secret may be all that is wrong.
 * @param running The recorded commit. Empty if the stack has never run.
 */
function withoutRepeatedRefusals(
  hold: StoredHold,
  status: StackStatus,
  running: string,
): StoredHold | undefined {
  const { rejection, refused = [] } = hold;
  if (
    hold.settings === undefined &&
    isTipRejected(status) &&
    describeRejection(status) === rejection
  ) {
    const { rejection: _, runs: __, ...others } = hold;
    return running === "" ? undefined : { ...others, commit: running };
  }
  if (refused.length === 0 || status.rollout === undefined) return hold;
  const again = findRefused(status);
  return {
    ...hold,
    pending: [...hold.pending, ...refused.filter((key) => again.has(key))],
    refused: refused.filter((key) => !again.has(key)),
  };
}

/**
 * A window that held nothing before the upgrade may only be holding the new rules' inputs. Its
 * revision is then no baseline, or those inputs would count as a change when it opens.
 */
function findRevisionToReview(
  { loaded, isWindow }: Pin,
  hold: StoredHold,
): LoadedRevision | undefined {
  const isNewWindow = isWindow && hold.waitedFor !== "window" && hold.settings === undefined;
  return isNewWindow ? undefined : loaded;
}

function release(hold: StoredHold): StoredHold {
  const { runs: _, ...unpinned } = hold;
  return { ...unpinned, isReleased: true };
}

function withHold(upgrade: StoredUpgrade, hold: StoredHold | undefined): StoredUpgrade {
  const { hold: _, ...record } = upgrade;
  return hold === undefined ? record : { ...record, hold };
}

function toSnapshot(hold: StoredHold): NonNullable<Snapshot["upgrade"]> {
  return {
    isHeld: hold.isReleased !== true,
    pending: new Set(hold.pending),
    refused: new Set(hold.refused),
    differing: new Set(hold.differing),
    done: new Set(hold.done),
    wasRejected: hold.rejection !== undefined,
  };
}

import { declaresChildren } from "../../core/children/settings/names.ts";
import type { WindowCalendar } from "../../core/config/windows/calendar.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { memoizeLast } from "../../core/model/base/memoize.ts";
import { listText, shortCommit } from "../../core/model/base/text.ts";
import { type ChildrenAhead, parseChildrenAhead } from "../../core/state/records/children-ahead.ts";
import { parseRollback, type StoredRollback } from "../../core/state/records/stored-rollback.ts";
import { NO_SYNC_REQUEST } from "../../core/state/records/sync-request.ts";
import type { ActivationFacts, PinForChildren, WindowDecision } from "../../core/target/facts.ts";
import { inheritRollback } from "../../core/target/inheritance.ts";
import type { TargetNeed } from "../../core/target/target.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { UnchangedCommits } from "../changes/unchanged-commits.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { Checkout } from "./checkout.ts";
import {
  COMPARISON_RETRY_MS,
  type CompareChildren,
  Comparer,
  isKnownChanged,
  isKnownUnchanged,
} from "./comparer.ts";
import type { StackInputs } from "./inputs.ts";
import { ParentRollbackFollower } from "./parent-rollback.ts";
import type { ReleaseRenderer } from "./release-renderer.ts";
import { ReleasedChildren } from "./released-children.ts";
import type { LoadedRevision } from "./revision.ts";
import type { RevisionLoader } from "./revision-loader.ts";
import type { RevisionRestorer } from "./revision-restorer.ts";
import { originOf, RollbackReview } from "./rollback-review.ts";
import { UpgradeHold, type UpgradeHoldDeps } from "./upgrade-hold.ts";
import { decideWindow, findClosedWindow, isClosedNow } from "./window-hold.ts";

/** How long to wait before retrying a pinned revision that failed to load. */
const LOAD_RETRY_MS = 10_000;

const PINNED_SHOWN_MAX = 5;

export interface PinDeps extends UpgradeHoldDeps {
  readonly unchanged: UnchangedCommits;
  readonly state: Pick<
    InheritingStateStore,
    | "allowsWrites"
    | "ancestorHistories"
    | "current"
    | "hasResumed"
    | "syncsSinceUpgrade"
    | "isWritable"
    | "read"
    | "readStatus"
    | "rollouts"
    | "suspension"
    | "write"
  >;
  readonly errors: StackErrors;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly calendar: WindowCalendar;
  /** The pin that came with the stack's commit and declaration. */
  readonly parentPin: () => PinForChildren | undefined;
  /** The pins of all ancestors. `undefined` if the stack is about to restart with a changed declaration. */
  readonly ancestorPins: () => readonly PinForChildren[] | undefined;
  readonly compareChildren: CompareChildren;
  /** Whether a child has yet to answer this stack's rollback. */
  readonly hasOpenRequest: () => boolean;
  /** Whether a child, or a stack below it, is still in the rollback that began at this time. */
  readonly isKeptByChild: (since: string) => boolean;
}

interface Parts {
  readonly inputs: StackInputs;
  readonly renderer: ReleaseRenderer;
  readonly loader: RevisionLoader;
  readonly restorer: RevisionRestorer;
}

type Facts = ActivationFacts<LoadedRevision>;

/**
 * Gathers what `chooseTarget` needs to know about rollbacks and windows.
 * Async methods throw `ClusterError`.
 */
export class Pins {
  readonly comparer: Comparer;
  readonly unchanged: UnchangedCommits;
  readonly upgradeHold: UpgradeHold;
  readonly releasedChildren: ReleasedChildren;
  readonly parentRollback: ParentRollbackFollower;
  readonly #setup: StackSetup;
  readonly #deps: PinDeps;
  readonly #parts: Parts;
  readonly #rollbackReview: RollbackReview;
  readonly #parseRollback = memoizeLast<string, StoredRollback | undefined>(parseRollback);
  #isPreview = false;
  #previewedRollback: StoredRollback | undefined;
  /** As last read. It stays while the state is being read again. */
  #storedRollback: StoredRollback | undefined;
  #loadFailure: { readonly key: string; readonly untilMs: number } | undefined;

  constructor(setup: StackSetup, deps: PinDeps, parts: Parts) {
    this.#setup = setup;
    this.#deps = deps;
    this.#parts = parts;
    this.unchanged = deps.unchanged;
    this.comparer = new Comparer(setup, { ...parts, compareChildren: deps.compareChildren });
    const reviewDeps = { ...deps, inputs: parts.inputs, comparer: this.comparer };
    this.releasedChildren = new ReleasedChildren(reviewDeps);
    this.upgradeHold = new UpgradeHold(setup, { ...reviewDeps, ...parts });
    this.parentRollback = new ParentRollbackFollower(setup, {
      ...reviewDeps,
      loader: parts.loader,
    });
    this.#rollbackReview = new RollbackReview(setup, reviewDeps);
  }

  /** The requested rollback. A removed child has none, because it has no revision to return to. */
  get requestedRollback(): StoredRollback | undefined {
    if (this.#isPreview) return this.#previewedRollback;
    if (this.#setup.config.parent?.isRemoved === true) return undefined;
    const content = this.#deps.state.current?.content;
    if (content !== undefined) this.#storedRollback = this.#parseRollback(content.rollback ?? "");
    return this.#storedRollback;
  }

  get isCalendarClosed(): boolean {
    return isClosedNow(this.#setup, this.#deps.calendar);
  }

  /** The facts that need no request. */
  readFacts(): Pick<
    Facts,
    "stack" | "rollback" | "rollouts" | "childRollouts" | "parent" | "isSuspended"
  > {
    return {
      stack: this.#setup.config,
      rollback: this.requestedRollback,
      rollouts: this.#parts.loader.history.rollouts,
      childRollouts: this.#deps.state.current?.content.childRollouts,
      parent: this.#deps.parentPin(),
      isSuspended: this.#deps.state.suspension !== undefined,
    };
  }

  /** Whether a rollback was requested or has ended since these facts were read. */
  hasRollbackChanged({ parent, rollback }: Facts): boolean {
    const asked = this.parentRollback.openRequest?.rollback;
    const isNewRequest = asked !== undefined && !isSameRollback(asked, parent?.request?.rollback);
    return isNewRequest || !isSameRollback(this.requestedRollback, rollback);
  }

  warningsOf({ rollback }: Facts): Checkout["warnings"] {
    if (rollback === undefined) return [];
    const { pinned = [] } = this.#childrenAhead?.rollback ?? {};
    const what = `it undoes the addition, removal or move of ${listText(pinned, PINNED_SHOWN_MAX)}, until Git changes that child`;
    const ofChildren = pinned.length === 0 ? [] : [{ where: "rollback", what }];
    return [...this.#rollbackReview.warningsOf(rollback), ...ofChildren];
  }

  /** When the pin may change without an event. */
  retryAtMsOf({ window, rollback }: Facts): number | undefined {
    const comparisonRetryAtMs = this.#setup.ports.clock.now() + COMPARISON_RETRY_MS;
    if (window?.kind !== "held") {
      const hasFailed = rollback && this.#rollbackReview.hasComparisonFailed;
      if (hasFailed || this.upgradeHold.hasComparisonFailed) return comparisonRetryAtMs;
      // The new settings of children that are ahead of this stack wait for its window.
      const ahead = this.#childrenAhead && findClosedWindow(this.#setup, this.#deps.calendar);
      return Date.parse(ahead?.closedWindow?.opensAt ?? "") || undefined;
    }
    const opensAtMs = Date.parse(window.status.opensAt) || undefined;
    return typeof window.difference === "string"
      ? Math.min(comparisonRetryAtMs, opensAtMs ?? comparisonRetryAtMs)
      : opensAtMs;
  }

  /**
   * Starts a pass. A preview pass ignores the stored pins, and plans the tip or the rollback that was given
   * to `setPreviewRollback`.
   */
  beginPass(isPreview: boolean): void {
    this.#isPreview = isPreview;
  }

  /** Makes preview passes plan this rollback, which need not be stored. */
  setPreviewRollback(rollback: StoredRollback | undefined): void {
    this.#previewedRollback = rollback;
  }

  /** Answers a need of `chooseTarget`. */
  async provide(need: TargetNeed, { newest }: Facts): Promise<Partial<Facts>> {
    return need.type === "pinned"
      ? { pinned: { at: need.at, revision: await this.#load(need) } }
      : { window: await this.#decideWindow(newest) };
  }

  /** Completes the facts of the revision that is being activated. */
  onChosen(facts: Facts, revision: LoadedRevision | undefined): Facts {
    const { config } = this.#setup;
    if (facts.pinned === undefined) {
      this.#loadFailure = undefined;
      this.#deps.errors.clear("pin");
    }
    // The children of a stack that is rolled back get the newest declarations.
    const declaring = (facts.rollback && facts.newest) ?? revision;
    const origin = declaring && declaresChildren(config) ? originOf(declaring, config) : undefined;
    return { ...facts, origin };
  }

  /**
   * Ends the stored rollback if the tip has changed its cause since it began. The first call
   * stores that cause, and the tip as `seen`, for later calls to compare with.
   * @param rendered The tip's checkout, if it is valid.
   * @returns whether to activate again: the rollback has ended, or a window holds (or held) the commit
   * that would end it.
   */
  async endRollbackIfSuperseded(
    tip: string,
    rendered: LoadedRevision | undefined,
  ): Promise<boolean> {
    const rollback = this.requestedRollback;
    if (rollback === undefined) return false;
    if (rollback.seen && this.#deps.hasOpenRequest()) return false;
    if (await this.#unpinChangedChildren(rollback, rendered)) return true;
    const reviewed = await this.#withoutInvalidTip(rollback, rendered);
    const updatedRollback = await this.#rollbackReview.assess(reviewed, tip, rendered, {
      onlyChildren: await this.#findPinnedScope(rollback),
      parentPin: this.#deps.parentPin(),
      isHeldByWindow: async () => (await this.#decideWindow(rendered)).kind === "held",
    });
    if (updatedRollback === rollback) return false;
    const isWritten = await this.#deps.state.write(({ keptRollbacks = [], ...latestState }) => {
      if (!isSameRollback(parseRollback(latestState.rollback), rollback)) return {};
      // A sync that was still running must not deploy the undone change again after a resume.
      const endedSync = !rollback.seen && NO_SYNC_REQUEST;
      if (updatedRollback) return { ...endedSync, rollback: JSON.stringify(updatedRollback) };
      const kept = [...keptRollbacks, rollback.since].filter(this.#deps.isKeptByChild);
      return { rollback: "", keptRollbacks: kept.length > 0 ? kept : undefined };
    });
    if (!isWritten) return false;
    if (updatedRollback !== undefined) {
      return updatedRollback.seen?.isHeld === true || rollback.seen?.isHeld === true;
    }
    const rest = this.#deps.isKeptByChild(rollback.since) ? ", but not those of its children" : "";
    this.#setup.ports.log.info(`commit ${shortCommit(tip)} ends the rollback${rest}`, {
      ...NOTICE,
      stack: this.#setup.config.name,
      commit: tip,
    });
    return true;
  }

  /**
   * The children's commit that a rollback undoes may be invalid for their parent, and so shows no change of a
   * pinned child. The repair then takes its place as the tip that was seen, unless it ends the rollback itself.
   */
  async #withoutInvalidTip(
    rollback: StoredRollback,
    tip: LoadedRevision | undefined,
  ): Promise<StoredRollback> {
    const { seen, ...unseen } = rollback;
    const { awaitedFix, from, fromInputs, span } = rollback;
    const { pinned = [] } = this.#childrenAhead?.rollback ?? {};
    if (!tip || !span || !seen || seen.isHeld !== undefined || pinned.length === 0) return rollback;
    const difference = await this.comparer.compare(
      { commit: from, inputs: fromInputs },
      { commit: tip.commit, inputs: tip.inputsId },
      { awaitedFix, ignoresSuffix: true, onlyChildren: [] },
    );
    return isKnownChanged(difference) ? rollback : unseen;
  }

  get #childrenAhead(): ChildrenAhead | undefined {
    return parseChildrenAhead(this.#deps.state.current?.content.childrenAhead);
  }

  /** Lets each pinned child follow the tip again once Git has changed it. @returns whether there was one. */
  async #unpinChangedChildren(
    { seen }: StoredRollback,
    rendered: LoadedRevision | undefined,
  ): Promise<boolean> {
    const ahead = this.#childrenAhead;
    const { rollback } = ahead ?? {};
    if (!ahead || !rollback || rollback.pinned.length === 0 || !seen || !rendered) return false;
    const inputs = await this.#parts.inputs.idOf(rendered.inputs);
    const changed = await this.comparer.compare(
      { commit: seen.commit, inputs },
      { commit: rendered.commit, inputs },
      { ignoresSuffix: true, onlyChildren: rollback.pinned },
    );
    const pinned = rollback.pinned.filter(
      (name) => typeof changed === "string" || !changed.has(name),
    );
    if (pinned.length === rollback.pinned.length) return false;
    this.#deps.queue.requestPass();
    const unpinned = [
      rollback.unpinned ?? [],
      rollback.pinned.filter((name) => !pinned.includes(name)),
    ].flat();
    const childrenAhead = JSON.stringify({ ...ahead, rollback: { ...rollback, pinned, unpinned } });
    return this.#deps.state.write(() => ({ childrenAhead }));
  }

  /**
   * A parent's rollback holds its own objects and its pinned children, so only their change ends it. If it
   * holds neither, the next change of any child does, and the tree's history goes on.
   */
  async #findPinnedScope(rollback: StoredRollback): Promise<readonly string[] | undefined> {
    const { pinned } = this.#childrenAhead?.rollback ?? {};
    if (pinned === undefined || pinned.length > 0) return pinned;
    const difference = await this.comparer.compare(
      { commit: rollback.to, inputs: rollback.toInputs },
      { commit: rollback.from, inputs: rollback.fromInputs },
      { ignoresSuffix: true, onlyChildren: [] },
    );
    return isKnownUnchanged(difference) ? undefined : [];
  }

  async #decideWindow(newest: LoadedRevision | undefined): Promise<WindowDecision> {
    const { config } = this.#setup;
    if (newest === undefined || this.#isPreview || (config.windows?.length ?? 0) === 0) {
      return { kind: "open" };
    }
    const { commit, inputsId: inputs, checkout } = newest;
    const facts = this.readFacts();
    if (config.parent?.isRemoved === true || inheritRollback(facts, commit)) {
      return { kind: "open" };
    }
    const contentDigest = (): string => this.#parts.loader.digestContent(checkout.desired);
    const areAncestorWindowsOverridden = facts.parent?.overrodeWindow === true;
    const { declarations, message } = checkout;
    const { comparer, releasedChildren } = this;
    return decideWindow(
      { commit, inputs, message, declarations, areAncestorWindowsOverridden, contentDigest },
      { ...this.#deps, ...this.#parts, setup: this.#setup, comparer, releasedChildren },
    );
  }

  /** Loads the revision to pin. On failure, sets the stack's error and returns `undefined`. */
  async #load({
    at,
    cause,
  }: Extract<TargetNeed, { type: "pinned" }>): Promise<LoadedRevision | undefined> {
    const { errors } = this.#deps;
    const { config, ports } = this.#setup;
    const key = `${at.commit} ${at.inputs}`;
    if (this.#loadFailure?.key === key && ports.clock.now() < this.#loadFailure.untilMs) {
      return undefined;
    }
    try {
      const revision = await this.#parts.loader.load(at, cause === "rollback");
      errors.clear("pin");
      return revision;
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#loadFailure = { key, untilMs: ports.clock.now() + LOAD_RETRY_MS };
      const commit = shortCommit(at.commit);
      const message =
        cause === "rollback"
          ? `cannot roll back to ${commit}, so nothing is applied: ${error.message}. Choose another commit, or run: lockstep resume ${config.name}`
          : `cannot stay at ${commit}, so nothing is applied until a window opens: ${error.message}`;
      errors.set("pin", { code: error.code, message });
      return undefined;
    }
  }
}

const ROLLBACK_IDENTITY = ["to", "toInputs", "since", "allowsDowngrade"] as const;
type RollbackIdentity = Pick<StoredRollback, (typeof ROLLBACK_IDENTITY)[number]>;

function isSameRollback(a: RollbackIdentity | undefined, b: RollbackIdentity | undefined): boolean {
  return ROLLBACK_IDENTITY.every((key) => a?.[key] === b?.[key]);
}

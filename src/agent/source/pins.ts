import { declaresChildren } from "../../core/config/children/tree.ts";
import type { WindowCalendar } from "../../core/config/windows/calendar.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import { parseRollback, type StoredRollback } from "../../core/plan/inventory/stored-rollback.ts";
import type {
  RollbackStatus,
  WindowHoldStatus,
} from "../../core/report/documents/incident-status.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { describeValidationError } from "../../core/report/messages/errors.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { Checkout } from "./checkout.ts";
import {
  COMPARISON_RETRY_MS,
  type CommitWithInputs,
  type CompareChildren,
  Comparer,
} from "./comparer.ts";
import type { InputOptions, RenderedInputs, StackInputs } from "./inputs.ts";
import type { ReleaseRenderer, RenderedCheckout } from "./release-renderer.ts";
import { digestContent } from "./revision-content.ts";
import { type DeclarationsOrigin, originOf, RollbackReview } from "./rollback-review.ts";
import { UpgradeHold, type UpgradeHoldDeps } from "./upgrade-hold.ts";
import { decideWindow, type WindowDecision } from "./window-hold.ts";

/** How long to wait before retrying a pinned revision that failed to render. */
const LOAD_RETRY_MS = 10_000;

/** A valid checkout that can be activated. */
export interface LoadedRevision extends RenderedInputs {
  readonly commit: string;
  /** With the commit message, which may confirm deletes above the prune limit. */
  readonly checkout: Checkout & { readonly message: string };
}

/** What a parent passes on to its children about its pin. */
export interface PinForChildren {
  /**
   * Set if the parent is at a rollback's target: when the rollback was requested or, once it has
   * ended, when its rollout began. In RFC 3339.
   */
  readonly rolledBackAt?: string | undefined;
  /** Absent once the rollback has ended, even if the parent is still at the rollback's target. */
  readonly rollback?: RollbackStatus | undefined;
  /** Set while a window holds a revision. `stacks` are those that it is known to change. */
  readonly window?: { readonly status: WindowHoldStatus; readonly stacks: ReadonlySet<string> };
  readonly overrodeWindow?: boolean;
  readonly origin?: DeclarationsOrigin | undefined;
}

export interface PinDeps extends UpgradeHoldDeps {
  readonly state: Pick<
    InheritingStateStore,
    "ancestorRollouts" | "current" | "read" | "readStatus" | "suspension" | "write"
  >;
  readonly errors: StackErrors;
  readonly calendar: WindowCalendar;
  /** The pin that came with the stack's commit and declaration. */
  readonly parentPin: () => PinForChildren | undefined;
  /** The pins of all ancestors. `undefined` if the stack is about to restart with a changed declaration. */
  readonly ancestorPins: () => readonly PinForChildren[] | undefined;
  readonly compareChildren: CompareChildren;
}

interface Loader {
  readonly inputs: StackInputs;
  readonly renderer: ReleaseRenderer;
  readonly load: (
    commit: string,
    inputs: InputOptions,
    rendered: RenderedCheckout,
  ) => Promise<LoadedRevision | undefined>;
}

/** The result of `choose`. It has no effect until it is passed to `applyChoice`. */
interface Choice {
  /** Replaces the newest valid revision. Without `loaded`, no revision is active. */
  readonly pin?: {
    readonly commitWithInputs?: CommitWithInputs;
    readonly loaded?: LoadedRevision | undefined;
  };
  readonly rollback?: StoredRollback;
  readonly window?: WindowDecision;
  readonly heldAfterUpgrade?: true;
}

const NO_CHOICE: Choice = {};

/**
 * Chooses an earlier revision over the tip: for a rollback, outside a window, or after an upgrade of
 * the agent. Async methods throw `ClusterError`.
 */
export class Pins {
  readonly comparer: Comparer;
  readonly upgradeHold: UpgradeHold;
  readonly #setup: StackSetup;
  readonly #deps: PinDeps;
  readonly #loader: Loader;
  #choice = NO_CHOICE;
  #pinForChildren: PinForChildren = {};
  #isPreview = false;
  #previewedRollback: StoredRollback | undefined;
  #storedRollback: { readonly text: string; readonly rollback?: StoredRollback | undefined } = {
    text: "",
  };
  #loadFailure: { readonly key: string; readonly untilMs: number } | undefined;
  readonly #rollbackReview: RollbackReview;
  readonly #digestContent = memoize(digestContent);

  constructor(setup: StackSetup, deps: PinDeps, loader: Loader) {
    this.#setup = setup;
    this.#deps = deps;
    this.#loader = loader;
    this.comparer = new Comparer(setup, { ...loader, compareChildren: deps.compareChildren });
    this.upgradeHold = new UpgradeHold(setup, deps, loader);
    this.#rollbackReview = new RollbackReview(setup, {
      ...deps,
      ...loader,
      comparer: this.comparer,
    });
  }

  /** Whether the stack's own rollback or window keeps it at an earlier revision, or without any revision. */
  get isPinned(): boolean {
    return this.#choice.pin !== undefined;
  }

  /** Whether a pin of the stack or of an ancestor keeps it from being in sync. */
  get isBehind(): boolean {
    return this.isPinned || Object.keys(this.status).length > 0;
  }

  /** Whether `applyChoice` has been called. */
  get hasChosen(): boolean {
    return this.#choice !== NO_CHOICE;
  }

  /** The commit that the stack's own rollback or window pins. */
  get commit(): string | undefined {
    return this.#choice.pin?.commitWithInputs?.commit;
  }

  /** Whether a rollback of this stack or of an ancestor chose the active revision. */
  get isRollback(): boolean {
    return this.#pinForChildren.rolledBackAt !== undefined;
  }

  get rollback(): RollbackStatus | undefined {
    return this.#pinForChildren.rollback;
  }

  /** Whether a commit trailer allowed the active revision to roll out although the windows were closed. */
  get overrodeWindow(): boolean {
    return this.#pinForChildren.overrodeWindow === true;
  }

  /**
   * Whether the last choice found the windows closed and not overridden. Any remaining work then
   * belongs to a rollout that has already begun.
   */
  get areWindowsClosed(): boolean {
    return ["held", "unchanged"].includes(this.#choice.window?.kind ?? "");
  }

  get pinForChildren(): PinForChildren {
    return this.#pinForChildren;
  }

  get isRollbackRequested(): boolean {
    return this.#requestedRollback !== undefined;
  }

  /** Whether a rollback was requested or ended after the last activation. */
  get hasRollbackChanged(): boolean {
    return rollbackKey(this.#requestedRollback) !== rollbackKey(this.#choice.rollback);
  }

  /** Whether the window decision must wait for a child that is starting. */
  get isWindowDecisionPending(): boolean {
    const { window } = this.#choice;
    return window?.kind === "held" && window.difference === "pending";
  }

  get status(): Pick<StackStatus, "rollback" | "window" | "heldAfterUpgrade"> {
    const { heldAfterUpgrade } = this.#choice;
    const { rollback, window } = this.#pinForChildren;
    const isHeldByOwnWindow = this.#choice.window?.kind === "held";
    const isHeld = window !== undefined && (isHeldByOwnWindow || window.stacks.has(this.#name));
    return {
      ...(rollback && { rollback }),
      ...(isHeld && { window: window.status }),
      ...(heldAfterUpgrade && { heldAfterUpgrade }),
    };
  }

  get warnings(): Checkout["warnings"] {
    const { rollback } = this.#choice;
    return rollback === undefined ? [] : this.#rollbackReview.warningsOf(rollback);
  }

  /** When the choice may change without an event. */
  get retryAtMs(): number | undefined {
    const { window, rollback } = this.#choice;
    const comparisonRetryAtMs = this.#setup.ports.clock.now() + COMPARISON_RETRY_MS;
    if (window?.kind !== "held") {
      return rollback && this.#rollbackReview.hasComparisonFailed ? comparisonRetryAtMs : undefined;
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

  /**
   * Decides whether a revision is pinned, and loads it.
   * @param active Reused if it is the revision to pin.
   * @param isTip Whether `newest` is the tip, with inputs that are known for certain.
   */
  async choose(
    newest: LoadedRevision | undefined,
    active: LoadedRevision | undefined,
    isTip: boolean,
  ): Promise<Choice> {
    const { upgradeHold } = this;
    const choice = await this.#chooseRollbackOrWindow(newest, active);
    await upgradeHold.review(
      isTip ? newest : undefined,
      choice.pin && { loaded: choice.pin.loaded, isWindow: choice.rollback === undefined },
    );
    if (choice.pin !== undefined) return choice;
    const commit = upgradeHold.pinnedCommit;
    if (newest === undefined || commit === undefined || commit === newest.commit) {
      this.#loadFailure = undefined;
      this.#deps.errors.clear("pin");
      return choice;
    }
    const commitWithInputs = { commit, inputs: await this.#loader.inputs.idOf(newest.inputs) };
    const loaded = await this.#load(commitWithInputs, active, "upgrade");
    return { heldAfterUpgrade: true, pin: { commitWithInputs, loaded } };
  }

  async #chooseRollbackOrWindow(
    newest: LoadedRevision | undefined,
    active: LoadedRevision | undefined,
  ): Promise<Choice> {
    const rollback = this.#requestedRollback;
    if (rollback !== undefined) {
      const commitWithInputs = { commit: rollback.to, inputs: rollback.toInputs };
      const loaded = await this.#load(commitWithInputs, active, "rollback");
      const pin = { commitWithInputs, loaded };
      const window = rollback.seen?.isHeld === true ? await this.#decideWindow(newest) : undefined;
      return { rollback, pin, ...(window?.kind === "held" && { window }) };
    }
    const window = await this.#decideWindow(newest);
    if (window?.kind !== "held" || window.begunRollout === undefined) {
      if (window?.kind === "held") this.#deps.errors.clear("pin");
      return { ...(window && { window }), ...(window?.kind === "held" && { pin: {} }) };
    }
    const commitWithInputs = window.begunRollout;
    return {
      window,
      pin: { commitWithInputs, loaded: await this.#load(commitWithInputs, active, "window") },
    };
  }

  /**
   * Puts a choice into effect. Call it when its revision is activated.
   * @param isTip Whether `active` is the stack's valid tip.
   */
  applyChoice(choice: Choice, active: LoadedRevision | undefined, isTip: boolean): void {
    const { pin, rollback, window } = choice;
    this.#choice = choice;
    const parentPin = this.#deps.parentPin();
    const isAtTip = isTip && pin === undefined;
    const ownRollback = rollback && { rolledBackAt: rollback.since, rollback: statusOf(rollback) };
    const inheritedRollback = isAtTip
      ? this.#inheritRollback(active?.commit)
      : this.#findEndedRollback(active);
    const windowHold =
      window?.kind === "held" ? windowHoldOf(window) : this.#inheritWindow(parentPin);
    this.#pinForChildren = {
      ...(ownRollback ?? inheritedRollback),
      ...(windowHold && { window: windowHold }),
      overrodeWindow: window?.kind === "overridden",
      origin:
        active && declaresChildren(this.#setup.config)
          ? originOf(active, this.#setup.config)
          : undefined,
    };
  }

  /**
   * Ends the stored rollback if the tip has changed the stack since the rollback began. The first call
   * stores the tip as `seen`, for later calls to compare with.
   * @param rendered The tip's checkout, if it is valid.
   * @returns whether to call `choose` again: the rollback has ended, or a window holds (or held) the commit
   * that would end it.
   */
  async endRollbackIfSuperseded(
    tip: string,
    rendered: LoadedRevision | undefined,
    isLeader: () => boolean,
  ): Promise<boolean> {
    const rollback = this.#requestedRollback;
    if (rollback === undefined || this.hasRollbackChanged) return false;
    const adjusted = await this.upgradeHold.adjustRollback(rollback, rendered);
    if (adjusted === undefined) return false;
    const updatedRollback = await this.#rollbackReview.assess(
      adjusted,
      tip,
      rendered,
      async () => (await this.#decideWindow(rendered))?.kind === "held",
    );
    if (updatedRollback === adjusted) return false;
    const isWritten = await this.#deps.state.write((latestState) =>
      isLeader() && rollbackKey(parseRollback(latestState.rollback)) === rollbackKey(rollback)
        ? { rollback: updatedRollback === undefined ? "" : JSON.stringify(updatedRollback) }
        : {},
    );
    if (!isWritten) return false;
    await this.upgradeHold.onRollbackReviewed();
    if (updatedRollback !== undefined) {
      return updatedRollback.seen?.isHeld === true || rollback.seen?.isHeld === true;
    }
    this.#setup.ports.log.info(`commit ${shortCommit(tip)} ends the rollback`, {
      stack: this.#name,
      commit: tip,
    });
    return true;
  }

  get #name(): string {
    return this.#setup.config.name;
  }

  /** The requested rollback. A removed child has none, because it has no revision to return to. */
  get #requestedRollback(): StoredRollback | undefined {
    if (this.#isPreview) return this.#previewedRollback;
    if (this.#setup.config.parent?.isRemoved === true) return undefined;
    const content = this.#deps.state.current?.content;
    const text = content === undefined ? this.#storedRollback.text : (content.rollback ?? "");
    if (text !== this.#storedRollback.text) {
      this.#storedRollback = { text, rollback: parseRollback(text) };
    }
    return this.#storedRollback.rollback;
  }

  async #decideWindow(newest: LoadedRevision | undefined): Promise<WindowDecision | undefined> {
    const { config, ports } = this.#setup;
    if (newest === undefined || this.#isPreview || (config.windows?.length ?? 0) === 0) {
      return undefined;
    }
    const { commit, inputsId: inputs, checkout } = newest;
    if (config.parent?.isRemoved === true || this.#inheritRollback(commit)) return undefined;
    const contentDigest = (): string =>
      this.#digestContent(checkout.desired.manifests, ports.digest);
    const areAncestorWindowsOverridden = this.#deps.parentPin()?.overrodeWindow === true;
    return decideWindow(
      { commit, inputs, message: checkout.message, areAncestorWindowsOverridden, contentDigest },
      { ...this.#deps, ...this.#loader, setup: this.#setup, comparer: this.comparer },
    );
  }

  #inheritWindow({ window }: PinForChildren = {}): PinForChildren["window"] {
    const { name } = this.#setup.config.parent ?? {};
    if (window === undefined || name === undefined) return undefined;
    return { ...window, status: { inheritedFrom: name, ...window.status } };
  }

  /**
   * The parent's rollback, if this child follows it. A child with its own repository or ref follows
   * only to a commit that it rolled out before that rollback, or in a rollback.
   */
  #inheritRollback(commit: string | undefined): PinForChildren | undefined {
    const { rolledBackAt, rollback } = this.#deps.parentPin() ?? {};
    const { parent } = this.#setup.config;
    if (rolledBackAt === undefined || parent === undefined) return undefined;
    if (!parent.sharesCommit) {
      const records = parseRollouts(this.#deps.state.current?.content.rollouts);
      const wasRolledOut = records.some(
        (each) =>
          each.commit === commit && (each.start <= rolledBackAt || each.trigger === "rollback"),
      );
      if (!wasRolledOut) return undefined;
    }
    const inheritedFrom = rollback?.inheritedFrom ?? parent.name;
    return { rolledBackAt, rollback: rollback && { ...rollback, inheritedFrom } };
  }

  /**
   * Treats an ended rollback as in effect while its rollout is the newest and its commit is active.
   * The stack would otherwise run the old hooks, and prune the data that the rollback kept.
   */
  #findEndedRollback(active: LoadedRevision | undefined): PinForChildren | undefined {
    const [newest] = parseRollouts(this.#deps.state.current?.content.rollouts);
    const isAtRolledBackRevision =
      newest?.trigger === "rollback" && newest.commit === active?.commit;
    return isAtRolledBackRevision ? { rolledBackAt: newest.start } : undefined;
  }

  /** Loads the revision to pin. On failure, sets the stack's error and returns `undefined`. */
  async #load(
    commitWithInputs: CommitWithInputs,
    active: LoadedRevision | undefined,
    cause: "rollback" | "window" | "upgrade",
  ): Promise<LoadedRevision | undefined> {
    const isRollback = cause === "rollback";
    const { errors } = this.#deps;
    const { clock } = this.#setup.ports;
    const key = `${commitWithInputs.commit} ${commitWithInputs.inputs}`;
    const isSamePin =
      this.commit === commitWithInputs.commit &&
      this.#choice.pin?.commitWithInputs?.inputs === commitWithInputs.inputs;
    if (isSamePin && active !== undefined) return active;
    if (this.#loadFailure?.key === key && clock.now() < this.#loadFailure.untilMs) return undefined;
    try {
      const loaded = await this.#render(commitWithInputs, isRollback);
      errors.clear("pin");
      return loaded;
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#loadFailure = { key, untilMs: clock.now() + LOAD_RETRY_MS };
      const commit = shortCommit(commitWithInputs.commit);
      const end = cause === "window" ? "a window opens" : "the stack changes in Git";
      const message = isRollback
        ? `cannot roll back to ${commit}, so nothing is applied: ${error.message}. Choose another commit, or run: lockstep resume ${this.#name}`
        : `cannot stay at ${commit}, so nothing is applied until ${end}: ${error.message}`;
      errors.set("pin", { code: error.code, message });
      return undefined;
    }
  }

  /** @throws {SourceError} */
  async #render(
    { commit, inputs: id }: CommitWithInputs,
    isRollback: boolean,
  ): Promise<LoadedRevision> {
    const { inputs, renderer, load } = this.#loader;
    const options = await inputs.find(id);
    if (options === undefined) {
      throw new SourceError(
        "not-found",
        "the settings and variables of that rollout are no longer stored",
      );
    }
    // As with `helm rollback`, the release gets a new Helm revision. Its lookups are fresh.
    const rendered = isRollback
      ? await renderer.checkOutTip(commit, options)
      : await renderer.checkOutApplied(commit, options);
    const loaded = await load(commit, options, rendered);
    if (loaded !== undefined) return loaded;
    const problems = rendered.result.ok ? [] : rendered.result.problems.slice(0, 1);
    const detail = problems.map((each) => describeValidationError(each)).join("");
    throw new SourceError("not-found", `it is no longer valid: ${detail}`);
  }
}

function rollbackKey(rollback: StoredRollback | undefined): string {
  return rollback === undefined ? "" : `${rollback.to} ${rollback.toInputs} ${rollback.since}`;
}

function statusOf(rollback: StoredRollback): RollbackStatus {
  const { toInputs: _, fromInputs: __, seen: ___, ...status } = rollback;
  return status;
}

function windowHoldOf({
  status,
  difference,
}: Extract<WindowDecision, { kind: "held" }>): PinForChildren["window"] {
  if (difference === "pending") return undefined;
  return { status, stacks: difference === "unknown" ? new Set() : difference };
}

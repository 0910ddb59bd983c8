import { needsDefaultBranch } from "../../core/config/children/default-branch.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { PrivateValues } from "../../core/drift/proposals/private-values.ts";
import type { SecretValues, StackSecrets } from "../../core/manifests/inputs/secret-values.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { DesiredState, Snapshot } from "../../core/plan/model/snapshot.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { Trigger } from "../runtime/trigger.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import { ChartTracker } from "./chart-tracker.ts";
import {
  buildCheckOutOptions,
  type CheckOutOptions,
  type checkOut,
  type readManifests,
} from "./checkout.ts";
import { type EarlierManifests, readEarlierManifests } from "./earlier-manifests.ts";
import { findFallbackInputs } from "./fallback.ts";
import { HistoryCheck } from "./history-check.ts";
import { type InputOptions, StackInputs } from "./inputs.ts";
import { type LoadedRevision, type PinDeps, Pins } from "./pins.ts";
import { ReleaseRenderer, type RenderedCheckout } from "./release-renderer.ts";
import { openSourceCache } from "./render/source-cache.ts";

/**
 * How long the first render of the tip may take before the last good revision is rendered in
 * parallel. The wait is long, so that a large stack is not rendered twice at each start.
 */
const FIRST_RENDER_MS = 10_000;

/** How a stack's source is connected to its parent and its children. */
export interface SourceLink
  extends Pick<PinDeps, "parentPin" | "ancestorPins" | "compareChildren" | "compareDeclarations"> {
  readonly findTip: SourcePort["findTip"];
  readonly awaitsParentCommit: () => boolean;
  readonly onTipMoved: () => void;
  /** Called after each activation, before the next one begins. */
  readonly onActivated: () => Promise<void>;
}

interface Deps extends PinDeps, SourceLink {
  readonly requests: Pick<SlowRequests, "run" | "movesToBackground">;
  readonly queue: WorkQueue;
  readonly isLeader: () => boolean;
  readonly secrets: StackSecrets;
  readonly checkOut: typeof checkOut;
  readonly readManifests: typeof readManifests;
}

export type ActiveRevision = LoadedRevision["checkout"];

interface RejectedTip {
  /** Set to "" to force another render of the tip. `problems` are still reported meanwhile. */
  readonly commit: string;
  readonly problems: readonly Problem[];
  /** Set if the errors may go away without a new commit. */
  readonly retryAtMs: number | undefined;
}

/** A checkout of the tip that has not been activated yet. */
interface TipRender {
  readonly commit: string;
  readonly inputs: InputOptions;
  readonly rendered: Promise<RenderedCheckout>;
  readonly epoch: number;
  readonly isSettled: boolean;
}

/**
 * Tracks the tip of a stack's source and the active revision, which is the last one without errors,
 * unless a rollback or a window pins an earlier one.
 */
export class SourceTracker {
  readonly inputs: StackInputs;
  readonly chart: ChartTracker;
  readonly pins: Pins;
  /** Fired when the repository may have a new commit. */
  readonly fetchTrigger = new Trigger();
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #cache = openSourceCache();
  readonly #collectPrivateValues = memoize(
    (manifests: DesiredState["manifests"], secrets: SecretValues, { variables }: InputOptions) => {
      const values = variables?.ok === true ? variables.value?.values : undefined;
      return new PrivateValues(manifests, secrets, Object.values(values ?? {}));
    },
  );
  readonly #renderer: ReleaseRenderer;
  readonly #historyCheck: HistoryCheck;
  /** A slow checkout of the tip, which continues while passes run without it. */
  #backgroundRender: TipRender | undefined;
  /** Whether to check out the tip again: a Helm `lookup` may be stale, or a checkout threw. */
  #mustRerenderTip = false;
  #defaultBranch: string | undefined;
  #tip = "";
  #lastSeenTip = "";
  #fetchedAtMs: number | undefined;
  #active: LoadedRevision | undefined;
  /** The last valid revision. It is the active one, unless another is pinned. */
  #newestValid: LoadedRevision | undefined;
  #rejectedTip: RejectedTip | undefined;
  /** The tip whose checkout caused the current source error, such as a registry outage. */
  #unreadableTip: string | undefined;
  #activation = Promise.resolve();
  /** Counts resets, so that a result from before a reset can be dropped. */
  #epoch = 0;

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
    this.inputs = new StackInputs(setup, {
      onChange: () => deps.queue.requestPass(),
      mayWrite: deps.isLeader,
      sharedSecrets: deps.secrets,
      currentState: () => deps.state.current?.content,
    });
    this.chart = new ChartTracker(setup, deps);
    this.#renderer = new ReleaseRenderer(setup, {
      inputs: this.inputs,
      readState: async () => (await deps.state.read()).content,
      // Ignore an invalid declaration here, so that the recorded revision is still enforced. `#loadNewest`
      // rejects the tip instead.
      checkOut: async (commit, inputs) =>
        deps.checkOut(commit, { ...this.#optionsOf(inputs), declarationProblems: undefined }),
      readManifests: async (commit, inputs) => deps.readManifests(commit, this.#optionsOf(inputs)),
    });
    this.#historyCheck = new HistoryCheck(setup);
    this.pins = new Pins(setup, deps, {
      inputs: this.inputs,
      renderer: this.#renderer,
      load: async (commit, inputs, rendered) => this.#toLoadedRevision(commit, inputs, rendered),
    });
  }

  /** The newest fetched commit. Empty until the first successful fetch. */
  get tip(): string {
    return this.#tip;
  }

  /** Like `tip`, but `reset` keeps it unless the stack was in sync at that commit. */
  get lastSeenTip(): string {
    return this.#lastSeenTip;
  }

  /** The commit that the stack should be at: the pinned one, or else the tip. */
  get wantedCommit(): string {
    return this.pins.commit ?? this.#tip;
  }

  get active(): ActiveRevision | undefined {
    return this.#active?.checkout;
  }

  /** The valid checkout of the tip with the current inputs, even while another revision is pinned. */
  get tipRevision(): ActiveRevision | undefined {
    return this.#isTipRendered() ? this.#newestValid?.checkout : undefined;
  }

  get desired(): DesiredState | undefined {
    return this.active?.desired;
  }

  /** The values in the active revision that must not be published. */
  get privateValues(): PrivateValues {
    const { secrets, activeOptions } = this.inputs;
    return this.#collectPrivateValues(this.desired?.manifests ?? [], secrets, activeOptions);
  }

  get problems(): readonly Problem[] {
    return this.#rejectedTip?.problems ?? this.chart.problems;
  }

  /** Also true while no tip has been fetched, or no chart version is known. */
  get isTipRejected(): boolean {
    return (this.#rejectedTip?.commit ?? "") === this.#tip || this.chart.isUnresolved;
  }

  get retryAtMs(): number | undefined {
    return this.#rejectedTip?.retryAtMs ?? this.chart.retryAtMs;
  }

  /** Whether the tip is being rendered in the background. Meanwhile only drift is reverted. */
  get isRendering(): boolean {
    return this.#backgroundRender !== undefined && !this.pins.isPinned;
  }

  /** Whether an ancestor has fetched a commit that may change this stack, but has not passed it on. */
  get awaitsParentCommit(): boolean {
    return this.#deps.awaitsParentCommit();
  }

  /** Whether no tip is known yet, as after a `reset`, and the next fetch may replace `revision`. */
  mayBeOutdatedUntilFetch(revision: string): boolean {
    if (this.#tip !== "") return false;
    // A closed window may be holding a newer commit.
    if (this.pins.areWindowsClosed) return true;
    return !this.pins.isPinned && !["", revision].includes(this.#lastSeenTip);
  }

  /** Whether a revision may still be applied. A newer tip supersedes it, unless that tip is invalid or unreadable. */
  isCurrent(revision: string): boolean {
    if (this.desired?.revision !== revision || this.isRendering) return false;
    if (this.pins.hasRollbackChanged) return false;
    if (this.pins.isPinned) return true;
    return (
      ["", revision, this.#rejectedTip?.commit].includes(this.#tip) ||
      this.#deps.errors.has("source") ||
      this.chart.isUnresolved
    );
  }

  /**
   * Forgets the tip and the active revision, and triggers a fetch. For example, a new leader must
   * do so, because its tip may be older than the commit that the previous leader applied.
   */
  reset(lastStatus?: { readonly inSync: boolean; readonly revision: string }): void {
    this.#epoch += 1;
    if (lastStatus?.inSync === true && lastStatus.revision === this.#tip) this.#lastSeenTip = "";
    this.#tip = "";
    this.#historyCheck.reset();
    this.#deactivate();
    this.#renderer.reset();
    this.chart.reset();
    this.fetchTrigger.fire();
  }

  /**
   * Validates the commits again after the configured stacks have changed. Manifests must not use the names
   * of any stack's state objects, so an added stack can make the active revision invalid, and a removed
   * stack can make a rejected tip valid.
   */
  recheckReservedNames(wasStackRemoved: boolean): void {
    if (this.#setup.policy.checkManifests(this.desired?.manifests ?? []).length > 0) this.reset();
    else if (wasStackRemoved && this.#rejectedTip !== undefined) {
      this.#rejectedTip = { ...this.#rejectedTip, commit: "", retryAtMs: undefined };
      this.#deps.queue.requestPass();
    }
  }

  /** Fetches the tip. An error leaves the active revision in place. @returns whether the tip moved. */
  async fetch(): Promise<boolean> {
    const epoch = this.#epoch;
    this.recheckLookups();
    try {
      const tip = await this.#deps.findTip();
      await this.#recheckDefaultBranch();
      return epoch === this.#epoch && this.observeTip(tip);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#deps.errors.set("source", error);
      return false;
    }
  }

  /** Requests a render if the server's `HEAD` names another branch now, which needs no commit. */
  async #recheckDefaultBranch(): Promise<void> {
    const { config, ports } = this.#setup;
    if (!needsDefaultBranch(config)) return;
    const branch = await ports.source.findDefaultBranch?.();
    if (branch === this.#defaultBranch) return;
    this.#defaultBranch = branch;
    this.#mustRerenderTip = true;
    this.#deps.queue.requestPass();
  }

  get looksUpForeignObjects(): boolean {
    return this.#renderer.readsForeignObjects;
  }

  /** Requests a render if a chart's `lookup` reads objects outside the release. */
  recheckLookups(): void {
    if (!this.looksUpForeignObjects) return;
    this.#mustRerenderTip = true;
    this.#deps.queue.requestPass();
  }

  get fetchedAtMs(): number | undefined {
    return this.#fetchedAtMs;
  }

  /** Records a fetched tip, and requests a pass if it has moved. @returns whether it has moved. */
  observeTip(commit: string): boolean {
    if (commit !== this.#unreadableTip) {
      if (commit !== this.#historyCheck.failedCommit) this.#clearSourceError();
      this.#fetchedAtMs = this.#setup.ports.clock.now();
    }
    if (commit === this.#tip) return false;
    const { config, ports } = this.#setup;
    // Log a child's first commit at debug level, because thousands of children may start at once.
    const level = config.parent !== undefined && this.#tip === "" ? "debug" : "info";
    ports.log[level]("the source points to a new commit", { stack: config.name, commit });
    this.#tip = commit;
    this.#lastSeenTip = commit;
    this.#deps.onTipMoved();
    this.#deps.queue.requestPass();
    return true;
  }

  /**
   * Activates the pinned revision, or else the newest valid one, falling back to the revision that
   * the cluster records. Calls are serialized, because other stacks call this too.
   */
  async activate(): Promise<void> {
    this.#activation = this.#activation
      .catch(() => undefined)
      .then(async () => this.#activate())
      .then(this.#deps.onActivated);
    await this.#activation;
  }

  /**
   * Ends a rollback if the tip has changed the stack since the rollback began. Only the leader calls it.
   * @returns whether `activate` must be called again, because the rollback has ended or its end waits for a
   * window.
   * @throws {ClusterError}
   */
  async reviewRollback(isLeader: () => boolean): Promise<boolean> {
    const { errors } = this.#deps;
    // Ignore the tip's checkout after a source or chart error, and before the chart repository has
    // been checked: until then, a version range resolves to the version that was rolled back to.
    const isTipReliable =
      !this.chart.isProvisional && !errors.has("chart") && !errors.has("source");
    const rendered = isTipReliable && this.#isTipRendered() ? this.#newestValid : undefined;
    return this.pins.endRollbackIfSuperseded(this.#tip, rendered, isLeader);
  }

  /**
   * Checks the Helm release of the active revision against the cluster.
   *
   * @returns false if the snapshot's revision must not be applied, and another must be activated.
   */
  async confirmRelease(snapshot: Snapshot): Promise<boolean> {
    const { release, storedRelease } = this.inputs;
    const active = this.#active;
    if (release === undefined || active === undefined) return true;
    if (snapshot.desired !== active.checkout.desired) return false;
    const verdict = this.#renderer.review(release, storedRelease, snapshot);
    if (verdict === "wrong-revision") {
      this.#deactivate();
      return false;
    }
    if (verdict === "release-missing" && this.#rejectedTip !== undefined) {
      this.#rejectedTip = undefined;
      return false;
    }
    const inputs = await this.inputs.readLastGood();
    const renderWithEdits = await this.#renderer
      .renderLiveEdits(release, inputs, snapshot)
      .catch((error: unknown) => {
        if (!(error instanceof SourceError)) throw error;
        throw new ClusterError("unreachable", error.message);
      });
    if (renderWithEdits?.result.ok !== true) return true;
    if (this.#active === active) {
      const checkout = { ...active.checkout, ...renderWithEdits.result.value };
      const loaded = { ...active, checkout, release: renderWithEdits.release };
      if (this.#newestValid === active) this.#newestValid = loaded;
      this.#setActive(loaded);
    }
    return false;
  }

  /**
   * Compares the active revision with the one that the cluster records, and warns if history was rewritten.
   *
   * @returns false if nothing may be applied: a new leader's commit may be older than the recorded
   * one, or `reset` was called meanwhile.
   */
  async checkHistory(recordedRevision: string): Promise<boolean> {
    const commit = this.desired?.revision ?? "";
    const epoch = this.#epoch;
    const error =
      this.pins.isPinned || this.pins.isRollback
        ? undefined
        : await this.#historyCheck.check(recordedRevision, commit, commit === this.#tip);
    if (epoch !== this.#epoch) return false;
    if (error !== undefined) {
      this.#deps.errors.set("source", error);
      return false;
    }
    const hasFailed = this.#historyCheck.failedCommit !== undefined;
    if (hasFailed && this.#unreadableTip === undefined) this.#clearSourceError();
    return true;
  }

  /**
   * The manifests that were applied at a commit. `wantedDigests` has the digest that each object's
   * manifest must match; `undefined` accepts any.
   */
  async readEarlierManifests(
    commit: string,
    wantedDigests: ReadonlyMap<ObjectKey, string | undefined>,
  ): Promise<EarlierManifests> {
    return readEarlierManifests(commit, wantedDigests, {
      setup: this.#setup,
      inputs: this.inputs,
      readManifests: async (inputs) => this.#deps.readManifests(commit, this.#optionsOf(inputs)),
    });
  }

  async #activate(): Promise<void> {
    const { inputs } = this;
    if (await inputs.isDigestKeyOutdated()) this.#deactivate();
    const helm = await this.chart.chooseVersion(async () => inputs.readAppliedChart());
    const hasNewInputs = await inputs.refresh(this.#tip, helm);
    if (hasNewInputs && this.#rejectedTip !== undefined) {
      this.#rejectedTip = { ...this.#rejectedTip, commit: "", retryAtMs: undefined };
    }
    const epoch = this.#epoch;
    // Read the state first, so that a stored rollback is known before the parent passes a commit on to its
    // children.
    if (declaresChildren(this.#setup.config)) await this.#deps.state.read();
    const mustRecheckKindScopes = await this.#isUnknownKindServed();
    if (mustRecheckKindScopes && !this.pins.isPinned) await this.#reloadActive();
    await this.#loadNewest();
    const wasPinned = this.pins.isPinned;
    const choice = await this.pins.choose(
      this.#newestValid,
      mustRecheckKindScopes ? undefined : this.#active,
      this.#isNewestFinal,
    );
    if (wasPinned && choice.pin === undefined && epoch === this.#epoch) {
      // The pin has ended. Render the tip again, because its Helm revision must be numbered after the
      // pinned one, and its lookups may be stale. If that fails, the pinned revision stays active.
      this.#newestValid = this.#active;
      await this.#loadNewest(true);
    }
    if (epoch !== this.#epoch) return;
    this.#setActive(choice.pin === undefined ? this.#newestValid : choice.pin.loaded);
    this.pins.applyChoice(
      choice,
      this.#active,
      this.#active?.commit === this.#tip && !this.isTipRejected,
    );
  }

  /** Renders the tip if needed. Without a valid revision, falls back to the one that the cluster records. */
  async #loadNewest(isForced = false): Promise<void> {
    // `parent.invalid` describes this stack's own declaration. `isWaiting` means that the
    // declaration refers to an object that has not been read yet.
    const { problems, isWaiting } = this.#setup.config.parent?.invalid ?? {};
    if (problems === undefined && !isForced && this.#isTipRendered()) {
      // The branch may have been reset from a rejected commit back to this valid one.
      this.#rejectedTip = undefined;
      this.#backgroundRender = undefined;
      return;
    }
    if (this.#tip !== "" && !this.chart.isUnresolved && !isWaiting) {
      if (problems === undefined) await this.#tryLoadTip(this.#tip, this.inputs.current);
      else this.#rejectedTip = { commit: this.#tip, problems, retryAtMs: undefined };
    }
    if (this.#newestValid === undefined && !this.pins.isRollbackRequested) {
      await this.#loadFallback();
    }
  }

  /** Whether the newest valid revision is the tip, with its present declaration and chart version. */
  get #isNewestFinal(): boolean {
    const { commit, inputs } = this.#newestValid ?? {};
    const isChartFinal = !this.chart.isProvisional && !this.#deps.errors.has("chart");
    const isDeclared = this.#setup.config.parent?.invalid === undefined;
    return commit === this.#tip && inputs === this.inputs.current && isChartFinal && isDeclared;
  }

  async #loadFallback(): Promise<void> {
    await this.#tryLoadRecorded();
    if (this.#newestValid === undefined && this.#backgroundRender !== undefined) {
      // Wait for the tip's render: without an active revision there is no drift to revert meanwhile.
      await this.#finishTipRender(this.#backgroundRender);
    }
  }

  async #reloadActive(): Promise<void> {
    if (this.#active) await this.#tryLoadApplied(this.#active.commit, this.#active.inputs);
  }

  /** Whether the newest valid revision is the tip with the current inputs, and need not be checked again. */
  #isTipRendered(): boolean {
    const commitsToRecheck = [
      this.#rejectedTip?.commit,
      this.#unreadableTip,
      this.#backgroundRender?.commit,
    ];
    return (
      this.#tip === this.#newestValid?.commit &&
      this.#newestValid.inputs === this.inputs.current &&
      (this.pins.isPinned || this.inputs.isActive) &&
      !this.#mustRerenderTip &&
      !commitsToRecheck.includes(this.#tip)
    );
  }

  async #tryLoadRecorded(): Promise<void> {
    const epoch = this.#epoch;
    const { content } = await this.#deps.state.read();
    const inputs = await findFallbackInputs(this.#setup.config, content, this);
    if (inputs !== undefined && epoch === this.#epoch) {
      await this.#tryLoadApplied(content.revision, inputs);
    }
  }

  /** Checks out the tip. A slow checkout continues in the background; a later call finishes it. */
  async #tryLoadTip(commit: string, inputs: InputOptions): Promise<void> {
    const { requests } = this.#deps;
    const previous = this.#backgroundRender;
    if (previous?.commit === commit && previous.inputs === inputs) {
      if (previous.isSettled || !requests.movesToBackground) await this.#finishTipRender(previous);
      return;
    }
    this.#backgroundRender = undefined;
    const isRetryDue = this.#setup.ports.clock.now() >= (this.retryAtMs ?? Infinity);
    if (this.isTipRejected && !isRetryDue && !this.#mustRerenderTip) return;
    this.#mustRerenderTip = false;
    const rendered = this.#renderer.checkOutTip(commit, inputs);
    const render = { commit, inputs, rendered, epoch: this.#epoch, isSettled: false };
    await requests.run({
      keys: [],
      waitMs:
        this.#active === undefined && !this.pins.isRollbackRequested ? FIRST_RENDER_MS : undefined,
      async send() {
        await Promise.allSettled([rendered]);
        render.isSettled = true;
      },
    });
    if (render.isSettled) await this.#finishTipRender(render);
    else if (render.epoch === this.#epoch) this.#backgroundRender = render;
  }

  async #finishTipRender({ commit, inputs, rendered, epoch }: TipRender): Promise<void> {
    try {
      if (epoch === this.#epoch) await this.#tryLoad(commit, inputs, rendered, true);
    } catch (error) {
      // A cluster read failed. Retry, because this render may have been due to a stale `lookup`.
      this.#mustRerenderTip = true;
      throw error;
    } finally {
      this.#backgroundRender = undefined;
    }
  }

  async #tryLoadApplied(commit: string, inputs: InputOptions): Promise<void> {
    await this.#tryLoad(commit, inputs, this.#renderer.checkOutApplied(commit, inputs), false);
  }

  /** Makes a valid checkout the newest revision. Validation errors are reported for the tip only. */
  async #tryLoad(
    commit: string,
    inputs: InputOptions,
    rendered: Promise<RenderedCheckout>,
    isTip: boolean,
  ): Promise<void> {
    const epoch = this.#epoch;
    try {
      const { result, release } = await rendered;
      const loaded = await this.#toLoadedRevision(commit, inputs, { result, release });
      if (epoch !== this.#epoch) return;
      this.#newestValid = loaded ?? this.#newestValid;
      if (!isTip) return;
      this.#rejectedTip = result.ok
        ? undefined
        : { commit, problems: result.problems, retryAtMs: result.retryAtMs };
      if (commit === this.#unreadableTip) this.#clearSourceError();
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      if (isTip) this.#unreadableTip = commit;
      this.#deps.errors.set("source", error);
    }
  }

  /** `undefined` if the checkout is invalid. @throws {SourceError} */
  async #toLoadedRevision(
    commit: string,
    inputs: InputOptions,
    { result, release }: RenderedCheckout,
  ): Promise<LoadedRevision | undefined> {
    if (!result.ok) return undefined;
    const { config, ports } = this.#setup;
    // A removed child is at its parent's commit, which its own repository may not have.
    const message = config.parent?.isRemoved ? "" : (await ports.source.readCommit(commit)).message;
    const inputsId = await this.inputs.idIfUsedBy(inputs, result.value);
    return { commit, checkout: { ...result.value, message }, inputs, inputsId, release };
  }

  #setActive(loaded: LoadedRevision | undefined): void {
    if (loaded === this.#active) return;
    this.#active = loaded;
    if (loaded === undefined) this.inputs.deactivate();
    else this.inputs.activate(loaded);
  }

  #deactivate(): void {
    this.#active = undefined;
    this.#newestValid = undefined;
    this.#rejectedTip = undefined;
    this.#backgroundRender = undefined;
    this.inputs.deactivate();
  }

  #optionsOf(inputs: InputOptions): CheckOutOptions {
    const options = buildCheckOutOptions(this.#setup, { ...this.#setup.ports, cache: this.#cache });
    return { ...options, ...inputs };
  }

  /**
   * Whether a kind that was unknown at checkout is served now. The checkout had to guess its scope,
   * and must then be repeated.
   */
  async #isUnknownKindServed(): Promise<boolean> {
    const kinds = this.active?.unknownKinds ?? [];
    const discoveryResults = await Promise.all(
      kinds.map(async (kind) => this.#setup.ports.cluster.findKind(kind)),
    );
    return discoveryResults.some((each) => each !== undefined);
  }

  #clearSourceError(): void {
    this.#historyCheck.clearFailure();
    this.#unreadableTip = undefined;
    if (this.#deps.errors.clear("source")) this.#deps.queue.requestPass();
  }
}

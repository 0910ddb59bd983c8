import { needsDefaultBranch } from "../../core/config/children/default-branch.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { PrivateValues } from "../../core/drift/proposals/private-values.ts";
import type { SecretValues, StackSecrets } from "../../core/manifests/inputs/secret-values.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import { haveSameItems, memoize } from "../../core/model/base/memoize.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { DesiredState, Snapshot } from "../../core/plan/model/snapshot.ts";
import type { ActivationFacts, LatestFacts, Tip } from "../../core/target/facts.ts";
import {
  activeOf,
  chooseTarget,
  findPin,
  type Target,
  type TargetNeed,
} from "../../core/target/target.ts";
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
import { type PinDeps, Pins } from "./pins.ts";
import { ReleaseRenderer } from "./release-renderer.ts";
import { openSourceCache } from "./render/source-cache.ts";
import { type LoadedRevision, type LoadResult, RevisionLoader } from "./revision-loader.ts";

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

type Facts = ActivationFacts<LoadedRevision>;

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
  readonly rendered: Promise<LoadResult>;
  readonly epoch: number;
  readonly isSettled: boolean;
}

/**
 * Tracks a stack's source: fetches and renders its tip, gathers the facts for `chooseTarget`, and
 * activates the chosen revision.
 */
export class SourceTracker {
  readonly inputs: StackInputs;
  readonly chart: ChartTracker;
  readonly pins: Pins;
  readonly loader: RevisionLoader;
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
  #lastSeenTip: string | undefined;
  #fetchedAtMs: number | undefined;
  /** The facts of the last activation. */
  #facts: Facts;
  #lastChoice:
    | { readonly key: readonly unknown[]; readonly target: Target<LoadedRevision> }
    | undefined;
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
    const parts = { inputs: this.inputs, renderer: this.#renderer };
    this.loader = new RevisionLoader(setup, parts);
    this.pins = new Pins(setup, deps, {
      ...parts,
      loader: this.loader,
      target: () => this.target,
      warnings: () => this.warnings,
    });
    const nothing = { newest: undefined, rollback: undefined, parent: undefined };
    this.#facts = {
      ...nothing,
      stack: setup.config,
      isNewestTip: false,
      isSuspended: false,
      rollouts: [],
    };
  }

  /** What the stack should run, as of now. */
  get target(): Target<LoadedRevision> {
    const latest = this.#readLatestFacts(this.#facts);
    const { tip, ...others } = latest;
    const key = [this.#facts, tip.commit, tip.state, ...Object.values(others)];
    if (this.#lastChoice === undefined || !haveSameItems(this.#lastChoice.key, key)) {
      this.#lastChoice = { key, target: chooseTarget({ ...this.#facts, ...latest }).target };
    }
    return this.#lastChoice.target;
  }

  /** The newest fetched commit. Empty until the first successful fetch. */
  get tip(): string {
    return this.#tip;
  }

  /** Like `tip`, but `reset` keeps it unless the stack was in sync at that commit. */
  get lastSeenTip(): string {
    return this.#lastSeenTip ?? "";
  }

  /** The commit that the stack should be at: the pinned one, or else the tip. */
  get wantedCommit(): string {
    return this.target.commit;
  }

  get active(): ActiveRevision | undefined {
    return this.#active?.checkout;
  }

  /** Warnings about the rollback. */
  get warnings(): ActiveRevision["warnings"] {
    return this.pins.warningsOf(this.#facts);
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

  /** When the target may change without an event. */
  get retryAtMs(): number | undefined {
    const times = [this.#tipRetryAtMs, this.pins.retryAtMsOf(this.#facts)];
    return times.filter((each) => each !== undefined).toSorted((a, b) => a - b)[0];
  }

  /** Whether the tip is being rendered in the background. Meanwhile only drift is reverted. */
  get isRendering(): boolean {
    return this.target.tip.state === "rendering" && this.target.kind !== "pinned";
  }

  /** Whether an ancestor has fetched a commit that may change this stack, but has not passed it on. */
  get awaitsParentCommit(): boolean {
    return this.#deps.awaitsParentCommit();
  }

  mayBeOutdatedUntilFetch(_revision: string): boolean {
    return this.target.freshness !== "newest";
  }

  /** Whether this commit is the target's, and may still be rolled out. */
  isCurrent(commit: string): boolean {
    const { isCurrent, revision } = this.target;
    return isCurrent && revision?.commit === commit;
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
    if (this.pins.hasRollbackChanged(this.#facts)) return false;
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
      const { newest, pinned } = this.#facts;
      this.#setFacts({
        ...this.#facts,
        newest: newest === active ? loaded : newest,
        ...(pinned && { pinned: { ...pinned, revision: loaded } }),
      });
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
      this.#isPinned || this.target.isRollback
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
    if (mustRecheckKindScopes && !this.#isPinned) await this.#reloadActive();
    await this.#loadNewest();
    const wasPinned = this.#isPinned;
    let facts: Facts = { ...this.pins.readFacts(), newest: this.#newestValid, isNewestTip: false };
    for (let need = this.#choose(facts).need; need !== undefined; need = this.#choose(facts).need) {
      facts = { ...facts, ...(await this.#provide(need, facts, !mustRecheckKindScopes)) };
    }
    if (wasPinned && findPin(facts) === undefined && epoch === this.#epoch) {
      // The pin has ended. Render the tip again, because its Helm revision must be numbered after the
      // pinned one, and its lookups may be stale. If that fails, the pinned revision stays active.
      this.#newestValid = this.#active;
      await this.#loadNewest(true);
      if (this.#newestValid === undefined) await this.#loadLastGood();
    }
    if (epoch !== this.#epoch) return;
    const newest = this.#newestValid;
    const isNewestTip = newest?.commit === this.#tip && !this.isTipRejected;
    facts = { ...facts, newest, isNewestTip, parent: this.#deps.parentPin() };
    this.#setFacts(this.pins.onChosen(facts, activeOf(facts)));
  }

  #choose(facts: Facts): ReturnType<typeof chooseTarget<LoadedRevision>> {
    return chooseTarget({ ...facts, ...this.#readLatestFacts(facts) });
  }

  async #provide(need: TargetNeed, facts: Facts, mayReuse: boolean): Promise<Partial<Facts>> {
    if (need.type === "last-good") {
      await this.#loadLastGood();
      return { newest: this.#newestValid, wasLastGoodRead: true };
    }
    const { pinned } = this.#facts;
    if (need.type === "pinned" && mayReuse && pinned?.revision !== undefined) {
      if (pinned.at.commit === need.at.commit && pinned.at.inputs === need.at.inputs)
        return { pinned };
    }
    return this.pins.provide(need, facts, this.#isNewestFinal);
  }

  #readLatestFacts(facts: Facts): LatestFacts {
    return {
      tip: { commit: this.#tip, state: this.#tipState },
      lastSeenTip: this.#lastSeenTip,
      hasRollbackChanged: this.pins.hasRollbackChanged(facts),
      awaitsParentCommit: this.#deps.awaitsParentCommit(),
      isChartProvisional: this.chart.isProvisional,
    };
  }

  get #tipState(): Tip["state"] {
    if (this.#backgroundRender !== undefined) return "rendering";
    if (this.#deps.errors.has("source")) return "unreadable";
    if (this.#tip === "") return "not-fetched";
    if (this.isTipRejected) return "invalid";
    return this.#newestValid?.commit === this.#tip ? "valid" : "new";
  }

  get #tipRetryAtMs(): number | undefined {
    return this.#rejectedTip?.retryAtMs ?? this.chart.retryAtMs;
  }

  get #active(): LoadedRevision | undefined {
    return activeOf(this.#facts);
  }

  /** Whether the last activation chose a pin. Unlike the target, this ignores a newer rollback request. */
  get #isPinned(): boolean {
    return findPin(this.#facts) !== undefined;
  }

  /** Renders the tip if needed. */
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
  }

  /** Whether the newest valid revision is the tip, with its present declaration and chart version. */
  get #isNewestFinal(): boolean {
    const { commit, inputs } = this.#newestValid ?? {};
    const isChartFinal = !this.chart.isProvisional && !this.#deps.errors.has("chart");
    const isDeclared = this.#setup.config.parent?.invalid === undefined;
    return commit === this.#tip && inputs === this.inputs.current && isChartFinal && isDeclared;
  }

  async #loadLastGood(): Promise<void> {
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
      (this.#isPinned || this.inputs.isActive) &&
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
    const isRetryDue = this.#setup.ports.clock.now() >= (this.#tipRetryAtMs ?? Infinity);
    if (this.isTipRejected && !isRetryDue && !this.#mustRerenderTip) return;
    this.#mustRerenderTip = false;
    const rendered = this.loader.loadTip(commit, inputs);
    const render = { commit, inputs, rendered, epoch: this.#epoch, isSettled: false };
    await requests.run({
      keys: [],
      waitMs:
        this.#active === undefined && this.pins.requestedRollback === undefined
          ? FIRST_RENDER_MS
          : undefined,
      async send() {
        await Promise.allSettled([rendered]);
        render.isSettled = true;
      },
    });
    if (render.isSettled) await this.#finishTipRender(render);
    else if (render.epoch === this.#epoch) this.#backgroundRender = render;
  }

  async #finishTipRender({ commit, rendered, epoch }: TipRender): Promise<void> {
    try {
      if (epoch === this.#epoch) await this.#tryLoad(commit, rendered, true);
    } catch (error) {
      // A cluster read failed. Retry, because this render may have been due to a stale `lookup`.
      this.#mustRerenderTip = true;
      throw error;
    } finally {
      this.#backgroundRender = undefined;
    }
  }

  async #tryLoadApplied(commit: string, inputs: InputOptions): Promise<void> {
    await this.#tryLoad(commit, this.loader.render(commit, inputs), false);
  }

  /** Makes a valid checkout the newest revision. Validation errors are reported for the tip only. */
  async #tryLoad(commit: string, rendered: Promise<LoadResult>, isTip: boolean): Promise<void> {
    const epoch = this.#epoch;
    try {
      const result = await rendered;
      if (epoch !== this.#epoch) return;
      if (result.ok) this.#newestValid = result.value;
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

  #setFacts(facts: Facts): void {
    const [before, active] = [this.#active, activeOf(facts)];
    this.#facts = facts;
    if (active === undefined) this.inputs.deactivate();
    else if (active !== before) this.inputs.activate(active);
  }

  #deactivate(): void {
    const { pinned } = this.#facts;
    this.#setFacts({
      ...this.#facts,
      newest: undefined,
      wasLastGoodRead: true,
      ...(pinned && { pinned: { ...pinned, revision: undefined } }),
    });
    this.#newestValid = undefined;
    this.#rejectedTip = undefined;
    this.#backgroundRender = undefined;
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

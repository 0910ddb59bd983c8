import { contentIdOf } from "../../core/changes/content.ts";
import { leavesItselfAlone } from "../../core/changes/own-changes.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { PrivateValues } from "../../core/edits/proposals/private-values.ts";
import { hasGeneratedFields } from "../../core/manifests/inputs/render-digest.ts";
import type { SecretValues, StackSecrets } from "../../core/manifests/inputs/secret-values.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { haveSameItems, memoize } from "../../core/model/base/memoize.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import { earliest } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import type { CommitWithInputs } from "../../core/state/status/rollout-record.ts";
import type { ActivationFacts, DeclarationsOrigin, LatestFacts } from "../../core/target/facts.ts";
import type { StackHold } from "../../core/target/holds.ts";
import { findHold, findPin } from "../../core/target/holds.ts";
import { activeOf, chooseTarget, type Target } from "../../core/target/target.ts";
import { type ChangeFamily, ChangeTracker } from "../changes/tracker.ts";
import type { UnchangedCommits } from "../changes/unchanged-commits.ts";
import { KeptValueStore } from "../revisions/kept-values.ts";
import { RevisionStore } from "../revisions/store.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Trigger } from "../runtime/trigger.ts";
import { ChartTracker } from "../source/chart-tracker.ts";
import type { CheckOutOptions, checkOut, readManifests } from "../source/checkout.ts";
import type { CompareChildren } from "../source/comparer.ts";
import { Comparer } from "../source/comparer.ts";
import { openEarlierContent } from "../source/earlier-content.ts";
import { EarlierManifests } from "../source/earlier-manifests.ts";
import type { Inputs } from "../source/input-history.ts";
import { type InputOptions, StackInputs } from "../source/inputs.ts";
import { LoginRetention } from "../source/login-retention.ts";
import { ReleaseRenderer } from "../source/release-renderer.ts";
import type { LoadedRevision } from "../source/revision.ts";
import { RevisionLoader } from "../source/revision-loader.ts";
import { RevisionRestorer } from "../source/revision-restorer.ts";
import { StackRenderer, toRenderable } from "../source/stack-renderer.ts";
import { type TipDeps, TipTracker } from "../source/tip-tracker.ts";
import type { FamilyLink, HoldContext } from "./holds/context.ts";
import { StackHolds } from "./holds/list.ts";
import { RevisionKeeper } from "./revision-keeper.ts";

/** How a stack's source is connected to its parent and its children. */
export interface SourceLink extends FamilyLink, Pick<TipDeps, "findTip" | "onTipMoved"> {
  readonly compareChildren: CompareChildren;
  readonly awaitsParentCommit: () => boolean;
  /** Called when the stack has stored what its parent's rollback means for it. */
  readonly onParentFollowed: () => void;
  /** Called after each activation, before the next one begins. */
  readonly onActivated: () => Promise<void>;
}

/** How long to wait before retrying a pinned revision that failed to load. */
const LOAD_RETRY_MS = 10_000;

interface Deps extends Pick<HoldContext, "registry" | "state" | "unchanged">, TipDeps, SourceLink {
  readonly changeFamily: ChangeFamily;
  readonly secrets: StackSecrets;
  readonly checkOut: typeof checkOut;
  readonly readManifests: typeof readManifests;
}

export type ActiveRevision = LoadedRevision["checkout"];

type Facts = ActivationFacts<LoadedRevision>;

/** Gathers the facts for `chooseTarget`, and activates the revision that it chooses. */
export class SourceTracker {
  readonly inputs: StackInputs;
  readonly chart: ChartTracker;
  readonly changes: ChangeTracker;
  readonly holds: StackHolds;
  readonly comparer: Comparer;
  readonly unchanged: UnchangedCommits;
  readonly loader: RevisionLoader;
  readonly earlierManifests: EarlierManifests;
  readonly readManifests: (
    commit: string,
    inputs: InputOptions & Pick<CheckOutOptions, "onChart">,
  ) => ReturnType<typeof readManifests>;
  readonly keptValues: KeptValueStore;
  readonly store: Pick<RevisionStore<Inputs>, "isEnabled" | "readLast">;
  /** Fired when the repository may have a new commit. */
  readonly fetchTrigger = new Trigger();
  /** See `findRenewalTime`. */
  renewsSinceMs: number | undefined;
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #tip: TipTracker;
  readonly #renderer: ReleaseRenderer;
  readonly #keeper: RevisionKeeper;
  readonly #logins: LoginRetention;
  readonly #collectPrivateValues = memoize(
    (manifests: DesiredState["manifests"], secrets: SecretValues, { variables }: InputOptions) => {
      const values = variables?.ok === true ? variables.value?.values : undefined;
      return new PrivateValues(manifests, secrets, Object.values(values ?? {}));
    },
  );
  readonly #hasGeneratedFields = memoize((manifests: DesiredState["manifests"]) =>
    manifests.some(hasGeneratedFields),
  );
  #reviewedTip: ActiveRevision | undefined;
  /** The facts of the last activation. */
  #facts: Facts;
  #isActivated = false;
  #loadFailure: { readonly at: CommitWithInputs; readonly untilMs: number } | undefined;
  #lastChoice:
    | { readonly key: readonly unknown[]; readonly target: Target<LoadedRevision> }
    | undefined;
  #activation = Promise.resolve();

  constructor(setup: StackSetup, deps: Deps) {
    const { state } = deps;
    const options = (): CheckOutOptions => this.renderOptions;
    const store = new RevisionStore<Inputs>(setup);
    const inputs = new StackInputs(setup, {
      onChange: () => deps.queue.requestPass(),
      sharedSecrets: deps.secrets,
      currentState: () => state.current?.content,
    });
    const base = {
      inputs,
      store,
      readManifests: async (commit: string, given: InputOptions) =>
        deps.readManifests(commit, { ...options(), ...given }),
    };
    const renderer = new ReleaseRenderer(setup, {
      ...base,
      readState: async () => (await state.read()).content,
      // Ignore an invalid declaration here, so that the recorded revision is still enforced. Only the
      // tip is rejected for it.
      checkOut: async (commit, given) =>
        deps.checkOut(commit, { ...options(), ...given, declarationProblems: undefined }),
    });
    const restorer = new RevisionRestorer(setup, { ...base, renderer, options });
    const loader = new RevisionLoader(setup, { ...deps, inputs, renderer, restorer });
    this.#setup = setup;
    this.#deps = deps;
    this.#renderer = renderer;
    this.inputs = inputs;
    this.loader = loader;
    this.store = store;
    this.readManifests = base.readManifests;
    this.keptValues = new KeptValueStore(async () => store.readValues());
    this.earlierManifests = new EarlierManifests(setup, { ...base, state });
    this.#logins = new LoginRetention(setup, { ...deps, inputs });
    this.chart = new ChartTracker(setup, deps);
    this.changes = new ChangeTracker(setup, {
      ...openEarlierContent(setup, { inputs, loader, renderer }),
      state,
      mask: (text) => inputs.secrets.mask(setup.mask.apply(text)),
      family: deps.changeFamily,
    });
    const comparer = new Comparer(setup, { ...deps, inputs, loader, renderer });
    this.comparer = comparer;
    this.unchanged = deps.unchanged;
    this.holds = new StackHolds({ ...deps, comparer, inputs, loader, restorer, setup });
    this.#tip = new TipTracker(setup, { ...deps, inputs, loader, chart: this.chart });
    this.#keeper = new RevisionKeeper(setup, {
      ...base,
      state,
      loader,
      holds: this.holds,
      keptValues: this.keptValues,
      earlierManifests: this.earlierManifests,
    });
    const nothing = { newest: undefined, parent: undefined, holds: [], rollouts: [] };
    this.#facts = { ...nothing, stack: setup.config, isNewestTip: false, windows: "open" };
  }

  /** What the stack should run, as of now. */
  get target(): Target<LoadedRevision> {
    const latest = this.#readLatestFacts();
    const { tip, ...others } = latest;
    const key = [this.#facts, tip.commit, tip.state, ...Object.values(others)];
    if (this.#lastChoice === undefined || !haveSameItems(this.#lastChoice.key, key)) {
      this.#lastChoice = { key, target: chooseTarget({ ...this.#facts, ...latest }) };
    }
    return this.#lastChoice.target;
  }

  /** The newest fetched commit. Empty until the first successful fetch. */
  get tip(): string {
    return this.#tip.commit;
  }

  get fetchedAtMs(): number | undefined {
    return this.#tip.fetchedAtMs;
  }

  /** The checkout of the target's revision. */
  get active(): ActiveRevision | undefined {
    return activeOf(this.#facts)?.checkout;
  }

  get desired(): DesiredState | undefined {
    return this.active?.desired;
  }

  /** The id of the active revision's content, by which an approval or a form names it. */
  get contentKey(): string | undefined {
    const { config, digestManifests, ports, workingSet } = this.#setup;
    return (
      this.active &&
      workingSet.call(contentIdOf, this.active, config, ports.digest, digestManifests)
    );
  }

  /** For a child: the commit of its parent that last changed it. `undefined` until its tip has been examined. */
  get changedBy(): string | undefined {
    return this.changes.hasExamined(this.tip) ? this.changes.lastChange?.commit : undefined;
  }

  /** The valid checkout of the tip with the current inputs, even while another revision is pinned. */
  get tipRevision(): ActiveRevision | undefined {
    return this.#tip.rendered?.checkout;
  }

  /** The children that the tip declares, as far as it can be read. */
  get tipDeclarations(): ActiveRevision["declarations"] {
    return this.#tip.declarations;
  }

  /** Whether the stack does not run its tip, but the tip changes none of its own objects either. */
  get isTipForChildren(): boolean {
    const { log } = this.changes;
    const { seen } = this.holds.rollback.requested ?? {};
    const isAfterRollback = seen !== undefined && seen.commit !== this.tip && !seen.isHeld;
    const isKeptBack = this.#tip.state === "valid" ? isAfterRollback : this.problems.length > 0;
    if (!isKeptBack || log === undefined || !this.changes.hasExamined(this.tip)) return false;
    return leavesItselfAlone(log, this.#setup.config.name);
  }

  /** The values in the active revision that must not be published. */
  get privateValues(): PrivateValues {
    const { secrets, activeOptions } = this.inputs;
    return this.#collectPrivateValues(this.desired?.manifests ?? [], secrets, activeOptions);
  }

  /** Why the tip is invalid. */
  get problems(): readonly Problem[] {
    return this.#tip.problems;
  }

  /** Warnings about the holds and the stored revisions. */
  get warnings(): ActiveRevision["warnings"] {
    return [...this.holds.list.flatMap(({ warnings = [] }) => warnings), ...this.#keeper.warnings];
  }

  /** The commits that were rolled out from another `source.path`, and that a rollback can still reach. */
  get movedCommits(): readonly string[] {
    return this.#keeper.movedCommits;
  }

  /** When the target may change without an event. */
  get retryAtMs(): number | undefined {
    return earliest([this.#tip.retryAtMs, this.holds.retryAtMs]);
  }

  /**
   * Whether only a render can notice a change: a chart's `lookup` reads objects outside the release, or the
   * tip may be invalid because of an unpinned input that no valid revision has.
   */
  get rendersOnSchedule(): boolean {
    return this.#renderer.readsForeignObjects || (this.#allowsUnpinned && this.problems.length > 0);
  }

  /** Whether `recheckApis` has anything to do. No watch shows the CRDs that others install. */
  get dependsOnCrds(): boolean {
    return this.inputs.dependsOnCrds(this.#apiUses);
  }

  /** Requests a pass if an API that the stack's charts ask for has come or gone. @throws {ClusterError} */
  async recheckApis(): Promise<void> {
    if (this.dependsOnCrds && (await this.inputs.haveCapabilitiesChanged(this.#apiUses))) {
      this.#deps.queue.requestPass();
    }
  }

  /** A tip that does not render may lack any API. */
  get #apiUses(): ActiveRevision["apiUses"] {
    return this.problems.length > 0 ? undefined : this.#tip.newest?.checkout.apiUses;
  }

  /** Whether the tip is valid, declares no children, and needs no program or download. */
  get isCheapToRender(): boolean {
    const { rendered } = this.#tip;
    const { children = [], toolObjects = [] } = rendered?.checkout.declarations ?? {};
    if (rendered === undefined || children.length + toolObjects.length > 0) return false;
    return !this.chart.isFollowing && this.renderOptions.cache.renders.isEmpty;
  }

  get renderOptions(): CheckOutOptions {
    return this.#setup.renderSet.call(openRenderOptions, this.#setup, this.#setup.logins.retained);
  }

  /** Whether this commit is the target's, and may still be rolled out. */
  isCurrent(commit: string): boolean {
    const { isCurrent, revision } = this.target;
    return isCurrent && revision?.commit === commit;
  }

  /** Whether this commit is the target's, and nothing newer may be waiting. */
  isNewest(commit: string): boolean {
    return this.isCurrent(commit) && this.target.freshness === "newest";
  }

  /**
   * Validates the commits again after the configured stacks have changed. Manifests must not use the names
   * of any stack's state objects, so an added stack can make the active revision invalid, and a removed
   * stack can make a rejected tip valid.
   */
  recheckReservedNames(wasStackRemoved: boolean): void {
    if (this.#setup.policy.checkManifests(this.desired?.manifests ?? [], "applied").length > 0) {
      this.#deactivate();
      // An activation that is under way may bring the revision back.
      this.#activation = this.#activation.catch(() => undefined).then(() => this.#deactivate());
      this.#deps.queue.requestPass();
    } else if (wasStackRemoved && this.#tip.retryRejected()) this.#deps.queue.requestPass();
  }

  /** Fetches the tip. An error leaves the active revision in place. @returns whether the tip moved. */
  async fetch(): Promise<boolean> {
    this.recheckLookups();
    return this.#tip.fetch();
  }

  recheckLookups(): void {
    if (this.rendersOnSchedule) this.#tip.requestRender();
  }

  /** Records a tip that the parent has fetched. @returns whether it has moved. */
  observeTip(commit: string): boolean {
    return this.#tip.observe(commit);
  }

  /** Chooses the target again, and activates its revision. Calls are serialized. */
  async activate(): Promise<void> {
    this.#activation = this.#activation
      .catch(() => undefined)
      .then(async () => this.#activate())
      .then(async () => this.holds.declarations.review(this.target, () => this.holds.allowsWrites))
      .then(this.#deps.onActivated);
    await this.#activation;
  }

  /** Reads what a plan needs to keep generated values. @throws {ClusterError} */
  async readGeneratedState(): Promise<void> {
    const { state } = this.#deps;
    await this.keptValues.load();
    const { renewsSinceMs: stored, revision } = (await state.read()).content;
    if (stored !== undefined || !this.#hasGeneratedFields(this.desired?.manifests ?? [])) {
      this.renewsSinceMs = Number(stored) || undefined;
      return;
    }
    this.renewsSinceMs ??= this.#setup.ports.clock.now();
    const fields = { renewsSinceMs: String(this.renewsSinceMs) };
    // A new stack needs the time only once it has a revision, which is stored before its first write.
    if (revision === "") state.addToNextWrite(fields);
    else await state.write(() => fields);
  }

  /** Stores the plan's revision, and drops those that are no longer needed. @throws {ClusterError} */
  async storeRevision(plan: Plan, isUrgent = false): Promise<void> {
    // A stack that is off runs nothing, and `lockstep release` may be deleting its revisions.
    const isOff = this.#setup.config.mode === "off";
    if (isOff && plan.objects.every(({ mode }) => mode.mode === "off")) return;
    const active = activeOf(this.#facts);
    const { state } = this.#deps;
    if (active?.commit === plan.revision && state.isWritable && !state.isProvisional()) {
      await this.#keeper.keep(active, plan, isUrgent);
    }
  }

  /**
   * Follows the parent's rollback, and ends a rollback if the tip has changed the stack since it began.
   * @returns whether `activate` must be called again, because a rollback has begun or ended, or its end waits
   * for a window.
   * @throws {ClusterError}
   */
  async reviewRollback(): Promise<boolean> {
    const { rollback, window } = this.holds;
    if (rollback.hasChangedSince(this.#facts)) return false;
    if (await rollback.ofParent.update(this.#tip)) {
      this.#deps.onParentFollowed();
      await this.activate();
      await this.reviewRollback();
      return true;
    }
    const isTipReliable = this.#isChartFinal && !this.#deps.errors.has("source");
    const rendered = isTipReliable ? this.#tip.rendered : undefined;
    const { tipRevision } = this;
    const hasChanged = await rollback.endIfSuperseded(this.tip, rendered, async () =>
      window.wouldHold(rendered),
    );
    this.#reviewedTip = tipRevision;
    return hasChanged;
  }

  /** Whether a pass has found out if the tip ends a rollback. */
  get hasReviewedTip(): boolean {
    return this.tipRevision !== undefined && this.tipRevision === this.#reviewedTip;
  }

  /**
   * Checks the Helm release of the active revision against the cluster.
   *
   * @returns false if the snapshot's revision must not be applied, and another must be activated.
   */
  async confirmRelease(snapshot: Snapshot): Promise<boolean> {
    const { release, storedRelease } = this.inputs;
    const active = activeOf(this.#facts);
    if (release === undefined || active === undefined) return true;
    if (snapshot.desired !== active.checkout.desired) return false;
    const verdict = (await this.#renderer.followTakeOver(release, snapshot))
      ? "wrong-revision"
      : this.#renderer.review(release, storedRelease, snapshot);
    if (verdict === "wrong-revision") {
      this.#deactivate();
      return false;
    }
    if (verdict === "release-missing" && this.#tip.retryRejected()) return false;
    const edited = await this.loader.withLiveEdits(active, snapshot);
    if (edited === undefined) return true;
    if (activeOf(this.#facts) === active) {
      if (this.#tip.newest === active) this.#tip.newest = edited;
      this.#setFacts({ ...this.#facts, ...(this.#pin ? { pinned: edited } : { newest: edited }) });
    }
    return false;
  }

  /** See `RepositoryCheck.verified`. */
  get verifiedRepository(): string | undefined {
    return this.#tip.repository.verified;
  }

  /** See `TipTracker.checkHistory`. */
  async checkHistory(recordedCommit: string): Promise<boolean> {
    const { isRollback, revision } = this.target;
    const isEarlier = isRollback || this.#pin !== undefined;
    return this.#tip.checkHistory(recordedCommit, isEarlier ? undefined : (revision?.commit ?? ""));
  }

  async #activate(): Promise<void> {
    const { inputs, loader } = this;
    const tip = this.#tip;
    await this.#logins.review();
    await this.#refreshInputs();
    // Read the state first, so that a stored rollback is known before the parent passes a commit on to its
    // children.
    if (declaresChildren(this.#setup.config)) await this.#deps.state.read();
    const [active, wasPinned] = [activeOf(this.#facts), this.#pin !== undefined];
    const mustRecheckScopes = active !== undefined && (await loader.hasGuessedScopes(active));
    if (mustRecheckScopes && !wasPinned) await tip.renderAgain(active);
    await tip.load({
      isForced: !wasPinned && !inputs.isActive,
      isIdle: active === undefined && this.holds.rollback.requested === undefined,
    });
    // A render may have found other unpinned inputs. They must become the current ones.
    if (this.#allowsUnpinned && tip.rendered === undefined && (await this.#refreshInputs())) {
      await tip.load({ isForced: false, isIdle: false });
    }
    await this.changes.update(tip.commit, tip.result);
    let facts = await this.#gatherFacts(!mustRecheckScopes);
    if (wasPinned && findPin(facts.holds) === undefined) {
      facts = await this.#leavePin(facts, !mustRecheckScopes);
    }
    const { newest, isNewestTip } = tip;
    await this.holds.upgrade.review(
      this.#isFinal(newest) ? newest : undefined,
      findPin(facts.holds),
    );
    facts = { ...facts, newest, isNewestTip, parent: this.#deps.parentPin() };
    this.#isActivated = true;
    this.#setFacts({ ...facts, origin: findOrigin(facts, this.#setup.config) });
  }

  /** @returns whether an input has changed. */
  async #refreshInputs(): Promise<boolean> {
    const { inputs } = this;
    const rendered = this.#tip.newest?.inputs.helm;
    const helm = await this.chart.chooseVersion(async () => inputs.readAppliedHelm(), rendered);
    const hasChanged = await inputs.refresh(this.#tip.commit, helm);
    if (hasChanged) this.#tip.retryRejected();
    return hasChanged;
  }

  get #allowsUnpinned(): boolean {
    return this.#setup.config.remotes.allowUnpinned === true;
  }

  /**
   * Renders the tip again, because its Helm revision must be numbered after the pinned one, and its
   * lookups may be stale. If that fails, the pinned revision stays active.
   */
  async #leavePin(facts: Facts, mayReuse: boolean): Promise<Facts> {
    const tip = this.#tip;
    tip.newest = activeOf(this.#facts);
    await tip.load({ isForced: true, isIdle: tip.newest === undefined });
    if (tip.newest === undefined) await tip.loadLastGood();
    await this.changes.update(tip.commit, tip.result);
    // The tip may have moved meanwhile, and the windows have not judged that commit.
    const hasMoved = tip.isNewestTip && tip.commit !== facts.newest?.commit;
    return hasMoved ? this.#gatherFacts(mayReuse) : facts;
  }

  async #gatherFacts(mayReuse: boolean): Promise<Facts> {
    const { parentPin, state } = this.#deps;
    const known = {
      stack: this.#setup.config,
      rollouts: state.rollouts,
      childRollouts: state.current?.content.childRollouts,
      parent: parentPin(),
    };
    const reviewed = await this.holds.review(async (isRolledBack) => {
      if (this.#tip.newest === undefined && !isRolledBack) await this.#tip.loadLastGood();
      return this.#tip.newest;
    });
    const pinned = await this.#loadPinned(findPin(reviewed.holds), mayReuse);
    return { ...known, ...reviewed, pinned, isNewestTip: false };
  }

  get #pin(): StackHold | undefined {
    return findPin(this.#facts.holds);
  }

  /** On failure, sets the stack's error and returns `undefined`. */
  async #loadPinned(
    pin: StackHold | undefined,
    mayReuse: boolean,
  ): Promise<LoadedRevision | undefined> {
    const { errors } = this.#deps;
    const { config, ports } = this.#setup;
    const { at, cause } = pin ?? {};
    const failure = this.#loadFailure;
    if (failure && isSameRevision(failure.at, at) && ports.clock.now() < failure.untilMs) {
      return undefined;
    }
    this.#loadFailure = undefined;
    try {
      const known = mayReuse && isSameRevision(this.#pin?.at, at) ? this.#facts.pinned : undefined;
      const revision = at && (known ?? (await this.loader.load(at, cause === "rollback")));
      errors.clear("pin");
      return revision;
    } catch (error) {
      if (!(error instanceof SourceError) || at === undefined) throw error;
      this.#loadFailure = { at, untilMs: ports.clock.now() + LOAD_RETRY_MS };
      const commit = shortCommit(at.commit);
      const message =
        cause === "rollback"
          ? `cannot roll back to ${commit}, so nothing is applied: ${error.message}. Choose another commit, or run: lockstep resume ${config.name}`
          : `cannot stay at ${commit}, so nothing is applied until a window opens: ${error.message}`;
      errors.set("pin", { code: error.code, message });
      return undefined;
    }
  }

  /** Whether the revision is the tip, with inputs that are known for certain. */
  #isFinal(revision: LoadedRevision | undefined): boolean {
    return (
      revision?.commit === this.tip &&
      revision.inputs === this.inputs.current &&
      this.#isChartFinal &&
      this.#setup.config.parent?.invalid === undefined
    );
  }

  #readLatestFacts(): LatestFacts {
    const { commit, state } = this.#tip;
    const isHeldByParent = this.#deps.errors.get("source")?.code === "held-by-parent";
    return {
      tip: { commit, state, ...(isHeldByParent && { isHeldByParent }) },
      isActivated: this.#isActivated,
      hasRollbackChanged: this.holds.rollback.hasChangedSince(this.#facts),
      awaitsParentCommit: this.#deps.awaitsParentCommit(),
      isChartProvisional: this.chart.isProvisional,
    };
  }

  /** Until the chart's repository has answered, a version range resolves to the version that runs. */
  get #isChartFinal(): boolean {
    return !this.chart.isProvisional && !this.#deps.errors.has("chart");
  }

  #setFacts(facts: Facts): void {
    const [before, active] = [activeOf(this.#facts), activeOf(facts)];
    this.#facts = facts;
    if (active === undefined) this.inputs.deactivate();
    else if (active !== before) this.inputs.activate(active);
  }

  #deactivate(): void {
    this.#tip.forgetRevisions();
    this.#setFacts({ ...this.#facts, newest: undefined, pinned: undefined });
  }
}

function isSameRevision(a: CommitWithInputs | undefined, b: CommitWithInputs | undefined): boolean {
  return a?.commit === b?.commit && a?.inputs === b?.inputs;
}

/** What the children's declarations were rendered from. Those of a stack that is rolled back get the newest. */
function findOrigin(facts: Facts, config: StackConfig): DeclarationsOrigin | undefined {
  const revision = (findHold(facts.holds, "rollback") && facts.newest) ?? activeOf(facts);
  if (revision === undefined || !declaresChildren(config)) return undefined;
  const { helm, kustomize, commonMetadata, substitute, children, parent } = config;
  const { chart, unpinned = [] } = revision.inputs.helm;
  // A child's settings are left out, because the origins of its ancestors determine them.
  const settings = parent ? [] : [helm, kustomize, commonMetadata, substitute, children];
  return {
    declared: [revision.commit, chart, ...settings, ...unpinned],
    inputs: revision.inputsId,
  };
}

/** @param _retained When it changes, the renderers do, and what they have cached is dropped. */
function openRenderOptions(setup: StackSetup, _retained: unknown): CheckOutOptions {
  return new StackRenderer(toRenderable(setup), { kind: "live" }).options;
}

import type { SourceConfig, StackConfig } from "../../core/config/agent-config.ts";
import { followsBranch } from "../../core/config/git/ref.ts";
import { PrivateValues } from "../../core/drift/proposals/private-values.ts";
import type { SecretValues, StackSecrets } from "../../core/manifests/inputs/secret-values.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { DesiredState, Snapshot } from "../../core/plan/model/snapshot.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { Trigger } from "../runtime/trigger.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { StateStore } from "../state/store.ts";
import { ChartTracker } from "./chart-tracker.ts";
import {
  buildCheckOutOptions,
  type CheckOutOptions,
  type Checkout,
  type checkOut,
  type readManifests,
} from "./checkout.ts";
import { type EarlierManifests, readEarlierManifests } from "./earlier-manifests.ts";
import { findFallbackInputs } from "./fallback.ts";
import { type InputOptions, StackInputs } from "./inputs.ts";
import { ReleaseRenderer, type Rendered } from "./release-renderer.ts";
import { openSourceCache } from "./render/source-cache.ts";

/**
 * How long the first render may take before the last good revision is rendered beside it. It is
 * longer than for later renders, so that a large stack is not rendered twice at each start.
 */
const FIRST_RENDER_MS = 10_000;

interface Parts {
  readonly requests: Pick<SlowRequests, "run" | "isEnabled">;
  readonly state: Pick<StateStore, "read">;
  readonly errors: StackErrors;
  readonly queue: WorkQueue;
  readonly secrets: StackSecrets;
  readonly checkOut: typeof checkOut;
  readonly readManifests: typeof readManifests;
  readonly findTip: SourcePort["findTip"];
  /** Called after each activation, before the next one begins. */
  readonly onActivated: () => Promise<void>;
}

export interface ActiveRevision extends Checkout {
  /** The commit message, which may confirm deletes above the prune limit. */
  readonly message: string;
}

interface RejectedTip {
  readonly commit: string;
  readonly problems: readonly Problem[];
  /** Set if the errors may go away without a new commit. */
  readonly retryAtMs: number | undefined;
}

/** A checkout of the tip that has not been activated yet. */
interface TipRender {
  readonly commit: string;
  readonly inputs: InputOptions;
  readonly rendered: Promise<Rendered>;
  readonly epoch: number;
  readonly isSettled: boolean;
}

/** Tracks the tip of a stack's source and the active revision, which is the last one without errors. */
export class SourceTracker {
  readonly inputs: StackInputs;
  readonly chart: ChartTracker;
  /** Fired when the repository may have a new commit. */
  readonly fetchTrigger = new Trigger();
  readonly #setup: StackSetup;
  readonly #parts: Parts;
  readonly #cache = openSourceCache();
  readonly #collectPrivateValues = memoize(
    (manifests: DesiredState["manifests"], secrets: SecretValues, { variables }: InputOptions) => {
      const values = variables?.ok === true ? variables.value?.values : undefined;
      return new PrivateValues(manifests, secrets, Object.values(values ?? {}));
    },
  );
  readonly #renderer: ReleaseRenderer;
  /** The checkout that passes no longer wait for, because it is slow. */
  #tipRender: TipRender | undefined;
  /** Whether the tip must be checked out again, because a looked-up object may have changed. */
  #areLookupsDue = false;
  #tip = "";
  #fetchedAtMs: number | undefined;
  #active: ActiveRevision | undefined;
  #rejectedTip: RejectedTip | undefined;
  /** The tip whose checkout caused the current source error, such as a registry outage. */
  #unreadableTip: string | undefined;
  /** The last revision that `checkHistory` accepted. */
  #lastComparedRevision = "";
  /**
   * Whether a tip has passed `checkHistory` since this replica became the leader. Until then, the
   * repository may lag behind the cluster.
   */
  #hasCaughtUpWithCluster = false;
  /** The last failure of `checkHistory`. */
  #historyError:
    | { readonly recordedRevision: string; readonly commit: string; readonly error: SourceError }
    | undefined;
  #activation = Promise.resolve();
  /** Counts resets, so that a result from before a reset can be dropped. */
  #epoch = 0;

  constructor(setup: StackSetup, parts: Parts) {
    this.#setup = setup;
    this.#parts = parts;
    this.inputs = new StackInputs(setup, () => parts.queue.requestPass(), parts.secrets);
    this.chart = new ChartTracker(setup, parts);
    this.#renderer = new ReleaseRenderer(setup, {
      inputs: this.inputs,
      readState: async () => (await parts.state.read()).content,
      // `#activate` rejects each tip of an invalid declaration. The recorded revision is still enforced.
      checkOut: async (commit, inputs) =>
        parts.checkOut(commit, { ...this.#optionsOf(inputs), declarationProblems: undefined }),
      readManifests: async (commit, inputs) => parts.readManifests(commit, this.#optionsOf(inputs)),
    });
  }

  /** The newest fetched commit. Empty until the first successful fetch. */
  get tip(): string {
    return this.#tip;
  }

  get active(): ActiveRevision | undefined {
    return this.#active;
  }

  get desired(): DesiredState | undefined {
    return this.#active?.desired;
  }

  /** The values in the active revision that must not be published. */
  get privateValues(): PrivateValues {
    const { secrets, applied } = this.inputs;
    return this.#collectPrivateValues(this.desired?.manifests ?? [], secrets, applied);
  }

  get problems(): readonly Problem[] {
    return this.#rejectedTip?.problems ?? this.chart.problems;
  }

  get isTipRejected(): boolean {
    return (this.#rejectedTip?.commit ?? "") === this.#tip || this.chart.isUnresolved;
  }

  get retryAtMs(): number | undefined {
    return this.#rejectedTip?.retryAtMs ?? this.chart.retryAtMs;
  }

  /** Whether the tip is being rendered in the background. Meanwhile only drift is reverted. */
  get isRendering(): boolean {
    return this.#tipRender !== undefined;
  }

  /** Whether a revision may still be applied. A newer tip supersedes it, unless that tip is invalid or unreadable. */
  isCurrent(revision: string): boolean {
    if (this.desired?.revision !== revision || this.isRendering) return false;
    return (
      ["", revision, this.#rejectedTip?.commit].includes(this.#tip) ||
      this.#parts.errors.has("source") ||
      this.chart.isUnresolved
    );
  }

  /**
   * Forgets the tip and the active revision. A new leader's commit may be older than what its
   * predecessor applied.
   */
  reset(): void {
    this.#epoch += 1;
    this.#tip = "";
    this.#lastComparedRevision = "";
    this.#hasCaughtUpWithCluster = false;
    this.#deactivate();
    this.#renderer.reset();
    this.chart.reset();
    this.fetchTrigger.fire();
  }

  /**
   * Validates the commits again if a change of the configured stacks calls for it. The names of a
   * stack's state are reserved for as long as it is configured.
   */
  recheckReservedNames(hasLostStack: boolean): void {
    if (this.#setup.policy.checkManifests(this.desired?.manifests ?? []).length > 0) this.reset();
    else if (hasLostStack && this.#rejectedTip !== undefined) {
      this.#rejectedTip = { ...this.#rejectedTip, commit: "", retryAtMs: undefined };
      this.#parts.queue.requestPass();
    }
  }

  /**
   * Fetches the tip. An error leaves the active revision in place. @returns whether the tip moved.
   */
  async fetch(): Promise<boolean> {
    const epoch = this.#epoch;
    this.recheckLookups();
    try {
      const tip = await this.#parts.findTip();
      return epoch === this.#epoch && this.observeTip(tip);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#parts.errors.set("source", error);
      return false;
    }
  }

  get hasLookups(): boolean {
    return this.#renderer.readsForeignObjects;
  }

  /** Requests a render if the charts look up objects that others may have changed. */
  recheckLookups(): void {
    if (!this.hasLookups) return;
    this.#areLookupsDue = true;
    this.#parts.queue.requestPass();
  }

  get fetchedAtMs(): number | undefined {
    return this.#fetchedAtMs;
  }

  observeTip(commit: string): boolean {
    if (commit !== this.#unreadableTip) {
      if (commit !== this.#historyError?.commit) this.#clearError();
      this.#fetchedAtMs = this.#setup.ports.clock.now();
    }
    if (commit === this.#tip) return false;
    const { config, ports } = this.#setup;
    // Thousands of children may start at one commit.
    const level = config.parent !== undefined && this.#tip === "" ? "debug" : "info";
    ports.log[level]("the source points to a new commit", { stack: config.name, commit });
    this.#tip = commit;
    this.#parts.queue.requestPass();
    return true;
  }

  /**
   * Activates the tip if it is valid. Without an active revision, it falls back to the one that the
   * cluster records. Calls are serialized, because other stacks call it too.
   */
  async activate(): Promise<void> {
    this.#activation = this.#activation
      .catch(() => undefined)
      .then(async () => this.#activate())
      .then(this.#parts.onActivated);
    await this.#activation;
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
    if (snapshot.desired !== active.desired) return false;
    const verdict = this.#renderer.review(release, storedRelease, snapshot);
    if (verdict === "wrong") {
      this.#deactivate();
      return false;
    }
    if (verdict === "missing" && this.#rejectedTip !== undefined) {
      this.#rejectedTip = undefined;
      return false;
    }
    const inputs = await this.inputs.readLastGood();
    const edited = await this.#renderer
      .followEdits(release, inputs, snapshot)
      .catch((error: unknown) => {
        if (!(error instanceof SourceError)) throw error;
        throw new ClusterError("unreachable", error.message);
      });
    if (edited?.result.ok !== true) return true;
    if (this.#active === active) {
      this.#active = { ...active, ...edited.result.value };
      this.inputs.activate(edited.result.value.desired, inputs, edited.release);
    }
    return false;
  }

  /**
   * Compares the active revision with the one that the cluster records, and warns if history was rewritten.
   *
   * @returns false while a new leader has a commit that may be older than the recorded one.
   */
  async checkHistory(recordedRevision: string): Promise<boolean> {
    const commit = this.desired?.revision ?? "";
    if (commit !== this.#lastComparedRevision) {
      const epoch = this.#epoch;
      const error = await this.#compareWithRecorded(recordedRevision, commit);
      if (epoch !== this.#epoch) return false;
      if (error !== undefined) {
        this.#historyError = { recordedRevision, commit, error };
        this.#parts.errors.set("source", error);
        return false;
      }
      this.#lastComparedRevision = commit;
    }
    if (this.#historyError !== undefined && this.#unreadableTip === undefined) this.#clearError();
    if (commit === this.#tip) this.#hasCaughtUpWithCluster = true;
    return true;
  }

  /**
   * The manifests that were applied at a commit. `wantedDigests` maps each object to its digest, if
   * it has one.
   */
  async readEarlierManifests(
    commit: string,
    wantedDigests: ReadonlyMap<ObjectKey, string | undefined>,
  ): Promise<EarlierManifests> {
    return readEarlierManifests(commit, wantedDigests, {
      setup: this.#setup,
      inputs: this.inputs,
      readManifests: async (inputs) => this.#parts.readManifests(commit, this.#optionsOf(inputs)),
    });
  }

  /**
   * Compares a commit with the recorded revision. @returns an error if the commit must not be
   * applied.
   */
  async #compareWithRecorded(
    recordedRevision: string,
    commit: string,
  ): Promise<SourceError | undefined> {
    if (recordedRevision === "" || recordedRevision === commit) return undefined;
    if (leavesHistoryToParent(this.#setup.config)) return undefined;
    const lastError = this.#historyError;
    // Searching for a missing commit is too costly to repeat in each pass.
    if (
      lastError?.error.code === "behind-cluster" &&
      lastError.recordedRevision === recordedRevision &&
      lastError.commit === commit
    ) {
      return lastError.error;
    }
    try {
      return await this.#checkRewrite(recordedRevision, commit);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      // The recorded commit may have been signed with a key that has since been removed.
      const mayLag =
        this.#setup.config.source.mirror === true && error.code !== "unverified-commit";
      if (this.#hasCaughtUpWithCluster || (error.retry !== "after-wait" && !mayLag)) {
        return undefined;
      }
      return new SourceError(
        error.code,
        `nothing is applied until commit ${shortCommit(recordedRevision)}, which the cluster records, can be read: ${error.message}`,
      );
    }
  }

  /**
   * Warns if history was rewritten, or returns an error if a mirror may be lagging. @throws
   * {SourceError} if the recorded revision cannot be read.
   */
  async #checkRewrite(recordedRevision: string, commit: string): Promise<SourceError | undefined> {
    const { config, ports } = this.#setup;
    // Tags and pinned commits need not descend from one another.
    const isBranch = followsBranch(config.source);
    if (!isBranch && this.#hasCaughtUpWithCluster) return undefined;
    const rewrite = await findRewrite(ports.source, recordedRevision, commit);
    if (rewrite === undefined) return undefined;
    if (!this.#hasCaughtUpWithCluster && mayBeLag(rewrite, config.source)) {
      return new SourceError(
        "behind-cluster",
        `nothing is applied: commit ${shortCommit(commit)} may be older than ${shortCommit(recordedRevision)}, which the cluster records. Waiting for the mirror to catch up. After a force-push or a change of source, run: lockstep sync --stack ${config.name} --confirm-reset ${shortCommit(commit)}`,
      );
    }
    if (!isBranch) return undefined;
    ports.log.warn(
      `commit ${shortCommit(commit)} is not a descendant of the previous revision ${shortCommit(recordedRevision)}: ${REWRITES[rewrite]}`,
      { stack: config.name, commit, before: recordedRevision },
    );
    return undefined;
  }

  async #activate(): Promise<void> {
    const { inputs } = this;
    const helm = await this.chart.pin(async () => inputs.readAppliedChart());
    const hasNewInputs = await inputs.refresh(this.#tip, helm);
    if (hasNewInputs && this.#rejectedTip !== undefined) {
      this.#rejectedTip = { ...this.#rejectedTip, commit: "", retryAtMs: undefined };
    }
    if (await this.#isUnknownKindServed()) await this.#reactivate();
    const { problems, isWaiting } = this.#setup.config.parent?.invalid ?? {};
    if (problems === undefined && this.#isTipActive()) {
      // The branch may have been reset from a rejected commit.
      this.#rejectedTip = undefined;
      this.#tipRender = undefined;
      return;
    }
    if (this.#tip !== "" && !this.chart.isUnresolved && !isWaiting) {
      if (problems === undefined) await this.#tryActivateTip(this.#tip, inputs.current);
      else this.#rejectedTip = { commit: this.#tip, problems, retryAtMs: undefined };
    }
    if (this.#active === undefined) await this.#tryActivateRecorded();
    if (this.#active === undefined && this.#tipRender !== undefined) {
      // There is no drift to revert meanwhile.
      await this.#finishTipRender(this.#tipRender);
    }
  }

  async #reactivate(): Promise<void> {
    const inputs = await this.inputs.readLastGood();
    if (this.desired !== undefined) await this.#tryActivateApplied(this.desired.revision, inputs);
  }

  /** Whether the active revision is the tip with the current inputs, and need not be checked again. */
  #isTipActive(): boolean {
    const doubtfulCommits = [
      this.#rejectedTip?.commit,
      this.#unreadableTip,
      this.#tipRender?.commit,
    ];
    return (
      this.#tip === this.desired?.revision &&
      this.inputs.areActive &&
      !this.#areLookupsDue &&
      !doubtfulCommits.includes(this.#tip)
    );
  }

  async #tryActivateRecorded(): Promise<void> {
    const epoch = this.#epoch;
    const { content } = await this.#parts.state.read();
    const inputs = await findFallbackInputs(this.#setup.config, content, this);
    if (inputs !== undefined && epoch === this.#epoch) {
      await this.#tryActivateApplied(content.revision, inputs);
    }
  }

  /** Checks out the tip. If that is slow, it continues in the background, for a later call. */
  async #tryActivateTip(commit: string, inputs: InputOptions): Promise<void> {
    const { requests } = this.#parts;
    const previous = this.#tipRender;
    if (previous?.commit === commit && previous.inputs === inputs) {
      if (previous.isSettled || !requests.isEnabled) await this.#finishTipRender(previous);
      return;
    }
    this.#tipRender = undefined;
    const isRetryDue = this.#setup.ports.clock.now() >= (this.retryAtMs ?? Infinity);
    if (this.isTipRejected && !isRetryDue && !this.#areLookupsDue) return;
    this.#areLookupsDue = false;
    const rendered = this.#renderer.checkOutTip(commit, inputs);
    const render = { commit, inputs, rendered, epoch: this.#epoch, isSettled: false };
    await requests.run({
      keys: [],
      waitMs: this.#active === undefined ? FIRST_RENDER_MS : undefined,
      async send() {
        await Promise.allSettled([rendered]);
        render.isSettled = true;
      },
    });
    if (render.isSettled) await this.#finishTipRender(render);
    else if (render.epoch === this.#epoch) this.#tipRender = render;
  }

  async #finishTipRender({ commit, inputs, rendered, epoch }: TipRender): Promise<void> {
    try {
      if (epoch === this.#epoch) await this.#tryActivate(commit, inputs, rendered, true);
    } catch (error) {
      // A failed read of the cluster leaves the lookups unchecked.
      this.#areLookupsDue = true;
      throw error;
    } finally {
      this.#tipRender = undefined;
    }
  }

  async #tryActivateApplied(commit: string, inputs: InputOptions): Promise<void> {
    await this.#tryActivate(commit, inputs, this.#renderer.checkOutApplied(commit, inputs), false);
  }

  /** Activates a checkout if it is valid. Validation errors are reported for the tip only. */
  async #tryActivate(
    commit: string,
    inputs: InputOptions,
    rendered: Promise<Rendered>,
    isTip: boolean,
  ): Promise<void> {
    const { config, ports } = this.#setup;
    const epoch = this.#epoch;
    try {
      const { result, release } = await rendered;
      // A removed child is at its parent's commit, which its own repository may not have.
      const hasCommit = result.ok && config.parent?.isRemoved !== true;
      const message = hasCommit ? (await ports.source.readCommit(commit)).message : "";
      if (epoch !== this.#epoch) return;
      if (result.ok) {
        this.#active = { ...result.value, message };
        this.inputs.activate(result.value.desired, inputs, release);
      }
      if (!isTip) return;
      this.#rejectedTip = result.ok
        ? undefined
        : { commit, problems: result.problems, retryAtMs: result.retryAtMs };
      if (commit === this.#unreadableTip) this.#clearError();
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      if (isTip) this.#unreadableTip = commit;
      this.#parts.errors.set("source", error);
    }
  }

  #deactivate(): void {
    this.#active = undefined;
    this.#rejectedTip = undefined;
    this.#tipRender = undefined;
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
    const kinds = this.#active?.unknownKinds ?? [];
    const servedKinds = await Promise.all(
      kinds.map(async (kind) => this.#setup.ports.cluster.findKind(kind)),
    );
    return servedKinds.some((each) => each !== undefined);
  }

  #clearError(): void {
    this.#historyError = undefined;
    this.#unreadableTip = undefined;
    if (this.#parts.errors.clear("source")) this.#parts.queue.requestPass();
  }
}

/** The parent warns of a rewrite. Each child would have to fetch its own old commit. */
function leavesHistoryToParent({ parent, source }: StackConfig): boolean {
  return parent?.sharesCommit === true && source.mirror !== true;
}

/** Why a tip does not descend from the revision before it. */
const REWRITES = {
  reset: "the branch was reset to an earlier commit",
  replaced: "the branch's history was rewritten",
  older: "it is not newer, so the branch was reset or its history was rewritten",
  lost: "the previous revision is not in the repository; the history was rewritten or this is a different repository",
};

type Rewrite = keyof typeof REWRITES;

/**
 * Classifies how history was rewritten. Returns `undefined` if nothing suggests a rewrite. @throws
 * {SourceError}
 */
async function findRewrite(
  source: SourcePort,
  recordedRevision: string,
  tip: string,
): Promise<Rewrite | undefined> {
  const relation = await source.relate(recordedRevision, tip).catch((error: unknown) => {
    if (!(error instanceof SourceError)) throw error;
    return "unknown";
  });
  if (relation === "ancestor") return undefined;
  if (relation === "descendant") return "reset";
  try {
    // Fall back to commit dates, because the history has diverged or the clone is too shallow.
    const { committedAtMs: recordedMs = -Infinity } = await source.readCommit(recordedRevision);
    const { committedAtMs: tipMs = Infinity } = await source.readCommit(tip);
    if (tipMs <= recordedMs) return "older";
    return relation === "diverged" ? "replaced" : undefined;
  } catch (error) {
    if (!(error instanceof SourceError) || error.code !== "lost-commit") throw error;
    return "lost";
  }
}

/**
 * Whether the rewrite could be a lagging mirror. A tag or commit in the configuration may go back
 * on purpose.
 */
function mayBeLag(rewrite: Rewrite, { mirror, tag, commit }: SourceConfig): boolean {
  if (mirror !== true || commit !== undefined) return false;
  return tag === undefined ? rewrite !== "replaced" : rewrite === "lost";
}

import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { needsDefaultBranch } from "../../core/children/declarations/default-branch.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { PinForChildren, Tip } from "../../core/target/facts.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { StateStore } from "../state/store.ts";
import type { ChartTracker } from "./chart-tracker.ts";
import { HistoryCheck } from "./history-check.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";
import { RepositoryCheck } from "./repository-check.ts";
import type { LoadedRevision, LoadResult } from "./revision.ts";
import type { RevisionLoader } from "./revision-loader.ts";

/**
 * How long the first render of the tip may take before the last good revision is rendered in
 * parallel. The wait is long, so that a large stack is not rendered twice at each start.
 */
const FIRST_RENDER_MS = 10_000;

export interface TipDeps {
  readonly findTip: SourcePort["findTip"];
  readonly onTipMoved: () => void;
  readonly parentPin: () => PinForChildren | undefined;
  readonly errors: StackErrors;
  readonly requests: Pick<SlowRequests, "run" | "movesToBackground">;
  readonly queue: WorkQueue;
}

interface Parts {
  readonly state: Pick<StateStore, "current" | "read" | "rollouts" | "write">;
  readonly inputs: Pick<StackInputs, "current">;
  readonly chart: ChartTracker;
  readonly loader: RevisionLoader;
}

interface RejectedTip {
  /** Set to "" to force another render of the tip. `problems` are still reported meanwhile. */
  readonly commit: string;
  readonly problems: readonly Problem[];
  /** Set if the errors may go away without a new commit. */
  readonly retryAtMs?: number | undefined;
  readonly declarations?: Declarations | undefined;
  readonly readable?: readonly JsonObject[] | undefined;
}

/** A checkout of the tip that has not been activated yet. */
interface TipRender {
  readonly commit: string;
  readonly inputs: InputOptions;
  readonly rendered: Promise<LoadResult>;
  readonly isSettled: boolean;
}

/** Fetches and renders the tip of a stack's source, and keeps the newest valid revision. */
export class TipTracker {
  /** Empty until the first successful fetch. */
  commit = "";
  fetchedAtMs: number | undefined;
  /** The tip, or else the last good revision. */
  newest: LoadedRevision | undefined;
  readonly repository: RepositoryCheck;
  readonly #setup: StackSetup;
  readonly #deps: TipDeps & Parts;
  readonly #historyCheck: HistoryCheck;
  /** A slow checkout of the tip, which continues while passes run without it. */
  #backgroundRender: TipRender | undefined;
  /** Whether to check out the tip again: a Helm `lookup` may be stale, or a checkout threw. */
  #mustRenderAgain = false;
  #defaultBranch: string | undefined;
  #rejected: RejectedTip | undefined;
  /** The tip whose checkout caused the current source error, such as a registry outage. */
  #unreadableCommit: string | undefined;

  constructor(setup: StackSetup, deps: TipDeps & Parts) {
    this.#setup = setup;
    this.#deps = deps;
    this.#historyCheck = new HistoryCheck(setup, deps.state);
    this.repository = new RepositoryCheck(setup, deps.state);
  }

  get state(): Tip["state"] {
    if (this.#backgroundRender !== undefined) return "rendering";
    if (this.#deps.errors.has("source")) return "unreadable";
    if (this.commit === "") return "not-fetched";
    if (this.#isRejected) return "invalid";
    return this.newest?.commit === this.commit ? "valid" : "new";
  }

  get problems(): readonly Problem[] {
    return this.#rejected?.problems ?? this.#deps.chart.problems;
  }

  get retryAtMs(): number | undefined {
    return this.#rejected?.retryAtMs ?? this.#deps.chart.retryAtMs;
  }

  /** The children that the tip declares, as far as it can be read. */
  get declarations(): Declarations | undefined {
    return this.isNewestTip ? this.newest?.checkout.declarations : this.#rejected?.declarations;
  }

  /** Whether the newest valid revision is of the tip, even if Git has failed since. */
  get isNewestTip(): boolean {
    return this.newest?.commit === this.commit && !this.#isRejected;
  }

  /** The newest valid revision, if it is the tip with the current inputs and need not be checked again. */
  get rendered(): LoadedRevision | undefined {
    const { commit, newest } = this;
    const toRecheck = [
      this.#rejected?.commit,
      this.#unreadableCommit,
      this.#backgroundRender?.commit,
    ];
    const isRendered =
      newest?.commit === commit &&
      newest.inputs === this.#deps.inputs.current &&
      // A child that was held back did not run the commit's files, so a substitute ends with the rollback.
      (!newest.isSubstitute || this.#deps.parentPin()?.rollback !== undefined) &&
      !this.#mustRenderAgain &&
      !toRecheck.includes(commit);
    return isRendered ? newest : undefined;
  }

  /** What the tip renders to, or why it does not. `undefined` while that is not known. */
  get result():
    | LoadedRevision
    | Pick<RejectedTip, "declarations" | "problems" | "readable">
    | undefined {
    const { commit, rendered } = this;
    if (commit === "" || this.#backgroundRender !== undefined) return undefined;
    if (this.#isRejected) return this.#rejected ?? { problems: this.problems };
    const error = commit === this.#unreadableCommit && this.#deps.errors.get("source");
    if (error) return { problems: [{ where: "source", what: error.message, expected: "" }] };
    return rendered?.isSubstitute ? undefined : rendered;
  }

  forgetRevisions(): void {
    this.newest = undefined;
    this.#rejected = undefined;
    this.#backgroundRender = undefined;
  }

  /** Makes the next `load` render a rejected tip again. @returns whether there is one. */
  retryRejected(): boolean {
    this.#rejected &&= { ...this.#rejected, commit: "", retryAtMs: undefined };
    return this.#rejected !== undefined;
  }

  requestRender(): void {
    this.#mustRenderAgain = true;
    this.#deps.queue.requestPass();
  }

  /** An error leaves the newest revision in place. @returns whether the tip moved. */
  async fetch(): Promise<boolean> {
    try {
      const commit = await this.#deps.findTip();
      await this.#recheckDefaultBranch();
      return this.observe(commit);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#deps.errors.set("source", error);
      return false;
    }
  }

  /** Records a fetched tip, and requests a pass if it has moved. @returns whether it has moved. */
  observe(commit: string): boolean {
    const { config, ports } = this.#setup;
    if (commit !== this.#unreadableCommit) {
      if (commit !== this.#historyCheck.failedCommit) this.#clearSourceError();
      this.fetchedAtMs = ports.clock.now();
    }
    if (commit === this.commit) return false;
    // One commit may reach thousands of children. Those that it changes log their own rollout.
    const level = config.parent === undefined ? "info" : "debug";
    ports.log[level]("the source points to a new commit", { stack: config.name, commit });
    this.commit = commit;
    this.#deps.onTipMoved();
    this.#deps.queue.requestPass();
    return true;
  }

  /**
   * Renders the tip if needed. A slow render continues in the background; a later call finishes it.
   * @param options.isIdle Whether the stack has nothing else to enforce meanwhile.
   */
  async load(options: { readonly isForced: boolean; readonly isIdle: boolean }): Promise<void> {
    // `parent.invalid` describes this stack's own declaration. `isWaiting` means that the
    // declaration refers to an object that has not been read yet.
    const { problems, isWaiting } = this.#setup.config.parent?.invalid ?? {};
    if (problems === undefined && !options.isForced && this.rendered !== undefined) {
      // The branch may have been reset from a rejected commit back to this valid one.
      this.#rejected = undefined;
      this.#backgroundRender = undefined;
    } else if (this.commit !== "" && !this.#deps.chart.isUnresolved && !isWaiting) {
      if (problems === undefined) await this.#render(options.isIdle);
      else this.#rejected = { commit: this.commit, problems, retryAtMs: undefined };
    }
  }

  /** Falls back to the revision that the cluster records. */
  async loadLastGood(): Promise<void> {
    await this.#accept(this.#deps.loader.loadLastGood(this.commit));
    // Wait for the tip's render: without a revision there is no drift to revert meanwhile.
    if (this.newest === undefined && this.#backgroundRender !== undefined) {
      await this.#finishRender(this.#backgroundRender);
    }
  }

  /** Makes a new render of an applied revision the newest. */
  async renderAgain({ commit, inputs }: LoadedRevision): Promise<void> {
    await this.#accept(this.#deps.loader.render(commit, inputs, "applied"));
  }

  /**
   * Compares a commit with the one that the cluster records, and warns if history was rewritten.
   * @param commit `undefined` for a pinned revision, which is older on purpose.
   * @returns false if nothing may be applied: a new leader's commit may be older than the recorded one.
   */
  async checkHistory(recordedCommit: string, commit: string | undefined): Promise<boolean> {
    const error =
      commit === undefined
        ? undefined
        : await this.#historyCheck.check(recordedCommit, commit, commit === this.commit);
    if (error !== undefined) {
      this.#deps.errors.set("source", error);
      return false;
    }
    const hasFailed = this.#historyCheck.failedCommit !== undefined;
    if (hasFailed && this.#unreadableCommit === undefined) this.#clearSourceError();
    return true;
  }

  get #isRejected(): boolean {
    return this.#rejected?.commit === this.commit || this.#deps.chart.isUnresolved;
  }

  /** Requests a render if the server's `HEAD` names another branch now, which needs no commit. */
  async #recheckDefaultBranch(): Promise<void> {
    const { config, ports } = this.#setup;
    if (!needsDefaultBranch(config)) return;
    const branch = await ports.source.findDefaultBranch?.();
    if (branch === this.#defaultBranch) return;
    this.#defaultBranch = branch;
    this.requestRender();
  }

  async #render(isIdle: boolean): Promise<void> {
    const { loader, requests } = this.#deps;
    const { commit } = this;
    const inputs = this.#deps.inputs.current;
    const previous = this.#backgroundRender;
    if (previous?.commit === commit && previous.inputs === inputs) {
      if (previous.isSettled || !requests.movesToBackground) await this.#finishRender(previous);
      return;
    }
    this.#backgroundRender = undefined;
    const isRetryDue = this.#setup.ports.clock.now() >= (this.retryAtMs ?? Infinity);
    if (this.#isRejected && !isRetryDue && !this.#mustRenderAgain) return;
    this.#mustRenderAgain = false;
    const { newest, repository } = this;
    const rendered = repository
      .check(commit)
      .then(async () => loader.loadTip(commit, inputs, newest));
    const render = { commit, inputs, rendered, isSettled: false };
    await requests.run({
      keys: [],
      waitMs: isIdle ? FIRST_RENDER_MS : undefined,
      async send() {
        await Promise.allSettled([rendered]);
        render.isSettled = true;
      },
    });
    if (render.isSettled) await this.#finishRender(render);
    else this.#backgroundRender = render;
  }

  async #finishRender({ commit, rendered }: TipRender): Promise<void> {
    try {
      await this.#accept(rendered, commit);
    } catch (error) {
      // A cluster read failed. Retry, because this render may have been due to a stale `lookup`.
      this.#mustRenderAgain = true;
      throw error;
    } finally {
      this.#backgroundRender = undefined;
    }
  }

  /**
   * Makes a valid revision the newest.
   * @param tip Set if the revision is the tip's. Validation errors are reported for the tip only.
   */
  async #accept(loading: Promise<LoadResult | undefined>, tip?: string): Promise<void> {
    try {
      const result = await loading;
      if (result === undefined) return;
      if (result.ok) this.newest = result.value;
      if (tip === undefined) return;
      this.#rejected = result.ok ? undefined : { ...result, commit: tip };
      if (tip === this.#unreadableCommit) this.#clearSourceError();
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#unreadableCommit = tip ?? this.#unreadableCommit;
      this.#deps.errors.set("source", error);
    }
  }

  #clearSourceError(): void {
    this.#historyCheck.clearFailure();
    this.#unreadableCommit = undefined;
    if (this.#deps.errors.clear("source")) this.#deps.queue.requestPass();
  }
}

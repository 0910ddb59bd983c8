import { RenderError } from "../../core/manifests/render/error.ts";
import {
  findVersionToKeep,
  hasFloatingVersion,
  PUBLISHED_CHART_FOLDER,
  splitDigest,
} from "../../core/manifests/render/published-chart.ts";
import type { HelmSettings, PublishedChart } from "../../core/manifests/render/settings.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { invariant } from "../../core/model/base/invariant.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { compareLooseVersions, parseLooseVersion } from "../../core/model/versions/version.ts";
import type { ChartStatus } from "../../core/report/documents/status-document.ts";
import { describeValidationError } from "../../core/report/messages/errors.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { Timer } from "../runtime/timers.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";

/**
 * How long a running agent's first pass waits for the chart repository. Without the wait, a commit could
 * roll out with the old chart version, followed at once by a second upgrade.
 */
const FIRST_CHECK_WAIT_MS = 2_000;

const BACKOFF: Backoff = { firstMs: 5_000, maxMs: 300_000 };

interface Deps {
  readonly errors: Pick<StackErrors, "set" | "clear">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly requests: Pick<SlowRequests, "movesToBackground">;
}

interface FailedCheck {
  readonly error: unknown;
  readonly count: number;
  readonly retryAtMs: number;
}

/**
 * Chooses the version of a stack's published chart (from a Helm, OCI or Git repository). A floating
 * version is checked in the background, so that a repository that hangs delays no pass.
 */
export class ChartTracker {
  readonly #setup: Pick<StackSetup, "config" | "ports" | "renderers">;
  readonly #deps: Deps;
  /** The configured chart, if its version is a range, or a tag or branch that may move. */
  readonly #floatingChart: PublishedChart | undefined;
  /** The result of the last successful check. */
  #newestMatch: string | undefined;
  #failure: FailedCheck | undefined;
  #runningCheck: Promise<void> | undefined;
  #hasAwaitedFirstCheck = false;
  /** What `chooseVersion` last returned, and whether a check had ended by then. */
  #chosen: { readonly helm: HelmSettings; readonly isChecked: boolean };
  #problems: readonly Problem[] = [];

  constructor(setup: Pick<StackSetup, "config" | "ports" | "renderers">, deps: Deps) {
    const { helm } = setup.config;
    this.#setup = setup;
    this.#deps = deps;
    this.#floatingChart = hasFloatingVersion(helm.chart) ? helm.chart : undefined;
    this.#chosen = { helm, isChecked: this.#floatingChart === undefined };
  }

  /** Whether the version is provisional, because the first check has not ended. */
  get isProvisional(): boolean {
    return !this.#chosen.isChecked;
  }

  /** Whether no version is known, so that the stack's new inputs cannot be rendered. */
  get isUnresolved(): boolean {
    return hasFloatingVersion(this.#chosen.helm.chart);
  }

  /** Why no version is known, if the cause is a validation error and not a repository outage. */
  get problems(): readonly Problem[] {
    return this.#problems;
  }

  get retryAtMs(): number | undefined {
    return this.#runningCheck === undefined ? this.#failure?.retryAtMs : undefined;
  }

  /** Looks for the newest match of the range, and requests a pass if the result is new. */
  startVersionCheck(): void {
    const chart = this.#floatingChart;
    if (chart === undefined) return;
    this.#runningCheck ??= this.#check(chart).finally(() => {
      this.#runningCheck = undefined;
    });
  }

  /** Forgets the last check, because another leader may have seen a newer version since. */
  reset(): void {
    this.#newestMatch = undefined;
    this.#failure = undefined;
    this.#hasAwaitedFirstCheck = false;
  }

  /**
   * The stack's Helm settings with an exact chart version: the newest match of the range, but never lower
   * than an applied version that is still in the range. The range is kept if neither is known. The same
   * object is returned until the version changes.
   */
  async chooseVersion(
    readApplied: () => Promise<PublishedChart | undefined>,
  ): Promise<HelmSettings> {
    const { helm } = this.#setup.config;
    const chart = this.#floatingChart;
    if (chart === undefined) return helm;
    await this.#checkIfDue();
    const appliedVersion = findVersionToKeep(chart, await readApplied());
    const newest = this.#newestMatch;
    const wouldDowngrade =
      newest !== undefined &&
      appliedVersion !== undefined &&
      isLowerVersion(newest, appliedVersion);
    const version = (wouldDowngrade ? appliedVersion : (newest ?? appliedVersion)) ?? chart.version;
    const previous = this.#chosen.helm;
    this.#chosen = {
      helm:
        previous.chart?.version === version ? previous : { ...helm, chart: { ...chart, version } },
      isChecked: this.#hasResult,
    };
    this.#reportError(
      this.#failure?.error ??
        (wouldDowngrade ? downgradeError(chart, appliedVersion, newest) : undefined),
    );
    return this.#chosen.helm;
  }

  /** @param active The chart of the active revision. */
  describe(active: PublishedChart | undefined): ChartStatus | undefined {
    const chosen = this.#chosen.helm.chart;
    if (chosen === undefined) return undefined;
    const { repository, name } = chosen;
    const version = active?.repository === repository && active.name === name ? active.version : "";
    return {
      repository,
      name,
      version,
      ...(this.#floatingChart && { range: this.#floatingChart.version }),
      ...(version !== chosen.version && !this.isUnresolved && { pending: chosen.version }),
    };
  }

  get #hasResult(): boolean {
    return this.#newestMatch !== undefined || this.#failure !== undefined;
  }

  /**
   * Starts the first check, or a retry. Only the first check is awaited. A running agent waits for
   * it briefly, and a one-off pass waits until it ends.
   */
  async #checkIfDue(): Promise<void> {
    const { clock } = this.#setup.ports;
    if (!this.#hasResult || clock.now() >= (this.retryAtMs ?? Infinity)) this.startVersionCheck();
    if (this.#hasAwaitedFirstCheck) return;
    this.#hasAwaitedFirstCheck = true;
    const timer = new Timer(clock);
    await new Promise<void>((resolve, reject) => {
      Promise.resolve(this.#runningCheck).then(resolve, reject);
      if (this.#deps.requests.movesToBackground) timer.set(FIRST_CHECK_WAIT_MS, resolve);
    });
    timer.stop();
  }

  async #check(chart: PublishedChart): Promise<void> {
    const { config, ports, renderers } = this.#setup;
    try {
      const renderer = renderers.find((each) => each.resolveVersion !== undefined);
      invariant(renderer?.resolveVersion !== undefined, "a renderer resolves chart versions");
      const version = await renderer.resolveVersion(chart);
      if (version === this.#newestMatch && this.#failure === undefined) return;
      ports.log.info(`the newest match of ${chart.name} ${chart.version} is ${version}`, {
        stack: config.name,
      });
      this.#newestMatch = version;
      this.#failure = undefined;
    } catch (error) {
      const count = (this.#failure?.count ?? 0) + 1;
      const retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: ports.clock.now(), count });
      this.#failure = { error, count, retryAtMs };
    }
    this.#deps.queue.requestPass();
  }

  /** Puts an expected error into the stack's status, and rethrows any other error. */
  #reportError(error: unknown): void {
    const { errors } = this.#deps;
    this.#problems = error instanceof RenderError && this.isUnresolved ? [error.problem] : [];
    if (error === undefined || this.#problems.length > 0) errors.clear("chart");
    else if (error instanceof SourceError) errors.set("chart", error);
    else if (error instanceof RenderError) {
      errors.set("chart", { code: "not-found", message: describeValidationError(error.problem) });
    } else throw error instanceof Error ? error : new Error("the check failed", { cause: error });
  }
}

/** Whether one chart version is lower than another. Digests and commits have no order. */
export function isLowerVersion(version: string, other: string): boolean {
  const [a, b] = [version, other].map((each) => parseLooseVersion(splitDigest(each).tag));
  return a !== undefined && b !== undefined && compareLooseVersions(a, b) < 0;
}

function downgradeError(chart: PublishedChart, applied: string, newest: string): SourceError {
  return new SourceError(
    "not-found",
    `${PUBLISHED_CHART_FOLDER}: ${chart.repository} no longer lists ${chart.name} ${applied}, which is kept; to downgrade to ${newest}, set helm.chart.version so that it excludes ${applied}`,
  );
}

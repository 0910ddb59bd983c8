import { dequal } from "dequal";
import { RenderError } from "../../core/manifests/render/error.ts";
import {
  findVersionToKeep,
  hasFloatingVersion,
  PUBLISHED_CHART_FOLDER,
} from "../../core/manifests/render/published-chart.ts";
import type { HelmSettings, PublishedChart } from "../../core/manifests/render/settings.ts";
import {
  type ResolvedInput,
  shownUrlOf,
  unpinnedKeyOf,
} from "../../core/manifests/render/unpinned.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { invariant } from "../../core/model/base/invariant.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { describeValidationError, type Problem } from "../../core/model/base/problem.ts";
import type { ChartStatus, StackStatus } from "../../core/state/status/status-document.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { renderersOf } from "./stack-renderer.ts";
import { type CheckDeps, VersionCheck } from "./version-check.ts";

interface Deps extends CheckDeps {
  readonly errors: Pick<StackErrors, "set" | "clear">;
}

/**
 * Chooses the version of a stack's published chart (from a Helm, OCI or Git repository), and those of its
 * unpinned inputs.
 */
export class ChartTracker {
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  /** The configured chart, if its version is a range, or a tag or branch that may move. */
  readonly #floating: { readonly chart: PublishedChart; readonly check: VersionCheck } | undefined;
  #unpinnedChecks: ReadonlyMap<string, VersionCheck> = new Map();
  /** A parent reads this for each child in each of its passes. */
  readonly #isFloating = memoize(({ chart }: HelmSettings) => hasFloatingVersion(chart));
  /** What `chooseVersion` last returned, and whether all checks had ended by then. */
  #chosen: { readonly helm: HelmSettings; readonly isChecked: boolean };
  #problems: readonly Problem[] = [];

  constructor(setup: StackSetup, deps: Deps) {
    const { helm } = setup.config;
    this.#setup = setup;
    this.#deps = deps;
    const chart = hasFloatingVersion(helm.chart) ? helm.chart : undefined;
    this.#floating = chart && { chart, check: this.#openChartCheck(chart) };
    this.#chosen = { helm, isChecked: chart === undefined };
  }

  /** Whether there is a version to check on the schedule. */
  get isFollowing(): boolean {
    return this.#checks.length > 0;
  }

  /** Whether the version is provisional, because the first check has not ended. */
  get isProvisional(): boolean {
    return !this.#chosen.isChecked;
  }

  /** Whether no version is known, so that the stack's new inputs cannot be rendered. */
  get isUnresolved(): boolean {
    return this.#isFloating(this.#chosen.helm);
  }

  /** Why no version is known, if the cause is a validation error and not a repository outage. */
  get problems(): readonly Problem[] {
    return this.#problems;
  }

  get retryAtMs(): number | undefined {
    return this.#checks.flatMap((each) => each.retryAtMs ?? []).toSorted((a, b) => a - b)[0];
  }

  startVersionCheck(): void {
    for (const check of this.#checks) check.start();
  }

  /** Resolves when each version has been checked at `sinceMs` or later. */
  async checkSince(sinceMs: number): Promise<void> {
    await Promise.all(this.#checks.map(async (each) => each.runSince(sinceMs)));
  }

  /** Whether a check has found a version that this status of the stack neither runs nor has pending. */
  hasNewerThan({ chart, unpinned = [] }: Pick<StackStatus, "chart" | "unpinned">): boolean {
    const inputs = (this.#chosen.helm.unpinned ?? []).map((input) => ({
      check: this.#unpinnedChecks.get(unpinnedKeyOf(input)),
      reported: unpinned.find(({ repository, name, range = "" }) =>
        dequal([repository, name, range], [shownUrlOf(input), input.name, input.range]),
      ),
    }));
    return [{ check: this.#floating?.check, reported: chart }, ...inputs].some((each) => {
      const known = each.reported?.pending ?? each.reported?.version;
      return known !== undefined && (each.check?.choose(known).version ?? known) !== known;
    });
  }

  /**
   * The stack's Helm settings with exact versions: the newest match of each range, but never lower than an
   * applied version that is still in the range. The chart's range is kept if neither is known. The same
   * object is returned until a version changes.
   * @param rendered The settings of the newest valid revision. Only a render finds unpinned inputs.
   */
  async chooseVersion(
    readApplied: () => Promise<HelmSettings | undefined>,
    rendered: HelmSettings | undefined,
  ): Promise<HelmSettings> {
    const { helm, remotes } = this.#setup.config;
    if (this.#floating === undefined && remotes.allowUnpinned !== true) return helm;
    const { unpinned: known = [] } = remotes.allowUnpinned
      ? (rendered ?? (await readApplied()) ?? {})
      : {};
    const followed = known.map((input) => ({ input, check: this.#checkOf(input) }));
    this.#unpinnedChecks = new Map(
      followed.map(({ input, check }) => [unpinnedKeyOf(input), check]),
    );
    await Promise.all(this.#checks.map(async (each) => each.runIfDue()));
    const { chart = helm.chart, error } = await this.#chooseChart(readApplied);
    const choices = followed.map(({ input, check }) => ({ input, ...check.choose(input.version) }));
    const unpinned = choices.map(({ input, version = input.version }) => ({ ...input, version }));
    const next = { ...helm, chart, ...(unpinned.length > 0 && { unpinned }) };
    const previous = this.#chosen.helm;
    const isSame = dequal([previous.chart, previous.unpinned], [chart, next.unpinned]);
    const isChecked = this.#checks.every((each) => each.hasResult);
    this.#chosen = { helm: isSame ? previous : next, isChecked };
    this.#reportError(error ?? choices.find((each) => each.error)?.error);
    return this.#chosen.helm;
  }

  /** @param active The unpinned inputs of the active revision. */
  describeUnpinned(active: readonly ResolvedInput[] = []): readonly ChartStatus[] {
    const chosen = new Map(this.#chosen.helm.unpinned?.map((each) => [unpinnedKeyOf(each), each]));
    return active.map((input) => {
      const { name, version, range } = input;
      const pending = chosen.get(unpinnedKeyOf(input))?.version ?? version;
      const fields = { ...(range !== "" && { range }), ...(pending !== version && { pending }) };
      return { repository: shownUrlOf(input), name, version, ...fields };
    });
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
      ...(this.#floating && { range: this.#floating.chart.version }),
      ...(version !== chosen.version && !this.isUnresolved && { pending: chosen.version }),
    };
  }

  get #checks(): readonly VersionCheck[] {
    return [this.#floating?.check ?? [], ...this.#unpinnedChecks.values()].flat();
  }

  async #chooseChart(
    readApplied: () => Promise<HelmSettings | undefined>,
  ): Promise<{ readonly chart?: PublishedChart; readonly error?: unknown }> {
    if (this.#floating === undefined) return {};
    const { chart, check } = this.#floating;
    const applied = findVersionToKeep(chart, (await readApplied())?.chart);
    const { version = chart.version, error } = check.choose(applied);
    return { chart: { ...chart, version }, error };
  }

  #openChartCheck(chart: PublishedChart): VersionCheck {
    return new VersionCheck(this.#setup, this.#deps, {
      label: `${chart.name} ${chart.version}`,
      resolve: async () => {
        const renderer = renderersOf(this.#setup).find((each) => each.resolveVersion !== undefined);
        invariant(renderer?.resolveVersion !== undefined, "a renderer resolves chart versions");
        return renderer.resolveVersion(chart);
      },
      describeDowngrade: describeDowngrade(chart, PUBLISHED_CHART_FOLDER, "helm.chart.version"),
    });
  }

  #checkOf(input: ResolvedInput): VersionCheck {
    return (
      this.#unpinnedChecks.get(unpinnedKeyOf(input)) ??
      new VersionCheck(this.#setup, this.#deps, {
        label: `${input.name} ${input.range || shownUrlOf(input)}`,
        resolve: async () => {
          const renderer = renderersOf(this.#setup).find(
            (each) => each.resolveUnpinned !== undefined,
          );
          invariant(renderer?.resolveUnpinned !== undefined, "a renderer resolves unpinned inputs");
          return renderer.resolveUnpinned(input);
        },
        describeDowngrade: describeDowngrade(input, "source.allowUnpinned", "its range"),
      })
    );
  }

  /** Puts an expected error into the stack's status, and rethrows any other error. */
  #reportError(error: unknown): void {
    const { errors } = this.#deps;
    this.#problems = error instanceof RenderError && this.isUnresolved ? [error.problem] : [];
    if (error === undefined || this.#problems.length > 0) errors.clear("chart");
    else if (error instanceof SourceError) errors.set("chart", error);
    else if (error instanceof RenderError) {
      const code = error.cause instanceof SourceError ? error.cause.code : "not-found";
      errors.set("chart", { code, message: describeValidationError(error.problem) });
    } else throw error instanceof Error ? error : new Error("the check failed", { cause: error });
  }
}

function describeDowngrade(
  { repository, name }: Pick<PublishedChart, "repository" | "name">,
  where: string,
  setting: string,
): (applied: string, newest: string) => SourceError {
  return (applied, newest) =>
    new SourceError(
      "not-found",
      `${where}: ${repository} no longer lists ${name} ${applied}, which is kept; to downgrade to ${newest}, set ${setting} so that it excludes ${applied}`,
    );
}

import { isDeepStrictEqual } from "node:util";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { describeRef } from "../../core/config/git/ref.ts";
import { withPlaceholders } from "../../core/manifests/inputs/placeholders.ts";
import { SecretValues } from "../../core/manifests/inputs/secret-values.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { DesiredState } from "../../core/plan/model/snapshot.ts";
import { type Review, reviewPlan } from "../../core/report/diff/review.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { Comparison } from "../../core/report/previews/comparison.ts";
import { reviewPullRequest } from "../../core/report/previews/disclosure.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import type { Renderer } from "../../ports/renderer.ts";
import type { ReportBranchPort } from "../../ports/report-branch-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { addDiffs } from "../reconcile/planning/diffs.ts";
import { Reconciler } from "../reconcile/reconciler.ts";
import type { StackSetup } from "../runtime/setup.ts";
import {
  buildCheckOutOptions,
  type CheckOutOptions,
  type CheckOutResult,
  type Checkout,
  checkOut,
  readManifests,
} from "../source/checkout.ts";
import { selectSource } from "../source/render/files.ts";
import { readInputKeys } from "../source/render/outputs.ts";
import { openSourceCache } from "../source/render/source-cache.ts";
import { StackRegistry } from "../stacks/registry.ts";
import { PreviewRelease } from "./release.ts";

/**
 * The maximum number of concurrent requests. It is low so that a preview does not slow the sync.
 */
const CONCURRENCY = 4;

/** The ports that a stack's previews use. None is shared with the sync. */
export interface PreviewPorts {
  /** A stub that discards drift reports. */
  readonly reportBranch: ReportBranchPort;
  readonly openSource: (stack: StackConfig) => SourcePort;
  /** Opens renderers that decrypt nothing. */
  readonly openRenderers: (stack: StackConfig) => readonly Renderer[];
}

/**
 * A pull request's head commit, and a Git source that serves the merged content for that commit.
 */
export interface Merge {
  readonly head: string;
  readonly sourceAt: (path: string) => SourcePort;
}

export interface Preview {
  /** `undefined` if the stack is not affected. */
  readonly review: Review | undefined;
  /** Whether an error in the review may go away without a new commit. */
  readonly isTransient?: boolean;
}

type RenderResult = CheckOutResult & { readonly placeholders: readonly string[] };

/** What the preview planner reads of the running stack. */
export type PreviewedStack = Pick<Reconciler, "setup" | "source" | "status">;

/** Plans pull requests against one state of the running stack. The plans share a render cache. */
export class PreviewPlanner {
  readonly #stack: PreviewedStack;
  readonly #ports: PreviewPorts;
  readonly #options: CheckOutOptions;
  readonly #tip: string;
  readonly #activeState: DesiredState | undefined;
  readonly #release: PreviewRelease;
  readonly #activeRenders = new Map<CheckOutOptions["release"], RenderResult | undefined>();
  #tipInputKey: string | undefined;

  constructor(stack: PreviewedStack, ports: PreviewPorts, source: SourcePort) {
    const { setup } = stack;
    const { digest } = setup.ports;
    const {
      variables = { ok: true, value: undefined },
      capabilities,
      helm,
    } = stack.source.inputs.current;
    this.#stack = stack;
    this.#ports = ports;
    this.#tip = stack.source.tip;
    this.#activeState = stack.source.desired;
    this.#release = new PreviewRelease(stack.source.inputs.release, digest);
    this.#options = {
      ...buildCheckOutOptions(
        { ...setup, renderers: ports.openRenderers(setup.config) },
        { ...setup.ports, source, cache: openSourceCache() },
      ),
      capabilities,
      helm,
      release: this.#release.next,
      variables: withPlaceholders(variables, digest),
      digests: async () => ({ plain: digest, keyed: digest }),
    };
  }

  /**
   * A key for the render inputs before and after a merge, computed without rendering. `undefined`
   * if the merge changes none of them.
   */
  async computeInputKey({ head, sourceAt }: Merge): Promise<string | undefined> {
    const { source, path, variables } = this.#options;
    this.#tipInputKey ??= await this.#inputKeyOf(this.#tip, source);
    const mergedInputKey = await this.#inputKeyOf(head, sourceAt(path));
    return mergedInputKey === this.#tipInputKey
      ? undefined
      : JSON.stringify([this.#tipInputKey, mergedInputKey, variables]);
  }

  /** @throws {SourceError} @throws {ClusterError} */
  async preview(merge: Merge): Promise<Preview> {
    const { config, ports } = this.#stack.setup;
    ports.log.info("rendering a pull request preview", { stack: config.name, commit: merge.head });
    let renders = await this.#renderBoth(merge, this.#release.next);
    const isInstall = this.#release.hasLookups && renders.some((each) => each?.ok === false);
    if (isInstall) renders = await this.#renderBoth(merge, this.#release.install);
    const preview = await this.#compare(merge, ...renders);
    if (!this.#release.hasLookups) return preview;
    const review = preview.review ?? {
      ...reviewOf([]),
      summary: "no change that a preview can show",
    };
    const note = `**Not shown:** the chart uses \`lookup\`, which finds nothing in a preview${isInstall ? ", and is rendered as a first install" : ""}. Run \`lockstep plan --ref <branch>\` for the real result.`;
    return { ...preview, review: { ...review, notes: [...review.notes, note] } };
  }

  /** Renders the active revision, if there is one, and the merge. */
  async #renderBoth(
    merge: Merge,
    release: CheckOutOptions["release"],
  ): Promise<readonly [RenderResult | undefined, RenderResult]> {
    const { source, path } = this.#options;
    // A pull request may repair a new version of a published chart that the active revision fails with.
    const helm = { ...this.#options.helm, chart: this.#stack.source.inputs.applied.helm.chart };
    const activeRender =
      this.#activeRenders.get(release) ??
      (this.#activeState &&
        (await this.#render(this.#activeState.revision, { source, release, helm })));
    this.#activeRenders.set(release, activeRender);
    if (activeRender?.ok === false) return [activeRender, activeRender];
    return [
      activeRender,
      await this.#render(merge.head, { source: merge.sourceAt(path), release }),
    ];
  }

  async #compare(
    merge: Merge,
    activeRender: RenderResult | undefined,
    mergedRender: RenderResult,
  ): Promise<Preview> {
    if (activeRender?.ok === false) {
      const notes = [
        "**No preview:** this stack cannot be rendered without its secrets. Run `lockstep plan --ref <branch>`.",
      ];
      return {
        review: { ...reviewOf([]), notes, summary: "not previewed" },
        isTransient: activeRender.retryAtMs !== undefined,
      };
    }
    if (!mergedRender.ok) {
      return {
        review: reviewOf(mergedRender.problems),
        isTransient: mergedRender.retryAtMs !== undefined,
      };
    }
    const comparison = new Comparison(
      this.#activeState?.manifests ?? [],
      activeRender?.value.desired.manifests ?? [],
      mergedRender.value.desired.manifests,
    );
    const activePlaceholders = activeRender?.placeholders ?? [];
    if (comparison.changed.size > 0) {
      return this.#plan(merge, mergedRender.value, {
        comparison,
        placeholders: new SecretValues([...activePlaceholders, ...mergedRender.placeholders]),
      });
    }
    const hasSamePlaceholders = isDeepStrictEqual(
      new Set(activePlaceholders),
      new Set(mergedRender.placeholders),
    );
    return {
      review: hasSamePlaceholders
        ? undefined
        : { ...reviewOf([]), summary: "encrypted values change, with unknown effect" },
    };
  }

  async #inputKeyOf(commit: string, source: SourcePort): Promise<string> {
    const options = { ...this.#options, source };
    try {
      const markers = options.renderers.flatMap((each) => each.markers);
      const { plain, builds, problems } = await selectSource(commit, { ...options, markers });
      const keys = await readInputKeys(commit, [...plain, ...builds], options);
      return this.#stack.setup.ports.digest(JSON.stringify([keys.toSorted(), problems]));
    } catch (error) {
      return asValidationError(error, options.path).what;
    }
  }

  async #render(
    commit: string,
    options: Pick<CheckOutOptions, "source" | "release"> & Partial<Pick<CheckOutOptions, "helm">>,
  ): Promise<RenderResult> {
    let placeholders: readonly string[] = [];
    try {
      const result = await checkOut(commit, {
        ...this.#options,
        ...options,
        onSecrets: (values) => {
          placeholders = values;
        },
      });
      return { ...result, placeholders };
    } catch (error) {
      return {
        ok: false,
        problems: [asValidationError(error, this.#options.path)],
        skippedInputs: [],
        placeholders,
      };
    }
  }

  async #plan(
    merge: Merge,
    mergedRender: Checkout,
    changes: { readonly comparison: Comparison; readonly placeholders: SecretValues },
  ): Promise<Preview> {
    const currentStatus = this.#stack.status;
    const desired = changes.comparison.desiredStateToPlan(mergedRender.desired);
    const previewStack = new Reconciler(this.#setupFor(merge), new StackRegistry(), {
      checkOut: async (_, { digests }) => {
        // Load the digest key. It authenticates the stored receipts (digests of earlier checks),
        // which save a dry run for each unchanged object.
        await digests?.(this.#stack.source.inputs.receiptSecret !== undefined);
        return { ok: true, value: { ...mergedRender, desired } };
      },
      readManifests: async (commit) => this.#readApplied(commit, currentStatus),
    });
    try {
      await previewStack.source.fetch();
      const { status, planned } = await previewStack.pass({ isPreview: true });
      // `refusals` lists API errors. One without an object id concerns the whole stack.
      const stackError = status.refusals.find(({ id }) => id === "");
      if (planned === undefined) {
        throw new ClusterError("unreachable", stackError?.message ?? "the plan is incomplete");
      }
      const review = reviewPullRequest({
        ...changes,
        current: currentStatus,
        snapshot: planned.snapshot,
        orphanPlans: planned.plan.orphans,
        planned: await addDiffs(
          status,
          planned,
          previewStack.setup,
          this.#stack.source.inputs.secrets,
        ),
      });
      const isTransient =
        stackError !== undefined ||
        planned.plan.active.some(
          ({ error, blockers }) =>
            error?.retry === "after-wait" ||
            error?.code === "forbidden" ||
            blockers.some(({ reason }) => reason === "Unreadable"),
        );
      return { review, isTransient: isTransient && review.failures.length > 0 };
    } finally {
      await previewStack.close();
    }
  }

  /**
   * Returns the manifests of an applied commit. If none of its objects has a pending change, the
   * active manifests are used, which saves a render.
   */
  async #readApplied(
    commit: string,
    { objects, revision }: StackStatus,
  ): Promise<readonly Manifest[]> {
    const appliedObjects = objects.filter(({ appliedRevision }) => appliedRevision === commit);
    const isCurrent =
      appliedObjects.length > 0 &&
      appliedObjects.every(
        ({ action, mode }) => action === "keep" && (mode ?? "enforce") === "enforce",
      );
    return isCurrent && revision === this.#activeState?.revision
      ? this.#activeState.manifests
      : readManifests(commit, this.#options);
  }

  /** The stack's setup without anything that publishes, decrypts or sends credentials. */
  #setupFor({ sourceAt }: Merge): StackSetup {
    const { setup } = this.#stack;
    const { cluster, agentCluster, clock, log, digest, contentKeys } = setup.ports;
    const stackSource = setup.config.source;
    const debug = log.debug.bind(log);
    return {
      ...setup,
      isUnmerged: true,
      rules: { ...setup.rules, isPreflighted: true },
      concurrency: Math.min(setup.concurrency, CONCURRENCY),
      config: {
        ...setup.config,
        helm: this.#options.helm,
        substitute: undefined,
        dependsOn: undefined,
        promote: undefined,
      },
      renderers: this.#options.renderers,
      openRenderers: this.#ports.openRenderers,
      openOtherSource: (otherStack) =>
        otherStack.source.url === stackSource.url &&
        describeRef(otherStack.source) === describeRef(stackSource)
          ? sourceAt(otherStack.source.path)
          : this.#ports.openSource(otherStack),
      ports: {
        cluster,
        agentCluster,
        clock,
        digest,
        contentKeys,
        source: sourceAt(stackSource.path),
        reportBranch: this.#ports.reportBranch,
        metrics: {
          ...setup.ports.metrics,
          passStarted: () => undefined,
          passEnded: () => undefined,
        },
        external: { query: async () => ({ kind: "unpolled" }) },
        log: { debug, info: debug, warn: debug, error: debug },
      },
    };
  }
}

function reviewOf(problems: readonly Problem[]): Review {
  return reviewPlan({ ...emptyStatus(""), problems });
}

/**
 * Converts an error caused by the pull request's content into a validation error. Any other error
 * is rethrown.
 */
function asValidationError(error: unknown, where: string): Problem {
  if (
    !(error instanceof SourceError) ||
    !["not-found", "unsupported", "too-large"].includes(error.code)
  ) {
    throw error;
  }
  return { where, what: error.message, expected: "" };
}

import { isDeepStrictEqual } from "node:util";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { describeRef } from "../../../core/config/git/ref.ts";
import { WITHOUT_GIT } from "../../../core/drift/disclosure/rule.ts";
import { SecretValues } from "../../../core/manifests/inputs/secret-values.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import { ClusterError, SourceError } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { countPlannedPrunes, type PruneCount } from "../../../core/plan/prune/limit.ts";
import { bringsFix } from "../../../core/release/response/awaited-fix.ts";
import { type Review, reviewPlan } from "../../../core/report/diff/review.ts";
import { explainMergeInRollback } from "../../../core/report/messages/awaited-fix.ts";
import { PullRequestComparison } from "../../../core/report/previews/comparison.ts";
import { reviewPullRequest } from "../../../core/report/previews/disclosure.ts";
import { emptyStatus } from "../../../core/report/status/empty-status.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import { isCauseHotfixed } from "../../../core/state/status/incident-status.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import type { Renderer, RetainedLogins } from "../../../ports/renderer.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import type { PassOutcome } from "../../reconcile/pass.ts";
import { addDiffs } from "../../reconcile/planning/diffs.ts";
import { planReadOnly } from "../../reconcile/reconciler.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { CheckOutOptions, CheckOutResult, Checkout } from "../../source/checkout.ts";
import type { InputOptions } from "../../source/inputs.ts";
import type { ReleaseRevision } from "../../source/release/release.ts";
import { findChildFolders } from "../../source/render/declarations.ts";
import { selectSource } from "../../source/render/files.ts";
import { readInputKeys } from "../../source/render/outputs.ts";
import {
  type RenderableStack,
  type RenderInputs,
  StackRenderer,
  toRenderable,
} from "../../source/stack-renderer.ts";
import type { RegisteredStack } from "../../stacks/registry.ts";
import { PreviewRelease } from "./release.ts";
import type { DeclaredInputs, PlaceholderBase } from "./settings.ts";

/**
 * The maximum number of concurrent requests. It is low so that a preview does not slow the sync.
 */
const CONCURRENCY = 4;

/** The ports that a stack's previews use. None is shared with the sync. */
export interface PreviewPorts {
  readonly openSource: (stack: StackConfig) => SourcePort;
  /**
   * Opens renderers that decrypt nothing.
   * @param isMerged Set if they get nothing from a pull request. The others may log in where these have.
   */
  readonly openRenderers: (
    stack: StackConfig,
    retained?: RetainedLogins,
    isMerged?: boolean,
  ) => readonly Renderer[];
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
  /** The counts that the prune limit of the stack's family adds up. */
  readonly pruneCount?: PruneCount;
}

/** `placeholders` are the strings that stand in for secret values in the render. */
type RenderResult = CheckOutResult & { readonly placeholders: readonly string[] };

/** What the preview planner reads of a running stack. */
export interface PreviewedStack extends Pick<RegisteredStack, "disclosure" | "setup" | "status"> {
  readonly source: Pick<
    RegisteredStack["source"],
    "tip" | "active" | "tipRevision" | "target" | "desired" | "inputs" | "fetchTrigger"
  >;
}

/** What a pull request is compared with. */
export interface PreviewBaseline {
  readonly stack: PreviewedStack;
  readonly source: SourcePort;
  /** The commit to render as the active revision, if any. For a pinned stack it may be the tip. */
  readonly commit: string | undefined;
}

interface StackToPlan {
  /** The stack after the merge. */
  readonly setup: StackSetup;
  readonly source: SourcePort;
  /** `undefined` for a stack that does not run. */
  readonly baseline: PreviewBaseline | undefined;
  /** Set if the pull request adds, changes or removes the stack's declaration. */
  readonly inputs?: DeclaredInputs;
  /** Used to render the active revision, if `inputs` is set and the stack may have secrets. */
  readonly placeholderBase?: PlaceholderBase | undefined;
  /** The Helm release to continue, if there is no baseline. */
  readonly release?: ReleaseRevision | undefined;
  /** The tip of the base branch. `computeInputKeyIfChanged` compares the merge with it. */
  readonly tip?: string;
  /** The source paths of the stack's children, whose files are not this stack's inputs. */
  readonly declaredChildPaths?: readonly string[];
}

export interface Renders {
  readonly active: RenderResult | undefined;
  readonly merged: RenderResult;
  /** Whether a chart calls `lookup` and a render failed, so both were retried as an install. */
  readonly isInstall?: true;
}

/** The objects that move from one stack to another, as they were rendered before the merge. */
export interface MovedObjects {
  readonly manifests: ReadonlyMap<string, Manifest>;
  readonly placeholders: readonly string[];
}

/** The other stacks after the merge. */
export interface StacksAfterMerge
  extends Required<Pick<StackSetup, "mergedCheckoutOf">>,
    Pick<StackSetup, "previewedPrunes"> {
  /** `undefined` if the merge cannot change the set of stacks. */
  readonly stacks: StackSetup["stacks"] | undefined;
  readonly moved: MovedObjects;
}

/** Plans pull requests against one state of one stack. The plans share a render cache. */
export class PreviewPlanner {
  readonly #stack: StackToPlan;
  readonly #ports: PreviewPorts;
  readonly #merged: StackRenderer;
  readonly #active: StackRenderer;
  readonly #baseState: DesiredState | undefined;
  readonly #release: PreviewRelease;
  readonly #activeRenders = new Map<CheckOutOptions["release"], RenderResult | undefined>();
  #tipInputKey: string | undefined;

  constructor(stack: StackToPlan, ports: PreviewPorts) {
    const { setup, source, baseline, inputs, placeholderBase, release } = stack;
    const running = baseline?.stack.source;
    this.#stack = stack;
    this.#ports = ports;
    this.#baseState = running && baseStateOf(running);
    this.#release = new PreviewRelease(running?.inputs.release ?? release, setup.ports.digest);
    const base = placeholderBase ?? {
      setup: baseline?.stack.setup ?? setup,
      inputs: running?.inputs.current ?? inputs,
    };
    const active = toRenderable(base.setup, baseline?.source ?? source);
    // Without a baseline, `base` has the settings that the pull request declares.
    const isMerged = baseline !== undefined || inputs === undefined;
    this.#active = this.#openRenderer(active, base.inputs, isMerged);
    this.#merged = inputs
      ? this.#openRenderer(toRenderable(setup, source), inputs, false)
      : this.#openRenderer(active, base.inputs, false);
  }

  get #isRemoved(): boolean {
    return this.#stack.setup.config.parent?.isRemoved === true;
  }

  #openRenderer(
    stack: RenderableStack,
    { variables, capabilities, helm, secrets }: Partial<InputOptions> = {},
    isMerged: boolean,
  ): StackRenderer {
    const { digest } = this.#stack.setup.ports;
    const { retained } = (this.#stack.baseline?.stack ?? this.#stack).setup.logins;
    const inputs = {
      ...(variables && { variables }),
      ...(capabilities && { capabilities }),
      ...(helm && { helm }),
      ...(secrets && { secrets }),
      // Ignore the errors of an invalid declaration: a running child keeps the settings of its last valid
      // one.
      declarationProblems: undefined,
      digests: async () => ({ plain: digest, keyed: digest }),
    };
    return new StackRenderer(
      { ...stack, renderers: this.#ports.openRenderers(stack.config, retained, isMerged) },
      { kind: "unmerged", inputs, digest, release: this.#release.next },
    );
  }

  /** A key for the render inputs at the tip, computed without rendering. */
  async readTipInputKey(): Promise<string> {
    this.#tipInputKey ??= await this.#inputKeyOf(this.#stack.tip ?? "", this.#active.options);
    return this.#tipInputKey;
  }

  /**
   * A key for the render inputs before and after a merge, computed without rendering. `undefined`
   * if the merge changes none of them.
   */
  async computeInputKeyIfChanged({ head, sourceAt }: Merge): Promise<string | undefined> {
    const { path, variables } = this.#merged.options;
    const tipInputKey = await this.readTipInputKey();
    const options = { ...this.#merged.options, source: sourceAt(path) };
    const mergedInputKey = await this.#inputKeyOf(head, options);
    return mergedInputKey === tipInputKey
      ? undefined
      : JSON.stringify([tipInputKey, mergedInputKey, variables]);
  }

  /** Renders the active revision, if there is one, and the merge. @throws {AgentError} */
  async render(merge: Merge): Promise<Renders> {
    const { setup, baseline } = this.#stack;
    if (this.#isRemoved) {
      const merged = await render(this.#merged, merge.head);
      return { active: undefined, merged };
    }
    const { log } = (baseline?.stack.setup ?? setup).ports;
    log.info("rendering a pull request preview", { stack: setup.config.name, commit: merge.head });
    const renders = await this.#renderBoth(merge, this.#release.next);
    const isInstall =
      this.#release.hasLookups && (renders.active?.ok === false || !renders.merged.ok);
    if (!isInstall) return renders;
    return { ...(await this.#renderBoth(merge, this.#release.install)), isInstall };
  }

  /** @throws {SourceError} @throws {ClusterError} */
  async plan(merge: Merge, renders: Renders, others: StacksAfterMerge): Promise<Preview> {
    const preview = this.#withRollbackNote(
      await this.#compareAndPlan(merge, renders, others),
      renders,
    );
    if (!this.#release.hasLookups || this.#isRemoved) return preview;
    const review = preview.review ?? reviewWithSummary("no change that a preview can show");
    const note = `**Not shown:** the chart uses \`lookup\`, which finds nothing in a preview${renders.isInstall ? ", and is rendered as a first install" : ""}. Run \`lockstep plan --ref <branch>\` for the real result.`;
    return { ...preview, review: { ...review, notes: [...review.notes, note] } };
  }

  /** Says whether the merge would end the stack's rollback, or wait for its end. */
  #withRollbackNote(preview: Preview, { active, merged }: Renders): Preview {
    const { baseline, setup } = this.#stack;
    const { review } = preview;
    const status = baseline?.stack.status;
    const fix = status?.rollback?.awaitedFix;
    if (!review || !status || !fix || !active?.ok || !merged.ok || this.#isRemoved) return preview;
    const change = [active.value.desired.manifests, merged.value.desired.manifests] as const;
    const isFix = fix.objects.length === 0 || bringsFix(change, fix, setup.rules);
    const wait = haveSamePlaceholders(active, merged) ? "waits" : "unknown";
    const end = isCauseHotfixed(fix, status.hotfixes) ? "unknown" : "ends";
    const note = explainMergeInRollback(status, isFix ? end : wait);
    return { ...preview, review: { ...review, notes: [note, ...review.notes] } };
  }

  /** Renders the active revision, if there is one, even of a removed stack. @throws {AgentError} */
  async renderActive(): Promise<RenderResult | undefined> {
    const active = await this.#renderActive(this.#release.next);
    const isInstall = active?.ok === false && this.#release.hasLookups;
    return isInstall ? this.#renderActive(this.#release.install) : active;
  }

  async #renderActive(release: CheckOutOptions["release"]): Promise<RenderResult | undefined> {
    const { commit, stack } = this.#stack.baseline ?? {};
    // Render with the chart version that was applied. The active revision may fail with a newer version,
    // which the pull request may fix.
    const { inputs, target } = stack?.source ?? {};
    const chart = (target?.kind === "pinned" ? inputs?.current : inputs?.activeOptions)?.helm.chart;
    const helm = { ...this.#active.options.helm, chart };
    const active =
      this.#activeRenders.get(release) ??
      (commit === undefined ? undefined : await render(this.#active, commit, { release, helm }));
    this.#activeRenders.set(release, active);
    return active;
  }

  async #renderBoth(merge: Merge, release: CheckOutOptions["release"]): Promise<Renders> {
    const active = await this.#renderActive(release);
    if (active?.ok === false) return { active, merged: active };
    const source = merge.sourceAt(this.#merged.options.path);
    return { active, merged: await render(this.#merged, merge.head, { source, release }) };
  }

  async #compareAndPlan(
    merge: Merge,
    { active: activeRender, merged: mergedRender }: Renders,
    { moved, ...others }: StacksAfterMerge,
  ): Promise<Preview> {
    if (activeRender?.ok === false) {
      const notes = [
        "**No preview:** this stack cannot be rendered without its secrets. Run `lockstep plan --ref <branch>`.",
      ];
      const isTransient = activeRender.retryAtMs !== undefined;
      return { review: reviewWithSummary("not previewed", notes), isTransient };
    }
    if (!mergedRender.ok) {
      const isTransient = mergedRender.retryAtMs !== undefined;
      return { review: reviewWithProblems(mergedRender.problems), isTransient };
    }
    const { manifests = [] } = this.#baseState ?? {};
    // A removed stack needs no render, because only the names of its objects are shown.
    const comparison = new PullRequestComparison(
      manifests,
      activeRender?.value.desired.manifests ?? manifests,
      mergedRender.value.desired.manifests,
      moved.manifests,
    );
    const activePlaceholders = activeRender?.placeholders ?? [];
    if (comparison.changedKeys.size > 0 || this.#isRemoved) {
      const placeholders = [activePlaceholders, mergedRender.placeholders, moved.placeholders];
      return this.#planAgainstCluster(this.#readOnlySetup(merge, others), mergedRender.value, {
        comparison,
        placeholders: new SecretValues(placeholders.flat()),
      });
    }
    if (haveSamePlaceholders(activeRender, mergedRender)) return { review: undefined };
    return { review: reviewWithSummary("encrypted values change, with unknown effect") };
  }

  async #inputKeyOf(commit: string, options: CheckOutOptions): Promise<string> {
    try {
      const { declaredChildPaths = [], setup } = this.#stack;
      const folders = await findChildFolders(commit, options);
      const childPaths = [...folders, ...declaredChildPaths];
      const { plain, builds, problems } = await selectSource(commit, options, childPaths);
      const keys = await readInputKeys(commit, [...plain, ...builds], options);
      return setup.ports.digest(JSON.stringify([keys.toSorted(), problems, ...folders]));
    } catch (error) {
      return asValidationError(error, options.path).what;
    }
  }

  async #planAgainstCluster(
    setup: StackSetup,
    mergedRender: Checkout,
    changes: { readonly comparison: PullRequestComparison; readonly placeholders: SecretValues },
  ): Promise<Preview> {
    const { baseline } = this.#stack;
    const inputs = baseline?.stack.source.inputs;
    const currentStatus = baseline?.stack.status ?? emptyStatus(setup.config.name);
    const desired = changes.comparison.desiredStateToPlan(mergedRender.desired);
    // The rule is the running stack's, because a pull request could add a guess to Git.
    const values = {
      rule: baseline?.stack.disclosure.rule ?? WITHOUT_GIT,
      secrets: inputs?.secrets ?? new SecretValues([]),
    };
    const toPreview = async ({ status, planned }: PassOutcome): Promise<Preview> => {
      const stackError = status.refusals.find(({ id }) => id === "");
      if (planned === undefined) {
        throw new ClusterError("unreachable", stackError?.message ?? "the plan is incomplete");
      }
      const review = reviewPullRequest({
        ...changes,
        isRemoved: this.#isRemoved,
        current: currentStatus,
        snapshot: planned.snapshot,
        orphanPlans: planned.plan.orphans,
        planned: await addDiffs(status, planned, setup, values),
      });
      const hasTransientError =
        stackError !== undefined ||
        planned.plan.active.some(
          ({ error, blockers }) =>
            error?.retry === "after-wait" ||
            error?.code === "forbidden" ||
            blockers.some(({ reason }) => reason === "Unreadable"),
        );
      return {
        review,
        isTransient: hasTransientError && review.failures.length > 0,
        pruneCount: countPlannedPrunes(planned.plan, planned.snapshot),
      };
    };
    return planReadOnly(setup, toPreview, {
      checkOut: async (_, { digests }) => {
        // Load the key that authenticates the receipts, which save a dry run per unchanged object.
        await digests?.(inputs?.receiptSecret !== undefined);
        return { ok: true, value: { ...mergedRender, desired } };
      },
      readManifests: async (commit) => this.#readAppliedManifests(commit, currentStatus),
    });
  }

  /**
   * Returns the manifests of an applied commit. If all objects applied from it are enforced and
   * have no pending change, the active manifests are used, which saves a render.
   */
  async #readAppliedManifests(
    commit: string,
    { objects, revision }: StackStatus,
  ): Promise<readonly Manifest[]> {
    const appliedObjects = objects.filter(({ appliedRevision }) => appliedRevision === commit);
    const hasNoPendingChange =
      appliedObjects.length > 0 &&
      appliedObjects.every(
        ({ action, mode }) => action === "keep" && (mode ?? "enforce") === "enforce",
      );
    return hasNoPendingChange && revision === this.#baseState?.revision
      ? this.#baseState.manifests
      : this.#active.readManifests(commit);
  }

  /** The stack's setup without anything that publishes, decrypts or sends credentials. */
  #readOnlySetup(
    { sourceAt }: Merge,
    { stacks, ...otherStackFields }: Omit<StacksAfterMerge, "moved">,
  ): StackSetup {
    const { config, ports, readOnlySetupOf } = this.#stack.setup;
    const setup = readOnlySetupOf(config, {
      stacks: stacks ?? this.#stack.setup.stacks,
      openRenderers: this.#ports.openRenderers,
      openOtherSource: (other) =>
        other.source.url === config.source.url &&
        describeRef(other.source) === describeRef(config.source)
          ? sourceAt(other.source.path)
          : this.#ports.openSource(other),
    });
    const debug = ports.log.debug.bind(ports.log);
    return {
      ...setup,
      isUnmerged: true,
      ...otherStackFields,
      rules: { ...setup.rules, isPreflighted: true },
      concurrency: Math.min(setup.concurrency, CONCURRENCY),
      config: {
        ...setup.config,
        helm: { ...this.#merged.options.helm, valuesFrom: undefined },
        substitute: undefined,
        promote: undefined,
      },
      ports: {
        ...setup.ports,
        external: {
          query: async () => ({ kind: "unpolled" }),
          check: async () => ({ error: "not-allowed" }),
        },
        log: { debug, info: debug, warn: debug, error: debug },
      },
    };
  }
}

function haveSamePlaceholders(a: RenderResult | undefined, b: RenderResult): boolean {
  return isDeepStrictEqual(new Set(a?.placeholders), new Set(b.placeholders));
}

export function reviewWithProblems(problems: readonly Problem[]): Review {
  return reviewPlan({ ...emptyStatus(""), problems });
}

/** A review that has a summary instead of a plan. */
export function reviewWithSummary(summary: string, notes?: readonly string[]): Review {
  return { ...reviewWithProblems([]), ...(notes && { notes }), summary };
}

async function render(
  renderer: StackRenderer,
  commit: string,
  inputs?: RenderInputs,
): Promise<RenderResult> {
  let placeholders: readonly string[] = [];
  function onSecrets(values: readonly string[]): void {
    placeholders = values;
  }
  try {
    return { ...(await renderer.render(commit, { ...inputs, onSecrets })), placeholders };
  } catch (error) {
    const problems = [asValidationError(error, renderer.options.path)];
    return { ok: false, problems, skippedInputs: [], placeholders };
  }
}

/**
 * Converts an error caused by the pull request's content into a validation error. Any other error
 * is rethrown.
 */
function asValidationError(error: unknown, where: string): Problem {
  const codes = ["not-found", "unsupported", "too-large"];
  if (!(error instanceof SourceError) || !codes.includes(error.code)) throw error;
  return { where, what: error.message, expected: "" };
}

/**
 * The desired state that a pull request is compared with. A stack pinned by a rollback or window
 * uses its tip, so that the held changes are not attributed to the pull request.
 */
function baseStateOf({ tipRevision, desired }: PreviewedStack["source"]): DesiredState | undefined {
  return tipRevision?.desired ?? desired;
}

import { declaresChildren } from "../../core/children/settings/names.ts";
import { rootNameOf } from "../../core/config/agent-config.ts";
import { fetcherOf } from "../../core/config/stack-set.ts";
import { isAlreadyInGit } from "../../core/drift/adopt/eligibility.ts";
import type { Drift } from "../../core/drift/drift.ts";
import { markAdopted } from "../../core/edits/log/adopted.ts";
import { entriesOf, listEdits } from "../../core/edits/log/edit-log.ts";
import { listPastEdits } from "../../core/edits/log/views.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { hasJustDroppedChange } from "../../core/plan/desired/rollback.ts";
import {
  countPlannedPrunes,
  listDeletions,
  NO_PRUNES,
  type PruneCount,
} from "../../core/plan/prune/limit.ts";
import type { StackDifferences } from "../../core/report/documents/difference.ts";
import { describeDifferences } from "../../core/report/messages/differences.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { ErrorStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { readWithheldEdits } from "../disclosure/edit-secret.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import { addDiffs } from "../reconcile/planning/diffs.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/** `assumesSwitch`: plans in mode `enforce`, as if Flux or Argo CD had stopped. */
export type PreviewOptions = Partial<
  Record<"isRefRequested" | "hasDiffs" | "assumesSwitch", boolean>
>;

/**
 * Plans the next pass without executing it. It sends dry runs, but writes to neither the cluster
 * nor the repository.
 *
 * The result lists no objects if planning failed or the requested ref cannot be read, so that an
 * older status is not mistaken for the plan.
 */
export async function previewStack(
  stack: Reconciler,
  options: PreviewOptions = {},
): Promise<StackStatus> {
  await stack.source.fetch();
  return describePreview(stack, await runPreviewPass(stack), options);
}

/** The `contentKey` that `previewStack` would plan. It only renders. @throws {ClusterError} */
export async function readTipContent(stack: Reconciler): Promise<string | undefined> {
  const { source } = stack;
  await source.fetch();
  await stack.restore();
  source.holds.beginPass(true);
  await source.activate();
  return source.contentKey;
}

/**
 * Like `previewStack`, for stacks that sync together. The prune limit also applies to the sum of a parent and its
 * descendants, so those that prune are planned again once the counts of the others are known.
 */
export async function previewStacks(
  stacks: readonly Reconciler[],
  options: PreviewOptions,
): Promise<readonly { readonly stack: Reconciler; readonly status: StackStatus }[]> {
  const previews = await Promise.all(
    stacks.map(async (stack) => {
      assumeFamily(stack, []);
      if (options.assumesSwitch === true) stack.planning.otherAgent.assumeSwitch();
      await stack.source.fetch();
      const outcome = await runPreviewPass(stack);
      const { planned } = outcome;
      const count = planned ? countPlannedPrunes(planned.plan, planned.snapshot) : NO_PRUNES;
      return { stack, outcome, ...count };
    }),
  );
  const families = Map.groupBy(previews, ({ stack }) => rootNameOf(stack.setup.config));
  return Promise.all(
    previews.map(async ({ stack, outcome, orphans }) => {
      const family = orphans === 0 ? [] : (families.get(rootNameOf(stack.setup.config)) ?? []);
      const others = family.filter((each) => each.stack !== stack);
      assumeFamily(stack, others);
      const last = others.length === 0 ? outcome : await runPreviewPass(stack);
      return {
        stack,
        status: withStoredRollback(await describePreview(stack, last, options), stack),
      };
    }),
  );
}

/** Adds the rollback that holds the stack, its own or an ancestor's, which a preview pass ignores. */
export function withStoredRollback(plan: StackStatus, { state }: Reconciler): StackStatus {
  const content = state.current?.content;
  if (content === undefined) return plan;
  const reported = readStatus(content.status)?.rollback;
  const inherited = reported?.inheritedFrom === undefined ? undefined : reported;
  const rollback = content.rollback ?? inherited;
  return rollback === undefined ? plan : { ...plan, rolledBackTo: rollback.to };
}

/** The message that decides on a closed window: the active commit's, or an unused override since which a child is unchanged. */
export async function findWindowMessage({ setup, source }: Reconciler): Promise<string> {
  const { active, loader } = source;
  const { parent, windows = [] } = setup.config;
  if (!active || !parent || windows.length === 0 || declaresChildren(setup.config)) {
    return active?.message ?? "";
  }
  const content = loader.digestContent(active.desired);
  return ((await source.unchanged.findWindowOverride(active.desired.revision, content)) ?? active)
    .message;
}

function assumeFamily(
  { planning, setup: { config, stacks } }: Reconciler,
  others: readonly (PruneCount & { readonly stack: Reconciler })[],
): void {
  if (config.parent === undefined && !declaresChildren(config)) return;
  planning.family.previewedPrunes = {
    confirmingStack: fetcherOf(config, stacks.current).name,
    otherOrphans: others.reduce((sum, { orphans }) => sum + orphans, 0),
    otherMembers: others.reduce((sum, { members }) => sum + members, 0),
    limit: stacks.current.get(rootNameOf(config))?.prune,
    deletions: others.flatMap((each) => listDeletions(each.stack.setup.config, each)),
    unplanned: undefined,
    removal: config.parent?.isRemoved && { hold: undefined },
  };
}

async function describePreview(
  stack: Reconciler,
  { status: previewStatus, planned }: Pick<PassOutcome, "status" | "planned">,
  { isRefRequested, hasDiffs }: PreviewOptions,
): Promise<StackStatus> {
  const { notEnforcing: _, ...status } = previewStatus;
  const isRefReadable = !isRefRequested || !stack.errors.has("source");
  if (planned === undefined || !isRefReadable) {
    return { ...status, revision: "", objects: [], drift: [], orphans: [], cycles: [] };
  }
  const values = { rule: stack.disclosure.rule, secrets: stack.source.inputs.secrets };
  if (!hasDiffs) return status;
  return values.secrets.maskMessages(await addDiffs(status, planned, stack.setup, values));
}

const PREVIEW_PASSES_MAX = 3;
const ROLLBACK_PASSES_MAX = 8;

const UNFINISHED: ErrorStatus = {
  id: "",
  code: "conflict",
  service: "cluster",
  message: "planning did not finish, because the stack kept changing in the cluster",
};

/**
 * A pass may end without a plan and without an error, for example while the agent records a Helm
 * release. The agent would run the next pass, so a preview does too.
 */
async function runPreviewPass(stack: Reconciler): Promise<Pick<PassOutcome, "status" | "planned">> {
  for (let count = 1; ; count += 1) {
    const { status, planned } = await stack.pass({ isPreview: true });
    if (count < ROLLBACK_PASSES_MAX && planned?.plan.active.some(hasJustDroppedChange)) continue;
    const isExplained =
      stack.errors.list().length + status.problems.length > 0 ||
      stack.source.target.state === "failed";
    if (planned !== undefined || isExplained) return { status, planned };
    if (count >= PREVIEW_PASSES_MAX) return { status: { ...status, refusals: [UNFINISHED] } };
  }
}

/**
 * The current drift, and the reverted changes that have not been copied into Git. Writes nothing.
 *
 * @throws {ClusterError} if the state ConfigMap cannot be read.
 */
export async function findDifferences(stack: Reconciler): Promise<StackDifferences> {
  stack.created.require();
  const preview = await previewStack(stack);
  const { log } = stack.edits;
  const hasWithheld = listEdits(log)
    .flatMap(entriesOf)
    .some(({ edit }) => edit !== undefined);
  const kept = hasWithheld
    ? await readWithheldEdits(stack.setup).catch(tolerate(ClusterError, "forbidden"))
    : [];
  const manifests = stack.source.desired?.manifests ?? [];
  const current = markAdopted(log, { manifests, withheldEdits: kept ?? [] });
  const contested = (await stack.state.readStatus())?.drift.filter(({ ended }) => ended) ?? [];
  return describeDifferences(preview, [...contested, ...listPastEdits(current, contested).flat()]);
}

/**
 * The input of `adopt` for one stack. The drifts have unmasked values, which must not be printed.
 */
export interface AdoptableDrifts {
  readonly status: StackStatus;
  /** The manifests of the active revision. */
  readonly manifests: readonly Manifest[];
  /** Current drift that is not ignored or allowed, and that Git has not adopted yet. */
  readonly drifts: readonly Drift[];
}

/**
 * Drift classes in which the live value equals the one in Git. `coowned`: another manager also owns
 * the field. `legacy`: that manager is from a client-side apply or an earlier name of Lockstep.
 */
const CLASSES_WITHOUT_DIFFERENCE: ReadonlySet<Drift["class"]> = new Set(["coowned", "legacy"]);

/**
 * Finds the drift of a stack that could be copied into Git. Writes nothing. @throws {ClusterError}
 */
export async function findAdoptableDrifts(stack: Reconciler): Promise<AdoptableDrifts> {
  stack.created.require();
  await stack.source.fetch();
  const { status, drifts } = await stack.pass({ isPreview: true });
  const manifests = stack.source.desired?.manifests ?? [];
  const adoptable = drifts.filter(
    ({ drift, action }) =>
      action !== "ignored" &&
      !CLASSES_WITHOUT_DIFFERENCE.has(drift.class) &&
      !isAdopted(stack, objectKey(drift.id), drift),
  );
  const isClusterReadable = !stack.errors.has("cluster");
  return {
    status,
    manifests,
    drifts: isClusterReadable ? adoptable.map(({ drift }) => drift) : [],
  };
}

function isAdopted({ source }: Reconciler, id: string, drift: Drift): boolean {
  const manifests = source.desired?.manifests ?? [];
  const manifest = manifests[indexOfKey(manifests, id)];
  return manifest !== undefined && isAlreadyInGit(drift, manifest);
}

import { isSaidByGit } from "../../core/adopt/eligibility.ts";
import type { StackDifferences } from "../../core/documents/difference.ts";
import type { StackStatus } from "../../core/documents/status-document.ts";
import type { Drift } from "../../core/drift/drift.ts";
import type { Manifest } from "../../core/manifest/manifest.ts";
import { indexOfKey } from "../../core/manifest/parsing/reassembly.ts";
import { describeDifferences } from "../../core/messages/differences.ts";
import { objectKey } from "../../core/object/object-id.ts";
import { addDiffs } from "../planning/diffs.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/**
 * What the next pass would do: the same look and the same decision, without the acts. Dry runs are asked, nothing is
 * written, neither to the cluster nor to the repository. When nothing could be looked at, no object is in it: what an
 * earlier run left is no plan. Nor is what is in force one of a ref that the repository does not have, or does not tell.
 */
export async function previewStack(
  stack: Reconciler,
  {
    isOfRef = false,
    hasDiffs = false,
  }: { readonly isOfRef?: boolean; readonly hasDiffs?: boolean } = {},
): Promise<StackStatus> {
  await stack.source.fetch();
  const { status: previewed, planned } = await stack.pass({ isPreview: true });
  const { notEnforcing: _, ...status } = previewed;
  const isKnown = !isOfRef || !stack.errors.has("source");
  const isPlan = stack.source.desired !== undefined && !stack.errors.has("cluster") && isKnown;
  if (isPlan && hasDiffs && planned !== undefined) {
    return addDiffs(status, planned, stack.setup, stack.source.inputs.secrets);
  }
  return isPlan
    ? status
    : { ...status, revision: "", objects: [], drift: [], orphans: [], cycles: [] };
}

/**
 * How the cluster differs from Git now, and the reverted changes that Git has not adopted. Writes nothing.
 *
 * @throws {ClusterError} when the parent cannot be read.
 */
export async function findDifferences(stack: Reconciler): Promise<StackDifferences> {
  const earlier = await stack.state.readStatus();
  const preview = await previewStack(stack);
  const drift = (earlier?.drift ?? []).filter(
    ({ id, path, live }) => !isAdopted(stack, id, { path, live: live ?? undefined }),
  );
  return describeDifferences(preview, earlier && { ...earlier, drift });
}

function isAdopted(
  { source }: Reconciler,
  id: string,
  drift: Pick<Drift, "path" | "live">,
): boolean {
  const manifests = source.desired?.manifests ?? [];
  const manifest = manifests[indexOfKey(manifests, id)];
  return manifest !== undefined && isSaidByGit(drift, manifest);
}

/** What an adopt edit of a stack may be made of. Values of the drifts are the real ones: not to be shown. */
export interface Adoptable {
  readonly status: StackStatus;
  /** Of the revision in force. */
  readonly manifests: readonly Manifest[];
  /** What differs now, is neither ignored nor allowed, and is not said by Git by now. */
  readonly drifts: readonly Drift[];
}

/** Classes in which Git and the cluster say the same. */
const EQUAL: ReadonlySet<Drift["class"]> = new Set(["coowned", "legacy"]);

/** Looks at a stack for differences that Git could take over. Writes nothing. @throws {ClusterError} */
export async function findAdoptable(stack: Reconciler): Promise<Adoptable> {
  await stack.source.fetch();
  const { status, drifts } = await stack.pass({ isPreview: true });
  const manifests = stack.source.desired?.manifests ?? [];
  const open = drifts.filter(
    ({ drift, action }) =>
      action !== "ignored" &&
      !EQUAL.has(drift.class) &&
      !isAdopted(stack, objectKey(drift.id), drift),
  );
  const isKnown = !stack.errors.has("cluster");
  return { status, manifests, drifts: isKnown ? open.map(({ drift }) => drift) : [] };
}

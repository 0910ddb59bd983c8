import { adoptEdits } from "../../agent/adopt/edits.ts";
import { adoptRenderedDrift } from "../../agent/adopt/rendered-adoption.ts";
import { findUndoneCommits } from "../../agent/adopt/undone-commits.ts";
import { type AdoptableDrifts, findAdoptableDrifts } from "../../agent/operations/preview.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import type { Adoption } from "../../core/drift/adopt/adoption.ts";
import type { LocatedDrift } from "../../core/drift/adopt/eligibility.ts";
import type { Drift } from "../../core/drift/drift.ts";
import { groupIntoEdits } from "../../core/drift/edits.ts";
import { isPartOfEdit } from "../../core/drift/proposals/candidates.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import { objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { followSameRef } from "../../core/plan/stacks/stack-set.ts";
import type {
  AdoptionDocument,
  StackAdoption,
} from "../../core/report/documents/adoption-document.ts";
import { describeAdoption } from "../../core/report/entries/adoption.ts";
import { explainUndo } from "../../core/report/messages/adoption.ts";
import { explainFailedRequests } from "../../core/report/messages/errors.ts";
import type { WorkTreePort } from "../../ports/work-tree-port.ts";
import type { CommandOf } from "../arguments/command.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES, hasStackError } from "../output/exit-code.ts";
import { findingLine, listErrors } from "../status/summary.ts";
import { type Line, paintSections } from "../terminal/line.ts";

/**
 * `adopt`: copies drift from the cluster into the files of a working tree. It writes nothing to the
 * cluster, and commits nothing.
 *
 * @returns the exit code.
 */
export async function adoptDrift(invocation: InvocationOf<"adopt">): Promise<number> {
  const { command, loaded, context } = invocation;
  // The working tree does not have the files of a child from another repository or ref.
  const topmost = invocation.topmost.loaded.stacks;
  const inWorkTree = invocation.select(
    loaded.stacks.filter((each) => topmost.some((top) => followSameRef(top, each))),
  );
  const problems = findIdProblems(command.ids);
  if (problems.length > 0) return invocation.reject(problems);
  const workTree = await context.openWorkTree(inWorkTree.loaded.stacks, command.folder);
  if (!workTree.ok) return invocation.reject(workTree.problems);
  const stacks = await inWorkTree.withAllStacks(async (opened) => {
    const driftsByStack = await Promise.all(
      opened.map(async ({ stack }) => ({ stack, ...(await findAdoptableDrifts(stack)) })),
    );
    const adoptions: StackAdoption[] = [];
    for (const each of driftsByStack) {
      adoptions.push(await adoptInStack(each, command, workTree.value));
    }
    return adoptions;
  });
  const document: AdoptionDocument = {
    dryRun: command.isDryRun,
    folder: workTree.value.folder,
    stacks,
  };
  const shown = inWorkTree.withoutQuietChildren(
    stacks,
    (each) => each.edited.length === 0 && exitCodeOf({ ...document, stacks: [each] }) === 0,
  );
  invocation.show(document, (_, { palette }) =>
    paintSections(
      shown.map((stack) => listAdoption(stack, document)),
      palette,
    ),
  );
  return exitCodeOf(document);
}

function findIdProblems(ids: readonly string[]): readonly Problem[] {
  const expected = "Kind[.group]/[namespace/]name, such as Deployment.apps/shop/web";
  return ids
    .filter((id) => parseObjectId(id) === undefined)
    .map((id) => ({ where: `adopt ${id}`, what: "invalid object ID", expected }));
}

async function adoptInStack(
  { stack, status, manifests, drifts }: AdoptableDrifts & { readonly stack: Reconciler },
  { ids, isDryRun, includesRights }: CommandOf<"adopt">,
  workTree: WorkTreePort,
): Promise<StackAdoption> {
  const selectedDrifts = drifts.filter(({ id }) => matchesIds(id, ids));
  const { setup, source, rollouts } = stack;
  const edits = groupIntoEdits(selectedDrifts.filter(isPartOfEdit));
  const adoption = await adoptEdits({
    setup,
    manifests,
    edges: source.desired?.graph.edges ?? [],
    // Lockstep's own labels are listed, but keep no edit out of Git.
    edits: [...edits, ...selectedDrifts.flatMap((each) => (isPartOfEdit(each) ? [] : [[each]]))],
    includesRights,
    findExclusion: (drift) => source.privateValues.findPrivateReason(drift),
    readFile: async (path) => workTree.read(path),
    adoptBuilt: async (built) => adoptInRenderedObjects(stack, built, workTree),
  });
  const past = { status, rollouts: rollouts.records, earlierManifests: source.earlierManifests };
  const undoneCommits = await findUndoneCommits(edits, past);
  const files = await readFiles(new Set(adoption.files.keys()), workTree);
  for (const [path, text] of isDryRun ? [] : adoption.files) {
    await workTree.write(path, text);
  }
  return describeAdoption(adoption, { status, files, undoneCommits });
}

/**
 * Adopts drift in objects that Helm or kustomize renders. It renders the working tree rather than
 * the commit, so the edits are made and verified on top of any uncommitted changes.
 */
async function adoptInRenderedObjects(
  { setup, source: { inputs } }: Reconciler,
  drifts: readonly LocatedDrift<Drift>[],
  workTree: WorkTreePort,
): Promise<Partial<Adoption<Drift>>> {
  const source = workTree.openSource(setup.config.source.path);
  try {
    return await adoptRenderedDrift({
      setup,
      inputs: inputs.activeOptions,
      source,
      revision: await source.findTip(),
      drifts,
    });
  } catch (error) {
    if (!(error instanceof SourceError) || error.code !== "not-found") throw error;
    return { unadopted: drifts.map((each) => ({ ...each, reason: "no-file" })) };
  }
}

/**
 * Whether one of `ids` selects the object. An empty list selects all objects, and an id without a
 * namespace matches every namespace.
 */
function matchesIds(id: Drift["id"], ids: readonly string[]): boolean {
  if (ids.length === 0) return true;
  return ids.some((text) => {
    const requested = parseObjectId(text);
    if (requested === undefined) return false;
    const namespace = requested.namespace === "" ? id.namespace : requested.namespace;
    return objectKey({ ...requested, namespace }) === objectKey(id);
  });
}

async function readFiles(
  paths: ReadonlySet<string>,
  workTree: WorkTreePort,
): Promise<ReadonlyMap<string, string>> {
  const texts = await Promise.all(
    [...paths].map(async (path) => [path, await workTree.read(path)] as const),
  );
  return new Map(
    texts.flatMap(([path, text]) => (text === undefined ? [] : [[path, text] as const])),
  );
}

function exitCodeOf({ stacks }: AdoptionDocument): number {
  if (stacks.some(hasStackError)) return EXIT_CODES.requestFailed;
  if (stacks.some(({ revision }) => revision === "")) return EXIT_CODES.invalidInput;
  // `refused` lists drift that was not adopted; `refusals` lists API and Git errors.
  const isIncomplete = stacks.some(
    ({ refused, refusals }) => refused.length > 0 || refusals.length > 0,
  );
  return isIncomplete ? EXIT_CODES.notInSync : EXIT_CODES.success;
}

/**
 * Lists the edit for each drift, or why there is none. With `--dry-run` it also prints the diffs.
 */
function listAdoption(stack: StackAdoption, document: AdoptionDocument): readonly Line[] {
  const { dryRun } = document;
  return [
    [{ text: stack.name, tone: "strong" }, `: ${headlineOf(stack, document)}`],
    ...listErrors(stack),
    ...stack.edited.map((each) =>
      findingLine(
        dryRun ? "would edit" : "edited",
        `${each.where}: ${each.id} ${each.path}`,
        "good",
      ),
    ),
    ...stack.refused.map(({ id, path, message, where }) =>
      findingLine(
        "not adopted",
        `${id} ${path}: ${message}${where === "" ? "" : ` (${where})`}`,
        "wait",
      ),
    ),
    ...uniqueBy([...stack.edited, ...stack.refused], ({ id, undoes }) => `${id} ${undoes}`).flatMap(
      ({ id, undoes }) =>
        undoes ? [findingLine("note", `${id}: ${explainUndo(undoes)}`, "wait")] : [],
    ),
    ...(dryRun ? stack.files.flatMap(({ diff }) => diff.trimEnd().split("\n").map(diffLine)) : []),
  ];
}

/** `refused` lists drift that was not adopted; `refusals` lists API and Git errors. */
function headlineOf(
  { edited, refused, files, refusals, revision }: StackAdoption,
  { dryRun, folder }: AdoptionDocument,
): string {
  if (hasStackError({ refusals })) {
    return `drift is unknown because ${explainFailedRequests(refusals)}`;
  }
  if (revision === "") return "no active revision yet";
  if (edited.length + refused.length === 0) {
    return `nothing to adopt, there is no drift from ${shortCommit(revision)}`;
  }
  const verb = dryRun ? "would be written" : "written";
  const unadoptedSuffix = refused.length === 0 ? "" : `, ${String(refused.length)} not adopted`;
  return `${countText(edited.length, "difference")} ${verb} to ${countText(files.length, "file")} in ${folder || "."}${unadoptedSuffix}`;
}

function diffLine(line: string): Line {
  if (/^(?:---|\+\+\+|@@) ?/.test(line)) return [{ text: line, tone: "faint" }];
  return [{ text: line, tone: line.startsWith("+") ? "good" : "bad" }];
}

import { adoptEdits } from "../../agent/adopt/edits.ts";
import { adoptInNewFiles } from "../../agent/adopt/new-files.ts";
import { adoptRenderedDrift, type TrialRequest } from "../../agent/adopt/rendered-adoption.ts";
import { findUndoneCommits } from "../../agent/adopt/undone-commits.ts";
import { readWithheldEdits } from "../../agent/disclosure/edit-secret.ts";
import { type AdoptableDrifts, findAdoptableDrifts } from "../../agent/operations/preview.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { followSameRef } from "../../core/config/stack-set.ts";
import type { AdoptableDrift, Adoption, UnadoptedDrift } from "../../core/drift/adopt/adoption.ts";
import { stackOfEditId } from "../../core/drift/disclosure/edit-id.ts";
import type { Drift } from "../../core/drift/drift.ts";
import { groupIntoEdits } from "../../core/drift/edits.ts";
import { isPartOfEdit } from "../../core/edits/proposals/candidates.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import { objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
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
import { diffLines } from "../status/file-diff.ts";
import { findingLine, listErrors } from "../status/summary.ts";
import { type Line, paintSections } from "../terminal/line.ts";

/**
 * `adopt`: copies drift from the cluster into the files of a working tree. It writes nothing to the
 * cluster, and commits nothing. With `--edit`, the values come from the agent's Secret instead.
 *
 * @returns the exit code.
 */
export async function adoptDrift(invocation: InvocationOf<"adopt">): Promise<number> {
  const { command, loaded, context } = invocation;
  const isWithheld = command.edits.length > 0;
  // The working tree does not have the files of a child from another repository or ref.
  const topmost = invocation.topmost.loaded.stacks;
  const inWorkTree = invocation.select(
    isWithheld
      ? topmost
      : loaded.stacks.filter((each) => topmost.some((top) => followSameRef(top, each))),
  );
  const problems = [...findIdProblems(command.ids), ...findEditProblems(command)];
  if (problems.length > 0) return invocation.reject(problems);
  const workTree = await context.openWorkTree(inWorkTree.loaded.stacks, command.folder);
  if (!workTree.ok) return invocation.reject(workTree.problems);
  const stacks = await inWorkTree.withAllStacks(async (opened) => {
    const driftsByStack = await Promise.all(
      opened.map(async ({ stack }) => ({ stack, ...(await findAdoptableDrifts(stack)) })),
    );
    const adoptions: StackAdoption[] = [];
    for (const each of driftsByStack) {
      const edits = await selectEdits(each, command);
      if (edits === undefined) return undefined;
      adoptions.push(await adoptInStack({ ...each, edits }, command, workTree.value));
    }
    return adoptions;
  });
  if (stacks === undefined) return invocation.reject([UNKNOWN_EDIT]);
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
      shown.map((stack) => listAdoption(stack, document, isWithheld)),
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

function findEditProblems({
  edits: [edit, ...others],
  ids,
}: CommandOf<"adopt">): readonly Problem[] {
  if (edit === undefined) return [];
  if (others.length > 0) {
    return [
      { where: "--edit", what: "is given more than once", expected: "one command for each edit" },
    ];
  }
  if (stackOfEditId(edit) === undefined) {
    return [
      {
        where: "--edit",
        what: "is not the ID of an edit",
        expected: "an ID such as shop-3f9a2c1b",
      },
    ];
  }
  return ids.length === 0
    ? []
    : [{ where: "--edit", what: "cannot be combined with objects", expected: "only one of them" }];
}

const UNKNOWN_EDIT: Problem = {
  where: "--edit",
  what: "the agent has no such edit; it keeps one until reports.offer has passed since the revert",
  expected: "an ID from a recent report of this cluster",
};

type Edits = readonly (readonly AdoptableDrift[])[];

/** @returns `undefined` if the agent does not have the requested edit. @throws {ClusterError} */
async function selectEdits(
  { drifts, stack }: AdoptableDrifts & { readonly stack: Reconciler },
  { edits: [edit], ids }: CommandOf<"adopt">,
): Promise<Edits | undefined> {
  if (edit !== undefined) {
    const kept = (await readWithheldEdits(stack.setup)).find(({ id }) => id === edit);
    return kept && [kept.drifts.map((drift) => ({ ...drift, isRequested: true }))];
  }
  // A new object may be an experiment, so it is adopted only by name.
  const selected = drifts.filter((each) =>
    ids.length === 0 ? each.class !== "created" : matchesIds(each.id, ids),
  );
  // Lockstep's own labels are listed, but keep no edit out of Git.
  const others = selected.flatMap((each) => (isPartOfEdit(each) ? [] : [[each]]));
  return [...groupIntoEdits(selected.filter(isPartOfEdit)), ...others];
}

async function adoptInStack(
  {
    stack,
    status,
    manifests,
    edits,
  }: AdoptableDrifts & { readonly stack: Reconciler; readonly edits: Edits },
  { isDryRun, includesRights }: CommandOf<"adopt">,
  workTree: WorkTreePort,
): Promise<StackAdoption> {
  const { setup, source, rollouts } = stack;
  const adoption = await adoptEdits({
    setup,
    manifests,
    edges: source.desired?.graph.edges ?? [],
    edits,
    includesRights,
    findExclusion: (drift) => source.privateValues.findPrivateReason(drift),
    readFile: async (path) => workTree.read(path),
    adoptBuilt: async (drifts) =>
      searchWorkTree({ stack, workTree }, drifts, async (trial) =>
        adoptRenderedDrift({ ...trial, drifts }),
      ),
    addFiles: async (drifts, editedFiles) =>
      searchWorkTree(
        { stack, workTree },
        drifts.map((drift) => ({ drift })),
        async (trial) => adoptInNewFiles({ ...trial, drifts, editedFiles }),
      ),
  });
  const past = { status, rollouts: rollouts.records, earlierManifests: source.earlierManifests };
  const undoneCommits = await findUndoneCommits(
    edits.filter((each) => each.every(isPartOfEdit)),
    past,
  );
  const files = await readFiles(new Set(adoption.files.keys()), workTree);
  for (const [path, text] of isDryRun ? [] : adoption.files) {
    await workTree.write(path, text);
  }
  return describeAdoption(adoption, { status, files, undoneCommits });
}

/**
 * Runs a search that needs trial renders. It renders the working tree rather than the commit, so
 * the edits are made and verified on top of any uncommitted changes.
 */
async function searchWorkTree(
  { stack, workTree }: { readonly stack: Reconciler; readonly workTree: WorkTreePort },
  drifts: readonly Omit<UnadoptedDrift, "reason">[],
  search: (trial: TrialRequest) => Promise<Adoption>,
): Promise<Partial<Adoption>> {
  const { setup } = stack;
  const source = workTree.openSource(setup.config.source.path);
  try {
    const inputs = stack.source.inputs.activeOptions;
    return await search({ setup, inputs, source, revision: await source.findTip() });
  } catch (error) {
    if (!(error instanceof SourceError) || error.code !== "not-found") throw error;
    return { unadopted: drifts.map((each) => ({ ...each, reason: "no-file" })) };
  }
}

/** Whether one of `ids` selects the object. An id without a namespace matches every namespace. */
function matchesIds(id: Drift["id"], ids: readonly string[]): boolean {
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

const WITHHELD_WARNING =
  "this edit was withheld; if it has a password, move that into a Secret before you commit";

/**
 * Lists the edit for each drift, or why there is none. With `--dry-run` it also prints the diffs.
 */
function listAdoption(
  stack: StackAdoption,
  document: AdoptionDocument,
  isWithheld: boolean,
): readonly Line[] {
  const { dryRun } = document;
  return [
    [{ text: stack.name, tone: "strong" }, `: ${headlineOf(stack, document)}`],
    ...listErrors(stack),
    ...stack.edited.map((each) =>
      findingLine(dryRun ? "would edit" : "edited", `${each.where}: ${subjectOf(each)}`, "good"),
    ),
    ...(isWithheld && stack.edited.length > 0
      ? [findingLine("warning", WITHHELD_WARNING, "wait")]
      : []),
    ...stack.refused.flatMap(({ id, path, message, where, value }): readonly Line[] => [
      findingLine(
        "not adopted",
        `${subjectOf({ id, path })}: ${message}${where === "" ? "" : ` (${where})`}`,
        "wait",
      ),
      ...(value === undefined ? [] : [[`    the value was ${value}`]]),
    ]),
    ...uniqueBy([...stack.edited, ...stack.refused], ({ id, undoes }) => `${id} ${undoes}`).flatMap(
      ({ id, undoes }) =>
        undoes ? [findingLine("note", `${id}: ${explainUndo(undoes)}`, "wait")] : [],
    ),
    ...(dryRun ? stack.files.flatMap(({ diff }) => diffLines(diff)) : []),
  ];
}

/** A whole object has no path. */
function subjectOf({ id, path }: { readonly id: string; readonly path: string }): string {
  return path === "" ? id : `${id} ${path}`;
}

/** `refused` lists drift that was not adopted; `refusals` lists API and Git errors. */
function headlineOf(
  { edited, refused, files, refusals, revision }: StackAdoption,
  { dryRun, folder }: AdoptionDocument,
): string {
  if (hasStackError({ refusals })) {
    return `drift is unknown because ${explainFailedRequests(refusals)}`;
  }
  if (revision === "") return "no active commit yet";
  if (edited.length + refused.length === 0) {
    return `nothing to adopt, there is no drift from ${shortCommit(revision)}`;
  }
  const verb = dryRun ? "would be written" : "written";
  const unadoptedSuffix = refused.length === 0 ? "" : `, ${String(refused.length)} not adopted`;
  return `${countText(edited.length, "difference")} ${verb} to ${countText(files.length, "file")} in ${folder || "."}${unadoptedSuffix}`;
}

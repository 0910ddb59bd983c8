import type { ToolName } from "../../../core/catalogue/delivery/tool-names.ts";
import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import {
  scanUnreadDeclaration,
  type UnreadDeclaration,
} from "../../../core/children/declarations/declarations.ts";
import {
  needsDefaultBranch,
  withDefaultBranch,
} from "../../../core/children/declarations/default-branch.ts";
import { skipsSubfolders } from "../../../core/compat/argocd/own-application.ts";
import {
  type CommitObjects,
  divideWithTools,
} from "../../../core/compat/content/commit-objects.ts";
import type { AccessPolicy } from "../../../core/config/access/policy.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { SKIP_MARKER } from "../../../core/manifests/files/argocd-files.ts";
import { type Exclusion, exclusionWarning } from "../../../core/manifests/files/conventions.ts";
import { describeFluxRule } from "../../../core/manifests/files/flux-exclusions.ts";
import type { Footprint } from "../../../core/manifests/files/footprint.ts";
import { folderOf, isWithin } from "../../../core/manifests/files/source-tree.ts";
import { findNamedFileProblems } from "../../../core/manifests/files/unread-input.ts";
import type { CommonMetadata } from "../../../core/manifests/inputs/common-metadata.ts";
import type { Variables } from "../../../core/manifests/inputs/variables/substitution.ts";
import type {
  ParsedFile,
  ParsedManifest,
  SkippedInput,
  SourceFile,
  Warning,
} from "../../../core/manifests/manifest.ts";
import { OBJECTS_MAX } from "../../../core/manifests/parsing/assembly.ts";
import type { ApiUse } from "../../../core/manifests/render/api-use.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { mapInSlices, TimeSlices } from "../../runtime/turns.ts";
import {
  type ApplicationSetStack,
  isApplicationSetStack,
  renderApplicationSet,
} from "./application-set.ts";
import {
  type ChildContent,
  type ChildOptions,
  containsOnlyDeclarations,
  findChildFolders,
  findDeclaredPaths,
  rejectUnexpectedDeclarations,
} from "./declarations.ts";
import { type SourceSelection, selectSource } from "./files.ts";
import { findNamespaceWarnings, withNamespace } from "./namespace.ts";
import { type RenderOptions, type RenderOutputs, renderFiles } from "./outputs.ts";
import { mayUseVariables, parseRendered, withoutText } from "./parsing.ts";
import { renderResourceSet } from "./resource-set.ts";
import { parseRoots } from "./roots.ts";
import type { SelectionOptions } from "./selection-options.ts";

export interface ContentOptions
  extends SelectionOptions,
    Omit<RenderOptions, "source">,
    Pick<ChildOptions, "children" | "allow" | "declaringParent"> {
  readonly profile?: Profile | undefined;
  readonly commonMetadata?: CommonMetadata | undefined;
  readonly createNamespace?: boolean | undefined;
  readonly namespaceMetadata?: CommonMetadata | undefined;
  readonly stack?: StackConfig | undefined;
  /** The policy to check the manifests against. Absent when one stack reads another's manifests. */
  readonly policy?: AccessPolicy | undefined;
}

/** The options of one `readContent`, with its other arguments. */
interface Reading extends ContentOptions {
  readonly commit: string;
  readonly variables: Variables | undefined;
}

/**
 * A file that declares child stacks but cannot be parsed. It blocks only the children that it may
 * declare, not the commit.
 */
interface BrokenDeclarations {
  readonly path: string;
  readonly text: string;
  readonly problems: readonly Problem[];
}

/** The manifests of a commit, with their validation errors and warnings. */
export interface ParsedContent extends CommitObjects {
  readonly skippedInputs: readonly SkippedInput[];
  /** All secret values that went into the renders, not only decrypted ones. */
  readonly decryptedValues: readonly string[];
  readonly retryAtMs: number | undefined;
  readonly children: ChildContent;
  /** Set if nothing has failed as a whole, so that the declarations count even if `problems` has any. */
  readonly unparsedFiles?: readonly UnreadDeclaration[];
  /** See `DesiredState.ignoredFiles`. */
  readonly ignoredFiles?: readonly string[];
  readonly footprint: Footprint;
  readonly apiUses: readonly ApiUse[];
}

export const NO_CONTENT: ParsedContent = {
  objects: [],
  problems: [],
  warnings: [],
  skippedInputs: [],
  decryptedValues: [],
  retryAtMs: undefined,
  children: { folders: [], documents: [], toolDocuments: [], unparsed: [], problems: [] },
  footprint: ["."],
  apiUses: [],
};

/** Selects, renders and parses the files of a commit. */
export async function readContent(
  commit: string,
  options: ContentOptions,
  variables: Variables | undefined,
): Promise<ParsedContent> {
  const content = await readWithRoots({ ...options, commit, variables });
  const { stack, policy } = options;
  if (stack === undefined) return content;
  return divideWithTools(content, stack, (id) => policy?.denyLookup(id, true));
}

async function readWithRoots(options: Reading): Promise<ParsedContent> {
  const { stack } = options;
  if (stack?.children?.roots === undefined || stack.parent !== undefined) {
    return readOwnContent(options);
  }
  const own = stack.hasOnlyRoots ? { ...NO_CONTENT, footprint: [] } : await readOwnContent(options);
  const files = await parseRoots(stack, own.children.toolDocuments, options);
  const toolDocuments = [...own.children.toolDocuments, ...files.flatMap(objectsOf)];
  return {
    ...own,
    problems: [...own.problems, ...files.flatMap((each) => (each.ok ? [] : each.problems))],
    children: { ...own.children, toolDocuments },
  };
}

async function readOwnContent(options: Reading): Promise<ParsedContent> {
  const { commit, stack } = options;
  if (stack && isApplicationSetStack(stack)) return readApplicationSetContent(stack, options);
  if (stack?.resourceSet !== undefined) return readResourceSetContent(options);
  const folders = await findChildFolders(commit, options);
  const selection = await selectOwnFiles(folders, options);
  const { parsed, rendered, warnings, brokenDeclarations, brokenFiles, markedFiles } =
    await parseSelection(selection, options);
  const ignoredFiles = [...(selection.ignored ?? []), ...markedFiles];
  const validFiles = parsed.filter((each) => each.ok);
  const skippedInputs = validFiles.flatMap(({ value }) => value.skippedInputs);
  // Both the selection and the renderer find a broken symlink in a chart. Report it only once.
  const reportedPaths = new Set(rendered.problems.map(({ where }) => where));
  const { objects, documents, toolDocuments } = splitFiles(parsed, options);
  const { declarations } = options.cache;
  await declarations.locateFields(commit, toolDocuments, rendered.accessedPaths, options);
  async function scan(files: readonly SourceFile[]): Promise<readonly UnreadDeclaration[]> {
    return mapInSlices(files, ({ path, text }) => scanUnreadDeclaration(path, text, folders));
  }
  const unparsedFiles = options.children === undefined ? [] : await scan(brokenFiles);
  return {
    children: {
      folders,
      documents,
      toolDocuments,
      unparsed: await scan(brokenDeclarations),
      problems: brokenDeclarations.flatMap(({ problems }) => problems),
    },
    ...(selection.problems.length + rendered.problems.length === 0 && { unparsedFiles }),
    ...(ignoredFiles.length > 0 && { ignoredFiles }),
    footprint: footprintOf(options, rendered, selection),
    apiUses: rendered.apiUses,
    objects: withNamespace(objects, options),
    problems: [
      ...selection.problems.filter(({ where }) => !reportedPaths.has(where)),
      ...rendered.problems,
      ...parsed.filter((each) => !each.ok).flatMap(({ problems }) => problems),
      ...findNamedFileProblems(options.path, skippedInputs),
      ...rejectUnexpectedDeclarations(documents, options),
    ],
    warnings: [
      ...selection.warnings,
      ...findNamespaceWarnings(objects, options),
      ...warnings,
      ...validFiles.flatMap(({ value }) => value.warnings),
    ],
    skippedInputs: [
      ...selection.unread,
      ...skippedInputs,
      ...brokenDeclarations.map(({ path }) => ({
        where: path,
        fault: "its declarations cannot be parsed",
      })),
    ],
    decryptedValues: rendered.files.flatMap(({ secrets = [] }) => secrets),
    retryAtMs: rendered.retryAtMs,
  };
}

/** @throws {SourceError} */
export async function readDefaultBranch({
  stack,
  source,
}: ContentOptions): Promise<string | undefined> {
  return stack && needsDefaultBranch(stack) ? source.findDefaultBranch?.() : undefined;
}

/** Adds the common metadata, and separates the objects of each file from the declarations. */
function splitFiles(
  parsed: readonly ParsedFile[],
  options: ContentOptions,
): Pick<ParsedContent, "objects"> & Pick<ChildContent, "documents" | "toolDocuments"> {
  const { commonMetadata, declarations } = options.cache;
  const files = parsed.map((each) =>
    declarations.split(commonMetadata.addTo(objectsOf(each), options), options.children?.from),
  );
  return {
    objects: files.map((each) => each.objects),
    documents: files.flatMap((each) => each.documents),
    toolDocuments: files.flatMap((each) => each.toolDocuments),
  };
}

async function readApplicationSetContent(
  stack: ApplicationSetStack,
  options: Reading,
): Promise<ParsedContent> {
  const { commit } = options;
  const set = await renderApplicationSet(commit, stack, options);
  const { files, setProblems, generatedFor, ...rendered } = set;
  const toolDocuments = files.flatMap(objectsOf);
  await options.cache.declarations.locateFields(commit, toolDocuments, [], options);
  return {
    ...NO_CONTENT,
    ...rendered,
    children: { ...NO_CONTENT.children, toolDocuments, generatedFor, problems: setProblems },
  };
}

async function readResourceSetContent(options: ContentOptions): Promise<ParsedContent> {
  const where = options.stack?.parent?.file ?? "resourceSet";
  const { files, secrets, inputProblems, ...rendered } = await renderResourceSet(where, options);
  const { objects, documents, toolDocuments } = splitFiles(files, options);
  return {
    ...NO_CONTENT,
    ...rendered,
    objects,
    problems: [...rendered.problems, ...rejectUnexpectedDeclarations(documents, options)],
    warnings: files.flatMap((each) => (each.ok ? each.value.warnings : [])),
    decryptedValues: secrets,
    skippedInputs: inputProblems.map(({ what }) => ({ where, fault: what })),
    children: { ...NO_CONTENT.children, documents, toolDocuments, problems: inputProblems },
    footprint: [],
  };
}

/** The repository paths that the content depends on. */
function footprintOf(
  { path, isChartOnly }: ContentOptions,
  { accessedPaths }: RenderOutputs,
  { hasLinks }: SourceSelection,
): Footprint {
  if (isChartOnly === true) return accessedPaths;
  // A symlink may lead anywhere.
  return hasLinks ? ["."] : [path, ...accessedPaths.filter((each) => !isWithin(each, path))];
}

/** Selects the stack's files, without those of its children. */
async function selectOwnFiles(
  childFolders: readonly string[],
  options: Reading,
): Promise<SourceSelection> {
  const { commit } = options;
  const fullSelection = await selectSource(commit, options, childFolders);
  const isTopFolderOnly = await ownApplicationSkipsSubfolders(fullSelection, options);
  const settings = isTopFolderOnly ? { ...options, directory: { recurse: false } } : options;
  const selection = isTopFolderOnly
    ? await selectSource(commit, settings, childFolders)
    : fullSelection;
  const { from } = options.children ?? {};
  if (from?.includes("lockstep") !== true) return selection;
  // Find the paths that Stack documents assign to children. Parse only plain files for this,
  // because a chart or kustomization may belong to a child, and need that child's values.
  const { parsed } = await parseSelection({ ...selection, builds: [] }, options);
  const documents = parsed.flatMap(
    (each) => options.cache.declarations.split(objectsOf(each), from).documents,
  );
  const paths = findDeclaredPaths(documents, options.path);
  return paths.length === 0
    ? selection
    : selectSource(commit, settings, [...childFolders, ...paths]);
}

/**
 * Whether the stack's folder holds an Argo CD Application that reads this folder without its
 * subfolders. A top-level stack without `source.directory` then skips them too, so that it applies
 * only the files that Argo CD did.
 */
async function ownApplicationSkipsSubfolders(
  selection: SourceSelection,
  options: Reading,
): Promise<boolean> {
  const { stack, children, directory } = options;
  if (stack === undefined || stack.parent !== undefined || directory !== undefined) return false;
  if (!hasTrait(children?.from, "skipsSubfolders")) return false;
  const plain = selection.plain.filter(({ path }) => folderOf(path) === selection.folder);
  const { parsed } = await parseSelection({ ...selection, plain, builds: [] }, options);
  const manifests = parsed.flatMap(objectsOf);
  // An Application that turns out to read another branch does not add the subfolders to the stack.
  return [stack, withDefaultBranch(stack, await readDefaultBranch(options))].some((each) =>
    skipsSubfolders(each, manifests),
  );
}

/**
 * Renders and parses the selected files. An unencrypted plain file without variables is cached in
 * parsed form, and is not rendered again.
 */
async function parseSelection(
  selection: SourceSelection,
  options: Reading,
): Promise<{
  readonly parsed: readonly ParsedFile[];
  readonly rendered: RenderOutputs;
  readonly warnings: readonly Warning[];
  readonly brokenDeclarations: readonly BrokenDeclarations[];
  readonly brokenFiles: readonly SourceFile[];
  /** The files that are skipped for Argo CD's marker. */
  readonly markedFiles: readonly string[];
}> {
  const { cache, commit, conventions, variables } = options;
  const obeysMarker = hasTrait(conventions, "skipsPlainFiles");
  // One slot for each plain file, in order. `cached` is filled in once the file is parsed.
  const slots = selection.plain.map((file) => ({
    file,
    cached: cache.blobs.find(file.path, file.entry.oid),
  }));
  const uncachedSlots = slots.filter(({ cached }) => cached === undefined);
  const rendered = await renderFiles(
    commit,
    [...uncachedSlots.map(({ file }) => file), ...selection.builds],
    { ...options, hasVariables: variables !== undefined },
  );
  const pendingSlots = new Map(uncachedSlots.map((slot) => [slot.file.path, slot]));
  const builtFiles: ParsedFile[] = [];
  const brokenDeclarations: BrokenDeclarations[] = [];
  const brokenFiles: SourceFile[] = [];
  const slices = new TimeSlices(options.now);
  let objectCount = 0;
  for (const output of rendered.files) {
    await slices.nextIfOver();
    // Stop early: a revision with this many objects is rejected anyway.
    if (objectCount > OBJECTS_MAX) break;
    const { path, text, isBuilt = false } = output;
    const slot = pendingSlots.get(path);
    pendingSlots.delete(path);
    const hasSkipMarker = !isBuilt && text.includes(SKIP_MARKER);
    if (hasSkipMarker && obeysMarker) continue;
    const parsed = await parseRendered(output, cache, variables, options);
    if (!parsed.ok && slot !== undefined && !isBuilt && containsOnlyDeclarations(text, options)) {
      brokenDeclarations.push({ path, text, problems: parsed.problems });
      const value = { manifests: parsed.readableManifests, skippedInputs: [], warnings: [] };
      builtFiles.push({ ok: true, value });
      continue;
    }
    const cached = { parsed, textLength: text.length, hasSkipMarker };
    objectCount += objectsOf(parsed).length;
    if (slot === undefined) builtFiles.push(parsed);
    else slot.cached = cached;
    if (!parsed.ok) brokenFiles.push({ path, text });
    else if (slot !== undefined && isPlainText(output)) {
      cache.blobs.set(path, slot.file.entry.oid, cached);
      cache.renders.delete(path);
    }
  }
  dropBuiltTexts(selection, options);
  // A file that was skipped just now has not been parsed.
  function isMarked({ cached }: (typeof slots)[number]): boolean {
    return obeysMarker && cached?.hasSkipMarker !== false;
  }
  const includedSlots = slots.filter((each) => !isMarked(each));
  const slotsWithObjects = includedSlots.filter(
    ({ cached }) => cached !== undefined && objectsOf(cached.parsed).length > 0,
  );
  const warnings = [
    ...slotsWithObjects.flatMap(({ file, cached }) =>
      warnIfExcluded(file.path, cached?.hasSkipMarker === true, selection, conventions),
    ),
    ...selection.builds.flatMap(({ path }) => warnIfExcluded(path, false, selection, conventions)),
  ];
  const parsed = includedSlots.flatMap(({ cached }) => cached?.parsed ?? []);
  return {
    parsed: [...parsed, ...builtFiles],
    rendered,
    warnings,
    brokenDeclarations,
    brokenFiles,
    markedFiles: slots.filter(isMarked).map(({ file }) => file.path),
  };
}

/** Whether the file's content alone decides its objects. */
function isPlainText({ isBuilt, text }: RenderOutputs["files"][number]): boolean {
  return isBuilt !== true && !mayUseVariables(text);
}

function dropBuiltTexts({ builds }: SourceSelection, { cache }: Reading): void {
  for (const { path } of cache.keepsOutputs === true ? [] : builds) {
    cache.renders.update(path, (render) => ({
      ...render,
      files: render.files.map((each) => withoutText(each, cache)),
    }));
  }
}

function objectsOf(parsed: ParsedFile): readonly ParsedManifest[] {
  return parsed.ok ? parsed.value.manifests : parsed.readableManifests;
}

function warnIfExcluded(
  path: string,
  hasSkipMarker: boolean,
  { fluxRules }: SourceSelection,
  conventions: ToolName | undefined,
): readonly Warning[] {
  const rule = fluxRules.get(path);
  const exclusions: Exclusion[] = [];
  if (rule !== undefined) exclusions.push({ tool: "flux", rule: describeFluxRule(rule) });
  if (hasSkipMarker) exclusions.push({ tool: "argocd", rule: `Argo CD's marker ${SKIP_MARKER}` });
  return exclusions.map((each) => exclusionWarning(path, each, conventions));
}

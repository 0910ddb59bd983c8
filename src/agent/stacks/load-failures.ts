import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { type Declaration, declaredPathOf } from "../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { isSetStack, type StackConfig } from "../../core/config/agent-config.ts";
import { repositoryKey } from "../../core/config/values/git.ts";
import { isWithin, normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { isJsonList, isJsonObject, type Json, textAt } from "../../core/model/object/json.ts";
import type { LoadFault } from "../../core/rollout/messages/prune.ts";
import type { SearchInput } from "./possible-scope-reader.ts";
import type { SourceView, StackReader } from "./stack-reader.ts";

/** Why some of a stack's manifests may be unknown. */
export interface LoadFailure {
  readonly code: LoadFault;
  /**
   * Where to search for the objects that the stack may have. Absent if it may have any object. `origin` is
   * the stack whose repository has the files.
   */
  readonly search?: { readonly input: SearchInput; readonly origin: StackConfig } | undefined;
}

/**
 * Finds why a stack's manifests are not all known; `undefined` if it is valid or still loading. It
 * blocks the pruning of objects that may be moving to the stack, and all pruning if its files cannot be searched.
 */
export function findLoadFailure(stack: StackConfig, reader: StackReader): LoadFailure | undefined {
  const view = reader.cachedViewOf(stack);
  const code = explainFailure(stack, reader);
  if (code === undefined) {
    return view.isAtTip ? findUnreadParts(stack, view, reader) : undefined;
  }
  if (view.held !== undefined) return { code, search: describeHeld(stack, view.held, reader) };
  // A parent that is pinned or cannot be read holds its children, whose objects are then unknown too.
  // Every Flux or Argo CD child may declare children, and in a large setup one of them is often
  // broken, so such a child does not count as a parent here.
  const countsAsParent = declaresChildren(stack) && stack.parent?.tool === undefined;
  const isInvalid = code === "InvalidCommit" || stack.parent?.invalid !== undefined;
  const isSearched = countsAsParent
    ? isInvalid
    : stack.parent !== undefined || (isInvalid && showsAllNames(stack, view));
  return isSearched ? { code, search: describeSearch(stack, reader) } : { code };
}

/** A stack that was never valid may have the wrong path, and a value from the cluster may be any name. */
function showsAllNames({ helm, substitute }: StackConfig, { checkout }: SourceView): boolean {
  return checkout !== undefined && !substitute?.from.length && !helm.valuesFrom?.length;
}

/** A stack that gets its commits from a broken Flux or Argo CD child is not just loading either. */
function explainFailure(stack: StackConfig, reader: StackReader): LoadFault | undefined {
  if (stack.parent?.invalid !== undefined) return "InvalidDeclaration";
  const { fault, isAtTip } = reader.cachedViewOf(stack);
  if (fault !== undefined || isAtTip || stack.parent?.sharesCommit !== true) return fault;
  const parent = reader.parentOf(stack);
  if (parent?.parent?.tool === undefined) return undefined;
  const cause = explainFailure(parent, reader);
  // The children of a pinned parent do get its commit.
  const isHeld = cause !== undefined && cause !== "Pinned";
  return isHeld ? "ParentCannotRun" : undefined;
}

/**
 * Where to search for the objects that a parent's window holds. `undefined` if a held stack may have
 * descendants or a source whose files are not known.
 */
function describeHeld(
  parent: StackConfig,
  { checkout, stacks: names }: NonNullable<SourceView["held"]>,
  reader: StackReader,
): LoadFailure["search"] {
  const declared = checkout.declarations?.children.filter(({ name }) => names.includes(name)) ?? [];
  const stacks = names.flatMap((name) => reader.configOf(name) ?? []);
  const hasUnknownFiles =
    declared.some(
      ({ spec }) => "children" in spec || textAt(spec, "source", "url") !== undefined,
    ) || stacks.some((each) => each.name !== parent.name && each.parent?.sharesCommit !== true);
  if (hasUnknownFiles || checkout.declarations?.isComplete !== true) return undefined;
  const { paths, declarations } = searchInputOf([...declared, declareValues(parent)], parent);
  const namespaces = stacks.flatMap((each) => [
    each.namespace,
    ...listNamespaces(reader.cachedViewOf(each)),
  ]);
  // A new child takes the namespace of its folder's name, or that of its parent.
  const newNames = names.filter((name) => reader.configOf(name) === undefined);
  const input = {
    commit: checkout.desired.revision,
    paths: [...paths, ...stacks.map(({ source }) => source.path)],
    declarations,
    namespaces: [
      ...new Set([...namespaces, ...newNames.flatMap((name) => [name, parent.namespace])]),
    ],
    hasUnknownNames: true,
    isDamaged: true,
    isOtherRepository: false,
  };
  return { input, origin: parent };
}

/** Where to search for the objects of a broken stack. */
function describeSearch(stack: StackConfig, reader: StackReader): LoadFailure["search"] {
  const { invalid, sharesCommit = true } = stack.parent ?? {};
  const parent = reader.parentOf(stack) ?? stack;
  const view = reader.cachedViewOf(stack);
  const declared = searchInputOf(findDeclarations(stack, reader), parent);
  const isGuessed = invalid?.hasLastGood === false;
  const isInParentRepository = sharesCommit || invalid !== undefined;
  // An Application names its destination. The guess is only its parent's namespace.
  const hasNamespace = !isGuessed || !profileOf(stack).namesLocation;
  const input = {
    ...declared,
    commit: isInParentRepository ? findTip(parent, reader) : view.tip,
    paths: [...declared.paths, ...(isGuessed ? [] : listOwnPaths(stack))],
    namespaces: [...new Set([...(hasNamespace ? [stack.namespace] : []), ...listNamespaces(view)])],
    hasUnknownNames: declared.hasUnknownNames || stack.helm.chart !== undefined,
    isDamaged: declared.isDamaged || invalid === undefined,
    isOtherRepository: !isInParentRepository,
    known: describeKnown(stack, view, reader),
  };
  return { input, origin: isInParentRepository ? parent : stack };
}

/** A stack's folder, and those in which a new folder would be its child. */
function listOwnPaths(stack: StackConfig): readonly string[] {
  const {
    children,
    parent,
    source: { path },
  } = stack;
  if (parent?.isChartOnly === true || isSetStack(stack)) return [];
  const folders = (children?.folders ?? []).filter((each) => !each.startsWith("!"));
  const roots = folders.map((each) => (each.startsWith("/") ? each.slice(1) : `${path}/${each}`));
  return [path, ...roots.map((each) => normalizeFolder(withoutPattern(each)))];
}

/** The children of an invalid parent follow Git, and it still has the objects of its last valid commit. */
function describeKnown(
  stack: StackConfig,
  { checkout, fault }: SourceView,
  reader: StackReader,
): SearchInput["known"] {
  const { desired, footprint } = checkout ?? {};
  const path = normalizeFolder(stack.source.path);
  const followers = reader.followersOf(stack);
  const isUsable = fault === "InvalidCommit" && footprint?.includes(path) === true;
  if (!isUsable || desired === undefined || followers.length === 0) return undefined;
  const childPaths = followers
    .flatMap(({ parent, source }) => (parent?.isChartOnly ? [] : normalizeFolder(source.path)))
    .filter((each) => !isWithin(path, each));
  return { commit: desired.revision, footprint, childPaths };
}

function listNamespaces({ checkout }: SourceView): readonly string[] {
  return checkout?.desired.manifests.map(({ id }) => id.namespace) ?? [];
}

/** The settings that may end up in the names of a stack's objects, or of its children's. */
function declareValues(stack: StackConfig): Declaration {
  const { helm, kustomize = {}, name, substitute } = stack;
  const { values, valuesFiles } = helm;
  const spec = { kustomize, values, valuesFiles, vars: substitute?.vars ?? {} };
  return { name, spec, file: "", where: "", problems: [] };
}

function findDeclarations(stack: StackConfig, reader: StackReader): readonly Declaration[] {
  if (stack.parent === undefined) return [declareValues(stack)];
  const parent = reader.parentOf(stack);
  const { children = [] } = (parent && reader.cachedViewOf(parent).checkout?.declarations) ?? {};
  return children.filter(({ name }) => name === stack.name);
}

/** A stack that its parent holds has not got the newest commit. */
export function findTip(stack: StackConfig, reader: StackReader): string {
  const { tip } = reader.cachedViewOf(stack);
  const parent = stack.parent?.sharesCommit === true ? reader.parentOf(stack) : undefined;
  return tip === "" && parent !== undefined ? findTip(parent, reader) : tip;
}

/** What a valid commit leaves out: rejected declarations, and files that do not parse. */
function findUnreadParts(
  stack: StackConfig,
  { checkout, tip }: SourceView,
  reader: StackReader,
): LoadFailure | undefined {
  const isParent = declaresChildren(stack);
  if (!isParent && stack.parent === undefined) return undefined;
  const children = isParent ? reader.childrenOf(stack) : { stacks: [], rejected: [] };
  if (children === undefined) {
    return hasLeftGit(stack, reader) ? undefined : { code: "UnknownChildren" };
  }
  const unparsed = unparsedFilesOf(checkout);
  if (unparsed.length + children.rejected.length === 0) return undefined;
  const names = new Set(children.stacks.map(({ name }) => name));
  const declared = searchInputOf(
    [
      ...(checkout?.declarations?.children.filter(({ name }) => !names.has(name)) ?? []),
      // The template of a set shows what its missing children would be.
      ...(isSetStack(stack) ? findDeclarations(stack, reader) : []),
    ],
    stack,
  );
  const input = {
    ...declared,
    commit: tip,
    // The errors of a set are located at its declaration, in a file that may declare many others.
    paths: [...declared.paths, ...(isSetStack(stack) ? [] : unparsed)],
    namespaces: [stack.namespace],
    isDamaged: declared.isDamaged || !isSetStack(stack),
    isOtherRepository: false,
  };
  const code = unparsed.length > 0 ? "HasUnparsedFile" : "RejectedChild";
  return { code, search: { input, origin: stack } };
}

/** A command knows children from their state ConfigMaps, and so also those that await their removal. */
function hasLeftGit(stack: StackConfig, reader: StackReader): boolean {
  const parent = reader.parentOf(stack);
  if (parent === undefined) return false;
  const siblings = reader.childrenOf(parent);
  if (siblings === undefined) return hasLeftGit(parent, reader);
  return siblings.isComplete && !siblings.stacks.some(({ name }) => name === stack.name);
}

function unparsedFilesOf(checkout: SourceView["checkout"]): readonly string[] {
  const skipped = checkout?.skippedInputs.filter(({ fault }) => fault !== null) ?? [];
  return [...skipped, ...(checkout?.declarations?.problems ?? [])].map(({ where }) =>
    where.replace(/(?::\d+)+$/, ""),
  );
}

/**
 * Where to search for the objects of these declarations. A file may declare many stacks, so the
 * declaring file is searched only if the declaration has no usable `spec`.
 */
function searchInputOf(
  declarations: readonly Declaration[],
  parent: StackConfig,
): Pick<SearchInput, "declarations" | "hasUnknownNames" | "isDamaged" | "paths"> {
  const toolPaths = declarations.flatMap(({ object }) => findPaths(object?.body, parent));
  const texts = declarations.map(({ name, file, spec, object }) => ({
    name,
    file,
    text: JSON.stringify(object?.body ?? spec),
    isLoose: object === undefined,
  }));
  return {
    paths: [
      ...toolPaths.flatMap((path) => (path === "" ? [] : normalizeFolder(path))),
      ...declarations.flatMap((each) =>
        each.problems.length > 0 && each.object === undefined
          ? [each.file]
          : (declaredPathOf(each) ?? []),
      ),
    ],
    declarations: texts,
    hasUnknownNames: toolPaths.includes("") || texts.some(({ text }) => NAMING_KEY.test(text)),
    // Only an Application says in itself which repository its path is in.
    isDamaged: declarations.some(
      ({ object }) => !profileOf({ parent: object && { tool: object } }).namesLocation,
    ),
  };
}

/** The keys with which a declaration yields names that are not in its folder. */
const NAMING_KEY =
  /"(?:chart|chartRef|plugin|name(?:Prefix|Suffix)|components|resources|resourcesTemplate|templatePatch)":/;

/**
 * The paths in a Flux or Argo CD object, outside values, patches and `sourceRef`. An empty one is
 * all template, or in another repository.
 */
function findPaths(value: Json | undefined, parent: StackConfig): readonly string[] {
  if (isJsonList(value)) return value.flatMap((each) => findPaths(each, parent));
  if (!isJsonObject(value)) return [];
  const repository = repositoryKey(textAt(value, "repoURL") ?? "");
  const ownUrls = [parent.source.url, ...(parent.children?.aliases ?? [])];
  const isForeign = repository !== undefined && !ownUrls.map(repositoryKey).includes(repository);
  return Object.entries(value).flatMap(([key, field]) => {
    if (/^(?:values|valuesObject|sourceRef|patches)$/.test(key)) return [];
    if (key !== "path" || typeof field !== "string") return findPaths(field, parent);
    return isForeign ? "" : withoutPattern(field);
  });
}

/** Cuts a pattern such as `apps/*` at its first wildcard or template, to get a folder. */
function withoutPattern(path: string): string {
  return path.replace(/(?<![^/])[^/]*[*{].*/s, "");
}

import type { ToolName } from "../../catalogue/delivery/tool-names.ts";
import { hasTrait } from "../../catalogue/profiles/traits.ts";
import { findReachable, mapValues } from "../../model/base/collections.ts";
import type { Problem } from "../../model/base/problem.ts";
import { textsAt } from "../../model/object/json.ts";
import type { SkippedInput } from "../manifest.ts";
import { listDocuments } from "../yaml/parser.ts";
import { OVERRIDE_FILE } from "./argocd-files.ts";
import { findLongRules } from "./ignore-lines.ts";
import { compileIgnoreLine } from "./ignore-rule.ts";
import type { StackOverlay } from "./overlay.ts";
import {
  ancestorsOf,
  folderOf,
  isWithin,
  lastSegmentOf,
  normalizeFolder,
  type ResolvedPath,
  SourceTree,
  type TreeEntry,
} from "./source-tree.ts";
import { isNonManifestFile } from "./unread-input.ts";

/** Limits for one stack. */
const FILES_MAX = 50_000;
const KUSTOMIZATIONS_MAX = 1_000;
const LINKED_FOLDERS_MAX = 1_000;

const MANIFEST_FILE = /\.(?:yaml|yml|json)$/i;
export const KUSTOMIZATION_FILE = /(?:^|\/)(?:kustomization\.ya?ml|Kustomization)$/;

export interface SelectOptions {
  /** File names that assign a whole folder to a renderer, such as `Chart.yaml`. */
  readonly markers: readonly string[];
  /** The stack's folder or its only file; `.` for the repository's root. */
  readonly path: string;
  /** The folder for drift reports, which is never read as manifests. */
  readonly reportsPath: string;
  /** Set if the stack reads submodules: why it may not read certain ones, by path. */
  readonly submoduleRefusals?: ReadonlyMap<string, string> | undefined;
  readonly conventions?: ToolName | undefined;
  /** The folders and files of child stacks, which are never read as this stack's manifests. */
  readonly childPaths?: ReadonlySet<string> | undefined;
  readonly filter?: FolderFilter | undefined;
  /** Reads a file's text or a symlink's target. Called only if `isTextNeeded` is true. */
  readonly textOf: (path: string) => string | undefined;
}

/** Narrows the entries of the stack's folder to those that may be selected. */
export type FolderFilter = (
  entries: readonly WalkedEntry[],
  folder: string,
  textOf: SelectOptions["textOf"],
) => {
  readonly entries: readonly WalkedEntry[];
  readonly problems: readonly Problem[];
  /** Whether the entries are read as manifests, whatever their extension. */
  readonly areAllManifests?: boolean;
};

/**
 * How each entry of a stack is used. Paths are relative to the repository's root, with folder links
 * resolved.
 */
export interface FileSelection {
  /** The folder that was searched. Absent if the stack's path is one manifest file, or invalid. */
  readonly folder?: string;
  /** Files to read as manifests. */
  readonly plain: readonly SelectedFile[];
  /**
   * For each folder that is built on its own, its build file: `Chart.yaml`, the kustomization, or
   * another file in `SelectOptions.markers`.
   */
  readonly builds: readonly SelectedFile[];
  /**
   * Files that no renderer reads. They block pruning if their content looks as if it defines
   * objects.
   */
  readonly unrecognized: readonly SelectedFile[];
  /** Argo CD's override files in the folders that are read or built on their own. */
  readonly overrides: readonly SelectedFile[];
  /** Entries that cannot be read, such as submodules. They block pruning. */
  readonly unread: readonly SkippedInput[];
  /** The manifests and build files that an ignore rule or `conventions` leaves out. */
  readonly ignored?: readonly string[];
  /** The submodules whose files would change the selection. */
  readonly submodules?: readonly TreeEntry[];
  /** Validation errors. If there are any, the files are read only to report more errors. */
  readonly problems: readonly Problem[];
}

export interface SelectedFile {
  readonly path: string;
  /** The entry that holds the content: the file itself, or a symlink's final target. */
  readonly entry: TreeEntry;
  /**
   * Set for a chart from a repository or registry (`helm.chart`). `path` and `entry` are then not in
   * Git.
   */
  readonly published?: {
    /** The folder that `helm.valuesFiles` are relative to. */
    readonly valuesFolder: string;
    /** An extra template to render together with the chart's own. `path` is relative to the chart. */
    readonly addedTemplate?: { readonly path: string; readonly text: string };
  };
  /** Set on the kustomization that the stack's `kustomize` settings go into. */
  readonly overlay?: StackOverlay;
}

interface WalkedEntry {
  readonly path: string;
  readonly target: ResolvedPath;
}

export const EMPTY_SELECTION: FileSelection = {
  plain: [],
  builds: [],
  unrecognized: [],
  overrides: [],
  unread: [],
  problems: [],
};

/** Whether `selectFiles` may ask for the entry's text. */
export function isTextNeeded({ path, kind }: TreeEntry): boolean {
  if (kind === "submodule") return false;
  return kind === "symlink" || isIgnoreFile(path) || KUSTOMIZATION_FILE.test(path);
}

/**
 * Classifies every entry under the stack's path. A file is dropped silently only if an ignore rule
 * or `options` excludes it, or if it cannot define objects. Inside a kustomization or chart,
 * kustomize or Helm decides which files count.
 */
export function selectFiles(entries: readonly TreeEntry[], options: SelectOptions): FileSelection {
  const tree = new SourceTree(entries, options.textOf);
  const path = normalizeFolder(options.path);
  const target = tree.resolve(path);
  if (target.kind === "folder") return selectFolder(target.path, tree, options);
  if (target.kind === "submodule") {
    const problem = { where: path, what: explainSubmodule(target.entry, options), expected: "" };
    return { ...EMPTY_SELECTION, problems: [problem], submodules: [target.entry] };
  }
  if (target.kind !== "file") {
    const what = "no such file or folder in the repository";
    const expected = "source.path to name a folder or file with manifests";
    return { ...EMPTY_SELECTION, problems: [{ where: path, what, expected, code: "MissingPath" }] };
  }
  return isBuildFile(path, options)
    ? selectFolder(folderOf(target.entry.path), tree, options)
    : { ...EMPTY_SELECTION, plain: [{ path, entry: target.entry }] };
}

function explainSubmodule({ path }: TreeEntry, { submoduleRefusals }: SelectOptions): string {
  return submoduleRefusals?.get(path) ?? "a Git submodule needs source.submodules";
}

function selectFolder(folder: string, tree: SourceTree, options: SelectOptions): FileSelection {
  const { walked, ignoredPaths, ignoreProblems } = walk(folder, tree, options);
  const {
    entries = walked,
    problems = [],
    areAllManifests,
  } = options.filter === undefined ? {} : options.filter(walked, folder, options.textOf);
  const isManifest = areAllManifests === true ? () => true : hasManifestExtension;
  const files = entries.flatMap(({ path, target }) =>
    target.kind === "file" ? [{ path, entry: target.entry }] : [],
  );
  const markedFolders = findFoldersWithBuildFile(files, options);
  const { kustomizations, others: otherBuildFiles } = findBuilds(files, markedFolders, options);
  const limitErrors = [
    ...findLimitProblems(files.filter(isManifest).length, FILES_MAX, "files"),
    ...findLimitProblems(kustomizations.size, KUSTOMIZATIONS_MAX, "kustomizations"),
  ];
  if (limitErrors.length > 0) return { ...EMPTY_SELECTION, problems: limitErrors };
  // Source: `scanManifests` in kustomize/kustomize_generator.go of github.com/fluxcd/pkg.
  const buildsOutermost = hasTrait(options.conventions, "buildsOutermost");
  const { roots, unused } = buildsOutermost
    ? chooseOutermost(kustomizations)
    : chooseKustomizeRoots(kustomizations, tree);
  const standaloneFiles = files.filter(
    ({ path }) => !isInsideAny(path, markedFolders) && (!buildsOutermost || /\.ya?ml$/.test(path)),
  );
  const isBuiltAlone =
    hasTrait(options.conventions, "buildsOwnKustomizationOnly") && roots.includes(folder);
  const unbuilt = isBuiltAlone ? [] : unused;
  const fault = "the kustomization in a parent folder does not refer to this one";
  const builds = [
    ...files.filter(({ path }) => KUSTOMIZATION_FILE.test(path) && roots.includes(folderOf(path))),
    ...otherBuildFiles,
  ];
  // A build opens the submodules that it uses, so one inside its folder is never unread.
  const ownEntries = entries.filter(
    ({ path, target }) =>
      target.kind !== "submodule" ||
      options.submoduleRefusals === undefined ||
      !isInsideAny(path, markedFolders),
  );
  const submodules = ownEntries.flatMap(({ target }) =>
    target.kind === "submodule" ? target.entry : [],
  );
  const ignored = [
    ...ignoredPaths.filter((path) => hasManifestExtension({ path }) || isBuildFile(path, options)),
    ...(buildsOutermost ? files.flatMap(({ path }) => (path.endsWith(".json") ? path : [])) : []),
  ];
  const buildFolders = new Set(builds.map(({ path }) => folderOf(path)));
  return {
    folder,
    plain: standaloneFiles.filter(isManifest),
    builds,
    overrides: files.filter(
      ({ path }) =>
        OVERRIDE_FILE.test(path) &&
        (buildFolders.has(folderOf(path)) || !isInsideAny(path, markedFolders)),
    ),
    unrecognized: standaloneFiles.filter(
      (file) => !isManifest(file) && !isNonManifestFile(file.path),
    ),
    unread: [
      ...ownEntries.flatMap((each) => describeUnreadEntry(each, options)),
      ...unbuilt.map((where) => ({ where, fault })),
    ],
    ...(ignored.length > 0 && { ignored }),
    ...(submodules.length > 0 && { submodules }),
    problems: [...ignoreProblems, ...problems, ...entries.flatMap(findLinkProblem)],
  };
}

/**
 * Finds the folders that a tool builds. The outermost build file decides which tool that is. If a
 * folder has both a chart and a kustomization, the kustomization wins.
 */
function findBuilds(
  files: readonly SelectedFile[],
  markedFolders: ReadonlySet<string>,
  options: SelectOptions,
): {
  readonly kustomizations: ReadonlyMap<string, string>;
  readonly others: readonly SelectedFile[];
} {
  const kustomizationTexts = new Map(
    files
      .filter(({ path }) => KUSTOMIZATION_FILE.test(path))
      .map(({ path, entry }) => [folderOf(path), options.textOf(entry.path) ?? ""]),
  );
  const otherToolFolders = new Set(
    [...markedFolders].filter(
      (folder) => !kustomizationTexts.has(folder) && !isInsideAny(folder, markedFolders),
    ),
  );
  return {
    kustomizations: new Map(
      [...kustomizationTexts].filter(([folder]) => !isInsideAny(folder, otherToolFolders)),
    ),
    others: files.filter(
      ({ path }) => isBuildFile(path, options) && otherToolFolders.has(folderOf(path)),
    ),
  };
}

/**
 * Lists the entries that are not ignored, without duplicates. It follows symlinks to folders.
 * Ignore rules match the path that a checkout shows (`checkoutPath`), not the link's target.
 */
function walk(
  start: string,
  tree: SourceTree,
  options: SelectOptions,
): {
  readonly walked: readonly WalkedEntry[];
  readonly ignoredPaths: readonly string[];
  readonly ignoreProblems: readonly Problem[];
} {
  const reportsFolder = normalizeFolder(options.reportsPath);
  const ignoreFiles = new Map<string, string>();
  const visitedPaths = new Set<string>();
  const found: WalkedEntry[] = [];
  const ignoredPaths: string[] = [];
  const folders = [{ folder: start, checkoutFolder: start }];
  for (const { folder, checkoutFolder } of folders) {
    const listedEntries = tree
      .list(folder)
      .filter(({ path }) => reportsFolder === "." || !isWithin(path, reportsFolder))
      .filter(({ path }) => !belongsToChild(path, options))
      .map((entry) => ({
        path: entry.path,
        kind: entry.kind,
        checkoutPath:
          folder === "." || folder === checkoutFolder
            ? entry.path
            : checkoutFolder + entry.path.slice(folder.length),
        target:
          entry.kind === "file" ? ({ kind: "file", entry } as const) : tree.resolve(entry.path),
      }));
    for (const { path, kind, checkoutPath } of listedEntries) {
      if (kind !== "file" || !isIgnoreFile(path)) continue;
      ignoreFiles.set(folderOf(checkoutPath), options.textOf(path) ?? "");
    }
    const isIgnored = buildIgnoreMatcher(ignoreFiles);
    const includedEntries: typeof listedEntries = [];
    for (const entry of listedEntries) {
      const { path, checkoutPath, target } = entry;
      if (isIgnored(checkoutPath, target.kind !== "file")) ignoredPaths.push(path);
      else includedEntries.push(entry);
    }
    const markedFolders = findFoldersWithBuildFile(includedEntries, options);
    for (const entry of includedEntries.filter(({ path }) => !visitedPaths.has(path))) {
      const { path, checkoutPath, target } = entry;
      visitedPaths.add(path);
      if (target.kind !== "folder") found.push(entry);
      else if (isInsideAny(path, markedFolders) || target.path === start) continue;
      // Following a link to a parent folder would also deploy the stack's sibling environments.
      else if (isWithin(start, target.path) || folders.length > LINKED_FOLDERS_MAX) {
        found.push(entry);
      } else folders.push({ folder: target.path, checkoutFolder: checkoutPath });
    }
  }
  const ignoreProblems = [...ignoreFiles].flatMap(([folder, text]) =>
    findLongRules(normalizeFolder(`${folder}/${IGNORE_FILE}`), text),
  );
  return { walked: found, ignoredPaths, ignoreProblems };
}

export function belongsToChild(
  path: string,
  { childPaths }: Pick<SelectOptions, "childPaths">,
): boolean {
  if (childPaths === undefined || childPaths.size === 0) return false;
  return [path, ...ancestorsOf(path)].some((each) => childPaths.has(each));
}

function describeUnreadEntry(
  { path, target }: WalkedEntry,
  options: SelectOptions,
): readonly SkippedInput[] {
  if (target.kind === "submodule") {
    return [{ where: path, fault: explainSubmodule(target.entry, options) }];
  }
  if (target.kind === "folder") {
    const fault = `the symlink points to a parent of the stack, or more than ${LINKED_FOLDERS_MAX} folders are linked`;
    return [{ where: path, fault }];
  }
  const isBroken =
    target.kind === "missing" && !isNonManifestFile(path) && !hasManifestExtension({ path });
  return isBroken ? [{ where: path, fault: "the symlink is broken" }] : [];
}

function findLinkProblem({ path, target }: WalkedEntry): readonly Problem[] {
  const isBroken = target.kind === "missing" && hasManifestExtension({ path });
  if (!isBroken && target.kind !== "outside") return [];
  const what = isBroken ? "the symlink is broken" : "the symlink leaves the repository";
  const expected = "a target in the repository, or the link listed in .lockstepignore";
  return [{ where: path, what, expected }];
}

function findFoldersWithBuildFile(
  files: readonly { readonly path: string }[],
  options: SelectOptions,
): ReadonlySet<string> {
  return new Set(
    files.filter(({ path }) => isBuildFile(path, options)).map(({ path }) => folderOf(path)),
  );
}

function isInsideAny(path: string, folders: ReadonlySet<string>): boolean {
  return folders.size > 0 && ancestorsOf(path).some((folder) => folders.has(folder));
}

export function isBuildFile(path: string, { markers }: Pick<SelectOptions, "markers">): boolean {
  return markers.includes(lastSegmentOf(path));
}

export function hasManifestExtension({ path }: { readonly path: string }): boolean {
  return MANIFEST_FILE.test(path);
}

export function isIgnoreFile(path: string): boolean {
  return path === IGNORE_FILE || path.endsWith(`/${IGNORE_FILE}`);
}

function findLimitProblems(count: number, max: number, noun: string): readonly Problem[] {
  const expected = `at most ${max}; split the stack or list some in .lockstepignore`;
  return count > max ? [{ where: ".", what: `the stack has ${count} ${noun}`, expected }] : [];
}

/** The file that lists paths to skip, in `.gitignore` syntax. */
const IGNORE_FILE = ".lockstepignore";

/**
 * Builds a predicate from a repository's ignore files. As in Git, a deeper file wins, and a path
 * below an ignored folder cannot be re-included. Unlike in Git, a deeper file that re-includes a
 * folder must re-include its files too. Changing that would deploy files that stacks now skip.
 *
 * @param files - The text of each ignore file, by its folder.
 * @see https://git-scm.com/docs/gitignore
 */
export function buildIgnoreMatcher(
  files: ReadonlyMap<string, string>,
): (path: string, isFolder: boolean) => boolean {
  const rules = mapValues(files, (text) =>
    text
      .replace(/^\uFEFF/, "")
      .split(/\r?\n/)
      .flatMap((line) => compileIgnoreLine(line) ?? []),
  );
  const verdictsByFolder = new Map<string, Verdicts>([[".", new Map()]]);

  function judge(path: string, isFolder: boolean): Verdicts {
    const above = judgeFolder(folderOf(path));
    if (isIgnoredByDeepest(above)) return above;
    return new Map(
      ancestorsOf(path).flatMap((folder) => {
        const lines = rules.get(folder);
        if (lines === undefined) return [];
        if (above.get(folder) === true) return [[folder, true] as const];
        const names = (folder === "." ? path : path.slice(folder.length + 1)).split("/");
        const match = lines.findLast((line) => line.matches(names, isFolder));
        return match === undefined ? [] : [[folder, !match.isNegated] as const];
      }),
    );
  }

  function judgeFolder(folder: string): Verdicts {
    const verdicts = verdictsByFolder.get(folder) ?? judge(folder, true);
    verdictsByFolder.set(folder, verdicts);
    return verdicts;
  }

  return (path, isFolder) => rules.size > 0 && isIgnoredByDeepest(judge(path, isFolder));
}

/** Whether each ignore file that has a rule for a path ignores it, by the file's folder, deepest first. */
type Verdicts = ReadonlyMap<string, boolean>;

function isIgnoredByDeepest(verdicts: Verdicts): boolean {
  return verdicts.values().next().value === true;
}

/** Which of the folders with a kustomization are built. */
interface KustomizeRoots {
  /** The folders that are built on their own, sorted. */
  readonly roots: readonly string[];
  /**
   * The kustomizations that are never built, sorted. Each is nested in another kustomization's
   * folder, and no root refers to it.
   */
  readonly unused: readonly string[];
}

function chooseOutermost(kustomizations: ReadonlyMap<string, string>): KustomizeRoots {
  const roots = [...kustomizations.keys()].filter(
    (folder) => !ancestorsOf(folder).some((each) => each !== folder && kustomizations.has(each)),
  );
  return { roots: roots.toSorted(), unused: [] };
}

/** The fields of a kustomization that may name other folders. */
const REFERENCE_FIELDS = ["resources", "bases", "components", "generators", "transformers"];

/**
 * Decides which kustomizations are built on their own. A referenced kustomization is built as part
 * of its referrer. A nested one is not a root, unless it refers to its parent (an overlay below its
 * base). Kustomizations that refer to each other are all roots, so that kustomize reports the
 * cycle.
 *
 * @param kustomizations - The text of each kustomization, by folder. At most `KUSTOMIZATIONS_MAX`.
 * @see https://kubectl.docs.kubernetes.io/references/kustomize/kustomization/
 */
function chooseKustomizeRoots(
  kustomizations: ReadonlyMap<string, string>,
  tree: SourceTree,
): KustomizeRoots {
  const folders = [...kustomizations.keys()].toSorted();
  const references = new Map<string, readonly string[]>();
  for (const [folder, text] of kustomizations) {
    references.set(
      folder,
      referencesOf(folder, text, tree).filter((each) => kustomizations.has(each)),
    );
  }
  const reachable = mapValues(references, (direct) =>
    findReachable(direct, (each) => references.get(each) ?? []),
  );
  const candidateRoots = folders.filter((folder) => isCandidateRoot(folder, reachable));
  const roots = candidateRoots.filter(
    (folder) => !candidateRoots.some((referrer) => isPartOf(folder, referrer, reachable)),
  );
  const builtKustomizations = new Set(
    roots.flatMap((root) => [root, ...(reachable.get(root) ?? [])]),
  );
  return { roots, unused: folders.filter((folder) => !builtKustomizations.has(folder)) };
}

/**
 * For each folder, the folders that it refers to, directly or indirectly. A folder includes itself
 * only in a cycle.
 */
type ReachableFolders = ReadonlyMap<string, ReadonlySet<string>>;

function isCandidateRoot(folder: string, reachable: ReachableFolders): boolean {
  return ancestorsOf(folder).every(
    (ancestor) => !reachable.has(ancestor) || reachable.get(folder)?.has(ancestor) === true,
  );
}

function isPartOf(folder: string, referrer: string, reachable: ReachableFolders): boolean {
  return (
    reachable.get(referrer)?.has(folder) === true && reachable.get(folder)?.has(referrer) !== true
  );
}

/**
 * The repository folders that a kustomization refers to. Invalid YAML gives none, and kustomize
 * reports the error.
 */
function referencesOf(folder: string, text: string, tree: SourceTree): readonly string[] {
  const [document] = listDocuments(text, 1);
  return REFERENCE_FIELDS.flatMap((field) => textsAt(document?.value, field)).flatMap((target) => {
    const found = tree.resolve(`${folder}/${target}`);
    return found.kind === "folder" ? [found.path] : [];
  });
}

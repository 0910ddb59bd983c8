import pLimit from "p-limit";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import {
  checkOverrideFile,
  OVERRIDE_FILE,
  SKIP_MARKER,
} from "../../../core/manifests/files/argocd-files.ts";
import {
  describeFluxRule,
  type FluxRule,
  findFluxExclusions,
  SOURCE_IGNORE,
} from "../../../core/manifests/files/flux-exclusions.ts";
import { findLongRules } from "../../../core/manifests/files/ignore-lines.ts";
import {
  belongsToChild,
  EMPTY_SELECTION,
  type FileSelection,
  hasManifestExtension,
  isBuildFile,
  isIgnoreFile,
  isTextNeeded,
  type SelectedFile,
} from "../../../core/manifests/files/selection.ts";
import {
  ancestorsOf,
  folderOf,
  isWithin,
  normalizeFolder,
  type TreeEntry,
} from "../../../core/manifests/files/source-tree.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import { explainUnreadFile } from "../../../core/manifests/files/unread-input.ts";
import type { SkippedInput, Warning } from "../../../core/manifests/manifest.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { lengthOfMatching, offload } from "../../../workers/pool.ts";
import { takeTurn } from "../../runtime/turns.ts";
import { selectDirectory } from "./directory.ts";
import { withOverlay } from "./overlay.ts";
import { withPublishedChart } from "./published-chart.ts";
import type { RenderSource, SelectionOptions } from "./selection-options.ts";
import { attachesSubmodules, ExpandedCommit } from "./submodules.ts";

/** The maximum number of concurrent blob reads. */
const READS_MAX = 16;

/** A stack may have any number of files that are no manifests. Other work gets a turn after this many. */
const FILES_PER_STEP = 500;

interface SourceOptions extends SelectionOptions {
  /** The file names that mark a folder as a build, such as `Chart.yaml`. */
  readonly markers: readonly string[];
  readonly childPaths: ReadonlySet<string>;
  readonly submoduleRefusals: ReadonlyMap<string, string> | undefined;
}

export interface SourceSelection extends FileSelection {
  /**
   * The files that Flux would exclude, each with the rule that excludes it. With
   * `conventions: flux`, they are not selected.
   */
  readonly fluxRules: ReadonlyMap<string, FluxRule>;
  readonly warnings: readonly Warning[];
  readonly hasLinks: boolean;
}

/**
 * Selects the files of a commit to render. The result also lists files that no renderer reads but
 * that may define objects.
 * @param childPaths The paths of children. One that contains the stack's own path is ignored.
 */
export async function selectSource(
  commit: string,
  settings: SelectionOptions,
  childPaths: readonly string[] = [],
): Promise<SourceSelection> {
  const expanded = new ExpandedCommit(commit, settings);
  const options = {
    ...settings,
    submoduleRefusals: attachesSubmodules(settings) ? expanded.refusals : undefined,
    markers: settings.renderers.flatMap(({ markers }) => markers),
    childPaths: new Set(childPaths.filter((each) => !isWithin(settings.path, each))),
  };
  // Each round opens the submodules that the previous one met, and may meet nested ones.
  for (;;) {
    const selection = await selectIn(commit, { ...options, source: expanded.openSource() });
    const wanted = options.submoduleRefusals && selection.submodules;
    if (!(await expanded.expand(wanted ?? []))) return selection;
  }
}

async function selectIn(commit: string, options: SourceOptions): Promise<SourceSelection> {
  const { source } = options;
  const obeysRules = hasTrait(options.conventions, "readsSourceIgnore");
  const stackEntries = options.isChartOnly === true ? [] : await listStackEntries(commit, options);
  const { fluxRules, ruleProblems } = await readFluxRules(commit, stackEntries, options);
  const hasLinks = stackEntries.some(({ kind }) => kind === "symlink");
  const allEntries = hasLinks ? await source.readRepositoryTree(commit) : stackEntries;
  const entries = obeysRules
    ? allEntries.filter(({ path }) => !fluxRules.has(path) || isIgnoreFile(path))
    : allEntries;
  const texts = await readTexts(entries.filter(isTextNeeded), source);
  if (entries.length > FILES_PER_STEP) await takeTurn();
  const { selection: directorySelection, kustomize } = await selectDirectory(
    async (directory) =>
      options.isChartOnly === true
        ? EMPTY_SELECTION
        : options.cache.selection.select(entries, texts, options, directory),
    options,
  );
  const selection = await withPublishedChart(directorySelection, options);
  const limit = pLimit(READS_MAX);
  const skippedInputs = await inspectUnrenderedFiles(selection.unrecognized, options);
  const overrideProblems = await limit.map(
    hasTrait(options.conventions, "ignoresOverrideFiles") ? [] : selection.overrides,
    async ({ path, entry }) => {
      const text = await readText(entry, source);
      await takeTurn();
      return checkOverrideFile(path, text);
    },
  );
  const isSkipped = await limit.map(selection.builds, async (file) =>
    isSkippedBuild(file, options),
  );
  const builds = selection.builds.filter((_, index) => isSkipped[index] !== true);
  const checkedSelection = {
    ...selection,
    builds,
    ignored: [
      ...(selection.ignored ?? []),
      ...selection.builds.filter((_, index) => isSkipped[index] === true).map(({ path }) => path),
      ...(obeysRules ? [...fluxRules.keys()] : []).filter((path) => hasManifestExtension({ path })),
    ],
    unread: [...selection.unread, ...skippedInputs],
    problems: [
      ...(obeysRules
        ? [
            ...ruleProblems,
            ...explainExcludedPath(selection.problems, stackEntries, fluxRules, options),
          ]
        : selection.problems),
      ...overrideProblems.flat(),
    ],
  };
  return {
    ...(await withOverlay(checkedSelection, { ...options, kustomize })),
    fluxRules,
    hasLinks,
    warnings: [
      ...warnOfUnreadSubmodules(selection),
      ...(obeysRules ? await warnOfDefaultRules(stackEntries, fluxRules, options) : []),
    ],
  };
}

/** Without a submodule's manifests, the stack would look in sync. */
function warnOfUnreadSubmodules({ submodules = [], unread }: FileSelection): readonly Warning[] {
  return unread
    .filter(({ where }) => submodules.some(({ path }) => path === where))
    .map(({ where, fault }) => ({ where, what: `its manifests are not applied: ${fault}` }));
}

/**
 * Rewords the error for a stack path that seems to be missing only because Flux's rules exclude all
 * of its files.
 */
function explainExcludedPath(
  problems: readonly Problem[],
  stackEntries: readonly TreeEntry[],
  rules: ReadonlyMap<string, FluxRule>,
  { path }: SourceOptions,
): readonly Problem[] {
  const [rule] = rules.values();
  if (rule === undefined || !stackEntries.every((each) => rules.has(each.path))) return problems;
  const what = `all of its files are excluded, such as by ${describeFluxRule(rule)}`;
  const expected = `another path, or a later rule "!/${normalizeFolder(path)}"`;
  return problems.map((each) =>
    each.where === normalizeFolder(path) ? { ...each, what, expected } : each,
  );
}

async function listStackEntries(
  commit: string,
  options: SourceOptions,
): Promise<readonly TreeEntry[]> {
  const { source } = options;
  const stackPath = normalizeFolder(options.path);
  const stackEntries = (await source.readTree(commit)).filter(
    ({ path, kind }) =>
      isWithin(path, stackPath) || (kind === "submodule" && isWithin(stackPath, path)),
  );
  if (!isBuildFile(stackPath, options)) return stackEntries;
  // The path names a file such as `Chart.yaml`, so Argo CD's override files are beside it.
  const siblingFiles = (await source.readRepositoryTree(commit)).filter(
    ({ path }) =>
      folderOf(path) === folderOf(stackPath) && (OVERRIDE_FILE.test(path) || isIgnoreFile(path)),
  );
  return siblingFiles.some(({ path }) => OVERRIDE_FILE.test(path))
    ? [...stackEntries, ...siblingFiles]
    : stackEntries;
}

/**
 * Finds the files that Flux would exclude. Flux reads `.sourceignore` files in the whole
 * repository, so those above the stack's path count too.
 */
async function readFluxRules(
  commit: string,
  stackEntries: readonly TreeEntry[],
  options: SourceOptions,
): Promise<Pick<SourceSelection, "fluxRules"> & { readonly ruleProblems: readonly Problem[] }> {
  const { source, path: stackPath, sourceIgnore = "" } = options;
  const parentIgnoreFiles = await Promise.all(
    ancestorsOf(normalizeFolder(stackPath)).map(async (folder) =>
      source.findFile(commit, normalizeFolder(`${folder}/${SOURCE_IGNORE}`)),
    ),
  );
  const stackIgnoreFiles = stackEntries.filter(
    ({ path, kind }) =>
      kind === "file" && (path === SOURCE_IGNORE || path.endsWith(`/${SOURCE_IGNORE}`)),
  );
  const texts = await readTexts(
    [...parentIgnoreFiles.filter((each) => each !== undefined), ...stackIgnoreFiles],
    source,
  );
  // The rules are for the files of a submodule, which they may include although its own path matches.
  const paths = stackEntries.flatMap(({ path, kind }) =>
    kind === "submodule" && options.submoduleRefusals !== undefined ? [] : path,
  );
  const ruleProblems = [...texts, ["source.ignore", sourceIgnore] as const]
    .filter(([file]) => paths.length > 0 && !belongsToChild(file, options))
    .flatMap(([file, text]) => findLongRules(file, text));
  const length = lengthOfMatching([...texts.values(), sourceIgnore], paths.length);
  const fluxRules = await offload(length, findFluxExclusions, paths, texts, sourceIgnore);
  return { fluxRules, ruleProblems };
}

/**
 * Warns about manifests that Flux's default ignore rules exclude. Flux may still have applied them: `flux
 * build` always uses the default rules, but source-controller drops them once a repository has its own.
 */
async function warnOfDefaultRules(
  stackEntries: readonly TreeEntry[],
  rules: ReadonlyMap<string, FluxRule>,
  options: SourceOptions,
): Promise<readonly Warning[]> {
  const warnings: Warning[] = [];
  for (const entry of stackEntries) {
    const { path } = entry;
    const rule = rules.get(path);
    // Only the default rules have no `where`.
    if (rule === undefined || rule.where !== undefined || !hasManifestExtension(entry)) continue;
    if (entry.kind !== "file") continue;
    if ((await inspectUnrenderedFile({ path, entry }, options)).length === 0) continue;
    const what = `the file is skipped by ${describeFluxRule(rule)}; in ${SOURCE_IGNORE}, add "!${rule.pattern}" to apply it or "${rule.pattern}" to confirm`;
    warnings.push({ where: path, what });
  }
  return warnings;
}

/**
 * With `conventions: argocd`: whether a chart or kustomization in a subfolder has the skip marker.
 * Argo CD reads subfolders as plain files, so it honours the marker there.
 */
async function isSkippedBuild(
  { path, entry, published }: SelectedFile,
  options: SourceOptions,
): Promise<boolean> {
  // A published chart comes from a repository or registry, and has no file in Git.
  if (published !== undefined || !hasTrait(options.conventions, "skipsPlainFiles")) return false;
  if (isWithin(normalizeFolder(options.path), folderOf(path))) return false;
  return (await readText(entry, options.source)).includes(SKIP_MARKER);
}

async function readTexts(
  entries: readonly TreeEntry[],
  source: RenderSource,
): Promise<ReadonlyMap<string, string>> {
  return new Map(
    await pLimit(READS_MAX).map(
      entries,
      async (entry) => [entry.path, await readText(entry, source)] as const,
    ),
  );
}

async function readText({ oid }: TreeEntry, source: RenderSource): Promise<string> {
  return decodeText(await source.readBytes(oid)).text;
}

async function inspectUnrenderedFiles(
  files: readonly SelectedFile[],
  options: SourceOptions,
): Promise<readonly SkippedInput[]> {
  const limit = pLimit(READS_MAX);
  const skippedInputs: SkippedInput[] = [];
  for (let start = 0; start < files.length; start += FILES_PER_STEP) {
    if (files.length > FILES_PER_STEP) await takeTurn();
    const results = await limit.map(files.slice(start, start + FILES_PER_STEP), async (file) =>
      inspectUnrenderedFile(file, options),
    );
    skippedInputs.push(...results.flat());
  }
  return skippedInputs;
}

/** Reports a file that no renderer reads if it may define objects. Such a file blocks pruning. */
async function inspectUnrenderedFile(
  file: SelectedFile,
  { source, cache }: SourceOptions,
): Promise<readonly SkippedInput[]> {
  // Of the path, only the extension matters, so copies of a file share one entry.
  const key = `${file.path.slice(file.path.lastIndexOf("."))}\n${file.entry.oid}`;
  const cached = cache.inspectedFiles.get(key);
  if (cached !== undefined) return cached.map(({ fault }) => ({ where: file.path, fault }));
  let reason: string | undefined;
  try {
    reason = explainUnreadFile(file.path, await source.readBytes(file.entry.oid));
  } catch (error) {
    if (!(error instanceof SourceError) || error.code !== "too-large") throw error;
    reason = error.message;
  }
  const skippedInputs = reason === undefined ? [] : [{ where: file.path, fault: reason }];
  cache.inspectedFiles.set(key, skippedInputs);
  return skippedInputs;
}

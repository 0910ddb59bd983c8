import { posix } from "node:path";
import { hasPlaceholderSettings } from "../../core/children/settings/record.ts";
import { isSetStack, type StackConfig } from "../../core/config/agent-config.ts";
import { KUSTOMIZATION_FILE } from "../../core/manifests/files/selection.ts";
import {
  ancestorsOf,
  folderOf,
  isWithin,
  normalizeFolder,
  type TreeEntry,
} from "../../core/manifests/files/source-tree.ts";
import {
  PUBLISHED_CHART_FOLDER,
  valuesFolderOf,
} from "../../core/manifests/render/published-chart.ts";
import { parseShortYaml } from "../../core/manifests/yaml/parser.ts";
import { Index } from "../../core/model/base/collections.ts";
import { type Json, listAt, textAt } from "../../core/model/object/json.ts";
import { TimeSlices } from "../runtime/turns.ts";
import { namesPath } from "../source/render/published-chart.ts";
import type { RenderSource } from "../source/render/selection-options.ts";
import { readEditable } from "./draft-commit.ts";

/** Finds the files of a repository that more than one build reads. */
export class SharedFiles {
  /** For each path, the kustomizations, charts and symlinks that refer to it. */
  readonly #referrers = new Index<TreeEntry>();
  readonly #otherStacks: readonly StackConfig[];
  /** The `source.path` of each other stack that may share the files under that path. */
  readonly #otherStackPaths: readonly string[];
  readonly #kustomizationFolders = new Set<string>();

  /** @param otherStacks The other stacks that follow the same branch as `stack`. */
  static async read(
    entries: readonly TreeEntry[],
    source: RenderSource,
    otherStacks: readonly StackConfig[],
    stack?: StackConfig,
  ): Promise<SharedFiles> {
    const sharedFiles = new SharedFiles(otherStacks, stack);
    const slices = new TimeSlices();
    for (const entry of entries.filter(mayReferToFiles)) {
      if (KUSTOMIZATION_FILE.test(entry.path)) {
        sharedFiles.#kustomizationFolders.add(folderOf(entry.path));
      }
      const text = (await readEditable(source, entry.oid)) ?? "";
      const references = entry.kind === "symlink" ? [text] : referencesIn(entry.path, text);
      await slices.nextIfOver();
      for (const reference of references) {
        const path = normalizeFolder(posix.join(folderOf(entry.path), reference));
        sharedFiles.#referrers.add(path, entry);
      }
    }
    return sharedFiles;
  }

  private constructor(otherStacks: readonly StackConfig[], stack: StackConfig | undefined) {
    this.#otherStacks = otherStacks;
    this.#otherStackPaths = otherStacks.flatMap((other) => {
      const { name, parent, source } = other;
      // A set does not read the files in its path, nor does a child with no valid settings.
      if (isSetStack(other) || hasPlaceholderSettings(other)) return [];
      const path = normalizeFolder(source.path);
      // An ancestor of `stack` skips the folders of its children, so it does not share their files.
      const isExcludedByAncestor =
        stack?.parent?.lineage.includes(name) === true &&
        !isWithin(path, normalizeFolder(stack.source.path));
      // A chart-only stack takes nothing but values files from Git; `isFileShared` checks those.
      return isExcludedByAncestor || parent?.isChartOnly === true ? [] : [path];
    });
  }

  /** Whether another build or stack uses the kustomization file or Chart.yaml `buildFile`. */
  isBuildShared(buildFile: string): boolean {
    return (
      this.#hasOtherReferrer(folderOf(buildFile), buildFile) ||
      this.#hasOtherReferrer(buildFile, buildFile) ||
      this.#isInSymlinkedFolder(buildFile) ||
      this.#otherStackPaths.some((path) => isWithin(buildFile, path))
    );
  }

  /** Whether the file is referred to by another build, a symlink or another stack's settings. */
  isFileShared(path: string, buildFile: string): boolean {
    return (
      this.#hasOtherReferrer(path, buildFile) ||
      this.#otherStacks.some(({ source, helm }) => {
        const folder = valuesFolderOf(source.path);
        const isSameChart =
          helm.chart === undefined &&
          folderOf(buildFile) !== PUBLISHED_CHART_FOLDER &&
          isWithin(buildFile, folder);
        const base = isSameChart ? folderOf(buildFile) : folder;
        return helm.valuesFiles.some((reference) => namesPath(base, reference, path));
      })
    );
  }

  /**
   * Whether another build or stack reads `path`, directly or through a chain of kustomizations.
   *
   * @param buildPaths All files that our own build reads.
   */
  isSharedTransitively(path: string, buildPaths: readonly string[]): boolean {
    const fileAndReferrers = new Set([path]);
    for (const file of fileAndReferrers) {
      if (
        !buildPaths.includes(file) ||
        this.#isInSymlinkedFolder(file) ||
        this.#isSelectedByOtherStack(file)
      ) {
        return true;
      }
      for (const name of KUSTOMIZATION_FILE.test(file) ? [file, folderOf(file)] : [file]) {
        for (const referrer of this.#referrers.get(name)) fileAndReferrers.add(referrer.path);
      }
    }
    return false;
  }

  /**
   * Whether another stack selects this file directly. A file below a kustomization is not selected: it is
   * read only through that kustomization.
   */
  #isSelectedByOtherStack(file: string): boolean {
    const enclosingKustomizations = ancestorsOf(file).filter(
      (folder) =>
        this.#kustomizationFolders.has(folder) &&
        !(KUSTOMIZATION_FILE.test(file) && folder === folderOf(file)),
    );
    const components = this.#otherStacks.flatMap(({ source, kustomize }) =>
      (kustomize?.components ?? []).map((each) => normalizeFolder(posix.join(source.path, each))),
    );
    return [...this.#otherStackPaths, ...components].some(
      (path) =>
        isWithin(file, path) && !enclosingKustomizations.some((folder) => isWithin(folder, path)),
    );
  }

  #isInSymlinkedFolder(path: string): boolean {
    return ancestorsOf(path).some((folder) =>
      [...this.#referrers.get(folder)].some(({ kind }) => kind === "symlink"),
    );
  }

  #hasOtherReferrer(path: string, buildFile: string): boolean {
    return [...this.#referrers.get(path)].some((referrer) => referrer.path !== buildFile);
  }
}

function mayReferToFiles({ kind, path }: TreeEntry): boolean {
  return (
    kind === "symlink" ||
    (kind === "file" && (KUSTOMIZATION_FILE.test(path) || posix.basename(path) === "Chart.yaml"))
  );
}

/** Fields of a kustomization that hold paths, or lists of entries that do. */
const PATH_FIELDS =
  /^(?:resources|bases|components|generators|transformers|patches\w*|path|helmCharts|valuesFile|additionalValuesFiles|\w+Generator|files|envs)$/;

function referencesIn(path: string, text: string): readonly string[] {
  const [document] = parseShortYaml(text, 1);
  const root = document?.value ?? null;
  if (!KUSTOMIZATION_FILE.test(path)) {
    return listAt(root, "dependencies").flatMap((each) => [
      `charts/${textAt(each, "name")}`,
      ...(/^file:\/\/(.+)/.exec(textAt(each, "repository") ?? "")?.slice(1) ?? []),
    ]);
  }
  const chartHome = textAt(root, "helmGlobals", "chartHome") ?? "charts";
  return [
    ...pathsIn(root),
    ...listAt(root, "helmCharts").map((each) => `${chartHome}/${textAt(each, "name")}`),
  ];
}

function pathsIn(value: Json): readonly string[] {
  // A generator's file may be written as `key=path`.
  if (typeof value === "string") return [value, value.slice(value.indexOf("=") + 1)];
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, member]) =>
    Array.isArray(value) || PATH_FIELDS.test(key) ? pathsIn(member) : [],
  );
}

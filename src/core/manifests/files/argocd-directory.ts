// Source: GetAppSourceType and findManifests in reposerver/repository/repository.go, in
// github.com/argoproj/argo-cd.

import { matchesGlob } from "../../model/base/glob.ts";
import type { Problem } from "../../model/base/problem.ts";
import { isSkippedByArgoCd, OVERRIDE_FILE } from "./argocd-files.ts";
import {
  type FileSelection,
  type FolderFilter,
  KUSTOMIZATION_FILE,
  type SelectOptions,
  selectFiles,
} from "./selection.ts";
import { folderOf, isWithin, type TreeEntry } from "./source-tree.ts";

/** `stacks[].source.directory`. */
export interface DirectorySettings {
  readonly recurse?: boolean | undefined;
  readonly include?: string | undefined;
  readonly exclude?: string | undefined;
  readonly disableExtensionFilter?: boolean | undefined;
  readonly build?: "helm" | "kustomize" | undefined;
  readonly application?: string | undefined;
}

const MANIFEST_FILE = /\.(?:yaml|yml|json|jsonnet)$/;
const CHART_FILE = /(?:^|\/)Chart\.yaml$/;

const BUILD_FILE_BY_TOOL = { helm: CHART_FILE, kustomize: KUSTOMIZATION_FILE };

/** `selectFiles` with plain data for its functions, so that a worker can run it. */
export function selectFromTexts(
  entries: readonly TreeEntry[],
  texts: ReadonlyMap<string, string>,
  options: Omit<SelectOptions, "filter" | "textOf">,
  directory: DirectorySettings | undefined,
): FileSelection {
  const filter = directory && argoDirectoryFilter(directory);
  return selectFiles(entries, { ...options, filter, textOf: (path) => texts.get(path) });
}

/**
 * Selects the files that Argo CD reads in a folder: its own kustomization or chart, or else plain
 * manifests. Each setting that selects files forces plain manifests.
 */
function argoDirectoryFilter(settings: DirectorySettings): FolderFilter {
  const { recurse = false, include, exclude, build, disableExtensionFilter = false } = settings;
  const forcesPlainManifests =
    recurse || disableExtensionFilter || (include ?? exclude) !== undefined;
  return (entries, folder, textOf) => {
    const directEntries = entries.filter(({ path }) => folderOf(path) === folder);
    const tool = (["kustomize", "helm"] as const).find(
      (candidate) =>
        !forcesPlainManifests &&
        (build ?? candidate) === candidate &&
        directEntries.some(({ path }) => BUILD_FILE_BY_TOOL[candidate].test(path)),
    );
    if (tool !== undefined) {
      // Drop nested kustomizations, so that they are built only if the folder's own kustomization
      // refers to them.
      const buildEntries = entries.filter(
        ({ path }) =>
          !KUSTOMIZATION_FILE.test(path) || (tool === "kustomize" && folderOf(path) === folder),
      );
      return { entries: buildEntries, problems: [] };
    }
    const overrides = directEntries.filter(({ path }) => OVERRIDE_FILE.test(path));
    if (build !== undefined) {
      const expected = `${build === "helm" ? "a Chart.yaml" : "a kustomization.yaml"}, and no recurse, include or exclude`;
      const what = `the folder cannot be built with ${build}`;
      return { entries: overrides, problems: [{ where: folder, what, expected }] };
    }
    const entriesToRead = entries.filter(
      ({ path, target }) =>
        isWithin(path, folder) &&
        !(KUSTOMIZATION_FILE.test(path) && isSkippedByArgoCd(textOf(path) ?? "")) &&
        ((target.kind === "submodule" && recurse) ||
          isSelectedManifest(folder === "." ? path : path.slice(folder.length + 1), settings)),
    );
    const problems = entriesToRead.flatMap(({ path }) => findUnsupportedFileProblem(path) ?? []);
    if (problems.length > 0) return { entries: overrides, problems };
    return {
      entries: [...overrides, ...entriesToRead],
      problems,
      areAllManifests: disableExtensionFilter,
    };
  };
}

function isSelectedManifest(
  path: string,
  { recurse, include, exclude, disableExtensionFilter }: DirectorySettings,
): boolean {
  return (
    (recurse === true || !path.includes("/")) &&
    (disableExtensionFilter === true || MANIFEST_FILE.test(path)) &&
    !CHART_FILE.test(path) &&
    !OVERRIDE_FILE.test(path) &&
    (include === undefined || matchesGlob(include, path)) &&
    (exclude === undefined || !matchesGlob(exclude, path))
  );
}

function findUnsupportedFileProblem(where: string): Problem | undefined {
  const expected = "the file in the directory's exclude pattern";
  if (where.endsWith(".jsonnet")) return { where, what: "Jsonnet is not supported", expected };
  const what = "a kustomization is not built in a directory of plain manifests";
  return KUSTOMIZATION_FILE.test(where) ? { where, what, expected } : undefined;
}

import { posix } from "node:path";
import {
  type FileSelection,
  KUSTOMIZATION_FILE,
  type SelectedFile,
} from "../../../core/manifests/files/selection.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import {
  isHelmValuesText,
  PUBLISHED_CHART_FOLDER,
  valuesFolderOf,
} from "../../../core/manifests/render/published-chart.ts";
import { withoutOptionalPrefix } from "../../../core/manifests/render/settings.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { matchesGlob } from "../../../core/model/base/glob.ts";
import { offload } from "../../../workers/pool.ts";
import type { SelectionOptions } from "./selection-options.ts";

/** The repository path of an entry of `helm.valuesFiles` or `helm.fileParameters`. */
export function valuesPath(folder: string, entry: string): string {
  const reference = withoutOptionalPrefix(entry);
  return posix.join(reference.startsWith("/") ? "." : folder, reference.replace(/^\/+/, ""));
}

/** Whether such an entry, which for an Application may be a glob, names this repository path. */
export function namesPath(folder: string, entry: string, path: string): boolean {
  const pattern = valuesPath(folder, entry);
  return pattern === path || matchesGlob(pattern.replaceAll("**/", "{**/,}"), path, "/");
}

/**
 * Adds the stack's chart from a Helm or OCI repository (`helm.chart`) to its builds, and removes
 * all values files from its manifests, even those of other environments. If read as a manifest, a
 * values file could be rejected for having a `kind` key, or block pruning because it is encrypted
 * or lists extra objects.
 */
export async function withPublishedChart(
  selection: FileSelection,
  options: SelectionOptions,
): Promise<FileSelection> {
  const { chart, valuesFiles, fileParameters = [] } = options.helm;
  if (chart === undefined) return selection;
  const valuesFolder = valuesFolderOf(options.path);
  const references = [...valuesFiles, ...fileParameters.map(({ path }) => path)];
  function isUnlisted({ path }: { readonly path: string }): boolean {
    return !references.some((each) => namesPath(valuesFolder, each, path));
  }
  const plain: SelectedFile[] = [];
  const unread = [...selection.unread];
  for (const file of selection.plain.filter(isUnlisted)) {
    if (await isValuesFile(file, options)) unread.push({ where: file.path, fault: null });
    else plain.push(file);
  }
  const kustomizations = selection.builds.filter(({ path }) => KUSTOMIZATION_FILE.test(path));
  const otherCharts = selection.builds.filter((each) => !kustomizations.includes(each));
  const path = `${PUBLISHED_CHART_FOLDER}/Chart.yaml`;
  return {
    ...selection,
    plain,
    unread,
    unrecognized: selection.unrecognized.filter(isUnlisted),
    builds: [
      ...kustomizations,
      { path, entry: { path, kind: "file", oid: "" }, published: { valuesFolder } },
    ],
    problems: [
      ...selection.problems,
      ...otherCharts.map((each) => ({
        where: each.path,
        what: "a stack with helm.chart cannot hold another chart",
        expected: "the chart to be removed, listed in .lockstepignore, or in a stack of its own",
      })),
    ],
  };
}

async function isValuesFile(
  { entry }: SelectedFile,
  { source, cache }: SelectionOptions,
): Promise<boolean> {
  let isValues = cache.valuesFiles.get(entry.oid);
  if (isValues === undefined) {
    // The renderer of plain files reports a file that is too large.
    const bytes = await source.readBytes(entry.oid).catch(tolerate(SourceError, "too-large"));
    isValues =
      bytes !== undefined &&
      (await offload(bytes.length, isHelmValuesText, decodeText(bytes).text));
    cache.valuesFiles.set(entry.oid, isValues);
  }
  return isValues;
}

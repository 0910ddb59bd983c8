import { posix } from "node:path";
import type { ToolName } from "../../../core/catalogue/delivery/tool-names.ts";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import { SKIP_MARKER } from "../../../core/manifests/files/argocd-files.ts";
import { mayBeEncryptedManifest } from "../../../core/manifests/files/ciphertext.ts";
import type { KustomizeSettings } from "../../../core/manifests/files/overlay.ts";
import {
  type FileSelection,
  KUSTOMIZATION_FILE,
  type SelectedFile,
} from "../../../core/manifests/files/selection.ts";
import { folderOf, isWithin, normalizeFolder } from "../../../core/manifests/files/source-tree.ts";
import { decodeManifest } from "../../../core/manifests/files/text-encoding.ts";
import type { SkippedInput } from "../../../core/manifests/manifest.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { parseFileAsync } from "../../../workers/parsing.ts";
import type { SelectionOptions } from "./selection-options.ts";

/**
 * Makes the stack one kustomize build, if it has `kustomize` settings. The settings are added to the
 * folder's kustomization, or to a generated one that lists the folder's manifests and kustomizations.
 */
export async function withOverlay(
  selection: FileSelection,
  options: SelectionOptions,
): Promise<FileSelection> {
  const { kustomize: settings, conventions } = options;
  if (settings === undefined || changesNothing(settings)) return selection;
  const { plain, builds } = selection;
  const chart = builds.find(({ path }) => !KUSTOMIZATION_FILE.test(path));
  if (chart !== undefined) {
    const problem = {
      where: chart.path,
      what: "the stack's kustomize settings cannot be applied to a chart",
      expected: "helm.postRenderers, or a kustomization that lists the chart in helmCharts",
    };
    return { ...selection, plain: [], builds: [], problems: [...selection.problems, problem] };
  }
  const stackPath = normalizeFolder(options.path);
  const folder = selection.folder ?? folderOf(stackPath);
  // A component that only the settings refer to is listed in `selection.unread`. Remove it from
  // there, because the build will read it.
  const components = settings.components.map((each) => normalizeFolder(posix.join(folder, each)));
  const unread = selection.unread.filter(
    ({ where }) => !components.some((each) => isWithin(where, each)),
  );
  const folderKustomization = builds.find(({ path }) => folderOf(path) === folder);
  if (folderKustomization !== undefined && builds.length + plain.length === 1) {
    return {
      ...selection,
      unread,
      builds: [{ ...folderKustomization, overlay: { settings, conventions } }],
    };
  }
  const resources = builds.map(({ path }) => folderOf(path));
  for (const file of plain) {
    const skippedInputs = file.path === stackPath ? [] : await findSkippedInputs(file, options);
    if (skippedInputs.length === 0) resources.push(file.path);
    unread.push(...skippedInputs);
  }
  const path = posix.join(folder, "kustomization.yaml");
  const entry = { path, kind: "file", oid: "" } as const;
  const overlay = { settings, conventions, resources: resources.toSorted() };
  const isEmpty =
    resources.length === 0 && (components.length === 0 || selection.folder === undefined);
  return { ...selection, plain: [], unread, builds: isEmpty ? [] : [{ path, entry, overlay }] };
}

/** Settings that change nothing must not turn plain files into a build, or reject a chart. */
function changesNothing(settings: KustomizeSettings): boolean {
  const { ignoreMissingComponents: _, ...changes } = settings;
  return Object.values<object | string | undefined>(changes).every(
    (each) => Object.keys(each ?? {}).length === 0,
  );
}

/** Why a file is skipped, by the same rules as without kustomize. Empty if it is not skipped. */
async function findSkippedInputs(
  { path, entry }: SelectedFile,
  { source, cache, conventions }: SelectionOptions,
): Promise<readonly SkippedInput[]> {
  const key = `${path}\n${entry.oid}\noverlay`;
  const cached = cache.inspectedFiles.get(key);
  if (cached !== undefined) return cached;
  // The kustomize build reports a file that is too large.
  const bytes = await source.readBytes(entry.oid).catch(tolerate(SourceError, "too-large"));
  const decoded = bytes && decodeManifest(path, bytes);
  const skippedInputs = decoded?.ok
    ? await findSkippedInputsInText(path, decoded.value, conventions)
    : [];
  cache.inspectedFiles.set(key, skippedInputs);
  return skippedInputs;
}

async function findSkippedInputsInText(
  path: string,
  text: string,
  conventions: ToolName | undefined,
): Promise<readonly SkippedInput[]> {
  const isMarked = hasTrait(conventions, "skipsPlainFiles") && text.includes(SKIP_MARKER);
  if (isMarked) return [{ where: path, fault: null }];
  if (mayBeEncryptedManifest(text)) return [];
  const parsed = await parseFileAsync({ path, text });
  return parsed.ok && parsed.value.manifests.length === 0 ? parsed.value.skippedInputs : [];
}

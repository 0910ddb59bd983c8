import {
  applyOverrideFile,
  type OverridableSettings,
} from "../../../core/compat/argocd/overrides.ts";
import type { DirectorySettings } from "../../../core/manifests/files/argocd-directory.ts";
import type { KustomizeSettings } from "../../../core/manifests/files/overlay.ts";
import { EMPTY_SELECTION, type FileSelection } from "../../../core/manifests/files/selection.ts";
import { normalizeFolder } from "../../../core/manifests/files/source-tree.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import type { FileToRender } from "./outputs.ts";
import type { SelectionOptions } from "./selection-options.ts";

/**
 * Selects files according to `source.directory`. If that names an Application, Argo CD's override
 * files (`.argocd-source*.yaml`) are first applied to the settings. They are in the stack's own
 * repository, so they are read with each commit rather than with the declaration.
 */
export async function selectDirectory(
  select: (directory?: DirectorySettings) => Promise<FileSelection>,
  { source, defaultNamespace, directory, helm, kustomize }: SelectionOptions,
): Promise<{
  readonly selection: FileSelection;
  readonly kustomize: KustomizeSettings | undefined;
}> {
  if (directory === undefined) return { selection: await select(), kustomize };
  const initialSelection = await select(directory);
  if (directory.application === undefined || initialSelection.overrides.length === 0) {
    return { selection: initialSelection, kustomize };
  }
  let settings: OverridableSettings = { directory, helm, kustomize };
  for (const name of [".argocd-source.yaml", `.argocd-source-${directory.application}.yaml`]) {
    const path = normalizeFolder(`${initialSelection.folder}/${name}`);
    const file = initialSelection.overrides.find((each) => each.path === path);
    if (file === undefined) continue;
    const { text } = decodeText(await source.readBytes(file.entry.oid));
    const result = applyOverrideFile(settings, { path, text }, defaultNamespace);
    if (!result.ok) {
      return { selection: { ...EMPTY_SELECTION, problems: result.problems }, kustomize };
    }
    settings = result.value;
  }
  const selection = await select(settings.directory);
  return {
    selection: {
      ...selection,
      plain: selection.plain.filter((each) => !selection.overrides.includes(each)),
      builds: selection.builds.map((each): FileToRender => ({ ...each, helm: settings.helm })),
      overrides: [],
    },
    kustomize: settings.kustomize,
  };
}

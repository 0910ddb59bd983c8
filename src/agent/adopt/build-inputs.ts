import { posix } from "node:path";
import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { AdoptableDrift, UnadoptedReason } from "../../core/drift/adopt/adoption.ts";
import type { EditScope } from "../../core/drift/adopt/built/candidates.ts";
import { generatorFilesOf } from "../../core/drift/adopt/built/generators.ts";
import { hashesIn } from "../../core/drift/adopt/built/hashes.ts";
import type { ChartValues } from "../../core/drift/adopt/built/helm-values.ts";
import { localFilesOf } from "../../core/drift/adopt/built/overlay.ts";
import {
  findRenderedField,
  imageChangeOf,
  type RenderedField,
} from "../../core/drift/adopt/built/render-comparison.ts";
import type { SourceText } from "../../core/drift/adopt/built/source-edit.ts";
import { KUSTOMIZATION_FILE, type SelectedFile } from "../../core/manifests/files/selection.ts";
import { folderOf } from "../../core/manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../core/manifests/manifest.ts";
import { isJsonEqual, parseStrictJson, valueAt } from "../../core/model/object/json.ts";
import { valuesPath } from "../source/render/published-chart.ts";
import type { DeclarationEditor } from "./declaration.ts";
import type { DraftCommit } from "./draft-commit.ts";
import type { SharedFiles } from "./shared-files.ts";

// Finds which input of a kustomization or chart sets a field, and which inputs may be edited.

const PRINT_VALUES_TEMPLATE = {
  path: "templates/zz-lockstep-values.yaml",
  text: "values: {{ toJson .Values | b64enc }}\n",
};

export interface EditContext {
  readonly draft: DraftCommit;
  readonly sharedFiles: SharedFiles;
  readonly declaration: DeclarationEditor | undefined;
  readonly stack: StackConfig;
}

/**
 * Whether the stack's `kustomize` patches or images set the field. An edit in Git would then either
 * have no effect or override the setting.
 */
export async function isSetByStackSettings(
  { object, change }: RenderedField,
  drift: AdoptableDrift,
  build: SelectedFile,
  draft: DraftCommit,
): Promise<boolean> {
  const { overlay } = build;
  if (overlay === undefined) return false;
  const settings = { ...overlay.settings, patches: [], images: [] };
  const objects = await draft.render([{ ...build, overlay: { ...overlay, settings } }]);
  const fieldWithoutSettings = objects && findRenderedField(objects, drift);
  // Here `git-moved` means that removing the settings changed the value or dropped its list item.
  if (typeof fieldWithoutSettings !== "object") return fieldWithoutSettings === "git-moved";
  return !isJsonEqual(
    valueAt(fieldWithoutSettings.object.body, ...fieldWithoutSettings.change.steps),
    valueAt(object.body, ...change.steps),
  );
}

/** Where to look for edits of a field, or why the build has no file that may be edited. */
export async function findOverlayScope(
  field: RenderedField,
  { path, overlay: stackOverlay }: SelectedFile,
  { draft, sharedFiles }: EditContext,
): Promise<EditScope | UnadoptedReason> {
  if (sharedFiles.isBuildShared(path)) return "shared-base";
  // A generated kustomization is not in Git, so only the manifests that it lists can be edited.
  const resources = stackOverlay?.resources;
  const overlay = resources === undefined ? await draft.open(path) : undefined;
  const paths = overlay === undefined ? resources : localFilesOf(overlay);
  if (paths === undefined) return "no-file";
  const files: SourceText[] = [];
  for (const referencedPath of paths) {
    const file = sharedFiles.isFileShared(referencedPath, path)
      ? undefined
      : await draft.open(referencedPath);
    if (file !== undefined) files.push(file);
  }
  if (overlay === undefined) return { kind: "manifests", field, files };
  const texts = new Map<string, string>();
  for (const file of generatorFilesOf(field, overlay)) {
    const text = sharedFiles.isFileShared(file, path) ? undefined : await draft.readText(file);
    if (text !== undefined) texts.set(file, text);
  }
  return { kind: "overlay", field, overlay, files, texts };
}

/**
 * The hashes in a field that its build computes: the render has them, and neither the build's files
 * nor a chart's values do. An image's tag or digest is never computed.
 */
export async function findComputedHashes(
  field: RenderedField,
  { build, objects }: { readonly build: SelectedFile; readonly objects: readonly ParsedManifest[] },
  draft: DraftCommit,
): Promise<readonly string[]> {
  const hashes = hashesIn([field.rendered ?? null, field.live ?? null]);
  if (hashes.length === 0 || imageChangeOf(field) !== undefined) return [];
  const rendered = new Set(objects.flatMap(({ body }) => hashesIn(body)));
  const candidates = hashes.filter((hash) => rendered.has(hash));
  if (candidates.length === 0) return [];
  const values = KUSTOMIZATION_FILE.test(build.path) ? undefined : await readValues(build, draft);
  const inValues = new Set(hashesIn(values?.merged));
  return draft.findAbsentWords(
    [build],
    candidates.filter((hash) => !inValues.has(hash)),
  );
}

/**
 * Opens the last configured values file (by default, the chart's values.yaml) that is editable and
 * not shared. Other values files beside values.yaml suggest that other environments share it.
 */
export async function findValuesFile(
  { path: chartFile, published }: SelectedFile,
  { draft, sharedFiles, stack }: EditContext,
): Promise<SourceText | undefined> {
  if (profileOf(stack).hasValuesFilesInChart) return undefined;
  const { valuesFiles } = draft.helm;
  const folder = published?.valuesFolder ?? folderOf(chartFile);
  const chartDefaultsPaths = published === undefined ? [posix.join(folder, "values.yaml")] : [];
  const configuredPaths = valuesFiles.map((configuredPath) => valuesPath(folder, configuredPath));
  const hasOtherValuesFiles = [...draft.entries.keys()].some(
    (path) =>
      folderOf(path) === folder &&
      /values[^/]*\.ya?ml$/.test(path) &&
      !chartDefaultsPaths.includes(path) &&
      !configuredPaths.includes(path),
  );
  for (const path of configuredPaths.length === 0
    ? chartDefaultsPaths
    : configuredPaths.toReversed()) {
    const isShared =
      sharedFiles.isFileShared(path, chartFile) ||
      (chartDefaultsPaths.includes(path) &&
        (hasOtherValuesFiles || sharedFiles.isBuildShared(chartFile)));
    const file = isShared ? undefined : await draft.open(path);
    if (file !== undefined) return file;
  }
  return undefined;
}

/**
 * Reads a chart's merged values by adding a template that prints them. They include the defaults of
 * downloaded dependencies.
 */
export async function readValues(
  chartFile: SelectedFile,
  draft: DraftCommit,
): Promise<ChartValues | undefined> {
  const path = posix.join(folderOf(chartFile.path), PRINT_VALUES_TEMPLATE.path);
  const { published } = chartFile;
  // The template's output is not a Kubernetes object, so a post-renderer would reject it.
  const settings = { helm: { ...draft.helm, postRenderers: [] } };
  // A published chart is not in the commit, so it gets the template as a setting.
  const addedFile = published === undefined ? { ...PRINT_VALUES_TEMPLATE, path } : undefined;
  const build = {
    ...chartFile,
    ...(published && { published: { ...published, addedTemplate: PRINT_VALUES_TEMPLATE } }),
  };
  const { files } = await draft.renderUnparsed([build], addedFile, settings);
  const output = files.find((each) => each.path === path);
  const [, encoded = ""] = /^values: (\S+)/m.exec(output?.text ?? "") ?? [];
  const parsed = parseStrictJson(Buffer.from(encoded, "base64").toString());
  return parsed && { merged: parsed.value, hasSecrets: output?.secrets !== undefined };
}

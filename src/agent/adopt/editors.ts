import { posix } from "node:path";
import type { UnadoptedReason } from "../../core/adopt/adoption.ts";
import { overlayEdits, ownFilesOf } from "../../core/adopt/built/overlay.ts";
import type { FieldGoal } from "../../core/adopt/built/proof.ts";
import type { SourceEdit, SourceText } from "../../core/adopt/built/source-edit.ts";
import { type ChartValues, valuesEdits } from "../../core/adopt/built/values.ts";
import type { SelectedFile } from "../../core/manifest/files/selection.ts";
import { folderOf } from "../../core/manifest/files/source-tree.ts";
import { parseJsonText } from "../../core/object/json-text.ts";
import type { Draft } from "./draft.ts";
import { type Sharing, valuesPath } from "./sharing.ts";

/** The edits to try for a field, or why the build has no file that may be edited. */
export type Guesses = Generator<SourceEdit> | UnadoptedReason;

export interface Repository {
  readonly draft: Draft;
  readonly sharing: Sharing;
  readonly valuesFiles: readonly string[];
}

export async function guessOverlayEdits(
  goal: FieldGoal,
  { path }: SelectedFile,
  { draft, sharing }: Repository,
): Promise<Guesses> {
  if (sharing.isBuildShared(path)) return "shared-base";
  const overlay = await draft.open(path);
  if (overlay === undefined) return "no-file";
  const files: SourceText[] = [];
  for (const own of ownFilesOf(overlay)) {
    const file = sharing.isFileShared(own, path) ? undefined : await draft.open(own);
    if (file !== undefined) files.push(file);
  }
  return overlayEdits(goal, overlay, files);
}

export async function guessValuesEdits(
  goal: FieldGoal,
  chart: SelectedFile,
  repository: Repository,
): Promise<Guesses> {
  const file = await findValuesFile(chart.path, repository);
  if (file === undefined) return "no-values-file";
  const values = await readValues(chart, repository.draft);
  return values === undefined ? "render-failed" : valuesEdits(goal, file, values);
}

/** The last file that is the stack's own and not encrypted. A chart's defaults count only if nothing else uses them. */
async function findValuesFile(
  chart: string,
  { draft, sharing, valuesFiles }: Repository,
): Promise<SourceText | undefined> {
  const folder = folderOf(chart);
  const defaults = posix.join(folder, "values.yaml");
  const listed = valuesFiles.map((written) => valuesPath(folder, written));
  const hasOtherEnvironments = [...draft.entries.keys()].some(
    (path) =>
      folderOf(path) === folder &&
      /values[^/]*\.ya?ml$/.test(path) &&
      path !== defaults &&
      !listed.includes(path),
  );
  for (const path of listed.length === 0 ? [defaults] : listed.toReversed()) {
    const isShared =
      sharing.isFileShared(path, chart) ||
      (path === defaults && (hasOtherEnvironments || sharing.isBuildShared(chart)));
    const file = isShared ? undefined : await draft.open(path);
    if (file !== undefined) return file;
  }
  return undefined;
}

/** An extra template makes Helm print the merged values, which include the defaults of downloaded dependencies. */
async function readValues(chart: SelectedFile, draft: Draft): Promise<ChartValues | undefined> {
  const path = posix.join(folderOf(chart.path), "templates/zz-lockstep-values.yaml");
  const { files } = await draft.run([chart], {
    path,
    text: "values: {{ toJson .Values | b64enc }}\n",
  });
  const output = files.find((each) => each.path === path);
  const [, encoded = ""] = /^values: (\S+)/m.exec(output?.text ?? "") ?? [];
  const parsed = parseJsonText(Buffer.from(encoded, "base64").toString());
  return parsed && { merged: parsed.value, hasSecrets: output?.secrets !== undefined };
}

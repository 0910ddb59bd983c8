import { posix } from "node:path";
import { mergeValues } from "../../../core/manifests/inputs/values/merge.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  type HelmSettings,
  withoutOptionalPrefix,
} from "../../../core/manifests/render/settings.ts";
import { toPortableJson } from "../../../core/manifests/yaml/strings.ts";
import { type JsonObject } from "../../../core/model/object/json.ts";
import { parseValuesAsync } from "../../../workers/parsing.ts";
import { unpackChart } from "../build/archive.ts";
import type { BuildInputs } from "../build/inputs.ts";
import type { CommitFileSystem, TreeFile } from "../build/tree.ts";
import { expandGlobs } from "./values-globs.ts";

/** Marks a path as inside the chart, as in `chart:values-prod.yaml`. */
const CHART_PREFIX = "chart:";

interface Context {
  readonly tree: CommitFileSystem;
  /** The build's inputs, to which the chart has already been added. */
  readonly inputs: BuildInputs;
  /** The folder of the repository that paths are relative to. */
  readonly folder: string;
  /** The chart's folder in the temporary directory where Helm runs. */
  readonly buildPath: string;
}

interface Values {
  /** The paths of the values files, relative to the directory where Helm runs. */
  readonly paths: readonly string[];
  readonly args: readonly string[];
  /** The values files and the files of `fileParameters`, by their entry in the settings. */
  readonly filesByEntry: ReadonlyMap<string, TreeFile>;
}

/**
 * Adds the values to the inputs. The files get numbered names, because Helm splits the argument
 * of `--values` and `--set-file` at commas, which a file name may contain.
 */
export async function addValues(context: Context, settings: HelmSettings): Promise<Values> {
  const { inputs, buildPath } = context;
  const { valuesFiles, parameters = [], fileParameters = [] } = settings;
  const isOptional = settings.ignoreMissingValuesFiles === true;
  const search = { ...context, isApplication: settings.templateOnly === true };
  const key = search.isApplication ? "helm.valueFiles" : "helm.valuesFiles";
  const files: TreeFile[] = [];
  const filesByEntry = new Map<string, TreeFile>();
  const expanded = search.isApplication ? await expandGlobs(valuesFiles, context) : [];
  const references = valuesFiles.flatMap((entry, index) =>
    (expanded[index] ?? [entry]).map((reference) => ({ reference, index })),
  );
  for (const { reference, index } of references) {
    const file = await findFile(search, reference, `${key}[${index}]`, isOptional);
    if (file === undefined) continue;
    files.push(file);
    filesByEntry.set(reference, file);
  }
  const paths: string[] = [];
  if (settings.replacesDefaultValues === true && valuesFiles.length > 0) {
    inputs.replace(posix.join(buildPath, "values.yaml"), mergeFiles(files));
  } else {
    for (const [index, file] of files.entries()) {
      paths.push(`values/${index}.yaml`);
      inputs.add(`values/${index}.yaml`, file, "decrypt");
    }
  }
  paths.push("values/inline.yaml");
  inputs.addText("values/inline.yaml", toPortableJson(settings.values));
  const args = [
    ...paths.map((each) => `--values=${each}`),
    ...parameters.map(
      ({ name, value, forceString }) => `--set${forceString ? "-string" : ""}=${name}=${value}`,
    ),
  ];
  for (const [index, { name, path }] of fileParameters.entries()) {
    const file = await findFile(search, path, `helm.fileParameters[${index}]`, false);
    if (file === undefined) inputs.addText(`values/file-${index}`, "");
    else {
      inputs.add(`values/file-${index}`, file, "decrypt");
      filesByEntry.set(path, file);
    }
    args.push(`--set-file=${name}=values/file-${index}`);
  }
  return { paths, args, filesByEntry };
}

async function findFile(
  { tree, inputs, folder, buildPath, isApplication }: Context & { readonly isApplication: boolean },
  entry: string,
  where: string,
  ignoresMissing: boolean,
): Promise<TreeFile | undefined> {
  const reference = withoutOptionalPrefix(entry);
  const isOptional = ignoresMissing || reference !== entry;
  const isInChart = reference.startsWith(CHART_PREFIX);
  const path = reference.slice(isInChart ? CHART_PREFIX.length : 0).replace(/^\//, "");
  // Only a published chart is added as one file, its archive.
  const archive = isInChart ? inputs.fileAt(buildPath) : undefined;
  if (archive !== undefined) return fileInArchive(archive, path, where, isOptional);
  const baseFolder = reference.startsWith("/") ? "." : folder;
  if ((await tree.find(baseFolder, path, where)) !== undefined) {
    return tree.getFile(baseFolder, path, where);
  }
  if (isOptional) return undefined;
  const isAtRoot =
    !posix.normalize(path).startsWith("..") && (await tree.find(".", path, where)) !== undefined;
  const expected = isAtRoot
    ? `${quote(`/${posix.normalize(path)}`)}: without the leading /, a path starts at ${folder}`
    : "a path to something in the repository";
  const what = `${quote(posix.join(baseFolder, path))} does not exist`;
  // `validate` shows an error of an Application's folder at that Application's file and line.
  throw new RenderError(
    isApplication
      ? { where: folder, what: `${where}: ${what}`, expected }
      : { where, what, expected },
  );
}

function quote(path: string): string {
  return JSON.stringify(path.slice(0, 200));
}

/**
 * A file inside a chart archive. A missing optional file is read as empty instead of being left
 * out, because the archive is not downloaded until the build runs.
 */
function fileInArchive(
  archive: TreeFile,
  path: string,
  where: string,
  isOptional: boolean,
): TreeFile {
  async function read(): Promise<Buffer> {
    const bytes = (await unpackChart(await archive.read(), archive.path)).get(
      posix.normalize(path),
    );
    if (bytes !== undefined || isOptional) return bytes ?? Buffer.alloc(0);
    const what = `the chart has no file ${JSON.stringify(path)}`;
    throw new RenderError({ where, what, expected: "a path inside the published chart" });
  }
  return { path: CHART_PREFIX + path, id: `${archive.id} ${isOptional}`, read };
}

/**
 * Merges `valuesFiles` into one `values.yaml` that replaces the chart's, as Flux does. Passing them
 * with `--values` would differ: there `null` removes a default, while in this merge it overwrites
 * the earlier value and stays in the result.
 *
 * Source: internal/helm/chart in github.com/fluxcd/source-controller.
 */
function mergeFiles(files: readonly TreeFile[]): TreeFile {
  async function read(): Promise<Buffer> {
    const values: JsonObject[] = [];
    for (const file of files) values.push(await readValues(file));
    return Buffer.from(toPortableJson(mergeValues(values, [])));
  }
  const id = JSON.stringify(files.map((each) => [each.path, each.id]));
  return { path: "helm.valuesFiles", id, read };
}

async function readValues(file: TreeFile): Promise<JsonObject> {
  const text = String(await file.read());
  const values = await parseValuesAsync(text);
  if (values !== undefined && !text.includes("ENC[AES256_GCM,")) return values;
  const what = "the file cannot replace the chart's default values";
  throw new RenderError({ where: file.path, what, expected: "an unencrypted YAML mapping" });
}

import { posix } from "node:path";
import ignore from "ignore";
import semver from "semver";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { type Json, listAt, textAt } from "../../../core/model/object/json.ts";
import { locateText, readMappings } from "../build/document.ts";
import type { BuildInputs, InputHandling } from "../build/inputs.ts";
import type { Tree } from "../build/tree.ts";
import type { Downloads } from "../remote/downloads.ts";

/** A chart name that is safe as a file name and as an argument. */
export const CHART_NAME = /^\w[\w.+-]{0,200}$/;

interface Collector {
  readonly tree: Tree;
  readonly inputs: BuildInputs;
  readonly downloads: Downloads;
}

interface ChartLocation {
  /** The chart's folder in the repository. */
  readonly folder: string;
  /** The chart's folder in the build. */
  readonly buildPath: string;
  readonly isInTemplates?: boolean;
  /** The folders that led here, to detect cycles. */
  readonly ancestors?: readonly string[];
}

interface ChartFile {
  readonly path: string;
  readonly text: string;
  readonly value: Json;
}

/** Adds a chart's files, and the dependencies that `helm dependency build` would put into `charts/`. Returns Chart.yaml. */
export async function addChart(collector: Collector, location: ChartLocation): Promise<Json> {
  const { tree } = collector;
  const { folder } = location;
  const ancestors = extendAncestors(location);
  await addFolder(collector, { ...location, ancestors: [] }, await readHelmIgnore(tree, location));
  const chart = await readChartFile(tree, folder, "Chart.yaml");
  const requirementsFile = await readChartFile(tree, folder, "requirements.yaml");
  const dependencyFile = requirementsFile.value === null ? chart : requirementsFile;
  const lock = await readChartFile(
    tree,
    folder,
    dependencyFile === chart ? "Chart.lock" : "requirements.lock",
  );
  const vendoredCharts = await listVendored(tree, folder);
  for (const dependency of listAt(dependencyFile.value, "dependencies")) {
    const name = textAt(dependency, "name") ?? "";
    const repository = textAt(dependency, "repository") ?? "";
    const range = textAt(dependency, "version") ?? "";
    const version = lockedVersion(lock.value, { name, repository, range }) ?? range;
    // Helm itself reports a dependency that is invalid or missing.
    if (repository === "" || !CHART_NAME.test(name)) continue;
    if (vendoredCharts.some((each) => each.name === name && satisfies(each.version, range))) {
      continue;
    }
    const where = locateText(dependencyFile.path, dependencyFile.text, `name: ${name}`);
    const buildPath = posix.join(location.buildPath, "charts", name);
    if (vendoredCharts.some((each) => each.name === name)) {
      const what = `the copy of ${name} in charts/ does not have version ${range}`;
      throw new RenderError({ where, what, expected: "an up-to-date copy, or none" });
    }
    if (repository.startsWith("file://")) {
      const found = await tree.get(folder, repository.slice("file://".length), where);
      await addChart(collector, { folder: found.path, buildPath, ancestors });
    } else {
      const archive = collector.downloads.chart({ repository, name, version }, where);
      collector.inputs.add(`${buildPath}-${version}.tgz`, archive);
    }
  }
  return chart.value;
}

/**
 * Whether a version is in a Helm range. The syntax is npm's, except that a comma may join two
 * conditions.
 */
export function satisfies(version: string, range: string): boolean {
  const validRange = semver.validRange(range.replaceAll(",", " "), { loose: true });
  return (
    validRange === null ||
    semver.satisfies(version, validRange, { loose: true, includePrerelease: true })
  );
}

function lockedVersion(
  lock: Json,
  dependency: { readonly name: string; readonly repository: string; readonly range: string },
): string | undefined {
  return listAt(lock, "dependencies")
    .filter(
      (each) =>
        textAt(each, "name") === dependency.name &&
        textAt(each, "repository") === dependency.repository,
    )
    .map((each) => textAt(each, "version") ?? "")
    .find((version) => satisfies(version, dependency.range));
}

async function listVendored(
  tree: Tree,
  folder: string,
): Promise<readonly { readonly name: string; readonly version: string }[]> {
  const charts = await tree.find(folder, "charts", folder);
  if (charts === undefined) return [];
  return Promise.all(
    tree.namesIn(charts.path).map(async (entry) => {
      const [, name, version] = /^(.+?)-(v?\d+\.\d+\.\d+.*)\.tgz$/.exec(entry) ?? [];
      if (name !== undefined && version !== undefined) return { name, version };
      const { value } = await readChartFile(tree, charts.path, `${entry}/Chart.yaml`);
      return { name: textAt(value, "name") ?? "", version: textAt(value, "version") ?? "" };
    }),
  );
}

async function addFolder(
  collector: Collector,
  location: ChartLocation,
  isIgnored: (buildPath: string) => boolean,
): Promise<void> {
  const { tree, inputs } = collector;
  const ancestors = extendAncestors(location);
  for (const name of tree.namesIn(location.folder)) {
    const buildPath = posix.join(location.buildPath, name);
    if (isIgnored(buildPath)) continue;
    const { path, file } = await tree.get(location.folder, name, posix.join(location.folder, name));
    if (file === undefined) {
      const isInTemplates = location.isInTemplates === true || name === "templates";
      await addFolder(collector, { folder: path, buildPath, ancestors, isInTemplates }, isIgnored);
    } else {
      inputs.add(buildPath, file, handlingOf(name, location, tree));
    }
  }
}

/**
 * Decrypts only a chart's templates and its values.yaml. A chart often also holds the encrypted
 * values of other environments, whose keys we lack.
 */
function handlingOf(
  name: string,
  { folder, isInTemplates }: ChartLocation,
  tree: Tree,
): InputHandling {
  if (isInTemplates === true) return "decrypt-template";
  return name === "values.yaml" && tree.namesIn(folder).includes("Chart.yaml") ? "decrypt" : "copy";
}

/**
 * Returns a predicate for the files that `.helmignore` excludes. If it uses `!`, which Helm treats
 * differently from Git, nothing is excluded here and Helm applies the rules itself.
 */
async function readHelmIgnore(
  tree: Tree,
  location: ChartLocation,
): Promise<(buildPath: string) => boolean> {
  const found = await tree.find(location.folder, ".helmignore", location.folder);
  const text = String((await found?.file?.read()) ?? "");
  if (/^\s*!/m.test(text)) return () => false;
  const rules = ignore({ ignorecase: false, allowRelativePaths: true }).add(text);
  return (buildPath) => rules.ignores(buildPath.slice(location.buildPath.length + 1));
}

async function readChartFile(tree: Tree, folder: string, name: string): Promise<ChartFile> {
  const path = posix.join(folder, name);
  const text = String((await (await tree.find(folder, name, path))?.file?.read()) ?? "");
  return { path, text, value: readMappings(path, text)[0] ?? null };
}

function extendAncestors({ folder, ancestors = [] }: ChartLocation): readonly string[] {
  if (!ancestors.includes(folder)) return [...ancestors, folder];
  const what = "the chart includes itself through a symlink or a file:// dependency";
  throw new RenderError({ where: folder, what, expected: "no cycle" });
}

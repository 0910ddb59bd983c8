import { posix } from "node:path";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { type Json, listAt, textAt } from "../../../core/model/object/json.ts";
import { isInRange } from "../../../core/model/versions/range.ts";
import { locateText, readMappings } from "../build/document.ts";
import type { CommitFileSystem } from "../build/tree.ts";

export interface ChartFile {
  readonly path: string;
  readonly text: string;
  readonly value: Json;
}

interface ChartVersion {
  readonly name: string;
  readonly version: string;
}

/** A chart's dependency. `version` is the version in the lock file, or else the same as `range`. */
interface Dependency extends ChartVersion {
  readonly repository: string;
  readonly range: string;
  readonly hasAlias: boolean;
  readonly where: string;
}

/** The chart that a `file://` dependency points to. */
export interface LocalChart extends ChartVersion {
  readonly folder: string;
  readonly file: ChartFile;
}

/** Reads a file such as Chart.yaml or Chart.lock. If it is missing, `value` is `null`. */
export async function readChartFile(
  tree: CommitFileSystem,
  folder: string,
  name: string,
): Promise<ChartFile> {
  const path = posix.join(folder, name);
  const text = String((await (await tree.find(folder, name, path))?.file?.read()) ?? "");
  return { path, text, value: readMappings(path, text)[0] ?? null };
}

/**
 * The dependencies that are not vendored in `charts/` yet.
 *
 * @param usesStaleCopies Accepts a copy of another version, unless its dependency has an alias, or
 * another dependency is missing. Argo CD would then run `helm dependency build`, which replaces it.
 * @throws {RenderError} if a vendored chart's version does not satisfy its dependency. `helm
 * template` would silently ignore the dependency's alias, and the objects that are named after the
 * alias would be pruned.
 */
export async function listUnvendoredDependencies(
  tree: CommitFileSystem,
  folder: string,
  chart: ChartFile,
  usesStaleCopies: boolean,
): Promise<readonly Dependency[]> {
  const dependencies = await readDependencies(tree, folder, chart);
  const vendoredCharts = dependencies.length === 0 ? [] : await listVendored(tree, folder);
  const hasAllCopies = dependencies.every(({ name }) =>
    vendoredCharts.some((each) => each.name === name),
  );
  return dependencies.filter((dependency) => {
    const { name, range, repository, hasAlias, where } = dependency;
    // `isInRange` returns `undefined` for an invalid range, whatever the version.
    if (hasAlias && isInRange("0.0.0", range) === undefined) {
      const what = `dependency ${name} has an alias, but its version ${JSON.stringify(range)} is invalid`;
      throw new RenderError({ where, what, expected: "a version or a range" });
    }
    if (repository === "" && !hasAlias) return false;
    const copies = vendoredCharts.filter((each) => each.name === name);
    // Without a repository, Helm itself reports that the chart is missing.
    if (copies.length === 0) return repository !== "";
    if (copies.some(({ version }) => satisfiesDependency(version, dependency))) return false;
    if (usesStaleCopies && hasAllCopies && !hasAlias) return false;
    const what = `the copy of ${name} in charts/ does not have version ${range}`;
    throw new RenderError({ where, what, expected: "an up-to-date copy, or none" });
  });
}

/**
 * Finds the chart of a `file://` dependency.
 *
 * @param siblings The charts of the parent's earlier `file://` dependencies.
 * @throws {RenderError} if Helm would not use it for this dependency.
 */
export async function findLocalChart(
  tree: CommitFileSystem,
  parentFolder: string,
  dependency: Dependency,
  siblings: readonly LocalChart[],
): Promise<LocalChart> {
  const { repository, range, where } = dependency;
  const { path: folder } = await tree.get(parentFolder, repository.slice("file://".length), where);
  await tree.getFile(folder, "Chart.yaml", where);
  const file = await readChartFile(tree, folder, "Chart.yaml");
  const { name, version } = nameAndVersionOf(file.value);
  if (name !== dependency.name || isInRange(version, range) === false) {
    const what = `${repository} has ${name} ${version}, not ${dependency.name} ${range}`;
    const expected = `a dependency whose name and version match ${file.path}`;
    throw new RenderError({ where, what, expected });
  }
  const duplicateChart = siblings.find((each) => each.name === name && each.version === version);
  if (duplicateChart !== undefined && duplicateChart.folder !== folder) {
    const what = `${duplicateChart.folder} and ${folder} both have ${name} ${version}`;
    throw new RenderError({ where, what, expected: "another name or version for one of them" });
  }
  return { name, version, folder, file };
}

/**
 * Whether a vendored chart's version satisfies a dependency. Without an alias, `1.2.3-rc.1` also
 * counts as `1.2.3`, because Helm renders such a chart correctly.
 */
function satisfiesDependency(version: string, { range, hasAlias }: Dependency): boolean {
  const candidates = hasAlias ? [version] : [version, version.replace(/-.*/, "")];
  return candidates.some((each) => isInRange(each, range) !== false);
}

async function readDependencies(
  tree: CommitFileSystem,
  folder: string,
  chart: ChartFile,
): Promise<readonly Dependency[]> {
  const requirements = await readChartFile(tree, folder, "requirements.yaml");
  const file = requirements.value === null ? chart : requirements;
  const lock = await readChartFile(
    tree,
    folder,
    file === chart ? "Chart.lock" : "requirements.lock",
  );
  return listAt(file.value, "dependencies").map((entry) => {
    const { name, version: range } = nameAndVersionOf(entry);
    const repository = textAt(entry, "repository") ?? "";
    const lockedChart = listAt(lock.value, "dependencies")
      .filter((each) => textAt(each, "repository") === repository)
      .map(nameAndVersionOf)
      .find((each) => each.name === name && isInRange(each.version, range) !== false);
    const hasAlias = (textAt(entry, "alias") ?? "") !== "";
    const where = locateText(file.path, file.text, `name: ${name}`);
    return { name, repository, range, version: lockedChart?.version ?? range, hasAlias, where };
  });
}

async function listVendored(
  tree: CommitFileSystem,
  folder: string,
): Promise<readonly ChartVersion[]> {
  const charts = await tree.find(folder, "charts", folder);
  if (charts === undefined) return [];
  return Promise.all(
    tree.namesIn(charts.path).map(async (entry) => {
      const [, name, version] = /^(.+?)-(v?\d+\.\d+\.\d+.*)\.tgz$/.exec(entry) ?? [];
      if (name !== undefined && version !== undefined) return { name, version };
      return nameAndVersionOf(
        (await readChartFile(tree, charts.path, `${entry}/Chart.yaml`)).value,
      );
    }),
  );
}

function nameAndVersionOf(value: Json): ChartVersion {
  return { name: textAt(value, "name") ?? "", version: textAt(value, "version") ?? "" };
}

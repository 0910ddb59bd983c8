import { posix } from "node:path";
import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { Json } from "../../../core/model/object/json.ts";
import type { BuildInputs, InputHandling } from "../build/inputs.ts";
import type { CommitFileSystem } from "../build/tree.ts";
import type { RemoteInputs } from "../remote/remote-inputs.ts";
import {
  type ChartFile,
  findLocalChart,
  type LocalChart,
  listUnvendoredDependencies,
  readChartFile,
} from "./dependencies.ts";
import { parseIgnoreRules } from "./ignore-rules.ts";

/** A chart name that is safe as a file name and as an argument. */
export const CHART_NAME = /^\w[\w.+-]{0,200}$/;

interface CollectionContext {
  readonly tree: CommitFileSystem;
  readonly inputs: BuildInputs;
  readonly remotes: RemoteInputs;
  /** Unset for a chart that kustomize renders. */
  readonly profile?: Profile;
}

interface ChartLocation {
  /** The chart's folder in the repository. */
  readonly folder: string;
  /** The chart's folder in the build. */
  readonly buildPath: string;
  /** Whether `folder` is a `templates` folder, or is inside one. */
  readonly isInTemplates?: boolean;
  /** The enclosing charts or folders, to detect cycles. */
  readonly ancestors?: readonly string[];
}

/** A file or folder of the build. */
interface Entry {
  readonly buildPath: string;
  readonly isFolder: boolean;
}

/**
 * Adds a chart's files, and the dependencies that `helm dependency build` would put into `charts/`.
 * Returns the parsed Chart.yaml.
 */
export async function addChart(context: CollectionContext, location: ChartLocation): Promise<Json> {
  const chart = await readChartFile(context.tree, location.folder, "Chart.yaml");
  await addWithDependencies(context, location, chart);
  return chart.value;
}

/** Adds a chart and its dependencies. Returns the entries that came from the repository. */
async function addWithDependencies(
  context: CollectionContext,
  location: ChartLocation,
  chart: ChartFile,
): Promise<readonly Entry[]> {
  const { tree, inputs } = context;
  const ancestors = extendAncestorsOrRejectCycle(location);
  const ignoreFile = (await tree.find(location.folder, ".helmignore", location.folder))?.file;
  const matchesIgnoreRule = parseIgnoreRules(
    String((await ignoreFile?.read()) ?? ""),
    ignoreFile?.path ?? "",
  );
  function isIgnored({ buildPath, isFolder }: Entry): boolean {
    return matchesIgnoreRule(buildPath.slice(location.buildPath.length + 1), isFolder);
  }
  const ownEntries = await addFolder(context, { ...location, ancestors: [] }, isIgnored);
  const localDependencyEntries = await addDependencies(context, { ...location, ancestors }, chart);
  // `helm dependency build` would pack a `file://` dependency into an archive, where the top
  // chart's .helmignore cannot match its files. Here the dependency stays a folder, so Helm would
  // drop the files that match. In that case Helm gets an empty .helmignore, since `addFolder` has
  // already applied the rules. Otherwise the original is kept, because templates can read it.
  const ignorePath = posix.join(location.buildPath, ".helmignore");
  const isTopChart = location.ancestors === undefined;
  if (
    isTopChart &&
    inputs.fileAt(ignorePath) !== undefined &&
    ignoreFile !== undefined &&
    localDependencyEntries.some(isIgnored)
  ) {
    inputs.add(ignorePath, { ...ignoreFile, read: async () => Buffer.alloc(0) });
  }
  return [...ownEntries, ...localDependencyEntries];
}

/** Adds the dependencies that are not vendored. Returns the entries of the `file://` ones. */
async function addDependencies(
  context: CollectionContext,
  { folder, buildPath: chartPath, ancestors = [] }: ChartLocation,
  chart: ChartFile,
): Promise<readonly Entry[]> {
  const { tree, inputs, remotes } = context;
  const localCharts: LocalChart[] = [];
  const entries: (readonly Entry[])[] = [];
  const usesStaleCopies = context.profile?.usesStaleChartCopies === true;
  for (const dependency of await listUnvendoredDependencies(tree, folder, chart, usesStaleCopies)) {
    const { name, repository, version, where } = dependency;
    // Helm itself reports an invalid name.
    if (!CHART_NAME.test(name)) continue;
    const path = posix.join(chartPath, "charts", name);
    if (!repository.startsWith("file://")) {
      const archive = await remotes.chart({ repository, name, version }, where);
      inputs.add(`${path}-${archive.version}.tgz`, archive.file);
      continue;
    }
    const local = await findLocalChart(tree, folder, dependency, localCharts);
    const sameNameCharts = localCharts.filter((each) => each.name === name);
    if (sameNameCharts.some((each) => each.folder === local.folder)) continue;
    localCharts.push(local);
    const buildPath = sameNameCharts.length === 0 ? path : `${path}@${sameNameCharts.length}`;
    const location = { folder: local.folder, buildPath, ancestors };
    entries.push(
      [{ buildPath, isFolder: true }],
      await addWithDependencies(context, location, local.file),
    );
  }
  return entries.flat();
}

async function addFolder(
  context: CollectionContext,
  location: ChartLocation,
  isIgnored: (entry: Entry) => boolean,
): Promise<readonly Entry[]> {
  const { tree, inputs } = context;
  const ancestors = extendAncestorsOrRejectCycle(location);
  const entries: (readonly Entry[])[] = [];
  for (const name of tree.namesIn(location.folder)) {
    const buildPath = posix.join(location.buildPath, name);
    // If the name is ignored both as a file and as a folder, skip the lookup, which would fail for
    // a submodule or a broken symlink.
    if ([true, false].every((isFolder) => isIgnored({ buildPath, isFolder }))) continue;
    const { path, file } = await tree.get(location.folder, name, posix.join(location.folder, name));
    const entry = { buildPath, isFolder: file === undefined };
    if (isIgnored(entry)) continue;
    entries.push([entry]);
    if (file === undefined) {
      const isInTemplates = location.isInTemplates === true || name === "templates";
      entries.push(
        await addFolder(context, { folder: path, buildPath, ancestors, isInTemplates }, isIgnored),
      );
    } else {
      inputs.add(buildPath, file, handlingOf(name, location, tree));
    }
  }
  return entries.flat();
}

/**
 * Decrypts only a chart's templates and its values.yaml. A chart often also holds the encrypted
 * values of other environments, whose keys this agent does not have.
 */
function handlingOf(
  name: string,
  { folder, isInTemplates }: ChartLocation,
  tree: CommitFileSystem,
): InputHandling {
  if (isInTemplates === true) return "decrypt-template";
  return name === "values.yaml" && tree.namesIn(folder).includes("Chart.yaml") ? "decrypt" : "copy";
}

function extendAncestorsOrRejectCycle({
  folder,
  ancestors = [],
}: ChartLocation): readonly string[] {
  if (!ancestors.includes(folder)) return [...ancestors, folder];
  const what = "the chart includes itself through a symlink or a file:// dependency";
  throw new RenderError({ where: folder, what, expected: "no cycle" });
}

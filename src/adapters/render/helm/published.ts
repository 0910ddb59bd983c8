import { posix } from "node:path";
import semver from "semver";
import { checkHostAndPort } from "../../../core/config/values/network.ts";
import type { SelectedFile } from "../../../core/manifests/files/selection.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  gitUrlOf,
  hasFloatingVersion,
  PUBLISHED_CHART_FOLDER,
  parseVersionRange,
  splitDigest,
} from "../../../core/manifests/render/published-chart.ts";
import type { PublishedChart, RemoteSettings } from "../../../core/manifests/render/settings.ts";
import type { Json } from "../../../core/model/object/json.ts";
import type { RenderContext } from "../../../ports/renderer.ts";
import { readMappings } from "../build/document.ts";
import type { BuildInputs } from "../build/inputs.ts";
import type { TreeFile } from "../build/tree.ts";
import type { Downloads } from "../remote/downloads.ts";
import type { Repositories } from "../remote/repositories.ts";
import { packGitChart, resolveGitVersion } from "./git-chart.ts";
import { isInRange } from "./version-range.ts";
import { chartFileOf, withVersionSuffix } from "./version-suffix.ts";

/**
 * Returns the downloader for a chart repository. For a top-level stack, the repository's host is
 * allowed in addition to `source.allowHosts`.
 */
type DownloadsFrom = (repository: string) => Downloads;

/**
 * Adds the host of a published chart (`helm.chart`) to the allowed hosts. The administrator
 * configured that host only for this chart, so do not use the result for URLs from a commit.
 */
export function withRepositoryHost(remotes: RemoteSettings, repository: string): RemoteSettings {
  const host = checkHostAndPort(repository.split("/")[2] ?? "");
  return host.ok ? { ...remotes, allowHosts: [...remotes.allowHosts, host.value] } : remotes;
}

/** Where published charts and their dependencies come from. */
export interface ChartSources {
  readonly downloadsFrom: DownloadsFrom;
  readonly downloads: Downloads;
  readonly repositories: Repositories;
}

/**
 * Resolves a range to the version that Helm would install now, a tag that is not a version to
 * `tag@digest`, and a Git revision to `revision@commit`.
 */
export async function resolveVersion(
  chart: PublishedChart,
  { downloadsFrom, repositories }: ChartSources,
): Promise<string> {
  if (!hasFloatingVersion(chart)) return chart.version;
  if (gitUrlOf(chart.repository) !== undefined) return resolveGitVersion(chart, repositories);
  const where = PUBLISHED_CHART_FOLDER;
  const downloads = downloadsFrom(chart.repository);
  async function resolveTag(): Promise<string> {
    return `${chart.version}@${await downloads.resolveDigest(chart, where)}`;
  }
  if (parseVersionRange(chart.version) === undefined) return resolveTag();
  try {
    return await resolveRange(chart, downloads);
  } catch (error) {
    if (!(error instanceof RenderError) || !chart.repository.startsWith("oci:")) throw error;
    const prefixedTag = await findPrefixedTag(chart, downloads);
    if (prefixedTag !== undefined) return prefixedTag;
    // A tag such as `1.2` or `20260101` also parses as a range. No version matched, so try the tag.
    if (!/^v?\d[\d.]*(?:-|$)/.test(chart.version)) throw error;
    return await resolveTag();
  }
}

/**
 * The highest tag that starts with `v` and is in the range. Helm skips such tags when it resolves a
 * range, but Flux accepts them, so Lockstep does too.
 */
async function findPrefixedTag(
  chart: PublishedChart,
  downloads: Downloads,
): Promise<string | undefined> {
  const tags = await downloads.listTags(chart, PUBLISHED_CHART_FOLDER).catch((error: unknown) => {
    // Ignore the error: the caller tries the version as a tag, or reports Helm's own error.
    if (!(error instanceof RenderError)) throw error;
    return [];
  });
  return tags
    .filter((tag) => tag.startsWith("v") && semver.valid(tag) !== null)
    .filter((tag) => isInRange(tag, chart.version) === true)
    .toSorted(semver.rcompare)[0];
}

async function resolveRange(chart: PublishedChart, downloads: Downloads): Promise<string> {
  const where = PUBLISHED_CHART_FOLDER;
  const version = await downloads.resolveVersion(chart, where);
  if (semver.valid(version) !== null) return version;
  const what = `the newest match of ${chart.name} is ${JSON.stringify(version.slice(0, 100))}`;
  const expected = "a version with three numbers, such as 1.2.0";
  throw new RenderError({ where, what, expected }, { isTransient: true });
}

/**
 * Adds a published chart to a build, unpacked at `buildPath`.
 *
 * @returns a function that reads Chart.yaml, and downloads the chart if necessary.
 */
export async function addPublishedChart(
  { inputs, ...sources }: ChartSources & { readonly inputs: BuildInputs },
  {
    addedTemplate,
    ...chart
  }: PublishedChart & Pick<NonNullable<SelectedFile["published"]>, "addedTemplate">,
  buildPath: string,
  { helm, commit = "" }: Pick<RenderContext, "helm" | "commit">,
): Promise<() => Promise<Json>> {
  let version = await resolveVersion(chart, sources);
  let archive: TreeFile;
  if (gitUrlOf(chart.repository) === undefined) {
    const downloads = sources.downloadsFrom(chart.repository);
    if (helm.versionSuffix === "digest" && splitDigest(version).digest === undefined) {
      version += `@${await downloads.resolveDigest({ ...chart, version }, PUBLISHED_CHART_FOLDER)}`;
    }
    archive = downloads.chart({ ...chart, version }, PUBLISHED_CHART_FOLDER);
  } else archive = packGitChart({ ...chart, version }, sources);
  inputs.add(buildPath, archive, "unpack");
  const chartFile = chartFileOf(archive);
  if (helm.versionSuffix !== undefined) {
    const hash = helm.versionSuffix === "digest" ? splitDigest(version).digest : commit;
    inputs.add(posix.join(buildPath, "Chart.yaml"), withVersionSuffix(chartFile, hash ?? ""));
  }
  // Helm would not apply the .helmignore of an archive. It does apply that of the unpacked folder,
  // which could hide files of dependencies, so replace it with an empty one.
  addChartFile(".helmignore", "");
  if (addedTemplate !== undefined) addChartFile(addedTemplate.path, addedTemplate.text);
  return async () =>
    readMappings(PUBLISHED_CHART_FOLDER, String(await chartFile.read()))[0] ?? null;

  function addChartFile(path: string, text: string): void {
    const file = { path: posix.join(PUBLISHED_CHART_FOLDER, path), id: text };
    inputs.add(posix.join(buildPath, path), { ...file, read: async () => Buffer.from(text) });
  }
}

import { posix } from "node:path";
import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import { checkHostAndPort } from "../../../core/config/values/network.ts";
import type { SelectedFile } from "../../../core/manifests/files/selection.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  gitUrlOf,
  hasFloatingVersion,
  PUBLISHED_CHART_FOLDER,
  splitDigest,
} from "../../../core/manifests/render/published-chart.ts";
import type { PublishedChart, RemoteSettings } from "../../../core/manifests/render/settings.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { Json } from "../../../core/model/object/json.ts";
import type { RenderContext } from "../../../ports/renderer.ts";
import { readMappings } from "../build/document.ts";
import type { BuildInputs } from "../build/inputs.ts";
import type { TreeFile } from "../build/tree.ts";
import type { Downloads } from "../remote/downloads.ts";
import type { RemoteInputs, RemoteTools } from "../remote/remote-inputs.ts";
import type { SignatureVerifier } from "../signatures/verifier.ts";
import { packGitChart, resolveGitVersion } from "./git-chart.ts";
import { resolveRange } from "./ranges.ts";
import { chartFileOf, withVersionSuffix } from "./version-suffix.ts";

/**
 * Adds the host of a published chart (`helm.chart`) to the allowed hosts. The administrator
 * configured that host only for this chart, so do not use the result for URLs from a commit.
 */
export function withRepositoryHost(remotes: RemoteSettings, repository: string): RemoteSettings {
  const host = checkHostAndPort(repository.split("/")[2] ?? "");
  return host.ok ? { ...remotes, allowHosts: [...remotes.allowHosts, host.value] } : remotes;
}

/** Where published charts and their dependencies come from. */
export interface ChartSources extends RemoteTools {
  /**
   * Returns the downloader for a chart repository. For a top-level stack, the repository's host is
   * allowed in addition to `source.allowHosts`.
   */
  readonly downloadsFrom: (repository: string) => Downloads;
  readonly profile: Profile;
  /** From the present `helm.chart`. It also judges the charts of earlier revisions. */
  readonly verifier: SignatureVerifier | undefined;
}

const where = PUBLISHED_CHART_FOLDER;

/**
 * Resolves a range to its highest version, a tag that may move to `tag@digest`, and a Git revision to
 * `revision@commit`. With `verify`, the result has a digest whose signature is valid.
 */
export async function resolveVersion(
  chart: PublishedChart,
  sources: ChartSources,
): Promise<string> {
  // The stored inputs of an earlier revision have no `verify`.
  const version = await chooseVersion({ ...chart, verify: sources.verifier?.settings }, sources);
  await verifyChart({ ...chart, version }, sources);
  return version;
}

/** See `Renderer.verifyChart`. */
export async function verifyChart(
  chart: PublishedChart,
  { verifier, downloadsFrom }: ChartSources,
  knownSigner?: string,
): Promise<string | undefined> {
  if (verifier === undefined) return undefined;
  const expected = "a chart in a registry that a trusted key or identity has signed";
  const { digest } = splitDigest(chart.version);
  if (digest === undefined) {
    const what = `${chart.name} ${chart.version} has no digest`;
    throw new RenderError({ where, what, expected });
  }
  try {
    const downloads = downloadsFrom(chart.repository);
    return await verifier.verify(() => downloads.openRegistry(chart, where), digest, knownSigner);
  } catch (error) {
    const isOutage =
      error instanceof SourceError && ["unreachable", "timed-out"].includes(error.code);
    if (!(error instanceof SourceError) || isOutage) throw error;
    // It is transient, because the signature may be pushed after the chart.
    throw new RenderError(
      { where, what: error.message, expected },
      { isTransient: true, cause: error },
    );
  }
}

async function chooseVersion(
  chart: PublishedChart,
  { downloadsFrom, repositories, profile }: ChartSources,
): Promise<string> {
  if (!hasFloatingVersion(chart)) return chart.version;
  if (gitUrlOf(chart.repository) !== undefined) {
    return resolveGitVersion(chart, repositories, profile.tags);
  }
  return resolveRange({ ...chart, where, downloads: downloadsFrom(chart.repository), profile });
}

/**
 * Adds a published chart to a build, unpacked at `buildPath`.
 *
 * @returns a function that reads Chart.yaml, and downloads the chart if necessary.
 */
export async function addPublishedChart(
  sources: ChartSources & { readonly inputs: BuildInputs; readonly remotes: RemoteInputs },
  {
    addedTemplate,
    ...chart
  }: PublishedChart & Pick<NonNullable<SelectedFile["published"]>, "addedTemplate">,
  buildPath: string,
  { helm, commit = "" }: Pick<RenderContext, "helm" | "commit">,
): Promise<() => Promise<Json>> {
  const { inputs } = sources;
  let version = await resolveVersion(chart, sources);
  let archive: TreeFile;
  if (gitUrlOf(chart.repository) === undefined) {
    const downloads = sources.downloadsFrom(chart.repository);
    if (helm.versionSuffix === "digest" && splitDigest(version).digest === undefined) {
      version += `@${await downloads.resolveDigest({ ...chart, version }, PUBLISHED_CHART_FOLDER)}`;
    }
    archive = downloads.chart({ ...chart, version }, PUBLISHED_CHART_FOLDER);
  } else archive = await packGitChart({ ...chart, version }, sources);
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

import { posix } from "node:path";
import semver from "semver";
import { checkExternalHost } from "../../../core/config/values/network.ts";
import type { SelectedFile } from "../../../core/manifests/files/selection.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  hasVersionRange,
  PUBLISHED_CHART_FOLDER,
} from "../../../core/manifests/render/published-chart.ts";
import type { PublishedChart, RemoteSettings } from "../../../core/manifests/render/settings.ts";
import type { Json } from "../../../core/model/object/json.ts";
import { unpackChart } from "../build/archive.ts";
import { readMappings } from "../build/document.ts";
import type { BuildInputs } from "../build/inputs.ts";
import type { Downloads } from "../remote/downloads.ts";

/** Opens downloads that may use this repository's host, besides those of `source.allowHosts`. */
export type DownloadsFrom = (repository: string) => Downloads;

/**
 * Allows the host of a published chart, which the administrator wrote. Only that chart's downloads
 * get these settings, so that a commit cannot use the host or its credentials.
 */
export function withRepositoryHost(remotes: RemoteSettings, repository: string): RemoteSettings {
  const host = checkExternalHost(repository.split("/")[2] ?? "");
  return host.ok ? { ...remotes, allowHosts: [...remotes.allowHosts, host.value] } : remotes;
}

/** The exact version that Helm would install now. */
export async function resolveVersion(
  chart: PublishedChart,
  downloadsFrom: DownloadsFrom,
): Promise<string> {
  if (!hasVersionRange(chart)) return chart.version;
  const where = PUBLISHED_CHART_FOLDER;
  const version = await downloadsFrom(chart.repository).resolveVersion(chart, where);
  if (semver.valid(version) !== null) return version;
  const what = `the newest match of ${chart.name} is ${JSON.stringify(version.slice(0, 100))}`;
  const expected = "a version with three numbers, such as 1.2.0";
  throw new RenderError({ where, what, expected }, { isTransient: true });
}

/**
 * Adds a published chart to a build, unpacked at `buildPath`.
 *
 * @returns a function that reads its Chart.yaml, and may have to download it.
 */
export async function addPublishedChart(
  {
    inputs,
    downloadsFrom,
  }: { readonly inputs: BuildInputs; readonly downloadsFrom: DownloadsFrom },
  {
    addedTemplate,
    ...chart
  }: PublishedChart & Pick<NonNullable<SelectedFile["published"]>, "addedTemplate">,
  buildPath: string,
): Promise<() => Promise<Json>> {
  const version = await resolveVersion(chart, downloadsFrom);
  const archive = downloadsFrom(chart.repository).chart(
    { ...chart, version },
    PUBLISHED_CHART_FOLDER,
  );
  inputs.add(buildPath, archive, "unpack");
  // Helm applies .helmignore to a folder but not to an archive, where it could hide files of dependencies.
  addText(".helmignore", "");
  if (addedTemplate !== undefined) addText(addedTemplate.path, addedTemplate.text);
  return async () => {
    const text = String(unpackChart(await archive.read(), archive.path).get("Chart.yaml"));
    return readMappings(PUBLISHED_CHART_FOLDER, text)[0] ?? null;
  };

  function addText(path: string, text: string): void {
    const file = { path: posix.join(PUBLISHED_CHART_FOLDER, path), id: text };
    inputs.add(posix.join(buildPath, path), { ...file, read: async () => Buffer.from(text) });
  }
}

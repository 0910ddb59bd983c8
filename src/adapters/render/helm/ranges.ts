import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  hasFloatingVersion,
  isExactVersion,
} from "../../../core/manifests/render/published-chart.ts";
import type { PublishedChart } from "../../../core/manifests/render/settings.ts";
import { parseVersionRange } from "../../../core/model/versions/range.ts";
import { findHighestTags } from "../../../core/model/versions/tags.ts";
import { parseLooseVersion } from "../../../core/model/versions/version.ts";
import type { Downloads } from "../remote/downloads.ts";

/** A chart with a floating version, and what decides that version. */
interface RangeQuery extends PublishedChart {
  /** The setting or the line that names the chart. */
  readonly where: string;
  readonly downloads: Downloads;
  readonly profile: Profile;
}

/** Resolves the floating version of a chart in an index or a registry. */
export async function resolveRange(chart: RangeQuery): Promise<string> {
  if (!chart.repository.startsWith("oci:")) return resolveInIndex(chart);
  const tagged = { ...chart, version: await chooseTag(chart) };
  if (!hasFloatingVersion(tagged)) return tagged.version;
  return `${tagged.version}@${await chart.downloads.resolveDigest(tagged, chart.where)}`;
}

async function chooseTag(chart: RangeQuery): Promise<string> {
  const { version, followTag, profile } = chart;
  // A tag such as `1.2`, `20260101` or `1.2-alpine` also parses as a range.
  const mayBeTag = parseLooseVersion(version) !== undefined;
  const prefersTag = profile.chartRanges === "helm" && !/^v?\d+(?:\.\d+)?$/.test(version);
  const isTag = mayBeTag && (followTag === true || prefersTag);
  if (isTag || parseVersionRange(version) === undefined) return version;
  try {
    return await findHighestTag(chart);
  } catch (error) {
    if (error instanceof RenderError && mayBeTag) return version;
    throw error;
  }
}

async function findHighestTag(chart: RangeQuery): Promise<string> {
  const { chartRanges, tags: rules } = chart.profile;
  // Helm stores the `+` of a version as `_`.
  const tags = (await chart.downloads.listTags(chart, chart.where)).map((each) =>
    each.replaceAll("_", "+"),
  );
  const preferred = chartRanges === "helm" ? tags.filter((each) => !each.startsWith("v")) : [];
  const [highest] = [preferred, tags].flatMap((each) =>
    findHighestTags(each, chart.version, rules),
  );
  if (highest === undefined) throw noMatchError(chart);
  return highest;
}

async function findHighestIndexEntry(chart: RangeQuery): Promise<string> {
  const rules = chart.profile.tags;
  const entries = await chart.downloads.listIndexEntries(chart, chart.where);
  const timesMs = new Map(
    entries.map(({ version, created = "" }) => [version, Date.parse(created) || 0]),
  );
  const [highest] = findHighestTags([...timesMs.keys()], chart.version, rules).toSorted((a, b) =>
    rules.ties === "newest" ? (timesMs.get(b) ?? 0) - (timesMs.get(a) ?? 0) : 0,
  );
  if (highest === undefined) throw noMatchError(chart);
  return highest;
}

function noMatchError({ repository, name, version, where }: RangeQuery): RenderError {
  const what = `${repository} does not list ${name} ${version}`;
  return new RenderError({ where, what, expected: "a published version" }, { isTransient: true });
}

async function resolveInIndex(chart: RangeQuery): Promise<string> {
  const version =
    chart.profile.chartRanges === "helm"
      ? await chart.downloads.resolveVersion(chart, chart.where)
      : await findHighestIndexEntry(chart);
  if (isExactVersion({ ...chart, version })) return version;
  const what = `the newest match of ${chart.name} is ${JSON.stringify(version.slice(0, 100))}`;
  const expected = "a version with three numbers, such as 1.2.0";
  throw new RenderError({ where: chart.where, what, expected }, { isTransient: true });
}

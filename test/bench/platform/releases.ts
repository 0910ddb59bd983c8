import { existsSync } from "node:fs";
import { mkdtempDisposable, readdir, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { LARGEST_CHART, SMALL_CHART, writeCharts } from "../../support/helm/generated-charts.ts";
import { fluxObject } from "../../support/stack/flux-objects.ts";
import { withChartRepository } from "../chart-repository.ts";
import { range } from "../workload.ts";

const SMALL_RELEASES = 30;
/** The pod annotation that a commit changes in the largest chart. */
export const MODE_ANNOTATION = "bench.lockstep.dev/mode";
/** Beside the releases, the child `other` has this many ConfigMaps to edit. */
export const OTHER_CONFIG_MAPS = 60;

/** Its name is also that of its namespace. */
interface Release {
  readonly name: string;
  readonly chart: string;
  readonly version: string;
  readonly values: JsonObject;
}

export interface Platform {
  readonly chartsUrl: string;
  readonly releases: readonly Release[];
  readonly largest: Release;
}

/**
 * Serves the charts while `work` runs.
 * @param published A folder of charts, each with an optional `<name>.values.yaml` beside it. Without it, charts
 * are generated.
 */
export async function withPlatform<Result>(
  published: string | undefined,
  work: (platform: Platform) => Promise<Result>,
): Promise<Result> {
  if (published !== undefined) return serve(published, "kube-prometheus-stack", "podinfo", work);
  await using temporary = await mkdtempDisposable(join(tmpdir(), "lockstep-bench-generated-"));
  const folder = temporary.path;
  await writeCharts(folder);
  return await serve(folder, LARGEST_CHART, SMALL_CHART, work);
}

async function serve<Result>(
  folder: string,
  largestChart: string,
  smallChart: string,
  work: (platform: Platform) => Promise<Result>,
): Promise<Result> {
  const charts = (await readdir(folder)).filter((name) =>
    existsSync(join(folder, name, "Chart.yaml")),
  );
  const releases: Release[] = [];
  for (const name of charts.toSorted()) {
    const { name: chart, version } = await readYaml(join(folder, name, "Chart.yaml"));
    const values = await readYaml(join(folder, `${name}.values.yaml`));
    const names =
      name === smallChart ? range(SMALL_RELEASES).map((index) => `${name}-${index}`) : [name];
    releases.push(...names.map((each) => ({ name: each, chart, version, values })));
  }
  const largest = releases.find(({ name }) => name === largestChart);
  if (largest === undefined || !charts.includes(smallChart)) {
    throw new Error(`--charts: ${folder} needs the charts ${largestChart} and ${smallChart}`);
  }
  return withChartRepository(
    charts.map((name) => join(folder, name)),
    async (chartsUrl) => work({ chartsUrl, releases, largest }),
  );
}

async function readYaml(path: string) {
  return (existsSync(path) ? parse(await readFile(path, "utf8")) : undefined) ?? {};
}

/** The releases, their parent and the child `other`. */
export function countStacks({ releases }: Platform): number {
  return releases.length + 2;
}

/** The files of the first commit. */
export function platformFilesOf(platform: Platform): Record<string, string> {
  const repository = fluxObject("HelmRepository", "default/charts", {
    interval: "10m",
    url: platform.chartsUrl,
  });
  return {
    "apps/charts.yaml": stringify(repository),
    ...otherStackFiles(),
    ...Object.fromEntries(platform.releases.map((release) => fileOf(release))),
    ...largestFileOf(platform, "initial"),
  };
}

export function otherStackFiles(): Record<string, string> {
  const configMaps = range(OTHER_CONFIG_MAPS).map((index) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: `other-${index}` },
    data: { mode: "initial" },
  }));
  return { "plain/other/maps.yaml": configMaps.map((each) => stringify(each)).join("---\n") };
}

/** The largest release, with `mode` in an annotation of its operator's pods. */
export function largestFileOf({ largest }: Platform, mode: string): Record<string, string> {
  const prometheusOperator = {
    ...objectAt(largest.values, "prometheusOperator"),
    podAnnotations: { [MODE_ANNOTATION]: mode },
  };
  const values = { ...largest.values, prometheusOperator };
  return Object.fromEntries([fileOf({ ...largest, values })]);
}

function fileOf({ name, chart, version, values }: Release): [string, string] {
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "default" };
  const release = fluxObject("HelmRelease", `${name}/${name}`, {
    interval: "10m",
    driftDetection: { mode: "enabled" },
    chart: { spec: { chart, version, sourceRef } },
    values,
  });
  return [`apps/${name}.yaml`, stringify(release)];
}

export function platformStacksOf({ chartsUrl }: Platform, url: string): readonly JsonObject[] {
  const source = { url, path: "apps", allowHosts: [new URL(chartsUrl).host] };
  return [{ name: "all", source, children: { from: ["flux"], folders: ["/plain/*"] } }];
}

import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { commitFiles, makeRepository } from "../support/git/git-repository.ts";
import { FIRST_FILES, measureApplications } from "./applications.ts";
import { withChartRepository } from "./chart-repository.ts";
import { measureScenario } from "./measurements.ts";
import { median } from "./median.ts";
import { measurePlatform, type PlatformRun } from "./platform/measurements.ts";
import { platformFilesOf, withPlatform } from "./platform/releases.ts";
import { renderTable } from "./render-table.ts";
import { APPLICATION_ROWS, type Figure, PLATFORM_ROWS, SMALL_ROWS } from "./rows.ts";
import {
  APPLICATION_TARGETS,
  compare,
  PLATFORM_TARGETS,
  SMALL_TARGETS,
  type Target,
} from "./targets.ts";
import { filesOf, parseSize, range, type Size } from "./workload.ts";

const PLATFORM = "platform";
const SMALL_CHART = join(import.meta.dirname, "../fixtures/charts/bench");
const ROW_NAMES = Object.keys({ ...PLATFORM_ROWS, ...SMALL_ROWS, ...APPLICATION_ROWS });
/** It needs root, and a first sync of its own. */
const OPTIONAL_ROW = "half-core-leases";

interface Workload {
  readonly label: string;
  readonly titles: Readonly<Record<string, string>>;
  readonly targets: Readonly<Partial<Record<string, Target>>>;
  /** The first commit. */
  readonly files: Record<string, string>;
  readonly measure: (
    run: Omit<PlatformRun, "platform" | "report"> & {
      readonly report: (row: string, figure: Figure) => void;
    },
  ) => Promise<void>;
}

/** The figures of all runs of one build, by row. */
type Samples = Map<string, readonly Figure[]>;

const { values } = parseArgs({
  options: {
    sizes: { type: "string", default: PLATFORM },
    rows: { type: "string", default: ROW_NAMES.filter((row) => row !== OPTIONAL_ROW).join(",") },
    charts: { type: "string" },
    baseline: { type: "string" },
    runs: { type: "string", default: "1" },
    profile: { type: "string" },
    main: { type: "string", default: join(import.meta.dirname, "../../dist/main.js") },
  },
});
const main = resolve(values.main);
const baseline = values.baseline && resolve(values.baseline);
const comparisons = values.sizes.split(",").map(parseComparison);
const rows = new Set(values.rows.split(","));
for (const row of rows) {
  if (!ROW_NAMES.includes(row)) {
    throw new Error(`--rows: "${row}" is not one of ${ROW_NAMES.join(", ")}`);
  }
}
if (values.profile !== undefined) await mkdir(values.profile, { recursive: true });
for (const comparison of comparisons) process.stdout.write(`${renderTable(await comparison())}\n`);

function parseComparison(label: string): () => Promise<string[][]> {
  if (label === PLATFORM) return comparePlatform;
  const count = Number(/^applications:([1-9]\d*)$/.exec(label)?.[1] ?? 0);
  if (count > 0) return async () => compareApplications(label, count);
  const size = parseSize(label);
  return async () => compareSmall(size);
}

async function compareApplications(label: string, count: number): Promise<string[][]> {
  return compareBuilds({
    label,
    titles: APPLICATION_ROWS,
    targets: APPLICATION_TARGETS,
    files: FIRST_FILES,
    measure: async (run) => measureApplications({ ...run, count }),
  });
}

async function comparePlatform(): Promise<string[][]> {
  return withPlatform(values.charts && resolve(values.charts), async (platform) =>
    compareBuilds({
      label: PLATFORM,
      titles: PLATFORM_ROWS,
      targets: PLATFORM_TARGETS,
      files: platformFilesOf(platform),
      measure: async (run) => measurePlatform({ ...run, platform }),
    }),
  );
}

async function compareSmall(size: Size): Promise<string[][]> {
  return withChartRepository([SMALL_CHART], async (chartsUrl) =>
    compareBuilds({
      label: size.label,
      titles: SMALL_ROWS,
      targets: SMALL_TARGETS,
      files: filesOf(size, chartsUrl),
      measure: async (run) => measureScenario({ ...run, size, chartsUrl }),
    }),
  );
}

/** Measures the two builds in turn, so that a change of the machine's load affects both. */
async function compareBuilds(workload: Workload): Promise<string[][]> {
  const { label, titles, targets } = workload;
  const samples: Record<"main" | "baseline", Samples> = { main: new Map(), baseline: new Map() };
  for (const _ of range(Number(values.runs))) {
    await measure(workload, undefined, samples);
    if (baseline !== undefined) await measure(workload, baseline, samples);
  }
  const lines = Object.entries(titles)
    .filter(([row]) => rows.has(row) && samples.main.has(row))
    .map(([row, title]) => {
      const target = targets[row];
      const [figure, earlier] = [samples.main, samples.baseline].map((each) =>
        selectFigure(each.get(row) ?? [], target),
      );
      return [title, figure?.text ?? "", earlier?.text ?? "", ...compare(figure, earlier, target)];
    });
  return [[label, "This build", "Baseline", "Ratio", "At most", ""], ...lines];
}

/** The median, or the worst for something that must never happen. */
function selectFigure(figures: readonly Figure[], target: Target | undefined): Figure | undefined {
  const all = figures.map(({ value }) => value);
  const mustBeZero = target !== undefined && "max" in target && target.max === 0;
  const selected = mustBeZero ? Math.max(...all) : median(all);
  return figures.find(({ value }) => value === selected);
}

/** Runs the workload once with `earlierMain`, or else with the measured build. */
async function measure(
  workload: Workload,
  earlierMain: string | undefined,
  samples: Record<"main" | "baseline", Samples>,
): Promise<void> {
  const isBaseline = earlierMain !== undefined;
  const label = isBaseline ? `baseline:${workload.label}` : workload.label;
  const repository = await makeRepository(await mkdtemp(join(tmpdir(), "lockstep-bench-")));
  try {
    await commitFiles(repository, { files: workload.files });
    await workload.measure({
      main: earlierMain ?? main,
      upgradeTo: isBaseline ? main : undefined,
      rows,
      repository,
      profilePrefix: values.profile && resolve(values.profile, label.replaceAll(":", "-")),
      report(row, figure) {
        // The measured build makes an upgrade's writes, at the end of the baseline's run.
        const own = isBaseline && row !== "upgrade-writes" ? samples.baseline : samples.main;
        own.set(row, [...(own.get(row) ?? []), figure]);
        const details = figure.details ? `\n  ${figure.details}` : "";
        process.stderr.write(`${label} ${row}: ${figure.text}${details}\n`);
      },
    });
  } finally {
    await rm(repository, { recursive: true, force: true });
  }
}

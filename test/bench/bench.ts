import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { commitFiles, makeRepository } from "../support/git/git-repository.ts";
import { withChartRepository } from "./chart-repository.ts";
import { measureScenario, measureVersion } from "./measurements.ts";
import { median } from "./median.ts";
import { renderTable } from "./render-table.ts";
import { type Figure, ROWS, type Row } from "./rows.ts";
import { type Column, compareWithTargets } from "./targets.ts";
import { filesOf, parseSize, range, type Size } from "./workload.ts";

const ROW_NAMES = [...Object.keys(ROWS), "version"];
/** Above this number of children, only the rows in `MANY_CHILDREN_ROWS` are measured. */
const CHILDREN_MAX = 200;
const MANY_CHILDREN_ROWS = [
  "idle",
  "idle-requests",
  "commit",
  "commit-cpu",
  "sync",
  "sync-cpu",
  "memory",
  "anonymous",
];

const { values } = parseArgs({
  options: {
    sizes: {
      type: "string",
      default: "400,4000,40000,merged:200x20,children:200x20,children:1000x20,charts:50",
    },
    rows: { type: "string", default: ROW_NAMES.join(",") },
    baseline: { type: "string" },
    runs: { type: "string", default: "1" },
    // One minute includes one scheduled poll of the repository.
    "status-seconds": { type: "string", default: "60" },
    profile: { type: "string" },
    main: { type: "string", default: join(import.meta.dirname, "../../dist/main.js") },
  },
});
const main = resolve(values.main);
const sizes = values.sizes.split(",").map((label) => parseSize(label));
const rows = new Set(values.rows.split(","));
for (const row of rows) {
  if (!ROW_NAMES.includes(row)) {
    throw new Error(`--rows: "${row}" is not one of ${ROW_NAMES.join(", ")}`);
  }
}
if (values.profile !== undefined) await mkdir(values.profile, { recursive: true });
if (rows.delete("version")) process.stdout.write(`${measureVersion(main)}\n`);
if (rows.size > 0) {
  const columns: Column[] = [];
  await withChartRepository(async (chartsUrl) => {
    for (const size of sizes) columns.push(...(await measureSize(size, chartsUrl)));
  });
  process.stdout.write(renderTable(tableOf(columns)));
  const comparisons = compareWithTargets(columns);
  if (comparisons.length > 0) process.stdout.write(`\n${renderTable(comparisons)}`);
}

/** Measures the two builds in turn, so that a change of the machine's load affects both. */
async function measureSize(size: Size, chartsUrl: string): Promise<readonly Column[]> {
  const baselineSize = { ...size, label: `baseline:${size.label}` };
  const runs: Column["figures"][] = [];
  const baselineRuns: Column["figures"][] = [];
  for (const _ of range(Number(values.runs))) {
    runs.push(await measure(size, main, chartsUrl));
    if (values.baseline === undefined) continue;
    baselineRuns.push(await measure(baselineSize, resolve(values.baseline), chartsUrl));
  }
  const [figures, baseline] = [medianFigures(runs), medianFigures(baselineRuns)];
  if (values.baseline === undefined) return [{ size, figures }];
  return [
    { size, figures, baseline },
    { size: baselineSize, figures: baseline, isBaseline: true },
  ];
}

function medianFigures(runs: readonly Column["figures"][]): Column["figures"] {
  return new Map(
    runs
      .flatMap((figures) => [...figures])
      .filter(
        ([row, { value }]) => value === median(runs.flatMap((each) => each.get(row)?.value ?? [])),
      ),
  );
}

async function measure(
  size: Size,
  entryScript: string,
  chartsUrl: string,
): Promise<Column["figures"]> {
  const hasManyChildren = size.shape === "children" && size.folders > CHILDREN_MAX;
  const possibleRows = hasManyChildren ? MANY_CHILDREN_ROWS : ROW_NAMES;
  const figures = new Map<Row, Figure>();
  const repository = await makeRepository(await mkdtemp(join(tmpdir(), "lockstep-bench-")));
  try {
    await commitFiles(repository, { files: filesOf(size, chartsUrl) });
    await measureScenario({
      main: entryScript,
      size,
      rows: new Set(possibleRows.filter((row) => rows.has(row))),
      repository,
      chartsUrl,
      statusMs: Number(values["status-seconds"]) * 1000,
      profilePrefix: values.profile && resolve(values.profile, size.label.replaceAll(":", "-")),
      report(row, figure) {
        figures.set(row, figure);
        const requests = figure.requests ? `\n  ${figure.requests}` : "";
        process.stderr.write(`${size.label} ${row}: ${figure.text}${requests}\n`);
      },
    });
  } finally {
    await rm(repository, { recursive: true, force: true });
  }
  return figures;
}

function tableOf(columns: readonly Column[]): string[][] {
  return [
    ["Objects", ...columns.map(({ size }) => size.label)],
    ...Object.entries(ROWS)
      .filter(([row]) => rows.has(row))
      .map(([row, title]) => [
        title,
        ...columns.map(({ figures }) => new Map<string, Figure>(figures).get(row)?.text ?? ""),
      ]),
  ];
}

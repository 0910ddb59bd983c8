import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { commitFiles, makeRepository } from "../support/git/git-repository.ts";
import { type Figure, measureScenario, measureVersion, ROWS } from "./measurements.ts";
import { renderTable } from "./render-table.ts";
import { type Column, compareWithTargets } from "./targets.ts";
import { filesOf, parseSize, type Size } from "./workload.ts";

const ROW_NAMES = [...Object.keys(ROWS), "version"];
/** The rows that are also measured with the build that `--baseline` names. */
const BASELINE_ROWS = ["sync-cpu", "status"];
/** Above this number of children, only the rows in `MANY_CHILDREN_ROWS` are measured. */
const CHILDREN_MAX = 200;
const MANY_CHILDREN_ROWS = ["idle", "idle-requests", "commit", "sync", "sync-cpu", "memory"];

const { values } = parseArgs({
  options: {
    sizes: {
      type: "string",
      default: "400,4000,40000,merged:200x20,children:200x20,children:1000x20",
    },
    rows: { type: "string", default: ROW_NAMES.join(",") },
    baseline: { type: "string" },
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
  for (const size of sizes) columns.push(...(await measureSize(size)));
  process.stdout.write(renderTable(tableOf(columns)));
  const comparisons = compareWithTargets(columns);
  if (comparisons.length > 0) process.stdout.write(`\n${renderTable(comparisons)}`);
}

async function measureSize(size: Size): Promise<readonly Column[]> {
  const hasChildren = size.shape === "children";
  if (hasChildren && size.folders > CHILDREN_MAX) {
    return [{ size, figures: await measure(size, main, MANY_CHILDREN_ROWS) }];
  }
  const figures = await measure(size, main, ROW_NAMES);
  if (values.baseline === undefined) return [{ size, figures }];
  // The baseline build may not support child stacks, so it gets a configured stack for each folder.
  const shape = hasChildren ? "stacks" : size.shape;
  const baselineSize = { ...size, shape, label: `baseline:${size.label}` };
  const baseline = await measure(baselineSize, resolve(values.baseline), BASELINE_ROWS);
  return [
    { size, figures, baseline },
    { size: baselineSize, figures: baseline },
  ];
}

async function measure(
  size: Size,
  entryScript: string,
  possibleRows: readonly string[],
): Promise<ReadonlyMap<string, Figure>> {
  const figures = new Map<string, Figure>();
  const repository = await makeRepository(await mkdtemp(join(tmpdir(), "lockstep-bench-")));
  try {
    await commitFiles(repository, { files: filesOf(size) });
    await measureScenario({
      main: entryScript,
      size,
      rows: new Set(possibleRows.filter((row) => rows.has(row))),
      repository,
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
        ...columns.map(({ figures }) => figures.get(row)?.text ?? ""),
      ]),
  ];
}

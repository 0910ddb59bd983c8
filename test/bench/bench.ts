import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { commitFiles, makeRepository } from "../support/git/git-repository.ts";
import { measureScenario, measureVersion, ROWS } from "./measurements.ts";
import { renderTable } from "./render-table.ts";
import { fileOf, parseSize, range } from "./workload.ts";

const ROW_NAMES = [...Object.keys(ROWS), "version"];

const { values } = parseArgs({
  options: {
    sizes: { type: "string", default: "400,4000,40000,200x20" },
    rows: { type: "string", default: ROW_NAMES.join(",") },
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
if (rows.size > 0) process.stdout.write(renderTable(await measureTable()));

async function measureTable(): Promise<string[][]> {
  const table = new Map(
    Object.entries(ROWS)
      .filter(([row]) => rows.has(row))
      .map(([row, title]) => [row, [title]]),
  );
  for (const size of sizes) {
    const repository = await makeRepository(await mkdtemp(join(tmpdir(), "lockstep-bench-")));
    try {
      const files = Object.fromEntries(range(size.files).map((file) => fileOf(size, file)));
      await commitFiles(repository, { files });
      await measureScenario({
        main,
        size,
        rows,
        repository,
        profilePrefix: values.profile && resolve(values.profile, size.label),
        report(row, figure) {
          table.get(row)?.push(figure);
          process.stderr.write(`${size.label} ${row}: ${figure}\n`);
        },
      });
    } finally {
      await rm(repository, { recursive: true, force: true });
    }
  }
  return [["Objects", ...sizes.map(({ label }) => label)], ...table.values()];
}

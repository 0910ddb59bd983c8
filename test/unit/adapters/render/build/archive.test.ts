import { expect, test } from "vitest";
import { packChart, unpackChart } from "../../../../../src/adapters/render/build/archive.ts";

function archiveOf(name: string): Buffer {
  return packChart(new Map([["Chart.yaml", Buffer.from(`name: ${name}`)]]));
}

test("stacks share an unpacked chart only if their archives are equal", async () => {
  const files = await unpackChart(archiveOf("web"), "chart.tgz");
  expect(await unpackChart(archiveOf("web"), "other.tgz")).toBe(files);
  expect(String((await unpackChart(archiveOf("db"), "chart.tgz")).get("Chart.yaml"))).toBe(
    "name: db",
  );
});

test("a file that spans several steps is read whole, and without a copy", async () => {
  const large = Buffer.alloc(3_000_000, "abcdefg");
  const archive = packChart(
    new Map([
      ["large", large],
      ["Chart.yaml", Buffer.from("name: web")],
    ]),
  );
  const files = await unpackChart(archive, "chart.tgz");
  expect(files.get("large")?.equals(large)).toBe(true);
  expect(files.get("large")?.buffer === files.get("Chart.yaml")?.buffer).toBe(true);
});

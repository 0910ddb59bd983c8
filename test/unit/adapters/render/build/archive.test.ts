import { expect, test } from "vitest";
import { packChart, unpackChart } from "../../../../../src/adapters/render/build/archive.ts";

async function archiveOf(name: string): Promise<Buffer> {
  return packChart(new Map([["Chart.yaml", Buffer.from(`name: ${name}`)]]));
}

async function archiveWithZeros(sizeMiB: number): Promise<Buffer> {
  return packChart(
    new Map([
      ["Chart.yaml", Buffer.from("name: web")],
      ["zeros", Buffer.alloc(sizeMiB * 2 ** 20)],
    ]),
  );
}

test("stacks share an unpacked chart only if their archives are equal", async () => {
  const files = await unpackChart(await archiveOf("web"), "chart.tgz");
  expect(await unpackChart(await archiveOf("web"), "other.tgz")).toBe(files);
  expect(String((await unpackChart(await archiveOf("db"), "chart.tgz")).get("Chart.yaml"))).toBe(
    "name: db",
  );
});

test("a file that spans several steps is read whole, and without a copy", async () => {
  const large = Buffer.alloc(3_000_000, "abcdefg");
  const archive = await packChart(
    new Map([
      ["large", large],
      ["Chart.yaml", Buffer.from("name: web")],
    ]),
  );
  const files = await unpackChart(archive, "chart.tgz");
  expect(files.get("large")?.equals(large)).toBe(true);
  expect(files.get("large")?.buffer === files.get("Chart.yaml")?.buffer).toBe(true);
});

test("an archive may unpack to 100 MiB, however well it is compressed", async () => {
  await expect(unpackChart(await archiveWithZeros(99), "chart.tgz")).resolves.toHaveProperty(
    "size",
    2,
  );
  await expect(unpackChart(await archiveWithZeros(100), "chart.tgz")).rejects.toThrow(
    "larger than 104857600 bytes",
  );
});

test("packing a chart lets other work run", async () => {
  let hasRun = false;
  setImmediate(() => {
    hasRun = true;
  });
  await packChart(
    new Map(Array.from({ length: 2048 }, (_, index) => [`${index}`, Buffer.alloc(0)])),
  );
  expect(hasRun).toBe(true);
});

import { expect, test } from "vitest";
import { packChart, unpackChart } from "../../../../../src/adapters/render/build/archive.ts";

function archiveOf(name: string): Buffer {
  return packChart(new Map([["Chart.yaml", Buffer.from(`name: ${name}`)]]));
}

test("stacks share an unpacked chart only if their archives are equal", () => {
  const files = unpackChart(archiveOf("web"), "chart.tgz");
  expect(unpackChart(archiveOf("web"), "other.tgz")).toBe(files);
  expect(String(unpackChart(archiveOf("db"), "chart.tgz").get("Chart.yaml"))).toBe("name: db");
});

import { expect, test } from "vitest";
import { askOnce } from "../../support/network/check-request.ts";
import { startPrometheusServer } from "../../support/real/prometheus.ts";
import { eventually } from "../../support/runner/eventually.ts";

const RESULTS = {
  "vector(0.004)": "passed: 0.004 is at most 0.01",
  "1 / 3": "failed: 0.333 is above the maximum of 0.01",
  'vector(0) or label_replace(vector(2), "pod", "private", "", "")':
    "failed: 2 is above the maximum of 0.01 (1 of 2 series)",
  "vector(1) / 0": "failed: Infinity is above the maximum of 0.01",
  "vector(0) / 0": "unknown: the query returned NaN",
  'missing{job="a & b"}': "unknown: the query returned no data",
  "missing[5m]": "unknown: the query must return an instant vector or a scalar",
  "rate(": "unknown: Prometheus answered HTTP 400: the query is invalid",
};

test("checks read the results of the real Prometheus", async () => {
  const url = await startPrometheusServer([]);
  async function ask(query: string): Promise<string> {
    return askOnce({ prometheus: { url, query, max: 0.01 } });
  }
  await eventually("Prometheus answers", async () => expect(await ask("0")).toMatch(/^passed/));
  expect(await Promise.all(Object.keys(RESULTS).map(ask))).toEqual(Object.values(RESULTS));
});

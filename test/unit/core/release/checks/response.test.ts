import { expect, test } from "vitest";
import {
  type CheckResponse,
  judgeCheckResponse,
} from "../../../../../src/core/release/checks/response.ts";
import { series } from "../../../../support/agent/fake-external.ts";

const CHECK = { name: "a", every: 1000, failures: 3 };

function result(resultType: string, value: unknown): CheckResponse {
  const data = { resultType, result: value };
  return { status: 200, body: JSON.stringify({ status: "success", data }) };
}

function answer(value: string, fields: object): CheckResponse {
  const data = { resultType: "scalar", result: [0, value] };
  return { status: 200, body: JSON.stringify({ status: "success", data, ...fields }) };
}

const WARNED = "unknown: the answer has warnings, so it may be partial; run the query to read them";

test.each<[{ min?: number; max?: number; ignoreWarnings?: true }, CheckResponse, string]>([
  [{ max: 0.01 }, series(0.01), "passed: 0.01 is at most 0.01"],
  [{ max: 0.01 }, series(0.010_000_1), "failed: 0.0100001 is above the maximum of 0.01"],
  [{ max: 0 }, series(0, 0.123_456), "failed: 0.123 is above the maximum of 0 (1 of 2 series)"],
  [{ min: 1 }, series(1, 7), "passed: 1 is at least 1 (all 2 series)"],
  [{ min: 1, max: 2 }, series(0.5), "failed: 0.5 is below the minimum of 1"],
  [{ max: 1 }, series("+Inf"), "failed: Infinity is above the maximum of 1"],
  [{ min: 1 }, series("-Inf"), "failed: -Infinity is below the minimum of 1"],
  [{ max: 1 }, series("NaN", 2), "failed: 2 is above the maximum of 1 (1 of 2 series)"],
  [{ max: 1 }, series("NaN", 0), "unknown: the query returned NaN (1 of 2 series)"],
  [{ max: 1 }, series(), "unknown: the query returned no data"],
  [{ max: 1 }, result("scalar", [0, "1e-3"]), "passed: 0.001 is at most 1"],
  [{ max: 1 }, result("vector", [{ histogram: [] }]), "unknown: the query returned NaN"],
  [
    { max: 1 },
    result("matrix", []),
    "unknown: the query must return an instant vector or a scalar",
  ],
  [{ max: 1 }, { status: 200, body: "<html>" }, "unknown: the response is not a query's result"],
  [{ max: 1 }, { status: 502, body: "private" }, "unknown: Prometheus answered HTTP 502"],
  [{ max: 1 }, answer("0", { warnings: ["private"] }), WARNED],
  [{ max: 1 }, answer("2", { warnings: ["private"] }), WARNED],
  [{ max: 1 }, answer("0", { warnings: ["PromQL info: no counter"] }), "passed: 0 is at most 1"],
  [{ max: 1 }, answer("0", { warnings: ["PromQL info: a", "PromQL warning: b"] }), WARNED],
  [
    { max: 1 },
    answer("0", { warnings: [], infos: ["a"], isPartial: false }),
    "passed: 0 is at most 1",
  ],
  [{ max: 1, ignoreWarnings: true }, answer("0", { warnings: ["a"] }), "passed: 0 is at most 1"],
  [
    { max: 1, ignoreWarnings: true },
    answer("0", { isPartial: true }),
    "unknown: the answer is partial",
  ],
  [
    { max: 1 },
    { status: 401, body: "private" },
    "unknown: Prometheus answered HTTP 401: it needs valid credentials",
  ],
  [{ max: 1 }, { error: "not-connected" }, "unknown: p:80 refused or dropped the connection"],
  [{ max: 1 }, { error: "timed-out" }, "unknown: p:80 did not answer within 10s"],
])("with %j, Prometheus's %j is %s", (bounds, response, expected) => {
  const prometheus = { url: "http://p", query: "q", ...bounds };
  const { outcome, message } = judgeCheckResponse({ ...CHECK, prometheus }, response);
  expect(`${outcome}: ${message}`).toBe(expected);
});

test.each<[CheckResponse, string]>([
  [{ status: 200 }, "passed"],
  [{ status: 299 }, "passed"],
  [{ status: 300 }, "failed"],
  [{ status: 503 }, "failed"],
  [{ error: "not-connected" }, "failed"],
  [{ error: "timed-out" }, "failed"],
  [{ error: "not-allowed" }, "unknown"],
  [{ error: "not-resolved" }, "unknown"],
  [{ error: "not-sent" }, "unknown"],
  [{ error: "tls-failed" }, "unknown"],
  [{ error: "no-credentials" }, "unknown"],
])("an application's %j is %s", (response, outcome) => {
  const http = { url: "https://shop.example/health?key=private" };
  const verdict = judgeCheckResponse({ ...CHECK, http }, response);
  expect(verdict.outcome).toBe(outcome);
  expect(verdict.message).not.toContain("private");
});

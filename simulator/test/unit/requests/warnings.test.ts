import { expect, test } from "vitest";
import { StatusError } from "../../../src/base/status-error.ts";
import { withWarnings } from "../../../src/requests/call/object-call.ts";
import { sendCall } from "./calls.ts";
import { openClusterContext } from "./cluster-context.ts";

test("earlier warnings come first in a result", () => {
  const result = withWarnings(["a"], () => ({ code: 200, warnings: ["b"] }));
  expect(result).toEqual({ code: 200, warnings: ["a", "b"] });
});

test("an API error keeps its details and gains the earlier warnings", () => {
  const error = new StatusError(422, { reason: "Invalid", message: "m", details: { name: "x" } });
  const { code, reason, message, details, warnings } = catchStatusError(() =>
    withWarnings(["a"], () => {
      throw error.withWarnings(["b"]);
    }),
  );
  expect({ code, reason, message, details, warnings }).toEqual({
    code: 422,
    reason: "Invalid",
    message: "m",
    details: { name: "x" },
    warnings: ["a", "b"],
  });
});

test("an internal error passes through unchanged", () => {
  expect(() =>
    withWarnings(["a"], () => {
      throw new TypeError("defect");
    }),
  ).toThrow(new TypeError("defect"));
});

test("a rejected object still gets warnings about unknown fields and a deprecated kind", () => {
  const body = {
    apiVersion: "v1",
    kind: "Endpoints",
    metadata: { name: "Bad_Name" },
    surprise: 1,
  };
  const { code, warnings } = catchStatusError(() =>
    sendCall(openClusterContext(), { verb: "create", plural: "endpoints", body }),
  );
  expect([code, ...warnings]).toEqual([
    422,
    "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
    'unknown field "surprise"',
  ]);
});

function catchStatusError(act: () => unknown): StatusError {
  try {
    act();
  } catch (error) {
    if (error instanceof StatusError) return error;
    throw error;
  }
  throw new Error("it was not refused");
}

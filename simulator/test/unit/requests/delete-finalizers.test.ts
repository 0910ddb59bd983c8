import { expect, test } from "vitest";
import { canBeRemoved } from "../../../src/requests/delete/deletion-rules.ts";
import { sendCall } from "./calls.ts";
import { openClusterContext } from "./cluster-context.ts";

test.each([
  { finalizer: "orphan", query: "", expected: ["orphan"] },
  { finalizer: "foregroundDeletion", query: "", expected: ["foregroundDeletion"] },
  { finalizer: "orphan", query: "propagationPolicy=Foreground", expected: ["foregroundDeletion"] },
])(
  "a delete with the query $query of an object with the finalizer $finalizer leaves $expected",
  ({ finalizer, query, expected }) => {
    const context = openClusterContext();
    const metadata = { name: "a", finalizers: [finalizer] };
    const body = { apiVersion: "v1", kind: "ConfigMap", metadata };
    sendCall(context, { verb: "create", plural: "configmaps", body });
    const result = sendCall(context, { verb: "delete", plural: "configmaps", name: "a", query });
    expect(result.body).toHaveProperty("metadata.finalizers", expected);
  },
);

test.each([
  { apiVersion: "v1", kind: "Namespace", expected: false },
  { apiVersion: "example.com/v1", kind: "Namespace", expected: true },
  { apiVersion: "example.com/v1", kind: "Widget", expected: true },
])(
  "a $apiVersion $kind with spec.finalizers can be removed: $expected",
  ({ apiVersion, kind, expected }) => {
    expect(canBeRemoved({ apiVersion, kind, spec: { finalizers: ["kubernetes"] } })).toBe(expected);
  },
);

import { expect, test } from "vitest";
import { sendCall } from "./calls.ts";
import { openClusterContext } from "./cluster-context.ts";

test.each([
  [599, "may not specify a duration less than 10 minutes"],
  [2 ** 32 + 1, "may not specify a duration larger than 2^32 seconds"],
  [1e18, "may not specify a duration larger than 2^32 seconds"],
])("a token for %d seconds is rejected", (expirationSeconds, detail) => {
  const context = openClusterContext();
  const account = { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default" } };
  sendCall(context, { verb: "create", plural: "serviceaccounts", body: account });
  const apiVersion = "authentication.k8s.io/v1";
  const request = {
    verb: "create",
    plural: "serviceaccounts",
    name: "default",
    subresource: "token",
    body: { apiVersion, kind: "TokenRequest", spec: { expirationSeconds } },
  } as const;
  expect(() => sendCall(context, request)).toThrow(
    expect.objectContaining({
      code: 422,
      message: `TokenRequest.authentication.k8s.io "" is invalid: spec.expirationSeconds: Invalid value: ${expirationSeconds}: ${detail}`,
    }),
  );
});

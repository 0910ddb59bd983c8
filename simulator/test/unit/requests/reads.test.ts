import { expect, test } from "vitest";
import { numberAt } from "../../../../src/core/model/object/json.ts";
import { sendCall } from "./calls.ts";
import { openClusterContext } from "./cluster-context.ts";

test.each([
  ["limit=1", 1],
  ["limit=1&labelSelector=", 1],
  ["limit=1&labelSelector=!app", undefined],
  ["limit=1&labelSelector=&fieldSelector=metadata.name!=x", undefined],
])("the first page of %s has remainingItemCount %s", (query, remainingCount) => {
  const { body } = sendCall(openClusterContext(), { verb: "list", plural: "namespaces", query });
  expect(numberAt(body, "metadata", "remainingItemCount")).toBe(remainingCount);
});

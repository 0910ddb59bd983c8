import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

test.each([
  ["runs", false, ["connection closed"]],
  ["has stopped", true, []],
])("the warnings for a fetch that fails while the stack %s", async (_, isClosed, expected) => {
  const { reconciler, source, warnings } = openFakeStack();
  source.error = new SourceError("unreachable", "connection closed");
  if (isClosed) await reconciler.close();
  await reconciler.source.fetch();
  expect(warnings).toEqual(expected);
});

import { expect, test } from "vitest";
import * as phrases from "../../../../../src/core/model/base/stored-phrases.ts";

test("the phrases are those in the statuses that earlier releases stored", () => {
  expect({ ...phrases }).toEqual({
    POLICY_DENIAL: "denied by the configuration",
    BEING_DELETED: "it is being deleted",
    CONFIRM_COMMAND: ", or run: ",
    REPORTS_NO_VERSION: "reports no version",
    ANY_VERSION: "a version",
    DID_YOU_MEAN: "did you mean",
  });
});

import { expect, test } from "vitest";
import { ClusterError, SourceError, tolerate } from "../../../../../src/core/model/base/errors.ts";

const DENIAL = new ClusterError("forbidden", "denied");

test.each([[[]], [["conflict", "forbidden"]]])(
  "a denial is tolerated with the codes %j",
  (codes) => {
    expect(tolerate(ClusterError, ...codes)(DENIAL)).toBeUndefined();
  },
);

test.each([
  ["another code", new ClusterError("unreachable", "down")],
  ["another class", new SourceError("forbidden", "denied")],
  ["an internal error", new TypeError("a bug")],
])("%s is thrown again", (_, error) => {
  expect(() => tolerate(ClusterError, "forbidden")(error)).toThrow(error);
});

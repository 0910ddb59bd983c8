import { expect, test } from "vitest";
import { isLocalDemo } from "../../../../src/core/config/access/open-page.ts";

test.each([
  ["embedded", "127.0.0.1", true],
  ["embedded", "0.0.0.0", false],
  ["kubeconfig", "127.0.0.1", false],
  ["in-cluster", "127.0.0.1", false],
])("with connect: %s and a page at %s, logs need no login: %s", (connect, host, expected) => {
  expect(isLocalDemo({ cluster: { connect }, agent: { page: { host } } })).toBe(expected);
});

import { expect, test } from "vitest";
import { displayPath } from "../../../src/adapters/files/paths.ts";

test.each([
  { path: "/home/ada/lockstep/.lockstep/kubeconfig", typed: ".lockstep/kubeconfig" },
  { path: "/home/ada/other/kubeconfig", typed: "/home/ada/other/kubeconfig" },
  { path: "/home/ada/lockstep-2/kubeconfig", typed: "/home/ada/lockstep-2/kubeconfig" },
])("$path is shown as $displayed", ({ path, typed }) => {
  expect(displayPath(path, "/home/ada/lockstep")).toBe(typed);
});

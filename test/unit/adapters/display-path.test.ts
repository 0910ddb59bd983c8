import { expect, test } from "vitest";
import { displayPath } from "../../../src/adapters/files/paths.ts";

test.each([
  { path: "/home/ada/lockstep/.lockstep/kubeconfig", displayed: ".lockstep/kubeconfig" },
  { path: "/home/ada/other/kubeconfig", displayed: "/home/ada/other/kubeconfig" },
  { path: "/home/ada/lockstep-2/kubeconfig", displayed: "/home/ada/lockstep-2/kubeconfig" },
])("$path is shown as $displayed", ({ path, displayed }) => {
  expect(displayPath(path, "/home/ada/lockstep")).toBe(displayed);
});

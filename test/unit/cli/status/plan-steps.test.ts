import { expect, test } from "vitest";
import { renderPlanMarkdown } from "../../../../src/cli/commands/plan.ts";
import { renderPlan } from "../../../../src/cli/status/plan.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import {
  blockerStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";

/** @param wait A blocker's target and reason. */
function change(name: string, tier: number, wait = "") {
  const [to, reason] = wait.split(" ");
  const blockers = wait ? [blockerStatus(`ConfigMap/shop/${to}`, { reason })] : [];
  const action = wait ? "hold" : "apply";
  return objectStatus(`ConfigMap/shop/${name}`, { tier, blockers, action });
}

test.each([
  ["a deep change waits for nothing", [[change("a", 0), change("b", 2)]], ["1 a", "1 b"]],
  [
    "a change waits for another stack",
    [[change("a", 0)], [change("b", 0, "a VersionBehind")]],
    ["1 a", "2 b"],
  ],
  [
    "no step ends a wait",
    [[change("a", 0, "gone VersionUnsatisfiable"), change("b", 1)]],
    ["1 b", "held a"],
  ],
])("the terminal and Markdown have the same steps if %s", (_, plans, expected) => {
  const stacks = plans.map((objects, index) => stackStatus({ name: `s${index}`, objects }));
  const rows = renderPlanMarkdown({ stacks }).matchAll(/^\| (\w+) \| `\S*\/(\w)`/gm);
  const lines = renderPlan({ stacks }, { nowMs: NOW_MS, palette: PLAIN }).split("\n");
  let step = "";
  const inTerminal = lines.flatMap((line) => {
    step = /^ +(?:step |stays )?(\d|held)\b[.:]/.exec(line)?.[1] ?? step;
    const name = /(?:change|create) +ConfigMap\S*\/(\w)\b/.exec(line)?.[1];
    return name === undefined ? [] : `${step} ${name}`;
  });
  expect(inTerminal).toEqual(expected);
  expect([...rows].map(([, number, name]) => `${number} ${name}`)).toEqual(expected);
});

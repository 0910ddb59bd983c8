import { expect, test } from "vitest";
import { findLoadFailure } from "../../../../src/agent/stacks/load-failures.ts";

const children = { folders: [], from: ["flux"] };
const root = { name: "root", children };
const team = { name: "team", children, parent: { name: "root" } };
const app = { name: "app", children, parent: { name: "team" } };

test.each([
  ["is declared", { stacks: [team], isComplete: true }, "UnknownChildren"],
  ["may be in an unreadable file", { stacks: [], isComplete: false }, "UnknownChildren"],
  ["has a parent that is still unread", undefined, "UnknownChildren"],
  ["has left Git", { stacks: [], isComplete: true }, undefined],
])("a parent with unread children that %s, and its child", (_, childrenOfRoot, reason) => {
  const reader = {
    cachedViewOf: () => ({ isAtTip: true }),
    parentOf: ({ parent }) => [root, team].find(({ name }) => name === parent?.name),
    childrenOf: (stack) => (stack === root ? childrenOfRoot : undefined),
  };
  expect([team, app].map((each) => findLoadFailure(each, reader)?.code)).toEqual([reason, reason]);
});

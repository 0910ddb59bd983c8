import { expect, test } from "vitest";
import { StackSet } from "../../../../src/core/config/stack-set.ts";
import {
  findFirstUnapplied,
  mayHaveRedeclared,
  precedes,
} from "../../../../src/core/waits/change-order.ts";

function change(commit: string, more = {}) {
  return { commit, arrival: commit, content: commit, objects: [], ...more };
}

const MARK = { commit: "c1", declaration: "d" };

test.each([
  ["no later change", [], {}, "none"],
  ["two later commits", [change("c3"), change("c2")], {}, { at: "c2" }],
  ["one change by two commits", [change("c3", { others: [{ commit: "c2" }] })], {}, { at: "c2" }],
  ["a range", [change("c9", { after: "c2" })], {}, { after: "c2" }],
  [
    "a change of children first",
    [change("c3"), change("c2", { only: "children" })],
    {},
    { at: "c3" },
  ],
  ["a variable at the same commit", [change("c1", { isInput: true })], {}, "none"],
  ["a variable at a later commit", [change("c2", { isInput: true })], {}, { at: "c2" }],
  ["a declaration without a commit", [], { declaration: "e" }, { after: "c1" }],
  ["a declaration in another source", [change("c2")], { origin: "o" }, undefined],
])("the unapplied changes after %s", (_, later, now, start) => {
  const view = {
    own: { log: { through: "c9", changes: [...later, change("c1")] } },
    readMarks: () => ({ last: MARK, now: { ...MARK, ...now } }),
  };
  expect(findFirstUnapplied(view)).toEqual(start);
});

test.each([
  ["c1", { at: "c2" }, true],
  ["c2", { at: "c2" }, false],
  ["c2", { after: "c2" }, true],
  ["c2", { at: "c3" }, true],
  ["c3", { at: "c2" }, false],
  ["c1", { at: "unlogged" }, false],
  ["ancestor", { at: "c2" }, true],
])("%s precedes %j: %s", (commit, start, expected) => {
  const view = {
    own: { config: { name: "prod" } },
    stacks: new StackSet([]),
    recordOf: () => ({ log: { through: "c3", changes: [change("c2"), change("c1")] } }),
    isAncestor: (each: string) => each === "ancestor",
  };
  expect(precedes(commit, start, view)).toBe(expected);
});

test.each([
  ["names the child", { objects: [{ id: "Stack/x" }] }, true],
  ["names another child", { objects: [{ id: "Stack/y" }] }, false],
  ["touches only the child's files", { objects: [{ id: "Stack/x" }], only: "children" }, false],
  ["does not list all objects", { more: 1 }, true],
  ["comes from the rollout of an earlier release", { objects: [{ id: "a", pods: true }] }, true],
])("a parent's change that %s may have changed its declaration: %s", (_, more, expected) => {
  const log = { through: "c2", changes: [change("c2", more), change("c1")] };
  expect(mayHaveRedeclared(log, "x", "c2")).toBe(expected);
});

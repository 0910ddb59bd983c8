import { expect, test } from "vitest";
import { FIRST_RECORD, nextRecord } from "../../../../../src/agent/children/feed/record.ts";

function factsAt(commit: string, hold?: string) {
  const children = [{ name: commit, spec: {}, file: "", where: "", problems: [] }];
  const declarations = { children, isComplete: true };
  return { commit, hold, hasFailed: hold !== undefined, declarations, pin: {} };
}

const NONE = new Map<string, string>();

test("a parent that starts without Git lists the children of its fallback, but gives no commit", () => {
  const facts = { ...factsAt("old", "cannot read its repository"), commit: "" };
  expect(nextRecord(FIRST_RECORD, facts, NONE)).toMatchObject({
    commit: "",
    hold: "cannot read its repository",
    declarations: facts.declarations,
    hasFirstResult: true,
  });
});

test("a fallback replaces neither the commit nor the declarations that the children have", () => {
  const record = nextRecord(FIRST_RECORD, factsAt("new"), NONE);
  const facts = { ...factsAt("old", "rejects commit bad"), commit: "bad" };
  expect(nextRecord(record, facts, NONE)).toEqual({
    ...record,
    hold: "rejects commit bad",
    rejectedTip: "bad",
  });
});

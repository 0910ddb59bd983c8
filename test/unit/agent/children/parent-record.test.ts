import { expect, test } from "vitest";
import { FIRST_RECORD, nextRecord } from "../../../../src/agent/children/parent-record.ts";
import type { Tip } from "../../../../src/core/target/facts.ts";

/** A parent that runs the commit `active`, which declares one child of that name. */
function factsAt(active: string, tip: Tip): Parameters<typeof nextRecord>[1] {
  const children = [{ name: active, spec: {}, file: "", where: "", problems: [] }];
  const common = { tip, commit: tip.commit, pin: {} };
  return {
    target:
      tip.state === "valid"
        ? { ...common, kind: "tip", state: "reached" }
        : { ...common, kind: "last-good", state: "failed" },
    declarations: { children, isComplete: true },
    staysAt: new Map(),
  };
}

test("a parent that starts without Git lists the children of its fallback, but gives no commit", () => {
  const facts = factsAt("old", { commit: "", state: "unreadable" });
  expect(nextRecord(FIRST_RECORD, facts)).toMatchObject({
    commit: "",
    hold: "cannot read its repository",
    declarations: facts.declarations,
    hasFirstResult: true,
  });
});

test("a fallback replaces neither the commit nor the declarations that the children have", () => {
  const record = nextRecord(FIRST_RECORD, factsAt("new", { commit: "new", state: "valid" }));
  expect(nextRecord(record, factsAt("old", { commit: "bad", state: "invalid" }))).toEqual({
    ...record,
    hold: "rejects commit bad",
    rejectedTip: "bad",
  });
});

import * as fc from "fast-check";
import { validate } from "node-cron";
import { describe, expect, test } from "vitest";
import { parseConfig } from "../../src/core/config/parsing/parser.ts";
import { checkManagerPattern } from "../../src/core/config/values/rules.ts";
import { checkSchedule } from "../../src/core/config/values/schedule.ts";
import { Regex } from "../../src/core/model/base/regex.ts";
import { MINIMAL_CONFIG } from "../support/cli/config-text.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const KEYS = [
  "cluster",
  "agent",
  "stacks",
  "name",
  "source",
  "url",
  "reports",
  "allow",
  "__proto__",
  "constructor",
];

describe("the config parser", () => {
  test("never throws on any text, and each problem has a location", async () => {
    const piece = fc.constantFrom(
      ..."{}[]:,-&*!|>'\"#%@`?\n\t ab1".split(""),
      "stacks:",
      "\n  - ",
      "<<: ",
      "name: x",
    );
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.string({ unit: "binary" }),
          fc.array(piece, { maxLength: 60 }).map((all) => all.join("")),
        ),
        (text) => {
          const parsed = parseConfig(text, "f");
          const locations = parsed.ok ? [] : parsed.problems.map((problem) => problem.where);
          expect(locations.filter((where) => !/^f:\d+:\d+$/.test(where))).toEqual([]);
        },
      ),
      propertyRuns(300),
    );
  });

  test("never throws on any JSON, and never quotes an input value in its errors", async () => {
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { depthSize: "small" },
        fc.constantFrom("hunter2secret", "hunter2secret://hunter2secret", 1e9, true, null),
        tie("list"),
        tie("object"),
      ),
      list: fc.array(tie("value"), { maxLength: 3 }),
      object: fc
        .array(fc.tuple(fc.constantFrom(...KEYS), tie("value")), { maxLength: 4 })
        .map((members) => Object.fromEntries(members)),
    }));
    await fc.assert(
      fc.property(value, (json) => {
        const parsed = parseConfig(JSON.stringify(json), "f");
        expect(JSON.stringify(parsed)).not.toContain("hunter2secret");
      }),
      propertyRuns(200),
    );
  });

  test("never throws when one character of a valid configuration is replaced by random text", async () => {
    await fc.assert(
      fc.property(
        fc.nat(MINIMAL_CONFIG.length),
        fc.string({ unit: "grapheme", maxLength: 3 }),
        (position, text) => {
          const changed = `${MINIMAL_CONFIG.slice(0, position)}${text}${MINIMAL_CONFIG.slice(position + 1)}`;
          expect(typeof parseConfig(changed, "f").ok).toBe("boolean");
        },
      ),
      propertyRuns(150),
    );
  });
});

describe("the adapters can use every value that the core accepts", () => {
  test("every accepted schedule is valid for node-cron", async () => {
    const field = fc
      .array(
        fc.constantFrom(
          "*",
          "*/",
          "/",
          "-",
          ",",
          "1",
          "5",
          "31",
          "59",
          "0",
          "mon",
          "JAN",
          "friday",
        ),
        { minLength: 1, maxLength: 4 },
      )
      .map((all) => all.join(""));
    await fc.assert(
      fc.property(
        // Only one field is random. With two, an error in either would reject the schedule and leave
        // the other field untested.
        fc.integer({ min: 5, max: 6 }),
        fc.nat({ max: 4 }),
        field,
        (length, position, randomField) => {
          const fields = Array.from({ length }, (_, index) =>
            index === position ? randomField : "*",
          );
          const checked = checkSchedule(fields.join(" "));
          expect(checked.ok && !validate(checked.value) ? checked.value : "").toBe("");
        },
      ),
      propertyRuns(2_000),
    );
  });

  test("a day of the month is rejected exactly when node-cron finds it impossible", () => {
    for (const day of ["29", "30", "31", "30-31", "31,1", "*/31"]) {
      for (const month of ["2", "feb,APR", "2-6/2", "2-8/2", "*/12", "11"]) {
        const schedule = `0 0 ${day} ${month} *`;
        expect([schedule, checkSchedule(schedule).ok]).toEqual([schedule, validate(schedule)]);
      }
    }
  });

  test("every accepted field manager pattern compiles as a regular expression", async () => {
    const piece = fc.constantFrom(
      ..."abz09.*+?^$|()[]{}\\-,/:= ".split(""),
      "(?:",
      "[a-",
      "{1,2}",
      "{3,1}",
      "\\d",
      "\\-",
    );
    await fc.assert(
      fc.property(
        fc.array(piece, { minLength: 1, maxLength: 8 }).map((all) => all.join("")),
        (source) => {
          fc.pre(checkManagerPattern(`/${source}/`).ok);
          expect(() => new Regex(source).testWhole("a")).not.toThrow();
        },
      ),
      propertyRuns(1_000),
    );
  });
});

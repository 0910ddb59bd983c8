import { describe, expect, test } from "vitest";
import { Ledger } from "../../../support/documents/report-ledger.ts";

describe("when a report is committed", () => {
  test("no report is written if there was never any drift", () => {
    const ledger = new Ledger();
    expect([ledger.at(0), ledger.at(1, []), ledger.at(9, [])]).toEqual(["keep", "keep", "keep"]);
  });

  test("a drift that is found and reverted in one pass: one commit at once, one closing commit", () => {
    const ledger = new Ledger();
    expect([
      ledger.at(0, ["a=1"]),
      ledger.at(1, []),
      ledger.at(4, []),
      ledger.at(5),
      ledger.at(6, []),
      ledger.at(60, []),
    ]).toEqual([
      "commit found: a=1 reverted",
      "wait until 5",
      "wait until 5",
      "commit none: a=1 reverted",
      "keep",
      "keep",
    ]);
  });

  test("drift that recurs before the report is closed causes no commit, and delays the closing one", () => {
    const ledger = new Ledger();
    const looks = [
      ledger.at(0, ["a=1"]),
      ledger.at(1, []),
      ledger.at(2, ["a=1"]),
      ledger.at(6, ["a=1"]),
    ];
    expect(looks).toEqual(["commit found: a=1 reverted", "wait until 5", "keep", "keep"]);
    expect([ledger.at(7, []), ledger.at(11)]).toEqual([
      "wait until 11",
      "commit none: a=1 reverted",
    ]);
  });

  test("drift that recurs after the closing commit is reported again", () => {
    const ledger = new Ledger();
    ledger.at(0, ["a=1"]);
    ledger.at(5, []);
    expect([ledger.at(6, ["a=1"]), ledger.at(10, ["a=1"])]).toEqual([
      "wait until 10",
      "commit found: a=1 reverted",
    ]);
  });

  test("50 different drifts in a minute: two commits, none lost", () => {
    const ledger = new Ledger();
    for (let index = 0; index < 50; index += 1) ledger.at(index / 50, [`d${index}=1`]);
    for (let minute = 1; minute < 60; minute += 1) ledger.at(minute, []);
    expect(ledger.commits.map((line) => line.split(":")[0])).toEqual([
      "commit found",
      "commit none",
    ]);
    const named = new Set(ledger.commits.join(" ").match(/d\d+=1 reverted/g));
    expect(named.size).toBe(50);
  });

  test("open drift is reported once, and again as soon as it is gone", () => {
    const ledger = new Ledger();
    expect([
      ledger.at(0, ["a=1 observed"]),
      ledger.at(10, ["a=1 observed"]),
      ledger.at(20, []),
      ledger.at(21, []),
    ]).toEqual(["commit found: a=1 open", "keep", "commit none: a=1 gone", "keep"]);
  });

  test("when one of two drifts ends, the report is updated and stays open until the other ends", () => {
    const ledger = new Ledger();
    expect([
      ledger.at(0, ["a=1 observed", "b=1 observed"]),
      ledger.at(10, ["b=1 observed"]),
      ledger.at(20, []),
    ]).toEqual([
      "commit found: a=1 open, b=1 open",
      "commit found: a=1 gone, b=1 open",
      "commit none: a=1 gone, b=1 gone",
    ]);
  });

  test("a new value, a failed revert and a successful retry each cause a commit", () => {
    const ledger = new Ledger();
    expect([
      ledger.at(0, ["a=1 failed"]),
      ledger.at(10, ["a=1 reverted"]),
      ledger.at(11, ["a=2 reverted"]),
      ledger.at(15),
    ]).toEqual([
      "commit found: a=1 open",
      "commit found: a=1 reverted",
      "wait until 15",
      "commit found: a=2 reverted",
    ]);
  });

  test("a new action on open drift causes a commit", () => {
    const ledger = new Ledger();
    expect([ledger.at(0, ["a=1 observed"]), ledger.at(9, ["a=1 failed"])]).toEqual([
      "commit found: a=1 open",
      "commit found: a=1 open",
    ]);
  });

  test("drift that appears and ends between two commits is listed once", () => {
    const ledger = new Ledger();
    ledger.at(0, ["a=1"]);
    ledger.at(1, ["b=1 observed"]);
    ledger.at(2, ["c=1 observed"]);
    expect([ledger.at(5), ledger.at(10, ["c=1 observed"])]).toEqual([
      "commit found: b=1 gone, c=1 open",
      "keep",
    ]);
  });

  test("ignored differences cause no commit", () => {
    const ledger = new Ledger();
    expect([ledger.at(0, ["a=1 ignored"]), ledger.at(9, ["b=1", "a=1 ignored"])]).toEqual([
      "keep",
      "commit found: b=1 reverted",
    ]);
  });
});

describe("the report branch is unreachable", () => {
  test("the drift found during the outage is delivered in one commit", () => {
    const ledger = new Ledger();
    ledger.isDown = true;
    ledger.at(0, ["a=1"]);
    ledger.at(1, ["b=1"]);
    ledger.at(2, []);
    ledger.isDown = false;
    expect([ledger.at(3), ledger.at(4, [])]).toEqual([
      "commit none: a=1 reverted, b=1 reverted",
      "keep",
    ]);
  });

  test("more than 1,000 drifts: the newest are kept and the rest is counted", () => {
    const ledger = new Ledger();
    ledger.isDown = true;
    ledger.at(
      0,
      Array.from({ length: 1003 }, (_, index) => `d${index}=1`),
    );
    ledger.at(2, []);
    ledger.isDown = false;
    const line = ledger.at(3);
    expect([line.split(", ").length, line.includes("d2=1"), line.includes("d3=1")]).toEqual([
      1001,
      false,
      true,
    ]);
    expect(line).toContain("3 dropped");
  });

  test("more than 1,000 open drifts do not cause repeated commits", () => {
    const ledger = new Ledger();
    const many = Array.from({ length: 1500 }, (_, index) => `d${index}=1 observed`);
    expect(ledger.at(0, many)).toContain("500 dropped");
    expect([ledger.at(10, many), ledger.at(20, many)]).toEqual(["keep", "keep"]);
  });
});

describe("the agent was restarted", () => {
  test("open drift that is already in the report causes no commit", () => {
    const ledger = new Ledger();
    ledger.at(0, ["a=1 observed"]);
    ledger.restart();
    expect([ledger.at(1), ledger.at(2, ["a=1 observed"])]).toEqual(["keep", "keep"]);
  });

  test("drift that ended during the restart is reported, and the report is closed", () => {
    const ledger = new Ledger();
    ledger.at(0, ["a=1 observed", "b=1"]);
    ledger.restart();
    expect([ledger.at(1), ledger.at(2, [])]).toEqual([
      "keep",
      "commit none: a=1 gone, b=1 reverted",
    ]);
  });

  test("a closed report stays closed", () => {
    const ledger = new Ledger();
    ledger.at(0, ["a=1"]);
    ledger.at(5, []);
    ledger.restart();
    expect(ledger.at(20, [])).toBe("keep");
  });
});

test("a hot-fix that is repeated in a suspended stack corrects the report at once", () => {
  const ledger = new Ledger();
  expect(ledger.at(0, ["a=1 reverted"])).toBe("commit found: a=1 reverted");
  expect(ledger.at(1, ["a=1 open"])).toBe("wait until 5");
  ledger.isSuspended = true;
  expect(ledger.at(2, ["a=1 open"])).toBe("commit found: a=1 open");
  expect(ledger.at(3, ["a=1 open", "b=1 open"])).toBe("wait until 7");
});

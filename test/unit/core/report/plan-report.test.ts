import { describe, expect, test } from "vitest";
import { ReportHistory } from "../../../support/documents/report-history.ts";

// `passAt(minute, drifts)` runs a pass, or only retries the push if `drifts` is omitted. Each drift
// is `name=value [action]`, and the action defaults to `reverted`. The result is `keep` (no
// commit), `wait until <minute>`, `commit found: <entries>`, or `commit none: <entries>`, which
// closes the report. The interval between commits is five minutes.
describe("when a report is committed", () => {
  test("no report is written if there was never any drift", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0),
      reportBranch.passAt(1, []),
      reportBranch.passAt(9, []),
    ]).toEqual(["keep", "keep", "keep"]);
  });

  test("drift that is found and reverted in one pass causes one commit at once, and a later one that closes the report", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0, ["a=1"]),
      reportBranch.passAt(1, []),
      reportBranch.passAt(4, []),
      reportBranch.passAt(5),
      reportBranch.passAt(6, []),
      reportBranch.passAt(60, []),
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
    const reportBranch = new ReportHistory();
    const decisions = [
      reportBranch.passAt(0, ["a=1"]),
      reportBranch.passAt(1, []),
      reportBranch.passAt(2, ["a=1"]),
      reportBranch.passAt(6, ["a=1"]),
    ];
    expect(decisions).toEqual(["commit found: a=1 reverted", "wait until 5", "keep", "keep"]);
    expect([reportBranch.passAt(7, []), reportBranch.passAt(11)]).toEqual([
      "wait until 11",
      "commit none: a=1 reverted",
    ]);
  });

  test("drift that recurs after the closing commit is reported again", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1"]);
    reportBranch.passAt(5, []);
    expect([reportBranch.passAt(6, ["a=1"]), reportBranch.passAt(10, ["a=1"])]).toEqual([
      "wait until 10",
      "commit found: a=1 reverted",
    ]);
  });

  test("50 different drifts in a minute: two commits, none lost", () => {
    const reportBranch = new ReportHistory();
    for (let index = 0; index < 50; index += 1) reportBranch.passAt(index / 50, [`d${index}=1`]);
    for (let minute = 1; minute < 60; minute += 1) reportBranch.passAt(minute, []);
    expect(reportBranch.commits.map((line) => line.split(":")[0])).toEqual([
      "commit found",
      "commit none",
    ]);
    const reportedDrifts = new Set(reportBranch.commits.join(" ").match(/d\d+=1 reverted/g));
    expect(reportedDrifts.size).toBe(50);
  });

  test("open drift is reported once, and again as soon as it is gone", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0, ["a=1 observed"]),
      reportBranch.passAt(10, ["a=1 observed"]),
      reportBranch.passAt(20, []),
      reportBranch.passAt(21, []),
    ]).toEqual(["commit found: a=1 open", "keep", "commit none: a=1 gone", "keep"]);
  });

  test("when one of two drifts ends, the report is updated and stays open until the other ends", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0, ["a=1 observed", "b=1 observed"]),
      reportBranch.passAt(10, ["b=1 observed"]),
      reportBranch.passAt(20, []),
    ]).toEqual([
      "commit found: a=1 open, b=1 open",
      "commit found: a=1 gone, b=1 open",
      "commit none: a=1 gone, b=1 gone",
    ]);
  });

  test("a new value, a failed revert and a successful retry each cause a commit", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0, ["a=1 failed"]),
      reportBranch.passAt(10, ["a=1 reverted"]),
      reportBranch.passAt(11, ["a=2 reverted"]),
      reportBranch.passAt(15),
    ]).toEqual([
      "commit found: a=1 open",
      "commit found: a=1 reverted",
      "wait until 15",
      "commit found: a=2 reverted",
    ]);
  });

  test("a new action on open drift causes a commit", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0, ["a=1 observed"]),
      reportBranch.passAt(9, ["a=1 failed"]),
    ]).toEqual(["commit found: a=1 open", "commit found: a=1 open"]);
  });

  test("drift that appears and ends between two commits is listed once", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1"]);
    reportBranch.passAt(1, ["b=1 observed"]);
    reportBranch.passAt(2, ["c=1 observed"]);
    expect([reportBranch.passAt(5), reportBranch.passAt(10, ["c=1 observed"])]).toEqual([
      "commit found: b=1 gone, c=1 open",
      "keep",
    ]);
  });

  test("ignored differences cause no commit", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0, ["a=1 ignored"]),
      reportBranch.passAt(9, ["b=1", "a=1 ignored"]),
    ]).toEqual(["keep", "commit found: b=1 reverted"]);
  });
});

describe("the report branch is unreachable", () => {
  test("the drift found during the outage is delivered in one commit", () => {
    const reportBranch = new ReportHistory();
    reportBranch.isRepositoryDown = true;
    reportBranch.passAt(0, ["a=1"]);
    reportBranch.passAt(1, ["b=1"]);
    reportBranch.passAt(2, []);
    reportBranch.isRepositoryDown = false;
    expect([reportBranch.passAt(3), reportBranch.passAt(4, [])]).toEqual([
      "commit none: a=1 reverted, b=1 reverted",
      "keep",
    ]);
  });

  test("more than 1,000 drifts: the newest are kept and the rest is counted", () => {
    const reportBranch = new ReportHistory();
    reportBranch.isRepositoryDown = true;
    reportBranch.passAt(
      0,
      Array.from({ length: 1003 }, (_, index) => `d${index}=1`),
    );
    reportBranch.passAt(2, []);
    reportBranch.isRepositoryDown = false;
    const line = reportBranch.passAt(3);
    // The line has 1,000 entries and the count of dropped ones.
    expect([line.split(", ").length, line.includes("d2=1"), line.includes("d3=1")]).toEqual([
      1001,
      false,
      true,
    ]);
    expect(line).toContain("3 dropped");
  });

  test("open drift is kept in preference to 1,000 reverted drifts", () => {
    const reverted = Array.from({ length: 1000 }, (_, index) => `d${index}=1`);
    const line = new ReportHistory().passAt(0, ["a=1 observed", ...reverted]);
    expect([line.includes("a=1 open"), line.includes("1 dropped")]).toEqual([true, true]);
  });

  test("a revert is reported beside 1,000 open drifts", () => {
    const reportBranch = new ReportHistory();
    const open = Array.from({ length: 1000 }, (_, index) => `d${index}=1 observed`);
    reportBranch.passAt(0, open);
    expect(reportBranch.passAt(100_000, [...open, "z=1"])).toContain("z=1 reverted");
  });

  test("more than 1,000 open drifts do not cause repeated commits", () => {
    const reportBranch = new ReportHistory();
    const many = Array.from({ length: 1500 }, (_, index) => `d${index}=1 observed`);
    expect(reportBranch.passAt(0, many)).toContain("500 dropped");
    expect([reportBranch.passAt(10, many), reportBranch.passAt(20, many)]).toEqual([
      "keep",
      "keep",
    ]);
  });
});

describe("the agent was restarted", () => {
  test("open drift that is already in the report causes no commit", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1 observed"]);
    reportBranch.restart();
    expect([reportBranch.passAt(1), reportBranch.passAt(2, ["a=1 observed"])]).toEqual([
      "keep",
      "keep",
    ]);
  });

  test("drift that ended during the restart is reported, and the report is closed", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1 observed", "b=1"]);
    reportBranch.restart();
    expect([reportBranch.passAt(1), reportBranch.passAt(2, [])]).toEqual([
      "keep",
      "commit none: a=1 gone, b=1 reverted",
    ]);
  });

  test("a closed report stays closed", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1"]);
    reportBranch.passAt(5, []);
    reportBranch.restart();
    expect(reportBranch.passAt(20, [])).toBe("keep");
  });
});

test("in a suspended stack, a reverted edit that recurs is reported as open without delay", () => {
  const reportBranch = new ReportHistory();
  expect(reportBranch.passAt(0, ["a=1 reverted"])).toBe("commit found: a=1 reverted");
  expect(reportBranch.passAt(1, ["a=1 open"])).toBe("wait until 5");
  reportBranch.isSuspended = true;
  expect(reportBranch.passAt(2, ["a=1 open"])).toBe("commit found: a=1 open");
  expect(reportBranch.passAt(3, ["a=1 open", "b=1 open"])).toBe("wait until 7");
});

import { describe, expect, test } from "vitest";
import { driftAt, ReportHistory } from "../../../../support/documents/report-history.ts";

const DAY_MINUTES = 24 * 60;

// `passAt(minute, drifts)` runs a pass, or only retries the push if `drifts` is omitted. Each drift
// is `name=value [action]`, and the action defaults to `reverted`. The result is `keep` (no
// commit), `wait until <minute>`, `commit found: <entries>`, or `commit none: <entries>` if the
// pass found no drift. The interval between commits is five minutes.
describe("when a report is committed", () => {
  test("no report is written if there was never any drift", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0),
      reportBranch.passAt(1, []),
      reportBranch.passAt(9, []),
    ]).toEqual(["keep", "keep", "keep"]);
  });

  test("a reverted edit causes one commit", () => {
    const reportBranch = new ReportHistory();
    expect([
      reportBranch.passAt(0, ["a=1"]),
      reportBranch.passAt(1, []),
      reportBranch.passAt(5),
      reportBranch.passAt(60, []),
    ]).toEqual(["commit found: a=1 reverted", "keep", "keep", "keep"]);
  });

  test.each([
    { manager: "painter", days: 1, commits: 1 },
    { manager: "painter", days: 3, commits: 3 },
    { manager: "kubectl-patch", days: 1, commits: 5 },
  ])("$manager repeats an edit for $days days: $commits commits", ({ manager, days, commits }) => {
    const reportBranch = new ReportHistory();
    for (let minute = 0; minute < days * DAY_MINUTES; minute += 20) {
      reportBranch.passAt(minute, [`a=1 reverted ${manager}`]);
      reportBranch.passAt(minute + 10, []);
    }
    expect(reportBranch.commits).toHaveLength(commits);
  });

  test.each([
    ["kubectl-edit", 10],
    ["painter", 3 * DAY_MINUTES],
  ])("the same edit by %s after %d minutes is a new entry", (manager, minute) => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, [`a=1 reverted ${manager}`]);
    reportBranch.passAt(1, []);
    expect(reportBranch.passAt(minute, [`a=1 reverted ${manager}`])).toBe(
      "commit found: a=1 reverted",
    );
    expect(reportBranch.earlier).toEqual(["a=1 reverted"]);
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
      "commit none: b=1 gone",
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

describe("the log", () => {
  test("a subject names the new edit, or else what ended", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1 observed"]);
    reportBranch.passAt(10, ["a=1 observed", "b=1 observed"]);
    reportBranch.passAt(20, ["a=1 observed"]);
    reportBranch.passAt(30, ["z=1"]);
    expect(reportBranch.subjects).toEqual([
      "Drift of shop on demo: ConfigMap/shop/a data.x by kubectl-edit",
      "Drift of shop on demo: ConfigMap/shop/b data.x by kubectl-edit",
      "Drift of shop on demo ended: ConfigMap/shop/b data.x by kubectl-edit",
      "Drift of shop on demo: ConfigMap/shop/z data.x by kubectl-edit, and 1 more edit",
    ]);
  });

  test("an edit that was open is kept once, with its outcome", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1 failed"]);
    reportBranch.passAt(10, ["a=1 reverted"]);
    reportBranch.passAt(20, ["b=1"]);
    expect(reportBranch.earlier).toEqual(["a=1 reverted"]);
  });

  test("keeps the last 100 edits, newest first, across restarts", () => {
    const reportBranch = new ReportHistory();
    for (let index = 0; index < 103; index += 1) {
      reportBranch.passAt(index * 10, [`d${index}=1`]);
      if (index % 2 === 0) reportBranch.restart();
    }
    expect(reportBranch.earlier).toEqual(
      Array.from({ length: 100 }, (_, index) => `d${101 - index}=1 reverted`),
    );
  });

  test("a program that writes ever new values does not displace other edits", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1"]);
    for (let index = 1; index < 120; index += 1) {
      reportBranch.passAt(index * 10, [`b=${index} reverted painter`]);
    }
    expect(reportBranch.earlier).toContain("a=1 reverted");
  });

  test("a program's repeat is neither named by another edit's commit, nor listed twice", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1 reverted painter"]);
    reportBranch.passAt(10, ["a=1 reverted painter", "b=1"]);
    expect(reportBranch.subjects[1]).toBe(
      "Drift of shop on demo: ConfigMap/shop/b data.x by kubectl-edit",
    );
    expect([reportBranch.commits[1], reportBranch.earlier]).toEqual([
      "commit found: b=1 reverted",
      ["a=1 reverted"],
    ]);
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

  test("the edits that do not fit into a report are in the next, beside the open drift", () => {
    const reportBranch = new ReportHistory();
    const reverted = Array.from({ length: 1003 }, (_, index) => `d${index}=1 reverted`);
    reportBranch.passAt(0, ["a=1 observed", ...reverted]);
    reportBranch.passAt(5, ["a=1 observed"]);
    const entries = reportBranch.commits.flatMap((each) => each.split(/[:,] /).slice(1));
    expect(entries.toSorted()).toEqual(["a=1 open", "a=1 open", ...reverted].toSorted());
  });

  test("the fields of a wide edit are cut before another edit, and are counted", () => {
    const reportBranch = new ReportHistory();
    const small = ["a=1", "b=1"].map((text) => driftAt(text, 0));
    const wide = Array.from({ length: 1200 }, (_, index) => ({
      ...driftAt("wide=1", 1),
      path: `/data/k${index}`,
    }));
    const line = reportBranch.recordAt(1, [...small, ...wide]);
    expect(line).toMatch(/: a=1 reverted, b=1 reverted, wide=1 .*, 202 dropped$/);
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

  test("drift that ended during the restart is reported", () => {
    const reportBranch = new ReportHistory();
    reportBranch.passAt(0, ["a=1 observed", "b=1"]);
    reportBranch.restart();
    expect([reportBranch.passAt(1), reportBranch.passAt(2, [])]).toEqual([
      "keep",
      "commit none: a=1 gone",
    ]);
  });

  test("a reverted edit is not reported again", () => {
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

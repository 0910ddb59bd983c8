import { describe, expect, test } from "vitest";
import { checkBranch } from "../../../../src/core/config/values/git.ts";
import { parseListen } from "../../../../src/core/config/values/network.ts";
import { checkManagerPattern } from "../../../../src/core/config/values/rules.ts";
import { checkSchedule, pollScheduleOf } from "../../../../src/core/config/values/schedule.ts";
import { suggestKey } from "../../../../src/core/model/base/spelling.ts";
import { parseDuration } from "../../../../src/core/model/values/duration.ts";

describe("the schedule of polls", () => {
  test("spreads 100 clusters over the minute by default", () => {
    const schedules = Array.from({ length: 100 }, (_, index) =>
      pollScheduleOf(undefined, `store-${index}`),
    );
    expect(schedules.every((each) => checkSchedule(each).ok)).toBe(true);
    expect(schedules.map((each) => each.replace(/^\d+/, ""))).toEqual(
      schedules.map(() => " * * * * *"),
    );
    const counts = schedules.map((each) => schedules.filter((other) => other === each).length);
    expect(Math.max(...counts)).toBeLessThan(8);
  });

  test("stays as a user wrote it, even if that is every minute", () => {
    expect(pollScheduleOf("*/1 * * * *", "store-1")).toBe("*/1 * * * *");
  });
});

describe("a duration", () => {
  test.each([
    ["10m", 600_000],
    ["30s", 30_000],
    ["168h", 604_800_000],
    ["1h30m", 5_400_000],
    ["1h2m3s4ms", 3_723_004],
    ["1m5ms", 60_005],
    ["500ms", 500],
    ["0s", 0],
    ["7d", 604_800_000],
    ["1d12h", 129_600_000],
    ["3650d", 315_360_000_000],
    ["3650d1ms", undefined],
    ["99999999999h", undefined],
    ["", undefined],
    ["10", undefined],
    ["m", undefined],
    ["1.5h", undefined],
    ["-5m", undefined],
    ["1h1d", undefined],
    ["30m1h", undefined],
    ["1m1m", undefined],
    [" 1m", undefined],
    ["1M", undefined],
  ])("%j parses to %s ms", (text, ms) => {
    expect(parseDuration(text)).toBe(ms);
  });
});

describe("a listen address", () => {
  test.each([
    ["127.0.0.1:8080", "127.0.0.1 8080"],
    ["[::1]:0", "::1 0"],
    ["localhost:65535", "localhost 65535"],
    ["localhost:65536", "none"],
    [":8080", "none"],
    ["8080", "none"],
    ["::1:8080", "none"],
    ["host:80 80", "none"],
    ["-host:80", "none"],
  ])("%j parses to %s", (text, expected) => {
    const listen = parseListen(text);
    expect(listen === undefined ? "none" : `${listen.host} ${listen.port}`).toBe(expected);
  });
});

describe("a branch name", () => {
  test.each([
    ["main", true],
    ["team/feature-1", true],
    ["höhe", true],
    ["", false],
    ["@", false],
    ["-x", false],
    ["a b", false],
    ["a..b", false],
    ["a//b", false],
    ["/a", false],
    ["a/", false],
    ["a.lock", false],
    [".a", false],
    ["a/.b", false],
    ["a.", false],
    ["a~1", false],
    ["a@{1}", false],
    ["a\u0007", false],
    ["refs/heads/a", false],
    ["a".repeat(201), false],
  ])("%j is valid: %s", (text, isWellFormed) => {
    expect(checkBranch(text).ok).toBe(isWellFormed);
  });
});

describe("a cron expression", () => {
  test.each([
    ["*/1 * * * *", "ok"],
    ["  0   5 * * mon-fri ", "ok"],
    ["0,30 1-5/2 1 JAN,march 7", "ok"],
    ["*/10 * * * * *", "ok"],
    ["* * * *", "is not a valid cron expression"],
    ["@daily", "is not a valid cron expression"],
    ["60 * * * *", "has an invalid minute (0 to 59)"],
    ["* 24 * * *", "has an invalid hour (0 to 23)"],
    ["* * 0 * *", "has an invalid day of month (1 to 31)"],
    ["* * * 13 *", "has an invalid month (1 to 12)"],
    ["* * * * mo", "has an invalid day of week (0 to 7)"],
    ["5/10 * * * *", "has an invalid minute (0 to 59)"],
    ["5-1 * * * *", "has an invalid minute (0 to 59)"],
    ["*/0 * * * *", "has an invalid minute (0 to 59)"],
    ["1,,2 * * * *", "has an invalid minute (0 to 59)"],
    ["60 * * * * *", "has an invalid second (0 to 59)"],
  ])("%j: %s", (text, expected) => {
    const checked = checkSchedule(text);
    expect(checked.ok ? "ok" : checked.what).toBe(expected);
  });
});

describe("the manager of an allow rule", () => {
  test.each([
    ["kube-controller-manager", "ok"],
    ["before-first-apply", "ok"],
    ["flux*", "ok"],
    ["*", "ok"],
    ["/^(?:argo|flux)-[a-z0-9]{1,5}$/", "ok"],
    ["/a\\.b\\d+?/", "ok"],
    ["/(ab)+c/", "ok"],
    ["/(a+)b/", "ok"],
    ["/[^a\\]-z]/", "ok"],
    ["/[-a_-]/", "ok"],
    ["/((a+)b)*/", "ok"],
    ["/(?i)\\pL/", "ok"],
    ["/(?=a)/", "ok"],
    ["", "is empty, too long or unprintable"],
    ["a*b", "has a * that is not its last character"],
    ["/a", "is a regular expression without a closing slash"],
    ["//", "is a regular expression without a closing slash"],
    ["/a)/", "is not a valid regular expression (unexpected ))"],
    ["/(a/", "is not a valid regular expression (missing closing ))"],
    ["/*a/", "is not a valid regular expression (missing argument to repetition operator)"],
    ["/a{3,1}/", "is not a valid regular expression (invalid repeat count)"],
    ["/[z-a]/", "is not a valid regular expression (invalid character class range)"],
  ])("%j: %s", (text, expected) => {
    const checked = checkManagerPattern(text);
    expect(checked.ok ? "ok" : checked.what).toBe(expected);
  });
});

describe("suggestions for a misspelt key", () => {
  test.each([
    ["brnach", "branch"],
    ["tokenfile", "tokenFile"],
    ["barnch", "branch"],
    ["pth", "path"],
    ["url", "url"],
    ["uri", "url"],
    ["zzz", undefined],
    ["x".repeat(50_000), undefined],
  ])("%s is corrected to %s", (key, suggestion) => {
    expect(suggestKey(key, ["url", "branch", "path", "tokenFile"])).toBe(suggestion);
  });
});

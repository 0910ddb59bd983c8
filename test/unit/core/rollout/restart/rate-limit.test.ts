import { describe, expect, test } from "vitest";
import { NO_FIGHTS } from "../../../../../src/core/drift/fights/fight.ts";
import {
  findDeferredUntil,
  listRateLimitedSources,
  type RestartRateLimit,
  rateLimitRules,
  recordChangedSources,
  recordRestart,
} from "../../../../../src/core/rollout/restart/rate-limit.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const MINUTE_MS = 60_000;
const RULES = rateLimitRules({ budget: 3 }, { windowMs: 10 * MINUTE_MS });
const DB_SECRET = keyFrom("Secret/shop/db");
const LOGIN_SECRET = keyFrom("Secret/shop/login");

/** The history after restarts for the Secret at these minutes. */
function restartedAt(...minutes: readonly number[]): RestartRateLimit {
  // `NO_FIGHTS` is the empty history, which has the same type for restarts and for fights.
  return minutes.reduce<RestartRateLimit>((rateLimit, minute) => {
    const context = { rules: RULES, nowMs: minute * MINUTE_MS };
    return recordRestart(
      recordChangedSources(rateLimit, [DB_SECRET], context),
      [DB_SECRET],
      context,
    );
  }, NO_FIGHTS);
}

describe("restarts of one workload, budget 3 in 10 minutes", () => {
  // `minutes` are the times of the earlier restarts. `nextMinute` is `undefined` if the next
  // restart may happen at once.
  test.each([
    { what: "no restart so far", minutes: [], nowMinute: 0, nextMinute: undefined },
    { what: "within the budget", minutes: [0, 1], nowMinute: 2, nextMinute: undefined },
    { what: "the budget is spent", minutes: [0, 1, 2], nowMinute: 2, nextMinute: 3 },
    { what: "one restart beyond the budget", minutes: [0, 1, 2, 3], nowMinute: 4, nextMinute: 5 },
    {
      what: "two restarts beyond the budget",
      minutes: [0, 1, 2, 3, 5],
      nowMinute: 5,
      nextMinute: 10,
    },
    {
      what: "many restarts beyond the budget",
      minutes: [0, 1, 2, 3, 5, 10, 15],
      nowMinute: 16,
      nextMinute: 20,
    },
    { what: "the delay has passed", minutes: [0, 1, 2], nowMinute: 3, nextMinute: undefined },
    {
      what: "spread over more than a window",
      minutes: [0, 6, 12, 18],
      nowMinute: 18,
      nextMinute: undefined,
    },
    {
      what: "a whole window without restarts",
      minutes: [0, 1, 2],
      nowMinute: 12,
      nextMinute: undefined,
    },
  ])(
    "$what: the next restart is deferred until minute $nextMinute",
    ({ minutes, nowMinute, nextMinute }) => {
      const context = { rules: RULES, nowMs: nowMinute * MINUTE_MS };
      const rateLimit = recordChangedSources(restartedAt(...minutes), [DB_SECRET], context);
      const deferredUntil = findDeferredUntil(rateLimit, [DB_SECRET], context);
      expect(deferredUntil === undefined ? undefined : deferredUntil / MINUTE_MS).toBe(nextMinute);
    },
  );

  test("a restart is not deferred if a second Secret, still within its budget, changed too", () => {
    const context = { rules: RULES, nowMs: 2 * MINUTE_MS };
    expect(
      findDeferredUntil(restartedAt(0, 1, 2), [DB_SECRET, LOGIN_SECRET], context),
    ).toBeUndefined();
  });

  test("many sources that change in turn share a budget four times as large", () => {
    const sources = Array.from({ length: 12 }, (_, index) => keyFrom(`Secret/shop/s${index}`));
    const context = { rules: RULES, nowMs: 0 };
    const rateLimit = sources.reduce(
      (history, source) => recordRestart(history, [source], context),
      NO_FIGHTS,
    );
    expect(findDeferredUntil(rateLimit, [LOGIN_SECRET], context)).toBe(MINUTE_MS);
    // The empty source stands for all sources together.
    expect(listRateLimitedSources(rateLimit, context)).toEqual([
      { source: "", count: 12, firstMs: 0, endsMs: 10 * MINUTE_MS },
    ]);
  });

  test("a rate-limited source is listed with its count until a window passes without restarts", () => {
    const rateLimit = restartedAt(0, 1, 2);
    const rateLimitedSource = { source: DB_SECRET, count: 3, firstMs: 0, endsMs: 12 * MINUTE_MS };
    expect(listRateLimitedSources(rateLimit, { rules: RULES, nowMs: 11 * MINUTE_MS })).toEqual([
      rateLimitedSource,
    ]);
    const later = { rules: RULES, nowMs: 12 * MINUTE_MS };
    expect(listRateLimitedSources(rateLimit, later)).toEqual([]);
    expect(recordChangedSources(rateLimit, [], later)).toBe(NO_FIGHTS);
  });

  test("recording no changed sources returns the same history object", () => {
    const context = { rules: RULES, nowMs: 3 * MINUTE_MS };
    const rateLimit = recordChangedSources(restartedAt(0, 1, 2), [], context);
    expect(recordChangedSources(rateLimit, [], context)).toBe(rateLimit);
  });
});

import { describe, expect, it } from "vitest";
import {
  parseRollouts,
  ROLLOUTS_MAX,
  serializeRollouts,
} from "../../../../../src/core/state/records/rollout-history.ts";
import {
  chooseRollback,
  type RollbackRequest,
} from "../../../../../src/core/state/rollback/rollback-target.ts";
import type { RolloutRecord } from "../../../../../src/core/state/status/rollout-record.ts";

/**
 * Parses a list of rollouts, newest first:
 * - `a1` is a successful rollout of commit `a1`, and `a1!` a failed one.
 * - `<a1` is a rollback to `a1`.
 * - `a1/x` was rendered with the inputs `x` (settings, variables and chart versions).
 */
function recordsOf(history: string): RolloutRecord[] {
  return (history.match(/\S+/g) ?? []).map((word, index, words) => {
    const [commit = "", inputs] = word.replaceAll(/[<!]/g, "").split("/");
    return {
      number: words.length - index,
      trigger: word.startsWith("<") ? "rollback" : "commit",
      commit,
      ...(inputs !== undefined && { inputs }),
      subject: "",
      author: "",
      start: "2026-01-01T00:00:00Z",
      outcome: word.endsWith("!") ? "failed" : "succeeded",
      versions: [],
    };
  });
}

function choose(history: string, request: Partial<RollbackRequest> = {}) {
  const records = recordsOf(history);
  return chooseRollback({ stack: "shop", records, reason: "INC-1", nowMs: 0, ...request });
}

const activeRollback = { to: "b1", from: "c1", fromInputs: "y", since: "", reason: "" };

describe("the target of a rollback", () => {
  it.each([
    ["is not a failed rollout", "c1! b1! a1", "a1"],
    ["is the previous rollout even if the current one succeeded", "c1 b1 a1", "b1"],
    ["is not an earlier rollout of the current commit", "b1! c1! b1 a1", "a1"],
    ["is not a commit that an earlier rollback undid", "c1! <a1! b1 a1", "a1"],
    ["may be a commit that was undone and then rolled out again", "c1! b1 <a1 b1 a1", "b1"],
  ])("%s", (_title, history, to) => {
    expect(choose(history)).toMatchObject({ kind: "chosen", rollback: { to } });
  });

  it("may be a change that failed at its own commit, and succeeded at a later one", () => {
    const change = { commit: "b1", subject: "", author: "" };
    const records = recordsOf("d1 c1 <a1 b1! a1").map((each) =>
      each.commit === "c1" ? { ...each, change } : each,
    );
    expect(choose("", { records, to: "b1" })).toMatchObject({ rollback: { to: "c1" } });
  });

  it("may be an old rollout that follows a rollback only because those in between were dropped", () => {
    const history = `${"d1! ".repeat(ROLLOUTS_MAX - 2)} <b1 c1! b1 a1`;
    const records = parseRollouts(serializeRollouts(recordsOf(history)));
    expect(records.slice(-2)).toMatchObject([{ trigger: "rollback" }, { commit: "a1" }]);
    expect(choose("", { records: records.slice(-2) })).toMatchObject({ rollback: { to: "a1" } });
  });

  it("is not a rollout with the same manifests as the current one, if digests are compared", () => {
    const digests = ["x", "y", "x", "z"];
    const records = recordsOf("d1 c1! b1 a1").map((each, index) => ({
      ...each,
      content: digests[index] ?? "",
    }));
    expect(choose("", { records, comparesContent: true })).toMatchObject({
      rollback: { to: "a1" },
    });
    expect(choose("", { records })).toMatchObject({ rollback: { to: "b1" } });
  });

  it("may be the current commit with earlier inputs", () => {
    expect(choose("a1/y! a1/x", { isAutomatic: true })).toMatchObject({
      rollback: { to: "a1", toInputs: "x", from: "a1", fromInputs: "y", automatic: true },
      undone: [{ number: 2 }],
    });
  });

  // The active rollback is to `b1`. `B` names it too, because `--to` takes a prefix in any case.
  it.each([undefined, "b1", "B"])(
    "stays the same if a second rollback is requested with --to %s",
    (to) => {
      expect(choose("<b1 c1/y b1 a1", { current: activeRollback, to })).toEqual({
        kind: "unchanged",
        rollback: activeRollback,
      });
    },
  );

  it("can move further back, and still records the commit that was first rolled back", () => {
    expect(choose("<b1 c1/y b1 a1", { current: activeRollback, to: "a" })).toMatchObject({
      rollback: { to: "a1", from: "c1", fromInputs: "y" },
    });
  });

  // The oldest rollout, `f1`, is no longer stored, and the only stored rollout of `b1` failed.
  it.each(["f", "b1"])(
    "is refused for --to %s, with a message that the history is truncated",
    (to) => {
      const records = recordsOf("c1 b1! a1 f1").slice(0, 3);
      expect(choose("", { records, to })).toMatchObject({
        message: expect.stringMatching(/only 3 of its 4 rollouts.*revert/),
      });
    },
  );

  // Columns: history, request, error code, and part of the message.
  it.each([
    ["", {}, "no-earlier-commit", "no recorded rollout"],
    ["b1! a1!", {}, "no-earlier-commit", "no good commit before b1"],
    ["b1 a1", { to: "f" }, "unknown-commit", 'no rollout of "f"'],
    ["b1 a2 a1", { to: "a" }, "ambiguous-commit", "a2, a1"],
    ["c1 b1! a1", { to: "b1" }, "not-rolled-out", "never finished rolling out b1"],
    ["b1 a1", { to: "b1" }, "current-commit", "already at b1"],
    [
      "<b1 c1/y b1",
      { current: activeRollback, to: "c1" },
      "current-commit",
      "lockstep resume shop",
    ],
  ])("is refused for the history %j with the request %j", (history, request, code, text) => {
    expect(choose(history, request)).toEqual({
      kind: "refused",
      code,
      message: expect.stringContaining(text),
    });
  });
});

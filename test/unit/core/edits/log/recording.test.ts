import { hash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { EditLogWriter, readEditLog } from "../../../../../src/agent/edits/log-text.ts";
import { EMPTY_EDIT_LOG, listEdits } from "../../../../../src/core/edits/log/edit-log.ts";
import { countFields } from "../../../../../src/core/edits/log/limits.ts";
import { recordEdits } from "../../../../../src/core/edits/log/recording.ts";
import {
  describeDriftWithHistory,
  listUnreported,
  markReported,
} from "../../../../../src/core/edits/log/views.ts";
import { readEarlierState } from "../../../../support/documents/earlier-state.ts";
import {
  proposalCandidate,
  proposedDrift,
  RULES,
} from "../../../../support/documents/proposal-builder.ts";
import { driftAt, logAfterPass } from "../../../../support/documents/report-history.ts";
import { stackStatus } from "../../../../support/documents/status-builder.ts";

/** The log after passes a minute apart. Each drift is `name=value [action] [manager]`. */
function logAfter(log, ...passes: readonly (readonly string[])[]) {
  const start = Math.max(0, ...listEdits(log).map(({ foundAtMs }) => foundAtMs / 60_000));
  return passes.reduce((before, specs, index) => {
    const minute = start + index + 1;
    const entries = specs.map((text) => driftAt(text, minute));
    return logAfterPass(before, minute, entries);
  }, log);
}

function format(entries): string {
  return entries.map(({ id, live }) => `${id.split("/")[2]}=${live}`).join(" ");
}

function unreported(log): string {
  return format(listUnreported(log, 1_000).entries);
}

function manyEdits(prefix: string, count: number, suffix = ""): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}=1${suffix}`);
}

function wideEdit(name: string, width: number, action = "reverted") {
  return Array.from({ length: width }, (_, index) => ({
    ...driftAt(`${name}=1 ${action}`, 0),
    path: `/data/k${index}`,
  }));
}

function proposedScan(live: string) {
  return {
    entries: [driftAt(`a=${live}`, 0)],
    candidates: [proposalCandidate(proposedDrift("x", { live }), "reverted")],
    checkedKeys: new Set(),
    nowMs: Number(live),
  };
}

describe("an edit", () => {
  test("that is repeated is in the log once, at its new time", () => {
    expect(unreported(logAfter(EMPTY_EDIT_LOG, ["a=1"], ["b=1"], ["a=1"], []))).toBe("b=1 a=1");
  });

  test("that is repeated during a push is still to be reported", () => {
    const pushed = logAfter(EMPTY_EDIT_LOG, ["a=1"], ["b=1"]);
    const log = markReported(logAfter(pushed, ["c=1"], ["a=1"]), listUnreported(pushed, 1_000));
    expect(unreported(log)).toBe("c=1 a=1");
  });

  test("that ends without a revert is reported, and is not in the status", () => {
    const log = logAfter(EMPTY_EDIT_LOG, ["a=1 observed"], []);
    expect([unreported(log), describeDriftWithHistory(log, [])]).toEqual(["a=1", { drift: [] }]);
  });

  test("that was stored ahead of its revert stays, even if its field has been edited again", () => {
    const entries = [driftAt("a=1 open", 0)];
    const scan = { entries, candidates: [], checkedKeys: new Set(), nowMs: 0 };
    const stored = recordEdits(EMPTY_EDIT_LOG, { ...scan, isBeforeWrites: true }, RULES);
    expect(unreported(logAfter(stored, ["a=2"]))).toMatch(/a=1/);
  });

  test("is stored once while it is proposed, and outlives its proposal", () => {
    const first = recordEdits(EMPTY_EDIT_LOG, proposedScan("2"), RULES);
    expect([first.proposals.length, first.others, unreported(first)]).toEqual([1, [], "a=2"]);
    const second = recordEdits(first, proposedScan("3"), RULES);
    expect([second.proposals.length, unreported(second)]).toEqual([1, "a=2 a=3"]);
  });
});

test("the status has the present drift, then the newest hundred reverted fields, and counts the rest", () => {
  const log = logAfter(EMPTY_EDIT_LOG, ...manyEdits("d", 150).map((each) => [each]));
  const { drift, earlierDriftCount } = describeDriftWithHistory(log, [driftAt("a=1 observed", 0)]);
  expect([format([0, 1, 2, 100].map((index) => drift[index])), earlierDriftCount]).toEqual([
    "a=1 d149=1 d148=1 d50=1",
    50,
  ]);
});

describe("past the limit", () => {
  test("a wide edit loses fields before any edit is dropped", () => {
    const log = logAfterPass(logAfter(EMPTY_EDIT_LOG, ["a=1"]), 2, wideEdit("wide", 6_000));
    const { entries, dropped } = listUnreported(log, 5_000);
    expect([format(entries.slice(0, 2)), entries.length, dropped]).toEqual([
      "a=1 wide=1",
      5_000,
      1_001,
    ]);
  });

  test("a program's edits are dropped before a person's, and are counted", () => {
    const log = logAfter(EMPTY_EDIT_LOG, ["a=1"], manyEdits("d", 5_002, " reverted painter"));
    expect([unreported(log).split(" ")[0], countFields(log), log.dropped]).toEqual([
      "a=1",
      5_000,
      3,
    ]);
  });

  test.each([
    ["many edits", manyEdits("d", 5_010, " observed").map((text) => driftAt(text, 0))],
    ["a wide edit", wideEdit("wide", 6_000, "observed")],
  ])("%s in the cluster leave the log unchanged in later passes", (_, entries) => {
    const log = logAfterPass(EMPTY_EDIT_LOG, 0, entries);
    expect([logAfterPass(log, 1, entries) === log, log.dropped]).toEqual([true, 0]);
  });

  test("the stored text stays within its size, and counts what it lacks", () => {
    const entries = manyEdits("d", 2_000).map((text) => ({
      ...driftAt(text, 0),
      live: Array.from({ length: 8 }, (_, index) => hash("sha256", text + index)),
    }));
    const writer = new EditLogWriter({ mask: { apply: (each) => each }, proposalRules: RULES });
    const text = writer.write(logAfterPass(EMPTY_EDIT_LOG, 0, entries));
    const { others, dropped } = readEditLog(text);
    expect(text.length).toBeLessThanOrEqual(400_000);
    expect([others.length > 500, dropped > 0, others.length + dropped]).toEqual([
      true,
      true,
      2_000,
    ]);
  });
});

test("the queue and the history of release 0.6.0 are joined", () => {
  const [told, queued, open] = ["a=1", "b=1", "c=1 observed"].map((text) => driftAt(text, 0));
  const { edits } = readEarlierState(7, {
    "status.json": JSON.stringify({ stacks: [stackStatus({ drift: [open, queued, told] })] }),
    queue: JSON.stringify([queued, open]),
  });
  const log = logAfterPass(readEditLog(edits), 1, []);
  expect(unreported(log)).toBe("b=1 c=1");
  expect(format(describeDriftWithHistory(log, []).drift)).toBe("a=1 b=1");
});

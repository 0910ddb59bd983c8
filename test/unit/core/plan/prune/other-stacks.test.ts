import { describe, expect, test } from "vitest";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { decide, type QueryResults } from "../../../../support/plan/decide.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { billing } from "../../../../support/plan/sibling-builder.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW,
  NOW_MS,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const settings = manifest("ConfigMap/shop/settings", { rest: "data: {x: '1'}" });
const other = manifest("ConfigMap/shop/other", { rest: "data: {x: '1'}" });
const claim = manifest("PersistentVolumeClaim/shop/data");
const many = Array.from({ length: 11 }, (_, index) => manifest(`ConfigMap/shop/m${index + 10}`));

const SETTINGS = "ConfigMap/shop/settings";
const settingsLive = appliedAt(settings, NEW);
const live = [appliedAt(other, NEW), settingsLive];

/** The queries about other stacks, followed by the plan lines of the orphans. */
function linesOf(snapshot: WrittenSnapshot, answers: QueryResults = {}): readonly string[] {
  const { asked, lines } = decide(snapshotOf(snapshot), answers);
  return [
    ...asked.filter((line) => line.startsWith("ask other-stacks")),
    ...lines.filter((line) => line.includes("orphan ")),
  ];
}

const GONE = `delete orphan ${SETTINGS}: removed from Git`;
const ASKED = `ask other-stacks ${SETTINGS}`;
const UNKNOWN = `hold orphan ${SETTINGS}: it may be moving to stack billing, whose manifests are not loaded yet`;

describe("the repositories of other stacks are checked", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: Omit<WrittenSnapshot, "git">;
    readonly answers?: QueryResults;
    readonly lines: readonly string[];
  }>([
    {
      title: "before each delete",
      snapshot: { live, otherStacks: [billing()] },
      lines: [ASKED, GONE],
    },
    {
      title: "also if they were checked in an earlier pass",
      snapshot: { live, otherStacks: [billing()], stackChecks: { [SETTINGS]: NOW_MS - 1 } },
      lines: [ASKED, GONE],
    },
    {
      title: "an object found there is kept, without a further check",
      snapshot: { live, otherStacks: [billing({ keys: undefined })] },
      answers: { otherStacks: [billing({ keys: new Set([keyFrom(SETTINGS)]) })] },
      lines: [ASKED, `keep orphan ${SETTINGS}: it is moving to stack billing`],
    },
    {
      title: "a stack whose manifests are not loaded holds the prune",
      snapshot: { live, otherStacks: [billing({ keys: undefined })] },
      lines: [ASKED, UNKNOWN],
    },
    {
      title: "not again within 30 s for a stack whose manifests are not loaded",
      snapshot: {
        live,
        otherStacks: [billing({ keys: undefined })],
        stackChecks: { [SETTINGS]: NOW_MS - 29_999 },
      },
      lines: [UNKNOWN],
    },
    {
      title: "again after 30 s for a stack whose manifests are not loaded",
      snapshot: {
        live,
        otherStacks: [billing({ keys: undefined })],
        stackChecks: { [SETTINGS]: NOW_MS - 30_000 },
      },
      lines: [ASKED, UNKNOWN],
    },
    {
      title: "never for a kept orphan",
      snapshot: { live: [appliedAt(claim, NEW)], otherStacks: [billing({ keys: undefined })] },
      lines: [
        "keep orphan PersistentVolumeClaim/shop/data: a PersistentVolumeClaim is only pruned when prune.allowKinds lists PersistentVolumeClaim",
      ],
    },
    {
      title: "never for an orphan that is held for another reason",
      snapshot: {
        live,
        otherStacks: [billing({ keys: undefined })],
        history: historyOf({
          [SETTINGS]: {
            refused: {
              desiredHash: "delete",
              error: { code: "forbidden", message: "may not delete", retry: "after-change" },
              attempts: 1,
              retryAtMs: NOW_MS + 1,
            },
          },
        }),
      },
      lines: [`hold orphan ${SETTINGS}: may not delete`],
    },
    {
      title: "a running stack that has not read the cluster yet holds the prune",
      snapshot: { live, otherStacks: [billing({ rollouts: undefined })] },
      lines: [
        ASKED,
        `hold orphan ${SETTINGS}: it may be used by stack billing, which has not read the cluster yet`,
      ],
    },
  ])("$title", ({ snapshot, answers, lines }) => {
    expect(linesOf({ git: [other], ...snapshot }, answers)).toEqual(lines);
  });

  test("again after a timer if a stack's manifests are not loaded", () => {
    const snapshot = {
      git: [other],
      live,
      otherStacks: [billing({ keys: undefined })],
      stackChecks: { [SETTINGS]: NOW_MS - 10_000 },
    };
    expect(decide(snapshotOf(snapshot)).plan.requeueAtMs).toBe(NOW_MS + 20_000);
  });

  test("once before the prune limit applies, so that moved objects do not count", () => {
    const moving = [...live, ...many.map((each) => appliedAt(each, NEW))];
    const keys = new Set(many.map(({ id }) => objectKey(id)));
    const snapshot = { git: [other], live: moving, otherStacks: [billing({ keys: undefined })] };
    const lines = linesOf(snapshot, { otherStacks: [billing({ keys })] });
    expect(lines.filter((line) => line.startsWith("keep orphan"))).toHaveLength(many.length);
    expect(lines).toContain(GONE);
  });

  test("not again while the prune waits for confirmation", () => {
    const all = many.map((each) => appliedAt(each, NEW));
    const stackChecks = Object.fromEntries(many.map(({ id }) => [objectKey(id), 0]));
    const snapshot = { git: [other], live: [appliedAt(other, NEW), ...all], stackChecks };
    const lines = linesOf({ ...snapshot, otherStacks: [billing()] });
    expect(lines).toHaveLength(many.length);
    expect(lines[0]).toContain("hold orphan ConfigMap/shop/m10: prune limit exceeded (11 objects");
  });
});

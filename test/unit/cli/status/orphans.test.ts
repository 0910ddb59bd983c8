import { expect, test } from "vitest";
import { progressLines } from "../../../../src/cli/progress/lines.ts";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { explainOrphan } from "../../../../src/core/report/messages/outcomes.ts";
import type { OrphanStatus } from "../../../../src/core/state/status/status-document.ts";
import { NOW_MS, stackStatus } from "../../../support/documents/status-builder.ts";

function orphan(name: string, action: OrphanStatus["action"], reason: string): OrphanStatus {
  return { id: `ConfigMap/shop/${name}`, action, reason };
}

interface Row {
  readonly title: string;
  readonly from: readonly OrphanStatus[];
  readonly to: readonly OrphanStatus[];
  readonly expected: readonly string[];
}

test.each<Row>([
  {
    title: "a new orphan",
    from: [],
    to: [orphan("a", "keep", "pruning is off")],
    expected: ["prune: ConfigMap/shop/a: no longer in Git, but kept: pruning is off"],
  },
  {
    title: "orphans held for the same reason, except one that was already printed",
    from: [orphan("a", "hold", "too many of 3")],
    to: ["a", "b", "c"].map((name) => orphan(name, "hold", "too many")),
    expected: [
      "prune: ConfigMap/shop/b and 1 more: no longer in Git, but not deleted yet: too many",
    ],
  },
  {
    title: "a held orphan that is deleted",
    from: [orphan("a", "hold", "too many")],
    to: [orphan("a", "prune", "")],
    expected: ["prune: ConfigMap/shop/a: no longer in Git, being deleted"],
  },
  {
    title: "an orphan that is gone",
    from: [orphan("a", "prune", ""), orphan("b", "prune", "")],
    to: [orphan("b", "prune", "")],
    expected: ["prune: ConfigMap/shop/a: deleted"],
  },
  {
    title: "a delete that loses data",
    from: [],
    to: [{ ...orphan("a", "prune", ""), dataLoss: "all of it" }],
    expected: [
      "prune: ConfigMap/shop/a: no longer in Git, being deleted; this deletes data: all of it",
    ],
  },
])("the progress line for $title", ({ from, to, expected }) => {
  const before = stackStatus({ inSync: false, orphans: from });
  const next = stackStatus({ inSync: false, orphans: to });
  const lines = progressLines(before, next, { nowMs: NOW_MS, startedAtMs: NOW_MS }).map(
    ({ text }) => text,
  );
  expect(lines).toEqual(expected.map((line) => `shop: ${line}`));
});

test("orphans that are held for the same reason are listed under one line", () => {
  const orphans = ["a", "b"].map((name) => orphan(name, "hold", "confirm it"));
  const view = { nowMs: NOW_MS, palette: PLAIN };
  const text = renderStatus({ stacks: [stackStatus({ orphans })] }, view);
  expect(text.split("\n").slice(1)).toEqual([
    "  prune: 2 objects: no longer in Git, but not deleted yet: confirm it",
    "    ConfigMap/shop/a",
    "    ConfigMap/shop/b",
    "",
  ]);
});

test.each([
  [{}, "to be deleted once the stack is resumed"],
  [{ manual: true }, "to be deleted once the stack is approved"],
] as const)("a suspended stack does not call its orphans deleted (%j)", (cause, expected) => {
  const suspended = { reason: "", since: "", until: "", ...cause };
  expect(explainOrphan(orphan("a", "prune", ""), { suspended })).toContain(expected);
});

test.each([
  [{ manual: true }, "approved"],
  [{}, "resumed"],
])("a prune in a stack that is suspended with %j is not called done", (suspended, when) => {
  expect(explainOrphan(orphan("a", "prune", ""), { suspended })).toBe(
    `no longer in Git, to be deleted once the stack is ${when}`,
  );
});

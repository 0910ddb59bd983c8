import { expect, test } from "vitest";
import { findSkip, type SkipRules } from "../../../../../src/core/plan/model/skip.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { rawEntry, withManagedFields } from "../../../../support/ownership/managed-object.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, rulesOf } from "../../../../support/plan/snapshot-builder.ts";

const NOW_MS = Date.parse("2026-03-01T12:00:00Z");
const SKIP = "lockstep.dev/skip-reconciliation";

interface Row {
  readonly labels?: Readonly<Record<string, string>>;
  readonly until?: string;
  readonly rules?: Partial<SkipRules>;
  readonly expected: readonly string[];
}

/** Formats the skip in effect, followed by its notes. */
function formatSkip({ labels = {}, until, rules }: Row): readonly string[] {
  const annotations = until === undefined ? {} : { "lockstep.dev/skip-until": until };
  const applied = appliedAt(manifest("ConfigMap/shop/a"));
  const live = editObject(applied, "kubectl-label", { metadata: { labels, annotations } });
  const { skip, notes } = findSkip(live, rulesOf(rules), NOW_MS);
  if (skip === undefined) return ["not skipped", ...notes];
  const end = skip.endsAtMs === undefined ? "no end" : `${skip.endsAtMs - NOW_MS} ms`;
  return [`skipped by ${skip.by} (${skip.label}), ${end}`, ...notes];
}

test.each<Row>([
  { expected: ["not skipped"] },
  { labels: { [SKIP]: "true" }, expected: [`skipped by kubectl-label (${SKIP}), no end`] },
  {
    labels: { [SKIP]: "true" },
    until: "2026-03-01T12:00:05Z",
    expected: [`skipped by kubectl-label (${SKIP}), 5000 ms`],
  },
  {
    labels: { [SKIP]: "true" },
    until: "2026-03-01T12:00:00Z",
    expected: ["not skipped", `its skip expired at 2026-03-01T12:00:00Z; remove label ${SKIP}`],
  },
  {
    labels: { [SKIP]: "true" },
    until: "tomorrow",
    expected: [
      `skipped by kubectl-label (${SKIP}), no end`,
      'annotation lockstep.dev/skip-until is "tomorrow", which is not an RFC 3339 time such as 2030-01-31T18:00:00Z; the object is skipped until the label is removed',
    ],
  },
  {
    labels: { [SKIP]: "true" },
    until: "",
    expected: [
      `skipped by kubectl-label (${SKIP}), no end`,
      'annotation lockstep.dev/skip-until is "", which is not an RFC 3339 time such as 2030-01-31T18:00:00Z; the object is skipped until the label is removed',
    ],
  },
  {
    labels: { [SKIP]: "yes" },
    expected: ["not skipped", `label ${SKIP} is "yes"; set it to "true" to skip the object`],
  },
  {
    labels: { [SKIP]: "True" },
    expected: ["not skipped", `label ${SKIP} is "True"; set it to "true" to skip the object`],
  },
  {
    labels: { [SKIP]: "" },
    expected: ["not skipped", `label ${SKIP} is ""; set it to "true" to skip the object`],
  },
  { labels: { [SKIP]: "false" }, expected: ["not skipped"] },
  {
    until: "2026-03-01T12:00:05Z",
    expected: [
      "not skipped",
      "annotation lockstep.dev/skip-until has no effect without the skip label",
    ],
  },
  {
    labels: { "example.org/hands-off": "true" },
    expected: ["not skipped"],
  },
  {
    labels: { "example.org/hands-off": "true" },
    rules: { skipLabels: ["example.org/hands-off"] },
    expected: ["skipped by kubectl-label (example.org/hands-off), no end"],
  },
  {
    labels: { [SKIP]: "no", "example.org/hands-off": "true" },
    rules: { skipLabels: ["example.org/hands-off"] },
    expected: [
      "skipped by kubectl-label (example.org/hands-off), no end",
      `label ${SKIP} is "no"; set it to "true" to skip the object`,
    ],
  },
  {
    labels: { [SKIP]: "true" },
    rules: { allowSkip: false },
    expected: [
      "not skipped",
      `label ${SKIP} is ignored, because skipping is disabled (allowSkip: false)`,
    ],
  },
])("the labels $labels, skip-until $until and rules $rules give $expected", (row) => {
  expect(formatSkip(row)).toEqual(row.expected);
});

test("an absent object is not skipped", () => {
  expect(findSkip(undefined, rulesOf(), NOW_MS)).toEqual({ skip: undefined, notes: [] });
});

test("the skip names the manager that set the label, not one that applied it later", () => {
  const labels = { [SKIP]: "true" };
  const fields = { "f:metadata": { "f:labels": { [`f:${SKIP}`]: {} } } };
  const live = withManagedFields({ metadata: { labels } }, [
    rawEntry("argocd-controller/Apply", fields, { time: "2026-02-01T00:00:00Z" }),
    rawEntry("kubectl-label", fields),
  ]);
  const { skip } = findSkip(live, rulesOf(), NOW_MS);
  expect([skip?.by, skip?.at]).toEqual(["kubectl-label", "2026-01-01T00:00:00Z"]);
});

import { describe, expect, test } from "vitest";
import type {
  ObjectStatus,
  Phase,
  StackStatus,
} from "../../../../../src/core/state/status/status-document.ts";
import { assess } from "../../../../../src/core/state/verdict/assessment.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const PHASES: readonly Phase[] = [
  "Pending",
  "DelayingChanges",
  "ApplyingChanges",
  "Ready",
  "Stalled",
  "Done",
  "Skipped",
];

const RESTART_DUE = { type: "RestartDue", since: "", message: "" } as const;
const DEADLOCK = { type: "Deadlock", since: "", message: "" } as const;
const RESTARTS_SLOWED = { type: "RestartsSlowed", since: "", message: "" } as const;

/**
 * Parses `[observe:]<id> <phase> [behind <target> <reason>…]`. `observe:` sets the mode, and
 * `behind` lists the blockers.
 */
function objectFrom(text: string): ObjectStatus {
  const [id = "", phaseName = "", , ...blockerWords] = text.split(" ");
  const name = id.replace("observe:", "");
  const mode = id === name ? {} : ({ mode: "observe", modeFrom: "kind" } as const);
  const phase = PHASES.find((each) => each === phaseName);
  if (phase === undefined) throw new Error(`no phase: ${phaseName}`);
  const blockers = blockerWords.flatMap((to, index) =>
    index % 2 === 0 ? [blockerStatus(to, { reason: blockerWords[index + 1] ?? "" })] : [],
  );
  return objectStatus(name, { phase, blockers, ...mode });
}

describe("isQuiescent: whether a stack will make no more progress by itself", () => {
  test.each<{
    readonly objects: readonly string[];
    readonly expected: boolean;
    readonly overrides?: Partial<StackStatus>;
  }>([
    { objects: [], expected: true },
    { objects: ["a Ready", "b Done", "c Stalled", "d Skipped"], expected: true },
    { objects: ["a Ready", "b ApplyingChanges"], expected: false },
    { objects: ["a Pending"], expected: false },
    // The restart is debounced, so a `lockstep sync` that exited now would never perform it.
    {
      objects: [],
      overrides: { objects: [objectStatus("a", { conditions: [RESTART_DUE] })] },
      expected: false,
    },
    // A Secret or ConfigMap keeps changing, so restarts are rate-limited.
    {
      objects: [],
      overrides: { objects: [objectStatus("a", { conditions: [RESTART_DUE, RESTARTS_SLOWED] })] },
      expected: true,
    },
    {
      objects: [],
      overrides: {
        objects: [objectStatus("a", { conditions: [RESTART_DUE], mode: "create-only" })],
      },
      expected: true,
    },
    { objects: ["observe:a Pending", "b DelayingChanges behind a NotReady"], expected: true },
    { objects: ["observe:a DelayingChanges behind b NotReady", "b Ready"], expected: true },
    { objects: ["observe:a ApplyingChanges"], expected: false },
    {
      objects: ["a Pending"],
      // `refusals` are the stack's API errors.
      overrides: { refusals: [{ id: "a", code: "invalid", message: "" }] },
      expected: true,
    },
    // Open drift is about to be reverted, unless the object has no applied state to revert to.
    {
      objects: ["a Stalled"],
      overrides: {
        objects: [objectStatus("a", { phase: "Stalled", appliedRevision: "" })],
        drift: [driftStatus("a", { action: "open" })],
        refusals: [{ id: "a", code: "immutable", message: "" }],
      },
      expected: true,
    },
    {
      objects: ["a Stalled"],
      overrides: {
        objects: [objectStatus("a", { phase: "Stalled", appliedRevision: "1" })],
        drift: [driftStatus("a", { action: "open" })],
        refusals: [{ id: "a", code: "immutable", message: "" }],
      },
      expected: false,
    },
    { objects: ["a Stalled", "b DelayingChanges behind a NotReady"], expected: true },
    {
      objects: [
        "a Stalled",
        "b DelayingChanges behind a NotReady",
        "c DelayingChanges behind b TargetNotApplied",
      ],
      expected: true,
    },
    {
      objects: [
        "c DelayingChanges behind b TargetNotApplied",
        "b DelayingChanges behind a NotReady",
        "a Stalled",
      ],
      expected: true,
    },
    { objects: ["a ApplyingChanges", "b DelayingChanges behind a RollingOut"], expected: false },
    {
      objects: [
        "a ApplyingChanges",
        "b DelayingChanges behind a RollingOut c NotReady",
        "c Stalled",
      ],
      expected: false,
    },
    { objects: ["a Ready", "b DelayingChanges behind a VersionUnsatisfiable"], expected: true },
    { objects: ["a DelayingChanges behind a OwnedByOther"], expected: true },
    {
      objects: [],
      overrides: {
        objects: [
          objectStatus("a", { phase: "DelayingChanges", conditions: [DEADLOCK] }),
          objectStatus("b", { phase: "DelayingChanges", blockers: [blockerStatus("a")] }),
        ],
      },
      expected: true,
    },
    { objects: ["a DelayingChanges behind a NotServed"], expected: true },
    { objects: ["a DelayingChanges behind outside TargetNotFound"], expected: false },
    { objects: ["a DelayingChanges behind a Unreadable"], expected: false },
    {
      objects: ["a Ready"],
      overrides: { drift: [driftStatus("a", { action: "open" })] },
      expected: false,
    },
    {
      objects: ["a Ready"],
      overrides: { drift: [driftStatus("a", { action: "reverted" })] },
      expected: true,
    },
    {
      objects: ["a Ready"],
      overrides: { drift: [driftStatus("a", { action: "observed" })] },
      expected: true,
    },
  ])("$objects with $overrides is quiescent: $expected", ({ objects, expected, overrides }) => {
    expect(
      assess(stackStatus({ objects: objects.map(objectFrom), ...overrides })).isQuiescent,
    ).toBe(expected);
  });

  test("an object of a kind that the server is about to serve is waited for", () => {
    const crd = "CustomResourceDefinition.apiextensions.k8s.io/boats";
    const objects = [`${crd} Ready`, `b DelayingChanges behind ${crd} NotServed`];
    expect(assess(stackStatus({ objects: objects.map(objectFrom) })).isQuiescent).toBe(false);
  });

  test("an object whose CRD is stalled is not waited for", () => {
    const crd = "CustomResourceDefinition.apiextensions.k8s.io/boats";
    const objects = [`${crd} Stalled`, `b DelayingChanges behind ${crd} NotServed`];
    expect(assess(stackStatus({ objects: objects.map(objectFrom) })).isQuiescent).toBe(true);
  });
});

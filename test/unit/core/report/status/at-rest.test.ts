import { describe, expect, test } from "vitest";
import type {
  ObjectStatus,
  Phase,
  StackStatus,
} from "../../../../../src/core/report/documents/status-document.ts";
import { isAtRest } from "../../../../../src/core/report/status/at-rest.ts";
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

describe("isAtRest", () => {
  test.each<{
    readonly objects: readonly string[];
    readonly isResting: boolean;
    readonly overrides?: Partial<StackStatus>;
  }>([
    { objects: [], isResting: true },
    { objects: ["a Ready", "b Done", "c Stalled", "d Skipped"], isResting: true },
    { objects: ["a Ready", "b ApplyingChanges"], isResting: false },
    { objects: ["a Pending"], isResting: false },
    // The restart is debounced, so a sync that stopped now would never perform it.
    {
      objects: [],
      overrides: { objects: [objectStatus("a", { conditions: [RESTART_DUE] })] },
      isResting: false,
    },
    // A Secret or ConfigMap keeps changing, so restarts are rate-limited.
    {
      objects: [],
      overrides: { objects: [objectStatus("a", { conditions: [RESTART_DUE, RESTARTS_SLOWED] })] },
      isResting: true,
    },
    {
      objects: [],
      overrides: {
        objects: [objectStatus("a", { conditions: [RESTART_DUE], mode: "create-only" })],
      },
      isResting: true,
    },
    { objects: ["observe:a Pending", "b DelayingChanges behind a NotReady"], isResting: true },
    { objects: ["observe:a DelayingChanges behind b NotReady", "b Ready"], isResting: true },
    { objects: ["observe:a ApplyingChanges"], isResting: false },
    {
      objects: ["a Pending"],
      overrides: { refusals: [{ id: "a", code: "invalid", message: "" }] },
      isResting: true,
    },
    {
      objects: ["a Stalled"],
      overrides: {
        objects: [objectStatus("a", { phase: "Stalled", appliedRevision: "" })],
        drift: [driftStatus("a", { action: "open" })],
        refusals: [{ id: "a", code: "immutable", message: "" }],
      },
      isResting: true,
    },
    {
      objects: ["a Stalled"],
      overrides: {
        objects: [objectStatus("a", { phase: "Stalled", appliedRevision: "1" })],
        drift: [driftStatus("a", { action: "open" })],
        refusals: [{ id: "a", code: "immutable", message: "" }],
      },
      isResting: false,
    },
    { objects: ["a Stalled", "b DelayingChanges behind a NotReady"], isResting: true },
    {
      objects: [
        "a Stalled",
        "b DelayingChanges behind a NotReady",
        "c DelayingChanges behind b TargetNotApplied",
      ],
      isResting: true,
    },
    {
      objects: [
        "c DelayingChanges behind b TargetNotApplied",
        "b DelayingChanges behind a NotReady",
        "a Stalled",
      ],
      isResting: true,
    },
    { objects: ["a ApplyingChanges", "b DelayingChanges behind a RollingOut"], isResting: false },
    {
      objects: [
        "a ApplyingChanges",
        "b DelayingChanges behind a RollingOut c NotReady",
        "c Stalled",
      ],
      isResting: false,
    },
    { objects: ["a Ready", "b DelayingChanges behind a VersionUnsatisfiable"], isResting: true },
    { objects: ["a DelayingChanges behind a OwnedByOther"], isResting: true },
    {
      objects: [],
      overrides: {
        objects: [
          objectStatus("a", { phase: "DelayingChanges", conditions: [DEADLOCK] }),
          objectStatus("b", { phase: "DelayingChanges", blockers: [blockerStatus("a")] }),
        ],
      },
      isResting: true,
    },
    { objects: ["a DelayingChanges behind a NotServed"], isResting: true },
    { objects: ["a DelayingChanges behind outside TargetNotFound"], isResting: false },
    { objects: ["a DelayingChanges behind a Unreadable"], isResting: false },
    {
      objects: ["a Ready"],
      overrides: { drift: [driftStatus("a", { action: "open" })] },
      isResting: false,
    },
    {
      objects: ["a Ready"],
      overrides: { drift: [driftStatus("a", { action: "reverted" })] },
      isResting: true,
    },
    {
      objects: ["a Ready"],
      overrides: { drift: [driftStatus("a", { action: "observed" })] },
      isResting: true,
    },
  ])("$objects with $overrides is at rest: $isResting", ({ objects, isResting, overrides }) => {
    expect(isAtRest(stackStatus({ objects: objects.map(objectFrom), ...overrides }))).toBe(
      isResting,
    );
  });

  test("an object of a kind that the server is about to serve is waited for", () => {
    const crd = "CustomResourceDefinition.apiextensions.k8s.io/boats";
    const objects = [`${crd} Ready`, `b DelayingChanges behind ${crd} NotServed`];
    expect(isAtRest(stackStatus({ objects: objects.map(objectFrom) }))).toBe(false);
  });

  test("an object whose CRD is stalled is not waited for", () => {
    const crd = "CustomResourceDefinition.apiextensions.k8s.io/boats";
    const objects = [`${crd} Stalled`, `b DelayingChanges behind ${crd} NotServed`];
    expect(isAtRest(stackStatus({ objects: objects.map(objectFrom) }))).toBe(true);
  });
});

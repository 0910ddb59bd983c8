import { describe, expect, test } from "vitest";
import {
  checkDependentWrite,
  checkTargetWrite,
  ES,
  endpoint,
  KB,
  RED,
} from "../../../../support/rollout/skew-cases.ts";

const RECREATE = { isRecreate: true };

// `git`, `spec` and `status` are an object's version in Git, in the live spec and in the status.
// `RED` is a status with red health.
describe("an object that is recreated", () => {
  test.each([
    {
      title: "a target may be recreated if its dependent has the same version",
      target: { spec: "9.1.0" },
      dependent: { spec: "9.1.0" },
      onUpdate: "open",
      onRecreate: "open",
    },
    {
      title: "a manually upgraded dependent holds the target's recreate, but not its update",
      target: { spec: "9.1.0" },
      dependent: { spec: "9.2.0", git: "9.1.0" },
      onUpdate: "open",
      onRecreate: "VersionAhead, wants 9.1.0, has 9.2.0",
    },
    {
      title: "an upgraded target may be recreated",
      target: { spec: "9.1.0", git: "9.2.0" },
      dependent: { spec: "9.1.0" },
      onUpdate: "open",
      onRecreate: "open",
    },
    {
      title:
        "a dependent with a higher version holds both the update and the recreate of a downgraded target",
      target: { spec: "9.1.0", git: "9.0.0" },
      dependent: { spec: "9.1.0", git: "9.0.0" },
      onUpdate: "VersionAhead, wants 9.0.0, has 9.1.0",
      onRecreate: "VersionAhead, wants 9.0.0, has 9.1.0",
    },
  ])("downgrade rule: $title", (row) => {
    const [target, dependent] = [endpoint(ES, row.target), endpoint(KB, row.dependent)];
    expect(checkTargetWrite(target, dependent)).toBe(row.onUpdate);
    expect(checkTargetWrite(target, dependent, RECREATE)).toBe(row.onRecreate);
  });

  test.each([
    {
      title: "a stuck target holds the recreate of a downgraded dependent, but not its update",
      dependent: { spec: "9.0.0", git: "8.19.2" },
      target: { spec: "9.1.0", status: "9.0.0", otherStatusFields: RED },
      onUpdate: "open",
      onRecreate: "NotReady, wants 9.1.0, has health red",
    },
    {
      title: "a manually downgraded target holds both the update and the recreate",
      dependent: { spec: "9.1.0" },
      target: { spec: "9.1.0", status: "9.0.0" },
      onUpdate: "VersionBehind, wants 9.1.0, has 9.0.0",
      onRecreate: "VersionBehind, wants 9.1.0, has 9.0.0",
    },
    {
      title: "a dependent may be recreated once its target has rolled out",
      dependent: { spec: "9.1.0" },
      target: { spec: "9.1.0" },
      onUpdate: "open",
      onRecreate: "open",
    },
    {
      title: "a dependent may be recreated if both are downgraded",
      dependent: { spec: "9.1.0", git: "9.0.0" },
      target: { spec: "9.1.0", git: "9.0.0" },
      isDowngradeHeld: true,
      onUpdate: "open",
      onRecreate: "open",
    },
  ])("upgrade and rollout rules: $title", (row) => {
    const [target, dependent] = [
      endpoint(ES, row.target, { isDowngradeHeld: row.isDowngradeHeld }),
      endpoint(KB, row.dependent),
    ];
    expect(checkDependentWrite(dependent, target)).toBe(row.onUpdate);
    expect(checkDependentWrite(dependent, target, RECREATE)).toBe(row.onRecreate);
  });
});

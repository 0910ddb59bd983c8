import { describe, expect, test } from "vitest";
import {
  dependentWrite,
  ES,
  endpoint,
  KB,
  RED,
  targetWrite,
} from "../../../../support/rollout/skew-cases.ts";

const RECREATE = { isRecreate: true };

describe("an object that is recreated", () => {
  test.each([
    {
      title: "a target may be recreated if its dependent has the same version",
      target: { spec: "9.1.0" },
      dependent: { spec: "9.1.0" },
      changed: "open",
      anew: "open",
    },
    {
      title: "a manually upgraded dependent holds the target's recreate, but not its update",
      target: { spec: "9.1.0" },
      dependent: { spec: "9.2.0", git: "9.1.0" },
      changed: "open",
      anew: "VersionAhead, wants 9.1.0, has 9.2.0",
    },
    {
      title: "an upgraded target may be recreated",
      target: { spec: "9.1.0", git: "9.2.0" },
      dependent: { spec: "9.1.0" },
      changed: "open",
      anew: "open",
    },
    {
      title: "a higher dependent holds both the update and the recreate of a downgraded target",
      target: { spec: "9.1.0", git: "9.0.0" },
      dependent: { spec: "9.1.0", git: "9.0.0" },
      changed: "VersionAhead, wants 9.0.0, has 9.1.0",
      anew: "VersionAhead, wants 9.0.0, has 9.1.0",
    },
  ])("downgrade rule: $title", (row) => {
    const [target, dependent] = [endpoint(ES, row.target), endpoint(KB, row.dependent)];
    expect(targetWrite(target, dependent)).toBe(row.changed);
    expect(targetWrite(target, dependent, RECREATE)).toBe(row.anew);
  });

  test.each([
    {
      title: "a stuck target holds the recreate of a downgraded dependent, but not its update",
      dependent: { spec: "9.0.0", git: "8.19.2" },
      target: { spec: "9.1.0", status: "9.0.0", more: RED },
      changed: "open",
      anew: "NotReady, wants 9.1.0, has health red",
    },
    {
      title: "a manually downgraded target holds both the update and the recreate",
      dependent: { spec: "9.1.0" },
      target: { spec: "9.1.0", status: "9.0.0" },
      changed: "VersionBehind, wants 9.1.0, has 9.0.0",
      anew: "VersionBehind, wants 9.1.0, has 9.0.0",
    },
    {
      title: "a dependent may be recreated once its target has rolled out",
      dependent: { spec: "9.1.0" },
      target: { spec: "9.1.0" },
      changed: "open",
      anew: "open",
    },
    {
      title: "a dependent may be recreated if both are downgraded",
      dependent: { spec: "9.1.0", git: "9.0.0" },
      target: { spec: "9.1.0", git: "9.0.0" },
      changed: "open",
      anew: "open",
    },
  ])("upgrade and rollout rules: $title", (row) => {
    const [target, dependent] = [endpoint(ES, row.target), endpoint(KB, row.dependent)];
    expect(dependentWrite(dependent, target)).toBe(row.changed);
    expect(dependentWrite(dependent, target, RECREATE)).toBe(row.anew);
  });
});

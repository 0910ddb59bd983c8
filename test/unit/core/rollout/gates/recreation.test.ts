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
      title: "a target at its version, dependent at the same",
      target: { spec: "9.1.0" },
      dependent: { spec: "9.1.0" },
      changed: "open",
      anew: "open",
    },
    {
      title: "a target at its version, dependent upgraded manually",
      target: { spec: "9.1.0" },
      dependent: { spec: "9.2.0", git: "9.1.0" },
      changed: "open",
      anew: "VersionAhead, wants 9.1.0, has 9.2.0",
    },
    {
      title: "a target that goes up, dependent not above",
      target: { spec: "9.1.0", git: "9.2.0" },
      dependent: { spec: "9.1.0" },
      changed: "open",
      anew: "open",
    },
    {
      title: "a target that goes down, dependent still up",
      target: { spec: "9.1.0", git: "9.0.0" },
      dependent: { spec: "9.1.0", git: "9.0.0" },
      changed: "VersionAhead, wants 9.0.0, has 9.1.0",
      anew: "VersionAhead, wants 9.0.0, has 9.1.0",
    },
  ])("downgrade rule, $title: updated $changed, recreated $anew", (row) => {
    const [target, dependent] = [endpoint(ES, row.target), endpoint(KB, row.dependent)];
    expect(targetWrite(target, dependent)).toBe(row.changed);
    expect(targetWrite(target, dependent, RECREATE)).toBe(row.anew);
  });

  test.each([
    {
      title: "a dependent that goes down while its target's upgrade hangs",
      dependent: { spec: "9.0.0", git: "8.19.2" },
      target: { spec: "9.1.0", status: "9.0.0", more: RED },
      changed: "open",
      anew: "NotReady, wants 9.1.0, has health red",
    },
    {
      title: "a dependent at its version, target downgraded manually",
      dependent: { spec: "9.1.0" },
      target: { spec: "9.1.0", status: "9.0.0" },
      changed: "VersionBehind, wants 9.1.0, has 9.0.0",
      anew: "VersionBehind, wants 9.1.0, has 9.0.0",
    },
    {
      title: "a dependent at its version, target rolled out",
      dependent: { spec: "9.1.0" },
      target: { spec: "9.1.0" },
      changed: "open",
      anew: "open",
    },
    {
      title: "a dependent that goes down with its target, which waits for it",
      dependent: { spec: "9.1.0", git: "9.0.0" },
      target: { spec: "9.1.0", git: "9.0.0" },
      changed: "open",
      anew: "open",
    },
  ])("upgrade and rollout rules, $title: updated $changed, recreated $anew", (row) => {
    const [target, dependent] = [endpoint(ES, row.target), endpoint(KB, row.dependent)];
    expect(dependentWrite(dependent, target)).toBe(row.changed);
    expect(dependentWrite(dependent, target, RECREATE)).toBe(row.anew);
  });
});

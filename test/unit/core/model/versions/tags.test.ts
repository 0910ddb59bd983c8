import { expect, test } from "vitest";
import { PROFILES } from "../../../../../src/core/catalogue/profiles/profiles.ts";
import { findHighestTags } from "../../../../../src/core/model/versions/tags.ts";

test.each<[keyof typeof PROFILES, string, string[], string | undefined]>([
  ["Lockstep", "1.x", ["v1.9.0", "1.10.0", "v2.0.0"], "1.10.0"],
  ["Lockstep", "*", ["v1.0.0", "v2.0.0-rc.1"], "v1.0.0"],
  ["Lockstep", ">=2.0.0-0", ["v2.0.0-rc.2", "v2.0.0-rc.10"], "v2.0.0-rc.10"],
  ["Lockstep", "*", ["1.0.0+9", "1.0.0+10"], "1.0.0+10"],
  ["Lockstep", "*", ["1.0.0", "v1.0.0"], "v1.0.0"],
  ["Lockstep", "*", ["latest", "v3", "2026.01.1", "shop-1.0.0", "shop/v1.0.0"], undefined],
  ["Kustomization", ">=1.0.0-0 <2.0.0-0", ["1.0.0", "1.1.0-rc.1", "2.0.0-rc.1"], "1.1.0-rc.1"],
  ["Kustomization", ">=0.0.0-0", ["1.0.0", "1.1.0-rc.1"], "1.1.0-rc.1"],
  ["Kustomization", ">=1.0.0, <2.0.0", ["1.0.0", "1.1.0-rc.1", "2.0.0"], "1.0.0"],
  ["Kustomization", ">=2025.0.0", ["2025.12.1", "2026.01.1"], "2026.01.1"],
  ["Kustomization", "3.*", ["v3.1.0", "v3.2"], "v3.1.0"],
  ["HelmRelease", "1.x, !=1.2.3", ["1.0.0", "v1.1.0", "1.2.3"], "v1.1.0"],
  ["Application", "3.*", ["v3.1.0", "v3.2"], "v3.2"],
  ["Application", "*", ["1.0.0+b", "1.0.0+a"], "1.0.0+a"],
])("under %s, the range %s among the tags %j selects %s", (name, range, tags, expected) => {
  for (const each of [tags, tags.toReversed()]) {
    expect(findHighestTags(each, range, PROFILES[name].tags)[0]).toBe(expected);
  }
});

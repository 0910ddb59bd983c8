import { describe, expect, test } from "vitest";
import type { AllowRule } from "../../../../../src/core/drift/ownership/rules/allow-rules.ts";
import type { IgnoreRule } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  NEW_COMMIT,
  NOW_MS,
  rulesOf,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const WEB = manifest("Deployment.apps/shop/web", {
  spec: "{replicas: 3, template: {spec: {containers: [{name: web, image: w}]}}}",
});
const LIVE = appliedAt(WEB, NEW_COMMIT);
const LIVE_WITH_SERVER_DEFAULT = editObject(LIVE, "server", yaml("spec: {paused: false}"));

const EMPTY_RULE: IgnoreRule = {
  kinds: [],
  names: [],
  path: "",
  manager: undefined,
  untilMs: undefined,
};

function noEffectWarnings(overrides: Partial<SnapshotOptions>): readonly string[] {
  const { warnings } = planPass(
    snapshotOf({ git: [WEB], live: [LIVE_WITH_SERVER_DEFAULT], ...overrides }),
  );
  return warnings
    .map(({ where, what }) => `${where}: ${what}`)
    .filter((text) => text.includes("no effect"));
}

function withIgnoreRules(...rules: readonly Partial<IgnoreRule>[]): Partial<SnapshotOptions> {
  return { rules: rulesOf({ ignore: rules.map((each) => ({ ...EMPTY_RULE, ...each })) }) };
}

describe("the warning about a rule that matches no path", () => {
  const NO_EFFECT = "has no effect now: neither Git nor the cluster has";

  test.each<[Partial<IgnoreRule>, string]>([
    [
      { path: "/spec/replica" },
      `ignore /spec/replica: ${NO_EFFECT} /spec/replica on Deployment.apps/shop/web`,
    ],
    [
      { path: "/spec/template/spec/containers/[name=web]/images" },
      `ignore /spec/template/spec/containers/[name=web]/images: ${NO_EFFECT} /spec/template/spec/containers/[name=web]/images on Deployment.apps/shop/web`,
    ],
    [
      { path: "/spec/replicas", kinds: ["Deploymnt.apps"] },
      "ignore /spec/replicas: has no effect: no object in the stack matches its kinds and names",
    ],
    [
      { path: "/spec/replicas", names: ["wob*"] },
      "ignore /spec/replicas: has no effect: no object in the stack matches its kinds and names",
    ],
  ])("is given for the ignore rule %o", (rule, text) => {
    expect(noEffectWarnings(withIgnoreRules(rule))).toEqual([text]);
  });

  test.each<[string, Partial<IgnoreRule>]>([
    ["a path that Git sets", { path: "/spec/replicas" }],
    ["a path that the API server defaults", { path: "/spec/paused" }],
    ["an item of a list", { path: "/spec/template/spec/containers/*/image" }],
    ["an annotation pattern that may match later", { path: "/metadata/annotations/tuner.io~1*" }],
    ["an expired rule", { path: "/spec/replica", untilMs: NOW_MS }],
  ])("is not given for %s", (_, rule) => {
    expect(noEffectWarnings(withIgnoreRules(rule))).toEqual([]);
  });

  test("names only the unmatched path of an ownership.allow rule", () => {
    const rule: AllowRule = {
      manager: { kind: "exact", text: "helm" },
      operation: undefined,
      kinds: [],
      paths: ["/spec/replicas", "/spce"],
    };
    expect(noEffectWarnings({ rules: rulesOf({ allow: [rule] }) })).toEqual([
      `ownership.allow helm on /spec/replicas, /spce: ${NO_EFFECT} /spce on Deployment.apps/shop/web`,
    ]);
  });

  test.each<[string, Partial<SnapshotOptions>]>([
    ["an object has not been observed", { live: [] }],
    [
      "an object cannot be read",
      {
        live: [],
        observations: { "Deployment.apps/shop/web": { kind: "unreadable", reason: "no" } },
      },
    ],
    ["files cannot be read", { unparsed: ["a.yaml"] }],
    ["a kind cannot be listed", { listForbidden: { Secret: "forbidden" } }],
  ])("is not given while %s", (_, overrides) => {
    expect(
      noEffectWarnings({ ...withIgnoreRules({ path: "/spec/replica" }), ...overrides }),
    ).toEqual([]);
  });
});

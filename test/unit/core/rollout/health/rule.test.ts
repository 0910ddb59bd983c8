import { describe, expect, test } from "vitest";
import type { Expression } from "../../../../../src/core/catalogue/expression/expression.ts";
import { parseExpression } from "../../../../../src/core/catalogue/expression/parser.ts";
import { objectAt } from "../../../../../src/core/model/object/json.ts";
import { assessHealth, isHealthUnknown } from "../../../../../src/core/rollout/health/health.ts";
import { fingerprintProgress } from "../../../../../src/core/rollout/health/progress.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import {
  briefVerdict,
  liveObject,
  rolloutStatusOf,
  workload,
} from "../../../../support/rollout/builders.ts";

const READY = `status.phase == "Ready"`;
const FAILED = `status.phase == "Broken"`;

function expressionOf(text: string | undefined): Expression | undefined {
  if (text === undefined) return undefined;
  const parsed = parseExpression(text);
  if (!parsed.ok) throw new Error(parsed.what);
  return parsed.value;
}

function withRule(
  rollout: RolloutStatus,
  rule: { readonly ready?: string; readonly failed?: string },
): RolloutStatus {
  return {
    ...rollout,
    rule: { ready: expressionOf(rule.ready), failed: expressionOf(rule.failed) },
  };
}

function thing(fields: string): RolloutStatus {
  return rolloutStatusOf(liveObject("Thing.example.com/n/x", fields));
}

describe("a health rule for a custom kind", () => {
  test.each([
    ["{status: {phase: Ready}}", "ok"],
    [
      "{status: {phase: Busy}}",
      `NotReady: the health rule's ready condition is not met: status.phase is "Busy"`,
    ],
    ["{}", "NotReady: the health rule's ready condition is not met: status.phase is missing"],
    [
      "{status: {phase: 3}}",
      "NotReady: the health rule's ready condition is not met: status.phase is 3",
    ],
    [
      "{status: {phase: Broken}}",
      `failed: the health rule reports a failure: status.phase is "Broken"`,
    ],
    // The rule decides instead of the Ready condition.
    [`{status: {phase: Ready, conditions: [{type: Ready, status: "False"}]}}`, "ok"],
    [
      `{status: {phase: Busy, conditions: [{type: Ready, status: "True"}]}}`,
      `NotReady: the health rule's ready condition is not met: status.phase is "Busy"`,
    ],
    // The generic checks still apply.
    [
      "{metadata: {deletionTimestamp: t}, status: {phase: Ready}}",
      "TargetTerminating: it is being deleted",
    ],
    [
      "{status: {phase: Ready, observedGeneration: 1}}",
      "NotObserved: generation 2 of the Thing, observed 1",
    ],
    [
      "{status: {phase: Broken, observedGeneration: 1}}",
      "NotObserved: generation 2 of the Thing, observed 1",
    ],
    [
      `{status: {phase: Ready, conditions: [{type: Stalled, status: "True"}]}}`,
      "failed: Stalled is True",
    ],
  ])("%s gives the verdict %s", (fields, expected) => {
    const rollout = withRule(thing(fields), { ready: READY, failed: FAILED });
    expect(briefVerdict(assessHealth(rollout))).toBe(expected);
  });

  test("a rule with only a `failed` expression leaves readiness to the default checks", () => {
    const rule = { failed: FAILED };
    const ready = `{status: {conditions: [{type: Ready, status: "True"}]}}`;
    expect(briefVerdict(assessHealth(withRule(thing(ready), rule)))).toBe("ok");
    expect(briefVerdict(assessHealth(withRule(thing("{}"), rule)))).toBe(
      "NotReady: it has no status yet",
    );
  });

  test("the health is known if the rule has a `ready` expression", () => {
    const object = thing("{status: {url: a}}");
    expect(isHealthUnknown(object)).toBe(true);
    expect(isHealthUnknown(withRule(object, { ready: READY }))).toBe(false);
    expect(isHealthUnknown(withRule(object, { failed: FAILED }))).toBe(true);
  });

  test("a change in a field that the rule reads counts as progress", () => {
    const options = { paths: new Map(), trust: "status" } as const;
    function fingerprint(fields: string, ready: string): string {
      return fingerprintProgress(withRule(thing(fields), { ready }), options);
    }
    const rule = "status.copied >= 100";
    const [before, after] = ["{status: {copied: 1}}", "{status: {copied: 2}}"];
    expect(fingerprint(before, rule)).not.toBe(fingerprint(after, rule));
    expect(fingerprint(before, READY)).toBe(fingerprint(after, READY));
  });
});

describe("a health rule for a built-in kind adds to the built-in check", () => {
  const pods = [{ version: "1.0.0" }, { version: "1.0.0" }, { version: "1.0.0" }];
  // Columns: title, overrides of the Deployment's healthy status, the rule's `ready` expression,
  // and the verdict.
  test.each([
    [
      "ready if the rule and the built-in check pass",
      "{}",
      `metadata.annotations["warm"] == "yes"`,
      "ok",
    ],
    [
      "not ready if only the rule passes",
      "{availableReplicas: 1}",
      `metadata.annotations["warm"] == "yes"`,
      "NotReady: 1 of 3 pods available",
    ],
    [
      "not ready if only the built-in check passes",
      "{}",
      `metadata.annotations["cold"] == "yes"`,
      `NotReady: the health rule's ready condition is not met: metadata.annotations["cold"] is missing`,
    ],
  ])("%s", (_name, status, ...[ready, expected]) => {
    const rollout = workload("Deployment", "1.0.0", { pods, status });
    const metadata = { ...objectAt(rollout.object, "metadata"), annotations: { warm: "yes" } };
    const object = { ...rollout.object, metadata };
    expect(briefVerdict(assessHealth(withRule({ ...rollout, object }, { ready })))).toBe(expected);
  });

  test("an Ingress can be made to wait for its address", () => {
    const rule = { ready: "exists(status.loadBalancer.ingress[0])" };
    const id = "Ingress.networking.k8s.io/n/x";
    const withoutAddress = rolloutStatusOf(liveObject(id, "{status: {loadBalancer: {}}}"));
    const withAddress = rolloutStatusOf(
      liveObject(id, "{status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}}"),
    );
    expect(briefVerdict(assessHealth(withRule(withoutAddress, rule)))).toBe(
      "NotReady: the health rule's ready condition is not met: status.loadBalancer.ingress[0] is missing",
    );
    expect(briefVerdict(assessHealth(withRule(withAddress, rule)))).toBe("ok");
  });
});

import { describe, expect, test } from "vitest";
import { assessHealth, isHealthUnknown } from "../../../../../src/core/rollout/health/health.ts";
import type { KindFacts, RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { briefVerdict, liveObject, rolloutStatusOf } from "../../../../support/rollout/builders.ts";

function healthOf(rollout: RolloutStatus): string {
  return briefVerdict(assessHealth(rollout));
}

function rolloutOf(id: string, fields: string, facts: Partial<KindFacts> = {}): RolloutStatus {
  const kindFacts = { hasStatusSubresource: true, declaresObservedGeneration: false, ...facts };
  return rolloutStatusOf(liveObject(id, fields), { facts: kindFacts });
}

describe("observedGeneration is checked according to the kind's schema", () => {
  const ready = `conditions: [{type: Ready, status: "True"}]`;
  const withObservedGeneration = { hasStatusSubresource: true, declaresObservedGeneration: true };
  const withoutObservedGeneration = {
    hasStatusSubresource: true,
    declaresObservedGeneration: false,
  };
  const withoutSubresource = { hasStatusSubresource: false, declaresObservedGeneration: true };
  // The object is at generation 2.
  test.each([
    [
      "declared in the schema but missing from the status means not observed",
      withObservedGeneration,
      `{status: {${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed none",
    ],
    [
      "declared in the schema, and equal to the generation",
      withObservedGeneration,
      `{status: {observedGeneration: 2, ${ready}}}`,
      "ok",
    ],
    [
      "declared in the schema, and ahead of the cached generation",
      withObservedGeneration,
      `{status: {observedGeneration: 3, ${ready}}}`,
      "ok",
    ],
    [
      "a numeric string, as in Argo's Rollout",
      withObservedGeneration,
      `{status: {observedGeneration: "2", ${ready}}}`,
      "ok",
    ],
    [
      "a numeric string that is behind",
      withoutObservedGeneration,
      `{status: {observedGeneration: "1", ${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed 1",
    ],
    [
      "a non-numeric string",
      withObservedGeneration,
      `{status: {observedGeneration: 5cbd8b5f6d, ${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed none",
    ],
    [
      "a condition's observedGeneration as a numeric string that is behind",
      withoutObservedGeneration,
      `{status: {conditions: [{type: Ready, status: "True", observedGeneration: "1"}]}}`,
      "NotObserved: generation 2 of the Thing, observed none",
    ],
    [
      "in neither the schema nor the status",
      withoutObservedGeneration,
      `{status: {${ready}}}`,
      "ok",
    ],
    [
      "not declared in the schema, but present and behind the generation",
      withoutObservedGeneration,
      `{status: {observedGeneration: 1, ${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed 1",
    ],
    [
      "ignored without a status subresource",
      withoutSubresource,
      `{status: {observedGeneration: 1, ${ready}}}`,
      "ok",
    ],
  ])("%s", (_name, ...[facts, fields, expected]) => {
    expect(healthOf(rolloutOf("Thing.example.com/n/x", fields, facts))).toBe(expected);
  });

  test("an autoscaler needs no observedGeneration, because its controller never writes it", () => {
    const status = `{status: {conditions: [{type: AbleToScale, status: "True"}]}}`;
    expect(
      healthOf(
        rolloutOf("HorizontalPodAutoscaler.autoscaling/n/x", status, withObservedGeneration),
      ),
    ).toBe("ok");
  });
});

describe("isHealthUnknown", () => {
  test.each([
    ["Thing.example.com/n/x", "{}", true, true],
    ["Thing.example.com/n/x", "{}", false, false],
    ["Thing.example.com/n/x", "{status: {conditions: []}}", true, true],
    ["Thing.example.com/n/x", "{status: {observedGeneration: 1}}", true, false],
    ["NetworkPolicy.networking.k8s.io/n/x", "{}", true, false],
  ])(
    "the health of %s %s (status subresource: %s) is unknown: %s",
    (id, ...[fields, hasStatusSubresource, expected]) => {
      expect(isHealthUnknown(rolloutOf(id, fields, { hasStatusSubresource }))).toBe(expected);
    },
  );
});

import { describe, expect, test } from "vitest";
import { assessHealth, isHealthUnknown } from "../../../../../src/core/rollout/health/health.ts";
import type { KindFacts, RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import {
  briefVerdict,
  liveObject,
  readingOf,
} from "../../../../support/rollout/rollout-builders.ts";

function healthOf(rollout: RolloutStatus): string {
  return briefVerdict(assessHealth(rollout));
}

function written(id: string, members: string, facts: Partial<KindFacts> = {}): RolloutStatus {
  const all = { hasStatusSubresource: true, declaresObservedGeneration: false, ...facts };
  return readingOf(liveObject(id, members), { facts: all });
}

describe("observedGeneration is checked according to the kind's schema", () => {
  const ready = `conditions: [{type: Ready, status: "True"}]`;
  const declares = { hasStatusSubresource: true, declaresObservedGeneration: true };
  const lenient = { hasStatusSubresource: true, declaresObservedGeneration: false };
  const none = { hasStatusSubresource: false, declaresObservedGeneration: true };
  test.each([
    [
      "declared and absent means not observed",
      declares,
      `{status: {${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed none",
    ],
    ["declared and current", declares, `{status: {observedGeneration: 2, ${ready}}}`, "ok"],
    [
      "declared and ahead of the cached generation",
      declares,
      `{status: {observedGeneration: 3, ${ready}}}`,
      "ok",
    ],
    [
      "a numeric string, as in Argo's Rollout",
      declares,
      `{status: {observedGeneration: "2", ${ready}}}`,
      "ok",
    ],
    [
      "a numeric string that is behind",
      lenient,
      `{status: {observedGeneration: "1", ${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed 1",
    ],
    [
      "a non-numeric string",
      declares,
      `{status: {observedGeneration: 5cbd8b5f6d, ${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed none",
    ],
    [
      "a condition's observedGeneration as a numeric string that is behind",
      lenient,
      `{status: {conditions: [{type: Ready, status: "True", observedGeneration: "1"}]}}`,
      "NotObserved: generation 2 of the Thing, observed none",
    ],
    ["not declared and absent", lenient, `{status: {${ready}}}`, "ok"],
    [
      "not declared and behind",
      lenient,
      `{status: {observedGeneration: 1, ${ready}}}`,
      "NotObserved: generation 2 of the Thing, observed 1",
    ],
    [
      "ignored without a status subresource",
      none,
      `{status: {observedGeneration: 1, ${ready}}}`,
      "ok",
    ],
  ])("%s", (_name, ...[facts, members, expected]) => {
    expect(healthOf(written("Thing.example.com/n/x", members, facts))).toBe(expected);
  });

  test("an autoscaler needs none, because its controller never writes it", () => {
    const status = `{status: {conditions: [{type: AbleToScale, status: "True"}]}}`;
    expect(healthOf(written("HorizontalPodAutoscaler.autoscaling/n/x", status, declares))).toBe(
      "ok",
    );
  });
});

describe("isHealthUnknown", () => {
  test.each([
    ["Thing.example.com/n/x", "{}", true, true],
    ["Thing.example.com/n/x", "{}", false, false],
    ["Thing.example.com/n/x", "{status: {conditions: []}}", true, true],
    ["Thing.example.com/n/x", "{status: {observedGeneration: 1}}", true, false],
    ["NetworkPolicy.networking.k8s.io/n/x", "{}", true, false],
  ])("%s %s, status subresource %s: %s", (id, ...[members, hasStatusSubresource, expected]) => {
    expect(isHealthUnknown(written(id, members, { hasStatusSubresource }))).toBe(expected);
  });
});

import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { StatusError, toStatus } from "../../../src/base/status-error.ts";
import { checkBudget } from "../../../src/requests/subresources/pod-subresources.ts";
import { openClusterContext } from "./cluster-context.ts";

interface Pod {
  readonly phase?: string;
  readonly ready?: string;
  readonly metadata?: JsonObject;
}

/** A disruption budget that selects the three test pods. */
interface Budget {
  readonly spec?: JsonObject;
  /** The budget's `status.disruptionsAllowed`. */
  readonly allowed?: number;
  readonly observedGeneration?: number;
}

function pod(name: string, { phase = "Running", ready = "True", metadata = {} }: Pod): JsonObject {
  return {
    metadata: { name, namespace: "shop", labels: { app: "web" }, ...metadata },
    status: { phase, conditions: [{ type: "Ready", status: ready }] },
  };
}

function budget(
  name: string,
  { spec = {}, allowed = 1, observedGeneration = 1 }: Budget,
): JsonObject {
  const selector = { matchLabels: { app: "web" } };
  const status = {
    observedGeneration,
    desiredHealthy: 2,
    currentHealthy: 3,
    disruptionsAllowed: allowed,
  };
  return {
    metadata: { name, namespace: "shop", generation: 1 },
    spec: { selector, ...spec },
    status,
  };
}

/** The eviction's error, with its status code first, or `allowed`. */
function evictionResult(
  evictedPod: Pod,
  { budgets, otherPods }: { budgets: readonly Budget[]; otherPods: readonly Pod[] },
): string {
  const context = openClusterContext();
  const podCollection = { group: "", plural: "pods", namespace: "shop" };
  const pods = [evictedPod, ...otherPods].map((each, index) => pod(`web-${index}`, each));
  for (const [index, each] of pods.entries()) {
    context.store.put({ ...podCollection, name: `web-${index}` }, each);
  }
  for (const [index, each] of budgets.entries()) {
    const location = {
      ...podCollection,
      group: "policy",
      plural: "poddisruptionbudgets",
      name: `b-${index}`,
    };
    context.store.put(location, budget(location.name, each));
  }
  try {
    checkBudget(pod("web-0", evictedPod), context);
    return "allowed";
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    const causes = JSON.stringify(toStatus(error)["details"] ?? {});
    return `${error.code} ${/"message":"(?<text>[^"]*)/.exec(causes)?.groups?.["text"] ?? error.message}`;
  }
}

const TWO_READY_PODS: readonly Pod[] = [{}, {}];
const BUDGET_EXHAUSTED = "429 The disruption budget b-0 needs 2 healthy pods and has 3 currently";
const TERMINATING = { metadata: { deletionTimestamp: "2026-01-01T00:00:00Z" } };

interface Case {
  readonly situation: string;
  readonly pod?: Pod;
  readonly budgets: readonly Budget[];
  readonly otherPods?: readonly Pod[];
  readonly expected: string;
}

test.each<Case>([
  { situation: "no budget", budgets: [], expected: "allowed" },
  { situation: "a budget that allows a disruption", budgets: [{}], expected: "allowed" },
  {
    situation: "a budget that allows no disruption",
    budgets: [{ allowed: 0 }],
    expected: BUDGET_EXHAUSTED,
  },
  {
    situation: "a budget whose status is stale",
    budgets: [{}],
    otherPods: [{}, TERMINATING],
    expected: "429 The disruption budget b-0 needs 2 healthy pods and has 2 currently",
  },
  {
    situation: "a budget with an old observedGeneration",
    budgets: [{ observedGeneration: 0 }],
    expected: "429 The disruption budget b-0 is still being processed by the server.",
  },
  {
    situation: "two budgets",
    budgets: [{}, {}],
    expected:
      "500 This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.",
  },
  {
    situation: "a budget of other pods",
    budgets: [{ allowed: 0, spec: { selector: { matchLabels: { app: "x" } } } }],
    expected: "allowed",
  },
  {
    situation: "a pending pod",
    pod: { phase: "Pending" },
    budgets: [{ allowed: 0 }],
    expected: "allowed",
  },
  {
    situation: "a terminating pod",
    pod: TERMINATING,
    budgets: [{ allowed: 0 }],
    expected: "allowed",
  },
  {
    situation: "a pod that is not ready while enough others are",
    pod: { ready: "False" },
    budgets: [{ allowed: 0 }],
    expected: "allowed",
  },
])(
  "an eviction with $situation has the result: $expected",
  ({ pod: evictedPod = {}, budgets, otherPods = TWO_READY_PODS, expected }) => {
    expect(evictionResult(evictedPod, { budgets, otherPods })).toBe(expected);
  },
);

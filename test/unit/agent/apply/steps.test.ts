import { describe, expect, test, vi } from "vitest";
import { countWrites, executeSteps, type Outcome } from "../../../../src/agent/apply/steps.ts";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { WriteStep } from "../../../../src/core/plan/model/plan.ts";
import { FakeCluster } from "../../../support/agent/fake-cluster.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../support/plan/graph-builders.ts";
import { writeStep } from "../../../support/plan/plan-builder.ts";
import { planWithQueryResults } from "../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyFrom,
  NEW_COMMIT,
  snapshotOf,
} from "../../../support/plan/snapshot-builder.ts";

/** A step that creates the ConfigMap `name` after the ConfigMaps in `after`. */
function createStep(name: string, ...after: readonly string[]): WriteStep {
  return writeStep(`ConfigMap/shop/${name}`, {
    why: "create",
    live: undefined,
    after: after.map((each) => keyFrom(`ConfigMap/shop/${each}`)),
  });
}

interface Options {
  readonly cluster?: FakeCluster;
  readonly concurrency?: number;
  readonly mayWrite?: () => boolean;
}

async function execute(
  steps: readonly WriteStep[],
  { cluster = new FakeCluster(), concurrency = 4, mayWrite = () => true }: Options = {},
): Promise<readonly string[]> {
  const outcomes = await executeSteps(steps, { cluster, concurrency, mayWrite });
  return steps.map((step) => formatOutcome(step, outcomes.get(objectKey(step.ref.id))));
}

/**
 * Formats a step's outcome, such as `a written`, `b refused forbidden` (an API error) or
 * `c written in 2 requests`. "after the transfer" means that field ownership was transferred, but
 * the apply failed.
 */
function formatOutcome(step: WriteStep, outcome: Outcome | undefined): string {
  if (outcome === undefined) return "no outcome";
  const { name } = step.ref.id;
  const isOwnershipTransferred =
    "isOwnershipTransferred" in outcome && outcome.isOwnershipTransferred;
  const transferSuffix = isOwnershipTransferred ? ", after the transfer" : "";
  if (outcome.kind === "refused") return `${name} refused ${outcome.error.code}${transferSuffix}`;
  if (outcome.kind === "conflict") return `${name} conflict${transferSuffix}`;
  const hasSeveralWrites = outcome.kind === "written" && countWrites(step, outcome) > 1;
  return `${name} ${outcome.kind}${hasSeveralWrites ? ` in ${countWrites(step, outcome)} requests` : ""}`;
}

/** A cluster that rejects this request with the error code. */
function clusterRejecting(
  line: string,
  code: ConstructorParameters<typeof ClusterError>[0],
): FakeCluster {
  const cluster = new FakeCluster();
  cluster.onRequest = (request) => {
    if (request === line) throw new ClusterError(code, `${line}: ${code}`);
  };
  return cluster;
}

describe("executeSteps, order", () => {
  test("a step starts only after its predecessors are written, with a concurrency of 1", async () => {
    const cluster = new FakeCluster();
    const steps = [createStep("a"), createStep("b", "a"), createStep("c", "b"), createStep("d")];
    expect(await execute(steps, { cluster, concurrency: 1 })).toEqual([
      "a written",
      "b written",
      "c written",
      "d written",
    ]);
    const order = cluster.requests.filter((line) => !line.endsWith("/d"));
    expect(order).toEqual(["a", "b", "c"].map((name) => `apply ConfigMap/shop/${name}`));
  });

  test("independent steps do not wait for each other", async () => {
    const cluster = new FakeCluster();
    const trigger = new Trigger();
    cluster.onRequest = async (line) => {
      if (line.endsWith("/a")) await trigger.wait();
      if (line.endsWith("/c")) trigger.fire();
    };
    expect(
      await execute([createStep("a"), createStep("b", "a"), createStep("c")], { cluster }),
    ).toEqual(["a written", "b written", "c written"]);
    expect(cluster.requests.at(-1)).toBe("apply ConfigMap/shop/b");
  });

  test("concurrent requests stay within the limit", async () => {
    const cluster = new FakeCluster();
    let running = 0;
    let maxRunning = 0;
    cluster.onRequest = async () => {
      running += 1;
      maxRunning = Math.max(maxRunning, running);
      await new Promise<void>((resolve) => {
        setImmediate(resolve);
      });
      running -= 1;
    };
    await execute(
      ["a", "b", "c", "d", "e"].map((name) => createStep(name)),
      { cluster, concurrency: 2 },
    );
    expect(maxRunning).toBe(2);
  });

  test("a step does not wait for an object that the plan does not write", async () => {
    expect(await execute([createStep("b", "elsewhere")])).toEqual(["b written"]);
  });
});

describe("executeSteps, API errors", () => {
  const steps = [createStep("a"), createStep("b", "a"), createStep("c", "b"), createStep("d")];

  test.each([
    { code: "forbidden", outcomeOfA: "a refused forbidden" },
    { code: "unreachable", outcomeOfA: "a refused unreachable" },
    { code: "conflict", outcomeOfA: "a conflict" },
  ] as const)(
    "$code: dependent steps are skipped, and the others continue",
    async ({ code, outcomeOfA }) => {
      const cluster = clusterRejecting("apply ConfigMap/shop/a", code);
      expect(await execute(steps, { cluster })).toEqual([
        outcomeOfA,
        "b skipped",
        "c skipped",
        "d written",
      ]);
      expect(cluster.requests).not.toContain("apply ConfigMap/shop/b");
    },
  );

  test("an internal error is not caught", async () => {
    const cluster = new FakeCluster();
    cluster.onRequest = () => {
      throw new TypeError("a bug");
    };
    await expect(execute([createStep("a")], { cluster })).rejects.toThrow("a bug");
  });
});

describe("executeSteps, mayWrite", () => {
  test("no step starts while mayWrite is false", async () => {
    const cluster = new FakeCluster();
    const outcomes = await execute([createStep("a"), createStep("b")], {
      cluster,
      mayWrite: () => false,
    });
    expect([outcomes, cluster.requests]).toEqual([["a skipped", "b skipped"], []]);
  });

  test("the second step does not start if mayWrite turns false after the first", async () => {
    const cluster = new FakeCluster();
    const steps = [createStep("a"), createStep("b", "a")];
    const outcomes = await execute(steps, { cluster, mayWrite: () => cluster.objects.size === 0 });
    expect(outcomes).toEqual(["a written", "b skipped"]);
  });
});

describe("executeSteps, existing objects", () => {
  const configMapA = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
  const live = appliedAt(configMapA, NEW_COMMIT);

  /** The step that reverts an edit of `a`. */
  function revertStep(edited: typeof live): WriteStep {
    const { plan } = planWithQueryResults(snapshotOf({ git: [configMapA], live: [edited] }));
    const [step] = plan.objects.flatMap((each) => each.step ?? []);
    if (step === undefined) throw new Error("nothing to revert");
    return step;
  }

  test("a foreign field is removed by an ownership transfer, then an apply with the transfer's resource version", async () => {
    const cluster = new FakeCluster();
    const edited = editObject(live, "kubectl-edit", yaml("data: {y: '2'}"));
    cluster.put(edited);
    expect(await execute([revertStep(edited)], { cluster })).toEqual(["a written in 2 requests"]);
    expect(cluster.requests).toEqual(["patch ConfigMap/shop/a", "apply ConfigMap/shop/a"]);
    expect(cluster.objects.get(keyFrom("ConfigMap/shop/a"))?.["data"]).toEqual({ x: "1" });
  });

  test.each([
    {
      title: "between the read and the apply",
      line: "apply ConfigMap/shop/a",
      patch: "data: {x: '9'}",
    },
    {
      title: "between the read and the transfer",
      line: "patch ConfigMap/shop/a",
      patch: "data: {y: '2'}",
    },
    {
      title: "between the transfer and the apply",
      line: "apply ConfigMap/shop/a",
      patch: "data: {y: '2'}",
      outcome: "a conflict, after the transfer",
    },
  ])(
    "another client writes $title: the step ends in a conflict and overwrites nothing",
    async ({ line, patch, outcome = "a conflict" }) => {
      const cluster = new FakeCluster();
      const edited = editObject(live, "kubectl-edit", yaml(patch));
      cluster.put(edited);
      cluster.onRequest = (request) => {
        const current = cluster.objects.get(keyFrom("ConfigMap/shop/a"));
        if (request !== line || current === undefined) return;
        cluster.put(editObject(current, "kubectl-edit", yaml("data: {z: '3'}")));
      };
      expect(await execute([revertStep(edited)], { cluster })).toEqual([outcome]);
      expect(textAt(cluster.objects.get(keyFrom("ConfigMap/shop/a")), "data", "z")).toBe("3");
    },
  );

  test("an apply that fails after the transfer is reported as after the transfer", async () => {
    const cluster = clusterRejecting("apply ConfigMap/shop/a", "webhook-failed");
    const edited = editObject(live, "kubectl-edit", yaml("data: {y: '2'}"));
    cluster.put(edited);
    expect(await execute([revertStep(edited)], { cluster })).toEqual([
      "a refused webhook-failed, after the transfer",
    ]);
  });

  test("an apply does not recreate an object that was deleted meanwhile", async () => {
    const cluster = new FakeCluster();
    const edited = editObject(live, "kubectl-edit", yaml("data: {x: '9'}"));
    expect(await execute([revertStep(edited)], { cluster })).toEqual(["a conflict"]);
    expect(cluster.objects.size).toBe(0);
  });

  test("a revert applies the desired object, without the live object's values or managedFields", async () => {
    const cluster = new FakeCluster();
    const edited = editObject(live, "kubectl-edit", yaml("data: {x: '9'}"));
    cluster.put(edited);
    const apply = vi.spyOn(cluster, "apply");
    expect(await execute([revertStep(edited)], { cluster })).toEqual(["a written"]);
    const body = apply.mock.lastCall?.[0].body;
    expect(body).toHaveProperty("data", { x: "1" });
    expect(body).not.toHaveProperty("metadata.managedFields");
  });
});

import { assert, expect, test } from "vitest";
import { followRollback } from "../../../../src/agent/operations/rollback.ts";
import { Reconciler } from "../../../../src/agent/reconcile/reconciler.ts";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import {
  childStateOf,
  summarizeChildren,
  withChildren,
} from "../../../../src/core/report/status/children.ts";
import { parseRollback } from "../../../../src/core/state/holds/stored-rollback.ts";
import { readStatus, renderStatusText } from "../../../../src/core/state/records/stored-status.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import {
  liveValue,
  requestRollback,
  setStateText,
  stateText,
} from "../../../support/agent/pins.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";

function filesAt(value: string) {
  return {
    "clusters/prod/own.yaml": configMapText("own", value),
    "apps/web/a.yaml": configMapText("a", value),
  };
}

/** Requests the rollback of a stack whose agent has stopped, and leaves the top-level stack's Lease. */
async function openRequest(name: string, lease: { holderIdentity: string; seconds: number }) {
  const agent = await runParent(filesAt("1"));
  const { clock, cluster } = agent;
  await agent.push(filesAt("2"));
  const { setup } = agent.stackOf(name) ?? assert.fail();
  await agent.uninstall();
  cluster.put({
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { name: "lockstep-prod", namespace: "agents" },
    spec: {
      holderIdentity: lease.holderIdentity,
      leaseDurationSeconds: lease.seconds,
      renewTime: new Date(clock.now()).toISOString(),
    },
  });
  requestRollback(cluster, name, clock.now());
  const rollback = parseRollback(stateText(cluster, name, "rollback")) ?? assert.fail();
  const stack = new Reconciler(setup, new StackRegistry());
  let outcome = "waiting";
  return {
    ...agent,
    rollback,
    follow(): void {
      const options = { signal: new AbortController().signal, onStatus: () => undefined };
      void followRollback(stack, rollback, options).then((result) => (outcome = result.outcome));
    },
    async outcomeAfter(delayMs: number): Promise<string> {
      await clock.advance(delayMs);
      return outcome;
    },
  };
}

const RELEASED = { holderIdentity: "", seconds: 15 };

test.for(["prod", "web"])("the rollback of %s waits for an agent that restarts", async (name) => {
  const request = await openRequest(name, RELEASED);
  request.follow();
  expect(await request.outcomeAfter(5_000)).toBe("waiting");
  await request.install({ prod: request.prod });
  expect(await request.outcomeAfter(5_000)).toBe("rolled-back");
  expect(liveValue(request.cluster, "web/a")).toBe("1");
});

test.for([
  ["an agent that does not come back", RELEASED, 46_000],
  ["a one-off sync", { holderIdentity: "", seconds: 1 }, 0],
] as const)("after %s, no agent is running", async ([, lease, delayMs]) => {
  const request = await openRequest("prod", lease);
  request.follow();
  expect(await request.outcomeAfter(delayMs)).toBe("no-agent");
});

test.for([
  ["repository", "lost-commit", {}, "failed"],
  ["repository", "unreachable", { reconciling: true }, "waiting"],
  ["cluster", "conflict", {}, "waiting"],
  ["cluster", "throttled", {}, "waiting"],
  ["forge", "unreachable", {}, "waiting"],
] as const)(
  "before a rollback begins, the %s error %s with %j means %s",
  async ([service, code, fields, outcome]) => {
    const request = await openRequest("prod", { holderIdentity: "agent", seconds: 15 });
    const { cluster, rollback } = request;
    const refusals = [{ id: "", service, code, message: "" }];
    const stored = readStatus(stateText(cluster, "prod", "status.json")) ?? assert.fail();
    const status = { ...stored, inSync: false, rollback, refusals, ...fields };
    setStateText(cluster, "prod", "status.json", renderStatusText(status));
    request.follow();
    expect(await request.outcomeAfter(2_000)).toBe(outcome);
  },
);

test.for([
  ["ApplyingChanges", "waiting"],
  ["Stalled", "failed"],
] as const)(
  "while a child cannot reach its chart repository and is %s, its parent's rollback is %s",
  async ([phase, outcome]) => {
    const request = await openRequest("prod", { holderIdentity: "agent", seconds: 15 });
    const { cluster, rollback } = request;
    const begun = { inSync: false, rollback, revision: rollback.to, tip: rollback.to };
    const child = stackStatus({
      ...begun,
      name: "web",
      rollout: "incomplete",
      objects: [objectStatus("Deployment.apps/web/a", { phase })],
      refusals: [{ id: "", service: "chart", code: "unreachable", message: "" }],
    });
    const parent = withChildren(
      stackStatus({ ...begun, name: "prod", rollout: "complete", objects: [] }),
      summarizeChildren([childStateOf("web", child)], []),
    );
    for (const each of [child, parent]) {
      setStateText(cluster, each.name, "status.json", renderStatusText(each));
    }
    request.follow();
    expect(await request.outcomeAfter(2_000)).toBe(outcome);
  },
);

import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { imageOf, nameOf, podsOf } from "../../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/** Each row gives a fault that keeps the new pods from running, and the expected reason and message. */
const ROWS: readonly {
  readonly what: string;
  readonly kind: string;
  readonly tag: string;
  readonly pod?: JsonObject;
  readonly reason: string;
  readonly message: RegExp;
}[] = [
  ...["Deployment", "StatefulSet", "DaemonSet"].flatMap((kind) => [
    {
      what: "cannot pull its image",
      kind,
      tag: "broken-2.0.0",
      reason: "ImagePullBackOff",
      message: /^Back-off pulling image "db:broken-2.0.0"$/,
    },
    {
      what: "crash-loops",
      kind,
      tag: "crash-2.0.0",
      reason: "CrashLoopBackOff",
      message: /^container db last exited with code 1 \(Error\)$/,
    },
  ]),
  ...["Deployment", "StatefulSet"].map((kind) => ({
    what: "fits no node",
    kind,
    tag: "2.0.0",
    pod: { nodeSelector: { disk: "none-has-it" } },
    reason: "Unschedulable",
    message: /nodes? are available.*didn't match Pod's node affinity\/selector/,
  })),
];

/**
 * The rows of the default run. Deployments are covered by the quota test below and by the stall
 * tests in ../order.
 */
const SAMPLED_ROWS = sampleRows(ROWS, ({ kind, reason }) =>
  ["DaemonSet CrashLoopBackOff", "StatefulSet Unschedulable"].includes(`${kind} ${reason}`),
);

describeReal("the first cause of a stall", () => {
  test.each(SAMPLED_ROWS.map((row) => [row.kind, row.what, row] as const))(
    "a %s whose new revision %s stalls, naming the new pod and the reason",
    async (kind, _, { tag, pod = {}, reason, message }) => {
      const stack = await openStackWithOldPod(kind);
      const { namespace } = stack;
      await stack.commit(manifestFiles(workload(kind, { tag, pod })));
      await passUntil(stack, "the workload stalls", () => phaseOf(stack, kind) === "Stalled");
      const cause = stack.object(idOf(stack, kind))?.cause;
      expect(cause?.reason).toBe(reason);
      expect(cause?.message).toMatch(message);
      const [causePod] = (await podsOf(namespace, "db")).filter(
        (each) => nameOf(each) === cause?.pod,
      );
      expect(causePod === undefined ? "no pod" : imageOf(causePod)).toBe(`db:${tag}`);
      await expectEvent(stack, kind, reason);
    },
  );

  test("a Deployment whose new pods exceed a quota stalls with that reason", async () => {
    const stack = await openStackWithOldPod("Deployment");
    const { namespace } = stack;
    const quota = { apiVersion: "v1", kind: "ResourceQuota", namespace, name: "one-pod" };
    await admin().create({
      apiVersion: quota.apiVersion,
      kind: quota.kind,
      metadata: { name: quota.name, namespace },
      spec: { hard: { pods: "1" } },
    });
    await eventually("the quota has counted the existing pod", async () => {
      const liveQuota = await admin().get(quota);
      return JSON.stringify(liveQuota["status"] ?? {}).includes('"used":{"pods":"1"}');
    });
    await stack.commit(manifestFiles(workload("Deployment", { tag: "2.0.0", pod: {} })));
    await passUntil(stack, "the workload stalls", () => phaseOf(stack, "Deployment") === "Stalled");
    const cause = stack.object(idOf(stack, "Deployment"))?.cause;
    expect(cause?.reason).toBe("FailedCreate");
    expect(cause?.message).toMatch(/^pods "db-[^"]*" is forbidden: exceeded quota: one-pod/);
    await expectEvent(stack, "Deployment", "FailedCreate");

    // The rollout continues once the quota is deleted.
    await admin().delete(quota);
    await passUntil(stack, "the workload is ready", (status) => status.inSync);
  });
});

/**
 * A stack in sync at 1.0.0 whose pod has since started to crash. That pod must not be named as the
 * cause.
 */
async function openStackWithOldPod(kind: string): Promise<TestStack> {
  const stack = await openTestStack({ config: ["gates: { progressDeadline: 3s }"] });
  const { namespace } = stack;
  await stack.commit(manifestFiles(workload(kind, { tag: "1.0.0", pod: {} })));
  await passUntil(stack, "the workload is ready", (status) => status.inSync);
  const [oldPod] = await podsOf(namespace, "db");
  const name = oldPod === undefined ? "" : nameOf(oldPod);
  const waiting = { reason: "CrashLoopBackOff", message: "the old one" };
  const status = { name: "db", ready: true, restartCount: 1, image: "db:1.0.0", imageID: "" };
  await admin().patch(
    { apiVersion: "v1", kind: "Pod", namespace, name },
    { merge: { status: { containerStatuses: [{ ...status, state: { waiting } }] } } },
    { fieldManager: "kubelet", subresource: "status" },
  );
  return stack;
}

/** A workload named `db`, with one pod or, for a DaemonSet, one per node. */
function workload(
  kind: string,
  { tag, pod }: { readonly tag: string; readonly pod: JsonObject },
): JsonObject {
  const template = {
    metadata: { labels: { app: "db" } },
    spec: { containers: [{ name: "db", image: `db:${tag}` }], ...pod },
  };
  const selector = { matchLabels: { app: "db" } };
  const specByKind: Readonly<Record<string, JsonObject>> = {
    Deployment: { strategy: { rollingUpdate: { maxUnavailable: 0 } } },
    StatefulSet: { serviceName: "db" },
  };
  const spec = { selector, template, ...specByKind[kind] };
  return { apiVersion: "apps/v1", kind, metadata: { name: "db" }, spec };
}

function idOf(stack: TestStack, kind: string): string {
  return `${kind}.apps/${stack.namespace}/db`;
}

function phaseOf(stack: TestStack, kind: string): string | undefined {
  return stack.object(idOf(stack, kind))?.phase;
}

/** Checks that the cause is also recorded as an Event. */
async function expectEvent(stack: TestStack, kind: string, reason: string): Promise<void> {
  const { namespace } = stack;
  await eventually("the event exists", async () => {
    const events = await admin().list({ apiVersion: "events.k8s.io/v1", kind: "Event", namespace });
    return events.some((each) => {
      const text = JSON.stringify(each);
      return (
        text.includes('"reason":"Stalled"') &&
        text.includes(kind) &&
        new RegExp(reason, "i").test(text)
      );
    });
  });
}

import { expect, onTestFinished, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import {
  type AuditEntry,
  auditMark,
  auditSince,
  summarizeEntry,
} from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { gadgetCrd, normalizedManifests } from "../../../support/manifests/normalized-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/**
 * The API version of each kind in the stack. Gadget's is empty, because its group is generated for
 * each test.
 */
const API_VERSIONS: Readonly<Record<string, string>> = {
  Gadget: "",
  RoleBinding: "rbac.authorization.k8s.io/v1",
  ClusterRoleBinding: "rbac.authorization.k8s.io/v1",
  Role: "rbac.authorization.k8s.io/v1",
  Deployment: "apps/v1",
  Service: "v1",
  Secret: "v1",
  ConfigMap: "v1",
  NetworkPolicy: "networking.k8s.io/v1",
  Ingress: "networking.k8s.io/v1",
  PodDisruptionBudget: "policy/v1",
  CronJob: "batch/v1",
  Pod: "v1",
};

async function openNormalizedStack(): Promise<{
  readonly stack: TestStack;
  readonly targets: readonly ObjectAddress[];
}> {
  const stack = await openTestStack();
  const { name: suffix, namespace } = stack;
  const group = `${suffix}.test.lockstep.dev`;
  const crd = gadgetCrd(group);
  // The server stores these objects, all named `odd`, in a different form than their manifests.
  await stack.commit({ ...manifestFiles(crd), "odd.yaml": normalizedManifests(suffix, group) });
  const targets = Object.entries(API_VERSIONS).map(([kind, apiVersion]) =>
    kind.startsWith("Cluster")
      ? { apiVersion, kind, name: `odd-${suffix}` }
      : { apiVersion: apiVersion || `${group}/v1`, kind, namespace, name: "odd" },
  );
  onTestFinished(async () => {
    await admin().delete({
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      name: `gadgets.${group}`,
    });
    await admin().delete({
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "ClusterRoleBinding",
      name: `odd-${suffix}`,
    });
  });
  const status = await stack.sync();
  const unready = status.objects.filter(({ phase }) => phase !== "Ready");
  expect(unready.map(({ id, phase, blockers }) => ({ id, phase, blockers }))).toEqual([]);
  // `refusals` lists the errors of rejected manifests and requests.
  expect(status).toMatchObject({ inSync: true, problems: [], refusals: [], drift: [] });
  return { stack, targets };
}

async function requestsSince(
  stack: TestStack,
  auditPosition: number,
): Promise<readonly AuditEntry[]> {
  const entries = await auditSince(auditPosition, { user: stack.user.name });
  return entries.filter(({ verb }) => verb !== "watch");
}

/**
 * Runs passes until a pass sends no request and the state ConfigMap is current. The ConfigMap is
 * written at most once a second.
 */
async function passUntilIdle(stack: TestStack): Promise<void> {
  const { agentNamespace: namespace, name } = stack;
  const stateConfigMap = {
    apiVersion: "v1",
    kind: "ConfigMap",
    namespace,
    name: `lockstep-${name}`,
  };
  await eventually("a pass sends no request", async () => {
    const mark = await auditMark();
    await stack.pass();
    if ((await requestsSince(stack, mark)).length > 0) return false;
    const reported = textAt(await admin().get(stateConfigMap), "data", "status.json") ?? "";
    // The write count is left out, because it is stored only when something else changes.
    const { writes: _, ...currentStatus } = stack.reconciler.status;
    expect(JSON.parse(reported)).toMatchObject({ stacks: [currentStatus] });
    return true;
  });
}

async function resourceVersionsOf(targets: readonly ObjectAddress[]): Promise<readonly string[]> {
  return Promise.all(
    targets.map(async (target) => {
      const live: JsonObject = await admin().get(target);
      return `${target.kind} ${resourceVersionOf(live)}`;
    }),
  );
}

describeReal("A stack that is in sync", () => {
  test("manifests that the server normalizes cause no further requests, and a restart dry-runs only the Secret", async () => {
    const { stack, targets } = await openNormalizedStack();
    await passUntilIdle(stack);
    const before = await resourceVersionsOf(targets);
    const mark = await auditMark();
    await runPasses(stack, 20);
    expect((await requestsSince(stack, mark)).map(summarizeEntry)).toEqual([]);
    expect(await resourceVersionsOf(targets)).toEqual(before);

    const restarted = await openTestStack({ reuseFrom: stack });
    const restartMark = await auditMark();
    expect((await restarted.pass()).inSync).toBe(true);
    const requests = await requestsSince(restarted, restartMark);
    const dryRuns = requests.filter(({ isDryRun }) => isDryRun);
    expect(dryRuns.map(({ resource }) => resource)).toEqual(["secrets"]);
    const writes = requests.filter(
      ({ isDryRun, verb }) => !isDryRun && !["get", "list"].includes(verb),
    );
    expect(writes.map(summarizeEntry)).toEqual([]);
    await passUntilIdle(restarted);
    const quietMark = await auditMark();
    await runPasses(restarted, 5);
    expect((await requestsSince(restarted, quietMark)).map(summarizeEntry)).toEqual([]);
  });
});

import { expect, test } from "vitest";
import { listAt, numberAt, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { KubeClient, KubeError } from "../../../support/cluster/kube-client.ts";
import {
  admin,
  describeReal,
  freshNamespace,
  realCluster,
  reserveUser,
} from "../../../support/cluster/real-cluster.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import { setElasticStatus } from "../../../support/rollout/elastic-status.ts";
import { eventually } from "../../../support/runner/eventually.ts";

describeReal("The test control plane", () => {
  test("a Deployment rolls out, and its pods report a broken image", async () => {
    const namespace = await freshNamespace();
    await admin().create(deployment(namespace, "web:1.0.0"));
    const web = { apiVersion: "apps/v1", kind: "Deployment", namespace, name: "web" };
    await eventually("web is ready", async () => {
      const object = await admin().get(web);
      return numberAt(object, "status", "readyReplicas") === 2;
    });

    await admin().patch(
      web,
      { apply: deployment(namespace, "web:broken-2.0.0") },
      {
        fieldManager: "kubectl-edit",
        force: true,
      },
    );
    const reasons = await eventually("a pod's container has a waiting reason", async () => {
      const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
      const found = pods.map((pod) =>
        textAt(pod, "status", "containerStatuses", 0, "state", "waiting", "reason"),
      );
      return found.some((reason) => reason !== undefined) && found;
    });
    expect(reasons).toContain("ImagePullBackOff");
  });

  test("a pod becomes ready after the delay in its annotation", async () => {
    const namespace = await freshNamespace();
    const slow = deployment(namespace, "web:1.0.0", { "test.lockstep.dev/ready-after": "1s" });
    await admin().create(slow);
    const readiness = await eventually("a pod is ready", async () => {
      const [pod] = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
      const ready = listAt(pod, "status", "conditions").find(
        (each) => textAt(each, "type") === "Ready" && textAt(each, "status") === "True",
      );
      return (
        ready !== undefined && { created: textAt(pod, "metadata", "creationTimestamp"), ready }
      );
    });
    const readyAt = Date.parse(textAt(readiness.ready, "lastTransitionTime") ?? "");
    expect(readyAt - Date.parse(readiness.created ?? "")).toBeGreaterThanOrEqual(1_000);
  });

  test("a write is in the audit log by the time its response arrives", async () => {
    const namespace = await freshNamespace();
    const user = await reserveUser();
    const client = new KubeClient({ ...realCluster(), token: user.token }, "agent/1");
    const mark = await auditMark();
    const settings = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "settings", namespace },
    };
    await client.apply(
      { ...settings, data: { a: "1" } },
      { fieldManager: "agent", isDryRun: true },
    );
    await client.apply({ ...settings, data: { a: "2" } }, { fieldManager: "agent", force: true });
    const entries = await auditSince(mark, { user: user.name, namespace });

    expect(entries.map(summarizeEntry)).toEqual([
      "patch configmaps/settings dry-run 201",
      "patch configmaps/settings 201",
    ]);
    expect(entries.map((each) => objectAt(each.body, "data"))).toEqual([{ a: "1" }, { a: "2" }]);
    await client.close();
  });

  test("a user without permissions is refused, both with its token and through its kubeconfig", async () => {
    const namespace = await freshNamespace();
    const user = await reserveUser({ isAdmin: false });
    const client = new KubeClient({ ...realCluster(), token: user.token });
    const listing = client.list({ apiVersion: "v1", kind: "Secret", namespace });
    await expect(listing).rejects.toThrow(KubeError);
    await client.close();

    const result = await kubectl(["get", "secrets"], { kubeconfig: user.kubeconfig });
    expect(result.stderr).toContain(`User "${user.name}" cannot list`);
  });

  test("the fake Elastic operator writes status without changing the generation", async () => {
    const namespace = await freshNamespace();
    const target = {
      apiVersion: "elasticsearch.k8s.elastic.co/v1",
      kind: "Elasticsearch",
      namespace,
      name: "logs",
    };
    const { apiVersion, kind, name } = target;
    await admin().create({
      apiVersion,
      kind,
      metadata: { name, namespace },
      spec: { version: "8.19.2", nodeSets: [{ name: "default", count: 3 }] },
    });
    const after = await setElasticStatus(admin(), target, {
      version: "8.19.2",
      health: "green",
      observedGeneration: 1,
    });
    expect(objectAt(after, "status")).toEqual({
      version: "8.19.2",
      health: "green",
      observedGeneration: 1,
    });
    expect(numberAt(after, "metadata", "generation")).toBe(1);
    expect(listAt(after, "spec", "nodeSets")).toEqual([{ name: "default", count: 3 }]);
  });
});

function deployment(
  namespace: string,
  image: string,
  annotations: Readonly<Record<string, string>> = {},
) {
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "web", namespace },
    spec: {
      replicas: 2,
      selector: { matchLabels: { app: "web" } },
      template: {
        metadata: { labels: { app: "web" }, annotations },
        spec: { containers: [{ name: "web", image }] },
      },
    },
  };
}

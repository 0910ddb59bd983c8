import { expect, test } from "vitest";
import { numberAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { OperatedObject, serveKind } from "../../../support/drift/operated-object.ts";
import { deployment, withMetadata } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";

const SECRET = { apiVersion: "v1", kind: "Secret", metadata: { name: "keys" } };
const POOL = { cidr: "172.16.0.0/13", encapsulation: "VXLAN" };
const WEBHOOK = {
  name: "injector.reports.example",
  admissionReviewVersions: ["v1"],
  sideEffects: "None",
  clientConfig: { url: "https://127.0.0.1:1/", caBundle: "" },
};

/**
 * Public bug reports in which a GitOps tool undid a controller's write. `written` is the patch that
 * the controller sends as `manager`. `laterChange` is merged into the manifest in a later commit.
 */
const REPORTS = [
  {
    url: "https://github.com/projectcalico/calico/issues/7228",
    manifest: {
      apiVersion: "reports.example/v1",
      kind: "Installation",
      metadata: { name: "default" },
      spec: { calicoNetwork: { ipPools: [POOL] } },
    },
    manager: "operator",
    written: {
      metadata: { finalizers: ["tigera.io/operator-cleanup"] },
      spec: {
        variant: "Calico",
        calicoNetwork: { ipPools: [{ ...POOL, blockSize: 26, nodeSelector: "all()" }] },
      },
    },
  },
  {
    url: "https://github.com/mittwald/kubernetes-replicator/issues/240",
    manifest: { ...SECRET, type: "kubernetes.io/tls", data: { "tls.crt": "", "tls.key": "" } },
    manager: "kubernetes-replicator",
    written: {
      metadata: { annotations: { "replicator.v1.mittwald.de/replicated-from-version": "7" } },
      data: { "tls.crt": "Yw==", "tls.key": "aw==" },
    },
  },
  {
    url: "https://github.com/argoproj/argo-helm/issues/200",
    manifest: SECRET,
    manager: "argocd-server",
    written: { data: { "server.secretkey": "aw==" } },
    laterChange: { data: { "webhook.github.secret": "cw==" } },
  },
  {
    url: "https://github.com/argoproj/argo-cd/issues/1487",
    manifest: {
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "MutatingWebhookConfiguration",
      metadata: { name: "empty-bundle" },
      webhooks: [WEBHOOK],
    },
    manager: "sidecar-injector",
    written: {
      webhooks: [{ ...WEBHOOK, clientConfig: { ...WEBHOOK.clientConfig, caBundle: "Y2E=" } }],
    },
  },
  {
    url: "https://github.com/argoproj/argo-cd/issues/4038",
    manifest: deployment("web"),
    manager: "pykube-ng",
    written: {
      metadata: { annotations: { "downscaler/original-replicas": "1" } },
      spec: { replicas: 0 },
    },
  },
];

function webhooksFor(...versions: string[]) {
  const rule = {
    apiGroups: ["serving.knative.dev"],
    operations: ["CREATE"],
    resources: ["routes"],
  };
  const rules = versions.map((version) => ({ ...rule, apiVersions: [version], scope: "*" }));
  return { webhooks: [{ ...WEBHOOK, name: "validation.webhook.serving.knative.dev", rules }] };
}

describeReal("Harmful reverts from public bug reports", () => {
  test.concurrent.for(sampleRows(REPORTS, ({ manifest }) => manifest.kind !== "Secret"))(
    "the fields that $manager wrote survive a pass and a commit",
    async (report, { onTestFinished: registerCleanup }) => {
      const { manifest, manager, written, laterChange } = report;
      if (manifest.kind === "Installation") await serveKind(manifest.kind, "reports.example");
      const object = await OperatedObject.open({ registerCleanup }, manifest);
      registerCleanup(async () => admin().delete(object.target));
      await object.patch(manager, written);
      await object.reconcile();
      await object.commit(withMetadata({ ...manifest, ...laterChange }, { labels: { tier: "b" } }));
      expect(await object.live()).toMatchObject(written);
    },
  );

  // https://github.com/fluxcd/kustomize-controller/issues/792
  test.concurrent("Knative's webhook may replace the rules of its manifest, but a person may not", async ({
    onTestFinished: registerCleanup,
  }) => {
    const manifest = {
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "ValidatingWebhookConfiguration",
      metadata: { name: "knative-rules" },
      ...webhooksFor("*"),
    };
    const object = await OperatedObject.open({ registerCleanup }, manifest);
    registerCleanup(async () => admin().delete(object.target));
    const registered = webhooksFor("v1", "v1beta1");
    await object.patch("webhook", registered);
    expect((await object.reconcile()).inSync).toBe(true);
    await object.commit(withMetadata(manifest, { labels: { tier: "b" } }));
    expect(await object.live()).toMatchObject({
      webhooks: [{ rules: registered.webhooks[0].rules }],
    });
    await object.patch("kubectl-edit", webhooksFor("v2"));
    await eventually("the edit is reverted", async () => {
      await object.reconcile();
      return JSON.stringify(await object.live()).includes('"apiVersions":["*"]');
    });
  });

  test.concurrent("a scale-down is reverted if it lacks kube-downscaler's annotation, or if a person made it", async ({
    onTestFinished: registerCleanup,
  }) => {
    const object = await OperatedObject.open({ registerCleanup }, deployment("web"));
    const downscalerMetadata = { annotations: { "downscaler/original-replicas": "1" } };
    // `pykube-ng` is kube-downscaler's field manager.
    for (const [manager, metadata] of [
      ["pykube-ng", {}],
      ["kubectl-edit", downscalerMetadata],
    ] as const) {
      await object.patch(manager, { metadata, spec: { replicas: 0 } });
      await eventually("the replicas are restored", async () => {
        await object.reconcile();
        return numberAt(await object.live(), "spec", "replicas") === 1;
      });
    }
    expect(await object.live()).not.toMatchObject({ metadata: downscalerMetadata });
  });
});

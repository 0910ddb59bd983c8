import { expect, test } from "vitest";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { OperatedObject, serveKind } from "../../support/drift/operated-object.ts";
import { deployment, marked } from "../../support/manifests/kube-manifests.ts";

const SECRET = { apiVersion: "v1", kind: "Secret", metadata: { name: "keys" } };
const POOL = { cidr: "172.16.0.0/13", encapsulation: "VXLAN" };
const WEBHOOK = {
  name: "injector.reports.example",
  admissionReviewVersions: ["v1"],
  sideEffects: "None",
  clientConfig: { url: "https://127.0.0.1:1/", caBundle: "" },
};

/** Public bug reports in which a sync undid what a program wrote. `next` is a later commit. */
const REPORTS = [
  {
    url: "https://github.com/projectcalico/calico/issues/7228",
    git: {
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
    git: { ...SECRET, type: "kubernetes.io/tls", data: { "tls.crt": "", "tls.key": "" } },
    manager: "kubernetes-replicator",
    written: {
      metadata: { annotations: { "replicator.v1.mittwald.de/replicated-from-version": "7" } },
      data: { "tls.crt": "Yw==", "tls.key": "aw==" },
    },
  },
  {
    url: "https://github.com/argoproj/argo-helm/issues/200",
    git: SECRET,
    manager: "argocd-server",
    written: { data: { "server.secretkey": "aw==" } },
    next: { data: { "webhook.github.secret": "cw==" } },
  },
  {
    url: "https://github.com/argoproj/argo-cd/issues/1487",
    git: {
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
    git: deployment("web"),
    manager: "pykube-ng",
    // It changes a value that Git sets, under the name of a client library, so it needs a rule.
    config: ["ownership: { allow: [{ manager: pykube-ng }] }"],
    written: {
      metadata: { annotations: { "downscaler/original-replicas": "1" } },
      spec: { replicas: 0 },
    },
  },
];

describeReal("Harmful reverts from public bug reports", () => {
  test.concurrent.for(REPORTS)(
    "what $manager wrote survives a pass and a commit",
    async (report, { onTestFinished: whenDone }) => {
      const { git, manager, written, next, config = [] } = report;
      if (git.kind === "Installation") await serveKind(git.kind, "reports.example");
      const object = await OperatedObject.open({ whenDone, config }, git);
      whenDone(async () => admin().delete(object.target));
      await object.patch(manager, written);
      await object.reconcile();
      await object.commit(marked({ ...git, ...next }, { labels: { tier: "b" } }));
      expect(await object.live()).toMatchObject(written);
    },
  );
});

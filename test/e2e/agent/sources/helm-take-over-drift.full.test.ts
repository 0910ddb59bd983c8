import { expect, test } from "vitest";
import {
  admin,
  describeReal,
  freshNamespace,
  realCluster,
} from "../../../support/cluster/real-cluster.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { configMap, folderWith, runTool } from "../../../support/stack/render-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

/**
 * Objects that the API server fills with defaults, or stores in another form. None of these
 * differences may be reported as drift.
 */
const CHART = {
  "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "templates/all.yaml": `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: db }
spec: { podSelector: {}, ingress: [{ ports: [{ port: 5432 }] }] }
---
apiVersion: v1
kind: Service
metadata: { name: db, annotations: null, labels: { app.kubernetes.io/managed-by: Helm } }
spec: { type: NodePort, selector: { app: db }, ports: [{ port: 5432, nodePort: {{ .Values.port }} }] }
---
apiVersion: v1
kind: Secret
metadata: { name: db }
stringData: { user: shop }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: db }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view }
subjects: [{ kind: User, name: shop }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  replicas: 0
  serviceName: db
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db }, annotations: null }
    spec:
      serviceAccountName: default
      affinity: { podAffinity: null }
      securityContext: null
      containers:
        - name: db
          image: db:1.0.0
          ports: [{ containerPort: 5432 }]
          resources: { requests: { cpu: 0.5, memory: 1024Mi } }
          readinessProbe: { httpGet: { port: 80 } }
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: EMPTY, value: "" }
      volumes: [{ name: login, secret: { secretName: db } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
`,
};

/** The Helm program (`helm` is Helm 4), and a node port that no other test uses. */
const HELM_VERSIONS = [
  { helm: "helm", port: 30_004 },
  { helm: "helm3", port: 30_003 },
] as const;

function chartAt(version: string) {
  return {
    "Chart.yaml": `apiVersion: v2\nname: shop\nversion: ${version}\n`,
    "templates/map.yaml": configMap("version", "{{ .Chart.Version | quote }}"),
  };
}

describeReal("taking over a Helm release", () => {
  test.each(sampleRows(HELM_VERSIONS, ({ helm }) => helm === "helm3"))(
    "installed by $helm reports only manual edits as drift, and helm install still accepts the objects afterwards",
    async ({ helm, port }) => {
      const stack = await openTestStack();
      const { name, namespace } = stack;
      const files = { ...CHART, "values.yaml": `port: ${port}` };
      const folder = await folderWith(files);
      const install = `install ${name} . -n ${namespace} --kubeconfig ${realCluster().kubeconfig}`;
      await runTool(helm, install, folder);
      await stack.commit(files);
      expect((await stack.preview()).drift).toEqual([]);

      const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", name: "db" };
      const edit = {
        metadata: { labels: { team: "a" } },
        spec: { ingress: [{ ports: [{ port: 5432, protocol: "UDP" }] }] },
      };
      await admin().patch(
        { ...policy, namespace },
        { merge: edit },
        { fieldManager: "kubectl-edit" },
      );
      const restarted = await openTestStack({ reuseFrom: stack });
      const { inSync, drift } = await restarted.sync();
      expect(drift.map(({ path, manager }) => `${path} ${manager}`).toSorted()).toEqual([
        "/metadata/labels/team kubectl-edit",
        "/spec/ingress kubectl-edit",
      ]);
      expect(inSync).toBe(true);

      // Without its release Secret, Helm installs over existing objects only if they have its ownership
      // label and annotations.
      const releaseSecretName = `sh.helm.release.v1.${name}.v1`;
      await admin().delete({
        apiVersion: "v1",
        kind: "Secret",
        namespace,
        name: releaseSecretName,
      });
      await runTool(helm, `${install} --dry-run=server`, folder);
    },
  );

  test("with versionCounter keeps the suffix +3 that Flux appended to the chart's version, also after the chart is upgraded", async () => {
    const config = ["helm: { releaseName: shop, versionCounter: true }"];
    const namespace = await freshNamespace();
    async function liveVersion() {
      const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "version" };
      return (await admin().get(target))["data"];
    }
    const flags = `-n ${namespace} --kubeconfig ${realCluster().kubeconfig} --disable-openapi-validation`;
    await runTool("helm", `install shop . ${flags}`, await folderWith(chartAt("1.0.0+3")));
    const stack = await openTestStack({ config, namespace });
    await stack.commit(chartAt("1.0.0"));
    await stack.sync();
    expect(await liveVersion()).toEqual({ value: "1.0.0+3" });

    const restarted = await openTestStack({ config, namespace, reuseFrom: stack });
    await restarted.commit(chartAt("1.1.0"));
    await restarted.sync();
    expect(await liveVersion()).toEqual({ value: "1.1.0+3" });
  });
});

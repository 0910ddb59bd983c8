import { expect, test } from "vitest";
import { objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import type { ClusterPort } from "../../../../src/ports/cluster-port.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal, realCluster } from "../../../support/cluster/real-cluster.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { configMap, folderWith, runTool } from "../../../support/stack/render-stack.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const CHART = {
  "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "values.yaml": "level: info\n",
  "templates/secret.yaml": `{{- $password := randAlphaNum 20 }}
apiVersion: v1
kind: Secret
metadata: { name: login }
stringData:
  password: {{ $password | quote }}
  ca: {{ (genCA "shop" 30).Cert | quote }}
  config: |
    level={{ .Values.level }}
    password={{ $password }}
{{- if .Values.hasUrl }}
  url: pg://app:{{ $password }}@database/shop
{{- end }}
`,
  "templates/web.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      annotations:
        checksum/secret: {{ include (print $.Template.BasePath "/secret.yaml") . | sha256sum | quote }}
        deployed: {{ now | date "2006-01-02T15:04:05" | quote }}
        cluster: {{ .Capabilities.KubeVersion.Version }} {{ .Capabilities.APIVersions.Has "apps/v1/Deployment" }}
    spec:
      containers:
        - { name: web, image: "web:1.0.0", envFrom: [{ secretRef: { name: login } }] }
`,
};

const LOGIN = { apiVersion: "v1", kind: "Secret", name: "login" };

async function secretDataAndRollouts({ namespace }: TestStack) {
  const data = objectAt(await admin().get({ ...LOGIN, namespace }), "data");
  const replicaSets = await admin().list({ apiVersion: "apps/v1", kind: "ReplicaSet", namespace });
  return { data, rollouts: replicaSets.length };
}

async function install() {
  const stack = await openTestStack();
  await stack.commit(CHART);
  // `refusals` is the status field that lists failed requests.
  expect(await stack.sync()).toMatchObject({ inSync: true, problems: [], refusals: [] });
  return { stack, installed: await secretDataAndRollouts(stack) };
}

describeReal("a chart that depends on an API", () => {
  test("keeps the object that needs the API while its server is down, even after a restart, and drops it once the API is removed", async () => {
    let apis = { apiVersions: ["metrics.example/v1"], unavailableGroups: new Array<string>() };
    function wrapCluster(cluster: ClusterPort) {
      return Object.assign(cluster, {
        readCapabilities: async () => ({ kubeVersion: "v1.34.0", ...apis }),
      });
    }
    const stack = await openTestStack({ wrapCluster });
    await stack.commit({
      "Chart.yaml": CHART["Chart.yaml"],
      "templates/always.yaml": configMap("always"),
      "templates/scaler.yaml": `{{ if .Capabilities.APIVersions.Has "metrics.example/v1" }}\n${configMap("scaler")}{{ end }}`,
    });
    await stack.sync();
    apis = { apiVersions: [], unavailableGroups: ["metrics.example"] };
    const restarted = await openTestStack({ reuseFrom: stack, wrapCluster });
    expect((await restarted.sync()).objects).toHaveLength(2);
    apis = { apiVersions: [], unavailableGroups: [] };
    expect((await restarted.sync()).objects).toHaveLength(1);
  });
});

describeReal("a chart that generates values", () => {
  test("a restart and an unrelated commit write nothing, and a deleted Secret is recreated with the same values", async () => {
    const { stack, installed: installedState } = await install();
    const { namespace, user } = stack;
    const mark = await auditMark();
    await stack.commit({ "values.yaml": "level: info\nunused: 1\n" });
    const restarted = await openTestStack({ reuseFrom: stack });
    // `lints` are the stack's warnings.
    expect(JSON.stringify((await restarted.preview()).lints)).toMatch(
      /live values are kept.*data\.password/,
    );
    expect(await restarted.sync()).toMatchObject({ inSync: true, drift: [] });
    expect(
      (await auditSince(mark, { user: user.name, namespace, isWrite: true })).map(summarizeEntry),
    ).toEqual([]);
    await admin().delete({ ...LOGIN, namespace });
    restarted.start();
    expect(
      await eventually("the Secret is recreated", async () => secretDataAndRollouts(stack)),
    ).toEqual(installedState);
  });

  test("a renamed stack must set helm.releaseName, and then keeps its objects", async () => {
    const { stack, installed: installedState } = await install();
    const renamedStack = { ...stack, name: `${stack.name}-new` };
    const renamedFromLine = `renamedFrom: [${stack.name}]`;
    const withoutReleaseName = await openTestStack({
      reuseFrom: renamedStack,
      config: [renamedFromLine],
    });
    // `problems` are configuration and manifest errors, and `expected` says how to fix one.
    expect((await withoutReleaseName.sync()).problems[0]?.expected).toContain("helm.releaseName");
    const withReleaseName = await openTestStack({
      reuseFrom: renamedStack,
      config: [renamedFromLine, `helm: { releaseName: ${stack.name} }`],
    });
    expect(await withReleaseName.sync()).toMatchObject({ inSync: true });
    expect(await secretDataAndRollouts(stack)).toEqual(installedState);
  });

  test("changed values update the Secret and restart its pods, cause no drift, and keep the password", async () => {
    const { stack, installed: installedState } = await install();
    const config = ["helm: { values: { level: debug, hasUrl: true } }", "secrets: { window: 0s }"];
    const changedStack = await openTestStack({ reuseFrom: stack, config });
    expect(await changedStack.sync()).toMatchObject({ inSync: true, drift: [] });
    const password = atob(textAt(installedState.data, "password") ?? "");
    expect(await secretDataAndRollouts(stack)).toEqual({
      rollouts: 2,
      data: {
        ...installedState.data,
        config: btoa(`level=debug\npassword=${password}\n`),
        url: btoa(`pg://app:${password}@database/shop`),
      },
    });
  });

  test.each(sampleRows(["helm", "helm3"] as const, (helm) => helm === "helm"))(
    "taking over a release of %s restarts no pod and changes no Secret",
    async (helm) => {
      const stack = await openTestStack();
      await runTool(
        helm,
        `install ${stack.name} . -n ${stack.namespace} --wait --kubeconfig ${realCluster().kubeconfig}`,
        await folderWith(CHART),
      );
      const installedState = await secretDataAndRollouts(stack);
      await stack.commit(CHART);
      expect(await stack.sync()).toMatchObject({ inSync: true, refusals: [], helmRevision: 1 });
      expect(await secretDataAndRollouts(stack)).toEqual(installedState);
    },
  );
});

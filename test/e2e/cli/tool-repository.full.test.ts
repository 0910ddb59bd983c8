import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse, stringify } from "yaml";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import { describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { configMapManifest } from "../../support/manifests/kube-manifests.ts";
import { startChartRepository } from "../../support/network/chart-repository.ts";
import { pathWith, programPath } from "../../support/real/programs.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";

const ORIGIN = "https://git.example/team/fleet";
const FROM_FLUX = "repository.git --path clusters/prod --from flux";

const CHART = {
  "chart/Chart.yaml": "{ apiVersion: v2, name: web, version: 0.0.0 }",
  "chart/crds/stray.yaml": stringify(configMapManifest("not-a-crd", {})),
  "chart/templates/settings.yaml": stringify(
    configMapManifest("from-chart", { colour: "{{ .Values.colour }}" }),
  ),
};

const ENCRYPTED = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]";
const SOPS_SECRET = stringify({
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "login" },
  stringData: { password: ENCRYPTED },
  sops: { mac: ENCRYPTED },
});

function yaml(...objects) {
  return objects.map((each) => stringify(each)).join("---\n");
}

/**
 * Creates a local Flux repository. It has a HelmRelease, a Kustomization for another cluster
 * (`edge`), and one with an unknown field (`future`).
 */
async function openRepository(helmRepositoryFields = {}) {
  const workspace = await openWorkspace();
  onTestFinished(async () => workspace.close());
  const { namespace, folder } = workspace;
  const charts = await startChartRepository();
  await charts.publish(CHART, "1.0.0");
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace };
  await workspace.commit({
    "clusters/prod/all.yaml": yaml(
      fluxObject("GitRepository", "flux-system", { url: ORIGIN, ref: { branch: "main" } }),
      kustomization("apps", { postBuild: { substitute: { COLOUR: "blue" } } }),
      kustomization("sources"),
      kustomization("edge", { kubeConfig: { secretRef: { name: "edge" } } }),
      kustomization("future", { path: "./sources", colour: "red" }),
    ),
    "sources/charts.yaml": yaml(
      fluxObject("HelmRepository", `${namespace}/charts`, {
        url: charts.url,
        ...helmRepositoryFields,
      }),
    ),
    "apps/web.yaml": yaml(
      fluxObject("HelmRelease", `${namespace}/web`, {
        chart: { spec: { chart: "web", sourceRef } },
        values: { colour: "${COLOUR}" },
      }),
    ),
  });
  await writeKubeconfig(join(folder, "kubeconfig"), { ...realCluster(), namespace });
  async function run(commandLine, env = { KUBECONFIG: "kubeconfig" }) {
    return lockstep(commandLine.split(" "), {
      folder,
      env: { PATH: pathWith("helm", "kustomize"), ...env },
    });
  }
  return {
    run,
    commit: async (files) => workspace.commit(files),
    namespace,
    host: new URL(charts.url).host,
    charts,
  };
}

describeReal("a Flux repository without a configuration file", () => {
  test("validate counts the applications that can run, and needs no cluster", async () => {
    const { run, charts } = await openRepository();
    const noCluster = { KUBECONFIG: "missing" };
    const { code, stdout, stderr } = await run(`validate ${FROM_FLUX}`, noCluster);
    expect(code).toBe(2);
    expect(stderr).toMatch(/clusters\/prod\/all.yaml:\d+:3: spec.colour of Kustomization/);
    expect(stdout.trim().split("\n")).toEqual([
      expect.stringMatching(/^left out: Kustomization flux-system\/edge/),
      expect.stringMatching(/^cannot run: Kustomization flux-system\/future: spec.colour/),
      "1 of 2 applications can run; 1 cannot run; stack future could not be rendered, and may declare more applications",
    ]);
    const withoutHelm = await run(`validate ${FROM_FLUX}`, {
      ...noCluster,
      PATH: dirname(programPath("kustomize")),
    });
    expect(withoutHelm.stderr).toMatch(/apps\/web.yaml:1:1: helm.chart: helm is not installed/);
    charts.isDown = true;
    const offline = await run(`validate ${FROM_FLUX} --offline`, noCluster);
    expect(offline.stdout).toMatch(/0 of 2 applications can run; 1 cannot run; 1 not checked;/);
  });

  test("validate counts a chart whose repository needs a Secret as not checked", async () => {
    const { run, commit, host } = await openRepository();
    const url = `http://${host}/private`;
    const sourceRef = { kind: "HelmRepository", name: "private" };
    await commit({
      "apps/private.yaml": yaml(
        fluxObject("HelmRepository", "shop/private", { url, secretRef: { name: "login" } }),
        fluxObject("HelmRelease", "shop/db", { chart: { spec: { chart: "db", sourceRef } } }),
      ),
    });
    const { stdout } = await run(`validate ${FROM_FLUX}`, { KUBECONFIG: "missing" });
    expect(stdout).toContain("1 of 3 applications can run; 1 cannot run; 1 not checked;");
  });

  test("validate continues despite encrypted files, and warns if no Kustomization names their decryption Secret", async () => {
    const { run, commit } = await openRepository();
    await commit({ "clusters/prod/login.yaml": SOPS_SECRET });
    const keyless = await run(`validate ${FROM_FLUX} --offline`);
    expect(keyless.stdout).toContain("0 of 2 applications can run; 1 cannot run; 1 not checked");
    expect(keyless.stderr).toMatch(/no object names the Secret .* clusters\/prod\/login.yaml/);
    expect((await run(`plan ${FROM_FLUX}`)).stdout).toContain("has no decryption key");

    const decryption = { provider: "sops", secretRef: { name: "age" } };
    const rootKustomization = kustomization("flux-system", { path: "./clusters/prod", decryption });
    await commit({ "clusters/prod/own.yaml": yaml(rootKustomization) });
    const init = await run(`init ${FROM_FLUX} --dry-run`);
    expect(init.stderr).not.toContain("no object names the Secret");
    expect(parse(init.stdout).stacks).toMatchObject([
      { decryption: { secretRef: { name: "age" } } },
    ]);
  });

  test('validate reports an unreadable root folder instead of counting "0 of 0" applications', async () => {
    const { run, commit } = await openRepository();
    await commit({ "clusters/prod/broken.yaml": "kind: [" });
    const { stdout } = await run(`validate ${FROM_FLUX} --offline`);
    expect(stdout).toMatch(/^no application can run: stack \S+ cannot be read\n$/);
  });

  test("plan accepts a missing Namespace only if an ancestor stack would create it", async () => {
    const { run, commit, namespace } = await openRepository();
    const [plannedNamespace, missingNamespace] = [`${namespace}-new`, `${namespace}-none`];
    await commit({
      "apps/new.yaml": yaml(
        { apiVersion: "v1", kind: "Namespace", metadata: { name: plannedNamespace } },
        kustomization("first", { path: "./plain", targetNamespace: plannedNamespace }),
        kustomization("second", { path: "./plain", targetNamespace: missingNamespace }),
      ),
      "plain/map.yaml": yaml(configMapManifest("plain", {})),
    });
    const { stdout } = await run(`plan ${FROM_FLUX}`);
    expect(stdout).toContain(` create ConfigMap/${plannedNamespace}/plain`);
    expect(stdout.match(/namespaces "\S+" not found/g)).toEqual([
      `namespaces "${missingNamespace}" not found`,
    ]);
  });

  test("plan shows the objects of a HelmRelease, and init writes a single stack for the repository", async () => {
    const { run, host, namespace } = await openRepository();
    const mark = await auditMark();
    const { stdout } = await run(`plan ${FROM_FLUX} --show-content`);
    expect(stdout).toMatch(/from-chart[^]*blue/);
    expect(stdout).not.toContain("not-a-crd");
    expect(await auditSince(mark, { namespace, isWrite: true })).toEqual([]);
    const init = await run(`init ${FROM_FLUX} --dry-run`);
    expect(parse(init.stdout).stacks).toMatchObject([
      {
        mode: "observe",
        source: { path: "clusters/prod", allowHosts: [host] },
        children: { from: ["flux"], aliases: [ORIGIN] },
      },
    ]);
  });

  test("plan requires --allow-host for a chart host that would be sent a Secret's credentials", async () => {
    const { run, host } = await openRepository({ secretRef: { name: "login" } });
    const { stdout } = await run(`plan ${FROM_FLUX}`);
    expect(stdout).toContain(`not allowed; expected --allow-host ${host}`);
    expect((await run(`plan ${FROM_FLUX} --allow-host ${host}`)).stdout).toMatch(/Secret.*login/);
  });
});

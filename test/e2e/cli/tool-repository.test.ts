import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse, stringify } from "yaml";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import { describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { configMapManifest } from "../../support/manifests/kube-manifests.ts";
import { startChartRepository } from "../../support/network/chart-repository.ts";
import { pathWith } from "../../support/real/programs.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";

const ORIGIN = "https://git.example/team/fleet";
const FROM_FLUX = "repository.git --path clusters/prod --from flux";

const CHART = {
  "chart/Chart.yaml": "{ apiVersion: v2, name: web, version: 0.0.0 }",
  "chart/templates/settings.yaml": stringify(
    configMapManifest("from-chart", { colour: "{{ .Values.colour }}" }),
  ),
};

function yaml(...objects) {
  return objects.map((each) => stringify(each)).join("---\n");
}

/** A local clone of a Flux repository, with a chart, a signed source and another cluster. */
async function openRepository(chartSource = {}) {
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
      fluxObject("HelmRepository", `${namespace}/charts`, { url: charts.url, ...chartSource }),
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
    return lockstep(commandLine.split(" "), { folder, env: { ...env, PATH: pathWith("helm") } });
  }
  return { run, namespace, host: new URL(charts.url).host, charts };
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
      "cannot run: Kustomization flux-system/future",
      "3 of 4 applications can run",
    ]);
    charts.isDown = true;
    const offline = await run(`validate ${FROM_FLUX} --offline`, noCluster);
    expect(offline.stdout).toMatch(/3 of 4 applications can run; 1 of them not rendered\n$/);
  });

  test("plan shows the objects of a HelmRelease, and init writes the one stack", async () => {
    const { run, host, namespace } = await openRepository();
    const mark = await auditMark();
    const { stdout } = await run(`plan ${FROM_FLUX} --show-content`);
    expect(stdout).toMatch(/from-chart[^]*blue/);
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

  test("plan does not allow by itself a host that would get a Secret", async () => {
    const { run, host } = await openRepository({ secretRef: { name: "login" } });
    expect((await run(`plan ${FROM_FLUX}`)).stdout).toMatch(/not allowed/);
    expect((await run(`plan ${FROM_FLUX} --allow-host ${host}`)).stdout).toMatch(/Secret.*login/);
  });
});

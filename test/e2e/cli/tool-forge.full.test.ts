import { expect, onTestFinished, test } from "vitest";
import { yamlOf } from "../../support/agent/tool-repository.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { openGiteaClone } from "../../support/forge/gitea-clone.ts";
import { openPreviewedStack } from "../../support/forge/preview-stack.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { startChartRepository } from "../../support/network/chart-repository.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { suiteSize } from "../../support/runner/soak.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";

const CHART_COUNT = suiteSize({ sample: 2, soak: 100 });
const TIMEOUT_MS = suiteSize({ sample: 120_000, soak: 600_000 });
const CHART_NAMES = Array.from({ length: CHART_COUNT }, (_, index) => `app${index}`);
const TEMPLATE = `apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Chart.Name }}
data:
  version: v{{ .Chart.Version }}
  colour: {{ .Values.colour }}
`;

function chartsOf(names: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    names.flatMap((name) => [
      [`${name}/Chart.yaml`, `{ apiVersion: v2, name: ${name}, version: 0.0.0 }`],
      [`${name}/templates/settings.yaml`, TEMPLATE],
    ]),
  );
}

describeReal("A Flux repository on Gitea, in observe mode", () => {
  const fixture = useGitea();

  test(
    `a bump of one chart among ${CHART_COUNT} gets one comment, and renders only that chart`,
    async () => {
      const charts = await startChartRepository();
      await charts.publish(chartsOf(CHART_NAMES), "1.0.0");
      await charts.publish(chartsOf(["app1"]), "1.1.0");
      const source = { allowHosts: [new URL(charts.url).host] };
      const settings = { mode: "observe", children: { from: ["flux"] } };
      const shop = await openPreviewedStack(fixture(), settings, source);
      onTestFinished(async () => shop.close());
      const { repository, workspace } = shop;
      const { namespace } = workspace;
      const { admin, url } = fixture().gitea;
      function release(name: string, version: string): string {
        const spec = {
          chart: name,
          version,
          sourceRef: { kind: "HelmRepository", name: "charts" },
        };
        const releaseSpec = { chart: { spec }, values: { colour: "red" } };
        return yamlOf(fluxObject("HelmRelease", `${namespace}/${name}`, releaseSpec));
      }
      const clone = await openGiteaClone(fixture(), repository);
      const ownRepositorySpec = { url: `${url}/${repository}.git`, ref: { branch: "main" } };
      const files = {
        "shop/all.yaml": yamlOf(
          fluxObject("GitRepository", "flux-system", ownRepositorySpec),
          fluxObject("HelmRepository", `${namespace}/charts`, { url: charts.url }),
          kustomization("apps"),
        ),
        "apps/kustomization.yaml": yamlOf({ resources: CHART_NAMES.map((name) => `${name}.yaml`) }),
        ...Object.fromEntries(
          CHART_NAMES.map((name) => [`apps/${name}.yaml`, release(name, "1.0.0")]),
        ),
      };
      await clone.push("main", files, await admin.tipOf(repository, "main"));
      const liveDataFlags = ["--from-literal=version=v1.0.0", "--from-literal=colour=red"];
      const create = ["-n", namespace, "create", "configmap", "app1", ...liveDataFlags];
      expect(await kubectl([...create, "--field-manager=helm-controller"])).toMatchObject({
        code: 0,
      });

      shop.start();
      await eventually(
        "every chart is rendered",
        async () => {
          const { stacks } = await (await fetch(`${workspace.pageUrl}/status.json`)).json();
          const archives = new Set(charts.requests.filter((path) => path.endsWith(".tgz")));
          return archives.size === CHART_COUNT && stacks.every(({ revision }) => revision !== "");
        },
        { timeoutMs: TIMEOUT_MS },
      );
      charts.requests.length = 0;
      const pull = await shop.openPullRequest("bump", {
        "apps/app1.yaml": release("app1", "1.1.0"),
      });
      const comment = await shop.previewOf(pull);

      expect(comment).toContain("-   v1.0.0\n+   v1.1.0");
      expect(await fixture().commentsOf(repository, pull.number)).toEqual([comment]);
      expect(charts.requests.filter((path) => !/^\/(?:index|app1-)/.test(path))).toEqual([]);
      // Two renders: the Kustomization and the one changed HelmRelease.
      expect(shop.countRenders()).toBe(2);
    },
    TIMEOUT_MS,
  );
});

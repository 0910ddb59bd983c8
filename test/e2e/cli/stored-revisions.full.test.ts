import { createHash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { openInstalledAgent } from "../../support/cli/installed-agent.ts";
import { describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { git } from "../../support/git/git-repository.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { startChartRepository } from "../../support/network/chart-repository.ts";
import { startFaultProxy } from "../../support/network/fault-proxy.ts";
import { programPath } from "../../support/real/programs.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";
import { chart, configMap } from "../../support/stack/render-stack.ts";

const CHART = {
  ...chart("chart", "db"),
  "chart/templates/map.yaml": configMap("db", "v{{ .Chart.Version }}"),
  "chart/templates/secret.yaml": `{{- $old := lookup "v1" "Secret" .Release.Namespace "db" }}
apiVersion: v1
kind: Secret
metadata: { name: db }
data:
  password: {{ dig "data" "password" (randAlphaNum 24 | b64enc) $old }}
`,
};

/** The parent `shop`, with the published chart `db` and the plain child `web`. */
async function openFamily() {
  const charts = await startChartRepository();
  for (const version of ["1.0.0", "1.1.0", "2.0.0"]) await charts.publish(CHART, version);
  const agent = await openInstalledAgent({
    source: { path: "cluster", allowHosts: [new URL(charts.url).host] },
    stack: { children: { from: ["lockstep"] } },
  });
  onTestFinished(async () => agent.close());
  const { folder, namespace } = agent.workspace;
  const log = join(folder, "helm.log");
  await mkdir(join(folder, "bin"));
  const script = `#!/bin/sh\necho "$1" >> ${log}\nexec ${programPath("helm")} "$@"\n`;
  await writeFile(join(folder, "bin/helm"), script, { mode: 0o755 });
  agent.env.PATH = `${join(folder, "bin")}:${agent.env.PATH}`;
  async function valueOf(name: string) {
    return agent.kubectl("get", "configmap", name, "-o", "jsonpath={.data.value}");
  }
  async function expectValues(db: string, web: string) {
    await agent.until(
      `the values are ${db} and ${web}`,
      async () => (await valueOf("db")) === db && (await valueOf("web")) === web,
    );
  }
  return {
    ...agent,
    charts,
    expectValues,
    async expectSuccess(commandLine: string) {
      const { code, stderr, stdout } = await agent.run(commandLine);
      const output = [commandLine, stdout, stderr, agent.output().slice(-4000)].join("\n");
      expect({ code, output: code === 0 ? "" : output }).toEqual({ code: 0, output: "" });
    },
    dbAt(version: string) {
      const helm = { chart: { repository: charts.url, name: "db", version } };
      return { "cluster/db.yaml": stackDocument("db", { namespace, helm }) };
    },
    webAt: (path: string, value: string) => ({
      "cluster/web.yaml": stackDocument("web", { namespace, source: { path } }),
      [`${path}/web.yaml`]: configMap("web", value),
    }),
    password: async () => agent.kubectl("get", "secret", "db", "-o", "jsonpath={.data.password}"),
    async takeHelmRuns() {
      const text = await readFile(log, "utf8");
      await writeFile(log, "");
      return text;
    },
    /** Edits one object and deletes the other, and waits until both are back. */
    async expectDriftReverted(db: string, web: string) {
      await agent.kubectl("patch", "configmap", "db", "-p", '{"data":{"value":"edited"}}');
      await agent.kubectl("delete", "configmap", "web");
      await expectValues(db, web);
    },
  };
}

/** Enough data that does not compress for a revision of several Secrets. */
function filesAt(value: string) {
  const files = Array.from({ length: 6 }, (_, index) => {
    const hash = createHash("shake256", { outputLength: 20_000 }).update(`${value} ${index}`);
    return [`${index}.yaml`, configMap(`c${index}`, `${value}-${hash.digest("hex")}`)];
  });
  return Object.fromEntries(files);
}

describeReal(
  "stored revisions under the generated roles, with an empty work directory at each start",
  () => {
    test("drift is reverted without Git or the chart, and a rollback needs neither its commit, chart nor folder", {
      timeout: 360_000,
    }, async () => {
      const agent = await openFamily();
      const { workspace, charts } = agent;
      const first = await workspace.commit({
        ...agent.dbAt("1.0.0"),
        ...agent.webAt("old", "good"),
      });
      await agent.install();
      await agent.restart();
      await agent.waitUntilInSync(first);
      await agent.waitUntilInSync(await workspace.commit(agent.dbAt("1.1.0")));
      expect(agent.output()).not.toMatch(/forbidden|not stored/);

      // An unchanged restart.
      await agent.stop();
      await agent.takeHelmRuns();
      charts.isDown = true;
      const unrelated = await workspace.commit({ "README.md": "Not a manifest.\n" });
      await agent.restart();
      await agent.waitUntilInSync(unrelated);
      await agent.expectDriftReverted("v1.1.0", "good");
      expect(await agent.takeHelmRuns()).toBe("");

      // Without Git. A password that a person rotates stays, although the chart cannot be rendered.
      agent.setGitDown(true);
      await agent.restart();
      const password = btoa("rotated-by-hand");
      await agent.kubectl("patch", "secret", "db", "-p", JSON.stringify({ data: { password } }));
      await agent.expectDriftReverted("v1.1.0", "good");
      await agent.until("the parent lists its children", async () => {
        const status = await agent.statusOf();
        return (
          status?.inSync === false && status.children?.total === 2 && status.children.inSync === 0
        );
      });
      expect(await agent.password()).toBe(password);

      // A force-push that moves a folder and raises the chart.
      agent.setGitDown(false);
      charts.isDown = false;
      const bad = await workspace.commit(
        { ...agent.dbAt("2.0.0"), ...agent.webAt("new", "bad") },
        "none",
      );
      await agent.waitUntilInSync(bad);
      await agent.expectValues("v2.0.0", "bad");
      await git(workspace.repository, ["gc", "--quiet", "--prune=now"]);
      charts.isDown = true;
      await agent.restart();
      await agent.expectSuccess("rollback web --timeout 30s");
      await agent.expectValues("v2.0.0", "good");
      await agent.expectSuccess("resume web");
      await agent.expectValues("v2.0.0", "bad");
      await agent.expectSuccess("rollback shop --timeout 30s");
      await agent.expectValues("v1.1.0", "good");
      await agent.restart();
      await agent.expectDriftReverted("v1.1.0", "good");
      expect(await agent.password()).toBe(password);
    });

    test.runIf(IS_SOAK)(
      "a kill before any write of a revision leaves the old or the new one enforced",
      { timeout: 600_000 },
      async () => {
        const agent = await openInstalledAgent({});
        onTestFinished(async () => agent.close());
        const { workspace } = agent;
        async function readValues() {
          const path = "jsonpath={.items[*].data.value}";
          const text = await agent.kubectl(
            "get",
            "configmap",
            "-l",
            "lockstep.dev/stack",
            "-o",
            path,
          );
          return text.split(" ").map((each) => each.split("-")[0]);
        }
        const first = await workspace.commit(filesAt("v0"));
        const token = await agent.install();
        const proxy = await startFaultProxy({ ...realCluster(), token }, workspace.folder);
        onTestFinished(() => proxy.close());
        await writeKubeconfig(agent.kubeconfig, proxy.address);
        await agent.restart();
        await agent.waitUntilInSync(first);

        let lastWrite = "";
        let round = 0;
        while (!lastWrite.includes(`/${workspace.namespace}/`)) {
          round += 1;
          let allowedWrites = round - 1;
          lastWrite = "";
          proxy.choose = ({ method, url = "" }) => {
            if (method === "GET" || /leases|events|reviews|dryRun/.test(url)) return undefined;
            allowedWrites -= 1;
            if (allowedWrites >= 0) return undefined;
            lastWrite ||= url;
            return "hang";
          };
          const commit = await workspace.commit(filesAt(`v${round}`));
          await agent.until("a write is withheld", async () => lastWrite !== "");
          await agent.stop("SIGKILL");
          proxy.choose = () => undefined;
          await kubectl(["-n", workspace.agentNamespace, "delete", "leases", "--all"]);
          agent.setGitDown(true);
          await agent.kubectl("delete", "configmap", "c0");
          await agent.restart();
          await agent.until("one whole revision runs", async () => {
            const values = await readValues();
            return values.length === 6 && new Set(values).size === 1;
          });
          expect([`v${round - 1}`, `v${round}`]).toContain((await readValues())[0]);
          agent.setGitDown(false);
          await agent.waitUntilInSync(commit);
        }
        // The last round reached the first managed object, after the parts, the index and the state.
        expect(round).toBeGreaterThan(3);
      },
    );
  },
);

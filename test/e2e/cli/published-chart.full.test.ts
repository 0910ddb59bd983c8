import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { git } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { startChartRepository } from "../../support/network/chart-repository.ts";
import { pathWith } from "../../support/real/programs.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";
import { chart, configMap } from "../../support/stack/render-stack.ts";

const CHART = {
  ...chart("chart", "words"),
  "chart/templates/version.yaml": configMap("version", "v{{ .Chart.Version }}"),
};

async function openPublishedStack() {
  const [workspace, charts] = await Promise.all([openWorkspace(), startChartRepository()]);
  onTestFinished(async () => workspace.close());
  await charts.publish(CHART, "1.0.0");
  const server = await startGitServer({ root: workspace.folder, user: "bot", token: "t0ken" });
  onTestFinished(async () => server.close());
  const { url, caFile } = server;
  await workspace.configure({
    source: {
      url: `${url}/repository.git`,
      caFile,
      username: "bot",
      tokenEnv: "TOKEN",
      path: "app",
    },
    stack: {
      schedule: "* * * * * *",
      helm: {
        chart: { repository: charts.url, name: "words", version: "1.x" },
        valuesFiles: ["values.yaml"],
      },
    },
  });
  await workspace.commit({
    "app/values.yaml": "kind: DaemonSet\n",
    "app/a.yaml": configMap("plain"),
  });
  const options = { folder: workspace.folder, env: { PATH: pathWith("helm"), TOKEN: "t0ken" } };
  function target(name: string) {
    return { apiVersion: "v1", kind: "ConfigMap", namespace: workspace.namespace, name };
  }
  return {
    workspace,
    charts,
    options,
    run: async (...args: string[]) => lockstep(args, options),
    read: async (name: string) => textAt(await admin().find(target(name)), "data", "value"),
    edit: async (value: string) =>
      admin().patch(target("shop-words"), { merge: { data: { value } } }),
  };
}

describeReal("a chart from a Helm repository, with a version range", () => {
  test("follows the range, lets drift be adopted, and keeps the current version while the chart repository fails", {
    timeout: 180_000,
  }, async () => {
    const { workspace, charts, options, run, read, edit } = await openPublishedStack();
    expect(await run("sync")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`chart: words 1.0.0 from ${charts.url}, following 1.x`),
    });
    expect(await read("plain")).toBe("x");

    await edit("edited");
    await git(workspace.folder, ["clone", "-q", workspace.repository, "checkout"]);
    expect(await run("adopt", "--folder", "checkout")).toMatchObject({ code: 0 });
    expect(await readFile(join(workspace.folder, "checkout/app/values.yaml"), "utf8")).toBe(
      "kind: DaemonSet\ngreeting: edited\n",
    );

    charts.isDown = true;
    await charts.publish(CHART, "2.0.0");
    expect(await run("sync")).toMatchObject({
      code: 3,
      stdout: expect.stringContaining("HTTP 503"),
    });
    expect([await read("shop-words"), await read("version")]).toEqual(["hello", "v1.0.0"]);

    charts.isDown = false;
    charts.hangs = /\.tgz$/;
    const agent = startLockstep(["run"], options);
    await eventually("the agent is in sync", () => agent.output().includes("in sync"));
    await charts.publish(CHART, "1.1.0");
    async function readPage() {
      return fetch(`${workspace.pageUrl}/stacks/shop`).then(
        async (response) => response.text(),
        () => "",
      );
    }
    await eventually("the page shows that 1.1.0 is not active", async () =>
      (await readPage()).includes("1.1.0 is not active"),
    );
    await edit("edited");
    await eventually("the edit is reverted", async () => (await read("shop-words")) === "hello");
    expect(await read("version")).toBe("v1.0.0");
  });

  test.runIf(IS_SOAK)("works with every command", { timeout: 180_000 }, async () => {
    const { charts, options, run, read } = await openPublishedStack();
    for (const command of ["validate", "graph", "install", "check", "sync"]) {
      const { code, stdout, stderr } = await run(command);
      expect(code, `${command}: ${stdout}${stderr}`).toBe(0);
    }
    await charts.publish(CHART, "1.1.0");
    expect(JSON.parse((await run("plan", "--output", "json")).stdout)).toMatchObject({
      stacks: [{ chart: { version: "1.1.0" }, drift: [] }],
    });
    expect(await run("sync")).toMatchObject({ code: 0 });
    expect(await read("version")).toBe("v1.1.0");
    const agent = startLockstep(["run"], options);
    await eventually("the agent is in sync", () => agent.output().includes("in sync"));
    await charts.publish(CHART, "1.2.0");
    await eventually("the chart is upgraded", async () => (await read("version")) === "v1.2.0");
  });
});

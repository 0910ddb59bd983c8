import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import {
  type EnvironmentsAgent,
  hostOnGitea,
  hostOnMock,
  openEnvironments,
} from "../../support/cli/environments-agent.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { runKubectl } from "../../support/kubectl/user-command.ts";
import { serve } from "../../support/network/chart-servers.ts";
import { pathWith } from "../../support/real/programs.ts";
import { fluxObject } from "../../support/stack/flux-objects.ts";
import { folderWith } from "../../support/stack/render-stack.ts";

const APPS = ["plain", "overlay", "chart", "flux"];
const ON_FAILURE = { rollback: true, pullRequest: true, after: "1s" };

function deployment(name: string, tag: string, annotations = "{}"): string {
  return `apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name} }
spec:
  replicas: 1
  selector: { matchLabels: { app: ${name} } }
  template:
    metadata:
      labels: { app: ${name} }
      annotations: ${annotations}
    spec:
      containers:
        - name: main
          image: shop/${name}:${tag}
`;
}

/** The tag `never` works only in staging. */
const FAILS_LIVE = `{ {{ if .Values.live }}test.lockstep.dev/ready: "{{ .Values.tag }}"{{ end }} }`;

/** A chart repository with the chart `flux` at each version, which is also that of its image. */
async function serveCharts(versions: readonly string[]): Promise<string> {
  const template = deployment("flux", "{{ .Chart.Version }}");
  const folder = await folderWith({
    "Chart.yaml": "{ apiVersion: v2, name: flux, version: 0.0.0 }",
    "templates/a.yaml": template,
  });
  const archives = await folderWith({});
  const env = { PATH: pathWith("helm"), HOME: archives };
  for (const version of versions) {
    await promisify(execFile)("helm", ["package", folder, "--version", version, "-d", archives], {
      env,
    });
  }
  await promisify(execFile)("helm", ["repo", "index", archives], { env });
  const { host } = await serve(({ url = "" }, response) => {
    void readFile(join(archives, url)).then((bytes) => response.end(bytes));
  });
  return host;
}

/** The file that has an application's version in an environment. */
function release(agent: EnvironmentsAgent, app: string, environment: string, tag: string) {
  const folder = `apps/${app}/${environment}`;
  if (app === "plain") return { [`${folder}/a.yaml`]: deployment(app, tag) };
  if (app === "chart") {
    return {
      [`charts/app/${environment}.yaml`]: `live: ${environment === "production"}\ntag: ${tag}\n`,
    };
  }
  if (app === "overlay") {
    return {
      [`${folder}/kustomization.yaml`]: `resources: [../base]\nimages:\n  - name: shop/overlay\n    newTag: ${tag}\n`,
    };
  }
  const chart = {
    spec: { chart: "flux", version: tag, sourceRef: { kind: "HelmRepository", name: "charts" } },
  };
  const object = fluxObject("HelmRelease", `flux-${environment}`, { chart });
  return {
    [`${folder}/release.yaml`]: stringify(inNamespace(object, agent.nameOf(app, environment))),
  };
}

function inNamespace(object, namespace: string) {
  return { ...object, metadata: { ...object.metadata, namespace } };
}

function listFirstFiles(agent: EnvironmentsAgent, chartHost: string) {
  const files = {
    "apps/overlay/base/kustomization.yaml": "resources: [a.yaml]\n",
    "apps/overlay/base/a.yaml": deployment("overlay", "0.0.0"),
    "charts/app/Chart.yaml": "{ apiVersion: v2, name: app, version: 1.0.0 }",
    "charts/app/templates/a.yaml": deployment("chart", "{{ .Values.tag }}", FAILS_LIVE),
  };
  for (const environment of ["staging", "production"]) {
    function declare(app: string, spec: object): void {
      const name = agent.nameOf(app, environment);
      const document = { apiVersion: "lockstep.dev/v1", kind: "Stack", metadata: { name } };
      files[`clusters/${environment}/${app}.yaml`] = stringify({
        ...document,
        spec: { namespace: name, createNamespace: true, ...spec },
      });
    }
    const promote =
      environment === "staging" && agent.promotesVersions
        ? { promote: { to: agent.nameOf("chart", "production") } }
        : {};
    declare("chart", {
      source: { path: "charts/app" },
      helm: { valuesFiles: [`${environment}.yaml`] },
      ...promote,
    });
    declare("flux", { source: { path: `apps/flux/${environment}` }, children: { from: ["flux"] } });
    const repository = fluxObject("HelmRepository", "charts", { url: `http://${chartHost}` });
    files[`apps/flux/${environment}/repository.yaml`] = stringify(
      inNamespace(repository, agent.nameOf("flux", environment)),
    );
    for (const app of APPS) Object.assign(files, release(agent, app, environment, "1.0.0"));
  }
  return files;
}

async function mergeDrift(agent: EnvironmentsAgent, method = "merge"): Promise<void> {
  const namespace = agent.nameOf("plain", "production");
  await runKubectl(["-n", namespace, "scale", "deploy/plain", "--replicas=3"]);
  const drift = await agent.untilOpen(/^Adopt/);
  expect(drift.base).toBe("main");
  await agent.merge(drift.number, method);
  await agent.until("production has three replicas from Git", async () => {
    const status = (await agent.listStatuses()).find(({ name }) => name === namespace);
    const replicas = await runKubectl([
      "-n",
      namespace,
      "get",
      "deploy/plain",
      "-o",
      "jsonpath={.spec.replicas}",
    ]);
    return status.inSync && replicas === "3";
  });
}

describeReal("A month of releases through Gitea, with the generated roles", () => {
  const gitea = useGitea();

  async function start(layout: "folders" | "branches") {
    const agent = await openEnvironments(await hostOnGitea(gitea()));
    const host = await serveCharts(["1.0.0", "1.1.0"]);
    const files = listFirstFiles({ ...agent, promotesVersions: layout === "folders" }, host);
    await agent.push(files);
    const source = { allowHosts: [host] };
    const promote =
      layout === "folders" ? { to: "/apps/{name}/production" } : { branch: "production" };
    return { agent, promote, source };
  }

  test("folders on one branch: each application moves by itself", async () => {
    const { agent, promote, source } = await start("folders");
    await agent.install(
      { source, promote: { ...promote, after: "2s" } },
      { source, onFailure: ON_FAILURE },
    );
    for (const app of APPS) await agent.untilRuns(app, "production", "1.0.0");

    await agent.push(
      Object.assign(
        {},
        ...APPS.map((app) => release(agent, app, "staging", app === "plain" ? "crash-1" : "1.1.0")),
      ),
    );
    for (const [app, method] of [
      ["overlay", "merge"],
      ["chart", "squash"],
      ["flux", "rebase"],
    ]) {
      const pull = await agent.untilOpen(new RegExp(`^Promote ${app}`));
      await agent.merge(pull.number, method);
      await agent.untilRuns(app, "production", "1.1.0");
    }
    const plain = agent.nameOf("plain", "staging");
    const refused = await agent.run("promote", plain, "--after", "0s");
    expect(refused).toMatchObject({ code: 1, stdout: expect.stringContaining("not promoted") });

    await agent.restart();
    await mergeDrift(agent);
    await agent.push(release(agent, "plain", "staging", "1.2.0"));
    const fix = await agent.untilOpen(/^Promote plain.*1\.2\.0/);
    const { stdout } = await agent.run("promote", plain, "--dry-run");
    expect(stdout).toMatch(/^- +image: shop\/plain:1\.0\.0\n\+ +image: shop\/plain:1\.2\.0$/m);
    expect((await agent.run("promote", plain)).stdout).toContain(`/pulls/${fix.number}`);
    await agent.merge(fix.number, "merge");

    await agent.push(release(agent, "chart", "staging", "never"));
    await agent.merge((await agent.untilOpen(/^Promote chart.*never/)).number, "squash");
    await agent.merge((await agent.untilOpen(/^Revert/)).number, "squash");
    await agent.untilRuns("chart", "production", "1.1.0");
    await agent.push(release(agent, "chart", "staging", "1.4.0"));
    await agent.merge((await agent.untilOpen(/^Promote chart.*1\.1\.0 → 1\.4\.0/)).number, "merge");
    await agent.untilRuns("chart", "production", "1.4.0");

    expect(await agent.listTags("plain", "production")).toEqual(["1.0.0", "1.2.0"]);
    const titles = (await agent.listPulls()).map(({ title }) => title);
    expect(titles.filter((each) => each.includes("never"))).toHaveLength(1);
  }, 400_000);

  test("a promoted branch: production's pull requests go to main, so no release is blocked", async () => {
    const { agent, promote, source } = await start("branches");
    await agent.createBranch("production");
    await agent.install(
      { source, promote: { ...promote, after: "1s", pullRequest: true } },
      { source: { ...source, branch: "production" }, onFailure: ON_FAILURE },
    );
    async function promoteCommit(body: RegExp) {
      const pull = await agent.until(`a promotion says ${body}`, async () =>
        (await agent.listPulls()).find(
          (it) => it.state === "open" && it.base === "production" && body.test(it.body),
        ),
      );
      await agent.merge(pull.number, "merge");
      return pull;
    }
    for (const app of APPS) await agent.untilRuns(app, "production", "1.0.0");

    await agent.push(
      Object.assign({}, ...APPS.map((app) => release(agent, app, "staging", "1.1.0"))),
    );
    await promoteCommit(/no stack that follows it[^]*Tested before[^]*1\.0\.0 → 1\.1\.0/);
    for (const app of APPS) {
      const names = (await agent.listStatuses()).map(({ name }) => name);
      // The child of a HelmRelease has its namespace in its name.
      const [from, to] = ["staging", "production"].map((environment) =>
        names.findLast((name) => name.startsWith(agent.nameOf(app, environment))),
      );
      const result = await agent.run("promote", from, "--to", to, "--after", "1s");
      expect(result).toMatchObject({ stderr: "", stdout: expect.stringContaining("into main") });
      await agent.merge(
        (await agent.untilOpen(new RegExp(`^Promote ${from} to`))).number,
        "squash",
      );
    }
    await promoteCommit(
      /What changes on production[^]*chart flux: 1\.0\.0 → 1\.1\.0[^]*Not tested/,
    );
    for (const app of APPS) await agent.untilRuns(app, "production", "1.1.0");

    await agent.restart();
    await runKubectl([
      "-n",
      agent.nameOf("plain", "production"),
      "scale",
      "deploy/plain",
      "--replicas=3",
    ]);
    const drift = await agent.untilOpen(/^Adopt/);
    expect(drift.base).toBe("main");
    await agent.merge(drift.number, "squash");
    await promoteCommit(/apps\/plain\/production\/a\.yaml/);

    await agent.push(release(agent, "chart", "production", "never"));
    await promoteCommit(/1\.1\.0 → never/);
    const revert = await agent.untilOpen(/^Revert/);
    expect(revert.base).toBe("main");
    await agent.merge(revert.number, "merge");
    await promoteCommit(/never → 1\.1\.0/);

    await agent.push(release(agent, "overlay", "staging", "crash-1"));
    await agent.untilRuns("overlay", "staging", "crash-1");
    await agent.push({
      ...release(agent, "overlay", "staging", "1.2.0"),
      ...release(agent, "chart", "production", "1.4.0"),
    });
    await promoteCommit(/1\.1\.0 → 1\.4\.0/);
    await agent.untilRuns("chart", "production", "1.4.0");
    expect(await agent.listTags("overlay", "production")).toEqual(["1.0.0", "1.1.0"]);
  }, 400_000);
});

describeReal("Promotion on the mocks of GitHub and GitLab", () => {
  test.each(["github", "gitlab"] as const)(
    "%s: a merge, a squash and a rebase each let the next release through",
    async (name) => {
      const agent = await openEnvironments(await hostOnMock(name));
      await agent.push({
        "clusters/staging/README.md": "",
        "clusters/production/README.md": "",
        ...release(agent, "plain", "staging", "1.0.0"),
        ...release(agent, "plain", "production", "1.0.0"),
      });
      await agent.install({ promote: { to: "/apps/{name}/production", after: "0s" } }, {});
      for (const [index, method] of ["merge", "squash", "rebase"].entries()) {
        const tag = `1.${index + 1}.0`;
        await agent.push(release(agent, "plain", "staging", tag));
        await agent.merge((await agent.untilOpen(new RegExp(`→ ${tag}$`))).number, method);
        await agent.untilRuns("plain", "production", tag);
      }
      expect((await agent.listPulls()).map(({ state }) => state)).toEqual([
        "merged",
        "merged",
        "merged",
      ]);
    },
  );
});

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { stringify } from "yaml";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { settings } from "../../support/cli/children-workspace.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { git } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { service } from "../../support/manifests/kube-manifests.ts";
import { pathWith } from "../../support/real/programs.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";

const TOKEN = "git-t0ken-of-the-test";

describeReal("child stacks", () => {
  test("the roles that install generates let children sync, including those on the branch given with --ref", async () => {
    const workspace = await openWorkspace();
    const { folder, namespace, agentNamespace } = workspace;
    const server = await startGitServer({ root: folder, token: TOKEN });
    onTestFinished(async () => {
      await server.close();
      await workspace.close();
    });
    const url = `${server.url}/repository.git`;
    const allow = { serviceAccounts: ["team-*/deployer"] };
    await workspace.configure({
      source: { url, path: "prod", tokenEnv: "GIT_TOKEN" },
      stack: { children: { folders: ["/apps/*"], from: ["lockstep"], allow } },
    });
    const env = {
      GIT_TOKEN: TOKEN,
      NODE_EXTRA_CA_CERTS: server.caFile,
      PATH: pathWith("kustomize"),
    };
    async function run(commandLine: string) {
      return lockstep(commandLine.split(" "), { folder, env });
    }
    const [appNamespace, webNamespace] = [`${namespace}-app`, `${namespace}-moved`];
    const base = await workspace.commit({
      "prod/settings.yaml": settings("prod"),
      [`apps/${appNamespace}/settings.yaml`]: settings("app"),
    });
    const topic = await workspace.commit({
      "prod/web.yaml": stackDocument("web", {
        source: { path: "web" },
        namespace: webNamespace,
        createNamespace: true,
        kustomize: { namespace: webNamespace },
      }),
      "web/service.yaml": stringify(service("web", {}, { namespace: "elsewhere" })),
    });
    await git(workspace.repository, ["update-ref", "refs/heads/topic", topic]);
    await workspace.commit({ [`apps/${appNamespace}/broken.yaml`]: "kind: [" });
    expect((await run("install --image registry.example/lockstep:1")).stderr).toMatch(
      /do not cover stack \S+-app, .*broken\.yaml/,
    );
    await workspace.reset(base);

    const install = await run("install --image registry.example/lockstep:1 --ref topic");
    expect(install).toMatchObject({ code: 0 });
    expect(install.stdout).not.toContain("elsewhere");
    expect(await kubectl(["apply", "-f", "-"], { input: install.stdout })).toMatchObject({
      code: 0,
    });
    const token = await kubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
    const kubeconfig = join(folder, "agent.kubeconfig");
    await writeKubeconfig(kubeconfig, { ...realCluster(), token: token.stdout.trim() });
    const account = `--as=system:serviceaccount:${agentNamespace}:lockstep`;
    const canImpersonateAnswers = ["deployer", "admin"].map(async (name) => {
      const request = ["impersonate", `serviceaccounts/${name}`, "-n", "team-a"];
      return (await kubectl(["auth", "can-i", ...request, account])).stdout;
    });
    expect(await Promise.all(canImpersonateAnswers)).toEqual(["yes\n", "no\n"]);
    expect(await run("check --ref topic")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("manifests (web): rendered 2 objects at topic"),
    });

    await workspace.reset(topic);
    const sync = await run(`sync --timeout 30s --kubeconfig ${kubeconfig}`);
    expect(sync.stdout + sync.stderr).not.toMatch(/forbidden|error/i);
    expect(sync).toMatchObject({ code: 0, stdout: expect.stringContaining("2 of 2 in sync") });
    expect(await kubectl(["-n", webNamespace, "get", "service", "web"])).toMatchObject({ code: 0 });

    const init = await run(
      `init ${url} --token-env GIT_TOKEN --path prod --children /apps/* --config new.yaml --kubeconfig ${kubeconfig}`,
    );
    expect(init.stdout).toContain("lockstep install --config new.yaml, and again");
    expect(await readFile(join(folder, "new.yaml"), "utf8")).toMatch(
      /folders:.*\s+- \/apps\/\*\s+from:.*\s+- lockstep\n/,
    );
  }, 90_000);
});

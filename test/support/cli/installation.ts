import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { realCluster } from "../cluster/real-cluster.ts";
import { git } from "../git/git-repository.ts";
import { startGitServer } from "../git/git-server.ts";
import { kubectl } from "../kubectl/kubectl.ts";
import { pathWith } from "../real/programs.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { lockstep } from "./run-lockstep.ts";
import { openWorkspace } from "./workspace.ts";

export const TOKEN = "git-t0ken-of-the-test";

/** A repository on a server, and commands that run as the administrator or as the installed agent. */
export async function openInstallation() {
  const workspace = await openWorkspace();
  const { folder, agentNamespace } = workspace;
  const server = await startGitServer({ root: folder, token: TOKEN });
  onTestFinished(async () => {
    await server.close();
    await workspace.close();
  });
  const source = { url: `${server.url}/repository.git`, tokenEnv: "GIT_TOKEN" };
  await workspace.configure({ source });
  const env = { GIT_TOKEN: TOKEN, NODE_EXTRA_CA_CERTS: server.caFile, PATH: pathWith("kustomize") };
  const account = `system:serviceaccount:${agentNamespace}:lockstep`;
  const agentKubeconfig = join(folder, "agent.kubeconfig");
  async function run(commandLine: string) {
    return lockstep(commandLine.split(" "), { folder, env });
  }
  return {
    workspace,
    source,
    env,
    account,
    agentKubeconfig,
    run,
    runAsAgent: async (commandLine: string) =>
      run(`${commandLine} --kubeconfig ${agentKubeconfig}`),
    install: async (flags = "") => {
      const result = await run(`install --image registry.example/lockstep:1 ${flags}`.trim());
      expect(result).toMatchObject({ code: 0 });
      expect(await kubectl(["apply", "-f", "-"], { input: result.stdout })).toMatchObject({
        code: 0,
      });
      const { stdout } = await kubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
      await writeKubeconfig(agentKubeconfig, { ...realCluster(), token: stdout.trim() });
      return result;
    },
    isAgentAllowed: async (request: string) => {
      const { stdout } = await kubectl(["auth", "can-i", ...request.split(" "), "--as", account]);
      return stdout === "yes\n";
    },
    /** Commits to a new branch on top of `base`, and resets main to `base`. */
    propose: async (branch: string, files, base: string) => {
      const commit = await workspace.commit(files, base);
      await git(workspace.repository, ["update-ref", `refs/heads/${branch}`, commit]);
      await workspace.reset(base);
      return commit;
    },
  };
}

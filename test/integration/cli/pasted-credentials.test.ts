import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { readAddress } from "../../support/cluster/read-address.ts";
import { requestCluster } from "../../support/embedded/raw-request.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { startReceiver } from "../../support/network/webhook-receiver.ts";
import { freePorts } from "../../support/real/free-ports.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { fetchStackPages } from "../../support/web/stack-pages.ts";

const GIT_TOKEN = "5f1c9ae7b24d08c3f6a1e9b7d2c4f8a0b3e6d9aa";
const PASSWORD = "Zq8!vN3#rT6m";
const AGE_KEY = `AGE-SECRET-KEY-1${"QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L".repeat(2).slice(0, 58)}`;
const [OLD_SECRET, NEW_SECRET] = ["old-7d2c4f8a0b3e6d9", "new-b24d08c3f6a1e9b"];

test("the agent's credentials are in no output after they are pasted into a ConfigMap", async () => {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-pasted-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  const repository = await makeRepository(join(folder, "shop.git"));
  await commitFiles(repository, { files: { "a.yaml": configMapText("a", "1") } });
  const server = await startGitServer({ root: folder, user: "bot", token: GIT_TOKEN });
  onTestFinished(async () => server.close());
  const receiver = await startReceiver();
  const [page, probes, hooks] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const url = `${server.url}/shop.git`;
  const stack = {
    name: "shop",
    namespace: "default",
    source: { url, caFile: server.caFile, username: "bot", tokenFile: "token" },
    decryption: { ageKeyFile: "age.key", secretRef: { namespace: "default", name: "login" } },
    notifications: [{ type: "slack", urlEnv: "SLACK_URL" }],
  };
  async function configure(mode: string): Promise<void> {
    const config = {
      cluster: { name: "demo", connect: "embedded" },
      agent: { page, probes, hooks: { listen: hooks, secretFile: "hook" } },
      stacks: [{ ...stack, mode }],
    };
    await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
  }
  await writeFile(join(folder, "token"), `${GIT_TOKEN}\n`);
  await writeFile(join(folder, "age.key"), `# public key: age1public\n${AGE_KEY}\n`);
  await writeFile(join(folder, "hook"), OLD_SECRET);
  await configure("enforce");
  const options = { folder, env: { SLACK_URL: receiver.url } };
  expect(await lockstep(["sync"], options)).toMatchObject({ code: 0 });

  await configure("observe");
  const agent = startLockstep(["run"], options);
  await eventually("the stack is in sync", () => agent.output().includes("in sync"));
  await writeFile(join(folder, "hook"), NEW_SECRET);
  const address = await readAddress(join(folder, ".lockstep/kubeconfig"));
  async function send(method: string, path: string, body?: object): Promise<string> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const request = { method, path: `/api/v1/${path}`, headers: { "content-type": type } };
    const response = await requestCluster(address, { ...request, body: JSON.stringify(body) });
    expect(response.status).toBeLessThan(300);
    return response.body;
  }
  const login = { metadata: { name: "login" }, stringData: { password: PASSWORD } };
  await send("POST", "namespaces/default/secrets", { apiVersion: "v1", kind: "Secret", ...login });
  const lasting = [GIT_TOKEN, PASSWORD, btoa(AGE_KEY), receiver.url, address.token, NEW_SECRET];
  const data = Object.fromEntries(lasting.map((value, index) => [`k${index}`, `see ${value}.`]));
  await send("PATCH", "namespaces/default/configmaps/a", {
    data: { ...data, x: "verbose", rotated: OLD_SECRET },
  });

  async function readAgentOutputs(): Promise<readonly string[]> {
    return Promise.all([
      fetch(`http://${page}/status.json`).then(async (response) => response.text()),
      fetchStackPages(`http://${page}`, "shop"),
      send("GET", "namespaces/lockstep-system/configmaps"),
      git(repository, ["log", "--patch", "--all"]),
      lockstep(["status", "--output", "json"], options).then(({ stdout }) => stdout),
    ]);
  }
  await eventually("the edit is reported everywhere", async () =>
    (await readAgentOutputs()).every((text) => text.includes("verbose")),
  );
  const agentOutput = [...(await readAgentOutputs()), agent.output()].join("\n");
  expect([...lasting, OLD_SECRET].filter((each) => agentOutput.includes(each))).toEqual([]);
  // A new process cannot know a credential that was rotated before it started.
  const { stdout } = await lockstep(["drift", "--output", "json"], options);
  expect(stdout).toContain("verbose");
  expect(lasting.filter((each) => stdout.includes(each))).toEqual([]);
  agent.signal("SIGTERM");
  await agent.exited;
});

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import {
  isJsonList,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { admin, realCluster } from "../cluster/real-cluster.ts";
import type { GiteaFixture } from "../forge/forge-fixture.ts";
import { runKubectl } from "../kubectl/user-command.ts";
import { addressIn } from "../manifests/kube-manifests.ts";
import { pathWith } from "../real/programs.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import { lockstep, type RunningLockstep, spawnLockstep } from "./run-lockstep.ts";
import { openWorkspace } from "./workspace.ts";

export const ADOPT_BRANCH = "lockstep/test/shop-adopt";
const REPORT_BRANCH = "lockstep/test/shop";

/** Texts by their path in the stack's folder, `shop`. */
type StackFiles = Readonly<Record<string, string>>;

interface GiteaAgentOptions {
  readonly files: StackFiles;
  /** Further settings of the stack. */
  readonly stack?: JsonObject;
  /** The value of `reports.every`. */
  readonly every?: string;
}

export type GiteaAgent = Awaited<ReturnType<typeof openGiteaAgent>>;

/**
 * Runs `lockstep run` with the roles that `lockstep install` generates, and with its repository and
 * drift pull requests on Gitea. The stack `shop` is in sync on return.
 */
export async function openGiteaAgent(
  fixture: GiteaFixture,
  { files, stack = {}, every = "1s" }: GiteaAgentOptions,
) {
  const { admin: owner, url, api } = fixture.gitea;
  const repository = await fixture.makeRepository();
  const workspace = await openWorkspace();
  const { folder, namespace, agentNamespace } = workspace;
  const env = { TOKEN: fixture.token, PATH: pathWith("helm", "kustomize") };
  const workDir = join(folder, "work");
  let agent: RunningLockstep | undefined;
  onTestFinished(async () => {
    await stop("SIGKILL");
    await workspace.close();
  });

  async function stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    agent?.signal(signal);
    await agent?.exited;
  }
  /** Like a rescheduled pod, each start has an empty work directory. */
  async function start(): Promise<void> {
    await rm(workDir, { recursive: true, force: true });
    agent = spawnLockstep(["run"], { folder, env, timeoutMs: 0 });
  }
  async function until<Value>(what: string, check: () => Promise<Value | undefined | false>) {
    return eventually(what, check, { timeoutMs: 60_000 }).catch(async (error) => {
      const pulls = (await listPullRequests()).map(({ title, body }) => `${title}\n${body}`);
      throw new Error([error.message, ...pulls, agent?.output().slice(-3000)].join("\n"));
    });
  }
  async function get(path: string): Promise<Json> {
    return owner.request("GET", `/repos/${repository}/${path}`);
  }
  async function list(path: string): Promise<readonly Json[]> {
    const found = await get(path);
    return isJsonList(found) ? found : [];
  }
  async function read(path: string, branch: string): Promise<string> {
    const content = textAt(await get(`contents/${path}?ref=${branch}`), "content") ?? "";
    return Buffer.from(content, "base64").toString();
  }
  async function listPullRequests() {
    return (await list("pulls?state=all&sort=oldest&limit=50"))
      .map((each) => ({
        number: numberAt(each, "number") ?? 0,
        state: textAt(each, "state") ?? "",
        title: textAt(each, "title") ?? "",
        body: textAt(each, "body") ?? "",
      }))
      .toSorted((a, b) => a.number - b.number);
  }
  async function push(texts: StackFiles): Promise<string> {
    const inFolder = Object.entries(texts).map(([path, text]) => [`shop/${path}`, text]);
    return owner.commitFiles(repository, { branch: "main", files: Object.fromEntries(inFolder) });
  }
  async function untilInSync(): Promise<string> {
    const tip = await owner.tipOf(repository, "main");
    return until("the tip of main is rolled out", async () => {
      const [status] = (await (await fetch(`${workspace.pageUrl}/status.json`)).json()).stacks;
      return status.inSync === true && status.revision === tip && tip;
    });
  }

  const pullRequest = { forge: "gitea", api, repository, tokenEnv: "TOKEN" };
  const reports = { every, pullRequest, safeNames: ["colour"] };
  const config = {
    agent: { workDir },
    source: {
      url: `${url}/${repository}.git`,
      path: "shop",
      username: owner.user,
      tokenEnv: "TOKEN",
    },
    stack: { schedule: "* * * * * *", reports, ...stack },
  };
  await push(files);
  await workspace.configure(config);
  const roles = await lockstep(["install"], { folder, env });
  expect(roles).toMatchObject({ code: 0 });
  await runKubectl(["apply", "-f", "-"], { input: roles.stdout });
  const token = (await runKubectl(["-n", agentNamespace, "create", "token", "lockstep"])).trim();
  const kubeconfig = join(folder, "agent.kubeconfig");
  await writeKubeconfig(kubeconfig, { ...realCluster(), token });
  await workspace.configure({ ...config, cluster: { kubeconfig } });
  await start();
  await untilInSync();

  return {
    repository,
    namespace,
    push,
    start,
    stop,
    until,
    untilInSync,
    listPullRequests,
    /** Runs another command of the CLI. */
    run: async (...args: string[]) => lockstep(args, { folder, env }),
    /** The statuses on the page, by name. */
    async statuses() {
      const { stacks } = await (await fetch(`${workspace.pageUrl}/status.json`)).json();
      return Object.fromEntries(stacks.map((each) => [each.name, each]));
    },
    /** Runs kubectl in the stack's namespace. A string is split at its spaces. */
    kubectl: async (command: string, ...more: string[]) =>
      runKubectl(["-n", namespace, ...command.split(" "), ...more]),
    live: async (manifest: JsonObject) => admin().get(addressIn(namespace, manifest)),
    /** Commits to `main`, and waits until that is rolled out. */
    async commit(texts: StackFiles): Promise<string> {
      await push(texts);
      return untilInSync();
    },
    /** Merges, and waits until that is rolled out. */
    async merge(number: number): Promise<string> {
      await owner.merge(repository, number);
      return untilInSync();
    },
    async close(number: number): Promise<void> {
      await owner.request("PATCH", `/repos/${repository}/pulls/${number}`, { state: "closed" });
    },
    /** Waits until a pull request's description has each of the texts. */
    untilPullRequest: async (number: number, ...texts: string[]) =>
      until(`pull request ${number} shows ${texts.join(", ")}`, async () =>
        (await listPullRequests()).find(
          (each) => each.number === number && texts.every((text) => each.body.includes(text)),
        ),
      ),
    tipOf: async (branch: string) => owner.tipOf(repository, branch),
    /** The files that the commit of the drift pull request changes. */
    async proposedFiles(): Promise<readonly string[]> {
      const commit = await get(`git/commits/${await owner.tipOf(repository, ADOPT_BRANCH)}`);
      return listAt(commit, "files")
        .map((each) => textAt(each, "filename")?.replace(/^shop\//, "") ?? "")
        .toSorted();
    },
    /** Every file of `main`, with the id of its content. */
    async filesOfMain(): Promise<readonly string[]> {
      const tree = await get(`git/trees/${await owner.tipOf(repository, "main")}?recursive=true`);
      return listAt(tree, "tree")
        .filter((each) => textAt(each, "type") === "blob")
        .map((each) => `${textAt(each, "path")} ${textAt(each, "sha")}`);
    },
    /** Reads a file of the stack's folder. */
    read: async (path: string, branch = "main") => read(`shop/${path}`, branch),
    readReport: async (name = "shop") => read(`drift-reports/test/${name}.md`, REPORT_BRANCH),
    /** The commits of the report branch, newest first. */
    reportCommits: async () =>
      (await list(`commits?sha=${REPORT_BRANCH}&limit=50&stat=false`)).map((each) => ({
        id: textAt(each, "sha") ?? "",
        subject: textAt(each, "commit", "message")?.split("\n")[0] ?? "",
      })),
  };
}

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import {
  isJsonList,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { commitFiles, type Files, git, makeRepository } from "../git/git-repository.ts";
import { freePorts } from "../real/free-ports.ts";
import type { Gitea } from "../real/start-gitea.ts";
import { startForgeProxy } from "./forge-proxy.ts";
import type { PullRequest } from "./recording.ts";

export type Site = Awaited<ReturnType<typeof openSite>>;

/** The owner and name of a release's repository on Gitea. */
export function repositoryOf(release: string): string {
  return `team/shop-${release}`;
}

/**
 * What an agent needs beside a cluster, both to record a release and to open the recording: a folder,
 * and an empty repository on Gitea. The kubeconfig is expected in the folder's file `kubeconfig`.
 */
export async function openSite(release: string, gitea: Gitea) {
  const { admin } = gitea;
  const repository = repositoryOf(release);
  const [owner = "", name = ""] = repository.split("/");
  await admin.request("POST", "/orgs", { username: owner }).catch(async () => {
    // Another recording has created it.
    await admin.request("GET", `/orgs/${owner}`);
  });
  await admin.request("POST", `/orgs/${owner}/repos`, { name, default_branch: "main" });
  const folder = await mkdtemp(join(tmpdir(), "lockstep-release-"));
  const clone = await makeRepository(join(folder, "clone.git"));
  const remote = `${gitea.url.replace("//", `//${admin.user}:${admin.token}@`)}/${repository}.git`;
  const proxy = await startForgeProxy(gitea.url, folder);
  const [page, probes] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);

  async function push(...refspecs: string[]): Promise<void> {
    await git(clone, ["push", "--quiet", "--force", remote, ...refspecs]);
  }
  return {
    folder,
    clone,
    env: { ...proxy.env, TOKEN: admin.token },
    push,
    /** Writes `agent.config.yaml`, with free ports. */
    async configure(config: JsonObject): Promise<void> {
      const agent = { ...objectAt(config, "agent"), page, probes };
      await writeFile(join(folder, "agent.config.yaml"), stringify({ ...config, agent }));
    },
    async commit(message: string, files: Files): Promise<string> {
      const commit = await commitFiles(clone, { files, message });
      await push("main");
      return commit;
    },
    /** Brings the clone up to date, including the heads of pull requests. */
    async fetch(): Promise<void> {
      await git(clone, ["fetch", "--quiet", "--prune", remote, "+refs/*:refs/*"]);
    },
    /** The statuses on the agent's page, by name. */
    async statuses(): Promise<Record<string, JsonObject>> {
      const { stacks } = await (await fetch(`http://${page}/status.json`)).json();
      return Object.fromEntries(stacks.map((each: JsonObject) => [each["name"], each]));
    },
    async pullRequests(): Promise<readonly PullRequest[]> {
      const found = await admin.request("GET", `/repos/${repository}/pulls?state=all`);
      return (isJsonList(found) ? found : [])
        .map((each) => ({
          number: numberAt(each, "number") ?? 0,
          state: textAt(each, "state") ?? "",
          head: textAt(each, "head", "label") ?? "",
          title: textAt(each, "title") ?? "",
          body: textAt(each, "body") ?? "",
        }))
        .toSorted((a, b) => a.number - b.number);
    },
    async openPullRequest({ head, title, body }: PullRequest): Promise<void> {
      await admin.request("POST", `/repos/${repository}/pulls`, {
        base: "main",
        head,
        title,
        body,
      });
    },
    async closePullRequest(number: number): Promise<void> {
      await admin.request("PATCH", `/repos/${repository}/pulls/${number}`, { state: "closed" });
    },
    async [Symbol.asyncDispose](): Promise<void> {
      proxy[Symbol.dispose]();
      await rm(folder, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

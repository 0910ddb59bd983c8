import { type JsonObject, numberAt } from "../../../src/core/model/object/json.ts";
import { lockstep, spawnLockstep } from "../cli/run-lockstep.ts";
import { openWorkspace } from "../cli/workspace.ts";
import { freePorts } from "../real/free-ports.ts";
import { pathWith } from "../real/programs.ts";
import { eventually } from "../runner/eventually.ts";
import { type GiteaFixture } from "./forge-fixture.ts";

/**
 * Sets up the built agent with previews enabled, and a new Gitea repository that sends it webhooks.
 */
export async function openPreviewedStack(
  fixture: GiteaFixture,
  stack: JsonObject = {},
  source: JsonObject = {},
) {
  const { gitea, token } = fixture;
  const admin = gitea.admin;
  const repository = await fixture.makeRepository();
  const workspace = await openWorkspace();
  const [port] = await freePorts(1);
  await workspace.configure({
    // `agent.hooks` configures the webhook listener.
    agent: { hooks: { listen: `127.0.0.1:${port}`, secretEnv: "TOKEN" } },
    source: {
      url: `${gitea.url}/${repository}.git`,
      path: "shop",
      tokenEnv: "TOKEN",
      username: admin.user,
      ...source,
    },
    stack: { previews: { enabled: true, forge: "gitea" }, ...stack },
  });
  await admin.request("POST", `/repos/${repository}/hooks`, {
    type: "gitea",
    active: true,
    events: ["push", "pull_request_only", "pull_request_sync"],
    config: { url: `http://127.0.0.1:${port}/hooks/git`, content_type: "json", secret: token },
  });
  const options = {
    folder: workspace.folder,
    env: { TOKEN: token, PATH: pathWith("helm", "kustomize", "sops") },
    timeoutMs: 600_000,
  };
  let agent: ReturnType<typeof spawnLockstep> | undefined;

  async function stop(): Promise<void> {
    agent?.signal("SIGTERM");
    await agent?.exited;
  }
  async function until<Value>(
    what: string,
    check: () => Promise<Value | undefined | false>,
  ): Promise<Value> {
    // The timeout exceeds the publisher's one-minute backoff after a failed request.
    return eventually(what, check, { timeoutMs: 120_000 }).catch((error) => {
      throw new Error(`${error.message}\n${agent?.output().slice(-4000)}`);
    });
  }
  async function commit(branch: string, files: Readonly<Record<string, string>>): Promise<string> {
    return admin.commitFiles(repository, { branch, files });
  }
  return {
    workspace,
    repository,
    commit,
    stop,
    until,
    start(...args: string[]) {
      agent = spawnLockstep(["run", ...args], options);
    },
    run: async (...args: string[]) => lockstep(args, options),
    /** Counts the previews rendered since the agent last started. */
    countRenders: () =>
      (agent?.output() ?? "").split("rendering a pull request preview").length - 1,
    /** Waits until the stack is in sync at this commit. */
    waitUntilInSync: async (revision: string) =>
      until("the commit is rolled out", async () => {
        const [status] = (await (await fetch(`${workspace.pageUrl}/status.json`)).json()).stacks;
        return status.inSync && status.revision === revision;
      }),
    /** Commits the files to a branch and opens a pull request. */
    async openPullRequest(branch: string, files: Readonly<Record<string, string>>) {
      const head = await commit(branch, files);
      const pull = await admin.request("POST", `/repos/${repository}/pulls`, {
        head: branch,
        base: "main",
        title: branch,
      });
      return { head, number: numberAt(pull, "number") ?? 0 };
    },
    /** Waits for the preview comment on the pull request's head that contains `text`. */
    previewOf: async (
      { number, head }: { readonly number: number; readonly head: string },
      text = "",
    ) =>
      until(`the preview of pull request ${number}`, async () =>
        (await fixture.commentsOf(repository, number)).find(
          (each) => each.includes(`Commit ${head.slice(0, 7)}`) && each.includes(text),
        ),
      ),
    async close() {
      await stop();
      await workspace.close();
    },
  };
}

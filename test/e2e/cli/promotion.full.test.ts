import { setTimeout as delay } from "node:timers/promises";
import { type TestContext, test } from "vitest";
import { type JsonObject, listAt, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { lockstep, spawnLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { versionedDeployment } from "../../support/manifests/versioned-deployment.ts";
import { eventually } from "../../support/runner/eventually.ts";

const NEVER_READY = { "test.lockstep.dev/ready": "never" };

describeReal("Promotion through Gitea", () => {
  const fixture = useGitea();

  async function openRepository({ onTestFinished }: TestContext) {
    const { gitea, token } = fixture();
    const repository = await fixture().makeRepository();
    const giteaAdmin = gitea.admin;
    const forge = { forge: "gitea", api: gitea.api, repository, tokenEnv: "TOKEN" };

    /** Prepares an agent with its own user, namespaces and work folder. */
    async function openCluster(name: string, branch: string, stack: JsonObject = {}) {
      const workspace = await openWorkspace();
      onTestFinished(async () => workspace.close());
      await workspace.configure({
        cluster: { name },
        source: {
          url: `${gitea.url}/${repository}.git`,
          branch,
          tokenEnv: "TOKEN",
          username: giteaAdmin.user,
        },
        stack: { schedule: "* * * * * *", ...stack },
      });
      const options = { folder: workspace.folder, env: { TOKEN: token }, timeoutMs: 300_000 };
      return {
        workspace,
        start() {
          const agent = spawnLockstep(["run"], options);
          async function kill(): Promise<void> {
            agent.signal("SIGKILL");
            await agent.exited;
          }
          onTestFinished(kill);
          return {
            kill,
            /** A clean shutdown, which releases the Lease. */
            async stop() {
              agent.signal("SIGTERM");
              await agent.exited;
            },
          };
        },
        wait: async (commit: string, timeout = "120s") =>
          lockstep(["wait", "--commit", commit, "--timeout", timeout], options),
        /** Waits until the promotion of the commit has this state, and returns its status. */
        promotion: async (commit: string, state: string) =>
          eventually(
            `the promotion is ${state}`,
            async () => {
              const [status] = (await (await fetch(`${workspace.pageUrl}/status.json`)).json())
                .stacks;
              if (status.promotion?.commit === commit && status.promotion.state === state) {
                return status.promotion;
              }
              throw new Error(JSON.stringify(status));
            },
            { timeoutMs: 120_000 },
          ),
        /** Every image that was ever applied, read from the ReplicaSets. */
        async images() {
          const replicaSets = await admin().list({
            apiVersion: "apps/v1",
            kind: "ReplicaSet",
            namespace: workspace.namespace,
          });
          return new Set(
            replicaSets.map((each) =>
              textAt(each, "spec", "template", "spec", "containers", 0, "image"),
            ),
          );
        },
      };
    }

    async function commitVersion(
      branch: string,
      version: string,
      pod: JsonObject = {},
    ): Promise<string> {
      return giteaAdmin.commitFiles(repository, {
        branch,
        files: { "web.yaml": versionedDeployment("web", version, { pod }) },
      });
    }
    return { repository, giteaAdmin, forge, openCluster, commitVersion };
  }

  test.concurrent("production gets a version bump that was previewed and merged, and never a commit that stalls in staging", async (context) => {
    const { expect } = context;
    const { repository, giteaAdmin, forge, openCluster, commitVersion } =
      await openRepository(context);
    const firstCommit = await commitVersion("main", "1.0.0");
    const staging = await openCluster("staging", "main", {
      promote: { branch: "production", after: "1s" },
      previews: { enabled: true, ...forge },
      gates: { progressDeadline: "2s" },
    });
    const production = await openCluster("production", "production");
    const agent = staging.start();
    production.start();
    expect(await production.wait(firstCommit)).toMatchObject({ code: 0 });

    const bumped = await commitVersion("bump", "1.1.0");
    const pullRequest = await giteaAdmin.request("POST", `/repos/${repository}/pulls`, {
      head: "bump",
      base: "main",
      title: "Bump web",
    });
    const number = numberAt(pullRequest, "number") ?? 0;
    const preview = await eventually(
      "the preview",
      async () => (await fixture().commentsOf(repository, number))[0],
      { timeoutMs: 120_000 },
    );
    expect(preview).toContain("-   web:1.0.0\n+   web:1.1.0\n");
    expect(await giteaAdmin.statusesOf(repository, bumped)).toEqual([
      "lockstep/staging/shop/preview success 1 to change",
    ]);
    expect(await staging.images()).toEqual(new Set(["web:1.0.0"]));
    await giteaAdmin.merge(repository, number);
    const merged = await giteaAdmin.tipOf(repository, "main");
    expect(await production.wait(bumped)).toMatchObject({ code: 0 });
    expect(await production.images()).toEqual(new Set(["web:1.0.0", "web:1.1.0"]));

    const stalled = await commitVersion("main", "1.2.0", NEVER_READY);
    await eventually("staging applies the stalling commit", async () =>
      (await staging.images()).has("web:1.2.0"),
    );
    await agent.kill();
    // Deleting the Lease avoids waiting for it to expire.
    await admin().delete({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      namespace: staging.workspace.agentNamespace,
      name: "lockstep-shop",
    });
    staging.start();
    await staging.promotion(stalled, "held");
    // On a busy machine, `lockstep wait` may time out before it has read the repository, so it is
    // retried.
    const waitResults = await eventually(
      "both waits have read the repository",
      async () => {
        const results = await Promise.all([
          staging.wait(stalled, "4s"),
          production.wait(stalled, "4s"),
        ]);
        return results.some(({ stdout }) => stdout.includes("did not respond"))
          ? undefined
          : results;
      },
      { timeoutMs: 120_000 },
    );
    expect(waitResults).toMatchObject([
      {
        code: 1,
        stdout: expect.stringMatching(/Deployment\/\S+\/web[\s\S]*is not promoted to production/),
      },
      { code: 1, stdout: expect.stringContaining("not found in the history") },
    ]);
    expect(await giteaAdmin.tipOf(repository, "production")).toBe(merged);

    expect(await production.wait(await commitVersion("main", "1.2.1"))).toMatchObject({ code: 0 });
    expect(await production.images()).toEqual(new Set(["web:1.0.0", "web:1.1.0", "web:1.2.1"]));
  }, 300_000);

  test.concurrent("a commit made directly on the production branch is kept, and promotion resumes once it is merged back into main", async (context) => {
    const { repository, giteaAdmin, openCluster, commitVersion } = await openRepository(context);
    const { expect } = context;
    const directCommit = await giteaAdmin.commitFiles(repository, {
      branch: "production",
      files: { "fix.md": "fix" },
    });
    const commit = await commitVersion("main", "1.0.0");
    const staging = await openCluster("staging", "main", {
      promote: { branch: "production", after: "0s" },
    });
    const agent = staging.start();
    expect((await staging.promotion(commit, "failed")).reason).toContain(
      "cannot fast-forward production",
    );
    expect(await giteaAdmin.tipOf(repository, "production")).toBe(directCommit);

    // The agent is restarted because it would wait a minute before it retries. The promoter's unit
    // tests cover the retry with a fake clock.
    await agent.stop();
    await giteaAdmin.request("POST", `/repos/${repository}/pulls`, {
      head: "production",
      base: "main",
      title: "Merge back",
    });
    await giteaAdmin.merge(repository, 1);
    const merged = await giteaAdmin.tipOf(repository, "main");
    staging.start();
    await staging.promotion(merged, "promoted");
    expect(await giteaAdmin.tipOf(repository, "production")).toBe(merged);
  }, 300_000);

  test.concurrent("a promotion pull request contains only commits that were healthy, and is closed by a revert", async (context) => {
    const { expect } = context;
    const { repository, giteaAdmin, forge, openCluster, commitVersion } =
      await openRepository(context);
    const base = await giteaAdmin.commitFiles(repository, {
      branch: "production",
      files: { "fix.md": "fix" },
    });
    const staging = await openCluster("staging", "main", {
      promote: { branch: "production", after: "0s", pullRequest: true },
      reports: { pullRequest: forge },
    });
    const firstCommit = await commitVersion("main", "1.0.0");
    staging.start();
    await staging.promotion(firstCommit, "proposed");
    const healthy = await commitVersion("main", "1.1.0");
    await staging.promotion(healthy, "proposed");
    await staging.promotion(await commitVersion("main", "1.2.0", NEVER_READY), "held");
    // Gives the agent time to update the pull request, which it must not do.
    await delay(1_500);
    expect(listAt(await giteaAdmin.request("GET", `/repos/${repository}/pulls`))).toMatchObject([
      {
        head: { sha: healthy },
        base: { ref: "production", sha: base },
        body: expect.stringContaining(healthy),
      },
    ]);
    await giteaAdmin.merge(repository, 1);
    const reverted = await commitVersion("main", "1.2.1");
    expect((await staging.promotion(reverted, "proposed")).url).toMatch(/pulls\/2$/);
    const revert = await commitVersion("main", "1.1.0");
    expect((await staging.promotion(revert, "proposed")).url).toMatch(/pulls\/3$/);
    expect(await fixture().commentsOf(repository, 2)).toEqual([
      expect.stringContaining("is withdrawn: it was reverted by a later commit"),
    ]);
    expect(await giteaAdmin.statusesOf(repository, reverted)).toContain(
      "lockstep/staging/shop/promotion failure it was reverted by a later commit",
    );
  }, 300_000);
});

import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { timeText } from "../../../src/core/model/base/time.ts";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { type LockstepResult, lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { commitFiles } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  manifestFiles,
  service,
} from "../../support/manifests/kube-manifests.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { IS_SOAK, suiteSize } from "../../support/runner/soak.ts";

const WEB = deployment("web");

/** Columns: title, the stack's settings, the image name in Git. */
const SOURCES: readonly [string, JsonObject, string][] = [
  ["plain manifests", {}, "web"],
  ["manifests with variables", { substitute: { vars: { IMAGE: "web" } } }, "${IMAGE}"],
];

interface Fixture extends Workspace {
  run(line: string): Promise<LockstepResult>;
  status(): Promise<StackStatus>;
  until(what: string, check: (status: StackStatus) => boolean): Promise<StackStatus>;
}

async function openFixture(): Promise<Fixture> {
  const workspace = await openWorkspace();
  onTestFinished(async () => workspace.close());
  async function run(line: string): Promise<LockstepResult> {
    return lockstep(line.split(" "), { folder: workspace.folder });
  }
  return {
    ...workspace,
    run,
    status: async () => firstStack((await run("status -o json")).stdout),
    until: async (what, check) =>
      eventually(what, async () => {
        const status = firstStack(await (await fetch(`${workspace.pageUrl}/status.json`)).text());
        return check(status) && status;
      }),
  };
}

function firstStack(json: string): StackStatus {
  return JSON.parse(json).stacks[0];
}

/**
 * A Deployment that restarts when its ConfigMap changes, and so gets every kind of Lockstep
 * annotation.
 */
function web(image: string): JsonObject {
  const container = { name: "web", image, envFrom: [{ configMapRef: { name: "settings" } }] };
  const metadata = { annotations: { "lockstep.dev/restart": "on" } };
  return deployment("web", { metadata, pod: { containers: [container] } });
}

describeReal("status is either current or marked as stale", () => {
  test("an agent that starts without Git or a stored revision reports that it is not enforcing, and shows a suspension", async () => {
    const workspace = await openFixture();
    const gitServer = await startGitServer({ root: workspace.folder });
    onTestFinished(async () => gitServer.close());
    const source = { url: `${gitServer.url}/repository.git`, caFile: gitServer.caFile };
    await workspace.configure({
      source,
      agent: { workDir: "work" },
      stack: { schedule: "* * * * * *", history: { revisions: 0 } },
    });
    const commit = await workspace.commit(manifestFiles(WEB));
    expect((await workspace.run("sync")).code).toBe(0);

    gitServer.intercept = (_, response) => Boolean(response.writeHead(503).end());
    await rm(join(workspace.folder, "work"), { recursive: true });
    startLockstep(["run"], { folder: workspace.folder });
    // `refusals` lists the errors in the status.
    await workspace.until("the fetch fails", ({ refusals }) => refusals.length > 0);
    await kubectl(["-n", workspace.namespace, "delete", "deployment", "web"]);
    await workspace.run("suspend shop --reason incident-42");

    const { stdout } = await workspace.run("status");
    const lastSeenAt = (await workspace.status()).notEnforcing?.lastSeenAt;
    const sentence = `not syncing or reverting drift since ${timeText(lastSeenAt)}`;
    expect(stdout).toContain(`shop: ${sentence}`);
    expect(stdout).toContain("The repository cannot be reached");
    expect(stdout).toMatch(/Suspended until resumed.*incident-42/);
    expect(stdout).toMatch(/web +Unknown +was ready, 1\.0\.0/);
    const waitResult = await workspace.run(`wait --commit ${commit} --timeout 2s`);
    expect([waitResult.code, waitResult.stdout.trimEnd().split("\n").at(-1)]).toEqual([
      1,
      expect.stringContaining(sentence),
    ]);
    await workspace.until(
      "the agent sees the suspension",
      ({ suspended }) => suspended !== undefined,
    );
    const page = await (await fetch(`${workspace.pageUrl}/stacks/shop`)).text();
    expect(page).toContain(sentence);
    expect(page).toContain("incident-42");
    expect(page).not.toContain("Ready");

    gitServer.intercept = () => false;
    await workspace.run("resume shop");
    expect(
      (await workspace.until("the stack is in sync again", ({ inSync }) => inSync)).notEnforcing,
    ).toBeUndefined();
  });

  test("`suspend` fails until the stack has been synced, and `suspend` and `sync` print the kubeconfig context", async () => {
    const workspace = await openFixture();
    await workspace.commit(manifestFiles(configMapManifest("a", {})));
    const kubeconfig = JSON.parse(await readFile(workspace.user.kubeconfig, "utf8"));
    const contexts = [{ ...kubeconfig.contexts[0], name: "staging" }];
    const switchedKubeconfig = { ...kubeconfig, contexts, "current-context": "staging" };
    await writeFile(join(workspace.folder, "kubeconfig"), JSON.stringify(switchedKubeconfig));
    await workspace.configure({ cluster: { kubeconfig: "kubeconfig" } });
    const { code, stdout, stderr } = await workspace.run("suspend shop");
    expect([code, stdout]).toEqual([3, ""]);
    expect(stderr).toMatch(/^using context staging \(https:[^]*\(no-such-stack\)/m);
    const namespace = { apiVersion: "v1", kind: "Namespace", name: workspace.agentNamespace };
    expect(await admin().find(namespace)).toBeUndefined();

    expect((await workspace.run("sync")).stderr).toContain("using context staging");
    const suspended = await workspace.run("suspend shop -o json");
    expect(JSON.parse(suspended.stdout)).toEqual({
      name: "shop",
      suspended: { reason: "", until: "" },
    });
    expect((await workspace.run("status")).stdout).toContain("shop: suspended until resumed");
  });

  test("in a pipe, `plan` and `sync` print warnings about manifests as text", async () => {
    const workspace = await openFixture();
    // The API server warns about the leading zero.
    const spec = { externalIPs: ["010.0.0.1"] };
    await workspace.commit(
      manifestFiles({ ...WEB, status: { replicas: 1 } }, service("web", spec)),
    );
    for (const command of ["plan", "sync"]) {
      const { stdout, stderr } = await workspace.run(command);
      expect(stdout).toMatch(/warning: .*status/);
      expect(stderr).not.toContain("warning");
    }
  });

  test.each(suiteSize({ sample: SOURCES.slice(1), soak: SOURCES }))(
    "`kubectl rollout undo` in a suspended stack of %s is reported as one unresolved drift",
    async (_, stack, image) => {
      const workspace = await openFixture();
      await workspace.configure({ stack });
      startLockstep(["run"], { folder: workspace.folder });
      for (const [index, taggedImage] of [`${image}:1.0.0`, `${image}:2.0.0`].entries()) {
        const values = configMapManifest("settings", { step: String(index) });
        const commit = await workspace.commit(manifestFiles(web(taggedImage), values));
        await workspace.until(
          "the commit is in sync",
          ({ inSync, revision }) => inSync && revision === commit,
        );
      }
      const change = { class: "changed", desired: "web:2.0.0", live: "web:1.0.0" };
      async function liveImage(): Promise<string | undefined> {
        const live = await admin().get(addressIn(workspace.namespace, WEB));
        return /web:[\d.]+/.exec(JSON.stringify(objectAt(live, "spec")))?.[0];
      }
      // Runs twice, because a wrongly detected fight would appear only in the second round.
      for (let round = 0; round < 2; round += 1) {
        await workspace.run("suspend shop");
        await workspace.until("the stack is suspended", ({ suspended }) => suspended !== undefined);
        await kubectl(["-n", workspace.namespace, "rollout", "undo", "deployment/web"]);
        const rolledBackStatus = await workspace.until(
          "the rolled-back version runs",
          ({ objects }) => objects.at(-1)?.version.running.join() === "1.0.0",
        );
        // An `open` drift is unresolved.
        expect(rolledBackStatus.drift).toMatchObject([{ ...change, action: "open" }]);
        const { differences } = JSON.parse((await workspace.run("drift -o json")).stdout).stacks[0];
        // The edit of the first round may be listed too, as reverted.
        const present = differences.filter(({ state }) => state === "present");
        expect(present).toMatchObject([{ ...change, open: true }]);
        expect(await liveImage()).toBe("web:1.0.0");
        await workspace.run("resume shop");
        const resumedStatus = await workspace.until(
          "the stack is in sync again",
          ({ inSync }) => inSync,
        );
        expect(resumedStatus.drift[0]).toMatchObject({ ...change, action: "reverted" });
        expect(JSON.stringify(resumedStatus.fights)).not.toContain("lockstep.dev");
        expect(await liveImage()).toBe("web:2.0.0");
      }
    },
  );

  test("`sync` and `wait` report the timeout and the unschedulable pod", async () => {
    const workspace = await openFixture();
    const pod = { nodeSelector: { disk: "none-has-this" } };
    const commit = await workspace.commit(manifestFiles(deployment("web", { pod })));
    for (const line of ["sync --timeout 8s", `wait --commit ${commit} --timeout 5s`]) {
      const { code, stdout } = await workspace.run(line);
      expect([code, stdout]).toEqual([1, expect.stringContaining("timed out after")]);
      expect(stdout).toMatch(/pod web-\S+ is unschedulable/);
    }
    startLockstep(["run"], { folder: workspace.folder });
    await workspace.until("the agent runs", ({ objects }) => objects.length > 0);
    const concurrentSync = await workspace.run("sync --timeout 2s");
    expect([concurrentSync.code, concurrentSync.stdout]).toEqual([
      1,
      expect.stringContaining("timed out after"),
    ]);
    expect(concurrentSync.stdout).toMatch(/pod web-\S+ is unschedulable/);
  });

  test.runIf(IS_SOAK)(
    "a large stack gets short plan and progress output, and a trailer in a merge commit confirms its prune",
    async () => {
      const workspace = await openFixture();
      const objects = Array.from({ length: 60 }, (_, index) =>
        configMapManifest(`c${index}`, { a: "content" }),
      );
      await workspace.commit(manifestFiles(...objects));
      const plan = (await workspace.run("plan")).stdout.split("\n");
      expect(plan.length).toBeLessThan(70);
      expect(plan[1]).toBe("  60 to create; nothing was written");
      expect((await workspace.run("plan --show-content")).stdout).toContain("a: content");
      const { stderr } = await workspace.run("sync");
      expect(stderr.split("\n").length).toBeLessThan(20);

      const removed = Object.keys(manifestFiles(...objects.slice(1)));
      await commitFiles(workspace.repository, {
        files: Object.fromEntries(removed.map((file) => [file, null])),
        message:
          "Merge branch 'drop' into 'main'\n\nDrop settings\n\nLockstep-Confirm-Prune: shop\n\nSee merge request team/shop!7",
      });
      expect((await workspace.run("sync")).code).toBe(0);
      expect(
        await admin().find(addressIn(workspace.namespace, configMapManifest("c59", {}))),
      ).toBeUndefined();
    },
  );
});

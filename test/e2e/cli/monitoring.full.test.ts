import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { commitFiles } from "../../support/git/git-repository.ts";
import { hostRepository } from "../../support/git/hosted-repository.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";
import { startReceiver } from "../../support/network/webhook-receiver.ts";
import { MONITORING_FOLDER, startPrometheus } from "../../support/real/prometheus.ts";
import { eventually } from "../../support/runner/eventually.ts";

const SKY = configMapManifest("sky", { colour: "blue" });
const BROKEN_FILES = { "configmap-sky.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: a: b\n" };
const JSON_LOG = ["--log-format", "json"];

function parseLog(text: string): Record<string, unknown>[] {
  const entries = text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  for (const entry of entries) {
    expect(Object.keys(entry)).toEqual(expect.arrayContaining(["level", "time", "msg"]));
  }
  return entries;
}

async function dashboardQueries(): Promise<string[]> {
  const { panels } = JSON.parse(await readFile(join(MONITORING_FOLDER, "dashboard.json"), "utf8"));
  return panels
    .flatMap(({ targets }) => targets)
    .map(({ expr }) => expr.replaceAll("$stack", "shop").replaceAll("$__rate_interval", "1m"));
}

describeReal("Monitoring", () => {
  test("the log, notifications, dashboard and alerts show a rollout, a fight, a broken commit and a Git outage", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const query = await startPrometheus(new URL(workspace.probesUrl).host);
    const { folder, source, server } = await hostRepository("an https server");
    const [webhookReceiver, hangingReceiver] = [
      await startReceiver(),
      await startReceiver(() => undefined),
    ];
    const notifications = [
      { type: "slack", urlEnv: "SLACK" },
      { type: "webhook", url: webhookReceiver.url, secretEnv: "KEY" },
    ];
    await workspace.configure({
      source,
      stack: { notifications, schedule: "* * * * * *", fights: { budget: 2 } },
    });
    await commitFiles(folder, { files: manifestFiles(SKY) });
    const agent = startLockstep(["run", ...JSON_LOG], {
      folder: workspace.folder,
      env: { SLACK: hangingReceiver.url, KEY: "s3cret-key" },
    });
    await eventually("the rollout is announced", () => webhookReceiver.requests.length > 0);

    const target = addressIn(workspace.namespace, SKY);
    // The agent reverts two edits. The third exceeds `fights.budget`, so it counts as a fight.
    for (const colour of ["red", "green", "grey"]) {
      await eventually(
        "the colour is reverted to blue",
        async () => textAt(await admin().get(target), "data", "colour") === "blue",
      );
      await admin().patch(
        target,
        { merge: { data: { colour } } },
        { fieldManager: "other-manager" },
      );
    }
    for (const expression of await dashboardQueries()) {
      await eventually(expression, async () => (await query(expression)).length > 0);
    }
    const commit = await commitFiles(folder, { files: BROKEN_FILES });
    async function isFiring(name: string): Promise<boolean> {
      return (
        (await query(`ALERTS{alertname="${name}",alertstate="firing",stack="shop"}`)).length > 0
      );
    }
    await eventually("the commit alert fires", async () => isFiring("LockstepCommitRejected"));
    expect([await isFiring("LockstepFight"), await isFiring("LockstepFetchFailing")]).toEqual([
      true,
      false,
    ]);
    // The Git server drops every connection.
    server.intercept = (request) => request.socket.destroy().destroyed;
    await eventually("the Git alert fires", async () => isFiring("LockstepFetchFailing"));

    agent.signal("SIGTERM");
    expect((await agent.exited).code).toBe(0);
    const log = parseLog(agent.output());
    const object = idIn(workspace.namespace, SKY);
    expect(
      log
        .filter((each) => each.object === object && each.outcome === "written")
        .map(({ action }) => action),
    ).toEqual(["create", "revert", "revert"]);
    expect(log.filter(({ level }) => level === "error")).toMatchObject([
      { stack: "shop", commit, file: "configmap-sky.yaml", line: 3 },
    ]);
    expect(agent.output()).not.toContain("s3cret");
    expect(webhookReceiver.requests.map(({ body }) => JSON.parse(body).event)).toEqual([
      "rolled-out",
      "drift",
      "fight",
      "commit-rejected",
    ]);
  });

  test("a second sync repeats no notification, and a configuration error is also logged as JSON", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { url, requests } = await startReceiver();
    await workspace.configure({ stack: { notifications: [{ type: "slack", url }] } });
    const commit = await workspace.commit(manifestFiles(SKY));
    const { stderr } = await lockstep(["sync", ...JSON_LOG], workspace);
    expect(parseLog(stderr)).toContainEqual(expect.objectContaining({ action: "create" }));
    await lockstep(["sync"], workspace);
    expect(requests.map(({ body }) => JSON.parse(body).text)).toEqual([
      expect.stringContaining(`shop on test: rolled out commit ${commit.slice(0, 7)}\n`),
    ]);

    await workspace.configure({ stack: { notifications: [{ type: "webhook", url }] } });
    const invalidConfigRun = await lockstep(["run", ...JSON_LOG], workspace);
    expect(invalidConfigRun.code).toBe(2);
    expect(parseLog(invalidConfigRun.stderr)).toMatchObject([
      { level: "error", msg: expect.stringContaining("needs one signing secret") },
    ]);
  });
});

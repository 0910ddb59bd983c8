import { join } from "node:path";
import { describe, type TestContext, test } from "vitest";
import { type JsonObject, listAt, textAt, valueAt } from "../../../src/core/model/object/json.ts";
import { lockstep, spawnLockstep } from "../../support/cli/run-lockstep.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { git } from "../../support/git/git-repository.ts";
import { pathWith } from "../../support/real/programs.ts";
import type { Gitea } from "../../support/real/start-gitea.ts";
import {
  editValue,
  keyOf,
  listObjects,
  summarize,
} from "../../support/releases/cluster-objects.ts";
import { listRecordings, type Recording, readRecording } from "../../support/releases/recording.ts";
import { encodeState, restoreForge, startCluster } from "../../support/releases/replay.ts";
import { deployment, embeddedConfigOf, NAMESPACE, secret } from "../../support/releases/shop.ts";
import { openSite } from "../../support/releases/site.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { sampleRows } from "../../support/runner/soak.ts";

const REPORT_BRANCH = "lockstep/test/shop";
const PROPOSAL_BRANCH = "lockstep/test/shop-adopt";

/**
 * What an upgrade must leave alone, by `Kind/name`. A deleted object, a restarted pod and a hook that ran
 * again each change the uids.
 */
function essenceOf(objects: readonly JsonObject[]) {
  const entries = objects.map((each) => {
    const essence = {
      uid: textAt(each, "metadata", "uid"),
      isDeleted: valueAt(each, "metadata", "deletionTimestamp") !== undefined,
      template: valueAt(each, "spec", "template"),
      data: valueAt(each, "data"),
    };
    return [keyOf(each), essence] as const;
  });
  return Object.fromEntries(entries);
}

function inNamespace(objects: readonly JsonObject[], namespace: string): readonly JsonObject[] {
  return objects.filter((each) => textAt(each, "metadata", "namespace") === namespace);
}

/** Restores a release's repository, and runs the current code against it. */
async function openUpgrade(name: string, gitea: Gitea, { expect, onTestFinished }: TestContext) {
  const cleanup = new AsyncDisposableStack();
  onTestFinished(async () => cleanup.disposeAsync());
  const release = name.slice(name.indexOf("-") + 1);
  const recording = await readRecording(name);
  const site = cleanup.use(await openSite(release, gitea));
  await restoreForge(site, recording);
  const options = {
    folder: site.folder,
    env: { ...site.env, PATH: pathWith("helm", "kustomize") },
  };
  let agent: ReturnType<typeof spawnLockstep> | undefined;

  async function stop(): Promise<void> {
    agent?.signal("SIGTERM");
    await agent?.exited;
  }
  async function until(what: string, check: () => Promise<boolean>): Promise<void> {
    await eventually(what, check, { timeoutMs: 120_000 }).catch((error) => {
      throw new Error(`${error.message}\n${agent?.output().slice(-4000)}`);
    });
  }
  return {
    release,
    recording,
    site,
    until,
    stop,
    startCluster: async (workDir: string, state: Buffer | string) =>
      cleanup.use(await startCluster(join(site.folder, workDir), state)).client,
    start(): void {
      agent = spawnLockstep(["run"], { ...options, timeoutMs: 0 });
      cleanup.defer(stop);
    },
    /** Runs a command, and returns the stacks of its JSON output. */
    async read(...command: string[]): Promise<readonly JsonObject[]> {
      const { stdout, stderr } = await lockstep([...command, "-o", "json"], options);
      expect(stdout, stderr).toContain('"stacks"');
      return JSON.parse(stdout).stacks;
    },
    /** Waits until the status of each configured stack has this commit as its tip. */
    async untilSeen(commit: string): Promise<void> {
      const names = listAt(recording.config, "stacks").map((each) => textAt(each, "name") ?? "");
      await until("every stack has seen the commit", async () => {
        const statuses = await site.statuses();
        expect(names.filter((each) => statuses[each]?.["tip"] !== commit)).toEqual([]);
        return true;
      });
    },
  };
}

/**
 * The objects that a plan would write or delete, as `action id`. A stack that is rolled back is left out,
 * because its plan is for the time after the rollback.
 */
function listPlannedWrites(stacks: readonly JsonObject[]): readonly string[] {
  return stacks
    .filter((stack) => stack["rolledBackTo"] === undefined)
    .flatMap((stack) => [...listAt(stack, "objects"), ...listAt(stack, "orphans")])
    .filter((each) => listAt(each, "writes").length > 0)
    .map((each) => `${textAt(each, "action")} ${textAt(each, "id")}`);
}

/**
 * The rollbacks and suspensions that a release showed, without the fields that a later one may change. A
 * child shows its parent's rollback only while that changes it, so children are judged by their objects.
 */
function pausesOf({ output }: Recording) {
  const entries = Object.entries(output).map(([name, { rollback, suspended }]) => {
    const { to, from, since, reason } = rollback ?? {};
    const pauses = {
      ...(rollback && !("inheritedFrom" in rollback) && { rollback: { to, from, since, reason } }),
      ...(suspended && { suspended }),
    };
    return [name, pauses] as const;
  });
  return Object.fromEntries(entries);
}

function historiesOf({ output }: Recording) {
  return Object.fromEntries(
    Object.entries(output).flatMap(([name, { history }]) => (history ? [[name, history]] : [])),
  );
}

describe("the stored data of", () => {
  const fixture = useGitea();

  test.for(sampleRows(listRecordings(), (name) => /^0\.(1\.0-3|6)/.test(name)))(
    "%s opens: nothing is deleted, restarted or run again, and all goes on where it was",
    async (name, context) => {
      const { expect } = context;
      const upgrade = await openUpgrade(name, fixture().gitea, context);
      const { recording, site } = upgrade;
      const cluster = await upgrade.startCluster(".", encodeState(recording.objects));
      await site.configure(recording.config);
      const recorded = inNamespace(recording.objects, NAMESPACE);
      const stacks = Object.keys(recording.output);
      const reportTip = (await git(site.clone, ["rev-parse", REPORT_BRANCH])).trim();
      async function live(): Promise<readonly JsonObject[]> {
        return listObjects(cluster, NAMESPACE);
      }

      const plan = await upgrade.read("plan");
      expect(plan.map((each) => each["name"])).toEqual(expect.arrayContaining(stacks));
      expect(plan.flatMap((each) => listAt(each, "problems"))).toEqual([]);
      expect(listPlannedWrites(plan)).toEqual([]);

      upgrade.start();
      await upgrade.untilSeen((await git(site.clone, ["rev-parse", "main"])).trim());
      // The page may have shown stored statuses so far. Only a pass can have seen a new commit.
      await upgrade.untilSeen(await site.commit("Add notes", { "notes.txt": "Notes\n" }));
      expect(await site.statuses()).toMatchObject(pausesOf(recording));
      const histories = await upgrade.read("history");
      expect(
        Object.fromEntries(histories.map((each) => [each["name"], each["rollouts"]])),
      ).toMatchObject(historiesOf(recording));

      // An edit joins the open pull request, unless it was declined in the closed one.
      await editValue(cluster, "declined", "4712");
      await editValue(cluster, "later", "4713");
      await upgrade.until("the edit is proposed and reported", async () => {
        await site.fetch();
        const report = await git(site.clone, [
          "show",
          `${REPORT_BRANCH}:drift-reports/test/shop.md`,
        ]);
        const pullRequests = await site.pullRequests();
        return report.includes("4713") && pullRequests.some(({ body }) => body.includes("4713"));
      });
      await site.fetch();
      expect(await site.pullRequests()).toMatchObject([{ state: "closed" }, { state: "open" }]);
      expect(await git(site.clone, ["diff", "--name-only", `main...${PROPOSAL_BRANCH}`])).toBe(
        "shop/later.yaml\nshop/pending.yaml\n",
      );
      expect(await git(site.clone, ["rev-list", REPORT_BRANCH])).toContain(reportTip);

      // So far, nothing but those two edits has been written.
      expect(essenceOf(await live())).toEqual(essenceOf(recorded));
      // A hook that is deleted after its run leaves only this Event.
      const events = await cluster.list({ apiVersion: "v1", kind: "Event", namespace: NAMESPACE });
      expect(events.filter(({ reason }) => reason === "SuccessfulCreate")).toEqual([]);

      // The inventory, the digests of Secrets and the generated values still work, and a fix ends the
      // failed rollout. The rollbacks and the suspension outlast the commit.
      const hasChart = stacks.includes("chart");
      const next = await site.commit("Change the shop and the chart, and fix db", {
        "held/db.yaml": deployment("db", "2.0.1"),
        "shop/login.yaml": secret("third-password"),
        "shop/declined.yaml": null,
        ...(hasChart && { "chart/values.yaml": "level: 3\n" }),
      });
      await upgrade.untilSeen(next);
      await upgrade.until("the commit is rolled out", async () => {
        const statuses = await site.statuses();
        const objects = await live();
        const pods = objects.map(keyOf).filter((key) => key.startsWith("Pod/web-"));
        const isRestarted = pods.length === 1 && !recorded.map(keyOf).includes(pods[0] ?? "");
        const isChartDone = !hasChart || summarize(objects)["ConfigMap/level"] === "3";
        return (
          isRestarted &&
          isChartDone &&
          ["shop", "held"].every((each) => statuses[each]?.inSync === true)
        );
      });
      const { "ConfigMap/declined": _, ...values } = summarize(recorded);
      expect(summarize(await live())).toEqual({
        ...values,
        "Deployment/db": "db:2.0.1",
        "Deployment/api": "api:2.0.0",
        ...(hasChart && { "ConfigMap/level": "3" }),
      });
      expect(await site.statuses()).toMatchObject(pausesOf(recording));

      // `sync` applies whatever the upgrade has held, and keeps the generated values too.
      await upgrade.stop();
      const synced = await upgrade.read("sync", hasChart ? "chart" : "shop");
      expect(synced).toMatchObject([{ inSync: true }]);
      const kept = recorded.filter((each) => /^(Secret\/generated|Pod\/store-)/.test(keyOf(each)));
      expect(essenceOf(await live())).toMatchObject(essenceOf(kept));

      // The embedded cluster's state file comes from a run of its own.
      const embedded = await upgrade.startCluster("embedded", recording.embeddedState);
      await site.configure(embeddedConfigOf(upgrade.release));
      const before = essenceOf(await listObjects(embedded, "default"));
      expect(Object.keys(before)).toContainEqual(expect.stringMatching(/^Pod\/web-/));
      for (const { uid } of Object.values(before)) expect(recording.embeddedState).toContain(uid);
      expect(await upgrade.read("sync")).toMatchObject([{ inSync: true }]);
      expect(essenceOf(await listObjects(embedded, "default"))).toEqual(before);
    },
  );
});

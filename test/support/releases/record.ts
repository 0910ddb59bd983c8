import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import semver from "semver";
import { encodeStateLine } from "../../../simulator/src/store/state-format.ts";
import { listAt, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { KubeClient } from "../cluster/kube-client.ts";
import { commitFiles, git } from "../git/git-repository.ts";
import { pathWith } from "../real/programs.ts";
import { buildRelease, mainOfRelease } from "../real/release-builds.ts";
import { startControlPlane } from "../real/start-control-plane.ts";
import { startGitea } from "../real/start-gitea.ts";
import { eventually } from "../runner/eventually.ts";
import { editValue, listObjects, summarize } from "./cluster-objects.ts";
import { type StackOutput, writeRecording } from "./recording.ts";
import { commitsOf, configOf, embeddedConfigOf, NAMESPACE, SMALL_SHOP } from "./shop.ts";
import { openSite } from "./site.ts";

// `node test/support/releases/record.ts <commit>`: records what a release stores, into `test/fixtures/releases`.

/** The last release whose image had Helm 3. It installs the stack `carried` for all later ones. */
const LAST_WITH_HELM_3 = { commit: "5f90722", version: "0.4.0" };
/** It has the same version as the second release, but no charts. */
const FIRST_RELEASE = "e4b1e2e";
/** How long the agent may take to store and push what it has just done. */
const SETTLE_MS = 4_000;

/** The holder of a Lease starts with the machine's name, which does not belong in a fixture. */
const HOSTNAME_PATCH = `data:text/javascript,
  import os from "node:os";
  import { syncBuiltinESMExports } from "node:module";
  os.hostname = () => "agent";
  syncBuiltinESMExports();`;

const release = process.argv[2] ?? "";
if (!/^[0-9a-f]{7}$/.test(release)) throw new Error("name a commit by its first seven digits");
const { version } = JSON.parse(await readFile(join(buildRelease(release), "package.json"), "utf8"));
const abilities = {
  hasCharts: release !== FIRST_RELEASE,
  hasRollbacks: semver.gte(version, "0.2.0"),
  hasHelmRecords: semver.gte(version, "0.3.0"),
};
const config = configOf(release, abilities);
const hasHelm4 = semver.gt(version, LAST_WITH_HELM_3.version);

await using cleanup = new AsyncDisposableStack();
const [controlPlane, gitea] = await Promise.all([startControlPlane(), startGitea()]);
cleanup.defer(async () => controlPlane.stop());
cleanup.defer(async () => gitea.stop());
const cluster = cleanup.adopt(new KubeClient(controlPlane.address), async (each) => each.close());
const site = cleanup.use(await openSite(release, gitea));
let log = "";

function start(line: string, commit = release) {
  const helm = commit === release && hasHelm4 ? "helm" : "helm3";
  const child = spawn(
    process.execPath,
    ["--import", HOSTNAME_PATCH, mainOfRelease(commit), ...line.split(" ")],
    {
      cwd: site.folder,
      env: { ...site.env, PATH: pathWith(helm, "kustomize") },
    },
  );
  cleanup.defer(() => void child.kill("SIGKILL"));
  let stdout = "";
  child.stdout.on("data", (chunk) => {
    stdout += chunk;
    log += chunk;
  });
  child.stderr.on("data", (chunk) => {
    log += chunk;
  });
  return { child, exited: once(child, "close").then(([code]) => ({ code, stdout })) };
}

async function run(line: string, commit = release): Promise<string> {
  const { code, stdout } = await start(line, commit).exited;
  if (code !== 0) throw new Error(`lockstep ${line} exited with ${code}\n${log.slice(-4000)}`);
  return stdout;
}

async function until(what: string, check: () => Promise<boolean>): Promise<void> {
  await eventually(what, check).catch((error) => {
    throw new Error(`${error.message}\n${log.slice(-4000)}`);
  });
  process.stdout.write(`${release}: ${what}\n`);
}

async function untilInSync(commit: string): Promise<void> {
  // `carried` is left out, because what Helm 4 would change in it is held.
  const names = listAt(config, "stacks")
    .map((each) => textAt(each, "name") ?? "")
    .filter((name) => name !== "carried");
  await until(`every stack runs ${commit.slice(0, 7)}`, async () => {
    const statuses = await site.statuses();
    return names.every((name) => statuses[name]?.inSync && statuses[name].revision === commit);
  });
}

async function untilLive(key: string, value: string): Promise<void> {
  await until(`${key} is ${value}`, async () => {
    return summarize(await listObjects(cluster, NAMESPACE))[key] === value;
  });
}

/** Edits a ConfigMap by hand, and waits until the pull request with this number shows it. */
async function propose(name: string, value: string, number: number): Promise<void> {
  await editValue(cluster, name, value);
  await until(`pull request ${number} keeps ${value}`, async () =>
    (await site.pullRequests()).some((each) => each.number === number && each.body.includes(value)),
  );
}

async function play(): Promise<Record<string, StackOutput>> {
  const [first, second, third] = commitsOf(abilities);
  const installed = await site.commit("Open the shop", first);
  if (hasHelm4) await run("sync --stack carried", LAST_WITH_HELM_3.commit);
  const agent = start("run");
  await untilInSync(installed);
  const job = { apiVersion: "batch/v1", kind: "Job", namespace: NAMESPACE, name: "cleaned-up" };
  await cluster.delete(job);
  await untilInSync(await site.commit("Change a password and a chart's value", second));
  await until("the Secret has restarted web", async () => {
    const sets = { apiVersion: "apps/v1", kind: "ReplicaSet", namespace: NAMESPACE };
    return (await cluster.list(sets, "app=web")).length === 2;
  });

  await propose("declined", "4712", 1);
  await site.closePullRequest(1);
  await delay(SETTLE_MS);
  await propose("pending", "4711", 2);

  await run("suspend paused --reason upgrading");
  await delay(SETTLE_MS);
  await site.commit("Release what fails or is taken back", third);
  await untilLive("Deployment/db", "db:broken-2");
  if (abilities.hasRollbacks) await rollBack();
  await delay(SETTLE_MS);
  const output = await readOutput();
  agent.child.kill("SIGTERM");
  await agent.exited;
  return output;
}

async function rollBack(): Promise<void> {
  await untilLive("ConfigMap/north", "2");
  await until("undone has rolled itself back", async () => {
    const { undone } = await site.statuses();
    return objectAt(undone, "rollback") !== undefined;
  });
  await untilLive("Deployment/mill", "mill:1.0.0");
  await run("rollback parent --reason incident");
  await untilLive("ConfigMap/north", "1");
}

async function readOutput(): Promise<Record<string, StackOutput>> {
  const statuses = await site.statuses();
  const histories = abilities.hasRollbacks ? JSON.parse(await run("history -o json")).stacks : [];
  const entries = Object.entries(statuses).map(([name, { revision, rollback, suspended }]) => {
    const history = histories
      .find((each) => each.name === name)
      ?.rollouts.map(({ number, trigger, commit, start: startedAt, outcome }) => {
        return { number, trigger, commit, start: startedAt, outcome };
      });
    return [name, { revision, rollback, suspended, history }];
  });
  return Object.fromEntries(entries);
}

async function recordEmbedded(): Promise<string> {
  await commitFiles(site.clone, { branch: "small", files: SMALL_SHOP, message: "Open the shop" });
  await site.push("small");
  await site.configure(embeddedConfigOf(release));
  await run("sync");
  return shorten(await readFile(join(site.folder, "embedded/cluster/state.jsonl"), "utf8"));
}

/** Cuts the change log down to the last change of each object, which is a third of it. */
function shorten(state: string): string {
  const [header, ...changes] = state
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line.slice(line.indexOf("{"))));
  const kept = [...new Map(changes.map((each) => [String(each.place), each])).values()].filter(
    ({ object }) => object !== undefined && object.kind !== "Event",
  );
  const revision = changes.at(-1).revision - kept.length;
  const log = kept.map((each, index) => ({ ...each, revision: revision + index + 1 }));
  return [{ ...header, revision }, ...log].map((each) => encodeStateLine(each)).join("");
}

await copyFile(controlPlane.address.kubeconfig, join(site.folder, "kubeconfig"));
await cluster.create({ apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } });
await site.configure(config);
const output = await play();
const objects = await listObjects(cluster);
const embeddedState = await recordEmbedded();
await site.fetch();
await writeRecording(`${version}-${release}`, {
  config,
  objects,
  output,
  embeddedState,
  pullRequests: await site.pullRequests(),
  repository: await git(site.clone, ["fast-export", "--all"]),
});

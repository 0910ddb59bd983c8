import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { KubeClient } from "../support/cluster/kube-client.ts";
import { serveKubeletLogs } from "../support/cluster/kubelet-logs.ts";
import { commitFiles, makeRepository } from "../support/git/git-repository.ts";
import { configMapManifest, deployment } from "../support/manifests/kube-manifests.ts";
import { freePorts } from "../support/real/free-ports.ts";
import { startControlPlane } from "../support/real/start-control-plane.ts";
import { writeKubeconfig } from "../support/real/write-kubeconfig.ts";
import { AgentProcess } from "./agent-process.ts";
import { median } from "./median.ts";
import { renderTable } from "./render-table.ts";
import { namespaceObject, range } from "./workload.ts";

const MAIN = join(import.meta.dirname, "../../dist/main.js");
const CHILDREN = 1_000;
/** Each team has a namespace with ten children. */
const TEAMS = 100;
const USERS = 50;
const LOGS = 10;
const LOAD_MS = 120_000;

const plane = await startControlPlane();
const { folder } = plane.address;
const admin = new KubeClient(plane.address, "bench/1");
const [agentUser, ...users] = plane.address.spareUsers.filter(({ isAdmin }) => !isAdmin);
const [pagePort, probesPort] = await freePorts(2);
const streams = new AbortController();
let agent: AgentProcess | undefined;
let editCount = 0;

async function grant(name: string, namespace: string | undefined, rule: JsonObject): Promise<void> {
  const apiGroup = "rbac.authorization.k8s.io";
  const kind = namespace === undefined ? "ClusterRole" : "Role";
  const common = { apiVersion: `${apiGroup}/v1`, metadata: { name, namespace } };
  await admin.create({ ...common, kind, rules: [rule] });
  const subjects = [{ apiGroup, kind: "User", name }];
  await admin.create({
    ...common,
    kind: `${kind}Binding`,
    roleRef: { apiGroup, kind, name },
    subjects,
  });
}

async function prepare(): Promise<void> {
  await grant(agentUser.name, undefined, { apiGroups: ["*"], resources: ["*"], verbs: ["*"] });
  for (const team of range(TEAMS)) await admin.create(namespaceObject(`team-${team}`));
  const rule = {
    apiGroups: ["", "lockstep.dev"],
    resources: ["stacks", "pods/log"],
    verbs: ["get"],
  };
  for (const team of range(USERS)) await grant(users[team].name, `team-${team}`, rule);
  const files = range(CHILDREN).flatMap((child) => {
    const name = `app-${child}`;
    const spec = { namespace: `team-${child % TEAMS}`, source: { path: `apps/${name}` } };
    const stack = { apiVersion: "lockstep.dev/v1", kind: "Stack", metadata: { name }, spec };
    return [
      [`cluster/${name}.json`, JSON.stringify(stack)],
      [`apps/${name}/settings.json`, JSON.stringify(configMapManifest(name, { value: "git" }))],
      ...(child < LOGS ? [[`apps/${name}/web.json`, JSON.stringify(deployment("web"))]] : []),
    ];
  });
  await commitFiles(await makeRepository(join(folder, "repository.git")), {
    files: Object.fromEntries(files),
  });
}

async function restartAgent(settings: JsonObject): Promise<void> {
  await agent?.stop();
  const user = { ...plane.address, token: agentUser.token };
  const kubeconfig = await writeKubeconfig(join(folder, "agent.kubeconfig"), user);
  const source = { url: "repository.git", path: "cluster" };
  const config = {
    cluster: { name: "bench", connect: "kubeconfig", kubeconfig },
    agent: { page: `127.0.0.1:${pagePort}`, probes: `127.0.0.1:${probesPort}`, ...settings },
    stacks: [{ name: "all", source, children: { from: ["lockstep"] } }],
  };
  await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
  agent = new AgentProcess({ main: MAIN, folder, probesPort, profilePrefix: undefined });
  await agent.untilInSync(CHILDREN + 1);
  await agent.untilIdle(1_000);
}

async function open(path: string, team: number): Promise<Response> {
  const headers = { authorization: `Bearer ${users[team].token}` };
  const response = await fetch(`http://127.0.0.1:${pagePort}${path}`, {
    headers,
    signal: streams.signal,
  });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  return response;
}

async function timeOverview(): Promise<number> {
  const startMs = performance.now();
  await (await open("/", 0)).text();
  return performance.now() - startMs;
}

/** Edits a child that was not edited before, so that no revert is rate-limited. */
async function timeRevert(): Promise<number> {
  editCount += 1;
  const namespace = `team-${editCount % TEAMS}`;
  const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name: `app-${editCount}` };
  await admin.patch(
    target,
    { merge: { data: { value: "edited" } } },
    { fieldManager: "kubectl-edit" },
  );
  const startMs = performance.now();
  while (textAt(await admin.get(target), "data", "value") !== "git") await delay(5);
  return performance.now() - startMs;
}

/** The median of one measurement a second. Each follows an edit, so that no page is cached. */
async function sample(durationMs: number, measure = timeRevert): Promise<number> {
  const timesMs: number[] = [];
  for (const endMs = Date.now() + durationMs; Date.now() < endMs; await delay(1_000)) {
    if (measure !== timeRevert) await timeRevert().then(async () => delay(500));
    timesMs.push(await measure());
  }
  return median(timesMs);
}

/** Opens the users' pages and logs, all at once and for the first time. Rejects if one ends. */
async function followPagesAndLogs(): Promise<void> {
  const logs = range(LOGS).map(async (team) => {
    const namespace = `team-${team}`;
    const [pod] = await admin.list({ apiVersion: "v1", kind: "Pod", namespace });
    const name = textAt(pod, "metadata", "name");
    const query = `id=Deployment.apps/${namespace}/web&namespace=${namespace}&pod=${name}&container=web`;
    return open(`/stacks/app-${team}/log?${query}&follow`, team);
  });
  const pages = range(USERS).map(async (team) => open("/events", team));
  await Promise.race(
    [...logs, ...pages].map(async (response) =>
      (await response).body?.pipeTo(new WritableStream()),
    ),
  );
  throw new Error("a stream has ended");
}

const stopKubelet = await serveKubeletLogs(admin, (response) => {
  const timer = setInterval(
    () => response.write(`${new Date().toISOString()} GET /cart 200\n`),
    100,
  );
  response.on("close", () => clearInterval(timer));
});
try {
  await prepare();
  await restartAgent({});
  const rows: [string, number][] = [["overview, no login", await sample(20_000, timeOverview)]];
  await restartAgent({ auth: {} });
  rows.push(
    ["overview of ten, first visit", await timeOverview()],
    ["overview of ten, later", await sample(20_000, timeOverview)],
    ["overview of ten, after 20 s away", await delay(20_000).then(timeOverview)],
    ["revert, no visitors", await sample(30_000)],
  );
  const loaded = await Promise.race([sample(LOAD_MS), followPagesAndLogs()]);
  rows.push([`revert, ${USERS} pages and ${LOGS} logs`, Number(loaded)]);
  process.stdout.write(
    renderTable([["", "ms"], ...rows.map(([name, ms]) => [name, ms.toFixed(1)])]),
  );
} finally {
  streams.abort();
  stopKubelet();
  await agent?.stop();
  await admin.close();
  await plane.stop();
}

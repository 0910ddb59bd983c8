import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { KubeClient } from "../support/cluster/kube-client.ts";
import { serveKubeletLogs } from "../support/cluster/kubelet-logs.ts";
import { commitFiles, makeRepository } from "../support/git/git-repository.ts";
import { configMapManifest, deployment, service } from "../support/manifests/kube-manifests.ts";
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
const GRAPHS = 10;
/** Each has five objects. */
const LARGE_STACK_PARTS = 100;
const READER = {
  apiGroups: ["", "lockstep.dev"],
  resources: ["stacks", "pods/log"],
  verbs: ["get"],
};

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

async function prepareChildren(): Promise<void> {
  for (const team of range(TEAMS)) await admin.create(namespaceObject(`team-${team}`));
  for (const team of range(USERS)) await grant(users[team].name, `team-${team}`, READER);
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

/** A stack whose Deployments form a tree of gates, each with four objects that support it. */
async function prepareLargeStack(): Promise<JsonObject> {
  await admin.create(namespaceObject("large"));
  for (const user of range(GRAPHS)) await grant(users[user].name, "large", READER);
  const objects = range(LARGE_STACK_PARTS).flatMap((part) => {
    const name = `part-${part}`;
    const after = `Deployment.apps/large/part-${Math.floor(part / 5)}@ready`;
    const envFrom = [{ configMapRef: { name } }, { secretRef: { name } }];
    return [
      configMapManifest(name, { value: "git" }),
      ...["Secret", "ServiceAccount"].map((kind) => ({
        apiVersion: "v1",
        kind,
        metadata: { name },
      })),
      service(name, { clusterIP: "None" }),
      deployment(name, {
        metadata: part === 0 ? {} : { annotations: { "lockstep.dev/after": after } },
        pod: { serviceAccountName: name, containers: [{ name, image: "web:1.0.0", envFrom }] },
      }),
    ];
  });
  const files = objects.map((object, index) => [`${index}.json`, JSON.stringify(object)]);
  await commitFiles(await makeRepository(join(folder, "large.git")), {
    files: Object.fromEntries(files),
  });
  return { name: "large", namespace: "large", source: { url: "large.git" } };
}

const PARENT = {
  name: "all",
  source: { url: "repository.git", path: "cluster" },
  children: { from: ["lockstep"] },
};

async function restartAgent(settings: JsonObject, stack: JsonObject = PARENT): Promise<void> {
  await agent?.stop();
  const user = { ...plane.address, token: agentUser.token };
  const kubeconfig = await writeKubeconfig(join(folder, "agent.kubeconfig"), user);
  const config = {
    cluster: { name: "bench", connect: "kubeconfig", kubeconfig },
    agent: { page: `127.0.0.1:${pagePort}`, probes: `127.0.0.1:${probesPort}`, ...settings },
    stacks: [stack],
  };
  await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
  agent = new AgentProcess({ main: MAIN, folder, probesPort, profilePrefix: undefined });
  await agent.untilInSync(stack === PARENT ? CHILDREN + 1 : 1);
  await agent.untilIdle(1_000);
}

async function open(path: string, team: number, signal = streams.signal): Promise<Response> {
  const headers = { authorization: `Bearer ${users[team].token}` };
  const response = await fetch(`http://127.0.0.1:${pagePort}${path}`, {
    headers,
    signal,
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
  return timeRevertOf(`team-${editCount % TEAMS}`, `app-${editCount}`);
}

async function timeRevertOf(namespace: string, name: string): Promise<number> {
  const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name };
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

type Row = readonly [name: string, ms: number];

async function measureTeams(): Promise<readonly Row[]> {
  await prepareChildren();
  await restartAgent({});
  const rows: Row[] = [["overview, no login", await sample(20_000, timeOverview)]];
  await restartAgent({ auth: {} });
  rows.push(
    ["overview of ten, first visit", await timeOverview()],
    ["overview of ten, later", await sample(20_000, timeOverview)],
    ["overview of ten, after 20 s away", await delay(20_000).then(timeOverview)],
    ["revert, no visitors", await sample(30_000)],
  );
  const loaded = await Promise.race([sample(LOAD_MS), followPagesAndLogs()]);
  return [...rows, [`revert, ${USERS} pages and ${LOGS} logs`, Number(loaded)]];
}

/** Reverts edits in a large stack, in turn without viewers and while ten users follow its graph. */
async function measureGraphs(): Promise<readonly Row[]> {
  await restartAgent({ auth: {} }, await prepareLargeStack());
  const path = "/stacks/large?tab=graph";
  const startMs = performance.now();
  const page = await (await open(path, 0)).text();
  const firstMs = performance.now() - startMs;
  if (!page.includes("graph-drawing")) throw new Error("the page has no graph");
  const timesMs: [alone: number[], watched: number[]] = [[], []];
  const perRound = 15;
  for (const round of range(4)) {
    const viewers = new AbortController();
    for (const user of range(round % 2 === 0 ? 0 : GRAPHS)) {
      const { body } = await open(`/events?page=${encodeURIComponent(path)}`, user, viewers.signal);
      body?.pipeTo(new WritableStream()).catch(() => undefined);
    }
    for (const index of range(perRound)) {
      // Uneven pauses let some edits arrive while the graphs are drawn.
      await delay(100 + ((index * 137) % 500));
      timesMs[round % 2].push(await timeRevertOf("large", `part-${round * perRound + index}`));
    }
    viewers.abort();
  }
  const [aloneMs, watchedMs] = timesMs.map(median);
  const [aloneMeanMs, watchedMeanMs] = timesMs.map(
    (times) => times.reduce((sum, ms) => sum + ms) / times.length,
  );
  const ratio = (watchedMs / aloneMs).toFixed(2);
  return [
    ["graph of 500 objects, first visit", firstMs],
    ["revert among 500 objects, no visitors", aloneMs],
    [`revert, ${GRAPHS} open graphs: ${ratio} times as long (target: at most 2)`, watchedMs],
    ["mean, no visitors", aloneMeanMs],
    [`mean, ${GRAPHS} open graphs`, watchedMeanMs],
  ];
}

const stopKubelet = await serveKubeletLogs(admin, (response) => {
  const timer = setInterval(
    () => response.write(`${new Date().toISOString()} GET /cart 200\n`),
    100,
  );
  response.on("close", () => clearInterval(timer));
});
try {
  await grant(agentUser.name, undefined, { apiGroups: ["*"], resources: ["*"], verbs: ["*"] });
  const rows = process.argv.includes("graphs") ? await measureGraphs() : await measureTeams();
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

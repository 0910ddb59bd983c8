import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { KubeClient } from "../support/cluster/kube-client.ts";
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
const GRAPHS = 10;
/** Each has five objects. */
const LARGE_STACK_PARTS = 100;
const READER = {
  apiGroups: ["lockstep.dev"],
  resources: ["stacks"],
  verbs: ["get"],
};

const plane = await startControlPlane();
const { folder } = plane.address;
const admin = new KubeClient(plane.address, "bench/1");
const [agentUser, ...users] = plane.address.spareUsers.filter(({ isAdmin }) => !isAdmin);
const [pagePort, probesPort] = await freePorts(2);
let agent: AgentProcess | undefined;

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

async function startAgent(stack: JsonObject): Promise<void> {
  const user = { ...plane.address, token: agentUser.token };
  const kubeconfig = await writeKubeconfig(join(folder, "agent.kubeconfig"), user);
  const config = {
    cluster: { name: "bench", connect: "kubeconfig", kubeconfig },
    agent: { page: `127.0.0.1:${pagePort}`, probes: `127.0.0.1:${probesPort}`, auth: {} },
    stacks: [stack],
  };
  await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
  agent = new AgentProcess({ main: MAIN, folder, probesPort, profilePrefix: undefined });
  await agent.untilInSync(1);
  await agent.untilIdle(1_000);
}

async function open(
  path: string,
  user: number,
  signal: AbortSignal | null = null,
): Promise<Response> {
  const headers = { authorization: `Bearer ${users[user].token}` };
  const response = await fetch(`http://127.0.0.1:${pagePort}${path}`, {
    headers,
    signal,
  });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  return response;
}

async function timeRevert(namespace: string, name: string): Promise<number> {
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

type Row = readonly [name: string, ms: number];

/** Reverts edits in a large stack, in turn without viewers and while ten users follow its graph. */
async function measureGraphs(): Promise<readonly Row[]> {
  await startAgent(await prepareLargeStack());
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
      timesMs[round % 2].push(await timeRevert("large", `part-${round * perRound + index}`));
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

try {
  await grant(agentUser.name, undefined, { apiGroups: ["*"], resources: ["*"], verbs: ["*"] });
  const rows = await measureGraphs();
  process.stdout.write(
    renderTable([["", "ms"], ...rows.map(([name, ms]) => [name, ms.toFixed(1)])]),
  );
} finally {
  await agent?.stop();
  await admin.close();
  await plane.stop();
}

import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, test } from "vitest";
import { type JsonObject, listAt, textAt } from "../../src/core/model/object/json.ts";
import { stackDocument } from "../support/agent/child-stacks.ts";
import { LAST_RELEASE } from "../support/real/release-builds.ts";
import { earlierAgentImage, extractEarlierRelease, IMAGES } from "./images/built-images.ts";
import { BUILD_TIMEOUT_MS } from "./images/engine.ts";
import { shopImage } from "./images/small-images.ts";
import { isReady, until } from "./support/cluster.ts";
import { openScenario } from "./support/scenario.ts";
import { configMap, deployment, imageOf, valueOf } from "./support/shop.ts";

let archive = "";
beforeAll(async () => {
  archive = await earlierAgentImage();
}, BUILD_TIMEOUT_MS);

const BUSYBOX = "registry.example/busybox:1";

/** One second of requests for each of the two earlier pods. */
const REFUSALS_MAX = 10;

/** Asks for the status five times a second, and keeps a page open. It stops by itself after ten minutes. */
const VISITOR = `
  const token = fs.readFileSync("/var/run/secrets/kubernetes.io/serviceaccount/token");
  const options = { agent: false, headers: { authorization: "Bearer " + token } };
  async function repeat(path, count, pauseMs, onAnswer) {
    for (let index = 0; index < count; index += 1) {
      onAnswer(await new Promise((resolve) => {
        http.get(process.argv[1] + path, options, (response) => {
          response.resume().on("close", () => resolve(response.complete ? response.statusCode : "cut off"));
        }).on("error", ({ code }) => resolve(new Date().toISOString() + " " + code));
      }));
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
  setTimeout(process.exit, 600_000);
  repeat("/events?page=/stacks/shop", 600, 1000, () => {});
  repeat("/status.json", 3000, 200, (answer) => console.log(String(answer)));`;

/** A release with a hook, which runs for this long. Only `db` changes. */
function release(version: string, hookSeconds: number) {
  const hook = {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "migrate", annotations: { "helm.sh/hook": "pre-install,pre-upgrade" } },
    spec: {
      template: {
        metadata: { labels: { app: "migrate" } },
        spec: {
          restartPolicy: "Never",
          containers: [{ name: "migrate", image: BUSYBOX, args: ["sleep", String(hookSeconds)] }],
        },
      },
    },
  };
  return {
    "shop/migrate.json": JSON.stringify(hook),
    "shop/db.yaml": deployment("db", { version }),
    "shop/api.yaml": deployment("api", { version: "1.4.0", secret: "db" }),
  };
}

test(`an upgrade from two replicas of ${LAST_RELEASE} in mid-hook reruns no hook and restarts no pod, and the new agents fail no request in a rolling update`, async (context) => {
  const { expect } = context;
  const scenario = await openScenario("earlier", context);
  const { agentNamespace, cluster, namespace, repository, source } = scenario;
  await cluster.loadImage(archive);
  const folder = await mkdtemp(join(cluster.access.folder, "release-"));
  await extractEarlierRelease(folder, "charts");
  await cluster.api.create({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace, name: "db", labels: { "lockstep.dev/watched-by": "lockstep" } },
    stringData: { PASSWORD: "first" },
  });
  const first = await repository.commit({
    "root/shop.yaml": stackDocument("shop", { source: { path: "shop" } }),
    "shop/map.yaml": configMap("app", "first"),
    ...release("1.4.0", 0),
  });
  const stacks = [
    { name: "platform", source: { ...source, path: "root" }, children: { from: ["lockstep"] } },
  ];
  const installation = { stacks, agent: { auth: {} }, set: ["replicas=2"] };
  async function untilAgentsRun(image: string): Promise<void> {
    await until(`two agents run ${image}`, async () => {
      const pods = await cluster.pods(agentNamespace);
      return pods.length === 2 && pods.every((pod) => isReady(pod) && imageOf(pod) === image);
    });
  }
  const chart = join(folder, "charts/lockstep");
  await scenario.install({ ...installation, image: IMAGES.earlierAgent, chart });
  await scenario.inSync("platform", first);
  await untilAgentsRun(IMAGES.earlierAgent);
  const [api] = await cluster.pods(namespace, "app=api");

  const binding = `create rolebinding visitor --clusterrole=lockstep-viewer --serviceaccount=${namespace}:default`;
  await cluster.kubectl(["-n", namespace, ...binding.split(" ")]);
  const service = {
    apiVersion: "v1",
    kind: "Service",
    namespace: agentNamespace,
    name: "lockstep",
  };
  const url = `http://${textAt(await cluster.api.get(service), "spec", "clusterIP")}:8080`;
  const visitor = { image: IMAGES.agent, command: ["node", "-e", VISITOR, url] };
  await cluster.startPod({ namespace, name: "visitor" }, visitor);

  async function readAnswers(): Promise<readonly string[]> {
    return (await cluster.kubectl(["-n", namespace, "logs", "visitor"])).trim().split("\n");
  }

  /** The images of all pods that have run the hook or the database, by uid. */
  const seen = new Map();
  async function recordPods(): Promise<number> {
    for (const pod of await cluster.pods(namespace, "app in (db, migrate)")) {
      seen.set(pod.metadata.uid, imageOf(pod));
    }
    return seen.size;
  }
  await recordPods();
  const second = await repository.commit(release("1.5.0", 60));
  await until("the hook runs", async () => (await recordPods()) === 3);
  await scenario.install(installation);
  await untilAgentsRun(IMAGES.agent);
  await until("the rollout ends", async () => {
    await recordPods();
    const status = await scenario.status("platform");
    return status?.inSync === true && status.revision === second;
  });
  const images = [...seen.values()].toSorted((a, b) => a.localeCompare(b));
  expect(images).toEqual([BUSYBOX, BUSYBOX, shopImage("1.4.0"), shopImage("1.5.0")]);
  const events = await cluster.api.list({ apiVersion: "v1", kind: "Event", namespace });
  const hookRuns = events.filter(
    ({ involvedObject, reason }) => involvedObject.kind === "Job" && reason === "SuccessfulCreate",
  );
  expect(hookRuns).toHaveLength(2);

  // This releases whatever the upgrade has held.
  const third = await repository.commit({
    "shop/map.yaml": configMap("app", "next"),
    "shop/migrate.json": release("1.5.0", 0)["shop/migrate.json"],
  });
  await scenario.inSync("platform", third);
  expect(await valueOf(cluster, namespace, "app")).toBe("next");
  expect((await cluster.pods(namespace, "app=api")).map(containerOf)).toEqual([containerOf(api)]);
  // A request to a pod that has vanished may fail only after minutes, and must not count for the next update.
  const { length: answerCount } = await readAnswers();
  await until("no request is pending", async () => (await readAnswers()).length > answerCount);
  const duringUpgrade = await readAnswers();
  // A pod of the earlier release stops as soon as it is deleted, which may be before kube-proxy has noticed.
  const accepted = duringUpgrade.filter(
    (answer) => !/(ECONNREFUSED|EHOSTUNREACH|ETIMEDOUT)$/.test(answer),
  );
  expect([...new Set(accepted)]).toEqual(["200"]);
  expect(duringUpgrade.length - accepted.length).toBeLessThanOrEqual(REFUSALS_MAX);

  for (const verb of ["restart", "status"]) {
    await cluster.kubectl(["-n", agentNamespace, "rollout", verb, "deployment/lockstep"]);
  }
  await untilAgentsRun(IMAGES.agent);
  expect([...new Set((await readAnswers()).slice(duringUpgrade.length))]).toEqual(["200"]);
});

function containerOf(pod: JsonObject): string | undefined {
  return textAt(listAt(pod, "status", "containerStatuses")[0], "containerID");
}

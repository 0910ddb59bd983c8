import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import type { Right } from "../../../../src/web/http/route-table.ts";
import { objectRoutes } from "../../../../src/web/objects/routes.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const POD = "id=Pod/shop/web";
const LOG = `${POD}&namespace=shop&pod=web&container=app`;
const MANIFESTS = {
  "pod.yaml": `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: app, image: "web:1.0.0", env: [{name: DB_PASSWORD, value: hunter2hunter2}]}]}}`,
  "secret.yaml": `{apiVersion: v1, kind: Secret, metadata: {name: db, annotations: {copy: c2VzYW1l}}, data: {word: c2VzYW1l}}`,
};
const CRASHING = {
  state: { waiting: { reason: "CrashLoopBackOff", message: "back-off 5m0s" } },
  lastState: { terminated: { reason: "OOMKilled", exitCode: 137, message: "<b>last words</b>" } },
};

/** Runs the stack `shop`, whose pod `web` has a container in the given state and a failed probe. */
async function runShop(container: JsonObject = CRASHING, logs = {}) {
  const agent = runFakeManager();
  const { clock, cluster, hooks, manager } = agent;
  Object.assign(cluster, logs);
  const sent: unknown[] = [];
  const receiver = { send: async (each: unknown) => sent.push(each) > 0, close: async () => {} };
  hooks.portsOf = () => ({ receivers: [receiver] });
  agent.repository("shop").commit(MANIFESTS);
  await agent.install({ shop: { gates: { progressDeadline: "2m" } } });
  const pod = cluster.objects.get(keyFrom("Pod/shop/web"));
  cluster.put({
    apiVersion: "v1",
    kind: "Event",
    metadata: { name: "web.1", namespace: "shop", creationTimestamp: "1970-01-01T00:16:50Z" },
    involvedObject: pod?.["metadata"] ?? {},
    type: "Warning",
    reason: "Unhealthy",
    message: "Readiness probe failed: <i>probe output</i>",
  });
  const containerStatuses = [{ name: "app", ready: false, restartCount: 3, ...container }];
  const conditions = [{ type: "Ready", status: "False" }];
  cluster.put({ ...pod, status: { phase: "Running", conditions, containerStatuses } });
  await clock.advance(15_000);

  async function get(page: "object" | "log", search: string, ...kinds: Right["kind"][]) {
    async function may({ kind }: Right): Promise<boolean> {
      return kinds.includes(kind);
    }
    const visitor = {
      read: () => manager.view.read(),
      watch: (onChange) => manager.view.watch(onChange),
      user: "dev",
      key: "dev",
      may,
    };
    const route = objectRoutes().find(({ path }) => path.endsWith(page));
    const query = new URLSearchParams(search);
    const reply = await route?.handle({ visitor, params: { stack: "shop" }, query, nowMs: 0 });
    if (reply === undefined || !("open" in reply)) return `${reply?.status} ${reply?.body}`;
    const body = new PassThrough();
    reply.open(body);
    return text(body);
  }
  function status() {
    return agent.statusOf("shop")?.objects.find(({ id }) => id === "Pod/shop/web");
  }
  return { ...agent, get, sent, status };
}

describe("a failing pod", () => {
  test("has its exit and Event in the status, and receivers get no text that it wrote", async () => {
    const { sent, status } = await runShop();
    expect(status()).toMatchObject({
      cause: { container: "app", lastExit: { reason: "OOMKilled", code: 137 } },
      warning: { reason: "Unhealthy", message: expect.stringContaining("probe output") },
    });
    expect(JSON.stringify(status())).not.toContain("last words");
    expect(JSON.stringify(sent)).toContain(
      "container app last exited with code 137 (OOMKilled) (last Warning Event: Unhealthy)",
    );
    expect(JSON.stringify(sent)).not.toMatch(/probe output|last words/);
  });

  test("that runs but is not ready is named before the deadline, and after it", async () => {
    const { clock, status } = await runShop({ state: { running: {} } });
    const message = expect.stringContaining("container app runs, but is not ready");
    const warning = { reason: "Unhealthy" };
    expect(status()).toMatchObject({ conditions: [{ type: "Waiting", message }], warning });
    await clock.advance(120_000);
    const cause = { pod: "web", reason: "ProgressDeadlineExceeded", message };
    expect(status()).toMatchObject({ phase: "Stalled", cause, warning });
  });

  test("keeps its cause if Events may not be listed, and the status and page say so", async () => {
    const { clock, cluster, get, status } = await runShop();
    cluster.onRequest = (line) => {
      if (line === "list Event") throw new ClusterError("forbidden", "no");
    };
    await clock.advance(30_000);
    expect(status()?.warning?.message).toBe("its Events could not be listed (forbidden)");
    expect(await get("object", POD)).toMatch(/^200 .*OOMKilled.*may not list events/s);
  });
});

describe("an object's page", () => {
  test.each<[Right["kind"][], string[]]>([
    [[], []],
    [["log"], ["last words", "Previous log"]],
    [["object"], ["kind:</span> Pod"]],
  ])("with the rights %j shows %j", async (rights, expected) => {
    const { get } = await runShop();
    const tabs = [POD, `${POD}&tab=manifest`].map(async (each) => get("object", each, ...rights));
    const html = (await Promise.all(tabs)).join("");
    const parts = ["last words", "Previous log", "kind:</span> Pod", "hunter2", "<b>", "<i>"];
    expect(parts.filter((each) => html.includes(each))).toEqual(expected);
    expect(html).toContain("&lt;i&gt;probe output");
  });

  test.each<[Right["kind"][], string[]]>([
    [[], ["kubectl logs -n shop web -c app --previous.", "kubectl get -n shop pod/web -o yaml."]],
    [["log"], [">Logs</a>", "kubectl get -n shop pod/web -o yaml."]],
    [
      ["log", "object"],
      [">Logs</a>", ">Manifest</a>"],
    ],
  ])("with the rights %j offers %j", async (rights, expected) => {
    const html = (await (await runShop()).get("object", POD, ...rights)).replaceAll("</code>", "");
    const offers = [
      ">Logs</a>",
      ">Manifest</a>",
      "kubectl logs -n shop web -c app --previous.",
      "kubectl get -n shop pod/web -o yaml.",
    ];
    expect(offers.filter((each) => html.includes(each))).toEqual(expected);
  });

  test("shows a pod's age and node, and marks only the declared field that differs", async () => {
    const { clock, cluster, get } = await runShop();
    const pod = cluster.objects.get(keyFrom("Pod/shop/web"));
    const metadata = { ...objectAt(pod, "metadata"), creationTimestamp: "1969-12-31T23:55:00Z" };
    const env = [{ name: "DB_PASSWORD", value: "another-password" }];
    const containers = [{ name: "app", image: "web:0.9.0", env, tty: true }];
    cluster.onRequest = (line) => {
      if (!/^(get|list|watch)/.test(line)) throw new ClusterError("forbidden", "no");
    };
    cluster.put({ ...pod, metadata, spec: { containers, nodeName: "worker-2" } });
    await clock.advance(1_000);
    expect(await get("object", POD)).toMatch(/"Age"><time[^>]*>5m<.*"Node">worker-2</);
    const html = await get("object", `${POD}&tab=manifest`, "object");
    const changes = [...html.matchAll(/<(ins|del) .*?<code>(.*?)</g)].map((each) => each.slice(1));
    expect(changes).toEqual([
      ["del", "image: web:0.9.0"],
      ["ins", "image: web:1.0.0"],
    ]);
  });

  test("gives the next step for its own failure, and not for another object's", async () => {
    const { get } = await runShop();
    expect(await get("object", POD)).toMatch(/Next step.*memory limit/s);
    expect(await get("object", "id=Secret/shop/db")).not.toContain("Next step");
  });

  test("lists a repeated Event three times at most", async () => {
    const { cluster, get } = await runShop();
    const event = cluster.objects.get(keyFrom("Event/shop/web.1"));
    for (const number of [2, 3, 4, 5]) {
      const metadata = { ...objectAt(event, "metadata"), name: `web.${number}`, uid: `${number}` };
      cluster.put({ ...event, metadata, message: `attempt ${number}` });
    }
    expect((await get("object", POD)).match(/class="tag">Unhealthy/g)).toHaveLength(3);
  });

  test("shows its own drift", async () => {
    const { clock, cluster, get } = await runShop();
    cluster.remove("Secret/shop/db");
    await clock.advance(5_000);
    expect(await get("object", "id=Secret/shop/db")).toMatch(/>Drift.*deleted/s);
    expect(await get("object", POD)).not.toContain(">Drift");
  });

  test("shows a Secret's keys and none of its values", async () => {
    const html = await (await runShop()).get("object", "id=Secret/shop/db&tab=manifest", "object");
    expect(html.match(/word:<\/span> \(secret\)/g)).toHaveLength(2);
    expect(html).not.toMatch(/c2VzYW1l|sesame/);
  });

  test("does not exist for an object of the cluster that the stack does not have", async () => {
    const { get } = await runShop();
    expect(await get("object", "id=Event/shop/web.1", "object")).toMatch(/^404 /);
  });
});

describe("a log", () => {
  test("needs the right for the pod that is read", () => {
    const { needs } = objectRoutes().find(({ path }) => path.endsWith("log")) ?? {};
    const route = { params: { stack: "shop" }, query: new URLSearchParams(LOG) };
    expect(typeof needs === "function" && needs(route)).toEqual([
      { kind: "stack", verb: "get", stack: "shop" },
      { kind: "log", namespace: "shop", pod: "web" },
    ]);
  });

  test("that the visitor may not read is replaced by the command", async () => {
    const html = await (await runShop()).get("log", POD);
    expect(html).toMatch(/^403 .*kubectl logs -n shop web -c app --previous/s);
  });

  test("stays text, is masked, and says which right Lockstep lacks", async () => {
    const { get } = await runShop(CRASHING, {
      async *readLog() {
        yield ["\u001B[31m<script>\u001B[0m", "postgres://app:hunter2hunter2@db/shop"];
        throw new ClusterError("forbidden", "no");
      },
    });
    const html = await get("log", LOG, "log");
    expect(html).toMatch(/<code>&lt;script&gt;<\/code>.*may not get pods\/log.*<\/html>/s);
    expect(html).not.toContain("hunter2");
  });

  test.each(["namespace=shop&pod=other&container=app", "namespace=other&pod=web&container=app"])(
    "is not found for %s, which is not the object's pod",
    async (search) => {
      expect(await (await runShop()).get("log", `${POD}&${search}`, "log")).toMatch(/^404 /);
    },
  );
});

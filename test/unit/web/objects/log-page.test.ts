import { once } from "node:events";
import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { openMergedLog } from "../../../../src/agent/manager/merged-log.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { showLog } from "../../../../src/web/objects/log-page.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { eventually } from "../../../support/runner/eventually.ts";

const ID = "Deployment.apps/shop/web";
const LOGS = {
  "a/app": ["2030-01-31T12:00:01.000000002Z one", "2030-01-31T12:00:03.000900000Z four hunter2"],
  "a/proxy": ["2030-01-31T14:00:02.000000000+02:00 Two"],
  "b/app": ["2030-01-31T12:00:03.000100000Z three"],
};

function pod(name: string, containers = ["app"], restarts = 0) {
  const condition = restarts > 0 ? "failing" : "ready";
  return {
    name,
    namespace: "shop",
    condition,
    containers: containers.map((each) => ({ name: each, restarts })),
  };
}

const PODS = [pod("a", ["app", "proxy"]), pod("b", ["app"], 1)];

/** Opens a log. `after` runs when a container's lines are sent, and `ring` ends the pending waits. */
async function openLog(search: string, { pods = PODS, denied = [], after = async () => {} } = {}) {
  const requests = [];
  const timers = [];
  const clock = { now: () => 0, after: (_, callback) => (timers.push(callback), () => {}) };
  const cluster = {
    async *readLog(request, signal) {
      requests.push(request);
      yield LOGS[`${request.pod}/${request.container}`] ?? [];
      await after(request, signal);
    },
  };
  const deps = { cluster, clock, mask: (text) => text.replace("hunter2", "(secret)") };
  const inspection = {
    groups: [{ pods }],
    readLog: (request) => openMergedLog(request, deps),
  };
  const stack = { status: stackStatus({ objects: [objectStatus(ID)] }), inspect: () => inspection };
  const visitor = {
    user: "dev",
    read: () => ({ cluster: "prod", stacks: [stack] }),
    may: async (right) => !denied.includes(right.pod),
  };
  const query = new URLSearchParams(`id=${ID}&${search}`);
  const reply = await showLog({ visitor, params: { stack: "shop" }, query, nowMs: 0 }, new Map());
  const body = new PassThrough({ encoding: "utf8" });
  let text = "";
  body.on("data", (chunk) => {
    text += chunk;
  });
  const ended = once(body, "close").then(() => text);
  reply.open?.(body);
  async function ring() {
    (await eventually("a wait", () => timers.shift()))();
  }
  return { reply, requests, body, ended, ring, read: () => text };
}

async function hang(_, signal: AbortSignal) {
  await once(signal, "abort");
  signal.throwIfAborted();
}

test("a download has the masked lines of all containers in order of time", async () => {
  const { reply, ended } = await openLog("download&follow");
  expect(reply.headers).toEqual({ "Content-Disposition": 'attachment; filename="web.log"' });
  expect((await ended).split("\n")).toEqual([
    "# The last 1000 lines of each of 3 containers.",
    "2030-01-31T12:00:01.000Z a/app one",
    "2030-01-31T12:00:02.000Z a/proxy Two",
    "2030-01-31T12:00:03.000Z b/app three",
    "2030-01-31T12:00:03.000Z a/app four (secret)",
    "",
  ]);
});

test.each([
  ["filter=tWo", ["Two"]],
  ["filter=hunter", []],
  ["pod=a&container=app", ["one", "four (secret)"]],
  ["previous", ["three"]],
])("the page for %s shows %j", async (search, expected) => {
  const html = await (await openLog(search)).ended;
  expect([...html.matchAll(/<code>(.*?)</g)].map(([, line]) => line)).toEqual(expected);
});

test("only pods with the right are read, and the stream lasts only as long as those rights", async () => {
  const { reply, requests, ended } = await openLog("", { denied: ["a"] });
  expect(await ended).toContain("Logs need the right to get pods/log.");
  expect(requests.map((each) => each.pod)).toEqual(["b"]);
  expect(reply.needs).toEqual([{ kind: "log", namespace: "shop", pod: "b" }]);
  expect((await openLog("pod=a", { denied: ["a"] })).reply.status).toBe(403);
});

test.each([
  [["app"], 10, 300, "10 of 31 containers"],
  [["app", "proxy", "logs"], 20, 150, "20 of 91 containers"],
])("of many pods with %j, %i containers share the limits", async (names, count, lines, text) => {
  const ready = Array.from({ length: 30 }, (_, index) => pod(`p${index}`, names));
  const { requests, ended } = await openLog("", { pods: [...ready, pod("z", ["app"], 1)] });
  expect(await ended).toContain(text);
  expect(requests).toHaveLength(count);
  expect(requests[0]).toMatchObject({ pod: "z", lines, bytes: Math.floor(2 ** 23 / count) });
});

async function failOrHang({ pod: name, container }, signal) {
  if (container === "proxy") throw new ClusterError("invalid", "it is waiting to start");
  if (name === "b") await hang(undefined, signal);
}

test("a container that fails or hangs is named, and does not hide the others", async () => {
  const { ended, ring } = await openLog("download&filter=one", { after: failOrHang });
  await ring();
  expect(await ended).toMatch(
    /one\n- a\/proxy .*waiting to start\n- b\/app .*not answer in time\n$/,
  );
});

test("a followed log shows its lines while it is open, and stops reading when the visitor leaves", async () => {
  const signals = [];
  const { body, read, ring } = await openLog("follow", {
    after: async (_, signal) => hang(signals.push(signal), signal),
  });
  await ring();
  await eventually("the lines", () => /one.*Two.*three.*four/.test(read()));
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, false]);
  body.destroy();
  await eventually("the end", () => signals.every(({ aborted }) => aborted));
});

import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { decodeRelease, listRecords } from "../../../../src/agent/source/release/helm-storage.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { CHART, CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { FLUX_PARENT, FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { configMapManifest, withMetadata } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const FILE = "clusters/prod/db.yaml";
const CHILD = "shop-db-helm";
const DB = "ConfigMap/shop/db";
const FLUX = "helm-controller";
const POLLER = {
  apiVersion: "v1",
  kind: "ServiceAccount",
  metadata: { name: "poller", namespace: "shop" },
};
const POLLER_TEXT = `\n---\n${JSON.stringify(POLLER)}`;

function releaseAt(x: string, spec: JsonObject = {}): Record<string, string> {
  return { [FILE]: helmRelease("db", { values: { x }, ...spec }) };
}

/** A record that Helm wrote, of the ConfigMap `db` with the value `x`. */
function helmsRecord(version: number, x: string, status = "deployed", by = "helm"): JsonObject {
  const labels = { owner: "helm", name: "db", status, version: String(version) };
  const metadata = { name: `sh.helm.release.v1.db.v${version}`, namespace: "shop", labels };
  const release = {
    manifest: configMapText("db", x) + (x === "polling" ? POLLER_TEXT : ""),
    chart: {},
    config: { x },
    info: { status },
  };
  const data = {
    release: btoa(gzipSync(JSON.stringify({ ...release, namespace: "shop" })).toString("base64")),
  };
  return applyObject(undefined, { apiVersion: "v1", kind: "Secret", metadata, data }, by);
}

/** @param records If there are any, Helm has installed the ConfigMap with the value `a`. */
async function runRelease(files: Record<string, string>, records: readonly JsonObject[] = []) {
  const registry = { isDown: false };
  const renderer: Renderer = {
    ...CHART_RENDERER,
    async prepare(file, context) {
      if (registry.isDown) throw new SourceError("unreachable", "the registry is down");
      const job = await CHART_RENDERER.prepare(file, context);
      return {
        ...job,
        chartKey: job.key,
        run: async () =>
          (await job.run()).map((each) => ({
            ...each,
            text: each.text + (context.helm.values["x"] === "polling" ? POLLER_TEXT : ""),
            isInRelease: true,
          })),
        readChart: async () => ({ chart: {}, config: context.helm.values }),
      };
    },
  };
  const manager = runFakeManager();
  manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
  const annotations = {
    "meta.helm.sh/release-name": "db",
    "meta.helm.sh/release-namespace": "shop",
  };
  const installed = configMapManifest("db", { x: "a" }, { namespace: "shop", annotations });
  if (records.length > 0) manager.cluster.put(applyObject(undefined, installed, "helm"));
  for (const each of records) manager.cluster.put(each);
  const settings = { ...FLUX_PARENT, children: { from: ["flux", "lockstep"] } };
  const agent = await runParent({ ...FLUX_SOURCES, ...files }, settings, manager);
  return {
    ...agent,
    registry,
    warnings: () => agent.statusOf(CHILD)?.lints.filter(({ where }) => where === "helm.record"),
    /** Each record's number, status and value, oldest first. */
    async history(): Promise<readonly string[]> {
      const all = await listRecords(agent.cluster, { namespace: "shop", name: "db" }, "all");
      return all.toReversed().map((each) => {
        const release = decodeRelease(each);
        expect(textAt(release, "info", "status")).toBe(each.status);
        return `${each.number} ${each.status} ${textAt(release, "config", "x")}`;
      });
    },
  };
}

test("each rollout of a HelmRelease gets a record, up to maxHistory, and a restart adds none", async () => {
  const agent = await runRelease(releaseAt("a", { maxHistory: 2 }));
  expect(await agent.history()).toEqual(["1 deployed a"]);
  await agent.push(releaseAt("b", { maxHistory: 2 }));
  await agent.push(releaseAt("c", { maxHistory: 2 }));
  await agent.restart();
  await agent.push({ "README.md": "unrelated" });
  expect(agent.cluster.requests).not.toContain("list Secret");
  expect(await agent.history()).toEqual(["2 superseded b", "3 deployed c"]);
});

test("a restart at a later commit that leaves a HelmRelease as it is stores no revision for it", async () => {
  const agent = await runRelease(releaseAt("a"));
  await agent.uninstall();
  agent.commit({ "README.md": "unrelated" });
  agent.cluster.requests.length = 0;
  agent.declare({ prod: agent.prod });
  await agent.clock.advance(10_000);
  expect(agent.statusOf(CHILD)?.inSync).toBe(true);
  const requests = agent.cluster.requests.filter((line) => line.includes(`${CHILD}.revisions`));
  expect(requests).toEqual([`read Secret/agents/lockstep-${CHILD}.revisions`]);
});

test("a take-over that changes nothing leaves Helm's record as the newest", async () => {
  const agent = await runRelease(releaseAt("a"), [helmsRecord(3, "a")]);
  expect(await agent.history()).toEqual(["3 deployed a"]);
  await agent.push(releaseAt("b"));
  expect(await agent.history()).toEqual(["3 superseded a", "4 deployed b"]);
});

test.each([
  ["a", true],
  ["b", true],
  ["b", false],
])(
  "a second take-over continues from Flux's upgrades to %s (restarted: %s)",
  async (x, restarts) => {
    const agent = await runRelease(releaseAt("a"));
    await agent.editState("prod", { switched: "prod=tool" });
    await agent.push(releaseAt(x));
    const creationTimestamp = new Date(agent.clock.now()).toISOString();
    agent.cluster.put(helmsRecord(1, "a", "superseded"));
    const record = helmsRecord(5, x, "deployed", FLUX);
    agent.cluster.put({
      ...record,
      metadata: { ...objectAt(record, "metadata"), creationTimestamp },
    });
    const { uid = "" } = objectAt(agent.cluster.objects.get(keyFrom(DB)), "metadata") ?? {};
    const upgraded = configMapManifest("db", { x }, { namespace: "shop", uid });
    agent.cluster.put(applyObject(undefined, upgraded, FLUX));
    await (restarts ? agent.restart() : agent.clock.advance(10_000));
    await agent.editState("prod", { switched: "prod=lockstep" });
    expect(agent.statusOf(CHILD)).toMatchObject({ inSync: true, helmRevision: 5 });
    expect(agent.warnings()).toEqual([]);
    expect(await agent.history()).toEqual(["1 superseded a", `5 deployed ${x}`]);
    await agent.push(releaseAt("c"));
    await agent.push(releaseAt("d"));
    expect(agent.statusOf(CHILD)?.helmRevision).toBe(7);
  },
);

test("an unfinished record of Helm is marked as failed, and the next number does not change the revision", async () => {
  const records = [helmsRecord(3, "a"), helmsRecord(4, "b", "pending-upgrade")];
  const agent = await runRelease(releaseAt("a"), records);
  await agent.restart();
  expect(await agent.history()).toEqual(["3 superseded a", "4 failed b", "5 deployed a"]);
  expect(agent.statusOf(CHILD)?.helmRevision).toBe(4);
});

test.each([
  ["no records", {}, [], []],
  ["Helm's records", {}, [helmsRecord(3, "a")], ["3 superseded a", "4 deployed b"]],
  ["record: true", { record: true }, [], ["1 deployed b"]],
  ["record: false", { record: false }, [helmsRecord(3, "a")], ["3 deployed a"]],
])("a Stack with %s gets the right history", async (_, settings, records, history) => {
  const helm = { chart: CHART, releaseName: "db", values: { x: "b" }, ...settings };
  const agent = await runRelease(
    { [FILE]: stackDocument("db", { namespace: "shop", helm }) },
    records,
  );
  expect(agent.statusOf("db")?.inSync).toBe(true);
  expect(await agent.history()).toEqual(history);
});

test("a suspended HelmRelease gets no record, even if it matches Git", async () => {
  const agent = await runRelease(releaseAt("a", { suspend: true }), [helmsRecord(3, "old")]);
  expect(await agent.history()).toEqual(["3 deployed old"]);
});

test("a failed rollout is recorded beside the deployed one, and again when it succeeds", async () => {
  const agent = await runRelease(releaseAt("a"));
  agent.cluster.onRequest = (line) => {
    if (line === "apply ConfigMap/shop/db") throw new ClusterError("forbidden", "denied");
  };
  await agent.push(releaseAt("b"));
  expect(await agent.history()).toEqual(["1 deployed a", "2 failed b"]);
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(400_000);
  expect(await agent.history()).toEqual(["1 superseded a", "2 failed b", "3 deployed b"]);
});

test.each([
  ["Lockstep's", []],
  ["Helm's", [helmsRecord(1, "a")]],
])("a rollback to a record of %s needs no registry", async (_, records) => {
  const agent = await runRelease(releaseAt("a"), records);
  await agent.push(releaseAt("b"));
  agent.registry.isDown = true;
  await agent.restart();
  requestRollback(agent.cluster, CHILD, agent.clock.now());
  await agent.clock.advance(10_000);
  expect(await agent.history()).toEqual(["1 superseded a", "2 superseded b", "3 deployed a"]);
});

test.each([
  ["shares a field", "a", {}, ["1 superseded a", "2 superseded a", "3 deployed a"]],
  ["is reverted", "b", {}, ["1 superseded a", "2 superseded b", "3 deployed a"]],
  ["is not reverted", "b", { driftDetection: { mode: "warn" } }, ["1 deployed a", "2 deployed b"]],
])(
  "a helm upgrade by hand that %s is named, and the newest record is what runs",
  async (_, x, spec, history) => {
    const agent = await runRelease(releaseAt("a", spec));
    const creationTimestamp = new Date(agent.clock.now()).toISOString();
    for (const status of ["pending-upgrade", "deployed"]) {
      const record = helmsRecord(2, x, status);
      agent.cluster.put({
        ...record,
        metadata: { ...objectAt(record, "metadata"), creationTimestamp },
      });
      const live = agent.cluster.objects.get(keyFrom("ConfigMap/shop/db"));
      agent.cluster.put(
        applyObject(live, configMapManifest("db", { x }, { namespace: "shop" }), "helm"),
      );
      await agent.clock.advance(2_000);
    }
    expect(agent.warnings()).toMatchObject([
      { what: expect.stringMatching(/^helm upgrade was run/) },
    ]);
    expect(await agent.history()).toEqual(history);
  },
);

test.each([
  ["is pruned", "polling", {}, false],
  ["stays if Lockstep never recorded it", "a", {}, true],
  ["stays if it is another release's", "polling", { "meta.helm.sh/release-name": "other" }, true],
  ["stays if it is protected", "polling", { "helm.sh/resource-policy": "keep" }, true],
])("an object that Helm brings back during a suspension %s", async (_, first, marks, stays) => {
  const agent = await runRelease(releaseAt(first));
  await agent.push(releaseAt("b"));
  await agent.push(releaseAt("b", { suspend: true }));
  const annotations = {
    "meta.helm.sh/release-name": "db",
    "meta.helm.sh/release-namespace": "shop",
    ...marks,
  };
  agent.cluster.put(helmsRecord(3, "polling"));
  agent.cluster.put(applyObject(undefined, withMetadata(POLLER, { annotations }), "helm"));
  await agent.clock.advance(10_000);
  expect(agent.has("ServiceAccount/shop/poller")).toBe(true);
  await agent.push(releaseAt("c"));
  expect(agent.has("ServiceAccount/shop/poller")).toBe(stays);
  expect(agent.statusOf(CHILD)?.inSync).toBe(true);
  expect((await agent.history()).at(-1)).toBe("4 deployed c");
});

test.each(["the watches list again", "the stack asks for new lists", "an object is deleted too"])(
  "a record that a restore has lost is written again when %s",
  async (cause) => {
    const agent = await runRelease(releaseAt("a"));
    await agent.push(releaseAt("b"));
    agent.cluster.remove("Secret/shop/sh.helm.release.v1.db.v2");
    if (cause.startsWith("the watches")) agent.cluster.catchUp();
    else if (cause.startsWith("the stack")) agent.stackOf(CHILD)?.relist();
    else agent.cluster.remove("ConfigMap/shop/db");
    await agent.clock.advance(10_000);
    expect(await agent.history()).toEqual(["1 superseded a", "2 deployed b"]);
  },
);

test("an upgrade takes the custom labels of the newest record, and a rollback those of its target", async () => {
  const first = withMetadata(helmsRecord(1, "a"), { labels: { team: "cart", createdAt: "1" } });
  const agent = await runRelease(releaseAt("a"), [first]);
  function record(number: number): JsonObject {
    return agent.cluster.objects.get(keyFrom(`Secret/shop/sh.helm.release.v1.db.v${number}`)) ?? {};
  }
  await agent.push(releaseAt("b"));
  expect(record(2)).toHaveProperty("metadata.labels.team", "cart");
  expect(record(2)).not.toHaveProperty("metadata.labels.createdAt");
  agent.cluster.put(withMetadata(record(2), { labels: { team: "search" } }));
  requestRollback(agent.cluster, CHILD, agent.clock.now());
  await agent.clock.advance(10_000);
  expect(record(3)).toHaveProperty("metadata.labels.team", "cart");
});

test("a denied record is a warning, and is written once the right is granted", async () => {
  const agent = await runRelease(releaseAt("a"));
  agent.cluster.onRequest = (line) => {
    if (line.includes("sh.helm.release")) throw new ClusterError("forbidden", "denied");
  };
  await agent.push(releaseAt("b"));
  expect(agent.statusOf(CHILD)?.inSync).toBe(true);
  expect(agent.warnings()).toMatchObject([{ what: expect.stringMatching(/not written.*denied/) }]);
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(301_000);
  expect(agent.warnings()).toEqual([]);
  expect(await agent.history()).toEqual(["1 superseded a", "2 deployed b"]);
});

test("a failure that may pass is a warning only once the retry has failed too", async () => {
  const agent = await runRelease(releaseAt("a"));
  agent.cluster.onRequest = (line) => {
    if (line.includes("sh.helm.release")) throw new ClusterError("conflict", "busy");
  };
  await agent.push(releaseAt("b"));
  expect(agent.warnings()).toEqual([]);
  await agent.clock.advance(21_000);
  expect(agent.warnings()).toMatchObject([{ what: expect.stringMatching(/not written.*busy/) }]);
});

test("a record that is too large for a Secret is a warning", async () => {
  const x = createHash("shake256", { outputLength: 420_000 }).digest("base64url");
  const agent = await runRelease(releaseAt(x));
  // Another thread compresses it, which the fake clock does not wait for.
  await expect
    .poll(async () => agent.clock.advance(1_000).then(agent.warnings))
    .toMatchObject([{ what: expect.stringContaining("1 MiB") }]);
  expect(agent.statusOf(CHILD)?.inSync).toBe(true);
});

test.each([
  ["a removal deletes", {}, {}, []],
  [
    "a removal without pruning keeps",
    { uninstall: { deletionPropagation: "orphan" } },
    {},
    ["1 deployed a"],
  ],
  [
    "a rename keeps",
    {},
    { "clusters/prod/new.yaml": helmRelease("new", { releaseName: "db", values: { x: "a" } }) },
    ["1 deployed a"],
  ],
])("%s the records", async (_, spec, added, history) => {
  const agent = await runRelease(releaseAt("a", spec));
  await agent.push({ [FILE]: null, ...added });
  await agent.clock.advance(120_000);
  expect(agent.has(`ConfigMap/agents/lockstep-${CHILD}`)).toBe(false);
  expect(agent.has("ConfigMap/shop/db")).toBe(history.length > 0);
  expect(await agent.history()).toEqual(history);
});

test("a new release name deletes the earlier records after their objects", async () => {
  const agent = await runRelease(releaseAt("a"));
  await agent.push(releaseAt("a", { releaseName: "other" }));
  await agent.clock.advance(120_000);
  expect(agent.deletes()).toEqual(["ConfigMap/shop/db", "Secret/shop/sh.helm.release.v1.db.v1"]);
  expect(agent.has("Secret/shop/sh.helm.release.v1.other.v1")).toBe(true);
});

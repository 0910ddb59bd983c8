import { describe, expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { listClaims } from "../../../../src/core/model/object/claims.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { explainHeld } from "../../../../src/core/report/messages/blockers.ts";
import { findConfirmation } from "../../../../src/core/state/status/actions.ts";
import { findReasons } from "../../../../src/core/state/verdict/reasons.ts";
import { emptyNamespace } from "../../../support/agent/backups.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { editObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { sampleRows } from "../../../support/runner/soak.ts";

const TRAILER = "Start again\n\nLockstep-Confirm-Prune: app";
const DB = "StatefulSet.apps/app/db";

interface Shape {
  readonly image?: string;
  readonly namespace?: string;
  readonly replicas?: number;
  /** The name of its claim template. */
  readonly template?: string;
  /** The name of a claim that it mounts. */
  readonly mounts?: string;
}

function statefulSet(name: string, shape: Shape = { template: "data" }): JsonObject {
  const { image = "postgres", namespace = "app", replicas = 1, template, mounts } = shape;
  const manifest: JsonObject = JSON.parse(workload(name, "1"));
  const pod = {
    containers: [{ name: "main", image: `${image}:1` }],
    ...(mounts && { volumes: [{ name: "data", persistentVolumeClaim: { claimName: mounts } }] }),
  };
  const spec = {
    ...objectAt(manifest, "spec"),
    replicas,
    template: { metadata: { labels: { app: name } }, spec: pod },
    ...(template && { volumeClaimTemplates: [{ metadata: { name: template } }] }),
  };
  return { ...manifest, metadata: { name, namespace }, spec };
}

function claim(name: string, spec: JsonObject = {}, namespace = "app"): JsonObject {
  return { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name, namespace }, spec };
}

function files(...manifests: readonly JsonObject[]) {
  const texts = [configMapText("a", "1"), ...manifests.map((each) => JSON.stringify(each))];
  // A workload that stays, so that no other rule asks for a confirmation.
  return { "apps/app/a.yaml": [workload("web", "1"), ...texts].join("\n---\n") };
}

/** Runs the child `app`, with a provisioner that gives each claim a retained volume. */
async function run(manifests: readonly JsonObject[], settings: JsonObject = {}) {
  const agent = await runParentWithStatefulSets(files(...manifests), settings);
  const { cluster } = agent;
  cluster.namespaces.add("other");
  function provision(): void {
    for (const object of cluster.objects.values().toArray()) {
      const { namespace } = idOf(object);
      for (const { name } of listClaims(object).filter(({ source }) => source !== undefined)) {
        const found = live(agent, `PersistentVolumeClaim/${namespace}/${name}`);
        if (found["status"] !== undefined) continue;
        const spec = { volumeName: `pv-${name}` };
        const bound = uidOf(found)
          ? editObject(found, "kube-controller-manager", { spec })
          : claim(name, spec, namespace);
        cluster.put(withStatus(bound, { phase: "Bound" }));
        putVolume(name, { namespace, name, uid: "1" });
      }
    }
  }
  function putVolume(name: string, claimRef: JsonObject): void {
    const metadata = { name: `pv-${name}` };
    cluster.put({ apiVersion: "v1", kind: "PersistentVolume", metadata, spec: { claimRef } });
  }
  async function settle(): Promise<void> {
    for (let round = 0; round < 3; round += 1) {
      provision();
      await agent.wait(8_000);
    }
  }
  await settle();
  function findHold() {
    return agent
      .statusOf("app")
      .objects.flatMap(({ blockers }) => blockers)
      .find(({ confirm }) => confirm !== undefined);
  }
  return {
    ...agent,
    putVolume,
    settle,
    reason: () => findHold()?.reason,
    message: () => [findHold()].flatMap((each) => (each ? explainHeld(each, String) : [])).join(),
    async change(next: readonly JsonObject[], message?: string): Promise<void> {
      await agent.push(files(...next), message);
      await settle();
    },
    async deleteNamespace(): Promise<void> {
      emptyNamespace(cluster, "app");
      await settle();
    },
    async confirm(stack = "app"): Promise<void> {
      const { commit = "none" } = findConfirmation(agent.statusOf("app")) ?? {};
      const request = confirmPrune(agent.stackOf(stack), commit);
      await settle();
      expect(await request).toBe(true);
    },
  };
}

describe.each(
  sampleRows(
    [
      ["a StatefulSet", [statefulSet("db")], DB, "data-db-0"],
      [
        "a claim in Git",
        [claim("data"), statefulSet("db", { mounts: "data" })],
        "PersistentVolumeClaim/app/data",
        "data",
      ],
    ],
    ([title]) => /StatefulSet/.test(title),
  ),
)("%s in a deleted namespace", (_, manifests, id, name) => {
  async function lose() {
    const agent = await run(manifests);
    expect(agent.statusOf("app").inSync).toBe(true);
    await agent.deleteNamespace();
    return agent;
  }

  test("is held across a restart and a commit, and the hold names the volume", async () => {
    const agent = await lose();
    await agent.restart();
    await agent.change([...manifests, statefulSet("more", {})]);
    expect(agent.has(id)).toBe(false);
    expect(agent.has("ConfigMap/app/a")).toBe(true);
    expect(agent.message()).toMatch(new RegExp(`on volume pv-${name}.*lockstep restore`));
    expect(findReasons(agent.statusOf("app"))).toContain("ActionRequired");
  });

  test("is held if the agent was down, and may not read volumes", async () => {
    const agent = await run(manifests);
    await agent.uninstall();
    emptyNamespace(agent.cluster, "app");
    agent.cluster.onRequest = (line) => {
      if (/PersistentVolume\b/.test(line)) throw new ClusterError("forbidden", "no");
    };
    await agent.restart();
    await agent.settle();
    expect(agent.has(id)).toBe(false);
    expect(agent.message()).toContain(`pv-${name}`);
    expect(agent.statusOf("app").refusals).toEqual([]);
  });

  test.each(["app", "prod"])("needs a confirmation on %s for each loss", async (stack) => {
    const agent = await lose();
    await agent.confirm(stack);
    expect(agent.statusOf("app").inSync).toBe(true);
    await agent.deleteNamespace();
    expect(agent.has(id)).toBe(false);
    await agent.confirm(stack);
    expect(agent.has(id)).toBe(true);
  });

  test("starts empty after a trailer, which covers no later loss", async () => {
    const agent = await lose();
    await agent.change(manifests, TRAILER);
    expect(agent.has(id)).toBe(true);
    await agent.deleteNamespace();
    expect(agent.reason()).toBe("DataLost");
  });

  test("starts unasked once its volume is reserved for it", async () => {
    const agent = await lose();
    agent.putVolume(name, { namespace: "app", name });
    await agent.settle();
    expect(agent.statusOf("app").inSync).toBe(true);
  });

  test("starts unasked once someone has created its claim", async () => {
    const agent = await lose();
    agent.cluster.put(editObject(claim(name), "kubectl-create", {}));
    await agent.settle();
    expect(agent.statusOf("app").inSync).toBe(true);
  });
});

test("a deleted StatefulSet whose claims are still there is restored", async () => {
  const agent = await run([statefulSet("db")]);
  agent.cluster.remove(DB);
  await agent.settle();
  expect(agent.has(DB)).toBe(true);
});

test("a deleted StatefulSet is held if its claim is about to be deleted with it", async () => {
  const agent = await run([statefulSet("db")]);
  const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name: "db" };
  const ownerReferences = [{ ...owner, uid: uidOf(live(agent, DB)) }];
  const owned = live(agent, "PersistentVolumeClaim/app/data-db-0");
  agent.cluster.put({ ...owned, metadata: { ...objectAt(owned, "metadata"), ownerReferences } });
  agent.cluster.remove(DB);
  await agent.settle();
  expect(agent.reason()).toBe("DataLost");
});

test("a deleted claim is restored once Git names a snapshot for it", async () => {
  const agent = await run([claim("data")]);
  await agent.deleteNamespace();
  await agent.change([claim("data", { dataSource: { kind: "VolumeSnapshot", name: "night" } })]);
  expect(agent.has("PersistentVolumeClaim/app/data")).toBe(true);
});

test("a claim that was pruned with a confirmation comes back unasked", async () => {
  const agent = await run([claim("data")], { prune: { allowKinds: ["PersistentVolumeClaim"] } });
  await agent.change([], TRAILER);
  expect(agent.has("PersistentVolumeClaim/app/data")).toBe(false);
  await agent.change([claim("data")]);
  expect(agent.has("PersistentVolumeClaim/app/data")).toBe(true);
});

test("an operator's deleted database is held if its claims went with it", async () => {
  const type = { apiVersion: "postgresql.cnpg.io/v1", kind: "Cluster" };
  const agent = await run([{ ...type, metadata: { name: "db" } }]);
  const id = "Cluster.postgresql.cnpg.io/app/db";
  const ownerReferences = [{ ...type, name: "db", uid: uidOf(live(agent, id)), controller: true }];
  agent.cluster.put({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "db-1", namespace: "app", uid: "1", resourceVersion: "1", ownerReferences },
    spec: { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "db-1" } }] },
    status: { phase: "Running" },
  });
  await agent.settle();
  await agent.deleteNamespace();
  expect(agent.has(id)).toBe(false);
  expect(agent.message()).toContain("claim db-1");
});

describe("a deleted custom resource with a finalizer", () => {
  const DATABASE = { apiVersion: "rds.services.k8s.aws/v1alpha1", kind: "DBInstance" };
  const finalizers = ["example.org/cleanup"];

  /** Its operator adds the finalizer, and removes it some time after the delete. */
  async function lose(type: JsonObject, annotations: JsonObject = {}, namespace = "app") {
    const manifest = {
      ...type,
      metadata: { name: "db", annotations, ...(namespace && { namespace }) },
    };
    const id = objectKey(idOf(manifest));
    const agent = await run([manifest]);
    for (const metadata of [{ finalizers }, { deletionTimestamp: "2026-01-01T00:00:00Z" }]) {
      agent.cluster.put(editObject(live(agent, id), "operator", { metadata }));
      await agent.wait(3_000);
    }
    agent.cluster.remove(id);
    await agent.settle();
    return { ...agent, id };
  }

  test("is held across a restart, until it is confirmed", async () => {
    const agent = await lose(DATABASE);
    await agent.restart();
    await agent.settle();
    expect(agent.has(agent.id)).toBe(false);
    expect(agent.reason()).toBe("DataLost");
    await agent.confirm();
    expect(agent.has(agent.id)).toBe(true);
  });

  test("is held if it has no namespace", async () => {
    const agent = await lose(
      { apiVersion: "database.aws.crossplane.io/v1", kind: "RDSInstance" },
      {},
      "",
    );
    expect(agent.reason()).toBe("DataLost");
  });

  test.each([
    ["is only configuration", { apiVersion: "cert-manager.io/v1", kind: "Certificate" }, {}],
    ["retains its data", DATABASE, { "services.k8s.aws/deletion-policy": "retain" }],
  ])("is restored unasked if it %s", async (_, type, annotations) => {
    const agent = await lose(type, annotations);
    expect(agent.has(agent.id)).toBe(true);
  });
});

const MOUNTED = [claim("data"), statefulSet("db", { mounts: "data" })];

describe.each(
  sampleRows(
    [
      ["a renamed StatefulSet", [statefulSet("db")], [statefulSet("pg")], "data-db-0"],
      [
        "a StatefulSet in another namespace",
        [statefulSet("db")],
        [statefulSet("db", { template: "data", namespace: "other" })],
        "data-db-0",
      ],
      ["a renamed claim", MOUNTED, [claim("new"), statefulSet("db", { mounts: "new" })], "data"],
      [
        "a claim that is renamed with its workload",
        MOUNTED,
        [claim("new"), statefulSet("pg", { mounts: "new" })],
        "data",
      ],
      ["a renamed claim without a workload", [claim("data")], [claim("new")], "data"],
    ],
    ([title]) => /renamed (StatefulSet|claim)$/.test(title),
  ),
)("%s", (_, before, after, name) => {
  const id = objectKey(idOf(after[0] ?? {}));

  test("is held across a restart and a commit, and nothing is pruned", async () => {
    const agent = await run(before);
    await agent.change(after);
    await agent.restart();
    await agent.change([...after, statefulSet("more", {})]);
    expect(agent.reason()).toBe("ProbableMove");
    expect(agent.message()).toContain(`${name} on volume pv-${name}`);
    expect(agent.has(id)).toBe(false);
    expect(agent.deletes()).toEqual([]);
  });

  test("is held if the state is from a release that recorded no volumes", async () => {
    const agent = await run(before);
    await agent.uninstall();
    await agent.editState("app", { volumes: "" }, 0);
    await agent.restart(files(...after));
    await agent.settle();
    expect(agent.reason()).toBe("ProbableMove");
  });

  test("starts empty after one confirmation", async () => {
    const agent = await run(before);
    await agent.change(after);
    await agent.confirm();
    expect(agent.has(id)).toBe(true);
    expect(agent.statusOf("app").inSync).toBe(true);
  });

  test("is not held if its commit has the trailer", async () => {
    const agent = await run(before);
    await agent.change(after, TRAILER);
    expect(agent.statusOf("app").inSync).toBe(true);
  });

  test("is in sync again once the commit is reverted", async () => {
    const agent = await run(before);
    await agent.change(after);
    await agent.change(before);
    expect(agent.statusOf("app").inSync).toBe(true);
  });
});

test("a renamed claim template is held, also after the StatefulSet is deleted by hand", async () => {
  const agent = await run([statefulSet("db")]);
  await agent.change([statefulSet("db", { template: "disk" })]);
  expect(agent.reason()).toBe("ProbableMove");
  agent.cluster.remove(DB);
  await agent.settle();
  expect(agent.has("PersistentVolumeClaim/app/disk-db-0")).toBe(false);
});

test.each([
  ["is held while the old claim exists", [], "ProbableMove"],
  ["starts if the old claim was deleted", ["PersistentVolumeClaim/app/data-db-0"], undefined],
])("a StatefulSet that is renamed in two commits %s", async (_, deleted, reason) => {
  const agent = await run([statefulSet("db")]);
  await agent.change([]);
  for (const id of deleted) agent.cluster.remove(id);
  await agent.change([statefulSet("pg")]);
  expect(agent.reason()).toBe(reason);
});

/** Makes the recorded times eight days older, while no agent runs. */
async function age(agent: Awaited<ReturnType<typeof run>>): Promise<void> {
  await agent.uninstall();
  const stored = textAt(live(agent, "ConfigMap/agents/lockstep-app"), "data", "volumes") ?? "";
  const volumes = stored.replaceAll(/(?<=Ms":)\d+/g, (ms) => String(Number(ms) - 8 * 86_400_000));
  await agent.editState("app", { volumes }, 0);
  await agent.restart();
}

describe("a week after a StatefulSet has left Git", () => {
  test("another with its image starts unasked", async () => {
    const agent = await run([statefulSet("db")]);
    await agent.change([]);
    await age(agent);
    await agent.change([statefulSet("pg")]);
    expect(agent.has("StatefulSet.apps/app/pg")).toBe(true);
  });

  test("one that was held stays held, and the hold names the ways out", async () => {
    const agent = await run([statefulSet("db")]);
    await agent.change([]);
    await agent.change([statefulSet("pg")]);
    await age(agent);
    await agent.settle();
    expect(agent.message()).toMatch(
      /earlier names.*fill the new claims.*delete its claims.*confirm/,
    );
  });
});

describe.each(["a running child", "a top-level stack"])(
  "a StatefulSet that arrives in %s",
  (kind) => {
    /** Gives `app` the manifests `left`, and the stack `other` the manifest `added`, which it may see first. */
    async function move(left: readonly JsonObject[], added: JsonObject) {
      const agent = await run([statefulSet("db")]);
      const path = kind === "a running child" ? "apps/other" : "other";
      await agent.push({ [`${path}/a.yaml`]: configMapText("b", "1") });
      if (path === "other") {
        const other = { namespace: "other", source: { ...agent.prod.source, path } };
        await agent.install({ prod: agent.prod, other });
      }
      await agent.push({ ...files(...left), [`${path}/db.yaml`]: JSON.stringify(added) });
      await agent.settle();
      const { blockers = [] } =
        agent.statusOf("other").objects.find(({ id }) => id === objectKey(idOf(added))) ?? {};
      return { ...agent, hold: blockers.find(({ reason }) => reason === "ProbableMove")?.have };
    }
    const moved = statefulSet("db", { template: "data", namespace: "other" });

    test.each([
      ["namespace", moved],
      ["name", statefulSet("pg")],
    ])("with another %s is held, until its stack confirms it", async (_, added) => {
      const agent = await move([], added);
      expect(agent.hold).toContain(`${DB} (stack app)`);
      expect(agent.has(objectKey(idOf(added)))).toBe(false);
      await agent.push({}, "Start again\n\nLockstep-Confirm-Prune: other");
      expect(agent.has(objectKey(idOf(added)))).toBe(true);
    });

    test.each([
      ["the original stays", [statefulSet("db")], moved],
      ["it keeps its name and namespace", [], statefulSet("db")],
      [
        "only its image is that of a removed one",
        [],
        statefulSet("pg", { template: "data", namespace: "other" }),
      ],
    ])("is not held if %s", async (_, left, added) => {
      const agent = await move(left, added);
      expect(agent.statusOf("other").inSync).toBe(true);
    });
  },
);

test.each(
  sampleRows(
    [
      ["a second database", [statefulSet("db")], [statefulSet("db"), statefulSet("pg")]],
      [
        "more replicas",
        [statefulSet("db")],
        [statefulSet("db", { template: "data", replicas: 3 })],
      ],
      ["a renamed workload without claims", [statefulSet("db", {})], [statefulSet("pg", {})]],
      ["a first claim", [statefulSet("db", {})], MOUNTED],
      [
        "another program in the place of a database",
        [statefulSet("db")],
        [statefulSet("cache", { template: "data", image: "redis" })],
      ],
      [
        "a renamed workload with its claim",
        MOUNTED,
        [claim("data"), statefulSet("pg", { mounts: "data" })],
      ],
      [
        "a renamed claim that names its volume",
        MOUNTED,
        [claim("new", { volumeName: "pv-data" }), statefulSet("db", { mounts: "new" })],
      ],
      ["a new claim after a workload has left its own", MOUNTED, [claim("new")]],
    ],
    ([title]) => /second|with its claim|volume/.test(title),
  ),
)("nothing is asked about %s", async (_, before, after) => {
  const agent = await run(before);
  await agent.change(after);
  expect(findConfirmation(agent.statusOf("app"))).toBeUndefined();
  expect(after.filter((each) => !agent.has(objectKey(idOf(each))))).toEqual([]);
});

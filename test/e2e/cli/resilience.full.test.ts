// These tests share one file so that their waits for Leases and retries overlap.

import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, type TestContext, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { openReplicaWorkspace, type Replica } from "../../support/cli/replica-workspace.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import {
  type AuditEntry,
  auditMark,
  auditSince,
  summarizeEntry,
} from "../../support/cluster/audit-log.ts";
import { KubeClient } from "../../support/cluster/kube-client.ts";
import { realCluster } from "../../support/cluster/real-cluster.ts";
import { git as runGit } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { configMapManifest } from "../../support/manifests/kube-manifests.ts";
import { type Fault, startFaultProxy } from "../../support/network/fault-proxy.ts";
import { startControlPlane } from "../../support/real/start-control-plane.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { IS_SOAK, suiteSize } from "../../support/runner/soak.ts";

const LONG_TEST = { timeout: 360_000 };
const LONG_WAIT = { timeoutMs: 150_000 };

const STACK_COUNT = suiteSize({ sample: 6, soak: 30 });

type Values = Record<string, string>;

/** One ConfigMap per entry, with the key as its name and the value as `data.value`. */
function manifests(values: Values): string {
  return Object.entries(values)
    .map(([name, value]) => JSON.stringify(configMapManifest(name, { value })))
    .join("\n---\n");
}

async function untilEqual(read: () => Promise<unknown>, expected: unknown): Promise<void> {
  await eventually(
    "the expected state",
    async () => {
      await delay(200);
      expect(await read()).toEqual(expected);
      return true;
    },
    LONG_WAIT,
  );
}

async function syncedRevision(replica: Replica): Promise<string | undefined> {
  const [stack] = await replica.status();
  return stack?.inSync ? stack.revision : undefined;
}

/** Successful writes to a stack's objects or state by a user who was not the last to acquire its Lease. */
function writesWithoutLease(writes: readonly AuditEntry[]): readonly string[] {
  const holders = new Map<string | undefined, string>();
  return writes.flatMap((entry) => {
    const stack = /stack\d+/.exec(entry.name)?.[0];
    if (entry.resource === "leases") {
      holders.set(stack, textAt(entry.body, "spec", "holderIdentity") === "" ? "" : entry.user);
    }
    const lacksLease = entry.resource === "configmaps" && holders.get(stack) !== entry.user;
    return lacksLease ? [`${entry.user} ${summarizeEntry(entry)}`] : [];
  });
}

test.concurrent(
  "one of three replicas leads all stacks, and only it writes, even when replicas get SIGKILL and SIGSTOP",
  LONG_TEST,
  async (context) => {
    const replicas = await openReplicaWorkspace(context);
    const names = Array.from({ length: STACK_COUNT }, (_, index) => `stack${index}`);
    const stacks = names.map((name) => ({
      name,
      source: { url: replicas.repository, path: name },
    }));
    async function commit(value: string, objects: readonly string[]): Promise<Values> {
      const values = names.map((name) =>
        Object.fromEntries(objects.map((object) => [`${name}-${object}`, value])),
      );
      await replicas.commit(
        Object.fromEntries(
          names.map((name, index) => [`${name}/all.yaml`, manifests(values[index])]),
        ),
      );
      return Object.assign({}, ...values);
    }
    const mark = await auditMark();
    const first = await commit("1", ["x", "y"]);
    const killed = await replicas.start(stacks);
    await untilEqual(replicas.values, first);
    const [paused, survivor] = [await replicas.start(stacks), await replicas.start(stacks)];
    // `leaseCounts` has one number per replica that holds Leases.
    await untilEqual(async () => Boolean(await syncedRevision(paused)), true);
    expect(await replicas.leaseCounts()).toEqual([STACK_COUNT]);

    const second = await commit("2", ["x", "y"]);
    await eventually(
      "the rollout starts",
      async () => Object.values(await replicas.values()).includes("2"),
      LONG_WAIT,
    );
    killed.signal("SIGSTOP");
    paused.signal("SIGSTOP");
    await untilEqual(async () => survivor.output().includes("is now the leader"), true);
    // Only now, because a write whose client dies can be stored without a successful audit entry.
    killed.signal("SIGKILL");
    await untilEqual(replicas.values, second);
    await untilEqual(replicas.values, await commit("3", ["x", "z"]));
    paused.signal("SIGCONT");
    await untilEqual(replicas.values, await commit("4", ["x", "z"]));
    expect(await replicas.leaseCounts()).toEqual([STACK_COUNT]);

    const users = new Set([killed.user, paused.user, survivor.user]);
    const writes = (await auditSince(mark, { isWrite: true }))
      .filter(({ user, code }) => users.has(user) && code < 300)
      .toSorted((a, b) => a.at.localeCompare(b.at));
    expect(writesWithoutLease(writes)).toEqual([]);
    // The values written to a ConfigMap, in order, such as "create 1, 2, delete".
    function historyOf(object: string): string {
      return writes
        .filter(({ name }) => name === object)
        .map(
          ({ verb, code, body }) =>
            `${code === 201 ? "create " : ""}${textAt(body, "data", "value") ?? verb}`,
        )
        .join(", ");
    }
    for (const name of names) {
      expect(["x", "y", "z"].map((object) => historyOf(`${name}-${object}`))).toEqual([
        "create 1, 2, 3, 4",
        "create 1, 2, delete",
        "create 3, 4",
      ]);
    }
  },
);

test
  .runIf(IS_SOAK)
  .concurrent(
    "a new leader writes no object until it can read the commit that the cluster records",
    LONG_TEST,
    async (context) => {
      const replicas = await openReplicaWorkspace(context);
      const git = await startGitServer({ root: replicas.folder });
      context.onTestFinished(async () => git.close());
      const source = { url: `${git.url}/repository.git`, caFile: git.caFile };
      const stacks = [{ name: "shop", source, schedule: "*/2 * * * * *" }];
      const first = await replicas.commit({ "all.yaml": manifests({ x: "1", y: "1" }) });
      const leader = await replicas.start(stacks);
      await untilEqual(async () => syncedRevision(leader), first);
      const standby = await replicas.start(stacks);
      await untilEqual(async () => syncedRevision(standby), first);
      standby.signal("SIGSTOP");
      const second = await replicas.commit({ "all.yaml": manifests({ x: "2", z: "2" }) });
      await untilEqual(async () => syncedRevision(leader), second);

      git.intercept = (_, response) => Boolean(response.writeHead(503).end());
      leader.signal("SIGTERM");
      await leader.exited;
      await untilEqual(replicas.leaseCounts, []);
      const mark = await auditMark();
      standby.signal("SIGCONT");
      const filter = { user: standby.user, isWrite: true };
      // Two Lease writes show that the standby has acquired the Lease and renewed it.
      await untilEqual(
        async () => (await auditSince(mark, { ...filter, resource: "leases" })).length > 1,
        true,
      );
      expect(await syncedRevision(standby)).toBeUndefined();

      git.intercept = () => false;
      await untilEqual(async () => syncedRevision(standby), second);
      expect(
        await auditSince(mark, {
          ...filter,
          namespace: replicas.namespace,
          resource: "configmaps",
        }),
      ).toEqual([]);
      await replicas.edit("x");
      await untilEqual(replicas.values, { x: "2", z: "2" });
    },
  );

test
  .runIf(IS_SOAK)
  .concurrent(
    "a new leader does not roll back to a mirror's older commit until a user confirms the rollback",
    LONG_TEST,
    async (context) => {
      const replicas = await openReplicaWorkspace(context);
      const git = await startGitServer({ root: replicas.folder });
      context.onTestFinished(async () => git.close());
      async function start(name: string): Promise<Replica> {
        return replicas.start([
          { name: "shop", source: { url: `${git.url}/${name}`, caFile: git.caFile, mirror: true } },
        ]);
      }
      const first = await replicas.commit({ "all.yaml": manifests({ x: "1", y: "1" }) });
      await runGit(replicas.folder, ["clone", "--mirror", replicas.repository, "mirror.git"]);
      await replicas.commit({ "all.yaml": manifests({ x: "2", z: "2" }) });
      const leader = await start("repository.git");
      await untilEqual(replicas.values, { x: "2", z: "2" });
      leader.signal("SIGTERM");
      await leader.exited;

      const newLeader = await start("mirror.git");
      // `refusals` lists the errors in the status.
      await untilEqual(
        async () => (await newLeader.status())[0].refusals[0]?.code,
        "behind-cluster",
      );
      expect(await replicas.values()).toEqual({ x: "2", z: "2" });

      const advisedCommand = (await newLeader.status())[0].refusals[0].message.split(
        "run: lockstep ",
      )[1];
      const result = await lockstep(
        [...advisedCommand.split(" "), "--config", `${newLeader.user}.yaml`],
        {
          folder: replicas.folder,
          ...LONG_WAIT,
        },
      );
      expect(result).toMatchObject({ code: 0 });
      await untilEqual(async () => syncedRevision(newLeader), first);
      expect(await replicas.values()).toEqual({ x: "1", y: "1" });
    },
  );

async function openBehindProxy(context: TestContext) {
  const replicas = await openReplicaWorkspace(context);
  const proxy = await startFaultProxy(
    { ...realCluster(), token: replicas.user.token },
    replicas.folder,
  );
  context.onTestFinished(() => proxy.close());
  const kubeconfig = await writeKubeconfig(
    join(replicas.folder, "proxy.kubeconfig"),
    proxy.address,
  );
  return {
    replicas,
    proxy,
    start: async () => replicas.start([{ name: "shop" }], kubeconfig),
  };
}

test.concurrent(
  "a request that hangs delays only its object, and the stack is not in sync meanwhile",
  LONG_TEST,
  async (context) => {
    const { replicas, proxy, start } = await openBehindProxy(context);
    const first = await replicas.commit({ "all.yaml": manifests({ x: "1", y: "1" }) });
    const agent = await start();
    await untilEqual(async () => syncedRevision(agent), first);

    // `choose` picks the fault to inject into a request, and `injected` lists the faults so far.
    proxy.choose = ({ method, url }) =>
      method === "PATCH" && url?.includes("/configmaps/x?") ? "hang" : undefined;
    await replicas.edit("x");
    await eventually("a request hangs", () => proxy.injected.length > 0);
    await replicas.edit("y");
    // The default timeout of `eventually` is shorter than the request timeout, so y cannot have
    // waited for x.
    await eventually("y is reverted", async () => (await replicas.values()).y === "1");
    expect(await syncedRevision(agent)).toBeUndefined();
    const second = await replicas.commit({ "all.yaml": manifests({ x: "1", y: "2" }) });
    await eventually("y is updated", async () => (await replicas.values()).y === "2");
    expect(await syncedRevision(agent)).toBeUndefined();
    expect((await fetch(`${agent.probesUrl}/healthz`)).status).toBe(200);

    proxy.choose = () => undefined;
    proxy.cutConnections();
    await untilEqual(async () => syncedRevision(agent), second);
    expect(await replicas.values()).toEqual({ x: "1", y: "2" });
  },
);

test.concurrent(
  "many new objects are created although the request to list their kind hangs",
  LONG_TEST,
  async (context) => {
    const { replicas, proxy, start } = await openBehindProxy(context);
    const first = await replicas.commit({ "all.yaml": manifests({ x: "1" }) });
    const agent = await start();
    await untilEqual(async () => syncedRevision(agent), first);

    proxy.choose = ({ url }) => (url?.endsWith("/configmaps?limit=500") ? "hang" : undefined);
    const added = Array.from({ length: 25 }, (_, index) => [`new-${index}`, "2"]);
    const values = { x: "2", ...Object.fromEntries(added) };
    const second = await replicas.commit({ "all.yaml": manifests(values) });
    // The default timeout of `eventually` is shorter than the request timeout, so the agent cannot
    // have waited for the list.
    await eventually("the commit is applied", async () => (await syncedRevision(agent)) === second);
    expect([await replicas.values(), proxy.injected]).toEqual([values, ["hang"]]);
  },
);

test.concurrent(
  "a stack is not in sync while the API server is unreachable, and an edit made then is reverted",
  LONG_TEST,
  async (context) => {
    const { replicas, proxy, start } = await openBehindProxy(context);
    const commit = await replicas.commit({ "all.yaml": manifests({ x: "1" }) });
    const agent = await start();
    await untilEqual(async () => syncedRevision(agent), commit);
    proxy.choose = () => "fail";
    proxy.cutConnections();
    await replicas.edit("x");
    await untilEqual(async () => syncedRevision(agent), undefined);
    proxy.choose = () => undefined;
    await untilEqual(async () => syncedRevision(agent), commit);
    expect(await replicas.values()).toEqual({ x: "1" });
  },
);

test
  .runIf(IS_SOAK)
  .concurrent(
    "a stack converges while every fifth request fails, and is not reported as in sync before that",
    LONG_TEST,
    async (context) => {
      const { replicas, proxy, start } = await openBehindProxy(context);
      const faults: readonly Fault[] = ["throttle", "cut-response", "fail", "cut-request", "hang"];
      let count = 0;
      proxy.choose = ({ socket }) => {
        count += 1;
        const fault = count % 5 === 0 ? faults[proxy.injected.length % faults.length] : undefined;
        // Closes the hanging connection, as a load balancer's idle timeout would.
        if (fault === "hang") setTimeout(() => socket.destroy(), 2_000);
        return fault;
      };
      const mark = await auditMark();
      let agent: Replica | undefined;
      // Each letter is the name of a ConfigMap. Each later round adds one and removes one.
      for (const [round, names] of ["abcdefgh", "bcdefghi", "cdefghij"].entries()) {
        const values = Object.fromEntries(names.split("").map((name) => [name, String(round)]));
        const commit = await replicas.commit({ "all.yaml": manifests(values) });
        const running = agent ?? (await start());
        agent = running;
        await eventually(
          `round ${round} is in sync`,
          async () => (await syncedRevision(running)) === commit,
          LONG_WAIT,
        );
        expect(await replicas.values()).toEqual(values);
        proxy.cutConnections();
        await replicas.edit(names[3]);
        await untilEqual(replicas.values, values);
      }
      expect(new Set(proxy.injected)).toEqual(new Set(faults));
      const writes = await auditSince(mark, {
        user: replicas.user.name,
        namespace: replicas.namespace,
        resource: "configmaps",
        isWrite: true,
      });
      const created = writes.filter(({ code }) => code === 201).map(({ name }) => name);
      expect(created.toSorted().join("")).toBe("abcdefghij");
    },
  );

test
  .runIf(IS_SOAK)
  .concurrent(
    "a new, empty cluster at the same address gets the stack's objects",
    LONG_TEST,
    async (context) => {
      const newCluster = await startControlPlane({ hasControllers: false });
      const client = new KubeClient(newCluster.address);
      context.onTestFinished(async () => {
        await client.close();
        await newCluster.stop();
      });
      const { replicas, proxy, start } = await openBehindProxy(context);
      const { namespace } = replicas;
      await client.create({ apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
      const commit = await replicas.commit({ "all.yaml": manifests({ x: "1" }) });
      const agent = await start();
      await untilEqual(async () => syncedRevision(agent), commit);

      proxy.target = newCluster.address;
      proxy.cutConnections();
      const x = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "x" };
      const created = await eventually("x is created", async () => client.find(x), LONG_WAIT);
      expect(created.data).toEqual({ value: "1" });
      await untilEqual(async () => syncedRevision(agent), commit);
      await client.patch(
        x,
        { merge: { data: { value: "edited" } } },
        { fieldManager: "kubectl-edit" },
      );
      await untilEqual(async () => (await client.get(x)).data, { value: "1" });
    },
  );

test.concurrent(
  "a paused replica that resumes without its Lease does not retry a pending create",
  LONG_TEST,
  async (context) => {
    const { replicas, proxy, start } = await openBehindProxy(context);
    await replicas.commit({ "all.yaml": manifests({ x: "1" }) });
    const paused = await start();
    await untilEqual(replicas.values, { x: "1" });
    const standby = await replicas.start([{ name: "shop" }]);
    proxy.choose = ({ method, url = "" }) => {
      const isCreate =
        method === "PATCH" && url.includes("/configmaps/y?") && !url.includes("dryRun");
      if (!isCreate || proxy.injected.length > 0) return undefined;
      paused.signal("SIGSTOP");
      return "throttle";
    };
    await replicas.commit({ "all.yaml": manifests({ x: "1", y: "1" }) });
    await eventually("the leader is paused", () => proxy.injected.length > 0, LONG_WAIT);
    const mark = await auditMark();
    const last = await replicas.commit({ "all.yaml": manifests({ x: "2" }) });
    await untilEqual(async () => syncedRevision(standby), last);
    paused.signal("SIGCONT");
    await untilEqual(async () => syncedRevision(paused), last);
    // A clean shutdown waits for the requests that are under way.
    paused.signal("SIGTERM");
    await paused.exited;
    expect(
      await auditSince(mark, {
        namespace: replicas.namespace,
        user: replicas.user.name,
        isWrite: true,
      }),
    ).toEqual([]);
  },
);

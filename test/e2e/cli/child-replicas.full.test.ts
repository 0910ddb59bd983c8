import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { recordedLeaseNameOf } from "../../../src/core/config/lease-name.ts";
import { textAt } from "../../../src/core/model/object/json.ts";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { openReplicaWorkspace } from "../../support/cli/replica-workspace.ts";
import {
  type AuditEntry,
  auditMark,
  auditSince,
  summarizeEntry,
} from "../../support/cluster/audit-log.ts";
import { admin } from "../../support/cluster/real-cluster.ts";
import { configMapManifest } from "../../support/manifests/kube-manifests.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { suiteSize } from "../../support/runner/soak.ts";

const KILL_COUNT = suiteSize({ sample: 1, soak: 8 });
const LONG_WAIT = { timeoutMs: 150_000 };

/**
 * The names of the child stacks. Each step declares four consecutive names, starting two further on
 * than the step before. The range wraps around, so a removed child is declared again later.
 */
const CHILD_NAMES = Array.from({ length: 10 }, (_, index) => `child${index}`);

async function untilEqual(what: string, read: () => Promise<unknown>, expected: unknown) {
  async function check(): Promise<boolean> {
    await delay(200);
    expect(await read()).toEqual(expected);
    return true;
  }
  await eventually(what, check, LONG_WAIT);
}

function childrenDeclaredAt(step: number): readonly string[] {
  return CHILD_NAMES.filter((_, index) => (index + 8 * step) % CHILD_NAMES.length < 4);
}

/** The files of a step. Each child has one ConfigMap, whose value is the step. */
function filesAt(step: number): Record<string, string | null> {
  const entries = CHILD_NAMES.flatMap((name) => {
    const files = {
      [`root/${name}.yaml`]: stackDocument(name, { source: { path: name } }),
      [`${name}/all.yaml`]: JSON.stringify(configMapManifest(name, { value: String(step) })),
    };
    const isDeclared = childrenDeclaredAt(step).includes(name);
    return Object.entries(files).map(([path, text]) => [path, isDeclared ? text : null] as const);
  });
  return Object.fromEntries(entries);
}

/** Lists the writes to a stack's object or state ConfigMap by a replica that did not hold its Lease. */
function writesWithoutLease(writes: readonly AuditEntry[]): readonly string[] {
  const holders = new Map<string, string>();
  return writes.flatMap((entry) => {
    const { body, name, resource, user } = entry;
    if (resource === "leases") {
      holders.set(name, textAt(body, "spec", "holderIdentity") === "" ? "" : user);
    }
    const stack = name.replace("lockstep-", "");
    const lease = recordedLeaseNameOf(stack, stack === "prod" ? undefined : "prod");
    const lacksLease = resource === "configmaps" && holders.get(lease) !== user;
    return lacksLease ? [`${user} ${summarizeEntry(entry)}`] : [];
  });
}

/** The values that were written to an object, in order. */
function valuesOf(writes: readonly AuditEntry[], object: string): readonly number[] {
  return writes
    .filter(({ name }) => name === object)
    .flatMap(({ body }) => textAt(body, "data", "value") ?? [])
    .map(Number);
}

test("while replicas are killed and children are added and removed, only a stack's leader writes it, and exactly the removed children are deleted", {
  timeout: 180_000 + KILL_COUNT * 120_000,
}, async (context) => {
  const replicas = await openReplicaWorkspace(context);
  const prod = {
    name: "prod",
    source: { url: replicas.repository, path: "root" },
    children: { from: ["lockstep"] },
    prune: { limit: { percent: 100 } },
  };
  const users = new Set<string>();
  async function start() {
    const replica = await replicas.start([prod]);
    users.add(replica.user);
    return replica;
  }
  async function writesSince(mark: number): Promise<readonly AuditEntry[]> {
    return (await auditSince(mark, { isWrite: true }))
      .filter(({ user, code }) => users.has(user) && code < 300)
      .toSorted((a, b) => a.at.localeCompare(b.at));
  }
  async function untilClusterIsAt(step: number): Promise<void> {
    const names = childrenDeclaredAt(step);
    const values = Object.fromEntries(names.map((name) => [name, String(step)]));
    await untilEqual("only the declared objects exist", replicas.values, values);
    const states = { apiVersion: "v1", kind: "ConfigMap", namespace: replicas.agentNamespace };
    await untilEqual(
      "only the declared children have a state ConfigMap",
      async () =>
        (await admin().list(states, "lockstep.dev/child-of")).map((each) =>
          textAt(each, "metadata", "name"),
        ),
      names.map((name) => `lockstep-${name}`),
    );
  }

  const firstMark = await auditMark();
  await replicas.commit(filesAt(0));
  let older = await start();
  await untilClusterIsAt(0);
  let newer = await start();
  for (let step = 2; step <= 2 * KILL_COUNT; step += 2) {
    // There are three Leases: one for prod, and one for each of the two groups of children.
    await untilEqual("one replica leads", replicas.leaseCounts, [3]);
    const mark = await auditMark();
    await replicas.commit(filesAt(step - 1));
    await eventually(
      "the rollout starts",
      async () => Object.values(await replicas.values()).includes(String(step - 1)),
      LONG_WAIT,
    );
    // Pauses the replica until it is replaced, so that the server can answer its requests in flight.
    // Otherwise a write could be stored without a successful audit entry.
    older.signal("SIGSTOP");
    await replicas.commit(filesAt(step));
    await untilClusterIsAt(step);
    older.signal("SIGKILL");
    [older, newer] = [newer, await start()];
    const deleted = (await writesSince(mark))
      .filter(({ verb, resource }) => verb === "delete" && resource === "configmaps")
      .map(({ name }) => name.replace("lockstep-", ""));
    expect([...new Set(deleted)].toSorted()).toEqual(childrenDeclaredAt(step - 2));
  }

  const writes = await writesSince(firstMark);
  expect(writesWithoutLease(writes)).toEqual([]);
  // No value was written twice or out of order.
  for (const name of CHILD_NAMES) {
    const values = valuesOf(writes, name);
    expect(values).toEqual([...new Set(values)].toSorted((a, b) => a - b));
  }
});

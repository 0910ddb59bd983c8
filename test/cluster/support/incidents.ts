import type { TestContext } from "vitest";
import { type JsonObject, listAt, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { IMAGES } from "../images/built-images.ts";
import { postgresArchive } from "../images/postgres-images.ts";
import { isReady } from "./cluster.ts";
import type { Files } from "./git-server.ts";
import { POD_DATA, PORT, postgres, psql, urlOf } from "./postgres.ts";
import { listVersions, versionOf, waitForStack } from "./releases.ts";
import { openScenario } from "./scenario.ts";
import { startOnCall } from "./workstation.ts";

/** One for a database, one for its successor, and one for its return. */
const VOLUMES = 3;

type Incidents = Awaited<ReturnType<typeof openIncidents>>;
export type IncidentStack = Awaited<ReturnType<typeof openStack>>;

/** A scenario with the PostgreSQL images, a person on call, and a server that belongs to no stack. */
export async function openIncidents(name: string, context: TestContext) {
  const scenario = await openScenario(name, context);
  const { cluster, namespace } = scenario;
  for (const version of ["15", "16"] as const) {
    await cluster.loadImage(await postgresArchive(version));
  }
  const outside = { namespace, name: "outside" };
  const onCall = { namespace: cluster.access.namespace, name: `${name}-on-call` };
  const [outsideAddress, lockstep] = await Promise.all([
    cluster.createService(outside, PORT),
    startOnCall(cluster, onCall, IMAGES.agent),
    cluster.startPod(outside, postgres("15"), POD_DATA),
  ]);
  const volumes: string[] = [];
  context.onTestFinished(async () => {
    if (volumes.length > 0) await cluster.kubectl(["delete", "pv", ...volumes, "--wait=false"]);
  });

  return {
    ...scenario,
    outsideAddress,
    lockstep,

    /** Runs statements on the server at an address, and returns the rows. */
    async sql(address: string, ...statements: readonly string[]): Promise<string[]> {
      const output = await cluster.shell(outside, psql(urlOf(address), ...statements));
      return output.split("\n").filter(Boolean);
    },

    /** Creates volumes on the node for the claims of a storage class. */
    async createVolumes(storageClassName: string): Promise<void> {
      for (let index = 0; index < VOLUMES; index += 1) {
        const metadata = { name: `${storageClassName}-${index}` };
        const spec = {
          storageClassName,
          accessModes: ["ReadWriteOnce"],
          capacity: { storage: "1Gi" },
          hostPath: { path: `/var/lib/lockstep-test/${metadata.name}`, type: "DirectoryOrCreate" },
        };
        await cluster.api.create({ apiVersion: "v1", kind: "PersistentVolume", metadata, spec });
        volumes.push(metadata.name);
      }
    },
  };
}

/** Prepares a stack with a branch and a namespace of its own, so that no other stack is its neighbour. */
export async function openStack(incidents: Incidents, name: string) {
  const { agentNamespace, cluster, outsideAddress } = incidents;
  const namespace = `${incidents.namespace}-${name}`;
  await incidents.createNamespace(namespace);
  await incidents.sql("127.0.0.1", `drop database if exists ${name}`, `create database ${name}`);

  async function waitFor<Value>(
    description: string,
    check: () => Promise<Value | undefined | false>,
  ) {
    return waitForStack(incidents, name, description, check);
  }

  async function podsOf(app: string): Promise<readonly JsonObject[]> {
    return cluster.pods(namespace, `app=${app}`);
  }

  async function status() {
    return incidents.status(name);
  }

  async function recordOf(commit: string) {
    const records = await incidents.rollouts(name);
    return records.find((each) => each.commit === commit && each.trigger !== "rollback");
  }

  return {
    name,
    namespace,
    cluster,
    agentNamespace,
    sql: async (...query: Parameters<Incidents["sql"]>) => incidents.sql(...query),
    waitFor,
    podsOf,
    status,
    /** The newest rollout of a commit, other than a rollback. */
    recordOf,
    /** The stack's database on the outside server. */
    outside: urlOf(outsideAddress, name),

    /** Nothing in the cluster shows this outage, because the server stays ready. */
    async setOutside(state: "up" | "down"): Promise<void> {
      await incidents.sql(
        "127.0.0.1",
        `alter database ${name} allow_connections ${state === "up"}`,
      );
    },

    /** Returns the name of a storage class with free volumes. */
    async createStorage(): Promise<string> {
      await incidents.createVolumes(namespace);
      return namespace;
    },

    async commit(files: Files, message?: string): Promise<string> {
      return incidents.repository.commit(files, name, message);
    },

    async lockstep(command: string, flags = "") {
      return incidents.lockstep(`${command} ${name} --agent ${agentNamespace} ${flags}`);
    },

    async rollbacks() {
      return (await incidents.rollouts(name)).filter(({ trigger }) => trigger === "rollback");
    },

    /** Each version that `api` was ever set to. */
    async versions(): Promise<string[]> {
      return listVersions(cluster, namespace, "api");
    },

    /** `undefined` if the object is absent or terminating. */
    async uidOf(apiVersion: string, kind: string, object: string): Promise<string | undefined> {
      const live = await cluster.api.find({ apiVersion, kind, namespace, name: object });
      const isTerminating = textAt(live, "metadata", "deletionTimestamp") !== undefined;
      return isTerminating ? undefined : textAt(live, "metadata", "uid");
    },

    /** Waits until the stack is in sync at a commit, and that counts as good. */
    async succeeded(commit: string): Promise<void> {
      await waitFor(`${commit} has succeeded`, async () => {
        const [found, record] = [await status(), await recordOf(commit)];
        const isGood = record?.outcome === "succeeded" && record.doubt === undefined;
        return isGood && found?.inSync === true && found.revision === commit;
      });
    },

    /** Waits until a workload has one pod, which is ready and of this version. */
    async runs(app: string, version: string): Promise<JsonObject> {
      return waitFor(`only ${version} of ${app} runs`, async () => {
        const [pod, ...others] = await podsOf(app);
        return pod && others.length === 0 && isReady(pod) && versionOf(pod) === version && pod;
      });
    },

    /** Waits until a pod of this version has had this many exits. */
    async exited(app: string, version: string, count: number): Promise<JsonObject> {
      return waitFor(`${version} of ${app} has exited ${count} times`, async () =>
        (await podsOf(app)).find((pod) => versionOf(pod) === version && exitsOf(pod) >= count),
      );
    },
  };
}

/** How often the pod's containers have exited. `restartCount` lacks an exit until the next start. */
export function exitsOf(pod: JsonObject): number {
  return listAt(pod, "status", "containerStatuses").reduce<number>((sum, each) => {
    const { lastState, state } = Object(each);
    const isDown = Boolean(state?.terminated ?? (state?.waiting && lastState?.terminated));
    return sum + (numberAt(each, "restartCount") ?? 0) + (isDown ? 1 : 0);
  }, 0);
}

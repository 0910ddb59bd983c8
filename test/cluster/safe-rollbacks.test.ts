import { setTimeout as delay } from "node:timers/promises";
import { type ExpectStatic, test } from "vitest";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { addressOf, isReady } from "./support/cluster.ts";
import { exitsOf, type IncidentStack, openIncidents, openStack } from "./support/incidents.ts";
import {
  type Api,
  api,
  DATABASE_SERVICE,
  databaseDeployment,
  databaseSet,
  job,
  migration,
  PORT,
  urlOf,
} from "./support/postgres.ts";
import { allOf, versionOf } from "./support/releases.ts";
import { lastExitOf } from "./support/scenario.ts";

const OLD = "1.4.0";
const NEW = "1.5.0";
const NEWER = "1.6.0";

/** Three exits in a row and the back-off after them take about 40 seconds. */
const PATIENT_AFTER_S = 75;
/** Lets an installation stop being a suspect soon, while a release just before an outage still is one. */
const SHORT_WITHIN_S = 30;
/** Longer than the usual `onFailure.after`, with ample time for a wrong rollback or prune to follow. */
const AFTERMATH_MS = 20_000;

interface Case {
  /** The name of its stack. */
  readonly name: string;
  readonly onFailure?: JsonObject;
  /** Commits the first version. Returns the steps that follow the agent's installation. */
  readonly prepare: (stack: IncidentStack, expect: ExpectStatic) => Promise<() => Promise<void>>;
}

const CASES: readonly Case[] = [
  { name: "outage", onFailure: { after: `${PATIENT_AFTER_S}s` }, prepare: shortOutage("needs") },
  {
    name: "sidecar",
    onFailure: { after: `${PATIENT_AFTER_S}s` },
    prepare: shortOutage("sidecarNeeds"),
  },
  { name: "dependency", onFailure: { within: `${SHORT_WITHIN_S}s` }, prepare: failedDependency },
  { name: "migration", prepare: outageAfterMigration },
  { name: "renamed", prepare: renamedDatabase },
  { name: "unready", prepare: lostReadiness },
  { name: "overtaken", prepare: twoBadReleases },
  { name: "upgrade", onFailure: { deletePods: true }, prepare: failedUpgradeWithDeletePods },
  { name: "stuck", prepare: failedUpgradeWithoutDeletePods },
];

// One test, so that the cases share an agent, and run at the same time.
test("a release is rolled back only if that helps, and no data is lost or split", async (context) => {
  const { expect } = context;
  const incidents = await openIncidents("safe", context);
  const cases = await Promise.all(
    CASES.map(async ({ name, onFailure, prepare }) => {
      const stack = await openStack(incidents, name);
      const config = {
        name,
        namespace: stack.namespace,
        source: { ...incidents.source, branch: name },
        onFailure: { rollback: true, after: "10s", ...onFailure },
      };
      return { name, config, play: await prepare(stack, expect) };
    }),
  );
  await incidents.install({ stacks: cases.map(({ config }) => config) });

  await allOf(
    cases.map(async ({ name, play }) => {
      try {
        await play();
      } catch (error) {
        throw new Error(`${name}: ${String(error)}`, { cause: error });
      }
    }),
  );
  const agents = await incidents.cluster.pods(incidents.agentNamespace);
  expect(agents.map((pod) => lastExitOf(pod))).toEqual([undefined]);
});

/** A container exits three times and recovers, so the release is down for less than `onFailure.after`. */
function shortOutage(key: keyof Pick<Api, "needs" | "sidecarNeeds">): Case["prepare"] {
  return async (stack, expect) => {
    const first = await stack.commit({ "api.yaml": api({ version: OLD, [key]: stack.outside }) });
    return async () => {
      await stack.succeeded(first);
      const good = await stack.commit({ "api.yaml": api({ version: NEW, [key]: stack.outside }) });
      await stack.succeeded(good);
      // If this healthy run counted as a run of the loop, the recovery would take two minutes.
      await delay(60_000);

      const downAtMs = Date.now();
      await stack.setOutside("down");
      await stack.exited("api", NEW, 3);
      await stack.setOutside("up");
      const loopAtMs = Date.now();
      await stack.waitFor("the agent sees the loop", async () =>
        (await stack.status())?.objects.some(({ crashes }) => crashes?.isLoop),
      );
      const pod = await stack.runs("api", NEW);
      const upAtMs = Date.now();
      expect(upAtMs - downAtMs, "the outage").toBeLessThan(PATIENT_AFTER_S * 1_000);

      await stack.succeeded(good);
      expect(Date.now() - upAtMs, "the recovery").toBeLessThan(100_000);
      await delay(Math.max(0, loopAtMs + PATIENT_AFTER_S * 1_000 + AFTERMATH_MS - Date.now()));
      expect(await stack.versions()).toEqual([OLD, NEW]);
      expect(await stack.rollbacks()).toEqual([]);
      expect(addressOf(await stack.runs("api", NEW))).toEqual(addressOf(pod));
    };
  };
}

/** The unchanged database crashes for longer than `onFailure.after`, and the release with it. */
async function failedDependency(stack: IncidentStack, expect: ExpectStatic) {
  const { cluster, namespace } = stack;
  const needs = urlOf(await cluster.createService({ namespace, name: "db" }, PORT));
  const after = "Deployment.apps/db";
  const first = await stack.commit({
    "db.yaml": databaseDeployment(stack.outside),
    "api.yaml": api({ version: OLD, needs, after }),
  });
  return async () => {
    await stack.succeeded(first);
    await delay(SHORT_WITHIN_S * 1_000);
    const good = await stack.commit({ "api.yaml": api({ version: NEW, needs, after }) });
    await stack.succeeded(good);

    await stack.setOutside("down");
    const pod = await stack.exited("api", NEW, 3);
    const fault = await stack.waitFor("the status gives the blame", async () =>
      (await stack.status())?.faults?.find(({ id }) => id.endsWith("/api")),
    );
    const db = `Deployment.apps/${namespace}/db`;
    expect(fault).toMatchObject({ blame: "other", object: db, commit: good });
    expect(fault.evidence).toContain(db);
    await delay(AFTERMATH_MS);
    const record = await stack.recordOf(good);
    expect(record?.outcome).not.toBe("failed");
    expect(record?.doubt?.reason).toContain(db);

    await stack.setOutside("up");
    await stack.runs("api", NEW);
    await stack.succeeded(good);
    await delay(AFTERMATH_MS);
    expect(await stack.versions()).toEqual([OLD, NEW]);
    expect(await stack.rollbacks()).toEqual([]);
    expect(addressOf(await stack.runs("api", NEW))).toEqual(addressOf(pod));
  };
}

/** A plain Job renames a column, and then an outage that looks like a bad release begins. */
async function outageAfterMigration(stack: IncidentStack, expect: ExpectStatic) {
  const { cluster, namespace, outside: needs, sql } = stack;
  const db = await cluster.createService({ namespace, name: "db" }, PORT);
  const url = urlOf(db);
  async function untilNewVersionWrites(): Promise<void> {
    await sql(db, "delete from orders");
    await stack.waitFor(`${NEW} writes`, async () =>
      (await sql(db, "select product from orders")).includes(NEW),
    );
  }
  const first = await stack.commit({
    "db.yaml": databaseDeployment(),
    // The agent's role covers only the kinds that Git has at its installation.
    "setup.yaml": job("setup", ":"),
    "api.yaml": api({ version: OLD, needs, writes: { url, column: "item" } }),
  });
  return async () => {
    await stack.succeeded(first);
    const writes = { url, column: "product" };
    const good = await stack.commit({
      "migrate.yaml": migration(url),
      "api.yaml": api({ version: NEW, needs, writes, after: "Job.batch/migrate" }),
    });
    await stack.succeeded(good);
    const migrate = `Job.batch/${namespace}/migrate`;
    expect(await stack.recordOf(good)).toMatchObject({ startedJob: migrate });

    await stack.setOutside("down");
    await stack.waitFor("the status names the Job as the obstacle", async () =>
      (await stack.status())?.onFailure?.noRollback?.includes(migrate),
    );
    await stack.setOutside("up");
    await stack.runs("api", NEW);
    await untilNewVersionWrites();
    expect(await stack.versions()).toEqual([OLD, NEW]);
    expect(await stack.rollbacks()).toEqual([]);
    expect(await stack.uidOf("batch/v1", "Job", "migrate")).toBeDefined();

    // A person may still go back, which prunes the Job.
    const rollback = await stack.lockstep("rollback", "--yes --timeout 3m");
    expect(rollback.code, rollback.output).toBe(0);
    await stack.runs("api", OLD);
    await stack.waitFor("the Job is pruned", async () => {
      return (await stack.uidOf("batch/v1", "Job", "migrate")) === undefined;
    });
    const resume = await stack.lockstep("resume");
    expect(resume.code, resume.output).toBe(0);
    await stack.runs("api", NEW);
    await stack.succeeded(good);
    await untilNewVersionWrites();
    expect(await sql(db, "select count(*) from migrations")).toEqual(["1"]);
    expect(await stack.uidOf("batch/v1", "Job", "migrate")).toBeUndefined();
  };
}

/** A commit renames a StatefulSet that owns its claim. The Service selects both names. */
async function renamedDatabase(stack: IncidentStack, expect: ExpectStatic) {
  const { cluster, namespace, sql } = stack;
  const { first, storage } = await commitDatabase(stack);
  return async () => {
    await stack.succeeded(first);
    const { claim, service } = await writeFirstOrder(stack);

    const rename = await stack.commit({ "db.yaml": databaseSet("pg", "15", storage) });
    const orphan = await stack.waitFor("the prune needs a confirmation", async () =>
      (await stack.status())?.orphans.find(({ confirm }) => confirm === rename),
    );
    expect(orphan).toMatchObject({ action: "hold", reason: expect.stringContaining("data-db-0") });
    await delay(AFTERMATH_MS);
    expect(await claimOf(stack)).toBe(claim);
    const db = podAddressOf(await stack.runs("db", "15"));
    expect(await sql(db, "select item from orders")).toEqual(["first"]);
    expect(await stack.uidOf("apps/v1", "StatefulSet", "pg")).toBeUndefined();

    await stack.commit({ "README.md": "" }, `Confirm\n\nLockstep-Confirm-Prune: ${stack.name}`);
    const pg = podAddressOf(await stack.runs("pg", "15"));
    await stack.waitFor("the database and its claim are deleted", async () => {
      return (await stack.podsOf("db")).length === 0 && (await claimOf(stack)) === undefined;
    });

    const rollback = await stack.lockstep("rollback", `--to ${first} --yes --timeout 40s`);
    expect(rollback.code, rollback.output).not.toBe(0);
    await untilHeld(stack, "SharedService");
    // Each write has its own connection, for which the Service chooses a pod.
    for (let order = 0; order < 10; order += 1) {
      await sql(service, `insert into orders values ('${order}')`);
    }
    expect(await sql(pg, "select count(distinct item) from orders")).toEqual(["10"]);
    expect(await stack.uidOf("apps/v1", "StatefulSet", "db")).toBeUndefined();
    const status = await stack.status();
    expect(status?.rollback?.to).toBe(first);
    expect(status?.rollout).not.toBe("complete");

    await cluster.kubectl(["-n", namespace, "scale", "statefulset/pg", "--replicas=0"]);
    await untilHeld(stack, "ProbableMove");
    expect(await stack.uidOf("apps/v1", "StatefulSet", "db")).toBeUndefined();
    expect(await stack.uidOf("v1", "PersistentVolumeClaim", "data-pg-0")).toBeDefined();

    await cluster.kubectl(["-n", namespace, "delete", "pvc", "data-pg-0"]);
    await stack.runs("db", "15");
    expect(await stack.podsOf("pg")).toEqual([]);
  };
}

async function untilHeld(stack: IncidentStack, code: string): Promise<void> {
  await stack.waitFor(`an object is held with ${code}`, async () =>
    (await stack.status())?.objects.some(({ blockers }) =>
      blockers?.some(({ reason }) => reason === code),
    ),
  );
}

/** A release succeeds, and then fails its readiness probe for good without an exit. */
async function lostReadiness(stack: IncidentStack, expect: ExpectStatic) {
  const first = await stack.commit({ "api.yaml": api({ version: OLD }) });
  return async () => {
    await stack.succeeded(first);
    const bad = await stack.commit({ "api.yaml": api({ version: NEW, fault: "unready" }) });
    await stack.succeeded(bad);
    const pod = await stack.waitFor("no pod is ready", async () => {
      const pods = await stack.podsOf("api");
      return !pods.some(isReady) && pods[0];
    });
    expect(exitsOf(pod)).toBe(0);

    await stack.runs("api", OLD);
    expect(await stack.versions()).toEqual([OLD, NEW, OLD]);
    expect(await stack.recordOf(bad)).toMatchObject({ outcome: "failed", failedLate: true });
  };
}

/** A release is replaced before its crashes are a loop, by another that crashes too. */
async function twoBadReleases(stack: IncidentStack, expect: ExpectStatic) {
  const first = await stack.commit({ "api.yaml": api({ version: OLD, needs: stack.outside }) });
  return async () => {
    await stack.succeeded(first);
    const replaced = await stack.commit({ "api.yaml": api({ version: NEW, fault: "exit" }) });
    await stack.exited("api", NEW, 1);
    await stack.commit({ "api.yaml": api({ version: NEWER, fault: "exit" }) });
    await stack.waitFor("it is rolled back", async () => (await stack.versions()).length > 3);
    expect(await stack.versions()).toEqual([OLD, NEW, NEWER, OLD]);
    expect(await stack.recordOf(replaced)).toMatchObject({
      outcome: "succeeded",
      doubt: { id: `Deployment.apps/${stack.namespace}/api` },
    });
    await stack.runs("api", OLD);
    await stack.waitFor("the rollback has succeeded", async () => {
      return (await stack.rollbacks())[0]?.outcome === "succeeded";
    });

    await stack.setOutside("down");
    await stack.waitFor("the rollback that loops no longer counts as good", async () => {
      const [rollback] = await stack.rollbacks();
      return rollback?.doubt !== undefined || rollback?.outcome === "failed";
    });
    await delay(AFTERMATH_MS);
    expect(await stack.versions()).toEqual([OLD, NEW, NEWER, OLD]);
  };
}

async function failedUpgradeWithDeletePods(stack: IncidentStack, expect: ExpectStatic) {
  const database = await commitDatabase(stack);
  return async () => {
    const { claim } = await failUpgrade(stack, database, expect);
    const db = podAddressOf(await stack.runs("db", "15"));
    await stack.waitFor("the rollback has succeeded", async () => {
      return (await stack.rollbacks())[0]?.outcome === "succeeded";
    });
    expect(await stack.sql(db, "select item from orders")).toEqual(["first"]);
    expect(await claimOf(stack)).toBe(claim);
  };
}

async function failedUpgradeWithoutDeletePods(stack: IncidentStack, expect: ExpectStatic) {
  const database = await commitDatabase(stack);
  return async () => {
    await failUpgrade(stack, database, expect);
    await stack.waitFor("the status says to delete the pod", async () =>
      /kubectl[^"]* delete pod[^"]*db-0/.test(JSON.stringify(await stack.status())),
    );
    await delay(AFTERMATH_MS);
    expect((await stack.podsOf("db")).map(versionOf)).toEqual(["16"]);
    const agent = `system:serviceaccount:${stack.agentNamespace}:lockstep`;
    async function ask(verb: string): Promise<boolean> {
      const resourceAttributes = { namespace: stack.namespace, resource: "pods", verb };
      const review = await stack.cluster.api.create({
        apiVersion: "authorization.k8s.io/v1",
        kind: "SubjectAccessReview",
        metadata: {},
        spec: { user: agent, resourceAttributes },
      });
      return Object(review).status.allowed;
    }
    expect([await ask("list"), await ask("delete")]).toEqual([true, false]);
  };
}

/** Upgrades to PostgreSQL 16, which refuses the data of 15, and waits until the rollback begins. */
async function failUpgrade(
  stack: IncidentStack,
  { first, storage }: Awaited<ReturnType<typeof commitDatabase>>,
  expect: ExpectStatic,
) {
  await stack.succeeded(first);
  const { claim } = await writeFirstOrder(stack);
  await stack.commit({ "db.yaml": databaseSet("db", "16", storage) });
  await stack.exited("db", "16", 1);
  await stack.waitFor("PostgreSQL refuses the data", async () => {
    const log = await stack.cluster.kubectl([
      "-n",
      stack.namespace,
      "logs",
      "db-0",
      "-c",
      "postgres",
    ]);
    return log.includes("database files are incompatible with server");
  });
  const rollback = await stack.waitFor(
    "it is rolled back",
    async () => (await stack.status())?.rollback,
  );
  expect(rollback).toMatchObject({ to: first, automatic: true });
  return { claim };
}

async function commitDatabase(stack: IncidentStack) {
  const storage = await stack.createStorage();
  const files = { "service.yaml": DATABASE_SERVICE, "db.yaml": databaseSet("db", "15", storage) };
  return { first: await stack.commit(files), storage };
}

/** Returns the address of the Service, and the uid of the claim that has the order. */
async function writeFirstOrder(stack: IncidentStack) {
  const target = { apiVersion: "v1", kind: "Service", namespace: stack.namespace, name: "db" };
  const service = textAt(await stack.cluster.api.get(target), "spec", "clusterIP") ?? "";
  // The Service may lag behind its pod.
  await stack.waitFor("the database takes an order", async () =>
    stack.sql(service, "delete from orders", "insert into orders values ('first')"),
  );
  return { service, claim: await stack.waitFor("it has a claim", async () => claimOf(stack)) };
}

async function claimOf(stack: IncidentStack): Promise<string | undefined> {
  return stack.uidOf("v1", "PersistentVolumeClaim", "data-db-0");
}

function podAddressOf(pod: JsonObject): string {
  return textAt(pod, "status", "podIP") ?? "";
}

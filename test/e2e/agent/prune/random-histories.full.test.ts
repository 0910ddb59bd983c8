import { expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import type { ObjectId } from "../../../../src/core/model/object/object-id.ts";
import { type Random, seededRandom } from "../../../property/simulation/random.ts";
import { nameOf } from "../../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { configMapManifest, service } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { suiteSize } from "../../../support/runner/soak.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { commitExactly } from "../../../support/stack/whole-commits.ts";

const SEEDS = Array.from({ length: suiteSize({ sample: 1, soak: 80 }) }, (_, seed) => seed);
const COMMIT_COUNT = 5;

/**
 * One commit: a Deployment behind a Service, and a CronJob. Each mounts a ConfigMap whose name ends
 * in a hash. `name` and `health` are those of the Deployment.
 */
interface Commit {
  readonly name: string;
  readonly health: "healthy" | "crashing" | "pending";
  readonly webHash: string;
  readonly jobHash: string;
}

/** Name suffixes of the ConfigMaps. There are few, so that commits also reuse earlier ones. */
const HASHES = ["2b4c5d6f7g", "8h9k2m4t5b", "6c7d8f9g2h", "4k5m6t7b8c"] as const;

function nextCommit(before: Commit, random: Random): Commit {
  return {
    name: random.chance(0.4) ? random.pick(["web", "shop", "store"]) : before.name,
    health: random.pick(["healthy", "crashing", "pending"]),
    webHash: random.chance(0.7) ? random.pick(HASHES) : before.webHash,
    jobHash: random.chance(0.7) ? random.pick(HASHES) : before.jobHash,
  };
}

function podSpec(configMapName: string, health: Commit["health"]): JsonObject {
  return {
    containers: [{ name: "main", image: health === "crashing" ? "web:crash-1" : "web:stable" }],
    volumes: [{ name: "config", configMap: { name: configMapName } }],
    ...(health === "pending" && { nodeSelector: { pool: "none" } }),
  };
}

function manifestsOf({ name, health, webHash, jobHash }: Commit): readonly JsonObject[] {
  const labels = { app: "web", name };
  const job = {
    metadata: { annotations: { "test.lockstep.dev/completes-after": "2s" } },
    spec: { ...podSpec(`job-${jobHash}`, "healthy"), restartPolicy: "Never" },
  };
  return [
    service("web"),
    configMapManifest(`web-${webHash}`, {}),
    configMapManifest(`job-${jobHash}`, {}),
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: podSpec(`web-${webHash}`, health) },
      },
    },
    {
      apiVersion: "batch/v1",
      kind: "CronJob",
      metadata: { name: "report" },
      spec: { schedule: "0 0 29 2 *", jobTemplate: { spec: { template: job } } },
    },
  ];
}

/** Starts a run of the live CronJob, as its schedule would. */
async function startCronJobRun({ namespace }: TestStack): Promise<void> {
  const kind = { apiVersion: "batch/v1", kind: "CronJob", namespace };
  const spec = objectAt(
    await admin().get({ ...kind, name: "report" }),
    "spec",
    "jobTemplate",
    "spec",
  );
  const metadata = { generateName: "report-", namespace };
  await admin().create({ apiVersion: "batch/v1", kind: "Job", metadata, spec });
}

function isReady(pod: JsonObject): boolean {
  return listAt(pod, "status", "conditions").some(
    (each) => textAt(each, "type") === "Ready" && textAt(each, "status") === "True",
  );
}

/**
 * Describes what deleting this object would break, judged by the pods that exist just before the
 * delete.
 */
async function findUnsafeDeletes({ kind, namespace, name }: ObjectId): Promise<readonly string[]> {
  const all = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
  const pods = all.filter((pod) => !/Succeeded|Failed/.test(textAt(pod, "status", "phase") ?? ""));
  if (kind === "ConfigMap") {
    return pods
      .filter((pod) => textAt(pod, "spec", "volumes", 0, "configMap", "name") === name)
      .map((pod) => `${name} is deleted while ${nameOf(pod)} uses it`);
  }
  const servingDeployments = pods
    .filter((pod) => isReady(pod) && textAt(pod, "metadata", "deletionTimestamp") === undefined)
    .flatMap((pod) => textAt(pod, "metadata", "labels", "name") ?? []);
  const isOnlyServingDeployment =
    servingDeployments.length > 0 && servingDeployments.every((each) => each === name);
  return isOnlyServingDeployment ? [`${name} is deleted while only its pods serve`] : [];
}

describeReal("Random histories with crashing and pending pods, renames and hashed names", () => {
  test.concurrent.for(SEEDS)(
    "seed %i: no delete removes what a pod uses, and the last commit converges",
    async (seed, { onTestFinished }) => {
      const random = seededRandom(seed);
      const unsafeDeletes: string[] = [];
      const stack = await openTestStack({
        registerCleanup: onTestFinished,
        wrapCluster: (cluster) => ({
          ...interpose(cluster, {}),
          async delete(request) {
            unsafeDeletes.push(...(await findUnsafeDeletes(request.ref.id)));
            return cluster.delete(request);
          },
        }),
      });
      let commit: Commit = {
        name: "web",
        health: "healthy",
        webHash: HASHES[0],
        jobHash: HASHES[0],
      };
      await commitExactly(stack, ...manifestsOf(commit));
      await stack.sync();
      for (let remainingCommits = COMMIT_COUNT; remainingCommits > 0; remainingCommits -= 1) {
        if (random.chance(0.6)) await startCronJobRun(stack);
        commit = {
          ...nextCommit(commit, random),
          ...(remainingCommits === 1 && { health: "healthy" }),
        };
        await commitExactly(stack, ...manifestsOf(commit));
        await runPasses(stack, 1 + random.int(6));
      }
      await eventually("the stack is in sync", async () => (await stack.pass()).inSync, {
        timeoutMs: 80_000,
      });
      expect(unsafeDeletes).toEqual([]);
      const kind = { apiVersion: "v1", kind: "ConfigMap", namespace: stack.namespace };
      expect((await admin().list(kind, "lockstep.dev/stack")).map(nameOf)).toEqual([
        `job-${commit.jobHash}`,
        // `commitExactly` adds this ConfigMap to every commit.
        "kept",
        `web-${commit.webHash}`,
      ]);
    },
  );
});

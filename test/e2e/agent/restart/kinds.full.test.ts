import { expect, test } from "vitest";
import { findConsumers } from "../../../../src/agent/operations/consumers.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { addressIn, idIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  installThirdPartyCrd,
  thirdPartyObject,
} from "../../../support/manifests/third-party-kinds.ts";
import {
  countRollouts,
  create,
  fromSecret,
  podWithEnv,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { elasticObject } from "../../../support/rollout/elastic-objects.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import {
  passUntil,
  runPasses,
  shortId,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");
const POD = podWithEnv(fromSecret("db"));
const ENGINE = thirdPartyObject("Engine", "engine", { machine: { template: { spec: POD } } });

function job(kind: "Job" | "CronJob"): JsonObject {
  const spec = { template: { spec: { ...POD, restartPolicy: "Never" } } };
  return {
    apiVersion: "batch/v1",
    kind,
    metadata: { name: kind.toLowerCase() },
    spec: kind === "Job" ? spec : { schedule: "0 0 1 1 *", jobTemplate: { spec } },
  };
}

const ELASTICSEARCH = elasticObject(
  "Elasticsearch",
  { name: "main" },
  {
    version: "9.1.0",
    nodeSets: [{ name: "default", count: 1, podTemplate: { spec: POD } }],
  },
);

async function openWithManifests(
  manifests: readonly JsonObject[],
  ...config: readonly string[]
): Promise<TestStack> {
  const stack = await openTestStack({ config });
  await create(stack, secret("db", { a: "one" }));
  await stack.commit(manifestFiles(...manifests));
  await eventually("all objects exist", async () => {
    await stack.pass();
    const live = await Promise.all(
      manifests.map(async (each) => admin().find(addressIn(stack.namespace, each))),
    );
    return live.every((each) => each !== undefined) ? true : undefined;
  });
  await runPasses(stack, 2);
  return stack;
}

/** The consumers of the Secret `db`, each as `Deployment/web restart: <reason>`. */
async function consumersOf(stack: TestStack): Promise<readonly string[]> {
  const id = { group: "", kind: "Secret", namespace: "", name: "db" };
  const found = await findConsumers(stack.reconciler, id);
  if (found.kind === "unknown") return ["unknown"];
  return found.consumers.consumers.map((each) => `${shortId(each.id)} ${each.effect}: ${each.why}`);
}

describeReal("Custom kinds, and kinds whose pods are not replaced", () => {
  test("a custom kind restarts through the pod template at its configured path", async () => {
    await installThirdPartyCrd("Engine");
    const stack = await openWithManifests(
      [ENGINE],
      "secrets: { window: 300ms, templates: [{ kind: Engine.machines.example, path: spec.machine.template }] }",
    );
    expect(await engineDigests(stack)).toHaveLength(1);
    const before = (await engineDigests(stack))[0];
    await setData(stack, "db", { a: "two" });
    await eventually("the Engine's pod template changes", async () => {
      await stack.pass();
      return (await engineDigests(stack))[0] === before ? undefined : true;
    });
    expect(await engineDigests(stack)).toHaveLength(1);
    const mark = await auditMark();
    await runPasses(stack, 3);
    expect(await writesSince(stack, mark)).toEqual([]);
    expect(await consumersOf(stack)).toEqual([
      "Engine/engine restart: it has the label lockstep.dev/watched-by: lockstep",
    ]);
  });

  test("Jobs, CronJobs, Elastic kinds and unconfigured custom kinds are not restarted, and those with a known pod template are listed as consumers", async () => {
    await installThirdPartyCrd("Engine");
    const notRestarted = [ENGINE, job("Job"), job("CronJob"), ELASTICSEARCH];
    const stack = await openWithManifests([WEB, ...notRestarted], "secrets: { window: 300ms }");
    // A pod that has not started yet would read the new content, and need no restart.
    await passUntil(
      stack,
      "web runs",
      () => stack.object(idIn(stack.namespace, WEB))?.phase === "Ready",
    );
    const mark = await auditMark();
    await setData(stack, "db", { a: "two" });
    await eventually("web restarts", async () => {
      await stack.pass();
      // The first pod template counts too, so 2 means one restart.
      return (await countRollouts(stack, WEB)) === 2 ? true : undefined;
    });
    await runPasses(stack, 3);
    const written = (await writesSince(stack, mark)).map(({ resource }) => resource);
    expect(new Set(written)).toEqual(new Set(["deployments"]));
    expect(await consumersOf(stack)).toEqual([
      "CronJob/cronjob next-run: its next run reads the current content",
      "Deployment/web restart: it has the label lockstep.dev/watched-by: lockstep",
      "Elasticsearch/main none: its operator handles restarts",
      "Job/job none: a Job is immutable and reads the content when it starts",
    ]);
  });
});

async function engineDigests(stack: TestStack): Promise<readonly string[]> {
  const live = await admin().get(addressIn(stack.namespace, ENGINE));
  const annotations = objectAt(live, "spec", "machine", "template", "metadata", "annotations");
  return Object.entries(annotations ?? {}).flatMap(([key, value]) =>
    key.startsWith("lockstep.dev/content-") ? [JSON.stringify(value)] : [],
  );
}

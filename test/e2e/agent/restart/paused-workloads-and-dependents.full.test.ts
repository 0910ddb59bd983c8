import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  create,
  fromSecret,
  openInSync,
  passUntilRolled,
  podWithEnv,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const SECRETS = [secret("x", { a: "one" }), secret("y", { a: "one" })];

function pausedConsumer(name: string): JsonObject {
  return deployment(name, { pod: podWithEnv(fromSecret("x")), spec: { paused: true } });
}

function statefulSetConsumer(name: string, updateStrategy: JsonObject): JsonObject {
  const base = deployment(name, { pod: podWithEnv(fromSecret("x")) });
  const spec = { ...objectAt(base, "spec"), serviceName: name, updateStrategy };
  return { ...base, kind: "StatefulSet", spec };
}

async function openWithManifests(
  manifests: readonly JsonObject[],
  config: readonly string[],
): Promise<TestStack> {
  const stack = await openTestStack({ config });
  await Promise.all(SECRETS.map(async (each) => create(stack, each)));
  await stack.commit(manifestFiles(...manifests));
  return stack;
}

async function untilPhase(
  stack: TestStack,
  workloads: readonly JsonObject[],
  phase: string,
): Promise<void> {
  await passUntil(stack, `all are ${phase}`, () =>
    workloads.every((each) => stack.object(idIn(stack.namespace, each))?.phase === phase),
  );
}

/** Runs passes until the workload has had this many pod templates, including its first one. */
async function untilRolled(
  stack: TestStack,
  workload: JsonObject,
  rollouts: number,
): Promise<void> {
  await eventually(`${rollouts} pod templates`, async () => {
    await stack.pass();
    return (await countRollouts(stack, workload)) === rollouts;
  });
}

async function templateAnnotations(stack: TestStack, workload: JsonObject): Promise<string> {
  const live = await admin().get(addressIn(stack.namespace, workload));
  return JSON.stringify(objectAt(live, "spec", "template", "metadata", "annotations") ?? {});
}

/** `secrets.rollAtOnce` limits how many workloads restart at the same time. */
describeReal("Workloads that do not count toward rollAtOnce", () => {
  test.each(
    sampleRows(
      [
        { what: "is paused", halted: pausedConsumer("halted") },
        {
          what: "has the strategy OnDelete",
          halted: statefulSetConsumer("halted", { type: "OnDelete" }),
        },
        {
          what: "has a partition",
          halted: statefulSetConsumer("halted", {
            type: "RollingUpdate",
            rollingUpdate: { partition: 5 },
          }),
        },
      ],
      ({ what }) => what === "is paused",
    ),
  )("a workload that $what does not delay the restart of another", async ({ halted }) => {
    const web = secretConsumer("web", "y");
    const stack = await openWithManifests(
      [halted, web],
      ["secrets: { window: 300ms, rollAtOnce: 1 }"],
    );
    await untilPhase(stack, [web], "Ready");
    const before = await templateAnnotations(stack, halted);
    await setData(stack, "x", { a: "two" });
    await eventually("the halted workload's pod template has changed", async () => {
      await stack.pass();
      return (await templateAnnotations(stack, halted)) !== before;
    });
    await setData(stack, "y", { a: "two" });
    await untilRolled(stack, web, 2);
    await runPasses(stack, 3);
    expect(await countRollouts(stack, web)).toBe(2);
  });
});

describeReal("A dependent of a restarting workload", () => {
  test("a target whose Secret changes in the same commit restarts before its dependent changes", async () => {
    const db = secretConsumer("db", "db");
    const [app, scaledApp] = [1, 2].map((replicas) =>
      withMetadata(deployment("app", { spec: { replicas } }), {
        annotations: { "lockstep.dev/after": "Deployment.apps/db" },
      }),
    );
    const appliedObjects: string[] = [];
    const stack = await openInSync([secret("db", { a: "one" }), db, app ?? {}], [], {
      wrapCluster: (cluster) =>
        interpose(cluster, {
          async beforeApply({ ref: { id } }) {
            if (id.kind !== "ConfigMap") appliedObjects.push(`${id.kind}/${id.name}`);
          },
        }),
    });
    appliedObjects.length = 0;
    await stack.commit(manifestFiles(secret("db", { a: "two" }), db, scaledApp ?? {}));
    await passUntilRolled(stack, [db], 2);
    await runPasses(stack, 3);
    expect(appliedObjects).toEqual(["Secret/db", "Deployment/db", "Deployment/app"]);
  });
});

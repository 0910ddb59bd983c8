import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { makeReady, podsOf } from "../../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { ownersOf } from "../../../support/ownership/managed-fields.ts";
import {
  countRollouts,
  create,
  fromSecret,
  openInSync,
  passUntilRolled,
  podWithEnv,
  SHORT_WINDOW,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import {
  blockersOf,
  passUntil,
  runPasses,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");
/** The prefix of restart annotations, which put a Secret's digest into the pod template. */
const CONTENT_PREFIX = "lockstep.dev/content-";

async function annotationsOf(stack: TestStack, workload: JsonObject): Promise<JsonObject> {
  const live = await admin().get(addressIn(stack.namespace, workload));
  return objectAt(live, "spec", "template", "metadata", "annotations") ?? {};
}

/** The digest in the pod template. */
async function digestOf(stack: TestStack): Promise<string> {
  const found = Object.entries(await annotationsOf(stack, WEB)).filter(([key]) =>
    key.startsWith(CONTENT_PREFIX),
  );
  const [entry] = found;
  return typeof entry?.[1] === "string" ? entry[1] : "";
}

function secretAndConsumer(value: string, tag: string): readonly JsonObject[] {
  return [
    secret("db", { a: value }),
    deployment("web", {
      pod: { containers: [{ name: "web", image: `web:${tag}`, envFrom: [fromSecret("db")] }] },
    }),
  ];
}

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("restarts among other changes", () => {
  test("other pod template annotations stay, and the restart annotation is owned only by Lockstep and is not drift", async () => {
    const web = deployment("web", {
      spec: {
        template: {
          metadata: { labels: { app: "web" }, annotations: { team: "a", note: "x" } },
          spec: podWithEnv(fromSecret("db")),
        },
      },
    });
    const stack = await openInSync([web], [secret("db", { a: "one" })]);
    await runKubectl(["rollout", "restart", "deployment/web", `--namespace=${stack.namespace}`]);
    await passUntilRolled(stack, [web], 2);
    await setData(stack, "db", { a: "two" });
    // The first pod template, kubectl's restart, and Lockstep's restart.
    await passUntilRolled(stack, [web], 3);
    const annotations = await annotationsOf(stack, web);
    const contentKeys = Object.keys(annotations).filter((key) => key.startsWith(CONTENT_PREFIX));
    expect(Object.keys(annotations).filter((key) => !contentKeys.includes(key))).toEqual([
      "kubectl.kubernetes.io/restartedAt",
      "note",
      "team",
    ]);
    const live = await admin().get(addressIn(stack.namespace, web));
    expect(
      contentKeys.map((key) => ownersOf(live, `spec.template.metadata.annotations.${key}`)),
    ).toEqual([["lockstep Apply"]]);
    const withoutNote = deployment("web", {
      spec: {
        template: {
          metadata: { labels: { app: "web" }, annotations: { team: "a" } },
          spec: podWithEnv(fromSecret("db")),
        },
      },
    });
    await stack.commit(manifestFiles(withoutNote));
    const status = await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    const after = await annotationsOf(stack, web);
    expect(after["note"]).toBeUndefined();
    expect(after[contentKeys[0] ?? ""]).toBe(annotations[contentKeys[0] ?? ""]);
    // Only kubectl's own restart is listed.
    expect(status.drift).toMatchObject([{ manager: "kubectl-rollout", leftInPlace: true }]);
  });

  test("a removed or forged restart annotation is restored without a drift report", async () => {
    const stack = await openInSync([WEB], [secret("db", { a: "one" })]);
    await setData(stack, "db", { a: "two" });
    await passUntilRolled(stack, [WEB], 2);
    const digest = await digestOf(stack);
    const [key = ""] = Object.keys(await annotationsOf(stack, WEB)).filter((each) =>
      each.startsWith(CONTENT_PREFIX),
    );
    for (const value of [null, "k1-00.forged"]) {
      const annotations = { [key]: value };
      await admin().patch(
        addressIn(stack.namespace, WEB),
        { merge: { spec: { template: { metadata: { annotations } } } } },
        { fieldManager: "kubectl-edit" },
      );
      await eventually("the restart annotation is restored", async () => {
        await stack.pass();
        return (await digestOf(stack)) === digest ? true : undefined;
      });
    }
    expect(stack.reconciler.status.drift).toEqual([]);
  });

  test("a commit that changes a Secret and its consumer writes the Secret first, then rolls out once", async () => {
    const stack = await openInSync(secretAndConsumer("one", "1.0.0"), []);
    await runPasses(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(1);
    const mark = await auditMark();
    await stack.commit(manifestFiles(...secretAndConsumer("two", "1.1.0")));
    await passUntilRolled(stack, [WEB], 2);
    await runPasses(stack, 4);
    expect(await countRollouts(stack, WEB)).toBe(2);
    const written = (await writesSince(stack, mark)).filter(({ isDryRun }) => !isDryRun);
    expect(written.map(({ resource }) => resource)).toEqual(["secrets", "deployments"]);
  });

  test("a restart holds dependents until it has rolled out", async () => {
    const slowDb = deployment("db", {
      spec: {
        strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } },
        template: {
          metadata: { labels: { app: "db" }, annotations: { "test.lockstep.dev/ready": "never" } },
          spec: podWithEnv(fromSecret("db")),
        },
      },
    });
    const after = { "lockstep.dev/after": "Deployment.apps/db" };
    const app = withMetadata(deployment("app"), { annotations: after });
    const stack = await openTestStack({ config: [SHORT_WINDOW] });
    await create(stack, secret("db", { a: "one" }));
    await stack.commit(manifestFiles(slowDb, app));
    await eventually("db has a pod", async () => {
      await stack.pass();
      return (await podsOf(stack.namespace, "db")).length > 0 ? true : undefined;
    });
    await makePodsReady(stack);
    await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    await setData(stack, "db", { a: "two" });
    await eventually("db restarts", async () => {
      await stack.pass();
      return (await countRollouts(stack, slowDb)) === 2 ? true : undefined;
    });
    const scaledApp = withMetadata(deployment("app", { spec: { replicas: 2 } }), {
      annotations: after,
    });
    await stack.commit(manifestFiles(slowDb, scaledApp));
    const id = idIn(stack.namespace, app);
    // `DelayingChanges` is the phase of a held object.
    await passUntil(stack, "app is held", () => stack.object(id)?.phase === "DelayingChanges");
    expect(blockersOf(stack, id)[0]).toMatch(/^Deployment\/db RollingOut /);
    await makePodsReady(stack);
    await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    expect(await countRollouts(stack, slowDb)).toBe(2);
  });
});

async function makePodsReady(stack: TestStack): Promise<void> {
  await eventually("all pods are ready", async () => {
    const pods = await podsOf(stack.namespace, "db");
    const runningPods = pods.filter((pod) => textAt(pod, "status", "phase") === "Running");
    await Promise.all(runningPods.map(async (pod) => makeReady(stack.namespace, pod)));
    return runningPods.length === pods.length ? true : undefined;
  });
}

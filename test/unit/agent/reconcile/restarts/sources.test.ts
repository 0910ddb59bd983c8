import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { configMapManifest, withMetadata } from "../../../../support/manifests/kube-manifests.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import {
  fromSecret,
  podWithEnv,
  secret,
  WATCH_LABEL,
} from "../../../../support/plan/restart-fixture.ts";
import {
  consumer,
  type FakeRestartStack,
  openRestartStack,
  workload,
} from "../../../../support/restarts/fake-restart-stack.ts";

// `openRestartStack(config, manifests)` creates the Secret `db` outside Git. By default, Git has
// the workload `web`, which reads it. `rollouts()` counts the changes of a pod template.

const WEB = consumer("web", "db");
const NO_LABELS = {};

/** A workload that reads the Secret `db`, and the optional Secret `late`. */
function consumerWithOptionalSecret(hostname = "first"): JsonObject {
  const pod = podWithEnv(fromSecret("db"), fromSecret("late", { optional: true }));
  return workload("web", { ...pod, hostname });
}

function countReads({ cluster }: FakeRestartStack, name: string): number {
  return cluster.requests.filter((line) => line === `read Secret/shop/${name}`).length;
}

const DENIAL = 'cannot get resource "secrets" in API group "" in the namespace "shop"';

/** Makes gets of one Secret fail. Lists and watches still work. */
function forbidReads({ cluster }: FakeRestartStack, name: string): void {
  cluster.onRequest = (line) => {
    if (line === `read Secret/shop/${name}`) throw new ClusterError("forbidden", DENIAL);
  };
}

describe("references that restart a pod", () => {
  test.each([
    "containers: [{ env: [{ valueFrom: { secretKeyRef: { name: db } } }] }]",
    "containers: [{ env: [{ valueFrom: { configMapKeyRef: { name: app } } }] }]",
    "containers: [{ envFrom: [{ secretRef: { name: db } }] }]",
    "containers: [{ envFrom: [{ configMapRef: { name: app } }] }]",
    "initContainers: [{ envFrom: [{ secretRef: { name: db } }] }]",
    "volumes: [{ secret: { secretName: db } }]",
    "volumes: [{ configMap: { name: app } }]",
    "volumes: [{ projected: { sources: [{ secret: { name: db } }] } }]",
    "volumes: [{ projected: { sources: [{ configMap: { name: app } }] } }]",
    "volumes: [{ csi: { nodePublishSecretRef: { name: db } } }]",
  ])("%s", async (pod) => {
    const stack = await openRestartStack(undefined, []);
    stack.put(configMapManifest("app", { a: "one" }, { labels: WATCH_LABEL }));
    await stack.commit(workload("web", yaml(pod)));
    stack.put(configMapManifest("app", { a: "two" }, { labels: WATCH_LABEL }));
    await stack.changeSecret("db", "two");
    expect(stack.rollouts()).toBe(1);
  });

  test.each([
    [0, "secrets: { window: 0s }"],
    [1, "secrets: { window: 0s, imagePullSecrets: true }"],
  ])("a change of an image pull Secret causes %i rollouts with %s", async (rollouts, config) => {
    const web = workload("web", { imagePullSecrets: [{ name: "db" }] });
    const stack = await openRestartStack([config], [web, consumer("api", "db")]);
    await stack.changeSecret("db", "two");
    expect([stack.rollouts("web"), stack.rollouts("api")]).toEqual([rollouts, 1]);
  });

  test("an unlabelled Secret needs restart: on, and restart: off overrides the label", async () => {
    const stack = await openRestartStack(undefined, []);
    async function writeSecrets(content: string): Promise<void> {
      stack.putSecret("plain", content, NO_LABELS);
      stack.putSecret("foreign", content, { "lockstep.dev/watched-by": "another-agent" });
      await stack.changeSecret("db", content);
    }
    await writeSecrets("one");
    await stack.commit(
      consumer("default", "plain", "foreign"),
      withMetadata(consumer("on", "plain"), { annotations: { "lockstep.dev/restart": "on" } }),
      withMetadata(consumer("off", "db"), { annotations: { "lockstep.dev/restart": "off" } }),
    );
    await writeSecrets("two");
    expect(["default", "on", "off"].map((name) => stack.rollouts(name))).toEqual([0, 1, 0]);
  });
});

describe("changes that restart nothing, and do not hide the next change", () => {
  const DIGEST_KEYS = "Secret/agents/lockstep-digest-keys";

  test.each<[string, (stack: FakeRestartStack) => Promise<void> | void]>([
    [
      "the Secret's labels and annotations change",
      (stack) =>
        stack.edit("Secret/shop/db", yaml("metadata: { labels: { a: b }, annotations: { c: d } }")),
    ],
    [
      "the Secret is recreated with the same content",
      async (stack) => {
        stack.cluster.remove("Secret/shop/db");
        await stack.settle();
        stack.putSecret("db", "initial");
      },
    ],
    [
      "the Secret loses its label, and is labelled again",
      async (stack) => {
        await stack.changeSecret("db", "initial", NO_LABELS);
        stack.putSecret("db", "initial");
      },
    ],
    ["the agent restarts", async (stack) => stack.restartAgent()],
    [
      "a newer digest key is added",
      (stack) => stack.edit(DIGEST_KEYS, { data: { k2: Buffer.alloc(32, 7).toString("base64") } }),
    ],
    ["the digest keys are deleted", (stack) => stack.cluster.remove(DIGEST_KEYS)],
  ])("%s", async (_, change) => {
    const stack = await openRestartStack();
    await change(stack);
    await stack.settle();
    expect([stack.rollouts(), stack.status.inSync]).toEqual([0, true]);
    await stack.changeSecret("db", "two");
    expect(stack.rollouts()).toBe(1);
  });

  test("the workload's baseline annotation is removed or forged", async () => {
    const stack = await openRestartStack();
    const id = "StatefulSet.apps/shop/web";
    const keys = Object.keys(objectAt(stack.live(id), "metadata", "annotations") ?? {});
    // The baseline is the digest of the Secret content that the pods last started with.
    const baselineKey = keys.find((key) => key.startsWith("lockstep.dev/seen-")) ?? "";
    expect(baselineKey).not.toBe("");
    for (const value of [null, "absent", "k1-00.forged", ""]) {
      stack.edit(id, { metadata: { annotations: { [baselineKey]: value } } });
      await stack.settle();
    }
    expect(stack.rollouts()).toBe(0);
    stack.edit(id, { metadata: { annotations: { [baselineKey]: null } } });
    await stack.changeSecret("db", "two");
    expect(stack.rollouts()).toBe(1);
  });

  test("a required Secret appears, for which the pods were waiting", async () => {
    const stack = await openRestartStack(undefined, [consumer("web", "late")]);
    await stack.changeSecret("late", "one");
    expect(stack.rollouts()).toBe(0);
    await stack.changeSecret("late", "two");
    expect(stack.rollouts()).toBe(1);
  });

  test("one commit labels an optional Secret and annotates its consumer", async () => {
    const web = consumerWithOptionalSecret();
    const stack = await openRestartStack(undefined, [web, secret("late", { a: "one" }, NO_LABELS)]);
    const annotated = withMetadata(web, { annotations: { note: "x" } });
    await stack.commit(annotated, secret("late", { a: "one" }));
    expect(stack.rollouts()).toBe(0);
    await stack.commit(annotated, secret("late", { a: "two" }));
    expect(stack.rollouts()).toBe(1);
  });

  test("a Secret in Git is edited in the cluster, and reverted", async () => {
    const stack = await openRestartStack(undefined, [
      secret("in-git", { a: "one" }),
      consumer("web", "in-git"),
    ]);
    stack.edit("Secret/shop/in-git", { data: { a: btoa("two") } });
    await stack.settle();
    expect([stack.live("Secret/shop/in-git")["data"], stack.rollouts()]).toEqual([
      { a: btoa("one") },
      0,
    ]);
    await stack.commit(secret("in-git", { a: "three" }), consumer("web", "in-git"));
    expect(stack.rollouts()).toBe(1);
  });
});

test("a change while no agent ran restarts the pods once", async () => {
  const stack = await openRestartStack();
  await stack.restartAgent();
  await stack.changeSecret("db", "two");
  expect(stack.rollouts()).toBe(1);
});

test("restart: off keeps the digest annotation on the pod template until Git changes that template", async () => {
  const stack = await openRestartStack();
  function annotations(): readonly string[] {
    const live = stack.live("StatefulSet.apps/shop/web");
    return Object.keys(objectAt(live, "spec", "template", "metadata", "annotations") ?? {});
  }
  await stack.commit(withMetadata(WEB, { annotations: { "lockstep.dev/restart": "off" } }));
  expect([stack.rollouts(), annotations().length]).toEqual([0, 1]);
  await stack.commit(consumer("web"));
  expect([stack.rollouts(), annotations()]).toEqual([1, []]);
});

describe("an optional Secret that is missing when the pods start", () => {
  test("its creation restarts them once", async () => {
    const stack = await openRestartStack(undefined, [consumerWithOptionalSecret()]);
    expect([stack.rollouts(), stack.status.inSync]).toEqual([0, true]);
    await stack.changeSecret("late", "one");
    expect(stack.rollouts()).toBe(1);
  });

  test("if it is created without the label, they restart once it is labelled", async () => {
    const stack = await openRestartStack(undefined, [consumerWithOptionalSecret()]);
    await stack.changeSecret("late", "one", NO_LABELS);
    expect(stack.rollouts()).toBe(0);
    await stack.changeSecret("late", "one");
    expect(stack.rollouts()).toBe(1);
  });

  test.each<[string, (stack: FakeRestartStack) => Promise<void>]>([
    ["a commit", async (stack) => stack.commit(consumerWithOptionalSecret("second"))],
    ["a change of another Secret", async (stack) => stack.changeSecret("db", "two")],
  ])(
    "pods that were replaced because of %s after its creation do not restart when it is labelled",
    async (_, replace) => {
      const stack = await openRestartStack(undefined, [consumerWithOptionalSecret()]);
      stack.putSecret("late", "one", NO_LABELS);
      await replace(stack);
      await stack.changeSecret("late", "one");
      expect(stack.rollouts()).toBe(1);
      await stack.changeSecret("late", "two");
      expect(stack.rollouts()).toBe(2);
    },
  );

  test("it is read once when the pods are replaced while it is missing, and its creation restarts them", async () => {
    const stack = await openRestartStack(undefined, [consumerWithOptionalSecret()]);
    stack.cluster.requests.length = 0;
    await stack.changeSecret("db", "two");
    expect([stack.rollouts(), countReads(stack, "late")]).toEqual([1, 1]);
    await stack.changeSecret("late", "one");
    expect(stack.rollouts()).toBe(2);
  });
});

describe("a Secret that cannot be read", () => {
  test("its restart is held and reported, and happens once when it is readable", async () => {
    const stack = await openRestartStack();
    forbidReads(stack, "db");
    await stack.changeSecret("db", "two");
    expect(stack.rollouts()).toBe(0);
    expect(stack.statusOf()).toMatchObject({
      phase: "DelayingChanges",
      blockers: [
        {
          to: "Secret/shop/db",
          reason: "Unreadable",
          want: "readable content for the restart",
          have: DENIAL,
        },
      ],
    });
    stack.cluster.onRequest = () => undefined;
    await stack.settle();
    expect(stack.rollouts()).toBe(1);
  });

  test("an optional Secret is reported, and not requested on every pass", async () => {
    // By default it has a watch of its own, and needs no read.
    const stack = await openRestartStack(["secrets: { window: 0s, watch: labelled }"], []);
    forbidReads(stack, "late");
    await stack.commit(consumerWithOptionalSecret());
    const readCount = countReads(stack, "late");
    await stack.settle();
    expect(countReads(stack, "late")).toBe(readCount);
    expect(stack.status.lints.map(({ what }) => what)).toEqual([
      `changes to Secret/shop/late do not restart pods: ${DENIAL}; grant the agent read access, or set secrets.watch: off`,
    ]);
  });
});

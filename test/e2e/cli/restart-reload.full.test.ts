import { afterEach, beforeEach, expect, test } from "vitest";
import { type JsonObject, listAt, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { type RunningLockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { nameOf } from "../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { addressIn, deployment, manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { fromSecret, podWithEnv, secret } from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";

const NEVER_READY = { "test.lockstep.dev/ready": "never" };

/** A Deployment that reads the Secret `db`. The annotations are those of its pods. */
function secretConsumer(name: string, annotations: JsonObject = {}): JsonObject {
  return deployment(name, {
    spec: {
      template: {
        metadata: { labels: { app: name }, annotations },
        spec: podWithEnv(fromSecret("db")),
      },
    },
  });
}

describeReal("a change of the restart settings while restarts are due", () => {
  let workspace: Workspace;
  let agent: RunningLockstep;
  beforeEach(async () => {
    workspace = await openWorkspace();
  });
  afterEach(async () => {
    agent.signal("SIGTERM");
    await agent.exited;
    await workspace.close();
  });

  async function configure(secrets: JsonObject): Promise<void> {
    await workspace.configure({ stack: { secrets } });
  }

  async function startAgent(
    secrets: JsonObject,
    watchedSecret: JsonObject,
    ...manifests: readonly JsonObject[]
  ): Promise<void> {
    await configure(secrets);
    await workspace.commit(manifestFiles(...manifests));
    const metadata = { ...objectAt(watchedSecret, "metadata"), namespace: workspace.namespace };
    await admin().create({ ...watchedSecret, metadata });
    agent = startLockstep(["run"], { folder: workspace.folder });
  }

  async function changeSecret(content: string): Promise<void> {
    const target = addressIn(workspace.namespace, secret("db", {}));
    const data = { a: Buffer.from(content).toString("base64") };
    await admin().patch(target, { merge: { data } }, { fieldManager: "person" });
  }

  async function storedStatusJson(): Promise<string> {
    const stateConfigMap = {
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: workspace.agentNamespace,
      name: "lockstep-shop",
    };
    return textAt((await admin().find(stateConfigMap)) ?? {}, "data", "status.json") ?? "";
  }

  async function untilInSync(): Promise<void> {
    await eventually("the stack is in sync", async () =>
      (await storedStatusJson()).includes('"inSync":true'),
    );
  }

  async function untilRestartDue(): Promise<void> {
    await eventually("a restart is due", async () =>
      (await storedStatusJson()).includes("RestartDue"),
    );
  }

  /**
   * Waits for the annotation on `web` that records the Secret's digest. Its value is `k1-…` (k1
   * names the digest key), or `none k1-…` if the Secret is not watched.
   */
  async function untilDigest(pattern: RegExp): Promise<void> {
    await eventually(`the digest annotation matches ${pattern}`, async () => {
      const live = await admin().find(addressIn(workspace.namespace, deployment("web")));
      const annotations = objectAt(live ?? {}, "metadata", "annotations") ?? {};
      const [digest = ""] = Object.entries(annotations).flatMap(([key, value]) =>
        key.startsWith("lockstep.dev/seen-") && typeof value === "string" ? [value] : [],
      );
      return live !== undefined && pattern.test(digest);
    });
  }

  /** The Deployment's revision number. */
  async function revisionOf(name: string): Promise<string | undefined> {
    const live = await admin().find(addressIn(workspace.namespace, deployment(name)));
    return textAt(live ?? {}, "metadata", "annotations", "deployment.kubernetes.io/revision");
  }

  async function untilRevision(name: string, wanted: string): Promise<void> {
    await eventually(
      `${name} is at revision ${wanted}`,
      async () => (await revisionOf(name)) === wanted,
    );
  }

  /** Marks all pods as ready. */
  async function makeReady(): Promise<void> {
    const { namespace } = workspace;
    const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
    for (const pod of pods) {
      const otherConditions = listAt(pod, "status", "conditions").filter(
        (each) => textAt(each, "type") !== "Ready",
      );
      const conditions = [...otherConditions, { type: "Ready", status: "True" }];
      await admin().patch(
        { apiVersion: "v1", kind: "Pod", namespace, name: nameOf(pod) },
        { merge: { status: { conditions } } },
        { fieldManager: "person", subresource: "status" },
      );
    }
    expect(pods).toHaveLength(2);
  }

  test("shortening secrets.window starts a pending restart", async () => {
    await startAgent({ window: "1h" }, secret("db", { a: "one" }), secretConsumer("web"));
    await untilInSync();
    await changeSecret("two");
    await untilRestartDue();
    expect(await revisionOf("web")).toBe("1");
    await configure({ window: "0s" });
    await untilRevision("web", "2");
    await untilInSync();
    expect(await revisionOf("web")).toBe("2");
  });

  test("watch: off cancels a pending restart, and changes made meanwhile cause no restart later", async () => {
    // The last argument of `secret` gives it no labels.
    await startAgent(
      { window: "1h", watch: "all" },
      secret("db", { a: "one" }, {}),
      secretConsumer("web"),
    );
    await untilInSync();
    await changeSecret("two");
    await untilRestartDue();
    await configure({ window: "0s", watch: "off" });
    await untilDigest(/^none k1/);
    await changeSecret("three");
    await configure({ window: "0s", watch: "all" });
    await untilDigest(/^k1/);
    expect(await revisionOf("web")).toBe("1");
    await changeSecret("four");
    await untilRevision("web", "2");
    // The Secret has no label, so it is not watched with `watch: labelled`.
    await configure({ window: "0s", watch: "labelled" });
    await untilDigest(/^none k1/);
    await changeSecret("five");
    await configure({ window: "0s", watch: "all" });
    await untilDigest(/^k1/);
    await untilInSync();
    expect(await revisionOf("web")).toBe("2");
  });

  test.runIf(IS_SOAK)("raising rollAtOnce starts the restarts that were waiting", async () => {
    const both = [secretConsumer("a", NEVER_READY), secretConsumer("b", NEVER_READY)];
    await startAgent({ window: "0s", rollAtOnce: 1 }, secret("db", { a: "one" }), ...both);
    await eventually("the pods of both Deployments run", async () => {
      const { namespace } = workspace;
      const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
      return pods.length === 2 && pods.every((pod) => textAt(pod, "status", "phase") === "Running");
    });
    await makeReady();
    await untilInSync();
    await changeSecret("two");
    await eventually("one restart waits for the other", async () =>
      (await storedStatusJson()).includes("at most 1 restarting at a time"),
    );
    expect(new Set([await revisionOf("a"), await revisionOf("b")])).toEqual(new Set(["1", "2"]));
    await configure({ window: "0s", rollAtOnce: 2 });
    await untilRevision("a", "2");
    await untilRevision("b", "2");
  });
});

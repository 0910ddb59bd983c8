import { expect, test } from "vitest";
import { type JsonObject, textAt, valueAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../src/core/model/object/live-object.ts";
import type { ClusterPort } from "../../../../src/ports/cluster-port.ts";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { annotate } from "../../../support/kubectl/metadata-commands.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { entriesOf, ownersOf } from "../../../support/ownership/managed-fields.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { passUntil, runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import {
  openTestStack,
  type TestStack,
  type TestStackOptions,
} from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const SKY = configMapManifest("sky", { day: "blue", night: "black" });
const REVERT = "lockstep.dev/revert";

/** A stack in observe mode, with one ConfigMap that was applied earlier. */
async function openObserved(options: TestStackOptions = {}): Promise<TestStack> {
  const stack = await openTestStack();
  await stack.commit(manifestFiles(SKY));
  await stack.sync();
  return openTestStack({ reuseFrom: stack, config: ["mode: observe"], ...options });
}

async function skyOf({ namespace }: TestStack): Promise<JsonObject> {
  return admin().get(addressIn(namespace, SKY));
}

async function editSky(stack: TestStack, fieldManager: string, data: JsonObject): Promise<void> {
  await admin().patch(addressIn(stack.namespace, SKY), { merge: { data } }, { fieldManager });
}

/** Requests a revert by annotation, and waits for the watch to deliver the change. */
async function requestRevert(stack: TestStack, managerOrAll: string): Promise<void> {
  const target = addressIn(stack.namespace, SKY);
  await annotate(target, `${REVERT}=${managerOrAll}`);
  await untilWatchDelivers(stack, target);
}

/**
 * Runs passes until the agent acknowledges the request by removing the annotation, and returns the
 * live object.
 */
async function untilAcknowledged(stack: TestStack): Promise<JsonObject> {
  await passUntil(stack, "the request is acknowledged", ({ objects }) =>
    objects.every(({ conditions }) => conditions.every(({ type }) => type !== "RevertRequested")),
  );
  const live = await skyOf(stack);
  expect(annotationOf(live, REVERT)).toBeUndefined();
  return live;
}

describeReal("A revert on demand", () => {
  test("in observe mode, reverts all drift once and then only observes again", async () => {
    const stack = await openObserved();
    await stack.pass();
    await editSky(stack, "anna", { day: "red", cloud: "white" });
    const mark = await auditMark();
    await requestRevert(stack, "all");
    const live = await untilAcknowledged(stack);

    expect(live["data"]).toEqual({ day: "blue", night: "black" });
    expect(entriesOf(live)).toEqual(["lockstep Apply"]);
    // The ownership transfer, the revert, and the removal of the annotation.
    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual([
      "patch configmaps/sky 200",
      "patch configmaps/sky 200",
      "patch configmaps/sky 200",
    ]);
    const reported = stack.reconciler.status.drift.filter(({ action }) => action === "reverted");
    expect(reported.map(({ path, manager }) => `${path} ${manager}`).toSorted()).toEqual([
      "/data/cloud anna",
      "/data/day anna",
    ]);

    const laterMark = await auditMark();
    await editSky(stack, "anna", { day: "red" });
    await untilWatchDelivers(stack, addressIn(stack.namespace, SKY));
    await runPasses(stack, 3);
    expect((await writesSince(stack, laterMark)).map(summarizeEntry)).toEqual([]);
    expect(textAt(await skyOf(stack), "data", "day")).toBe("red");
  });

  test("reverts only the named manager's changes", async () => {
    const stack = await openTestStack();
    const web = deployment("web", { spec: { replicas: 1, minReadySeconds: 1 } });
    await stack.commit(manifestFiles(web));
    await stack.sync();
    const target = addressIn(stack.namespace, web);
    await admin().patch(
      target,
      { merge: { spec: { minReadySeconds: 9 }, metadata: { labels: { by: "anna" } } } },
      { fieldManager: "anna" },
    );
    const container = { name: "web", image: "web:1.0.1", env: [{ name: "B", value: "ben" }] };
    await admin().patch(
      target,
      { strategic: { spec: { template: { spec: { containers: [container] } } } } },
      { fieldManager: "ben" },
    );
    await annotate(target, `${REVERT}=anna`);
    const observer = await openTestStack({ reuseFrom: stack, config: ["mode: observe"] });
    // The three writes are the ownership transfer, the revert, and the removal of the annotation.
    await passUntil(observer, "the request is acknowledged", ({ writes }) => writes === 3);

    const live = await admin().get(target);
    expect(annotationOf(live, REVERT)).toBeUndefined();
    expect(valueAt(live, "spec", "minReadySeconds")).toBe(1);
    expect(valueAt(live, "metadata", "labels", "by")).toBeUndefined();
    expect(valueAt(live, "spec", "template", "spec", "containers", 0)).toMatchObject(container);
    const imagePath = 'spec.template.spec.containers[{"name":"web"}].image';
    expect(ownersOf(live, imagePath)).toEqual(["ben Update"]);
    expect(entriesOf(live).filter((each) => each.startsWith("anna"))).toEqual([]);
    await runPasses(observer, 2);
    const id = idIn(stack.namespace, web);
    const webDrift = observer.reconciler.status.drift.filter((each) => each.id === id);
    expect(
      webDrift.filter(({ action }) => action === "observed").map(({ manager }) => manager),
    ).toEqual(["ben", "ben"]);
  });

  test("an agent that is killed before it removes the annotation reverts again and loses nothing", async () => {
    let patches = 0;
    function killBeforeAcknowledgement(cluster: ClusterPort): ClusterPort {
      return interpose(cluster, {
        beforePatch: async () => {
          patches += 1;
          // The first patch transfers ownership, and the second removes the annotation.
          if (patches === 2) throw new Error("killed");
          return Promise.resolve();
        },
      });
    }
    const stack = await openObserved({ wrapCluster: killBeforeAcknowledgement });
    await stack.pass();
    await editSky(stack, "anna", { cloud: "white" });
    await requestRevert(stack, "all");
    await expect(stack.pass()).rejects.toThrow("killed");
    expect((await skyOf(stack))["data"]).toEqual({ day: "blue", night: "black" });
    expect(annotationOf(await skyOf(stack), REVERT)).toBe("all");

    await editSky(stack, "anna", { cloud: "grey" });
    const restarted = await openTestStack({ reuseFrom: stack, config: ["mode: observe"] });
    const live = await untilAcknowledged(restarted);
    expect(live["data"]).toEqual({ day: "blue", night: "black" });
  });

  test("a write between the revert and the annotation's removal is reverted too", async () => {
    let hasInterfered = false;
    const writers: (() => Promise<void>)[] = [];
    const stack = await openObserved({
      wrapCluster: (cluster) =>
        interpose(cluster, {
          beforePatch: async () => {
            if (hasInterfered) return;
            hasInterfered = true;
            await writers[0]?.();
          },
        }),
    });
    await stack.pass();
    // Reverting a changed value needs no ownership transfer, so the first patch removes the
    // annotation.
    await editSky(stack, "anna", { day: "red" });
    writers.push(async () => editSky(stack, "ben", { night: "white" }));
    await requestRevert(stack, "all");
    const live = await untilAcknowledged(stack);
    expect(live["data"]).toEqual({ day: "blue", night: "black" });
  });
});

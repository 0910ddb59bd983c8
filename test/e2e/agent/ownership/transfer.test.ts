import { expect, test } from "vitest";
import {
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { entriesOf, entryOf, ownersOf } from "../../../support/ownership/managed-fields.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const PAUSED = { paused: true };
const WEB = deployment("web", { spec: PAUSED });
async function updateAs(manager: string, target: ObjectAddress, merge: JsonObject): Promise<void> {
  await admin().patch(target, { merge }, { fieldManager: manager });
}

async function applyAs(manager: string, { namespace = "", name }: ObjectAddress, data: JsonObject) {
  await admin().apply(configMapManifest(name, data, { namespace }), {
    fieldManager: manager,
    force: true,
  });
}

describeReal("Ownership transfer from different initial managedFields", () => {
  test("fields of an earlier manager name are taken over by one patch, and removed when Git drops them", async () => {
    const stack = await openTestStack();
    const target = addressIn(stack.namespace, configMapManifest("a", {}));
    await stack.commit(manifestFiles(configMapManifest("a", { one: "1", two: "2", three: "3" })));
    await stack.sync();
    const live = await admin().get(target);
    const entries = [{ ...entryOf(live, "lockstep Apply"), manager: "oldstep" }];
    const resourceVersion = textAt(live, "metadata", "resourceVersion") ?? "";
    await updateAs("somebody", target, { metadata: { managedFields: entries, resourceVersion } });
    await applyAs("peer", target, { two: "2" });
    await stack.commit(manifestFiles(configMapManifest("a", { one: "1", three: "3" })));
    const renamed = await openTestStack({ reuseFrom: stack, renamedFrom: ["oldstep"] });
    const mark = await auditMark();

    expect((await renamed.sync()).inSync).toBe(true);

    const writeRequests = await auditSince(mark, {
      user: renamed.user.name,
      namespace: renamed.namespace,
      isWrite: true,
    });
    expect(
      writeRequests.filter(({ resource }) => resource === "configmaps").map(summarizeEntry),
    ).toEqual(["patch configmaps/a 200", "patch configmaps/a 200"]);
    const after = await admin().get(target);
    expect([after["data"], entriesOf(after)]).toEqual([
      { one: "1", three: "3" },
      ["lockstep Apply"],
    ]);
    await renamed.commit(manifestFiles(configMapManifest("a", { one: "1" })));
    await renamed.sync();
    expect((await admin().get(target))["data"]).toEqual({ one: "1" });
  });

  test("fields that kubectl commands co-own are removed when Git drops them", async () => {
    const stack = await openTestStack();
    const target = addressIn(stack.namespace, WEB);
    await stack.commit(manifestFiles(WEB));
    await stack.pass();
    const namespaceFlag = `--namespace=${stack.namespace}`;
    const targetArgs = ["deployment/web", namespaceFlag];
    await runKubectl(["label", ...targetArgs, "by-label=1"]);
    await runKubectl(["annotate", ...targetArgs, "by-annotate=1"]);
    await runKubectl(["set", "env", ...targetArgs, "BY_SET=1"]);
    await runKubectl(["patch", ...targetArgs, "--patch", '{"spec":{"minReadySeconds":7}}']);
    await runKubectl(["scale", ...targetArgs, "--replicas=3"]);
    await runKubectl(["edit", ...targetArgs], {
      editor: "sed -i 's/revisionHistoryLimit: 10/revisionHistoryLimit: 4/'",
    });
    const manifestWithAllFields = withMetadata(
      deployment("web", {
        spec: { ...PAUSED, minReadySeconds: 7, replicas: 3, revisionHistoryLimit: 4 },
        pod: {
          containers: [{ name: "web", image: "web:1.0.0", env: [{ name: "BY_SET", value: "1" }] }],
        },
      }),
      { labels: { "by-label": "1" }, annotations: { "by-annotate": "1" } },
    );
    await stack.commit(manifestFiles(manifestWithAllFields));
    await untilWatchDelivers(stack, target);
    await stack.pass();
    const coOwned = await admin().get(target);
    expect(ownersOf(coOwned, "spec.replicas")).toEqual(["lockstep Apply", "kubectl Update scale"]);

    await stack.commit(manifestFiles(WEB));
    await untilWatchDelivers(stack, target);
    await stack.pass();

    const after = await admin().get(target);
    expect(after["spec"]).toMatchObject({ replicas: 1, revisionHistoryLimit: 10 });
    expect(JSON.stringify([after["spec"], valueAt(after, "metadata", "labels")])).not.toMatch(
      /BY_SET|by-label|minReadySeconds/,
    );
    expect(valueAt(after, "metadata", "annotations", "by-annotate")).toBeUndefined();
  });

  test("fields in the server's ancient-changes entry are attributed as unknown, and reverted only by a path rule", async () => {
    const config = ["ownership: { allow: [{ manager: many-1 }], revert: [/data/m2] }"];
    const stack = await openTestStack({ config });
    const configMap = configMapManifest("a", { keep: "1" });
    const target = addressIn(stack.namespace, configMap);
    await stack.commit(manifestFiles(configMap));
    await stack.sync();
    // Above ten Update entries, the server merges the oldest into one named `ancient-changes`.
    for (let index = 0; index < 12; index += 1) {
      await updateAs(`many-${index}`, target, { data: { [`m${index}`]: "1" } });
    }
    const merged = await admin().get(target);
    const mergedKeys = ["m0", "m1", "m2", "m10", "m11"].filter((key) =>
      ownersOf(merged, `data.${key}`).includes("ancient-changes Update"),
    );
    await untilWatchDelivers(stack, target);

    const status = await stack.sync();

    const after = await admin().get(target);
    expect(mergedKeys.length).toBeGreaterThan(1);
    // The merged keys stay, except `m2`, which the `revert` rule lists. `m1` stays even if it was
    // not merged, because its manager is allowed.
    const remainingKeys = mergedKeys.filter((key) => key !== "m2");
    expect(Object.keys(objectAt(after, "data") ?? {}).toSorted()).toEqual(
      [
        "keep",
        ...new Set([...remainingKeys, ...(mergedKeys.includes("m1") ? [] : ["m1"])]),
      ].toSorted(),
    );
    const reported = status.drift.filter(({ manager }) => manager === "ancient-changes");
    expect(reported.map((each) => `${each.path} ${each.attribution} ${each.action}`)).toEqual(
      mergedKeys
        .map((key) => `/data/${key} unknown ${key === "m2" ? "reverted" : "observed"}`)
        .toSorted(),
    );
  });

  test("a manager that applied the whole object is reported as a co-owner, and dropped fields are still removed", async () => {
    const stack = await openTestStack();
    const configMap = configMapManifest("a", { one: "1", two: "2" });
    const target = addressIn(stack.namespace, configMap);
    await stack.commit(manifestFiles(configMap));
    await stack.sync();
    await applyAs("peer", target, { one: "1", two: "2" });
    await untilWatchDelivers(stack, target);

    const { drift } = await stack.pass();

    expect(drift.map((each) => `${each.class} ${each.path} by ${each.manager}`)).toEqual([
      "coowned /data by peer",
    ]);
    expect(entriesOf(await admin().get(target))).toContain("peer Apply");
    await stack.commit(manifestFiles(configMapManifest("a", { one: "1" })));
    await stack.sync();
    expect((await admin().get(target))["data"]).toEqual({ one: "1" });
  });

  test("a forged manager name gets only that name's allow rule, and an Update by a manager named lockstep is foreign", async () => {
    const stack = await openTestStack({
      config: ["ownership: { allow: [{ manager: tuner, paths: [/metadata/annotations] }] }"],
    });
    const configMap = configMapManifest("a", { one: "1" });
    const target = addressIn(stack.namespace, configMap);
    await stack.commit(manifestFiles(configMap));
    await stack.sync();
    await updateAs("lockstep", target, { data: { ours: "?" } });
    await updateAs("tuner", target, {
      data: { tuned: "?" },
      metadata: { annotations: { t: "1" } },
    });
    await untilWatchDelivers(stack, target);

    const { drift } = await stack.sync();

    const after = await admin().get(target);
    expect([after["data"], valueAt(after, "metadata", "annotations", "t")]).toEqual([
      { one: "1" },
      "1",
    ]);
    // `recorded`: the manager was read from managedFields.
    expect(drift.map((each) => `${each.path} by ${each.manager} ${each.attribution}`)).toEqual([
      "/data/ours by lockstep recorded",
      "/data/tuned by tuner recorded",
    ]);
  });
});

import { expect, test } from "vitest";
import { type JsonObject, valueAt } from "../../../../src/core/model/object/json.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { entriesOf, entryOf } from "../../../support/ownership/managed-fields.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

async function updateAs(manager: string, target: ObjectAddress, merge: JsonObject): Promise<void> {
  await admin().patch(target, { merge }, { fieldManager: manager });
}

async function applyAs(manager: string, { namespace = "", name }: ObjectAddress, data: JsonObject) {
  await admin().apply(configMapManifest(name, data, { namespace }), {
    fieldManager: manager,
    force: true,
  });
}

describeReal("A second writer between two requests", () => {
  test.each(
    sampleRows(
      // The agent also sends a dry-run create, to learn the server's defaults, so a write can race with that.
      ["beforeDryRun", "beforeDryRunCreate", "beforePatch", "beforeApply", "afterApply"] as const,
      (point) => point === "beforePatch" || point === "beforeApply",
    ),
  )(
    "%s: dropped fields and the writer's additions are removed, and allowed fields stay",
    async (point) => {
      // Pushing a target here triggers one concurrent write to it.
      const raceTargets: ObjectAddress[] = [];
      async function writeConcurrently(): Promise<void> {
        const target = raceTargets.pop();
        if (target === undefined) return;
        await updateAs("tuner", target, { metadata: { annotations: { tuned: "late" } } });
        await applyAs("late", target, { two: "2", late: "1" });
      }
      const stack = await openTestStack({
        config: ["ownership: { allow: [{ manager: tuner }, { manager: keeper }] }"],
        wrapCluster: (cluster) =>
          interpose(cluster, {
            [point]: async (request?: {
              readonly ref: { readonly id: { readonly name: string } };
            }) => {
              // Ignores writes to the state ConfigMap.
              if (request === undefined || request.ref.id.name === "a") await writeConcurrently();
            },
          }),
      });
      const target = addressIn(stack.namespace, configMapManifest("a", {}));
      await stack.commit(manifestFiles(configMapManifest("a", { one: "1", two: "2" })));
      await stack.sync();
      await updateAs("keeper", target, { data: { kept: "yes" } });
      await applyAs("peer", target, { two: "2", extra: "1" });
      const before = await admin().get(target);
      await stack.commit(manifestFiles(configMapManifest("a", { one: "1" })));
      await untilWatchDelivers(stack, target);
      raceTargets.push(target);

      expect((await stack.sync()).inSync).toBe(true);
      await untilWatchDelivers(stack, target);
      await stack.sync();

      const after = await admin().get(target);
      expect(raceTargets).toEqual([]);
      expect(after["data"]).toEqual({ one: "1", kept: "yes" });
      expect(valueAt(after, "metadata", "annotations", "tuned")).toBe("late");
      expect(entryOf(after, "keeper Update")).toEqual(entryOf(before, "keeper Update"));
      expect(entriesOf(after).toSorted()).toEqual([
        "keeper Update",
        "lockstep Apply",
        "tuner Update",
      ]);
    },
  );
});

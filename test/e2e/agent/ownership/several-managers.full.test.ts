import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { comparableText, entriesOf, entryOf } from "../../../support/ownership/managed-fields.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

/**
 * Manager names that sort before and after `lockstep`. Permuting them puts each manager's entry at
 * every position in `managedFields`.
 */
const MANAGER_NAMES = ["aaa", "bbb", "xxx", "zzz"] as const;

function permutations<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  if (items.length === 0) return [[]];
  return items.flatMap((first, index) =>
    permutations(items.filter((_, other) => other !== index)).map((rest) => [first, ...rest]),
  );
}

async function updateAs(manager: string, target: ObjectAddress, patch: JsonObject): Promise<void> {
  await admin().patch(target, { merge: patch }, { fieldManager: manager });
}

async function applyAs(manager: string, target: ObjectAddress, fields: JsonObject): Promise<void> {
  const { namespace, name } = target;
  await admin().apply(configMapManifest(name, fields, { namespace: namespace ?? "" }), {
    fieldManager: manager,
  });
}

describeReal("Several foreign managers at once", () => {
  test.each(
    sampleRows(
      [
        { what: "the allowed manager uses Update", isApply: false },
        { what: "the allowed manager uses Apply", isApply: true },
      ],
      ({ isApply }) => isApply,
    ),
  )(
    "three foreign managers are reverted in any managedFields order, and the allowed one stays, when $what",
    async ({ isApply }) => {
      const paths = "['/data/kept']";
      const stack = await openTestStack({
        config: [`ownership: { allow: [{ manager: '*', paths: ${paths} }] }`],
      });
      const objects = permutations(MANAGER_NAMES).map((names, index) => ({
        names,
        manifest: configMapManifest(`web-${index}`, { mode: "fast" }),
      }));
      await stack.commit(manifestFiles(...objects.map(({ manifest }) => manifest)));
      await stack.sync();
      const snapshots = await Promise.all(
        objects.map(async ({ names: [one = "", two = "", three = "", allowed = ""], manifest }) => {
          const target = addressIn(stack.namespace, manifest);
          const allowedData = { kept: "yes" };
          await (isApply
            ? applyAs(allowed, target, allowedData)
            : updateAs(allowed, target, { data: allowedData }));
          const before = await admin().get(target);
          await updateAs(one, target, { data: { mode: "slow", one: "1" } });
          await applyAs(two, target, { two: "2" });
          await updateAs(three, target, { metadata: { labels: { three: "3" } } });
          return { target, before, allowed: `${allowed} ${isApply ? "Apply" : "Update"}` };
        }),
      );
      await untilWatchDelivers(stack, ...snapshots.map(({ target }) => target));

      expect((await stack.sync()).inSync).toBe(true);

      for (const { target, before, allowed } of snapshots) {
        const after = await admin().get(target);
        expect(comparableText(after)).toBe(comparableText(before));
        expect(entriesOf(after).toSorted()).toEqual([allowed, "lockstep Apply"].toSorted());
        expect(entryOf(after, allowed)).toEqual(entryOf(before, allowed));
      }
      const mark = await auditMark();
      await runPasses(stack, 3);
      expect(await writesSince(stack, mark)).toEqual([]);
    },
  );

  // A revert takes two writes: the ownership patch moves the foreign fields into Lockstep's
  // managedFields entry, and the following apply removes them.
  test("a write before Lockstep's ownership patch causes a conflict and a new plan, and no ownership is lost", async () => {
    const manifest = configMapManifest("web", { mode: "fast" });
    // Pushing a target here triggers one concurrent write to it.
    const raceTargets: ObjectAddress[] = [];
    async function beforePatch(): Promise<void> {
      const target = raceTargets.pop();
      if (target === undefined) return;
      await updateAs("tuner", target, { metadata: { annotations: { tuned: "yes" } } });
      await applyAs("late", target, { late: "1" });
    }
    const stack = await openTestStack({
      config: ["ownership: { allow: [{ manager: tuner }] }"],
      wrapCluster: (cluster) => interpose(cluster, { beforePatch }),
    });
    const target = addressIn(stack.namespace, manifest);
    await stack.commit(manifestFiles(manifest));
    await stack.sync();
    await updateAs("kubectl-edit", target, { data: { extra: "1" } });
    await untilWatchDelivers(stack, target);
    raceTargets.push(target);
    const mark = await auditMark();

    const status = await stack.sync();

    const writeRequests = await auditSince(mark, {
      user: stack.user.name,
      namespace: stack.namespace,
      isWrite: true,
    });
    expect(
      writeRequests.filter(({ resource }) => resource === "configmaps").map(summarizeEntry),
    ).toEqual(["patch configmaps/web 409", "patch configmaps/web 200", "patch configmaps/web 200"]);
    const after = await admin().get(target);
    expect(after["data"]).toEqual({ mode: "fast" });
    expect(after["metadata"]).toMatchObject({ annotations: { tuned: "yes" } });
    expect(entriesOf(after).toSorted()).toEqual(["lockstep Apply", "tuner Update"]);
    expect(entryOf(after, "tuner Update")).toMatchObject({
      fieldsV1: { "f:metadata": { "f:annotations": { "f:tuned": {} } } },
    });
    expect(status.drift.map(({ path, manager }) => `${path} ${manager}`)).toEqual([
      "/data/extra kubectl-edit",
      "/data/late late",
    ]);
  });

  test("a write between Lockstep's ownership patch and its apply causes a conflict, and the retry reverts and attributes the drift", async () => {
    const manifest = configMapManifest("web", { mode: "fast" });
    const raceTargets: ObjectAddress[] = [];
    const stack = await openTestStack({
      config: ["ownership: { allow: [{ manager: tuner }] }"],
      wrapCluster: (cluster) =>
        interpose(cluster, {
          async beforeApply({ ref }) {
            const target = ref.id.name === "web" ? raceTargets.pop() : undefined;
            if (target === undefined) return;
            await updateAs("tuner", target, { metadata: { annotations: { tuned: "yes" } } });
          },
        }),
    });
    const target = addressIn(stack.namespace, manifest);
    await stack.commit(manifestFiles(manifest));
    await stack.sync();
    await updateAs("kubectl-edit", target, { data: { extra: "1" } });
    await untilWatchDelivers(stack, target);
    raceTargets.push(target);
    const mark = await auditMark();

    const status = await stack.sync();

    expect(status.inSync).toBe(true);
    expect(status.drift.map(({ path, manager, action }) => [path, manager, action])).toEqual([
      ["/data/extra", "kubectl-edit", "reverted"],
    ]);

    const writeRequests = await auditSince(mark, {
      user: stack.user.name,
      namespace: stack.namespace,
      isWrite: true,
    });
    expect(
      writeRequests.filter(({ resource }) => resource === "configmaps").map(summarizeEntry),
    ).toEqual(["patch configmaps/web 200", "patch configmaps/web 409", "patch configmaps/web 200"]);
    const after = await admin().get(target);
    expect(after["data"]).toEqual({ mode: "fast" });
    expect(entriesOf(after).toSorted()).toEqual(["lockstep Apply", "tuner Update"]);
  });
});

import { expect, test } from "vitest";
import { blameObject } from "../../../../src/agent/operations/blame.ts";
import { findDifferences } from "../../../../src/agent/operations/preview.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { entryOf } from "../../../support/ownership/managed-fields.ts";
import { writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const COLOURS = configMapManifest("colours", { sky: "blue", sea: "green", sun: "red" });

/** Syncs a stack, then continues with an agent in observe mode. */
async function openObserving(): Promise<TestStack> {
  const synced = await openTestStack();
  await synced.commit(manifestFiles(COLOURS));
  expect((await synced.sync()).inSync).toBe(true);
  const stack = await openTestStack({ reuseFrom: synced, config: ["mode: observe"] });
  await stack.pass();
  return stack;
}

/** `kubectl edit` with a shell command as editor. */
async function edit({ namespace }: TestStack, editor: string): Promise<void> {
  await runKubectl(["edit", "configmap", "colours", `--namespace=${namespace}`], { editor });
}

async function driftOf(stack: TestStack): Promise<readonly string[]> {
  const { drift } = await stack.pass();
  return drift.map(
    ({ class: kind, path, manager, operation, attribution }) =>
      `${kind} ${path} by ${manager === "" ? "nobody" : `${manager} ${operation}`} (${attribution})`,
  );
}

describeReal("Attribution of removals", () => {
  test("a removal is attributed only if the same edit adds a field, and not after a restart", async () => {
    const stack = await openObserving();
    const target = addressIn(stack.namespace, COLOURS);
    await edit(stack, "sed -i '/^  sky: /d; s/^data:$/data:\\n  moon: white/'");
    await edit(stack, "sed -i '/^  sea: /d'");
    await untilWatchDelivers(stack, target);

    // `recorded` means that managedFields shows which manager made the change.
    expect(await driftOf(stack)).toEqual([
      "added /data/moon by kubectl-edit Update (recorded)",
      "removed /data/sea by nobody (unknown)",
      "removed /data/sky by kubectl-edit Update (recorded)",
    ]);
    const restarted = await openTestStack({ reuseFrom: stack, config: ["mode: observe"] });
    expect(await driftOf(restarted)).toEqual([
      "added /data/moon by kubectl-edit Update (recorded)",
      "removed /data/sea by nobody (unknown)",
      "removed /data/sky by nobody (unknown)",
    ]);
  });

  test("forged manager names are reported unchanged, an Update operation under the manager name lockstep is foreign, and the drift and blame commands write nothing", async () => {
    const stack = await openObserving();
    const target = addressIn(stack.namespace, COLOURS);
    await admin().patch(target, { merge: { data: { sky: "off" } } }, { fieldManager: "lockstep" });
    await admin().patch(
      target,
      { merge: { data: { moon: "1" } } },
      { fieldManager: "kube-controller-manager" },
    );
    await untilWatchDelivers(stack, target);
    const mark = await auditMark();

    const { differences } = await findDifferences(stack.reconciler);
    const result = await blameObject(stack.reconciler, {
      group: "",
      kind: "ConfigMap",
      namespace: "",
      name: "colours",
    });

    expect(differences.map(({ words }) => `${words.what}: ${words.certainty}`)).toEqual([
      expect.stringMatching(
        /^lockstep changed data\.sky from "blue" to "off": recorded: .*names can be forged$/,
      ),
    ]);
    const blame = result.kind === "found" ? result.blame : undefined;
    expect(blame?.id).toBe(idIn(stack.namespace, COLOURS));
    const ownerLines = (blame?.fields ?? []).flatMap(({ where, owners }) =>
      owners.map(
        (each) => `${where} ${each.manager} ${each.operation} ${each.standing} ${each.at}`,
      ),
    );
    const live = await admin().get(target);
    // The field, its managedFields entry, and whether that manager is foreign, allowed by a rule,
    // or Lockstep itself.
    for (const [where, entryName, standing] of [
      ["data.sky", "lockstep Update", "foreign"],
      ["data.moon", "kube-controller-manager Update", "allowed"],
      ["data.sun", "lockstep Apply", "own"],
    ] as const) {
      expect(ownerLines).toContain(
        `${where} ${entryName} ${standing} ${textAt(entryOf(live, entryName), "time")}`,
      );
    }
    expect(await writesSince(stack, mark)).toEqual([]);
  });
});

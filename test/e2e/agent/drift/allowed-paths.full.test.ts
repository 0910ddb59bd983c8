import { expect, test } from "vitest";
import { findDifferences } from "../../../../src/agent/operations/preview.ts";
import { renderDifferences } from "../../../../src/cli/commands/drift.ts";
import { renderJson } from "../../../../src/cli/output/document.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../../support/documents/check-schema.ts";
import { passUntilInSync } from "../../../support/drift/unmanaged-path-fixture.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const RULES = [
  'ignore: [{ path: "/data/sky", manager: "painter*" }]',
  'ownership: { allow: [{ manager: "tuner", paths: ["/data/depth"] }] }',
];

describeReal("Ignored and allowed differences", () => {
  test("the drift command lists ignored and allowed differences with their rules, and none counts as unresolved", async () => {
    const sea = configMapManifest("sea", { sky: "blue", depth: "9" });
    const stack = await openTestStack({ config: RULES });
    await stack.commit(manifestFiles(sea));
    await passUntilInSync(stack);
    const target = addressIn(stack.namespace, sea);
    await admin().patch(target, { merge: { data: { sky: "off" } } }, { fieldManager: "painter-1" });
    await admin().patch(target, { merge: { data: { depth: "11" } } }, { fieldManager: "tuner" });
    await untilWatchDelivers(stack, target);

    const id = idIn(stack.namespace, sea);
    const expected = [
      `${id}: tuner changed data.depth from "9" to "11"`,
      // `recorded` means that managedFields shows which manager made the change.
      "recorded",
      "not reverted: ignored by a rule (ownership.allow tuner on /data/depth)",
      `${id}: painter-1 changed data.sky from "blue" to "off"`,
      "recorded",
      "not reverted: ignored by a rule (ignore /data/sky of painter*)",
    ];
    // The first round sends a dry run, and the second uses the cached result.
    for (const _ of ["first", "second"]) {
      const found = await findDifferences(stack.reconciler);
      expect(found.open).toBe(0);
      checkSchema("differences", renderJson({ stacks: [found] }));
      const outputLines = renderDifferences(
        { stacks: [found] },
        { nowMs: Date.now(), palette: PLAIN },
      ).split("\n");
      expect(outputLines[0]).toMatch(/: 2 differences from [0-9a-f]{7}, 0 unresolved$/);
      for (const line of expected) expect(outputLines.join("\n")).toContain(line);
      const { drift } = await passUntilInSync(stack);
      expect(drift.map(({ path, action, rule }) => [path, action, rule])).toEqual([
        ["/data/sky", "ignored", "ignore /data/sky of painter*"],
        ["/data/depth", "ignored", "ownership.allow tuner on /data/depth"],
      ]);
    }
    const live = await admin().get(target);
    expect(live["data"]).toEqual({ sky: "off", depth: "11" });
  });

  test("an allowed value survives unrelated writes, until Git changes that value", async () => {
    const stack = await openTestStack({ config: RULES });
    await stack.commit(manifestFiles(configMapManifest("sea", { depth: "9", waves: "1" })));
    await passUntilInSync(stack);
    const target = addressIn(stack.namespace, configMapManifest("sea", {}));
    await admin().patch(target, { merge: { data: { depth: "11" } } }, { fieldManager: "tuner" });
    await admin().patch(target, { merge: { data: { waves: "2" } } }, { fieldManager: "anna" });
    await untilWatchDelivers(stack, target);
    await passUntilInSync(stack);
    expect((await admin().get(target))["data"]).toEqual({ depth: "11", waves: "1" });

    await stack.commit(manifestFiles(configMapManifest("sea", { depth: "9", waves: "3" })));
    await passUntilInSync(stack);
    expect((await admin().get(target))["data"]).toEqual({ depth: "11", waves: "3" });
    const restarted = await openTestStack({ reuseFrom: stack, config: RULES });
    const mark = await auditMark();
    await runPasses(restarted, 3);
    expect(await writesSince(restarted, mark)).toEqual([]);

    await stack.commit(manifestFiles(configMapManifest("sea", { depth: "10", waves: "3" })));
    await passUntilInSync(stack);
    expect((await admin().get(target))["data"]).toEqual({ depth: "10", waves: "3" });
  });
});

import { expect, test } from "vitest";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { label } from "../../../support/kubectl/metadata-commands.ts";
import {
  openSkyStack,
  removeSkyFromGit,
  SKIP_LABEL,
  skyTarget,
} from "../../../support/plan/skip-fixture.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

describeReal("Skip with pruning", () => {
  test("a skipped object that Git drops is pruned when the skip ends", async () => {
    const stack = await openSkyStack();
    await label(skyTarget(stack), `${SKIP_LABEL}=true`);
    await removeSkyFromGit(stack);
    const mark = await auditMark();
    const { orphans, inSync } = await stack.sync();
    await runPasses(stack, 2);
    expect(orphans.map(({ action, reason }) => `${action}: ${reason}`)).toEqual([
      `keep: it is skipped, no changes are applied (label ${SKIP_LABEL}, set by kubectl-label)`,
    ]);
    expect(inSync).toBe(false);
    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual([]);
    await label(skyTarget(stack), `${SKIP_LABEL}-`);
    await untilWatchDelivers(stack, skyTarget(stack));
    await stack.sync();
    expect(await admin().find(skyTarget(stack))).toBeUndefined();
  });
});

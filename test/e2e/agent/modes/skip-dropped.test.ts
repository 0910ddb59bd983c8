import { expect, test } from "vitest";
import { auditMark, briefEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { label } from "../../../support/kubectl/metadata-commands.ts";
import { drop, openSky, SKIP, skyIn } from "../../../support/plan/skip-fixture.ts";
import { passes, writesSince } from "../../../support/stack/follow-stack.ts";
import { untilSeen } from "../../../support/stack/until-seen.ts";

describeReal("Skip with pruning", () => {
  test("a skipped object that Git drops is pruned when the skip ends", async () => {
    const stack = await openSky();
    await label(skyIn(stack), `${SKIP}=true`);
    await drop(stack);
    const mark = await auditMark();
    const { orphans, inSync } = await stack.sync();
    await passes(stack, 2);
    expect(orphans.map(({ action, reason }) => `${action}: ${reason}`)).toEqual([
      `keep: it is skipped, no changes are applied (label ${SKIP}, set by kubectl-label)`,
    ]);
    expect(inSync).toBe(true);
    expect((await writesSince(stack, mark)).map(briefEntry)).toEqual([]);
    await label(skyIn(stack), `${SKIP}-`);
    await untilSeen(stack, skyIn(stack));
    await stack.sync();
    expect(await admin().find(skyIn(stack))).toBeUndefined();
  });
});

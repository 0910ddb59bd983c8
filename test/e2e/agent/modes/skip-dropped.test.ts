import { expect, test } from "vitest";
import { auditMark, briefEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { annotate, label } from "../../../support/kubectl/metadata-commands.ts";
import {
  deployment,
  idIn,
  manifestFiles,
  targetIn,
} from "../../../support/manifests/kube-manifests.ts";
import {
  drop,
  inSeconds,
  openSky,
  SKIP,
  skyIn,
  UNTIL,
} from "../../../support/plan/skip-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { resumeShortlyBefore } from "../../../support/stack/deadline.ts";
import { blockersOf, passes, writesSince } from "../../../support/stack/follow-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilSeen } from "../../../support/stack/until-seen.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

function pair(version: string): ReturnType<typeof manifestFiles> {
  const containers = [{ name: "web", image: `web:${version}` }];
  const after = { "lockstep.dev/after": "Deployment.apps/db" };
  return manifestFiles(
    deployment("db", { pod: { containers } }),
    deployment("web", { metadata: { annotations: after }, pod: { containers } }),
  );
}

describeReal("Skip with pruning and dependents", () => {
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

  test("a skip that is not allowed does not prevent a prune", async () => {
    const stack = await openSky({ config: ["allowSkip: false"] });
    await label(skyIn(stack), `${SKIP}=true`);
    await drop(stack);
    await stack.sync();
    expect(await admin().find(skyIn(stack))).toBeUndefined();
  });

  test("a timer prunes a dropped object when skip-until expires", async () => {
    const clock = movableClock();
    const stack = await openSky({ clock, config: ['schedule: "0 0 1 1 *"'] });
    const until = inSeconds(600);
    await annotate(skyIn(stack), `${UNTIL}=${until}`);
    await label(skyIn(stack), `${SKIP}=true`);
    await drop(stack);
    stack.start();
    await stack.until("it is kept", ({ orphans }) => orphans[0]?.action === "keep");
    await resumeShortlyBefore(stack, clock, until);
    await eventually("it is gone", async () => (await admin().find(skyIn(stack))) === undefined);
    expect(await admin().find(skyIn(stack))).toBeUndefined();
  });

  test("a dependent of a skipped target waits, and names the manager that set the skip", async () => {
    const stack = await openTestStack();
    await stack.commit(pair("1.0.0"));
    await stack.sync();
    await label(targetIn(stack.namespace, deployment("db")), `${SKIP}=true`);
    await untilSeen(stack, targetIn(stack.namespace, deployment("db")));
    await stack.commit(pair("2.0.0"));
    const mark = await auditMark();
    await stack.sync();
    const web = idIn(stack.namespace, deployment("web"));
    expect(blockersOf(stack, web)).toEqual([
      "Deployment/db TargetNotApplied wants 2.0.0 has its own change is not applied yet",
    ]);
    expect(stack.object(web)?.blockers[0]?.note).toBe(
      `no changes are applied (label ${SKIP}, set by kubectl-label)`,
    );
    expect((await writesSince(stack, mark)).map(briefEntry)).toEqual([]);
  });
});

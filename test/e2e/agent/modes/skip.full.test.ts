import { expect, test } from "vitest";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { timeText } from "../../../../src/core/model/base/time.ts";
import { type JsonObject, listAt, textAt } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { readReportBranch } from "../../../support/git/report-branch-content.ts";
import { annotate, label } from "../../../support/kubectl/metadata-commands.ts";
import { idIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  colourOf,
  conditionMessages,
  GREY_SKY,
  inSeconds,
  openSkyStack,
  SKIP_LABEL,
  SKIP_UNTIL_ANNOTATION,
  SKY,
  skipAndEditColour,
  skyStatus,
  skyTarget,
} from "../../../support/plan/skip-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { resumeShortlyBefore } from "../../../support/stack/deadline.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

describeReal("Skip", () => {
  test("a skipped object is never written, and is reported with its drift and the manager that set the skip", async () => {
    const stack = await openSkyStack();
    await stack.pass();
    await skipAndEditColour(stack);
    const mark = await auditMark();
    await runPasses(stack, 3);
    await stack.commit(manifestFiles(GREY_SKY));
    const status = await stack.sync();
    const restarted = await openTestStack({ reuseFrom: stack });
    await runPasses(restarted, 3);
    await readReportBranch(restarted);
    // The state is stored at most once a second, so a later pass could store what is still pending.
    await restarted.pass();
    await restarted.reconciler.recorder.flush();

    // Later passes send no requests for the skipped object.
    const quietMark = await auditMark();
    await runPasses(restarted, 5);
    const requests = await auditSince(quietMark, { user: restarted.user.name });
    expect(requests.filter(({ verb }) => verb !== "watch").map(summarizeEntry)).toEqual([]);

    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual([]);
    expect([status.inSync, await colourOf(stack)]).toEqual([false, "red"]);
    expect(skyStatus(stack)).toMatchObject({
      phase: "Skipped",
      action: "skip",
      skip: { label: SKIP_LABEL, by: "kubectl-label", until: "" },
    });
    expect(conditionMessages(stack, "Skipped")).toEqual([
      `no changes are applied (label ${SKIP_LABEL}, set by kubectl-label)`,
    ]);
    expect(conditionMessages(stack, "Deferred")).toEqual([
      "Git's last change is not live, because it is skipped",
    ]);
    // The skip label and annotation are not drift.
    expect(status.drift.map(({ path, action }) => `${path} ${action}`)).toEqual([
      "/data/colour skipped",
    ]);
    expect(renderStatus({ stacks: [status] }, { nowMs: Date.now(), palette: PLAIN })).toContain(
      `no changes are applied (label ${SKIP_LABEL}, set by kubectl-label)`,
    );
  });

  test("the report and an Event show which manager set the skip and when it expires", async () => {
    const stack = await openSkyStack();
    await stack.pass();
    const until = inSeconds(3600);
    await annotate(skyTarget(stack), `${SKIP_UNTIL_ANNOTATION}=${until}`);
    await skipAndEditColour(stack);
    await stack.pass();
    const { report, markdown } = await readReportBranch(stack);
    const id = idIn(stack.namespace, SKY);
    expect(report["skipped"]).toMatchObject([
      { id, label: SKIP_LABEL, by: "kubectl-label", until },
    ]);
    expect(listAt(report, "entries")).toMatchObject([{ id, action: "skipped", state: "open" }]);
    expect(markdown).toContain(`| \`${id}\` | \`${SKIP_LABEL}\` | \`kubectl-label\` |`);
    const event = await eventually("an Event", async () => {
      const all = await admin().list({
        apiVersion: "v1",
        kind: "Event",
        namespace: stack.namespace,
      });
      return all.find((each: JsonObject) => textAt(each, "reason") === "Skipped");
    });
    expect(textAt(event, "message")).toBe(
      `no changes are applied until ${timeText(until)} (label ${SKIP_LABEL}, set by kubectl-label)`,
    );
  });

  test("removing the label resumes enforcement without waiting for a scheduled pass", async () => {
    // A yearly schedule, so that no scheduled pass runs during the test.
    const stack = await openSkyStack({ config: ['schedule: "0 0 1 1 *"'] });
    stack.start();
    await stack.until("the stack is in sync", ({ inSync }) => inSync);
    await skipAndEditColour(stack);
    await stack.until("the object is skipped", () => skyStatus(stack)?.phase === "Skipped");
    await label(skyTarget(stack), `${SKIP_LABEL}-`);
    const colour = await eventually(
      "the edit is reverted",
      async () => (await colourOf(stack)) === "blue" && "blue",
    );
    expect(colour).toBe("blue");
  });

  test("the skip ends at skip-until without a scheduled pass, and the label stays", async () => {
    const clock = movableClock();
    const stack = await openSkyStack({ clock, config: ['schedule: "0 0 1 1 *"'] });
    stack.start();
    await stack.until("the stack is in sync", ({ inSync }) => inSync);
    const until = inSeconds(600);
    await annotate(skyTarget(stack), `${SKIP_UNTIL_ANNOTATION}=${until}`);
    await skipAndEditColour(stack);
    await stack.until("the object is skipped", () => skyStatus(stack)?.phase === "Skipped");
    expect(await colourOf(stack)).toBe("red");
    await resumeShortlyBefore(stack, clock, until);
    await eventually("the edit is reverted", async () => (await colourOf(stack)) === "blue");
    expect(clock.now()).toBeGreaterThanOrEqual(Date.parse(until));
    const live = await admin().get(skyTarget(stack));
    expect(labelOf(live, SKIP_LABEL)).toBe("true");
    await stack.until(
      "the expiry is reported",
      () => conditionMessages(stack, "SkipIgnored").length > 0,
    );
    expect(conditionMessages(stack, "SkipIgnored")).toEqual([
      `its skip expired at ${until}; remove label ${SKIP_LABEL}`,
    ]);
  });

  test("a skip label that is set between planning and the write prevents the write", async () => {
    const writesBeforeApply: (() => Promise<void>)[] = [];
    const stack = await openSkyStack({
      wrapCluster: (cluster) =>
        interpose(cluster, {
          beforeApply: async ({ ref }) => {
            if (ref.id.name === "sky") await writesBeforeApply.shift()?.();
          },
        }),
    });
    await stack.pass();
    writesBeforeApply.push(async () => label(skyTarget(stack), `${SKIP_LABEL}=true`));
    await stack.commit(manifestFiles(GREY_SKY));
    const mark = await auditMark();
    await stack.pass();
    await untilWatchDelivers(stack, skyTarget(stack));
    await runPasses(stack, 2);
    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual([
      "patch configmaps/sky 409",
    ]);
    expect([await colourOf(stack), skyStatus(stack)?.phase]).toEqual(["blue", "Skipped"]);
  });
});

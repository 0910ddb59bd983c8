import { expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  changeAndReconcile,
  contestedMessage,
  type FightFixture,
  formatFights,
  MINUTE_MS,
  openFightFixture,
  type PassWithWrites,
  reconcile,
} from "../../../support/drift/fight-fixture.ts";
import { readReportBranch } from "../../../support/git/report-branch-content.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { addressIn, configMapManifest, idIn } from "../../../support/manifests/kube-manifests.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });
const ONE_WRITE = ["patch configmaps/colours 200"];

interface SkyFixture extends FightFixture {
  readonly target: ObjectAddress;
  readonly id: string;
}

async function openSky(
  config: readonly string[] = ["reports: { safeNames: [sky] }"],
): Promise<SkyFixture> {
  const fixture = await openFightFixture([COLOURS], { config });
  const { namespace } = fixture.stack;
  return { ...fixture, target: addressIn(namespace, COLOURS), id: idIn(namespace, COLOURS) };
}

/** Changes the colour as another manager. */
async function changeColour(
  fixture: SkyFixture,
  colour: string,
  fieldManager = "painter",
): Promise<PassWithWrites> {
  return changeAndReconcile(fixture, fixture.target, {
    fieldManager,
    patch: { data: { sky: colour } },
  });
}

/** Changes the colour five times, which uses up the revert budget. */
async function exhaustBudget(fixture: SkyFixture): Promise<void> {
  for (let round = 1; round <= 5; round += 1) {
    const { status, writes } = await changeColour(fixture, `green-${round}`);
    expect(writes).toEqual(ONE_WRITE);
    expect(status.drift[0]).toMatchObject({ path: "/data/sky", action: "reverted" });
  }
}

/** Changes a field whose revert budget is used up, and checks that the revert comes after `minutes`. */
async function expectDelayedRevert(
  fixture: SkyFixture,
  { colour, minutes }: { readonly colour: string; readonly minutes: number },
): Promise<void> {
  const { clock, id } = fixture;
  const rateLimited = await changeColour(fixture, colour);
  expect(rateLimited.writes).toEqual([]);
  expect(rateLimited.status.inSync).toBe(false);
  expect(rateLimited.status.drift[0]).toMatchObject({ path: "/data/sky", action: "contested" });
  const dueMs = Date.parse(rateLimited.status.drift[0]?.nextRevertAt ?? "");
  expect(Math.ceil((dueMs - clock.now()) / MINUTE_MS)).toBe(minutes);
  expect(contestedMessage(rateLimited.status, id)).toMatch(/^painter changed data\.sky \d times/);
  expect(await liveSkyColour(fixture)).toBe(colour);

  clock.move(dueMs - clock.now() - 5_000);
  const early = await reconcile(fixture, fixture.target);
  expect([early.writes, contestedMessage(early.status, id)]).toEqual([[], expect.any(String)]);
  clock.move(5_000);
  const due = await reconcile(fixture, fixture.target);
  expect(due.writes).toEqual(ONE_WRITE);
  expect(await liveSkyColour(fixture)).toBe("blue");
  const after = await reconcile(fixture, fixture.target);
  expect([after.writes, after.status.inSync]).toEqual([[], true]);
  expect(contestedMessage(after.status, id)).toBeDefined();
  expect(after.status.drift[0]).toMatchObject({ action: "contested" });
}

async function liveSkyColour({ target }: SkyFixture): Promise<string | undefined> {
  return textAt(await admin().get(target), "data", "sky");
}

/** The stored Events with this reason, each as `count message`. */
async function eventsOf({ stack }: SkyFixture, reason: string): Promise<readonly string[]> {
  const { namespace } = stack;
  const events = await admin().list({ apiVersion: "v1", kind: "Event", namespace });
  return events
    .filter((each) => textAt(each, "reason") === reason)
    .map((each) => `${numberAt(each, "count")} ${textAt(each, "message")}`);
}

describeReal("Fights", () => {
  test("five reverts are immediate, later ones wait 1, 2 and then 5 minutes, and the warning stays until the fight ends", async () => {
    const fixture = await openSky();
    const { clock, id, stack } = fixture;
    await exhaustBudget(fixture);
    for (const [index, minutes] of [1, 2, 5, 5].entries()) {
      await expectDelayedRevert(fixture, { colour: `grey-${index}`, minutes });
    }
    // Each fight reads `<path> by <managers>: <reverts>`. `contested` means over the revert budget.
    expect(formatFights(stack.reconciler.status.fights)).toEqual([
      "/data/sky by painter: 9, contested",
    ]);
    expect(await eventsOf(fixture, "Contested")).toEqual([
      "5 painter changed data.sky 9 times. Further reverts are rate-limited",
    ]);

    clock.move(10 * MINUTE_MS);
    const afterExpiry = await reconcile(fixture, fixture.target);
    expect([contestedMessage(afterExpiry.status, id), afterExpiry.status.inSync]).toEqual([
      undefined,
      true,
    ]);
    expect(formatFights(afterExpiry.status.fights)).toEqual(["/data/sky by painter: 9"]);
    expect((await changeColour(fixture, "red")).writes).toEqual(ONE_WRITE);

    for (const _ of ["report of the fight", "report of its end"]) {
      await readReportBranch(stack);
      clock.move(5 * MINUTE_MS);
      await runPasses(stack, 2);
    }
    const { report, markdown } = await readReportBranch(stack);
    expect(listAt(report, "fights")).toMatchObject([
      { id, path: "/data/sky", managers: ["painter"], count: 10, contested: false },
    ]);
    expect(markdown).toMatch(
      /`painter` changed `data\.sky` 10 times .*; contested earlier, since then reverted within the budget/,
    );
  });

  test("while a revert waits, the status, an Event and the report say when it is due", async () => {
    const fixture = await openSky(["reports: { every: 1s, safeNames: [sky] }"]);
    const { clock, stack, target } = fixture;
    await exhaustBudget(fixture);
    const patch = '--patch={"data":{"sky":"red"}}';
    await runKubectl(["patch", "configmap", "colours", patch, "-n", stack.namespace]);
    const { status } = await reconcile(fixture, target);
    const dueAt = status.fights[0]?.nextRevertAt;
    const text = "Not reverted yet, because another client keeps changing it; next revert at";
    expect(await liveSkyColour(fixture)).toBe("red");
    expect(status.drift[0]).toMatchObject({ live: "red", nextRevertAt: dueAt });
    expect((await eventsOf(fixture, "RevertDelayed")).join()).toContain(`${text} ${dueAt}`);
    await readReportBranch(stack);
    clock.move(5_000);
    await runPasses(stack, 1);
    expect((await readReportBranch(stack)).markdown).toContain(`${text} \`${dueAt}\``);
  });

  test("with onBudget: stop, images and Roles are still reverted", async () => {
    const role: JsonObject = {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "Role",
      metadata: { name: "reader" },
      rules: [{ apiGroups: [""], resources: ["configmaps"], verbs: ["get"] }],
    };
    const pod = {
      restartPolicy: "Never",
      containers: [{ name: "web", image: "web:1.0.0" }],
    };
    const nightly: JsonObject = {
      apiVersion: "batch/v1",
      kind: "CronJob",
      metadata: { name: "nightly" },
      spec: {
        schedule: "0 3 * * *",
        suspend: true,
        jobTemplate: { spec: { template: { spec: pod } } },
      },
    };
    const fixture = await openFightFixture([role, nightly], {
      config: ["fights: { budget: 2, onBudget: stop }"],
    });
    const { namespace } = fixture.stack;
    const rivalPatches = {
      Role: { rules: [{ apiGroups: ["*"], resources: ["*"], verbs: ["*"] }] },
      CronJob: {
        spec: {
          jobTemplate: {
            spec: { template: { spec: { containers: [{ name: "web", image: "miner:6.6.6" }] } } },
          },
        },
      },
    };
    for (const [manifest, patch] of [
      [role, rivalPatches.Role],
      [nightly, rivalPatches.CronJob],
    ] as const) {
      const target = addressIn(namespace, manifest);
      const writeCounts: number[] = [];
      for (let round = 0; round < 3; round += 1) {
        const { writes } = await changeAndReconcile(fixture, target, {
          fieldManager: "rival",
          patch,
        });
        writeCounts.push(writes.length);
      }
      // The third revert exceeds the budget, so it is delayed by a minute but not given up.
      expect(writeCounts.map((each) => each > 0)).toEqual([true, true, false]);
      fixture.clock.move(MINUTE_MS);
      expect((await reconcile(fixture, target)).writes.length).toBeGreaterThan(0);
    }
  });
});

import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { git } from "../../../support/git/git-repository.ts";
import { HOSTS, hostRepository } from "../../../support/git/hosted-repository.ts";
import {
  readBranch,
  readReportBranch,
  summarizeEntries,
} from "../../../support/git/report-branch-content.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import {
  openTestStack,
  type TestStack,
  type TestStackOptions,
} from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { type MovableClock, movableClock } from "../../../support/time/movable-clock.ts";

/** The default of `reports.every`, the shortest time between two report commits. */
const REPORT_INTERVAL_MS = 5 * 60_000;
const COLOURS = configMapManifest("colours", { sky: "blue" });

interface ReportingStack {
  readonly stack: TestStack;
  readonly clock: MovableClock;
  readonly target: ObjectAddress;
}

/** A stack in sync with one ConfigMap, whose clock the test moves. */
async function openReportingStack(
  host: (typeof HOSTS)[number],
  options: TestStackOptions = {},
): Promise<ReportingStack> {
  const { folder, source } = await hostRepository(host);
  const clock = movableClock();
  const config = ["reports: { safeNames: [sky] }"];
  const stack = await openTestStack({ repository: folder, source, clock, config, ...options });
  await stack.commit(manifestFiles(COLOURS));
  await runPasses(stack, 2);
  return { stack, clock, target: addressIn(stack.namespace, COLOURS) };
}

/** Changes the ConfigMap as another manager, and runs a pass that sees the change. */
async function editConfigMap(
  { stack, target }: ReportingStack,
  data: JsonObject,
  manager = "painter",
): Promise<void> {
  await admin().patch(target, { merge: { data } }, { fieldManager: manager });
  await untilWatchDelivers(stack, target);
  await stack.pass();
}

/** Runs passes without drift, and advances the clock until queued entries are pushed. */
async function runUntilReported({ stack, clock, target }: ReportingStack): Promise<void> {
  await untilWatchDelivers(stack, target);
  await runPasses(stack, 2);
  clock.move(REPORT_INTERVAL_MS);
  await runPasses(stack, 2);
}

describeReal("The drift report in the repository", () => {
  test.each(HOSTS)(
    "drift creates one commit with a JSON and a Markdown report, and no second one (%s)",
    async (host) => {
      const fixture = await openReportingStack(host);
      const { stack, target } = fixture;
      expect(await readReportBranch(stack)).toMatchObject({ commits: [] });

      await editConfigMap(fixture, { sky: "green" });

      const driftReport = await readReportBranch(stack);
      // `test` is the cluster's name.
      expect(driftReport.messages).toEqual([
        `Drift of ${stack.name} on test: ${idIn(stack.namespace, COLOURS)} data.sky by painter\n\n- reverted: ${idIn(stack.namespace, COLOURS)} data.sky by painter\n\nLockstep-Report: test/${stack.name}`,
      ]);
      expect(driftReport.files).toEqual([
        `drift-reports/test/${stack.name}.json`,
        `drift-reports/test/${stack.name}.md`,
      ]);
      expect(driftReport.report).toMatchObject({
        revision: stack.reconciler.source.tip,
        drift: "found",
        entries: [
          {
            id: idIn(stack.namespace, COLOURS),
            class: "changed",
            path: "/data/sky",
            desired: "blue",
            live: "green",
            manager: "painter",
            operation: "Update",
            attribution: "recorded",
            action: "reverted",
            state: "reverted",
          },
        ],
      });
      expect(driftReport.markdown).toContain("painter");
      expect(textAt(await admin().get(target), "data", "sky")).toBe("blue");

      await runUntilReported(fixture);

      expect((await readReportBranch(stack)).commits).toEqual(driftReport.commits);
    },
  );

  test.each(["observe", "enforce"])(
    "repeated drift creates no second commit (mode %s)",
    async (mode) => {
      const enforcingFixture = await openReportingStack("a folder");
      const clock = movableClock();
      const stack = await openTestStack({
        reuseFrom: enforcingFixture.stack,
        clock,
        config: [`mode: ${mode}`],
      });
      const fixture = { ...enforcingFixture, clock, stack };
      await stack.pass();
      await editConfigMap(fixture, { sky: "green" });
      const { commits } = await readReportBranch(stack);
      expect(commits).toHaveLength(1);

      clock.move(REPORT_INTERVAL_MS);
      // Waits for the next second: the repeated drift needs a new `managedFields` timestamp.
      const second = epochSeconds();
      await eventually("the next second", () => epochSeconds() > second);
      await admin().patch(
        fixture.target,
        { merge: { data: { sky: "white" } } },
        { fieldManager: "painter" },
      );
      await editConfigMap(fixture, { sky: "green" });
      await runPasses(stack, 3);

      expect((await readReportBranch(stack)).commits).toEqual(commits);
    },
  );

  test("fifty drifts in a minute create two commits, and none is lost", async () => {
    const fixture = await openReportingStack("a folder");
    const { stack, clock } = fixture;
    for (let round = 0; round < 10; round += 1) {
      const names = Array.from({ length: 5 }, (_, index) => `drift-${round * 5 + index}`);
      const addedKeys = Object.fromEntries(names.map((name) => [name, "on"] as const));
      await editConfigMap(fixture, addedKeys, `painter-${round}`);
      clock.move(6_000);
    }
    const first = await readReportBranch(stack);
    expect(first.commits).toHaveLength(1);
    expect(summarizeEntries(first.report)).toHaveLength(5);

    await runUntilReported(fixture);

    const second = await readReportBranch(stack);
    expect(second.commits).toHaveLength(2);
    const published = [...summarizeEntries(first.report), ...summarizeEntries(second.report)];
    expect(new Set(published)).toEqual(
      new Set(
        Array.from(
          { length: 50 },
          (_, index) =>
            `ConfigMap/colours /data/drift-${index} = "on" by painter-${Math.floor(index / 5)}: reverted`,
        ),
      ),
    );
  });

  test("a running agent reports two kubectl edits, and keeps the first in the report", async () => {
    const { folder, source } = await hostRepository("an https server");
    const stack = await openTestStack({
      repository: folder,
      source,
      config: ["reports: { every: 1s, safeNames: [sky] }"],
    });
    await stack.commit(manifestFiles(COLOURS));
    stack.start();
    await stack.until("the stack is in sync", ({ inSync }) => inSync);

    const target = addressIn(stack.namespace, COLOURS);
    for (const sky of ["green", "grey"]) {
      const patch = ["--type=merge", `--patch={"data":{"sky":"${sky}"}}`];
      await kubectl(["patch", "configmap", "colours", `--namespace=${stack.namespace}`, ...patch]);
      await eventually("the report shows the edit", async () =>
        (await readBranch(folder, stack.name)).markdown.includes(`+   ${sky}`),
      );
    }

    const { messages, markdown } = await readBranch(folder, stack.name);
    const subject = `Drift of ${stack.name} on test: ${idIn(stack.namespace, COLOURS)} data.sky by kubectl-patch`;
    expect(messages.map((each) => each.split("\n")[0])).toEqual([subject, subject]);
    expect(markdown).toMatch(/## Earlier edits[^]*\+ {3}green/);
    expect(markdown).not.toContain("## Fights");
    expect(textAt(await admin().get(target), "data", "sky")).toBe("blue");
  });

  test("merging a report into the source branch changes nothing", async () => {
    const fixture = await openReportingStack("a folder", {
      config: ["reports: { every: 1s, safeNames: [sky] }"],
    });
    const { stack } = fixture;
    await editConfigMap(fixture, { sky: "green" });
    await untilWatchDelivers(stack, fixture.target);
    const { commits } = await readReportBranch(stack);
    expect(commits).toHaveLength(1);
    await runPasses(stack, 2);
    const [mark, tip] = [await auditMark(), stack.reconciler.source.tip];
    const before = await stack.preview();

    await runPasses(stack, 3);
    const after = await stack.preview();

    expect(after).toEqual(before);
    expect(stack.reconciler.source.tip).toBe(tip);
    expect(await writesSince(stack, mark)).toEqual([]);
    await mergeReportBranch(stack);
    await runPasses(stack, 3);
    const merged = await stack.preview();
    expect(merged.revision).not.toBe(tip);
    expect(merged).toMatchObject({ inSync: true, problems: [], lints: before.lints });
    expect(plannedActions(merged)).toEqual(plannedActions(before));
    expect(await writesSince(stack, mark)).toEqual([]);
  });

  test("files under reports.path on the source branch are never applied", async () => {
    const { stack } = await openReportingStack("a folder", {
      config: ["reports: { path: notes }"],
    });
    const stray = manifestFiles(configMapManifest("stray", { a: "1" }));
    const files = Object.entries(stray).map(
      ([path, text]) => [`notes/deep/${path}`, text] as const,
    );
    await stack.commit({ ...Object.fromEntries(files), "notes/broken.yaml": "a: [" });
    await runPasses(stack, 3);
    const status = await stack.preview();
    expect(status).toMatchObject({
      inSync: true,
      problems: [],
      revision: stack.reconciler.source.tip,
    });
    expect(plannedActions(status)).toEqual([`${idIn(stack.namespace, COLOURS)} keep`]);
    const target = addressIn(stack.namespace, configMapManifest("stray", {}));
    expect(await admin().find(target)).toBeUndefined();
  });
});

function epochSeconds(): number {
  return Math.floor(Date.now() / 1_000);
}

function plannedActions({ objects }: StackStatus): readonly string[] {
  return objects.map(({ id, action }) => `${id} ${action}`);
}

/** Merges the report branch into the source branch. */
async function mergeReportBranch({ repository, name }: TestStack): Promise<void> {
  const reportBranch = `lockstep/test/${name}`;
  const tree = await git(repository, [
    "merge-tree",
    "--write-tree",
    "--allow-unrelated-histories",
    "main",
    reportBranch,
  ]);
  const merge = [
    "commit-tree",
    tree.trim(),
    "-p",
    "main",
    "-p",
    reportBranch,
    "-m",
    "Merge the report",
  ];
  const commit = await git(repository, merge);
  await git(repository, ["update-ref", "refs/heads/main", commit.trim()]);
}

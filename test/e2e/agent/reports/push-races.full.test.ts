import type { IncomingMessage } from "node:http";
import { expect, test } from "vitest";
import { isJsonObject, type JsonObject } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { type GiteaClone, openGiteaClone } from "../../../support/forge/gitea-clone.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { summarizeEntries } from "../../../support/git/report-branch-content.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { startInterposingProxy } from "../../../support/network/interposing-proxy.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { IS_SOAK, suiteSize } from "../../../support/runner/soak.ts";
import { type GiteaStack, openGiteaStack, settle } from "../../../support/stack/gitea-stack.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { type MovableClock, movableClock } from "../../../support/time/movable-clock.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });
const FILES = manifestFiles(COLOURS);
const REPORT_INTERVAL_MS = 1_000;
/** How long the agent waits before it retries a failed report. */
const RETRY_MS = 30_000;
const RACE_COUNT = 5;
const ROUNDS = suiteSize({ sample: 2, soak: 20 });

interface ReportingStack extends GiteaStack {
  readonly clock: MovableClock;
  readonly clone: GiteaClone;
  readonly reportBranch: string;
}

describeReal("Drift reports on Gitea", () => {
  const gitea = useGitea();

  async function open(
    options: NonNullable<Parameters<typeof openGiteaStack>[1]> = {},
  ): Promise<ReportingStack> {
    const clock = movableClock();
    const giteaStack = await openGiteaStack(gitea(), { ...options, clock });
    const clone = await openGiteaClone(gitea(), giteaStack.repository);
    await runPasses(giteaStack.stack, 2);
    const reportBranch = `lockstep/${options.clusterName ?? "test"}/${giteaStack.stack.name}`;
    return { ...giteaStack, clock, clone, reportBranch };
  }

  async function openWithManifests(proxyUrl?: string): Promise<ReportingStack> {
    const repository = await gitea().makeRepository();
    await (await openGiteaClone(gitea(), repository)).push("main", FILES);
    return open({
      existingRepository: repository,
      ...(proxyUrl === undefined ? {} : { gitProxyUrl: proxyUrl }),
    });
  }

  test.each(
    suiteSize({ sample: ["a new branch"], soak: ["a new branch", "a branch with a report"] }),
  )(
    "after losing five push races on %s, the report is pushed on top of the competing commits, without a merge",
    async (branchState) => {
      const proxy = await startInterposingProxy(gitea().gitea.url);
      const fixture = await openWithManifests(proxy.url);
      const { clone, reportBranch } = fixture;
      if (branchState === "a branch with a report") await causeReportedDrift(fixture, "first");
      const before = await gitOutputLines(clone, ["rev-list", "--all", "--not", "main"]);
      const foreignCommits: string[] = [];
      proxy.before = async (request) => {
        if (
          foreignCommits.length === RACE_COUNT ||
          !isRaceRequest(request, foreignCommits.length)
        ) {
          return;
        }
        foreignCommits.push(
          await clone.push(reportBranch, { [`notes/${foreignCommits.length}.md`]: "foreign" }),
        );
      };

      await causeReportedDrift(fixture, "raced");

      expect(foreignCommits).toHaveLength(RACE_COUNT);
      const [newest, ...older] = await gitOutputLines(clone, ["rev-list", reportBranch]);
      expect(older).toEqual([...foreignCommits.toReversed(), ...before]);
      expect(await gitOutputLines(clone, ["rev-list", "--merges", reportBranch])).toEqual([]);
      expect(await pathsChangedBy(clone, newest ?? "")).toEqual(reportPathsOf(fixture));
      expect(await gitOutputLines(clone, ["ls-tree", "-r", "--name-only", reportBranch])).toEqual([
        ...reportPathsOf(fixture),
        ...foreignCommits.map((_, index) => `notes/${index}.md`),
      ]);
      expect(summarizeEntries(await reportOf(fixture))).toContain(expectedEntry("raced"));
      await clone.git(["fsck", "--strict"]);
      // `refusals` is the status field that lists failed requests.
      expect((await fixture.pass()).refusals).toEqual([]);
    },
  );

  test.runIf(IS_SOAK)(
    "a force-pushed report branch keeps its content, and a deleted one is recreated",
    async () => {
      const fixture = await openWithManifests();
      const { clone, reportBranch } = fixture;
      await causeReportedDrift(fixture, "first");
      // `"none"` force-pushes a commit without a parent.
      const foreignCommit = await clone.push(reportBranch, { "README.md": "begun anew" }, "none");

      await causeReportedDrift(fixture, "second");

      const [newest, ...older] = await gitOutputLines(clone, ["rev-list", reportBranch]);
      expect(older).toEqual([foreignCommit]);
      expect(await pathsChangedBy(clone, newest ?? "")).toEqual(reportPathsOf(fixture));
      expect(await clone.git(["show", `${reportBranch}:README.md`])).toBe("begun anew");
      expect(summarizeEntries(await reportOf(fixture))).toContain(expectedEntry("second"));

      await clone.deleteBranch(reportBranch);
      await causeReportedDrift(fixture, "third");

      expect(await gitOutputLines(clone, ["rev-list", reportBranch])).toHaveLength(1);
      expect(summarizeEntries(await reportOf(fixture))).toContain(expectedEntry("third"));
      expect((await fixture.pass()).refusals).toEqual([]);
    },
  );

  test("a rewritten main branch is applied, and reports continue on top of the old ones", async () => {
    const fixture = await openWithManifests();
    const { clone, reportBranch, stack } = fixture;
    await causeReportedDrift(fixture, "first");
    const before = await gitOutputLines(clone, ["rev-list", reportBranch]);
    const rewritten = await clone.push(
      "main",
      manifestFiles(configMapManifest("colours", { sky: "red" })),
      "none",
    );

    await causeReportedDrift(fixture, "second");
    await runPasses(stack, 2);
    const status = await stack.pass();

    expect(status).toMatchObject({ inSync: true, revision: rewritten, refusals: [], problems: [] });
    expect((await admin().get(addressIn(stack.namespace, COLOURS)))["data"]).toEqual({
      sky: "red",
    });
    const after = await gitOutputLines(clone, ["rev-list", reportBranch]);
    expect(after.slice(-before.length)).toEqual(before);
    expect(after.length).toBeGreaterThan(before.length);
    expect(await gitOutputLines(clone, ["ls-tree", "-r", "--name-only", reportBranch])).toEqual(
      reportPathsOf(fixture),
    );
    expect(await clone.git(["rev-parse", "main"])).toBe(`${rewritten}\n`);
  });

  test.each(suiteSize({ sample: ["one branch"], soak: ["one branch", "separate branches"] }))(
    "two clusters that report concurrently on %s lose no commit and make no merge",
    async (branchLayout) => {
      const repository = await gitea().makeRepository();
      await (await openGiteaClone(gitea(), repository)).push("main", FILES);
      const branch = "reports-of-all";
      const sharedBranchOptions = branchLayout === "one branch" ? { reports: { branch } } : {};
      const stacks = await Promise.all(
        ["east", "west"].map(async (clusterName) => {
          const giteaStack = await open({
            existingRepository: repository,
            clusterName,
            ...sharedBranchOptions,
          });
          return branchLayout === "one branch"
            ? { ...giteaStack, reportBranch: branch }
            : giteaStack;
        }),
      );

      await Promise.all(stacks.map(async (each) => causeRepeatedDrift(each)));

      const [first] = stacks;
      if (first === undefined) throw new Error("no stack");
      const reportBranches = [...new Set(stacks.map(({ reportBranch }) => reportBranch))];
      expect(await gitOutputLines(first.clone, ["rev-list", ...reportBranches])).toHaveLength(
        2 * ROUNDS,
      );
      expect(
        await gitOutputLines(first.clone, ["rev-list", "--merges", ...reportBranches]),
      ).toEqual([]);
      for (const [index, each] of stacks.entries()) {
        const cluster = index === 0 ? "east" : "west";
        const reportHistory = await each.clone.git([
          "log",
          "--reverse",
          "--format=",
          "--patch",
          each.reportBranch,
          "--",
          reportPathsOf(each, cluster)[0] ?? "",
        ]);
        const keys = reportHistory.matchAll(/^\+.*"\/data\/(drift-\d+)"/gm);
        expect([...new Set([...keys].map(([, key]) => key))]).toEqual(
          Array.from({ length: ROUNDS }, (_, round) => `drift-${round}`),
        );
        const report = await reportOf(each, cluster);
        expect(report).toMatchObject({ cluster, stack: each.stack.name });
        expect(summarizeEntries(report)).toContain(expectedEntry(`drift-${ROUNDS - 1}`));
        expect(each.stack.reconciler.status.refusals).toEqual([]);
      }
    },
  );
});

/**
 * Whether to push a competing commit before this request. In even-numbered races, the commit goes
 * in just before the agent's push. In odd-numbered ones, it precedes the push's ref advertisement.
 */
function isRaceRequest({ method, url = "" }: IncomingMessage, race: number): boolean {
  return race % 2 === 0
    ? method === "POST" && url.endsWith("/git-receive-pack")
    : url.includes("service=git-receive-pack");
}

/** Adds a key to the ConfigMap, and waits until it is reverted and its report is pushed. */
async function causeReportedDrift({ stack, clock }: ReportingStack, key: string): Promise<void> {
  const target = addressIn(stack.namespace, COLOURS);
  clock.move(REPORT_INTERVAL_MS);
  await admin().patch(target, { merge: { data: { [key]: "on" } } }, { fieldManager: "painter" });
  await untilWatchDelivers(stack, target);
  await stack.pass();
  await settle(stack);
  await eventually(`the report of ${key} is pushed`, async () => {
    // With concurrent writers, the agent can lose eight push races in a row. It then backs off.
    const error = stack.reconciler.errors.get("reports");
    if (error === undefined) return true;
    expect(error.code).toBe("lost-race");
    clock.move(RETRY_MS);
    await stack.pass();
    await settle(stack);
    return undefined;
  });
}

async function causeRepeatedDrift(fixture: ReportingStack): Promise<void> {
  for (let round = 0; round < ROUNDS; round += 1) {
    await causeReportedDrift(fixture, `drift-${round}`);
  }
}

function expectedEntry(key: string): string {
  return `ConfigMap/colours /data/${key} = "on" by painter: reverted`;
}

function reportPathsOf({ stack }: ReportingStack, cluster = "test"): readonly string[] {
  return ["json", "md"].map((extension) => `drift-reports/${cluster}/${stack.name}.${extension}`);
}

async function reportOf(fixture: ReportingStack, cluster?: string): Promise<JsonObject> {
  const { clone, reportBranch } = fixture;
  const report: unknown = JSON.parse(
    await clone.git(["show", `${reportBranch}:${reportPathsOf(fixture, cluster)[0]}`]),
  );
  if (!isJsonObject(report)) throw new Error("no report");
  return report;
}

async function pathsChangedBy(clone: GiteaClone, commit: string): Promise<readonly string[]> {
  return gitOutputLines(clone, [
    "diff-tree",
    "--root",
    "--no-commit-id",
    "--name-only",
    "-r",
    commit,
  ]);
}

async function gitOutputLines(
  clone: GiteaClone,
  args: readonly string[],
): Promise<readonly string[]> {
  return (await clone.git(args)).split("\n").filter((line) => line !== "");
}

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { isJsonObject, type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { startAgent } from "../../../support/cli/killable-agent.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import type { GiteaFixture } from "../../../support/forge/forge-fixture.ts";
import { type GiteaClone, openGiteaClone } from "../../../support/forge/gitea-clone.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { summarizeEntries } from "../../../support/git/report-branch-content.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { IS_SOAK, suiteSize } from "../../../support/runner/soak.ts";
import { type GiteaStack, openGiteaStack, settle } from "../../../support/stack/gitea-stack.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });
const QUARTER_HOUR_MS = 900_000;
/** How long the agent waits before it retries a failed report. */
const RETRY_MS = 30_000;

/**
 * A fault that makes Gitea reject reports, and its repair. `errors` lists the expected errors as
 * `<operation> <code>`. The operation is `source` (the fetch), `report` (the push), or `request`
 * (the pull request update).
 */
interface Fault {
  readonly fault: string;
  /** Starts the fault. `pid` is the agent's process id, or 0 if the agent runs inside the test. */
  readonly inject: (outage: Outage, pid: number) => Promise<void>;
  readonly repair: (outage: Outage) => Promise<void>;
  readonly errors: readonly string[];
}

interface Outage extends GiteaStack {
  readonly forge: GiteaFixture;
  readonly reportBranch: string;
  /** Usable only while Gitea is running. */
  readonly clone: GiteaClone;
  readonly agentAccount: Awaited<ReturnType<GiteaFixture["gitea"]["admin"]["makeUser"]>>;
}

const GITEA_STOPPED: Fault = {
  fault: "Gitea is stopped",
  inject: async ({ forge }) => forge.gitea.stopServer(),
  repair: async ({ forge }) => forge.gitea.startServer(),
  errors: ["report unreachable", "request unreachable", "source unreachable"],
};

const FULL_DISK: Fault = {
  fault: "the disk of the agent is full",
  inject: async (_, pid) => limitFileSize(pid, "0"),
  repair: async () => undefined,
  errors: [],
};

const FAULTS: readonly Fault[] = [
  GITEA_STOPPED,
  {
    fault: "the token is revoked",
    inject: async ({ forge, agentAccount }) => forge.gitea.admin.revokeTokens(agentAccount),
    repair: async (outage) =>
      outage.setToken((await outage.forge.gitea.admin.renewToken(outage.agentAccount)).token),
    errors: ["report unauthorized", "request unauthorized", "source unauthorized"],
  },
  {
    fault: "the report branch is protected",
    inject: async ({ ownerClient, repository, reportBranch }) => {
      const rule = { rule_name: reportBranch, enable_push: false };
      await ownerClient.request("POST", `/repos/${repository}/branch_protections`, rule);
    },
    repair: async ({ ownerClient, repository, reportBranch }) => {
      const name = encodeURIComponent(reportBranch);
      await ownerClient.request("DELETE", `/repos/${repository}/branch_protections/${name}`);
    },
    errors: ["report push-refused"],
  },
];

describeReal("Report outages on Gitea", () => {
  const gitea = useGitea();

  async function open(options: Parameters<typeof openGiteaStack>[1] = {}): Promise<Outage> {
    const giteaStack = await openGiteaStack(gitea(), options);
    const clone = await openGiteaClone(gitea(), giteaStack.repository);
    await clone.push("main", manifestFiles(COLOURS));
    const agentAccount = await gitea().gitea.admin.makeUser(`agent-${giteaStack.stack.name}`);
    const collaboratorPath = `/repos/${giteaStack.repository}/collaborators/${agentAccount.user}`;
    await giteaStack.ownerClient.request("PUT", collaboratorPath, { permission: "write" });
    await giteaStack.setToken(agentAccount.token);
    const reportBranch = `lockstep/test/${giteaStack.stack.name}`;
    return { ...giteaStack, forge: gitea(), clone, agentAccount, reportBranch };
  }

  test.each(FAULTS.filter((fault) => IS_SOAK || fault !== GITEA_STOPPED))(
    "$fault for an hour: drift is reverted, the status shows the error, and the report and pull request are published once after the repair",
    async ({ inject, repair, errors }) => {
      const clock = movableClock();
      const outage = await open({ clock });
      const { stack } = outage;
      await runPasses(stack, 2);
      await inject(outage, 0);

      await editAndRunPass(outage, { sky: "grey" });
      for (let quarter = 0; quarter < 4; quarter += 1) {
        clock.move(QUARTER_HOUR_MS);
        await passAndPublish(outage);
      }
      await editAndRunPass(outage, { sea: "green" });
      clock.move(RETRY_MS);
      const status = await passAndPublish(outage);
      expect(await liveConfigMapData(outage)).toEqual({ sky: "blue" });
      expect(describeErrors(status)).toEqual(errors);
      await repair(outage);
      clock.move(QUARTER_HOUR_MS);
      await passAndPublish(outage);
      const after = await passAndPublish(outage);

      expect(after).toMatchObject({ inSync: true, refusals: [] });
      expect(await summarizePublished(outage)).toEqual(TWO_CHANGES_REPORTED);
      clock.move(QUARTER_HOUR_MS);
      await passAndPublish(outage);
      expect(await summarizePublished(outage)).toEqual(TWO_CHANGES_REPORTED);
    },
  );

  test.each(suiteSize({ sample: [FULL_DISK], soak: [FULL_DISK, ...FAULTS] }))(
    "if the agent is killed while $fault, the next agent reports once",
    async (fault) => {
      expect(await runWithKill(await open(), fault)).toEqual(ONE_CHANGE_REPORTED);
    },
  );

  // Runs only in soak, because it waits 30 seconds of real time for the retry.
  test.runIf(IS_SOAK)(
    "with a full disk drift is still reverted, and the same process pushes the report once there is space",
    async () => {
      const outage = await open();
      const { stack, config } = outage;
      const agent = await startAgent(stack, { lines: config });
      await untilStatusContains(outage, '"inSync":true');
      await limitFileSize(agent.pid, "0");
      await patch(outage, { sky: "grey" });
      await eventually(
        "the drift is reverted",
        async () => textAt(await liveConfigMapData(outage), "sky") === "blue",
      );
      // The error code for a failure to write to the agent's work folder.
      await untilStatusContains(outage, "no-work-folder");
      await limitFileSize(agent.pid, "unlimited");
      await eventually(
        "the report is pushed",
        async () => (await reportCommits(outage)).length > 0,
        {
          timeoutMs: 50_000,
        },
      );
      await untilStatusContains(outage, '"pullRequest"');
      expect(await summarizePublished(outage)).toEqual(ONE_CHANGE_REPORTED);
    },
  );
});

/** Reverts drift during the fault, kills the agent, ends the fault, and starts a new agent. */
async function runWithKill(outage: Outage, { inject, repair }: Fault): Promise<readonly string[]> {
  const { stack, config } = outage;
  const first = await startAgent(stack, { lines: config });
  await untilStatusContains(outage, '"inSync":true');
  await inject(outage, first.pid);
  await patch(outage, { sky: "grey" });
  await eventually(
    "the drift is reverted",
    async () => textAt(await liveConfigMapData(outage), "sky") === "blue",
  );
  await untilState(outage, (data) => (textAt(data, "edits") ?? "").includes("/data/sky"));
  // The report is queued in the state ConfigMap before the push fails.
  await eventually("the failed push is logged", () =>
    first.output().includes("the drift report is queued: "),
  );
  await first.kill();
  await releaseLease(stack);
  await repair(outage);

  const second = await startAgent(stack, { lines: config });

  await untilState(
    outage,
    (data) =>
      (textAt(data, "edits") ?? "").includes('"isReported"') &&
      (textAt(data, "status.json") ?? "").includes('"pullRequest"'),
  );
  expect(second.output()).not.toContain("is queued");
  return summarizePublished(outage);
}

/** Releases a killed agent's Lease, so that the next agent need not wait for it to expire. */
async function releaseLease({ agentNamespace: namespace, name }: Outage["stack"]): Promise<void> {
  const lease = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", namespace };
  const merge = { spec: { holderIdentity: null } };
  await admin().patch({ ...lease, name: `lockstep-${name}` }, { merge }, { fieldManager: "test" });
}

/** Makes a kubectl edit, and runs a pass that finds it. */
async function editAndRunPass(outage: Outage, data: JsonObject): Promise<void> {
  await patch(outage, data);
  await untilWatchDelivers(outage.stack, addressIn(outage.stack.namespace, COLOURS));
  await passAndPublish(outage);
}

async function patch({ stack }: Outage, data: JsonObject): Promise<void> {
  const change = ["--type=merge", `--patch=${JSON.stringify({ data })}`];
  await runKubectl(["patch", "configmap", "colours", `--namespace=${stack.namespace}`, ...change]);
}

async function passAndPublish({ stack }: Outage): Promise<StackStatus> {
  await stack.pass();
  await settle(stack);
  return stack.pass();
}

/** Sets the process's file size limit. 0 simulates a full disk. */
async function limitFileSize(pid: number, softLimit: string): Promise<void> {
  await promisify(execFile)("prlimit", [`--pid=${pid}`, `--fsize=${softLimit}:unlimited`]);
}

/** The failed requests in the status (`refusals`), in the format of `Fault.errors`. */
function describeErrors({ refusals }: StackStatus): readonly string[] {
  return refusals
    .map(({ code, message }) => {
      if (message.startsWith("the drift report is queued: ")) return `report ${code}`;
      return /^cannot (?:update|look for) (?:a drift )?pull request(?: \d+)?: /.test(message)
        ? `request ${code}`
        : `source ${code}`;
    })
    .toSorted();
}

async function liveConfigMapData({ stack }: Outage): Promise<JsonObject | undefined> {
  const data = (await admin().find(addressIn(stack.namespace, COLOURS)))?.["data"];
  return isJsonObject(data) ? data : undefined;
}

async function untilStatusContains(outage: Outage, substring: string): Promise<void> {
  await untilState(outage, (data) => (textAt(data, "status.json") ?? "").includes(substring));
}

async function untilState({ stack }: Outage, check: (data: JsonObject) => boolean): Promise<void> {
  const { agentNamespace: namespace, name } = stack;
  const stateConfigMap = {
    apiVersion: "v1",
    kind: "ConfigMap",
    namespace,
    name: `lockstep-${name}`,
  };
  await eventually(
    "the state ConfigMap passes the check",
    async () => {
      const data = (await admin().find(stateConfigMap))?.["data"];
      return isJsonObject(data) && check(data);
    },
    { timeoutMs: 40_000 },
  );
}

async function reportCommits({ clone, reportBranch }: Outage): Promise<readonly string[]> {
  const tip = await clone.git([
    "for-each-ref",
    "--format=%(objectname)",
    `refs/heads/${reportBranch}`,
  ]);
  if (tip.trim() === "") return [];
  return (await clone.git(["rev-list", reportBranch])).trim().split("\n");
}

/** The number of report commits, the reported paths and the pull requests, one line each. */
async function summarizePublished(outage: Outage): Promise<readonly string[]> {
  const { clone, reportBranch, stack } = outage;
  const commits = await reportCommits(outage);
  const text = await clone.git(["show", `${reportBranch}:drift-reports/test/${stack.name}.json`]);
  const report: unknown = JSON.parse(text);
  const entries = isJsonObject(report) ? summarizeEntries(report) : [];
  const pulls = await outage.listPullRequests();
  return [
    `${commits.length} commit`,
    ...entries.map((entry) => entry.split(" ")[1] ?? ""),
    ...pulls.map(
      ({ number, state, title }) =>
        `${number} ${state}: ${title.replace(/ (?:in|to) ConfigMap\S+| \(.*/g, "")}`,
    ),
  ];
}

/**
 * Results of `summarizePublished`: one report commit, the drifted paths, and open pull request 1.
 */
const ONE_CHANGE_REPORTED = ["1 commit", "/data/sky", "1 open: Adopt the change of sky"];
const TWO_CHANGES_REPORTED = [
  "1 commit",
  "/data/sea",
  "/data/sky",
  "1 open: Adopt the addition of sea and 1 more edit",
];

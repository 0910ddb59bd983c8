import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { isJsonObject, type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/report/documents/status-document.ts";
import { startAgent } from "../../../support/cli/killable-agent.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import type { GiteaFixture } from "../../../support/forge/forge-fixture.ts";
import { type GiteaClone, openGiteaClone } from "../../../support/forge/gitea-clone.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { briefEntries } from "../../../support/git/report-branch-content.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { manifestFiles, settings, targetIn } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passes } from "../../../support/stack/follow-stack.ts";
import { type GiteaStack, openGiteaStack, settle } from "../../../support/stack/gitea-stack.ts";
import { untilSeen } from "../../../support/stack/until-seen.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const COLOURS = settings("colours", { sky: "blue" });
const QUARTER_MS = 900_000;
const RETRY_MS = 30_000;

/**
 * One way in which Gitea rejects reports, and its repair. `said` lists the expected errors in the
 * status.
 */
interface Fault {
  readonly fault: string;
  /** `pid` is the agent's, if it runs in its own process. */
  readonly begin: (at: Outage, pid: number) => Promise<void>;
  readonly end: (at: Outage) => Promise<void>;
  readonly said: readonly string[];
}

interface Outage extends GiteaStack {
  readonly context: GiteaFixture;
  readonly ledger: string;
  /** Usable only while Gitea is running. */
  readonly clone: GiteaClone;
  readonly agent: Awaited<ReturnType<GiteaFixture["gitea"]["admin"]["makeUser"]>>;
}

const STOPPED: Fault = {
  fault: "Gitea is stopped",
  begin: async ({ context }) => context.gitea.stopServer(),
  end: async ({ context }) => context.gitea.startServer(),
  said: ["report unreachable", "request unreachable", "source unreachable"],
};

const FULL_DISK: Fault = {
  fault: "the disk of the agent is full",
  begin: async (_, pid) => limitFiles(pid, "0"),
  end: async () => undefined,
  said: [],
};

const FAULTS: readonly Fault[] = [
  STOPPED,
  {
    fault: "the token is revoked",
    begin: async ({ context, agent }) => context.gitea.admin.revokeTokens(agent),
    end: async (outage) =>
      outage.setToken((await outage.context.gitea.admin.renewToken(outage.agent)).token),
    said: ["report unauthorized", "request unauthorized", "source unauthorized"],
  },
  {
    fault: "the report branch is protected",
    begin: async ({ person: owner, repository, ledger: reportBranch }) => {
      const rule = { rule_name: reportBranch, enable_push: false };
      await owner.ask("POST", `/repos/${repository}/branch_protections`, rule);
    },
    end: async ({ person: owner, repository, ledger: reportBranch }) => {
      const name = encodeURIComponent(reportBranch);
      await owner.ask("DELETE", `/repos/${repository}/branch_protections/${name}`);
    },
    said: ["report push-refused"],
  },
];

describeReal("Report outages on Gitea", () => {
  const gitea = useGitea();

  async function open(options: Parameters<typeof openGiteaStack>[1] = {}): Promise<Outage> {
    const opened = await openGiteaStack(gitea(), options);
    const clone = await openGiteaClone(gitea(), opened.repository);
    await clone.push("main", manifestFiles(COLOURS));
    const agent = await gitea().gitea.admin.makeUser(`agent-${opened.stack.name}`);
    const at = `/repos/${opened.repository}/collaborators/${agent.user}`;
    await opened.person.ask("PUT", at, { permission: "write" });
    await opened.setToken(agent.token);
    const reportBranch = `lockstep/test/${opened.stack.name}`;
    return { ...opened, context: gitea(), clone, agent, ledger: reportBranch };
  }

  test.each(FAULTS)(
    "$fault for an hour: drift is reverted, the status has the error, and the report and pull request arrive once",
    async ({ begin, end, said }) => {
      const clock = movableClock();
      const outage = await open({ clock });
      const { stack } = outage;
      await passes(stack, 2);
      await begin(outage, 0);

      await edit(outage, { sky: "grey" });
      for (let quarter = 0; quarter < 4; quarter += 1) {
        clock.move(QUARTER_MS);
        await passSettled(outage);
      }
      await edit(outage, { sea: "green" });
      clock.move(RETRY_MS);
      const status = await passSettled(outage);
      expect(await dataOf(outage)).toEqual({ sky: "blue" });
      expect(refusalsOf(status)).toEqual(said);
      await end(outage);
      clock.move(QUARTER_MS);
      await passSettled(outage);
      const after = await passSettled(outage);

      expect(after).toMatchObject({ inSync: true, refusals: [] });
      expect(await reportedBy(outage)).toEqual(BOTH_ONCE);
      clock.move(QUARTER_MS);
      await passSettled(outage);
      expect(await reportedBy(outage)).toEqual(BOTH_ONCE);
    },
  );

  test("if the agent is killed while Gitea is down, the next agent reports once", async () => {
    expect(await runWithKill(await open(), STOPPED)).toEqual(ONCE);
  });

  test("if the agent is killed with a revoked token, a protected branch or a full disk, the next agent reports once", async () => {
    // They run concurrently, because each waits for the killed agent's Lease to expire.
    const faults = [...FAULTS.filter((each) => each !== STOPPED), FULL_DISK];
    const outages = await Promise.all(
      faults.map(async (fault) => ({ fault, outage: await open() })),
    );
    const reported = await Promise.all(
      outages.map(async ({ fault, outage }) => runWithKill(outage, fault)),
    );
    expect(reported).toEqual([ONCE, ONCE, ONCE]);
  });

  test("with a full disk the sync continues, and the same process reports once there is room", async () => {
    const outage = await open();
    const { stack, config } = outage;
    const agent = await startAgent(stack, { lines: config });
    await untilStatus(outage, '"inSync":true');
    await limitFiles(agent.pid, "0");
    await patch(outage, { sky: "grey" });
    await eventually("it is reverted", async () => textAt(await dataOf(outage), "sky") === "blue");
    await untilStatus(outage, "no-work-folder");
    await limitFiles(agent.pid, "unlimited");
    await eventually("the report is there", async () => (await commitsOf(outage)).length > 0, {
      timeoutMs: 50_000,
    });
    await untilStatus(outage, '"pullRequest"');
    expect(await reportedBy(outage)).toEqual(ONCE);
  });
});

/** Reverts drift during the fault, kills the agent, ends the fault, and starts a new agent. */
async function runWithKill(outage: Outage, { begin, end }: Fault): Promise<readonly string[]> {
  const { stack, config } = outage;
  const first = await startAgent(stack, { lines: config });
  await untilStatus(outage, '"inSync":true');
  await begin(outage, first.pid);
  await patch(outage, { sky: "grey" });
  await eventually("it is reverted", async () => textAt(await dataOf(outage), "sky") === "blue");
  await untilState(outage, (data) => (textAt(data, "queue") ?? "").includes("/data/sky"));
  // The report is queued in the state ConfigMap before the push fails.
  await eventually("it says so", () => first.said().includes("the drift report is queued: "));
  await first.kill();
  await end(outage);

  const second = await startAgent(stack, { lines: config });

  await untilState(
    outage,
    (data) =>
      data["queue"] === undefined && (textAt(data, "status.json") ?? "").includes('"pullRequest"'),
  );
  expect(second.said()).not.toContain("is queued");
  return reportedBy(outage);
}

/** Makes a kubectl edit, and runs a pass that finds it. */
async function edit(outage: Outage, data: JsonObject): Promise<void> {
  await patch(outage, data);
  await untilSeen(outage.stack, targetIn(outage.stack.namespace, COLOURS));
  await passSettled(outage);
}

async function patch({ stack }: Outage, data: JsonObject): Promise<void> {
  const change = ["--type=merge", `--patch=${JSON.stringify({ data })}`];
  await runKubectl(["patch", "configmap", "colours", `--namespace=${stack.namespace}`, ...change]);
}

async function passSettled({ stack }: Outage): Promise<StackStatus> {
  await stack.pass();
  await settle(stack);
  return stack.pass();
}

/** Sets the process's file size limit. 0 simulates a full disk. */
async function limitFiles(pid: number, soft: string): Promise<void> {
  await promisify(execFile)("prlimit", [`--pid=${pid}`, `--fsize=${soft}:unlimited`]);
}

function refusalsOf({ refusals }: StackStatus): readonly string[] {
  return refusals
    .map(({ code, message }) => {
      if (message.startsWith("the drift report is queued: ")) return `report ${code}`;
      return /^cannot update (the )?pull request( \d+)?: /.test(message)
        ? `request ${code}`
        : `source ${code}`;
    })
    .toSorted();
}

async function dataOf({ stack }: Outage): Promise<JsonObject | undefined> {
  const data = (await admin().find(targetIn(stack.namespace, COLOURS)))?.["data"];
  return isJsonObject(data) ? data : undefined;
}

async function untilStatus(outage: Outage, part: string): Promise<void> {
  await untilState(outage, (data) => (textAt(data, "status.json") ?? "").includes(part));
}

async function untilState({ stack }: Outage, check: (data: JsonObject) => boolean): Promise<void> {
  const { agentNamespace: namespace, name } = stack;
  const parent = { apiVersion: "v1", kind: "ConfigMap", namespace, name: `lockstep-${name}` };
  await eventually(
    "the state ConfigMap records it",
    async () => {
      const data = (await admin().find(parent))?.["data"];
      return isJsonObject(data) && check(data);
    },
    { timeoutMs: 40_000 },
  );
}

async function commitsOf({ clone, ledger: reportBranch }: Outage): Promise<readonly string[]> {
  const tip = await clone.git([
    "for-each-ref",
    "--format=%(objectname)",
    `refs/heads/${reportBranch}`,
  ]);
  if (tip.trim() === "") return [];
  return (await clone.git(["rev-list", reportBranch])).trim().split("\n");
}

/** The number of report commits, the reported paths and the pull requests, one line each. */
async function reportedBy(outage: Outage): Promise<readonly string[]> {
  const { clone, ledger: reportBranch, stack } = outage;
  const commits = await commitsOf(outage);
  const text = await clone.git(["show", `${reportBranch}:drift-reports/test/${stack.name}.json`]);
  const report: unknown = JSON.parse(text);
  const entries = isJsonObject(report) ? briefEntries(report) : [];
  const pulls = await outage.pulls();
  return [
    `${commits.length} commit`,
    ...entries.map((entry) => entry.split(" ")[1] ?? ""),
    ...pulls.map(({ number, state, title }) => `${number} ${state}: ${title.split(" made")[0]}`),
  ];
}

/** One commit with the whole report, and one pull request with all changes. */
const ONCE = ["1 commit", "/data/sky", "1 open: Adopt 1 change"];
const BOTH_ONCE = ["1 commit", "/data/sea", "/data/sky", "1 open: Adopt 2 changes"];

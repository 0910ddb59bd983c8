import { expect, test } from "vitest";
import { isAwaitingPromotion } from "../../../../../src/agent/publish/promotion/awaited.ts";
import { StackSet } from "../../../../../src/core/config/stack-set.ts";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import { Memos } from "../../../../../src/core/model/base/memoize.ts";
import { wordsOf } from "../../../../../src/core/rollout/messages/message.ts";
import { parseRollouts } from "../../../../../src/core/state/records/rollout-history.ts";
import { requestRollback, setStateText, stateText } from "../../../../support/agent/pins.ts";
import {
  release,
  runSeconds,
  runWaveAgent,
  type WaveAgent,
} from "../../../../support/agent/wave.ts";

/** `west` has proposed version 1.1.0 of `web`, after its first proposal was merged. */
async function runProposed({ hasNorth = false } = {}) {
  const reports = { status: true, every: "1s" };
  const north = hasNorth ? await runWaveAgent({ reports }) : undefined;
  const promote = { branch: "production", after: "4s", pullRequest: true };
  const west = await runWaveAgent(
    {
      promote: { ...promote, ...(north && { clusters: [{ name: "demo", keysFile: "demo.pub" }] }) },
      reports: { pullRequest: { forge: "gitea", tokenFile: "/token" } },
      gates: { progressDeadline: "3s" },
    },
    { reportsOf: north?.reportBranch },
  );
  const agents = north ? [west, north] : [west];
  async function run(seconds = north ? 18 : 8): Promise<void> {
    await runSeconds(seconds, ...agents);
  }
  async function deploy(changes: Record<string, string>): Promise<string> {
    const [commit = ""] = agents.map((each) => each.commit(changes));
    await run();
    return commit;
  }
  await run();
  west.forge.editPullRequest(1, { state: "merged" });
  const commit = await deploy(release("web", "1.1.0"));
  async function status(): Promise<string> {
    const found = await west.forge.findCommitStatus(commit, "lockstep/demo/prod/promotion");
    return `${found?.state}: ${found?.description}`;
  }
  expect([statesOf(west), await status()]).toEqual([
    ["merged", "open"],
    "success: it is still healthy",
  ]);
  return { west, north: north ?? west, run, deploy, commit, status };
}

function statesOf({ forge }: WaveAgent): readonly string[] {
  return forge.pulls.map(({ state }) => state);
}

test.each([
  [false, "it was rolled back"],
  [true, "it was rolled back in cluster demo"],
])(
  "a rollback (elsewhere: %s) closes the pull request after a restart, and the fix gets another",
  async (hasNorth, reason) => {
    const { west, north, run, deploy, status } = await runProposed({ hasNorth });
    await west.bounce();
    requestRollback(north.cluster, "web", north.clock.now());
    await run();
    expect([statesOf(west), await status()]).toEqual([["merged", "closed"], `failure: ${reason}`]);
    expect(west.forge.pulls[1]?.body).toContain(`is withdrawn: ${reason}.`);
    expect(west.promotion()).toMatchObject({
      state: "held",
      reason: `its pull request was closed: ${reason}`,
    });
    setStateText(north.cluster, "web", "rollback", "");
    await west.bounce();
    await run();
    expect(statesOf(west)).toEqual(["merged", "closed"]);
    const fix = await deploy(release("web", "1.1.1"));
    expect(west.forge.pulls[2]).toMatchObject({
      state: "open",
      body: expect.stringContaining(fix),
    });
  },
);

test("a revert closes the pull request, even if it arrives while the agent and then the forge is down", async () => {
  const { west, run, status } = await runProposed();
  await west.bounce(() => west.commit(release("web", "1.0.0")));
  west.forge.onRequest = (name) => {
    if (name === "close") throw new ForgeError("unreachable", "the forge is down");
  };
  west.hooks.promotion.fastForward = async () => false;
  await run(3);
  west.forge.onRequest = () => undefined;
  await run(31);
  expect(await status()).toBe("failure: it was reverted by a later commit");
  expect(west.forge.writes.slice(-3).map((each) => each.slice(0, 9))).toEqual([
    "update 2:",
    "close 2",
    "comment 2",
  ]);
});

test("a revert closes the pull request, even if its push has another release", async () => {
  const { west, run, status } = await runProposed();
  west.source.hasParents = true;
  west.commit(release("web", "1.0.0"), false);
  west.commit(release("web", "1.2.0"));
  await run(3);
  expect(await status()).toBe("failure: it was reverted by a later commit");
});

test("a force-push that removes the commit closes the pull request", async () => {
  const { west, run, status } = await runProposed();
  west.source.relation = "diverged";
  west.commit({ "README.md": "amended" });
  await run(3);
  expect([statesOf(west), await status()]).toEqual([
    ["merged", "closed"],
    "failure: a force-push has removed it",
  ]);
});

test("the commit status follows a hold in a listed cluster and a stall, and is green afterwards", async () => {
  const { west, north, run, status } = await runProposed({ hasNorth: true });
  setStateText(north.cluster, "prod", "suspendedSince", "now");
  await run(8);
  const quote = wordsOf({ code: "StackSuspended", stack: "prod" });
  expect(await status()).toBe(
    `pending: ${wordsOf({ code: "ClusterHeld", cluster: "demo", quote })}`,
  );
  expect(west.promotion()).toMatchObject({ state: "proposed", reason: expect.any(String) });
  setStateText(north.cluster, "prod", "suspendedSince", "");
  west.crashing.add("web");
  await run(8);
  expect(await status()).toBe(`failure: ${wordsOf({ code: "StackIncomplete", stack: "web" })}`);
  west.crashing.clear();
  await run();
  expect([statesOf(west), await status()]).toEqual([
    ["merged", "open"],
    "success: it is still healthy",
  ]);
});

test("a conflict turns the pull request red, stops later offers, and is notified once", async () => {
  const { west, run, deploy, status } = await runProposed();
  const git = { ...west.hooks.promotion };
  west.hooks.promotion.previewMerge = async () => ({ commits: new Set(), conflict: "web.yaml" });
  await west.step(31_000);
  await run();
  expect(await status()).toMatch(/^failure: .*conflicts with a change of web\.yaml/);
  const sentCount = west.notifications.length;
  await west.bounce();
  const later = await deploy(release("web", "1.2.0"));
  expect(west.forge.pulls[1]?.body).not.toContain(later);
  const events = west.notifications.map(({ event }) => event);
  expect(events.filter((each) => each === "promotion-failed")).toHaveLength(1);
  expect(events.slice(sentCount)).not.toContain("promotion-proposed");
  Object.assign(west.hooks.promotion, git);
  await west.step(61_000);
  await run();
  expect(west.forge.pulls[1]?.body).toContain(later);
});

test("the pull request lists its commits, and the files that staging does not read", async () => {
  const { west, deploy } = await runProposed();
  const commit = await deploy({ "overlays/production/web.yaml": "replicas: 3" });
  const [, untested, commits] = west.forge.pulls[1].body.split(/\*\*(?:Not tested|Commits)\*\*/);
  expect(untested.trim()).toBe("- `overlays/production/web.yaml`");
  expect(commits).toContain(commit.slice(0, 7));
});

test("neither a restart nor a short pause posts a status or proposes again", async () => {
  const { west, run } = await runProposed();
  const before = [...west.forge.statuses, ...west.forge.writes];
  await west.bounce();
  await run(2);
  west.crashing.add("mail");
  await run(2);
  west.crashing.clear();
  await run();
  expect([...west.forge.statuses, ...west.forge.writes]).toEqual(before);
});

test("a pull request that a user closes does not stay green", async () => {
  const { west, status } = await runProposed();
  west.forge.editPullRequest(2, { state: "closed" });
  await west.step(31_000);
  expect(await status()).toBe("superseded: its pull request was closed");
});

test("a rollout awaits its promotion until the merge, which the stored status alone shows", async () => {
  const { west } = await runProposed();
  const source = { url: "https://git.example/prod", branch: "main" };
  const stacks = [
    { name: "prod", source, promote: { branch: "production" } },
    ...["web", "mail"].map((name) => ({
      name,
      source,
      parent: { name: "prod", lineage: ["prod"] },
    })),
    { name: "other", source },
  ];
  const setup = { stacks: { current: new StackSet(stacks) } };
  function listAwaiting(status = stateText(west.cluster, "prod", "status.json")): string[] {
    const registry = {
      memos: new Memos(),
      get: () => ({ setup, state: { current: { content: { status } } } }),
    };
    return stacks.flatMap((config) => {
      const [record] = parseRollouts(stateText(west.cluster, config.name, "rollouts"));
      return isAwaitingPromotion(config, record, registry) ? config.name : [];
    });
  }
  expect([listAwaiting(""), listAwaiting()]).toEqual([
    ["prod", "web", "mail"],
    ["prod", "web"],
  ]);
  west.forge.editPullRequest(2, { state: "merged" });
  await west.step(32_000);
  expect(listAwaiting()).toEqual([]);
});

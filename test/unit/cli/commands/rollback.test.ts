import { expect, test } from "vitest";
import { renderOutcome, renderPreview } from "../../../../src/cli/commands/rollback/output.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { rollbackDocumentSchema } from "../../../../src/core/report/documents/rollback-document.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { readStatus } from "../../../../src/core/state/records/stored-status.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { removeRevisions, setStateText, stateText } from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

/** A stack that has rolled out two commits, and whose agent has stopped. */
async function openAfterTwoCommits(filesAddedBySecond: Record<string, string> = {}) {
  const fake = openFakeStack();
  const firstCommit = fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const agent = runFakeStack(fake);
  await fake.clock.advance(5_000);
  fake.source.commit({ "a.yaml": configMapText("a", "2"), ...filesAddedBySecond });
  await fake.clock.advance(120_000);
  await agent.stop();
  fake.cluster.requests.length = 0;
  return {
    fake,
    firstCommit,
    run: async (line: string, ...config: string[]) => runFakeCommand(fake, line, { config }),
    writes: () => fake.cluster.requests.filter((line) => line.startsWith("apply")),
  };
}

test("a dry run shows the plan and writes nothing", async () => {
  const { run, writes } = await openAfterTwoCommits();
  const { code, stdout } = await run("rollback shop --dry-run");
  expect(stdout).toMatch(/what the rollback to \w+ would do[^]*1\. change ConfigMap\/shop\/a/);
  expect([code, writes()]).toEqual([0, []]);
});

test("a rollback names the commits that the history shows, not the branch's", async () => {
  const { fake, run } = await openAfterTwoCommits();
  const [newest, good] = parseRollouts((await fake.reconciler.state.read()).content.rollouts);
  const records = [
    { ...newest, change: { commit: "bad", subject: "", author: "" } },
    { ...good, change: { commit: "good", subject: "", author: "" } },
  ];
  setStateText(
    fake.cluster,
    "shop",
    "rollouts",
    records.map((each) => JSON.stringify(each)).join("\n"),
  );
  const document = JSON.parse((await run("rollback shop -o json")).stdout);
  expect(
    renderOutcome({ ...document, outcome: "rolled-back" }, { nowMs: 0, palette: PLAIN }),
  ).toContain("changes in good..bad");
  expect((await run("rollback shop --dry-run")).stdout).toContain("to good was already requested");
});

test("a dry run exits with 1 if a change would be refused", async () => {
  const { fake, run } = await openAfterTwoCommits();
  fake.cluster.apply = async () => {
    throw new ClusterError("invalid", "denied by a policy");
  };
  expect(await run("rollback shop --dry-run")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("not everything can go back: ConfigMap/shop/a\n"),
  });
});

test("a dry run exits with 1 only if it cannot plan", async () => {
  const { fake, run } = await openAfterTwoCommits();
  fake.source.error = new SourceError("unreachable", "no route to the repository");
  expect((await run("rollback shop --dry-run")).code).toBe(0);
  removeRevisions(fake.cluster);
  expect(await run("rollback shop --dry-run")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("could not plan shop"),
  });
});

/** Runs a command at a terminal, and gives this answer to each question. */
async function runAsked(fake: FakeStack, line: string, answer: string, config: string[] = []) {
  const prompts: string[] = [];
  async function ask(prompt: string): Promise<string> {
    prompts.push(prompt);
    return answer;
  }
  return { ...(await runFakeCommand(fake, line, { config, overrides: { ask } })), prompts };
}

test.each([
  [{ secrets: ["Secret/shop/db"] }, ["earlier values of Secret/shop/db"]],
  [{ startedHooks: true, migrations: ["Job.batch/shop/up"] }, ["the work of Job.batch/shop/up"]],
  [{ startedHooks: true, migrations: [] }, []],
  [{}, []],
])("the rollback of a rollout with %j asks about %j", async (fields, topics) => {
  const { fake } = await openAfterTwoCommits();
  const [newest, good] = parseRollouts(stateText(fake.cluster, "shop", "rollouts"));
  const records = [{ ...newest, ...fields }, good].map((each) => JSON.stringify(each));
  setStateText(fake.cluster, "shop", "rollouts", records.join("\n"));
  const { prompts } = await runAsked(fake, "rollback shop", "n");
  expect(prompts).toEqual(topics.map((each) => expect.stringContaining(each)));
  expect(stateText(fake.cluster, "shop", "rollback") === "").toBe(topics.length > 0);
});

test("`resume` asks at a terminal before it ends a rollback, but not a suspension", async () => {
  const { fake, run } = await openAfterTwoCommits();
  await run("rollback shop");
  await run("suspend shop");
  expect(await runAsked(fake, "resume shop", "n")).toMatchObject({ code: 0, prompts: [] });
  expect(await runAsked(fake, "resume shop", "n")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`commit ${fake.source.tip.slice(0, 7)} was taken back`),
  });
  expect(stateText(fake.cluster, "shop", "rollback")).not.toBe("");
  expect((await runAsked(fake, "resume shop", "y")).code).toBe(0);
  expect(stateText(fake.cluster, "shop", "rollback")).toBe("");
});

test("a parent's plan lists the versions of its children, in the published schema", async () => {
  const { fake, run } = await openAfterTwoCommits();
  const [newestRollout] = parseRollouts((await fake.reconciler.state.read()).content.rollouts);
  const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
  const childState = agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-web"));
  const versions = [{ id: "Deployment.apps/web/web", before: "1.0.0", after: "2.0.0" }];
  const data = {
    ...objectAt(childState, "data"),
    rollouts: JSON.stringify({ ...newestRollout, versions }),
  };
  // Copies the child's state ConfigMap, with its parent renamed from `prod` to `shop`.
  fake.cluster.put(JSON.parse(JSON.stringify({ ...childState, data }).replaceAll("prod", "shop")));
  const children = 'children: { folders: ["/apps/*"] }';
  const { stdout } = await run("rollback shop --dry-run", children);
  expect(stdout).toMatch(/stack web.*\n +Deployment.apps\/web\/web +2.0.0 . 1.0.0/);
  const json = JSON.parse((await run("rollback shop --dry-run -o json", children)).stdout);
  expect(json.children).toMatchObject([{ name: "web", versions: [{ after: "1.0.0" }] }]);
  expect(rollbackDocumentSchema.parse(json)).toEqual(json);

  const withoutOwnObjects = { ...json, plan: { ...json.plan, objects: [] } };
  const text = renderPreview(withoutOwnObjects, { nowMs: 0, palette: PLAIN });
  expect(text).toContain("stack web");
  expect(text).not.toContain("nothing to do");
});

test("a parent's plan says that a new child stays if it holds data", async () => {
  const { fake, run } = await openAfterTwoCommits();
  const [newestRollout] = parseRollouts((await fake.reconciler.state.read()).content.rollouts);
  const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
  const childState = agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-web"));
  const data = {
    ...objectAt(childState, "data"),
    rollouts: JSON.stringify({ ...newestRollout, number: 1 }),
  };
  // Copies the child's state ConfigMap, with its parent renamed from `prod` to `shop`.
  fake.cluster.put(JSON.parse(JSON.stringify({ ...childState, data }).replaceAll("prod", "shop")));
  const { stdout } = await run("rollback shop --dry-run", 'children: { folders: ["/apps/*"] }');
  expect(stdout).toContain("stack web is new, and is removed unless it holds data");
});

test("without Git or an agent, the request is stored, and the output says so", async () => {
  const { fake, firstCommit, run } = await openAfterTwoCommits();
  fake.source.error = new SourceError("unreachable", "no route to the repository");
  expect((await run("rollback shop --dry-run")).stdout).toContain("1. change ConfigMap/shop/a");
  removeRevisions(fake.cluster);
  const first = await run("rollback shop");
  expect(first.code).toBe(1);
  expect(first.stdout).toMatch(/no full plan: .*no route[^]*stored, but no agent is running/);
  expect(first.stdout).toContain("new objects are deleted");
  const second = await run("rollback shop -o json");
  expect(JSON.parse(second.stdout)).toMatchObject({
    rollback: { to: firstCommit },
    outcome: "no-agent",
  });
});

test.each([
  ["rollback shop --to abcdef0", [], 'no rollout of "abcdef0"'],
  ["rollback shop", ["mode: observe"], "has mode observe"],
])("%s with %j is refused", async (line, config, message) => {
  const { run, writes } = await openAfterTwoCommits();
  const { code, stderr } = await run(line, ...config);
  expect(stderr).toContain(message);
  expect([code, writes()]).toEqual([2, []]);
});

test("the first `resume` ends a suspension, and the second ends the rollback", async () => {
  const { run } = await openAfterTwoCommits();
  await run("suspend shop --reason backup");
  expect((await run("rollback shop")).stdout).toContain("the stack is suspended (backup)");
  expect((await run("resume shop")).stdout).toContain("it stays rolled back");
  expect((await run("resume shop")).stdout).toMatch(/the newest commit will be applied again\n$/);
  expect((await run("resume shop")).stdout).toBe("shop: resumed\n");
});

test("for a child that inherits a rollback, `rollback` and `resume` name the ancestor to use instead", async () => {
  const { fake, firstCommit, run } = await openAfterTwoCommits();
  const rollback = { to: firstCommit, from: "b", since: "", reason: "", inheritedFrom: "prod" };
  await fake.reconciler.state.write(({ status }) => ({
    status: JSON.stringify({ stacks: [{ ...readStatus(status), rollback }] }),
  }));
  expect((await run("rollback shop")).stderr).toContain("lockstep rollback prod --to");
  expect((await run("resume shop")).stdout).toContain("lockstep resume prod");
});

test("`rollback` warns of restored Secrets, and `resume` warns that the newest commit had failed", async () => {
  const { fake, run } = await openAfterTwoCommits();
  const failure = { outcome: "failed", cause: "web: ErrImagePull", secrets: ["Secret/shop/db"] };
  await fake.reconciler.state.write(({ rollouts }) => ({
    rollouts: parseRollouts(rollouts)
      .map((each, index) => JSON.stringify({ ...each, ...(index === 0 && failure) }))
      .join("\n"),
  }));
  expect((await run("rollback shop --yes")).stdout).toMatch(/warning: .*revoked: Secret\/shop\/db/);
  const { code, stdout } = await run("resume shop");
  expect(stdout).toMatch(/\n {2}warning: .* failed: web: ErrImagePull\n$/);
  expect(code).toBe(0);
  await run("rollback shop --yes");
  expect(JSON.parse((await run("resume shop -o json")).stdout).failure).toBe(failure.cause);
});

test("an object that only the newest commit has is not described as removed from Git", async () => {
  const { run } = await openAfterTwoCommits({ "b.yaml": configMapText("b", "1") });
  expect((await run("rollback shop --dry-run")).stdout).toContain(
    "delete ConfigMap/shop/b: not in the commit rolled back to",
  );
});

const HOOK = JSON.stringify(hookJob("migrate", helmHook("pre-upgrade")));

test("the plan warns of an active hook, with or without Git", async () => {
  const { fake, run } = await openAfterTwoCommits({ "hook.yaml": HOOK });
  const warning = /warning: .*still active.*kubectl delete job migrate -n shop/;
  expect((await run("rollback shop --dry-run")).stdout).toMatch(warning);
  fake.source.error = new SourceError("unreachable", "no route to the repository");
  expect((await run("rollback shop --dry-run")).stdout).toMatch(warning);
});

test("a parent's plan and result warn of a child's active hook", async () => {
  const { fake, run } = await openAfterTwoCommits();
  const [newestRollout] = parseRollouts((await fake.reconciler.state.read()).content.rollouts);
  const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
  await agent.push({ "apps/web/hook.yaml": HOOK });
  await agent.clock.advance(30_000);
  const childState = agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-web"));
  const data = { ...objectAt(childState, "data"), rollouts: JSON.stringify(newestRollout) };
  // Copies the child's state ConfigMap, with its parent renamed from `prod` to `shop`.
  fake.cluster.put(JSON.parse(JSON.stringify({ ...childState, data }).replaceAll("prod", "shop")));
  const { stdout } = await run("rollback shop", 'children: { folders: ["/apps/*"] }');
  expect(stdout.match(/kubectl delete job migrate -n web/g)).toHaveLength(2);
});

test("`--timeout` ends the wait for a rollback, even while a request hangs", async () => {
  const { fake, run, writes } = await openAfterTwoCommits();
  fake.cluster.onRequest = async (line) => {
    if (/^read Lease.*lockstep-shop$/.test(line)) await new Promise(() => undefined);
  };
  const result = run("rollback shop --timeout 10m");
  // The state, and the copy of its rollback.
  await expect.poll(writes).toHaveLength(2);
  await fake.clock.advance(0);
  await fake.clock.advance(600_000);
  expect(await result).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("stopped waiting"),
  });
});

test.each([
  ["Deployment.apps/api/api", true],
  ["Deployment.apps/shop/web", false],
])("a rollback held by the dependent %s advises rolling that back: %s", (to, isAdvised) => {
  const blockers = [blockerStatus(to, { reason: "VersionAhead" })];
  const objects = [
    objectStatus("StatefulSet.apps/shop/db", { phase: "DelayingChanges", blockers }),
    objectStatus("Deployment.apps/shop/web"),
  ];
  const stacks = [stackStatus({ objects })];
  const document = {
    name: "shop",
    outcome: "in-progress",
    rollback: { to: "c0ffee" },
    undone: [],
    stacks,
  };
  const text = renderOutcome(document, { nowMs: 0, palette: PLAIN });
  expect(text.includes(`${to} depends on the newer version; roll back its stack`)).toBe(isAdvised);
});

test("a completed rollback names a range, because its newest commit may be for another stack", () => {
  const rollback = { from: "ff58cd7", to: "8859991" };
  const stacks = [stackStatus()];
  const document = { name: "shop", outcome: "rolled-back", rollback, undone: [], stacks };
  expect(renderOutcome(document, { nowMs: 0, palette: PLAIN })).toContain(
    "revert the stack's changes in 8859991..ff58cd7",
  );
});

test("`history` shows who asked for a rollback, and why", async () => {
  const { fake, run } = await openAfterTwoCommits();
  await run("rollback shop --reason INC-1");
  await fake.reconciler.pass();
  const { stdout } = await run("history shop");
  expect(stdout).toMatch(/\n {2}3 .* rollback .* alice .*\n +reason: INC-1\n/);
});

test("after an invalid commit, a rollback needs --to", async () => {
  const { fake, firstCommit, run, writes } = await openAfterTwoCommits();
  const secondCommit = fake.source.tip;
  const invalid = fake.source.commit({ "a.yaml": "kind: [" });
  const agent = runFakeStack(openFakeStack({ reuseFrom: fake }));
  await fake.clock.advance(30_000);
  await agent.stop();
  fake.cluster.requests.length = 0;
  const to = `--to ${firstCommit.slice(0, 7)}`;
  const { code, stderr } = await run("rollback shop");
  expect(stderr).toMatch(new RegExp(`${invalid.slice(0, 7)}, is invalid.*rollback shop ${to}`));
  expect(code).toBe(2);
  expect(writes()).toEqual([]);
  const json = JSON.parse((await run(`rollback shop ${to} --dry-run -o json`)).stdout);
  expect(json).toMatchObject({ unappliedCommit: invalid, undone: [{ commit: secondCommit }] });
});

/** Runs the parent `shop`, whose second commit has removed the child `old`. */
async function runAfterRemoval() {
  const agent = runFakeManager();
  const fake = agent.world.ports;
  agent.world.repositories.set("stack", fake.source);
  const files = { "apps/web/a.yaml": configMapText("a", "1") };
  fake.source.commit({ ...files, "apps/old/a.yaml": configMapText("a", "1") });
  const children = { folders: ["/apps/*"] };
  const source = { url: "https://git.example/team/stack" };
  await agent.install({ shop: { source, children } });
  fake.source.commit(files);
  await agent.clock.advance(60_000);
  const config = [`children: ${JSON.stringify(children)}`];
  return { fake, files, run: async (line: string) => runFakeCommand(fake, line, { config }) };
}

test("a parent's plan names a child that needs Git to come back, and the result shows why it did not", async () => {
  const { fake, run } = await runAfterRemoval();
  fake.source.error = new SourceError("unreachable", "no route to the repository");
  const { stdout } = await run("rollback shop --yes");
  expect(stdout.match(/warning: stack \w+ was removed.*read Git/g)).toEqual([
    expect.stringContaining("stack old"),
  ]);
  await fake.clock.advance(60_000);
  const result = await run("rollback shop --yes");
  expect(result.stdout).toMatch(/\nold: [^]*no route to the repository[^]*makes no progress/);
});

test("a rollback asks before it installs a removed child again", async () => {
  const { fake } = await runAfterRemoval();
  const children = 'children: { folders: ["/apps/*"] }';
  const { prompts } = await runAsked(fake, "rollback shop", "n", [children]);
  expect(prompts).toEqual([expect.stringContaining("installs old afresh")]);
});

test("a parent that still pins a child lists a later release, and undoes it", async () => {
  const { fake, files, run } = await runAfterRemoval();
  await run("rollback shop --yes");
  await fake.clock.advance(60_000);
  const commit = fake.source.commit({ ...files, "apps/web/a.yaml": configMapText("a", "2") });
  await fake.clock.advance(60_000);
  const { stdout } = await run("history shop");
  expect(stdout).toMatch(new RegExp(`succeeded .*${commit.slice(0, 7)}.*children only`));
  const json = JSON.parse((await run("rollback shop --yes -o json")).stdout);
  expect(json).toMatchObject({ undone: [{ commit }], children: [{ name: "web" }] });
  expect((await run("resume shop")).stdout).toContain("children keep the earlier rollbacks");
  expect(rollbackDocumentSchema.parse(json)).toEqual(json);
});

test("a parent's rollback needs --to if the newest commit is invalid in a child", async () => {
  const { fake, files, run } = await runAfterRemoval();
  fake.source.commit({ ...files, "apps/web/a.yaml": "kind: [" });
  await fake.clock.advance(60_000);
  expect((await run("rollback shop --dry-run")).stderr).toContain("was never applied");
});

test.each([
  { answer: "y", flags: "", isStored: true },
  { answer: "", flags: "", isStored: false },
  { answer: undefined, flags: "", isStored: false },
  { answer: undefined, flags: " --yes", isStored: true },
])(
  "a rollback to earlier values of a Secret needs a yes (answer: $answer, flags: $flags)",
  async ({ answer, flags, isStored }) => {
    const fake = openFakeStack();
    const agent = runFakeStack(fake);
    for (const password of ["MQ==", "Mg=="]) {
      const secret = {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: "db" },
        data: { password },
      };
      fake.source.commit({ "db.yaml": JSON.stringify(secret) });
      await fake.clock.advance(120_000);
    }
    await agent.stop();
    const prompts: string[] = [];
    async function ask(prompt: string): Promise<string | undefined> {
      prompts.push(prompt);
      return answer;
    }
    const overrides = answer === undefined ? {} : { ask };
    const { stderr } = await runFakeCommand(fake, `rollback shop${flags}`, { overrides });
    expect(stderr.includes("--yes")).toBe(answer === undefined && !isStored);
    expect(prompts.join().includes("Secret/shop/db")).toBe(answer !== undefined);
    expect(stateText(fake.cluster, "shop", "rollback") !== "").toBe(isStored);
  },
);

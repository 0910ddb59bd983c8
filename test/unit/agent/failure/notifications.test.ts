import { expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { listIncidentNotes, noteText } from "../../../../src/core/report/messages/incidents.ts";
import { runFailingParent } from "../../../support/agent/failing-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";

const FILES = { "apps/web/a.yaml": configMapText("a", "1") };
/** The fake cluster rejects a ConfigMap whose value is in `agent.rejected`, such as `bad` or `worse`. */
const FAILING_CHANGE = { "apps/web/a.yaml": configMapText("a", "bad") };

type Agent = Awaited<ReturnType<typeof runFailingParent>>;

/** The notifications with a link. `repeats` lists earlier events that reported the same thing. */
function notificationsWithUrl({ notifications }: Agent) {
  return notifications
    .filter(({ url }) => url !== undefined)
    .map(({ event, repeats }) => ({ event, repeats }));
}

test("without a rollback, one notification links to the revert pull request", async () => {
  const agent = await runFailingParent(FILES, { onFailure: { pullRequest: true, after: "30s" } });
  await agent.pushAndWait(FAILING_CHANGE);
  await agent.restart();
  await agent.clock.advance(60_000);
  expect(notificationsWithUrl(agent)).toEqual([{ event: "revert-proposed" }]);
});

test("the rollback notification waits for the pull request's link, even if the earlier stall notification gave up waiting", async () => {
  const onFailure = { pullRequest: true, rollback: true, after: "8s" };
  const agent = await runFailingParent(FILES, { onFailure });
  agent.forge.onRequest = async () => pause(agent.clock, 1_000, new AbortController().signal);
  await agent.pushAndWait(FAILING_CHANGE);
  expect(notificationsWithUrl(agent)).toEqual([
    { event: "rollback" },
    { event: "revert-proposed", repeats: ["rollback"] },
  ]);
});

// Clearing `rollback` in the state ConfigMap ends a rollback, as `lockstep resume` does.
test("`resumed` is sent if a rollback is ended by hand after an unrelated commit, but not if a fix ends it", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait(FAILING_CHANGE);
  await agent.push({ "apps/web/a.yaml": `# A comment\n${FAILING_CHANGE["apps/web/a.yaml"]}` });
  await agent.editState("web", { rollback: "" });
  await agent.pushAndWait({ "apps/web/a.yaml": configMapText("a", "worse") });
  await agent.pushAndWait({ "apps/web/a.yaml": configMapText("a", "2") });
  const events = agent.notifications.map(({ event }) => event);
  expect(events.filter((each) => ["rollback", "resumed"].includes(each))).toEqual([
    "rollback",
    "resumed",
    "rollback",
  ]);
});

// Columns: the expected advice, the files of the first commit, the `onFailure` settings.
test.each([
  ["push a fix, or run lockstep rollback web", FILES, {}],
  ["push a fix; onFailure may roll it back first", FILES, { rollback: true }],
  ["push a fix. There is no good commit to roll back to", {}, { rollback: true }],
])("the notification of a stall advises: %s", async (advice, files, onFailure) => {
  const agent = await runFailingParent(files, { onFailure });
  await agent.push(FAILING_CHANGE);
  expect(agent.notifications.find(({ event }) => event === "stalled")?.next).toBe(advice);
});

function lastAdvice({ notifications }: Agent): string | undefined {
  return notifications.findLast(({ event }) => event === "stalled")?.next;
}

test("a stall notification suggests no rollback once a hook has started", async () => {
  const agent = await runFailingParent(FILES, { gates: { progressDeadline: "20s" } });
  const hook = JSON.stringify(hookJob("migrate", helmHook("pre-upgrade")));
  await agent.pushAndWait({ "apps/web/hook.yaml": hook });
  expect(lastAdvice(agent)).toMatch(/^push a fix. A rollback may do harm, because \S+migrate has/);
});

test("a stall notification promises no second automatic rollback of the same change", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait(FAILING_CHANGE);
  await agent.editState("web", { rollback: "" });
  await agent.clock.advance(40_000);
  expect(lastAdvice(agent)).toMatch(/lockstep rollback web; .*already rolled back once/);
});

test("a stall notification that is sent after the rollback has begun advises only `lockstep status`", async () => {
  const onFailure = { pullRequest: true, rollback: true, after: "3s" };
  const agent = await runFailingParent(FILES, { onFailure });
  agent.forge.onRequest = async () => pause(agent.clock, 1_000, new AbortController().signal);
  await agent.pushAndWait(FAILING_CHANGE);
  expect(lastAdvice(agent)).toBe("lockstep status web");
});

test("the duration of a recovery includes the failed rollout", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait(FAILING_CHANGE);
  const recovery = agent.notifications.find(({ event }) => event === "recovered");
  expect(recovery?.summary).toMatch(/^recovered after 3\ds,/);
});

function secretText(name: string, password: string, version = "1"): string {
  const metadata = { name, labels: { version } };
  return JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata, stringData: { password } });
}

test("a rollback names the Secrets that it restores to earlier values", async () => {
  const agent = await runFailingParent({
    ...FILES,
    "apps/web/changed.yaml": secretText("changed", "old-password"),
    "apps/web/hashed.yaml": secretText("hashed-1", "old-token"),
    "apps/web/same.yaml": secretText("same", "same-password"),
  });
  await agent.push({
    "apps/web/changed.yaml": secretText("changed", "new-password"),
    "apps/web/hashed.yaml": secretText("hashed-2", "new-token"),
    "apps/web/same.yaml": secretText("same", "same-password", "2"),
    ...FAILING_CHANGE,
  });
  await agent.restart();
  await agent.clock.advance(60_000);
  const status = agent.statusOf("web");
  expect(status?.rollback?.secrets).toEqual(["Secret/web/changed", "Secret/web/hashed-1"]);
  const texts = [
    status && listIncidentNotes(status).map(noteText).join("\n"),
    agent.notifications.find(({ event }) => event === "rollback")?.details.join("\n"),
    agent.pulls()[0]?.body,
  ];
  for (const text of texts) expect(text).toMatch(/revoked.*web\/changed.*web\/hashed-1/);
});

test.each([
  ["before", "30s"],
  ["after", "15m"],
])(
  "one `recovered` notification follows an automatic rollback that begins %s the `blocked` notification is due",
  async (_, after) => {
    const agent = await runFailingParent(FILES, { onFailure: { rollback: true, after } });
    await agent.push(FAILING_CHANGE);
    await agent.clock.advance(1_000_000);
    await agent.restart();
    await agent.clock.advance(60_000);
    const recoveries = agent.notifications.filter(
      ({ event, stack }) => event === "recovered" && stack === "web",
    );
    expect(recoveries).toMatchObject([
      { summary: expect.stringContaining("is rolled back to commit") },
    ]);
  },
);

test("a failure after `lockstep resume` names the commit that introduced the change", async () => {
  const agent = await runFailingParent(FILES);
  const failingCommit = (await agent.pushAndWait(FAILING_CHANGE)).slice(0, 7);
  await agent.push({ "apps/web/a.yaml": `# A comment\n${FAILING_CHANGE["apps/web/a.yaml"]}` });
  await agent.editState("web", { rollback: "" });
  await agent.clock.advance(40_000);
  const stall = agent.notifications.findLast(({ event }) => event === "stalled");
  expect(stall?.summary).toContain(`stalled at commit ${failingCommit}`);
  const { blamed } = agent.stackOf("web")?.rollouts.records[0] ?? {};
  expect(blamed).toMatchObject([{ commit: expect.stringContaining(failingCommit) }]);
});

test("a parent's rollback is not notified as recovered until its children have rolled back too", async () => {
  const ownManifestPath = "clusters/prod/own.yaml";
  const files = { ...FILES, [ownManifestPath]: configMapText("own", "0") };
  const agent = await runFailingParent(files, { onFailure: { rollback: true, after: "15m" } });
  await agent.push({
    [ownManifestPath]: configMapText("own", "bad"),
    "apps/web/a.yaml": configMapText("a", "2"),
  });
  // Reject the child's earlier value, so that its rollback cannot finish.
  agent.rejected.add("1");
  function listRecovered() {
    return agent.notifications.filter(
      ({ event, stack }) => event === "recovered" && stack === "prod",
    );
  }
  await agent.clock.advance(1_000_000);
  expect(agent.statusOf("prod")?.rollback).toBeDefined();
  expect(listRecovered()).toEqual([]);
  agent.rejected.delete("1");
  await agent.clock.advance(700_000);
  expect(listRecovered()).toHaveLength(1);
});

test("the warning for a new child says that a rollback removes it unless it holds data", async () => {
  const ownManifestPath = "clusters/prod/own.yaml";
  const agent = await runFailingParent({ ...FILES, [ownManifestPath]: configMapText("own", "0") });
  const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "files" } };
  await agent.pushAndWait({
    [ownManifestPath]: configMapText("own", "bad"),
    "apps/files/claim.yaml": JSON.stringify(claim),
  });
  await agent.clock.advance(40_000);
  expect(agent.statusOf("files")?.lints[0]?.what).toContain("unless it holds data");
});

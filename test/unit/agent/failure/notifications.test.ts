import { expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { runFailingParent } from "../../../support/agent/failing-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

const FILES = { "apps/web/a.yaml": configMapText("a", "1") };
const BAD = { "apps/web/a.yaml": configMapText("a", "bad") };

type Agent = Awaited<ReturnType<typeof runFailingParent>>;

function linked({ notifications }: Agent) {
  return notifications
    .filter(({ url }) => url !== undefined)
    .map(({ event, repeats }) => ({ event, repeats }));
}

test("without a rollback, one message links to the revert pull request", async () => {
  const agent = await runFailingParent(FILES, { onFailure: { pullRequest: true, after: "30s" } });
  await agent.pushAndWait(BAD);
  await agent.restart();
  await agent.clock.advance(60_000);
  expect(linked(agent)).toEqual([{ event: "revert-proposed" }]);
});

test("a rollback waits for its link, although the stall before it has stopped waiting", async () => {
  const onFailure = { pullRequest: true, rollback: true, after: "8s" };
  const agent = await runFailingParent(FILES, { onFailure });
  agent.forge.onRequest = async () => pause(agent.clock, 1_000, new AbortController().signal);
  await agent.pushAndWait(BAD);
  expect(linked(agent)).toEqual([
    { event: "rollback" },
    { event: "revert-proposed", repeats: ["rollback"] },
  ]);
});

test("the end of a rollback is reported after an unrelated commit, but not for a fix", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait(BAD);
  await agent.push({ "apps/web/a.yaml": `# A comment\n${BAD["apps/web/a.yaml"]}` });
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

test.each([
  ["push a fix, or run lockstep rollback web", FILES, {}],
  ["push a fix; onFailure may roll it back first", FILES, { rollback: true }],
  ["push a fix", {}, { rollback: true }],
])("a stall advises: %s", async (next, files, onFailure) => {
  const agent = await runFailingParent(files, { onFailure });
  await agent.push(BAD);
  expect(agent.notifications.find(({ event }) => event === "stalled")?.next).toBe(next);
});

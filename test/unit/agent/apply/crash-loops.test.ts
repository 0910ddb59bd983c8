import { expect, test } from "vitest";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import type { ObjectStatus } from "../../../../src/core/state/status/status-document.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { type Frame, playRecording } from "../../../support/pods/playback.ts";
import { RECORDING_START_MS, showFrame } from "../../../support/pods/played-stack.ts";
import { type RecordingName, SCENARIOS } from "../../../support/pods/scenarios.ts";

const HOUR_MS = 3_600_000;

function filesOf(name: RecordingName): Readonly<Record<string, string>> {
  return { "web.yaml": JSON.stringify(SCENARIOS[name].workload) };
}

async function deploy(name: RecordingName, config: readonly string[] = []): Promise<FakeStack> {
  const stack = openFakeStack({ config });
  await stack.clock.advance(RECORDING_START_MS - stack.clock.now());
  stack.source.commit(filesOf(name));
  await pass(stack);
  return stack;
}

async function pass({ reconciler }: FakeStack): Promise<void> {
  await reconciler.source.fetch();
  await reconciler.pass();
}

/** The status is written at most once a second. */
async function storeStatus(stack: FakeStack): Promise<void> {
  await stack.clock.advance(1_000);
  await pass(stack);
}

function web({ reconciler }: FakeStack): ObjectStatus | undefined {
  return reconciler.status.objects.find(({ id }) => id.endsWith("/web"));
}

function framesOf(name: RecordingName, fromSeconds: number, toSeconds: number): readonly Frame[] {
  return playRecording(name).filter(
    ({ atMs }) => atMs >= fromSeconds * 1_000 && atMs < toSeconds * 1_000,
  );
}

/** The Deployment's status after a pass for each frame. */
async function play(
  stack: FakeStack,
  frames: readonly Frame[],
): Promise<readonly (ObjectStatus | undefined)[]> {
  const statuses = [];
  for (const frame of frames) {
    await showFrame(stack, frame);
    await pass(stack);
    statuses.push(web(stack));
  }
  return statuses;
}

test.each(["late-crash", "liveness-kill", "out-of-memory"] as const)(
  "%s is Stalled in every pass from the third crash on",
  async (name) => {
    const statuses = await play(await deploy(name), playRecording(name));
    const third = statuses.findIndex((each) => each?.crashes?.count === 3);
    expect(statuses.slice(0, third).findLast((each) => each?.crashes?.count === 2)).toMatchObject({
      phase: "ApplyingChanges",
      recovering: true,
    });
    const looks = statuses.slice(third).map((each) => [each?.phase, each?.crashes?.isLoop].join());
    expect(new Set(looks)).toEqual(new Set(["Stalled,true"]));
  },
);

test("a loop holds dependents between its crashes, and ends without an event", async () => {
  const stack = await deploy("late-crash");
  await play(stack, framesOf("late-crash", 0, 110));
  expect(web(stack)?.cause).toEqual({
    pod: "web-r1-1",
    container: "web",
    reason: "CrashLoop",
    lastExit: { code: 1, reason: "Error" },
    message:
      "container web last exited with code 1 (Error). It has crashed 3 times in a row, and counts as ready once it has stayed up for 1m",
  });
  const dependent = configMapText("next", "1", "{ lockstep.dev/after: Deployment.apps/web }");
  stack.source.commit({ ...filesOf("late-crash"), "next.yaml": dependent });
  const running = runFakeStack(stack);
  // The fourth run began after 106 seconds.
  await stack.clock.advance(RECORDING_START_MS + 165_000 - stack.clock.now());
  expect(running.statuses.at(-1)?.objects.map(({ phase }) => phase)).toEqual([
    "Stalled",
    "DelayingChanges",
  ]);
  await stack.clock.advance(2_000);
  expect(stack.reconciler.status.inSync).toBe(true);
  expect(web(stack)).not.toHaveProperty("crashes");
});

test("a new pod template is not blamed for the loop of the old one", async () => {
  const stack = await deploy("late-crash");
  await play(stack, framesOf("late-crash", 0, 110));
  const fixed = JSON.stringify(SCENARIOS["late-crash"].workload).replace("1.4.0", "1.4.1");
  stack.source.commit({ "web.yaml": fixed });
  await pass(stack);
  await pass(stack);
  expect(web(stack)?.phase).toBe("ApplyingChanges");
  expect(web(stack)).not.toHaveProperty("crashes");
});

test.each([
  ["before the first crash", 10],
  ["after the first crash", 30],
  ["in the loop", 110],
])("an agent that stopped %s counts the crashes that it missed", async (_, seconds) => {
  const first = await deploy("late-crash");
  await play(first, framesOf("late-crash", 0, seconds));
  await storeStatus(first);
  const stack = openFakeStack({ reuseFrom: first });
  const [status] = await play(stack, framesOf("late-crash", 0, 180).slice(-1));
  expect(status).toMatchObject({ phase: "Stalled", crashes: { count: 4, isLoop: true } });
});

test("a pod that backs off after two failed starts fails no commit status", async () => {
  const stack = await deploy("slow-dependency");
  const frames = playRecording("slow-dependency");
  const seen = new Set<string>();
  for (const frame of frames) {
    const [status] = await play(stack, [frame]);
    if (status?.phase === "Stalled") seen.add(assess(stack.reconciler.status).commitStatus);
  }
  expect([...seen]).toEqual(["pending"]);
});

test("crashes before the first Ready hold a stack and its gates for a minute, also for the next agent", async () => {
  const first = await deploy("slow-dependency");
  await play(first, playRecording("slow-dependency"));
  await storeStatus(first);
  const stack = openFakeStack({ reuseFrom: first });
  const dependent = configMapText("next", "1", "{ lockstep.dev/after: Deployment.apps/web }");
  stack.source.commit({ ...filesOf("slow-dependency"), "next.yaml": dependent });
  runFakeStack(stack);
  await stack.clock.advance(5_000);
  const { status } = stack.reconciler;
  expect(assess(status).reasons[0]).toBe("Recovering");
  expect(describeState(status).text).toContain("waits for Deployment/shop/web to recover");
  expect(status.objects[1]?.blockers).toMatchObject([{ reason: "Recovering" }]);
  await stack.clock.advance(55_000);
  expect(stack.reconciler.status.inSync).toBe(true);
  expect(web(stack)).toMatchObject({ phase: "Ready", disruptions: { restarts: 2 } });
  expect(web(stack)).not.toHaveProperty("crashes");
});

test.each([
  ["sidecar", { restarts: 1, evictions: 0 }, "container proxy last exited with code 1 (Error)"],
  ["eviction", { restarts: 0, evictions: 1 }, "pod web-r1-1 was evicted: Usage of EmptyDir"],
  ["graceful-eviction", { restarts: 0, evictions: 1 }, "pod web-r1-1 was evicted"],
] as const)("%s leaves a remark for an hour, and the stack in sync", async (name, counts, text) => {
  const stack = await deploy(name);
  await play(stack, playRecording(name));
  expect(stack.reconciler.status.inSync).toBe(true);
  expect(web(stack)?.disruptions).toMatchObject({
    ...counts,
    message: expect.stringContaining(text),
  });
  const before = web(stack)?.disruptions;
  await stack.clock.advance(HOUR_MS - 60_000);
  await pass(stack);
  expect([web(stack)?.disruptions, web(stack)?.outage]).toEqual([before, undefined]);
  await stack.clock.advance(60_000);
  await pass(stack);
  expect([web(stack)?.disruptions, web(stack)?.crashes]).toEqual([undefined, undefined]);
});

test("a drain leaves no trace", async () => {
  const statuses = await play(await deploy("drain"), playRecording("drain"));
  expect(statuses.filter((each) => each?.crashes ?? each?.disruptions)).toEqual([]);
  expect(statuses.at(-1)?.phase).toBe("Ready");
});

test("pods that keep being evicted for their own limits are a loop", async () => {
  const statuses = await play(
    await deploy("repeated-eviction"),
    playRecording("repeated-eviction"),
  );
  expect(statuses.at(-1)).toMatchObject({
    phase: "Stalled",
    cause: { reason: "Evicted" },
    outage: { symptom: "evicted", isFailing: true },
  });
});

test("a pod that stays unready after it was ready is Stalled after a minute, also for the next agent", async () => {
  const first = await deploy("lost-readiness");
  const statuses = await play(first, playRecording("lost-readiness"));
  expect(statuses.at(-1)?.phase).toBe("ApplyingChanges");
  await storeStatus(first);
  const stack = openFakeStack({ reuseFrom: first });
  await stack.clock.advance(60_000);
  await pass(stack);
  expect(web(stack)).toMatchObject({ phase: "Stalled", cause: { reason: "LostReadiness" } });
});

test("a pod that keeps losing its readiness is Stalled from the progress deadline on, even while it is ready", async () => {
  const stack = await deploy("flapping-readiness", ["gates: { progressDeadline: 1m }"]);
  const statuses = await play(stack, playRecording("flapping-readiness"));
  const phases = statuses.map((each) => each?.phase);
  expect(phases.filter((each) => each === "Ready").length).toBeGreaterThan(1);
  expect(new Set(phases.slice(phases.indexOf("Stalled")))).toEqual(new Set(["Stalled"]));
  expect(statuses.at(-1)?.outage?.down.to).toBeDefined();
});

test("exits with 0 are crashes, unless the workload allows them", async () => {
  const frames = playRecording("clean-exit");
  expect((await play(await deploy("clean-exit"), frames)).at(-1)?.phase).toBe("Stalled");
  const stack = await deploy("clean-exit");
  const metadata = { name: "web", annotations: { "lockstep.dev/clean-exit": "allowed" } };
  stack.source.commit({
    "web.yaml": JSON.stringify({ ...SCENARIOS["clean-exit"].workload, metadata }),
  });
  await pass(stack);
  const statuses = await play(stack, frames);
  expect(statuses.filter((each) => each?.phase === "Stalled" || each?.crashes)).toEqual([]);
  expect(statuses.at(-1)?.phase).toBe("Ready");
});

test("a pod that has lost its readiness while no agent saw it is Stalled too", async () => {
  const stack = await deploy("lost-readiness");
  await play(stack, playRecording("lost-readiness").slice(-1));
  await stack.clock.advance(60_000);
  await pass(stack);
  expect(web(stack)).toMatchObject({ phase: "Stalled", cause: { reason: "LostReadiness" } });
});

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { admin, provideCluster } from "../support/cluster/real-cluster.ts";
import { makeGiteaFixture } from "../support/forge/forge-fixture.ts";
import { openPreviewedStack } from "../support/forge/preview-stack.ts";
import { manifestText } from "../support/manifests/manifest-text.ts";
import { startControlPlane } from "../support/real/start-control-plane.ts";
import { median } from "./median.ts";
import { objectsOf, range } from "./workload.ts";

const FILES = 20;
const PUSHES = 5;
const OPEN_PULL_REQUESTS = 50;

function fileOf(index: number, mode?: string): Record<string, string> {
  return { [`shop/app-${index}.yaml`]: manifestText(...objectsOf(index, mode)) };
}

async function timeMs(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return Math.round(performance.now() - start);
}

function print(label: string, value: unknown): void {
  process.stdout.write(`${label}: ${String(value)}\n`);
}

async function measure(
  previewedStack: Awaited<ReturnType<typeof openPreviewedStack>>,
): Promise<void> {
  const first = await previewedStack.commit(
    "main",
    Object.assign({}, ...range(FILES).map((index) => fileOf(index))),
  );
  previewedStack.start();
  await previewedStack.waitUntilInSync(first);
  const { number } = await previewedStack.openPullRequest("timed", fileOf(0, "opened"));
  async function push(mode: string): Promise<number> {
    const head = await previewedStack.commit("timed", fileOf(0, mode));
    return timeMs(async () => previewedStack.previewOf({ number, head }));
  }

  const previewTimesMs: number[] = [];
  const planTimesMs: number[] = [];
  for (const index of range(PUSHES)) {
    // The agent lists pull requests at most once in ten seconds, and the previous push may have
    // queued two lists. Waiting for both keeps that rate limit out of the measurement.
    await delay(21_000);
    previewTimesMs.push(await push(`push-${index}`));
    planTimesMs.push(
      await timeMs(async () => {
        const { stdout, stderr } = await previewedStack.run("plan", "--ref", "timed");
        if (!stdout.includes(`push-${index}`)) throw new Error(stdout + stderr);
      }),
    );
  }
  print("push to comment, ms", `${median(previewTimesMs)} (${previewTimesMs.join(", ")})`);
  print("plan --ref, ms", `${median(planTimesMs)} (${planTimesMs.join(", ")})`);
  print("ratio", (median(previewTimesMs) / median(planTimesMs)).toFixed(2));

  const pullsThatChangeStack = [];
  for (const index of range(OPEN_PULL_REQUESTS)) {
    const changesStack = index % 2 === 0;
    const pull = await previewedStack.openPullRequest(
      `open-${index}`,
      changesStack ? fileOf(1, `open-${index}`) : { "notes.md": String(index) },
    );
    if (changesStack) pullsThatChangeStack.push(pull);
  }
  for (const pull of pullsThatChangeStack) await previewedStack.previewOf(pull);

  /**
   * Counts the renders of unchanged pull requests. It pushes twice, because the second push is
   * previewed only after all open pull requests have been checked. The renders of these two pushes
   * are subtracted.
   */
  async function countUnchangedRenders(label: string): Promise<number> {
    const before = previewedStack.countRenders();
    await push(`${label}-1`);
    await push(`${label}-2`);
    return previewedStack.countRenders() - before - 2;
  }
  print(
    `renders of ${OPEN_PULL_REQUESTS} unchanged pull requests`,
    await countUnchangedRenders("running"),
  );
  await previewedStack.stop();
  await rm(join(previewedStack.workspace.folder, ".lockstep"), { recursive: true });
  previewedStack.start();
  print(
    "the same after a restart with an empty work directory",
    await countUnchangedRenders("restarted"),
  );
}

const [plane, gitea] = await Promise.all([startControlPlane(), makeGiteaFixture()]);
try {
  await provideCluster(async () => plane.address);
  const previewedStack = await openPreviewedStack(gitea);
  try {
    await measure(previewedStack);
  } finally {
    await previewedStack.close();
  }
} finally {
  await admin().close();
  await Promise.all([gitea.close(), plane.stop()]);
}

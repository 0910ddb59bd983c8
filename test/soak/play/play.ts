import { rmSync } from "node:fs";
import { link, mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { seededRandom } from "../../property/simulation/random.ts";
import { startControlPlane } from "../../support/real/start-control-plane.ts";
import { startGitea } from "../../support/real/start-gitea.ts";
import { Changes } from "./changes.ts";
import { ChartRepository } from "./charts.ts";
import { AGENT, Cluster } from "./cluster.ts";
import { PARENT } from "./fleet.ts";
import { Forge } from "./forge.ts";
import { externalSecretOf, fetchIntervalSecondsAt, install, volumeOf } from "./installation.ts";
import { Recorder } from "./recorder.ts";
import { Replica } from "./replica.ts";
import { BadReleases } from "./rollbacks.ts";
import { sampleClaims, sampleOutput, sampleResources } from "./samples.ts";
import { Schedule, type ScheduleOptions, type SoakSetup } from "./schedule.ts";

/** The phases in which the stacks must get in sync, each with its time limit. */
const INSTALLATION = { name: "the installation", limitMs: 300_000 };
const FIRST_CHANGE = { name: "the first change", limitMs: 180_000 };
const RELEASE = { name: "a release", limitMs: 180_000 };
const QUIET_PERIOD = { name: "the quiet period", limitMs: 180_000 };
const TAKEOVER = { name: "a takeover", limitMs: 180_000 };
/** A shorter run, such as that of CI, has no rollbacks, because they make a round half as long again. */
const ROLLBACKS_FROM_MS = 120_000;
/** In a shorter run, a leader is still far from its final size. */
const HANDOVER_FROM_MS = 15 * 60_000;
/** Long enough for idle connections to close, and for the garbage collection after that. */
const REST_MS = 90_000;
/** Each sampling function, with its interval in milliseconds. */
const SAMPLERS = [
  [sampleClaims, 2_000],
  [sampleResources, 5_000],
  [sampleOutput, 30_000],
] as const;

interface PlayOptions extends ScheduleOptions {
  /** An empty folder for the recording. */
  readonly folder: string;
  readonly childCount: number;
  readonly program: string;
  readonly print: (line: string) => void;
}

/**
 * Performs a soak run and writes its recording. Returns the problems that are evident without
 * checking the recording, such as a crash.
 */
export async function play(options: PlayOptions): Promise<readonly string[]> {
  const startMs = Date.now();
  function print(line: string): void {
    options.print(`${String(Math.round((Date.now() - startMs) / 1000)).padStart(5)} s  ${line}`);
  }
  // The servers do not keep the event loop alive.
  const keepAlive = setInterval(() => {}, 60_000);
  const recorder = new Recorder(options.folder);
  recorder.append("journal", {
    type: "run",
    atMs: startMs,
    seed: options.seed,
    parent: PARENT.name,
    branch: "main",
    path: PARENT.path,
    agentNamespace: AGENT.namespace,
    agentUser: `system:serviceaccount:${AGENT.namespace}:${AGENT.account}`,
    fetchIntervalMs: fetchIntervalSecondsAt(options.pace) * 1000,
    hasRollbacks: options.durationMs >= ROLLBACKS_FROM_MS,
  });
  const auditPolicy = join(import.meta.dirname, "audit-policy.yaml");
  const [plane, gitea] = await Promise.all([
    startControlPlane({ hasControllers: true, auditPolicy }),
    startGitea(),
  ]);
  const deps = { recorder, cluster: new Cluster(plane), forge: new Forge(gitea, recorder) };
  try {
    await link(plane.address.auditLog, recorder.pathOf("audit"));
    print("The control plane and Gitea are running.");
    return await playOn(await setUp(options, deps), { ...options, print });
  } finally {
    deps.forge.close();
    await Promise.all([deps.cluster.close(), gitea.stop()]);
    clearInterval(keepAlive);
  }
}

async function setUp(
  { seed, program, childCount, pace }: PlayOptions,
  servers: Pick<SoakSetup, "cluster" | "forge" | "recorder">,
): Promise<SoakSetup> {
  const { cluster, forge, recorder } = servers;
  const folder = await mkdtemp(join(tmpdir(), "lockstep-replicas-"));
  const started: Replica[] = [];
  process.once("exit", () => {
    for (const replica of started) replica.disk.unmount();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  const deps = { ...servers, charts: new ChartRepository(join(folder, "charts")) };
  await Promise.all([forge.open(), deps.charts.open()]);
  const changes = new Changes(seededRandom(seed), childCount, deps);
  await changes.pushAll();
  const installation = await install({ folder, program, pace }, deps);
  for (const app of changes.apps) {
    await cluster.apply(externalSecretOf(app, recorder));
    if (app.hasClaim) await cluster.apply(volumeOf(app));
  }
  await changes.removeSpares();
  const replicas = [
    new Replica("a", installation, cluster, recorder),
    new Replica("b", installation, cluster, recorder),
  ] as const;
  started.push(...replicas);
  return { ...deps, installation, changes, replicas };
}

async function playOn(setup: SoakSetup, options: PlayOptions): Promise<readonly string[]> {
  const { replicas, recorder, forge } = setup;
  const { print, durationMs } = options;
  if (!replicas[0].disk.isMounted) print("A tmpfs cannot be mounted: a file size limit stands in.");
  const schedule = new Schedule(setup, options);
  for (const replica of replicas) await replica.start();
  const timers = replicas.flatMap((replica) =>
    SAMPLERS.map(([sample, ms]) => setInterval(() => void sample(replica, recorder), ms)),
  );
  const problems: string[] = [];
  try {
    print("Two replicas are running.");
    problems.push(...(await converge(setup, INSTALLATION)));
    if (problems.length === 0) {
      // The first change rolls out without faults. Under faults, a later commit may supersede a
      // change before it rolls out, which could leave a check with no cases to examine.
      await setup.changes.pushOpening();
      problems.push(...(await converge(setup, FIRST_CHANGE)));
    }
    if (problems.length === 0) {
      print("All stacks are in sync.");
      do problems.push(...(await playRound(setup, schedule, options)));
      while (problems.length === 0 && schedule.remainingMs > 0);
      print(`${forge.commits.length} commits. ${describe("changes", schedule.changeCounts)}`);
      print(describe("faults", schedule.faultCounts));
    }
    if (problems.length === 0 && durationMs >= HANDOVER_FROM_MS) {
      print("The replicas rest, before and after a handover.");
      problems.push(...(await playHandover(setup, schedule)));
    }
    for (const replica of replicas) await sampleOutput(replica, recorder);
    recorder.append("journal", { type: "end", atMs: Date.now() });
    print("The run has ended.");
  } finally {
    for (const timer of timers) clearInterval(timer);
    for (const replica of replicas) await replica.kill();
  }
  await forge.record();
  return [...problems, ...replicas.flatMap((each) => each.crashes)];
}

/** Begins and ends with all stacks in sync, unless it returns problems. */
async function playRound(
  setup: SoakSetup,
  schedule: Schedule,
  { durationMs, print }: PlayOptions,
): Promise<readonly string[]> {
  const releases = durationMs >= ROLLBACKS_FROM_MS ? await BadReleases.push(setup) : undefined;
  const releaseProblems = releases === undefined ? [] : await converge(setup, RELEASE);
  if (releaseProblems.length > 0) return releaseProblems;
  await schedule.playRound(releases);
  await releases?.fixAfterRollbacks();
  const roundEndMs = Date.now();
  const problems = await converge(setup, QUIET_PERIOD);
  if (problems.length === 0) {
    print(`In sync ${Math.round((Date.now() - roundEndMs) / 1000)} s after a round.`);
  }
  return problems;
}

/** Lets a fresh standby and then a former leader rest, so that both show the same stacks. */
async function playHandover(setup: SoakSetup, schedule: Schedule): Promise<readonly string[]> {
  const startMs = Date.now();
  const problems: string[] = [];
  async function rest(): Promise<number> {
    problems.push(...(await converge(setup, TAKEOVER)));
    await delay(REST_MS);
    return Date.now();
  }
  await schedule.replaceStandby();
  const freshRestEndMs = await rest();
  await schedule.deposeLeader();
  const formerRestEndMs = await rest();
  const { requestBytes } = setup.installation;
  const entry = { startMs, freshRestEndMs, formerRestEndMs, requestBytes };
  setup.recorder.append("journal", { type: "handover", ...entry });
  return problems;
}

/**
 * Waits until both replicas report all stacks as in sync twice in a row. After the time limit, it
 * returns problems that name the stacks still out of sync.
 */
async function converge(
  { replicas, recorder, forge }: SoakSetup,
  { name, limitMs }: typeof QUIET_PERIOD,
): Promise<string[]> {
  async function findProblems(replica: Replica): Promise<string[]> {
    const stacks = await sampleClaims(replica, recorder);
    const names = new Set(stacks.filter((each) => !each.inSync).map((each) => each.name));
    const parent = stacks.find((each) => each.name === PARENT.name);
    if (parent?.revision !== forge.commits.at(-1)) names.add(PARENT.name);
    const when = `after ${limitMs / 1000} s of ${name}`;
    const problem = `Not in sync on replica ${replica.name}, ${when}: ${[...names].join(", ")}`;
    return names.size === 0 ? [] : [problem];
  }
  const deadlineMs = Date.now() + limitMs;
  for (let cleanCount = 0; cleanCount < 2;) {
    await delay(1_000);
    const problems = (await Promise.all(replicas.map(findProblems))).flat();
    if (problems.length > 0 && Date.now() > deadlineMs) return problems;
    cleanCount = problems.length === 0 ? cleanCount + 1 : 0;
  }
  return [];
}

function describe(noun: string, counts: ReadonlyMap<string, number>): string {
  const total = [...counts.values()].reduce((sum, each) => sum + each, 0);
  const kinds = [...counts].map(([kind, count]) => `${kind} ${count}`).toSorted();
  return `${total} ${noun}: ${kinds.join(", ")}.`;
}

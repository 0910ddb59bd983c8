import { release, runWaveAgent, WAVE_APPS, type WaveAgent } from "../../support/agent/wave.ts";
import { keyFrom } from "../../support/plan/snapshot-builder.ts";
import { type Random, seededRandom } from "./random.ts";

const AFTER_SECONDS = 20;
const DAY_MS = 86_400_000;
/** How long the last commit may take: a retry of a failed push, and a report at a doubled interval. */
const SETTLING_SECONDS = 150;

/** The `progressDeadline` of `runWaveAgent`, and the time to notice it. A shorter break is only a pause. */
const STALL_SECONDS = 22;

type Readiness = Readonly<Record<"seconds" | "longest" | "unready", number>>;
type Versions = Readonly<Record<string, string>>;

/** Judges by the clusters' objects, not by what an agent reports. */
class WaveScenario {
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  readonly #random: Random;
  readonly #agents: readonly [WaveAgent, WaveAgent];
  readonly #commits: { id: string; versions: Versions; atSecond: number; isReverted?: true }[];
  /** For each cluster, by application and version: the seconds for which it has been ready since its rollout or last stall, and the most so far. */
  readonly #readiness = [0, 1].map(() => new Map<string, Readiness>());
  #second = 0;
  #checkedCount = 0;

  constructor(random: Random, agents: readonly [WaveAgent, WaveAgent]) {
    this.#random = random;
    this.#agents = agents;
    const versions = Object.fromEntries(WAVE_APPS.map((app) => [app, "1.0.0"]));
    this.#commits = [{ id: agents[0].firstCommit, versions, atSecond: -10 }];
  }

  async run(): Promise<void> {
    for (let step = 0; step < 10; step += 1) {
      await this.#act(step);
      await this.#wait(this.#random.pick([2, 8, 15, 30]));
    }
    this.#commit(Object.fromEntries(WAVE_APPS.map((app) => [app, "2.0.0"])));
    const last = this.#commits.at(-1)?.id ?? "";
    const { promoted } = this.#agents[0];
    for (let count = 0; count < SETTLING_SECONDS && !promoted.includes(last); count += 1) {
      await this.#wait(1);
    }
    if (promoted.includes(last)) return;
    this.violations.push(`the last commit waits: ${JSON.stringify(this.#agents[0].promotion())}`);
  }

  async #act(step: number): Promise<void> {
    const random = this.#random;
    const [app, agent] = [random.pick(WAVE_APPS), random.pick(this.#agents)];
    const action = random.pick([
      "release",
      "release",
      "break",
      "readme",
      "busy",
      "revert",
      "crash",
      "stop",
      "git",
    ]);
    const seconds = random.pick([3, 25]);
    this.trace.push(
      `${this.#second}s: ${action} ${app} in ${this.#agents.indexOf(agent)}, ${seconds}s`,
    );
    if (action === "release") this.#commit({ [app]: `1.${step + 1}.0` });
    if (action === "break") this.#commit({ [app]: `1.${step + 1}.9` });
    if (action === "readme") this.#commit({});
    if (action === "busy") await this.#commitOften(app, step);
    if (action === "revert") this.#revert();
    if (action === "crash") {
      agent.crashing.add(app);
      await this.#wait(seconds);
      agent.crashing.clear();
    }
    if (action === "stop") {
      agent.manager.setStacks([]);
      await this.#wait(seconds);
      agent.declare({ prod: agent.prod });
    }
    if (action === "git") {
      for (const each of this.#agents) each.setGitDown(true);
      await this.#wait(seconds);
      for (const each of this.#agents) each.setGitDown(false);
    }
  }

  /** The clusters take turns to fetch, so they see no tip in common. */
  async #commitOften(app: string, step: number): Promise<void> {
    for (let count = 0; count < 12; count += 1) {
      const isRelease = this.#random.int(4) === 0;
      this.#commit(isRelease ? { [app]: `1.${step + 1}${count + 10}.0` } : {}, count % 2);
      await this.#wait(3);
    }
    for (const agent of this.#agents) agent.fetch();
  }

  #revert(): void {
    const [before, last] = [this.#commits.at(-2), this.#commits.at(-1)];
    if (before === undefined || last === undefined) return;
    if (WAVE_APPS.some((app) => before.versions[app] !== last.versions[app])) {
      last.isReverted = true;
    }
    this.#commit(before.versions);
  }

  #commit(changes: Versions, fetching?: number): void {
    const versions = { ...this.#commits.at(-1)?.versions, ...changes };
    const files = Object.assign(
      { "README.md": String(this.#commits.length) },
      ...Object.entries(versions).map(([app, version]) => release(app, version)),
    );
    const [id = ""] = this.#agents.map((agent, index) =>
      agent.commit(files, index === (fetching ?? index)),
    );
    this.#commits.push({ id, versions, atSecond: this.#second });
  }

  async #wait(seconds: number): Promise<void> {
    for (let count = 0; count < seconds; count += 1) {
      this.#second += 1;
      for (const [index, agent] of this.#agents.entries()) {
        await agent.step();
        this.#observe(agent, index);
      }
      this.#check();
    }
  }

  #observe({ cluster }: WaveAgent, index: number): void {
    const readiness = this.#readiness[index] ?? new Map();
    const ready = WAVE_APPS.flatMap((app) => {
      const text = JSON.stringify(
        cluster.objects.get(keyFrom(`StatefulSet.apps/${app}/${app}`)) ?? {},
      );
      const version = /"currentRevision":"\w+-([^"]+)"/.exec(text)?.[1];
      return text.includes('"readyReplicas":1') ? `${app} ${version}` : [];
    });
    for (const key of new Set([...readiness.keys(), ...ready])) {
      const { seconds = 0, longest = 0, unready = 0 } = readiness.get(key) ?? {};
      const kept = unready >= STALL_SECONDS ? 0 : seconds;
      const next = ready.includes(key)
        ? { seconds: kept + 1, unready: 0 }
        : { seconds: kept, unready: unready + 1 };
      readiness.set(key, { ...next, longest: Math.max(longest, next.seconds) });
    }
  }

  #check(): void {
    const { promoted } = this.#agents[0];
    const indexOf = (id?: string): number => this.#commits.findIndex((each) => each.id === id);
    for (; this.#checkedCount < promoted.length; this.#checkedCount += 1) {
      const index = indexOf(promoted[this.#checkedCount]);
      const { atSecond = 0, isReverted, versions = {} } = this.#commits[index] ?? {};
      this.trace.push(`${this.#second}s: promoted commit ${index}`);
      const faults = [
        index < indexOf(promoted[this.#checkedCount - 1]) && "after a later commit",
        this.#second - atSecond < AFTER_SECONDS && "too early",
        isReverted && "after its revert",
        ...this.#readiness.flatMap((readiness, cluster) =>
          Object.entries(versions).map(
            ([app, version]) =>
              (readiness.get(`${app} ${version}`)?.longest ?? 0) < AFTER_SECONDS &&
              `before ${app} ${version} was healthy for long enough in cluster ${cluster}`,
          ),
        ),
      ];
      for (const fault of faults) {
        if (fault) this.violations.push(`commit ${index} is promoted ${fault}`);
      }
    }
  }
}

export async function playWave(seed: number): Promise<Pick<WaveScenario, "violations" | "trace">> {
  const random = seededRandom(seed);
  function offset(): number {
    return random.pick([0, 90_000, DAY_MS]) + random.int(1_000);
  }
  const reports = { status: true, every: random.pick(["2s", "10s"]) };
  const other = await runWaveAgent({ reports }, { clockOffsetMs: offset() });
  const promote = {
    branch: "production",
    after: `${AFTER_SECONDS}s`,
    clusters: [{ name: "demo", keysFile: "demo.pub" }],
  };
  const options = { clockOffsetMs: offset(), reportsOf: other.reportBranch };
  const promoting = await runWaveAgent({ promote }, options);
  const scenario = new WaveScenario(random, [promoting, other]);
  await scenario.run();
  await Promise.all([promoting.stop(), other.stop()]);
  return scenario;
}

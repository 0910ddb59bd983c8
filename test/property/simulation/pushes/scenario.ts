import { AgentWorld } from "../defaults/agent-world.ts";
import { seededRandom } from "../random.ts";
import { type Answers, readAnswers } from "./answers.ts";
import { type Commit, Series } from "./series.ts";

/** Long enough for a crash loop to fail a release. */
const SETTLE_MS = 100_000;

/** The states of a commit whose image has gone again. */
const OVERTAKEN = new Set(["partly-replaced", "replaced", "reverted"]);

interface Plays {
  readonly series: Series;
  readonly single: Answers;
  readonly together: Answers;
}

/** Plays one series of commits twice: pushed one by one, and together. */
export async function playPushes(seed: number) {
  const series = new Series(seededRandom(seed));
  const trace = series.commits.map(({ title }, index) => `${index}: ${title}`);
  const violations: string[] = [];
  async function play(pushes: readonly (readonly Commit[])[]): Promise<Answers> {
    const world = new AgentWorld(seed, series.settings);
    for (const image of series.brokenImages) world.brokenImages.add(image);
    world.push(series.first);
    world.replaceAgent();
    await world.wait(SETTLE_MS);
    const commits: string[] = [];
    for (const push of pushes) {
      commits.push(...push.map(({ files }) => world.push(files) ?? ""));
      await world.wait(SETTLE_MS);
    }
    const answers = await readAnswers(world.pages, commits);
    world.close();
    violations.push(...world.violations);
    trace.push(`in ${pushes.length} pushes: ${JSON.stringify(answers)}`);
    return answers;
  }
  const single = await play(series.commits.map((each) => [each]));
  const plays = { series, single, together: await play([series.commits]) };
  violations.push(...compareBlame(plays), ...compareStates(plays));
  return { violations, trace };
}

function compareBlame({ series, single, together }: Plays): readonly string[] {
  const last = series.commits.at(-1);
  const crashing = last ? series.listCrashing(last) : [];
  return Object.entries(together.blame).flatMap(([stack, candidates]) => {
    const apps = crashing.filter((app) => series.stacks[app] === stack);
    const blamed = single.blame[stack] ?? [];
    // A parent's rollout also fails for its children, but only for those that it changes.
    if (apps.length === 0 && stack === "prod" && crashing.length > 0) return [];
    const own = blamed.filter((index) => changes(series.commits[index], apps));
    const missed = own.filter((index) => !candidates.includes(index));
    const innocent = [...blamed, ...candidates].filter(
      (index) => !changes(series.commits[index], stack === "prod" ? crashing : apps),
    );
    const isSilent = apps.length > 0 && (own.length === 0 || candidates.length === 0);
    return missed.length + innocent.length > 0 || isSilent
      ? `Blame: ${stack} names [${blamed.join()}] one by one, and [${candidates.join()}] together`
      : [];
  });
}

function changes(commit: Commit | undefined, apps: readonly string[]): boolean {
  return commit?.apps.some((app) => apps.includes(app)) === true;
}

function compareStates({ series, single, together }: Plays): readonly string[] {
  return series.commits.flatMap((commit, index) => {
    const [a = {}, b = {}] = [single.states[index], together.states[index]];
    const crashing = series.listCrashing(commit).filter((app) => commit.apps.includes(app));
    const hasNeverRun = crashing.some((app) => !series.isFinal(app, commit));
    return Object.keys({ ...a, ...b }).flatMap((stack) => {
      const [one = "absent", all = "absent"] = [a[stack], b[stack]];
      const isCandidate = all === "failed" && together.blame[stack]?.includes(index) === true;
      if (commit.title.startsWith("crash") && [one, all].includes("live")) {
        return `State: commit ${index} in ${stack} is live, although its image crashes`;
      }
      if (one === all || (isCandidate && stack in a)) return [];
      if (one === "failed" && hasNeverRun && OVERTAKEN.has(all)) return [];
      return `State: commit ${index} in ${stack} is ${one} one by one, and ${all} together`;
    });
  });
}

import { dequal } from "dequal";
import { expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { type Random, seededRandom } from "../../../property/simulation/random.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { suiteSize } from "../../../support/runner/soak.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

/** `a` and `b` are folders, `db` and `team` are Stack documents, and `web` is a child of `team`. */
const STACKS = ["prod", "a", "b", "db", "team", "web"] as const;
type StackName = (typeof STACKS)[number];

const STEP_COUNT = 14;
const DELAY_MS_MAX = 200;

/** The content of one commit. */
interface CommitModel {
  readonly objects: ReadonlyMap<string, { readonly stack: StackName; readonly value: string }>;
  /** The end of the folder names of `db` and `web`, so changing it moves their files. */
  readonly folderSuffix: number;
  readonly broken?:
    | { readonly stack: StackName; readonly part: "file" | "declaration" }
    | undefined;
}

function folderOf(stack: StackName, { folderSuffix }: CommitModel): string {
  if (stack === "prod") return "clusters/prod";
  if (stack === "a" || stack === "b") return `apps/${stack}`;
  return stack === "team" ? stack : `${stack}-${folderSuffix}`;
}

/** A child is declared while it has objects. `team` is also declared while its child `web` is. */
function filesOf(git: CommitModel): Record<string, string> {
  const files: Record<string, string> = {};
  const stacks = new Set([...git.objects.values()].map(({ stack }) => stack));
  if (stacks.has("web")) stacks.add("team");
  for (const [name, { stack, value }] of git.objects) {
    const metadata = { name, namespace: "shop" };
    const object = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { x: value } };
    files[`${folderOf(stack, git)}/${name}.yaml`] = JSON.stringify(object);
  }
  for (const stack of stacks) {
    const path = folderOf(stack, git);
    const part = git.broken?.stack === stack ? git.broken.part : undefined;
    if (part === "file") files[`${path}/x.yaml`] = "apiVersion: v1\nkind: Secret\ndata: [";
    if (!["db", "team", "web"].includes(stack)) continue;
    files[`${stack === "web" ? "team" : "clusters/prod"}/${stack}.yaml`] = stackDocument(stack, {
      [part === "declaration" ? "sorce" : "source"]: { path },
      ...(stack === "team" && { children: { from: ["lockstep"] } }),
    });
  }
  return files;
}

function randomChange(git: CommitModel, random: Random, step: number): CommitModel {
  const objects = new Map(git.objects);
  // Each child keeps its first object, so that it is removed as a whole or not at all.
  const names = [...objects.keys()].filter((each) => !each.endsWith("-first"));
  const name = names[random.int(names.length)] ?? `new-${step}`;
  const stack = random.pick(STACKS);
  const value = String(step);
  if (![...objects.values()].some((each) => each.stack === stack)) {
    objects.set(`${stack}-first`, { stack, value });
  }
  // In order: add an object, move and change one, move one, change one, delete one, remove a child,
  // rename folders, break a stack, repair it.
  return random.pick<() => CommitModel>([
    () => ({ ...git, objects: objects.set(`new-${step}`, { stack, value }) }),
    () => ({ ...git, objects: objects.set(name, { stack, value }) }),
    () => ({ ...git, objects: objects.set(name, { value, ...objects.get(name), stack }) }),
    () => ({ ...git, objects: objects.set(name, { stack, ...objects.get(name), value }) }),
    () => ({ ...git, objects: new Map([...objects].filter(([each]) => each !== name)) }),
    () => ({ ...git, objects: withoutChild(git.objects, random.pick(["a", "b", "db", "web"])) }),
    () => ({ ...git, folderSuffix: step }),
    () => ({ ...git, broken: { stack, part: random.pick(["file", "declaration"]) } }),
    () => ({ ...git, broken: undefined }),
  ])();
}

function withoutChild(objects: CommitModel["objects"], child: StackName): CommitModel["objects"] {
  return new Map([...objects].filter(([, { stack }]) => stack !== child));
}

function liveValues({ cluster }: Agent): Record<string, string | undefined> {
  const objects = [...cluster.objects].filter(([key]) => key.includes("ConfigMap/shop/"));
  return Object.fromEntries(
    objects.map(([key, object]) => [key.replace(/.*\//, ""), textAt(object, "data", "x")]),
  );
}

function valuesOf({ objects }: CommitModel): Record<string, string> {
  return Object.fromEntries([...objects].map(([name, { value }]) => [name, value]));
}

/**
 * Returns a check that each object's live value only moves forward through the commits. A deleted
 * object has no value. Two stacks may both create an object that moves right after it was added, in either
 * order, because an apply cannot require that its object is absent.
 */
function createHistoryCheck(
  agent: Agent,
  history: readonly CommitModel[],
  errors: string[],
): () => void {
  const commitIndexByObject = new Map<string, number>();
  const createdAtMs = new Map<string, number>();
  return () => {
    const live = liveValues(agent);
    for (const name of new Set([...commitIndexByObject.keys(), ...Object.keys(live)])) {
      const ageMs = agent.clock.now() - createdAtMs.getOrInsert(name, agent.clock.now());
      const maybeCreatedTwice = live[name] !== undefined && ageMs < DELAY_MS_MAX;
      const from = maybeCreatedTwice ? 0 : (commitIndexByObject.get(name) ?? 0);
      const commitIndex = history.findIndex(
        ({ objects }, index) => index >= from && objects.get(name)?.value === live[name],
      );
      if (commitIndex === -1) {
        errors.push(`${name} is ${live[name]}, which no commit from ${from} says`);
      } else commitIndexByObject.set(name, commitIndex);
    }
  };
}

/**
 * In 110, a grandchild gets a new folder, which the next commit changes at once. In 148, an object returns to its
 * stack in an invalid commit.
 */
const SEEDS = suiteSize({
  sample: [0, 1, 110, 148],
  soak: Array.from({ length: 150 }, (_, index) => index),
});

test.each(SEEDS)("random commits, restarts and failovers lose no object: seed %i", async (seed) => {
  const random = seededRandom(seed);
  let git: CommitModel = {
    folderSuffix: 0,
    objects: new Map([
      ["prod-first", { stack: "prod", value: "0" }],
      ["a-first", { stack: "a", value: "0" }],
      ["db-first", { stack: "db", value: "0" }],
      ["one", { stack: "db", value: "0" }],
      ["two", { stack: "prod", value: "0" }],
    ]),
  };
  const agent = await runParent(filesOf(git));
  const { clock, cluster } = agent;
  const source = agent.repository("prod");
  const history = [git];
  const errors: string[] = [];
  const checkHistory = createHistoryCheck(agent, history, errors);
  async function checkAndMaybeDelay(): Promise<void> {
    checkHistory();
    if (random.chance(0.1)) await pause(clock, random.int(DELAY_MS_MAX));
  }
  function commit(next: CommitModel): void {
    const deletions = Object.keys(filesOf(git)).map((path) => [path, null] as const);
    git = next;
    history.push(git);
    agent.commit({ ...Object.fromEntries(deletions), ...filesOf(git) });
  }
  cluster.onRequest = checkAndMaybeDelay;
  source.onRequest = checkAndMaybeDelay;

  const { leases } = agent.world;
  for (let step = 1; step <= STEP_COUNT; step += 1) {
    // Committing an earlier tree gives its earlier commit id, which simulates a force-push.
    const earlier = random.chance(0.1) ? history.at(-2) : undefined;
    const isForcePush = earlier !== undefined && earlier.objects.size === git.objects.size;
    commit(isForcePush ? earlier : randomChange(randomChange(git, random, step), random, step));
    // Expiring the Leases simulates a failover, and changing a setting restarts the stacks.
    if (random.chance(0.15)) leases.expire(leases.holderOf("lockstep-prod") ?? "");
    if (random.chance(0.15)) {
      agent.declare({ prod: { ...agent.prod, gates: { progressDeadline: `${step + 10}m` } } });
    }
    for (let ticks = random.pick([1, 4, 20]); ticks > 0; ticks -= 1) {
      await clock.advance(random.int(300));
      const status = agent.statusOf("prod");
      const reportsInSync = status?.inSync === true && status.tip === source.tip;
      if (reportsInSync && !dequal(liveValues(agent), valuesOf(git))) {
        errors.push(`in sync too early in step ${step}`);
      }
    }
  }
  commit({ ...git, broken: undefined });
  cluster.onRequest = checkHistory;
  source.onRequest = checkHistory;
  await clock.advance(45_000);
  expect([...new Set(errors)]).toEqual([]);
  expect(liveValues(agent)).toEqual(valuesOf(git));
  expect(agent.statusOf("prod")).toMatchObject({ inSync: true, revision: source.tip });
});

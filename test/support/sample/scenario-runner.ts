import { setTimeout as delay } from "node:timers/promises";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { type KillableAgent, startAgent } from "../cli/killable-agent.ts";
import { auditMark } from "../cluster/audit-log.ts";
import type { Target } from "../cluster/kube-client.ts";
import { admin, realCluster } from "../cluster/real-cluster.ts";
import { manifestFiles } from "../manifests/kube-manifests.ts";
import { withTag } from "../manifests/workload-manifests.ts";
import { elasticTarget } from "../rollout/elastic-objects.ts";
import { openTestStack, type TestStack, type WhenDone } from "../stack/test-stack.ts";
import { runFakeOperator } from "./fake-operator.ts";
import { findMismatches } from "./observer/convergence.ts";
import { type WatchedNamespace, watchNamespace } from "./observer/namespace-watch.ts";
import { EDITED_LIMIT } from "./observer/observation.ts";
import { readRequests } from "./observer/read-requests.ts";
import { type CheckResult, checkWrites } from "./observer/write-check.ts";
import type { Act, DesiredState, Edit, Part, Scenario } from "./scenario-generator.ts";
import { traceHistory } from "./trace.ts";
import { versionText, writeManifest } from "./write-manifest.ts";

/**
 * The longest pause in a stack that is still converging. It must cover the expiry of a killed
 * agent's Lease.
 */
const QUIET_MS = 45_000;

/** How long a step waits for convergence before it runs anyway. */
const REST_MS = 15_000;

/** How long a kill waits for the agent's writes. */
const WRITTEN_MS = 4000;

/** The state of a running scenario. */
interface Run {
  readonly story: Scenario;
  readonly stack: TestStack;
  readonly followed: WatchedNamespace;
  readonly foreign: Set<number>;
  readonly commits: Map<string, ReadonlyMap<string, readonly string[]>>;
  readonly trace: string[];
  edits: readonly DesiredState[];
  tip: string;
  agent: KillableAgent | undefined;
}

/** The result of a scenario, with a trace for debugging. */
export interface ScenarioResult extends CheckResult {
  readonly trace: readonly string[];
}

/** Runs a scenario with its own namespace and agent, and checks the agent's writes. */
export async function runScenario(scenario: Scenario, whenDone: WhenDone): Promise<ScenarioResult> {
  const from = await auditMark();
  const stack = await openTestStack({ whenDone });
  const { namespace, user } = stack;
  const followed = await watchNamespace(realCluster(), namespace);
  const ended = new AbortController();
  const stage = { namespace, history: followed.history, parts: scenario.parts };
  const operator = runFakeOperator(admin(), stage, ended.signal);
  whenDone(async () => {
    ended.abort();
    await Promise.all([operator, followed.stop()]);
  });
  const run: Run = {
    story: scenario,
    stack,
    followed,
    foreign: new Set(),
    commits: new Map(),
    trace: [],
    edits: [],
    tip: "",
    agent: undefined,
  };
  for (const act of scenario.acts) {
    if (act.isAfterRest) await untilConverged(run, REST_MS);
    await delay(act.afterMs);
    await perform(run, act, whenDone);
    if (act === scenario.acts[0]) await start(run, whenDone);
  }
  const mismatches = await untilNothingMoves(run);
  const requests = await readRequests(
    { path: realCluster().auditLog, from },
    { user: user.name, namespace },
  );
  const { history, faults } = followed;
  const judged = checkWrites({ history, requests, foreign: run.foreign, commits: run.commits });
  return {
    faults: [...faults, ...judged.faults, ...mismatches],
    judged: judged.judged,
    trace: [...run.trace, ...traceHistory(history), run.agent?.said() ?? ""],
  };
}

/** Starts the agent, in its own process if the scenario kills it. */
async function start(run: Run, whenDone: WhenDone): Promise<void> {
  const isToBeKilled = run.story.acts.some(({ what }) => what === "kill");
  if (isToBeKilled) run.agent = await startAgent(run.stack, { whenDone });
  else run.stack.start();
}

async function perform(run: Run, act: Act, whenDone: WhenDone): Promise<void> {
  switch (act.what) {
    case "commit":
      return commit(run, act.edits);
    case "edit":
      return edit(run, act);
    case "kill": {
      const { history } = run.followed;
      await history.until(() => carriers(run).length >= act.written, WRITTEN_MS);
      await run.agent?.kill();
      run.trace.push(`killed when ${carriers(run).join(" ")} carried the last commit`);
      run.agent = await startAgent(run.stack, { whenDone });
    }
  }
}

/** The objects that have the latest commit. */
function carriers({ followed: { history }, tip }: Run): readonly string[] {
  return history.names().filter((name) => history.latest(name)?.commit === tip);
}

async function commit(run: Run, wishes: readonly DesiredState[]): Promise<void> {
  const { parts } = run.story;
  const manifests = wishes.map((wish, index) => writeManifest(parts, index, wish));
  run.edits = wishes;
  run.tip = await run.stack.commit(manifestFiles(...manifests));
  const targets = wishes.map(
    (wish, index) =>
      [nameAt(parts, index), wish.targets.map((target) => nameAt(parts, target))] as const,
  );
  run.commits.set(run.tip, new Map(targets));
  const wanted = wishes.map(
    ({ version, replicas }, index) =>
      `${nameAt(parts, index)} ${parts[index]?.kind} 9.${version} x${replicas} after [${targets[index]?.[1].join(" ")}]`,
  );
  run.trace.push(`commit ${run.tip.slice(0, 6)}: ${wanted.join("; ")}`);
}

function nameAt(parts: readonly Part[], index: number): string {
  return parts[index]?.name ?? "";
}

async function edit(run: Run, act: Act & { what: "edit" }): Promise<void> {
  const { parts } = run.story;
  const edited = act.edit.field === "all versions" ? parts : parts.slice(act.part, act.part + 1);
  await Promise.all(edited.map(async (part) => editPart(run, part, act.edit)));
}

async function editPart(run: Run, part: Part, change: Edit): Promise<void> {
  if (run.followed.history.latest(part.name) === undefined) return;
  const isWorkload = part.kind === "Deployment" || part.kind === "StatefulSet";
  const patch = patchOf(part, change, isWorkload);
  const after = await admin().patch(
    targetOf(part, run.stack.namespace),
    isWorkload ? { strategic: patch } : { merge: patch },
    { as: "kubectl-edit" },
  );
  run.foreign.add(Number(resourceVersionOf(after)));
  run.trace.push(`edit ${part.name} at ${resourceVersionOf(after)}: ${JSON.stringify(patch)}`);
}

function targetOf({ kind, name }: Part, namespace: string): Target {
  if (kind === "Deployment" || kind === "StatefulSet") {
    return { apiVersion: "apps/v1", kind, namespace, name };
  }
  return elasticTarget(kind, namespace, name);
}

function patchOf({ name }: Part, change: Edit, isWorkload: boolean): JsonObject {
  switch (change.field) {
    case "label":
      return { metadata: { labels: { edited: "yes" } } };
    case "history":
      return { spec: { revisionHistoryLimit: EDITED_LIMIT } };
    case "replicas":
      return { spec: { [isWorkload ? "replicas" : "count"]: change.value } };
    case "version":
    case "all versions": {
      const version = versionText(change.value);
      return isWorkload ? withTag(name, version) : { spec: { version } };
    }
  }
}

/**
 * Waits for convergence for as long as the stack makes progress, so that a slow machine does not
 * fail the test.
 */
async function untilNothingMoves(run: Run): Promise<readonly string[]> {
  const { history } = run.followed;
  const count = history.count;
  const mismatches = await untilConverged(run, QUIET_MS);
  return mismatches.length > 0 && history.count > count ? untilNothingMoves(run) : mismatches;
}

/** Waits for convergence, and returns the remaining differences. */
async function untilConverged(
  { story: scenario, followed, edits: wishes }: Run,
  timeoutMs: number,
): Promise<readonly string[]> {
  const { history } = followed;
  const wanted = wishes.map(({ version, replicas }, index) => ({
    name: nameAt(scenario.parts, index),
    version,
    size: replicas,
  }));
  await history.until(() => findMismatches(history, wanted).length === 0, timeoutMs);
  return findMismatches(history, wanted);
}

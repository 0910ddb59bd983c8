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

/** So long nothing moves at most in a stack that is on its way. A dead agent's Lease is the longest of its pauses. */
const QUIET_MS = 45_000;

/** A story that has no rest goes on without it. */
const REST_MS = 15_000;

/** What is killed was written just before, or nothing is to be written. */
const WRITTEN_MS = 4000;

/** A story while it is played. */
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

/** What a story came to; the trace says what happened. */
export interface ScenarioResult extends CheckResult {
  readonly trace: readonly string[];
}

/** Plays a story in a namespace of its own with an agent of its own, and judges what the agent wrote. */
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

/** Where it is to be killed, the agent has to be a process of its own. */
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

/** Who carries the last commit. */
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

/** Nobody disturbs any more. A slow machine has its time: only a stack that stands still is given up. */
async function untilNothingMoves(run: Run): Promise<readonly string[]> {
  const { history } = run.followed;
  const count = history.count;
  const mismatches = await untilConverged(run, QUIET_MS);
  return mismatches.length > 0 && history.count > count ? untilNothingMoves(run) : mismatches;
}

/** Waits until all is as the last commit wants it; else says what is not. */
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

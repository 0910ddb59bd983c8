import { setTimeout as delay } from "node:timers/promises";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { type KillableAgent, startAgent } from "../cli/killable-agent.ts";
import { auditMark } from "../cluster/audit-log.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin, realCluster } from "../cluster/real-cluster.ts";
import { manifestFiles } from "../manifests/kube-manifests.ts";
import { imageTagPatch } from "../manifests/workload-manifests.ts";
import { elasticTarget } from "../rollout/elastic-objects.ts";
import { openTestStack, type RegisterCleanup, type TestStack } from "../stack/test-stack.ts";
import { runFakeOperator } from "./fake-operator.ts";
import { buildManifest, versionText } from "./manifests.ts";
import { readRequests } from "./observer/agent-requests.ts";
import { findMismatches } from "./observer/convergence.ts";
import { type WatchedNamespace, watchNamespace } from "./observer/namespace-watch.ts";
import { EDITED_HISTORY_LIMIT } from "./observer/observation.ts";
import { type CheckResult, checkWrites } from "./observer/write-check.ts";
import type {
  DesiredState,
  Edit,
  Scenario,
  ScenarioObject,
  ScenarioStep,
} from "./scenario-generator.ts";
import { traceHistory } from "./trace.ts";

/**
 * How long a stack may go without any change before it counts as stuck. This must be longer than a
 * killed agent's Lease takes to expire.
 */
const NO_PROGRESS_TIMEOUT_MS = 45_000;

/** How long a step waits for convergence before it runs anyway. */
const CONVERGENCE_TIMEOUT_MS = 15_000;

/** How long a kill waits for the agent's writes. */
const KILL_TIMEOUT_MS = 4000;

/** The state of a running scenario. */
interface Run {
  readonly scenario: Scenario;
  readonly stack: TestStack;
  readonly watch: WatchedNamespace;
  /** The resourceVersions that foreign edits produced. */
  readonly foreignRevisions: Set<number>;
  /** For each commit, the names of each object's lockstep targets. */
  readonly commits: Map<string, ReadonlyMap<string, readonly string[]>>;
  readonly trace: string[];
  desiredStates: readonly DesiredState[];
  tip: string;
  agent: KillableAgent | undefined;
}

/** The result of a scenario, with a trace for debugging. */
export interface ScenarioResult extends CheckResult {
  readonly trace: readonly string[];
}

/** Runs a scenario with its own namespace and agent, and checks the agent's writes. */
export async function runScenario(
  scenario: Scenario,
  registerCleanup: RegisterCleanup,
): Promise<ScenarioResult> {
  const auditPosition = await auditMark();
  const stack = await openTestStack({ registerCleanup });
  const { namespace, user } = stack;
  const watch = await watchNamespace(realCluster(), namespace);
  const abortController = new AbortController();
  const operatorContext = {
    namespace,
    history: watch.history,
    scenarioObjects: scenario.scenarioObjects,
  };
  const operator = runFakeOperator(admin(), operatorContext, abortController.signal);
  registerCleanup(async () => {
    abortController.abort();
    await Promise.all([operator, watch.stop()]);
  });
  const run: Run = {
    scenario,
    stack,
    watch,
    foreignRevisions: new Set(),
    commits: new Map(),
    trace: [],
    desiredStates: [],
    tip: "",
    agent: undefined,
  };
  for (const step of scenario.steps) {
    if (step.isAfterConvergence) await untilConverged(run, CONVERGENCE_TIMEOUT_MS);
    await delay(step.afterMs);
    await performStep(run, step, registerCleanup);
    if (step === scenario.steps[0]) await startScenarioAgent(run, registerCleanup);
  }
  const mismatches = await untilConvergedOrStuck(run);
  const requests = await readRequests(
    { path: realCluster().auditLog, from: auditPosition },
    { user: user.name, namespace },
  );
  const { history, violations } = watch;
  const checkResult = checkWrites({
    history,
    requests,
    foreignRevisions: run.foreignRevisions,
    commits: run.commits,
  });
  return {
    violations: [...violations, ...checkResult.violations, ...mismatches],
    checkedCount: checkResult.checkedCount,
    trace: [...run.trace, ...traceHistory(history), run.agent?.output() ?? ""],
  };
}

/** Starts the agent, in its own process if the scenario kills it. */
async function startScenarioAgent(run: Run, registerCleanup: RegisterCleanup): Promise<void> {
  const isToBeKilled = run.scenario.steps.some(({ what }) => what === "kill");
  if (isToBeKilled) run.agent = await startAgent(run.stack, { registerCleanup });
  else run.stack.start();
}

async function performStep(
  run: Run,
  step: ScenarioStep,
  registerCleanup: RegisterCleanup,
): Promise<void> {
  switch (step.what) {
    case "commit":
      return commit(run, step.desiredStates);
    case "edit":
      return edit(run, step);
    case "kill": {
      const { history } = run.watch;
      await history.until(() => objectsAtTip(run).length >= step.writtenCount, KILL_TIMEOUT_MS);
      await run.agent?.kill();
      run.trace.push(`killed when ${objectsAtTip(run).join(" ")} carried the last commit`);
      run.agent = await startAgent(run.stack, { registerCleanup });
    }
  }
}

/** The objects that have the latest commit. */
function objectsAtTip({ watch: { history }, tip }: Run): readonly string[] {
  return history.names().filter((name) => history.latest(name)?.commit === tip);
}

async function commit(run: Run, desiredStates: readonly DesiredState[]): Promise<void> {
  const { scenarioObjects } = run.scenario;
  const manifests = desiredStates.map((desired, index) =>
    buildManifest(scenarioObjects, index, desired),
  );
  run.desiredStates = desiredStates;
  run.tip = await run.stack.commit(manifestFiles(...manifests));
  const targets = desiredStates.map(
    (desired, index) =>
      [
        nameAt(scenarioObjects, index),
        desired.targets.map((target) => nameAt(scenarioObjects, target)),
      ] as const,
  );
  run.commits.set(run.tip, new Map(targets));
  const objectSummaries = desiredStates.map(
    ({ version, replicas }, index) =>
      `${nameAt(scenarioObjects, index)} ${scenarioObjects[index]?.kind} 9.${version} x${replicas} after [${targets[index]?.[1].join(" ")}]`,
  );
  run.trace.push(`commit ${run.tip.slice(0, 6)}: ${objectSummaries.join("; ")}`);
}

function nameAt(scenarioObjects: readonly ScenarioObject[], index: number): string {
  return scenarioObjects[index]?.name ?? "";
}

async function edit(run: Run, step: ScenarioStep & { what: "edit" }): Promise<void> {
  const { scenarioObjects } = run.scenario;
  const objectsToEdit =
    step.edit.field === "all versions"
      ? scenarioObjects
      : scenarioObjects.slice(step.objectIndex, step.objectIndex + 1);
  await Promise.all(
    objectsToEdit.map(async (scenarioObject) => editObject(run, scenarioObject, step.edit)),
  );
}

async function editObject(run: Run, scenarioObject: ScenarioObject, change: Edit): Promise<void> {
  if (run.watch.history.latest(scenarioObject.name) === undefined) return;
  const isWorkload = scenarioObject.kind === "Deployment" || scenarioObject.kind === "StatefulSet";
  const patch = patchOf(scenarioObject, change, isWorkload);
  const after = await admin().patch(
    targetOf(scenarioObject, run.stack.namespace),
    isWorkload ? { strategic: patch } : { merge: patch },
    { fieldManager: "kubectl-edit" },
  );
  run.foreignRevisions.add(Number(resourceVersionOf(after)));
  run.trace.push(
    `edit ${scenarioObject.name} at ${resourceVersionOf(after)}: ${JSON.stringify(patch)}`,
  );
}

function targetOf({ kind, name }: ScenarioObject, namespace: string): ObjectAddress {
  if (kind === "Deployment" || kind === "StatefulSet") {
    return { apiVersion: "apps/v1", kind, namespace, name };
  }
  return elasticTarget(kind, namespace, name);
}

function patchOf({ name }: ScenarioObject, change: Edit, isWorkload: boolean): JsonObject {
  switch (change.field) {
    case "label":
      return { metadata: { labels: { edited: "yes" } } };
    case "revisionHistoryLimit":
      return { spec: { revisionHistoryLimit: EDITED_HISTORY_LIMIT } };
    case "replicas":
      return { spec: { [isWorkload ? "replicas" : "count"]: change.value } };
    case "version":
    case "all versions": {
      const version = versionText(change.value);
      return isWorkload ? imageTagPatch(name, version) : { spec: { version } };
    }
  }
}

/**
 * Waits for convergence for as long as the stack makes progress, so that a slow machine does not
 * fail the test.
 */
async function untilConvergedOrStuck(run: Run): Promise<readonly string[]> {
  const { history } = run.watch;
  const observationCountBefore = history.count;
  const mismatches = await untilConverged(run, NO_PROGRESS_TIMEOUT_MS);
  return mismatches.length > 0 && history.count > observationCountBefore
    ? untilConvergedOrStuck(run)
    : mismatches;
}

/** Waits for convergence, and returns the remaining differences. */
async function untilConverged(
  { scenario, watch, desiredStates }: Run,
  timeoutMs: number,
): Promise<readonly string[]> {
  const { history } = watch;
  const desiredObjects = desiredStates.map(({ version, replicas }, index) => ({
    name: nameAt(scenario.scenarioObjects, index),
    version,
    replicas,
  }));
  await history.until(() => findMismatches(history, desiredObjects).length === 0, timeoutMs);
  return findMismatches(history, desiredObjects);
}

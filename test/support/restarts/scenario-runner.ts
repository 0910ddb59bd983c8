import { randomBytes } from "node:crypto";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { auditMark } from "../cluster/audit-log.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { manifestFiles } from "../manifests/kube-manifests.ts";
import { create } from "../plan/restart-fixture.ts";
import { type WatchedTemplates, watchTemplates } from "../rollout/template-watch.ts";
import { eventually } from "../runner/eventually.ts";
import { hasCaughtUp } from "../stack/has-caught-up.ts";
import { strayWrites } from "../stack/stray-writes.ts";
import { openTestStack, type RegisterCleanup, type TestStack } from "../stack/test-stack.ts";
import { contentOf, gitManifests, sourceObject } from "./manifests.ts";
import {
  type AgentAction,
  applyEvent,
  type Burst,
  formatEvent,
  isCommitEvent,
  type Scenario,
  type ScenarioEvent,
  type ScenarioSource,
  type ScenarioState,
} from "./scenario.ts";
import { type ExpectedState, expectedStateAfter, initialExpectedState } from "./template-model.ts";

const SETTLE_TIMEOUT_MS = 60_000;

/** The content number that a manual edit writes. It differs from every generated one. */
const FOREIGN_CONTENT = 2_000_000;

interface Run {
  readonly scenario: Scenario;
  readonly registerCleanup: RegisterCleanup;
  readonly templates: WatchedTemplates;
  stack: TestStack;
  state: ScenarioState;
  /** The numbers of the keys with which the agent hashes Secrets and ConfigMaps, newest last. */
  digestKeyNumbers: readonly number[];
  readonly trace: string[];
}

export interface ScenarioResult {
  /**
   * One line for each workload with the wrong number of pod templates, and for each unexpected
   * write.
   */
  readonly violations: readonly string[];
  readonly trace: readonly string[];
}

/** Runs a scenario in its own namespace, and checks the result after each burst. */
export async function runScenario(
  scenario: Scenario,
  registerCleanup: RegisterCleanup,
): Promise<ScenarioResult> {
  const config = configOf(scenario);
  const auditPosition = await auditMark();
  const stack = await openTestStack({ registerCleanup, config });
  const templates = await watchTemplates(stack.namespace, registerCleanup);
  const { start: state } = scenario;
  const run: Run = {
    scenario,
    registerCleanup,
    templates,
    stack,
    state,
    digestKeyNumbers: [1],
    trace: [],
  };
  for (const source of state.sources.values()) {
    if (source.isInGit || source.content === undefined) continue;
    await create(stack, sourceObject(source));
  }
  await stack.commit(manifestFiles(...gitManifests(state)));
  let expected = initialExpectedState(scenario);
  if (scenario.isLoopRunning) stack.start();
  await settle(run);
  const violations = [...(await compareTemplateCounts(run, expected, "at the start"))];
  for (const burst of scenario.bursts) {
    if (violations.length > 0) break;
    await runBurst(run, burst);
    expected = expectedStateAfter(expected, burst, { scenario, state: run.state });
    await settle(run);
    expected = withSparedRestarts(expected, run);
    const stepDescription = `after ${burst.agentAction}; ${burst.events.map(formatEvent).join("; ")}`;
    run.trace.push(stepDescription);
    violations.push(...(await compareTemplateCounts(run, expected, stepDescription)));
  }
  return {
    violations: [...violations, ...(await findUnexpectedWrites(run, auditPosition))],
    trace: run.trace,
  };
}

function withSparedRestarts(expected: ExpectedState, { templates }: Run): ExpectedState {
  const counts = [...expected.templateCounts].map(([name, count]) => {
    const isSpared = expected.maybeSpared?.has(name) === true && templates.count(name) < count;
    return [name, isSpared ? count - 1 : count] as const;
  });
  return { ...expected, templateCounts: new Map(counts) };
}

/** Finds writes to Secrets and ConfigMaps that are not in Git. */
async function findUnexpectedWrites(
  { stack, state }: Run,
  auditPosition: number,
): Promise<readonly string[]> {
  const gitSources = [...state.sources.values()].filter(({ isInGit }) => isInGit);
  const names = gitSources.map(({ kind, name }) => `${kind.toLowerCase()}s/${name}`);
  return strayWrites(stack, auditPosition, names);
}

function configOf({ isLoopRunning, isWatchingAll, rollAtOnce }: Scenario): readonly string[] {
  const watch = isWatchingAll ? "all" : "labelled";
  const window = isLoopRunning ? "400ms" : "100ms";
  return [`secrets: { watch: ${watch}, window: ${window}, rollAtOnce: ${rollAtOnce} }`];
}

async function runBurst(run: Run, { agentAction, events }: Burst): Promise<void> {
  const { isLoopRunning } = run.scenario;
  if (agentAction === "restart") await stopAgent(run, events);
  else if (isLoopRunning) run.stack.start();
  await changeDigestKeys(run, agentAction);
  const before = run.state;
  for (const event of events) {
    run.state = applyEvent(run.state, event);
    if (!isCommitEvent(before, event)) await performEvent(run, event);
  }
  if (events.some((event) => isCommitEvent(before, event))) {
    await run.stack.commit(manifestFiles(...gitManifests(run.state)));
  }
  if (agentAction !== "restart") return;
  const { stack: previousStack, scenario, registerCleanup } = run;
  run.stack = await openTestStack({
    reuseFrom: previousStack,
    registerCleanup,
    config: configOf(scenario),
  });
  if (isLoopRunning) run.stack.start();
}

/**
 * Kills the agent, or stops it normally before an edit of metadata, which must then restart nothing. The API server
 * dates such an edit like a write of the data, so it would restart the pods that a killed agent had not yet stored.
 */
async function stopAgent({ stack }: Run, events: readonly ScenarioEvent[]): Promise<void> {
  const editsMetadata = events.some(({ what }) => what === "metadata" || what === "label");
  if (editsMetadata) await stack.reconciler.recorder.flush();
  await stack.reconciler.close();
}

/** Runs passes until the watches have caught up and nothing is left to do. */
async function settle(run: Run): Promise<void> {
  const { stack } = run;
  if (run.scenario.isLoopRunning) await untilInSync(run);
  await stack.stop();
  // Before the first pass there are no watches to wait for.
  if (stack.reconciler.status.revision !== "") {
    await eventually("the watches have caught up", async () => hasCaughtUp(stack));
  }
  try {
    await eventually("passes write nothing", async () => hasStoppedWriting(stack), {
      timeoutMs: SETTLE_TIMEOUT_MS,
    });
  } catch (error) {
    // `refusals` are the API errors that affect the whole stack.
    const { objects, refusals } = stack.reconciler.status;
    const unreadyObjects = objects.filter(({ phase }) => phase !== "Ready");
    throw new Error(JSON.stringify({ trace: run.trace, open: unreadyObjects, refusals }), {
      cause: error,
    });
  }
}

/** Waits for the running loop to converge, without extra passes. */
async function untilInSync({ stack }: Run): Promise<void> {
  await eventually(
    "the loop has converged",
    async () => isSettled(stack.reconciler.status) && (await hasCaughtUp(stack)),
    { timeoutMs: SETTLE_TIMEOUT_MS },
  );
}

async function hasStoppedWriting(stack: TestStack): Promise<boolean> {
  const { writes } = await stack.pass();
  if (!isSettled(stack.reconciler.status) || !(await hasCaughtUp(stack))) {
    return false;
  }
  const secondPass = await stack.pass();
  return isSettled(secondPass) && secondPass.writes === writes;
}

/** A source that changes after it has lost its label keeps the stack out of sync, and restarts nothing. */
function isSettled({ inSync, objects }: StackStatus): boolean {
  const types = objects.flatMap(({ conditions }) => conditions.map(({ type }) => type));
  const isReady = objects.every(({ phase }) => phase === "Ready");
  return (inSync || (isReady && types.includes("RestartMissed"))) && !types.includes("RestartDue");
}

async function compareTemplateCounts(
  { stack, state, templates }: Run,
  expected: ExpectedState,
  stepDescription: string,
): Promise<readonly string[]> {
  const violationsByWorkload = await Promise.all(
    [...state.workloads.values()].map(async ({ kind, name }) => {
      const { namespace } = stack;
      await templates.untilDelivered(
        await admin().get({ apiVersion: "apps/v1", kind, namespace, name }),
      );
      const [expectedCount, actualCount] = [
        expected.templateCounts.get(name),
        templates.count(name),
      ];
      return expectedCount === actualCount
        ? []
        : [`${name}: ${actualCount} pod templates, not ${expectedCount}, ${stepDescription}`];
    }),
  );
  return violationsByWorkload.flat();
}

/** `rotate` adds a digest key, `forget` removes the older keys, and `lose-keys` deletes all. */
async function changeDigestKeys(run: Run, agentAction: AgentAction): Promise<void> {
  const { agentNamespace: namespace } = run.stack;
  const target = { apiVersion: "v1", kind: "Secret", namespace, name: "lockstep-digest-keys" };
  const newest = run.digestKeyNumbers.at(-1) ?? 1;
  // The keys do not exist until a workload uses a source.
  if (agentAction === "nothing" || (await admin().find(target)) === undefined) return;
  if (agentAction === "rotate") {
    const data = { [`k${newest + 1}`]: randomBytes(32).toString("base64") };
    await admin().patch(target, { merge: { data } }, { fieldManager: "person" });
    run.digestKeyNumbers = [...run.digestKeyNumbers, newest + 1];
  }
  if (agentAction === "forget") {
    const olderKeyNumbers = run.digestKeyNumbers.filter((key) => key !== newest);
    const data = Object.fromEntries(olderKeyNumbers.map((key) => [`k${key}`, null]));
    await admin().patch(target, { merge: { data } }, { fieldManager: "person" });
    run.digestKeyNumbers = [newest];
  }
  if (agentAction !== "lose-keys") return;
  await admin().delete(target);
  run.digestKeyNumbers = [1];
}

/** Performs an event directly on the cluster. */
async function performEvent({ stack, state }: Run, event: ScenarioEvent): Promise<void> {
  const { namespace } = stack;
  const source = state.sources.get(event.name);
  if (source === undefined) {
    const kind = state.workloads.get(event.name)?.kind ?? "";
    return changeLiveWorkload({ apiVersion: "apps/v1", kind, namespace, name: event.name }, event);
  }
  return SOURCE_ACTIONS.get(event.what)?.(stack, source);
}

type SourceAction = (stack: TestStack, source: ScenarioSource) => Promise<void>;

const SOURCE_ACTIONS: ReadonlyMap<ScenarioEvent["what"], SourceAction> = new Map<
  ScenarioEvent["what"],
  SourceAction
>([
  ["content", async (stack, source) => writeContent(stack, source)],
  ["drift", async (stack, source) => writeContent(stack, { ...source, content: FOREIGN_CONTENT })],
  ["metadata", editMetadata],
  ["label", editMetadata],
  ["delete", async (stack, source) => admin().delete(targetOf(stack, source))],
  [
    "recreate",
    async (stack, source) => {
      await admin().delete(targetOf(stack, source));
      await create(stack, sourceObject(source));
    },
  ],
]);

function targetOf({ namespace }: TestStack, { kind, name }: ScenarioSource): ObjectAddress {
  return { apiVersion: "v1", kind, namespace, name };
}

async function writeContent(stack: TestStack, source: ScenarioSource): Promise<void> {
  const { data: _, binaryData: __, ...withoutData } = await admin().get(targetOf(stack, source));
  const content = contentOf(source.kind, source.content ?? 0);
  await admin().update({ ...withoutData, ...content }, { fieldManager: "person" });
}

async function editMetadata(stack: TestStack, source: ScenarioSource): Promise<void> {
  const labels = { "lockstep.dev/watched-by": source.isLabelled ? "lockstep" : null };
  const metadata = { labels, annotations: { note: `n${source.annotationCounter}` } };
  await admin().patch(targetOf(stack, source), { merge: { metadata } }, { fieldManager: "person" });
}

/** Deletes the workload (`lose`), clears its `managedFields` (`reset`), or restarts it. */
async function changeLiveWorkload(target: ObjectAddress, { what }: ScenarioEvent): Promise<void> {
  if (what === "lose") return admin().delete(target);
  if (what === "reset") {
    const json = [{ op: "replace", path: "/metadata/managedFields", value: [{}] }];
    await admin().patch(target, { json }, { fieldManager: "person" });
    return;
  }
  const annotations = { "kubectl.kubernetes.io/restartedAt": randomBytes(6).toString("hex") };
  const merge = { spec: { template: { metadata: { annotations } } } };
  await admin().patch(target, { merge }, { fieldManager: "kubectl-rollout" });
}

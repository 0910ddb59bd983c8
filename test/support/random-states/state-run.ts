import { randomBytes } from "node:crypto";
import { mkdtemp, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cronSchedule } from "../../../src/adapters/clock/cron-schedule.ts";
import { suspendStack } from "../../../src/agent/operations/controls.ts";
import { previewStack } from "../../../src/agent/operations/preview.ts";
import { syncStack } from "../../../src/agent/operations/sync.ts";
import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import {
  isJsonObject,
  type JsonObject,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { LeasePort } from "../../../src/ports/lease-port.ts";
import { type AuditEntry, auditMark, auditSince } from "../cluster/audit-log.ts";
import { objectAddressOf } from "../cluster/kube-client.ts";
import { admin, createNamespace, type TestUser } from "../cluster/real-cluster.ts";
import { isSettled } from "../cluster/settled-workloads.ts";
import { commitFiles, makeRepository } from "../git/git-repository.ts";
import { manifestFiles } from "../manifests/kube-manifests.ts";
import { setElasticStatus } from "../rollout/elastic-status.ts";
import { eventually } from "../runner/eventually.ts";
import { connectStack } from "../stack/connect-stack.ts";
import { type SentWrite, sentWrites } from "../stack/sent-writes.ts";
import { SILENT_LOG, SYSTEM_CLOCK } from "../time/system-ports.ts";
import { applyForeignChange, createUnmanaged } from "./foreign-changes.ts";
import { generateState, type RandomState } from "./random-state.ts";

/** The plan for a state, and the writes of the pass after it. */
export interface StateResult {
  readonly state: RandomState;
  readonly plan: StackStatus;
  readonly sentByPlan: readonly SentWrite[];
  readonly sentByPass: readonly SentWrite[];
  /** Another client wrote between the plan and the pass, so the two saw different states. */
  readonly isDisturbed: boolean;
}

interface StackSetup {
  readonly name: string;
  readonly namespace: string;
  readonly agentNamespace: string;
  readonly repository: string;
  readonly folder: string;
  readonly config: readonly string[];
  readonly user: TestUser;
}

const SYNC_TIMEOUT_MS = 30_000;

/**
 * Creates the state of a seed on the real server, plans, and runs one pass. `user` must not be used
 * concurrently.
 */
export async function runState(seed: number, user: TestUser): Promise<StateResult> {
  const suffix = randomBytes(4).toString("hex");
  const namespace = `plan-${seed}-${suffix}`;
  const state = generateState(seed, namespace);
  await using temporary = await mkdtempDisposable(join(tmpdir(), "lockstep-plan-"));
  const folder = temporary.path;
  const repository = await makeRepository(join(folder, "repository.git"));
  const { config } = state;
  const agentNamespace = `agent-${seed}-${suffix}`;
  const setup = {
    name: `s-${suffix}`,
    namespace,
    agentNamespace,
    repository,
    folder,
    config,
    user,
  };
  await prepare(state, setup);
  return await planAndPass(state, setup);
}

/** Creates the objects that exist before the stack does. */
async function createPreexisting({ members, namespace }: RandomState): Promise<void> {
  for (const [index, { isPreexisting, template }] of members.entries()) {
    if (!isPreexisting || !isPreinstalledKind(template.body)) continue;
    // Alternates between client-side and server-side apply.
    await createUnmanaged(inNamespace(template.body, namespace), index % 2 === 0);
  }
}

/** Sets up the cluster and the repository as the plan will see them. */
async function prepare(state: RandomState, setup: StackSetup): Promise<void> {
  const { namespace, members } = state;
  if (state.hasNamespace) await createNamespace(namespace);
  await createPreexisting(state);
  const before = manifestFiles(...definedBodies(members.map((each) => each.before)));
  if (state.hasHistory) {
    await commitFiles(setup.repository, { files: { ...before, "note.md": "1" } });
    await withAgent(setup, async (agent) => applyFirstCommit(agent, state));
  }
  for (const stateObject of members.filter(({ template }) => isPreinstalledKind(template.body))) {
    const body = inNamespace(stateObject.before ?? stateObject.template.body, namespace);
    await applyForeignChange(stateObject, body);
  }
  if (state.isSuspended) {
    await withAgent(setup, async ({ stack }) =>
      suspendStack(stack, { reason: "freeze", until: "" }),
    );
  }
  const deletedFiles = state.hasHistory
    ? Object.keys(before).map((path) => [path, null] as const)
    : [];
  const after = manifestFiles(...definedBodies(members.map((each) => each.after)));
  await commitFiles(setup.repository, {
    files: { ...Object.fromEntries(deletedFiles), ...after, "note.md": "2" },
  });
  await untilNamespaceSettled(state);
}

function definedBodies(bodies: readonly (JsonObject | undefined)[]): readonly JsonObject[] {
  return bodies.filter((each) => each !== undefined);
}

/**
 * Whether the server serves the kind from the start. `Gadget` has no CRD, and the CRD of `Parcel`
 * is applied from Git.
 */
function isPreinstalledKind({ kind }: JsonObject): boolean {
  return kind !== "Gadget" && kind !== "Parcel";
}

function inNamespace(body: JsonObject, namespace: string): JsonObject {
  const { kind, metadata } = body;
  if (kind === "Namespace" || kind === "CustomResourceDefinition") return body;
  return { ...body, metadata: { namespace, ...(isJsonObject(metadata) ? metadata : {}) } };
}

/** Applies the first commit as far as possible, with a simulated Elastic operator. */
async function applyFirstCommit({ stack }: Agent, state: RandomState): Promise<void> {
  await runPasses(stack, state);
  if (await markElasticRolledOut(state)) await runPasses(stack, state);
}

async function runPasses(stack: Reconciler, state: RandomState): Promise<void> {
  for (let passCount = 0; passCount < state.passesMax; passCount += 1) {
    await stack.source.fetch();
    const { needsRequeue } = await stack.pass();
    await untilNamespaceSettled(state);
    if (!needsRequeue) return;
  }
}

/**
 * Marks about half of the first commit's Elastic objects (those at even indexes) as rolled out, so
 * that some gates open and others stay closed. Returns whether there were any.
 */
async function markElasticRolledOut({ namespace, members }: RandomState): Promise<boolean> {
  const elasticObjects = members.filter(
    ({ template, before }, index) =>
      isElastic(template.body) && before !== undefined && index % 2 === 0,
  );
  for (const { template } of elasticObjects) {
    const target = objectAddressOf(inNamespace(template.body, namespace));
    const live = await admin().find(target);
    if (live === undefined) continue;
    const version = textAt(live, "spec", "version") ?? "";
    const observedGeneration = numberAt(live, "metadata", "generation") ?? 0;
    await setElasticStatus(admin(), target, {
      version,
      health: "green",
      phase: "Ready",
      observedGeneration,
    });
  }
  return elasticObjects.length > 0;
}

function isElastic({ kind }: JsonObject): boolean {
  return kind === "Elasticsearch" || kind === "Kibana";
}

async function untilNamespaceSettled({ namespace, hasNamespace }: RandomState): Promise<void> {
  if (!hasNamespace) return;
  await eventually(`${namespace} comes to rest`, async () => isSettled(namespace));
}

async function planAndPass(state: RandomState, setup: StackSetup): Promise<StateResult> {
  const auditPositionBeforePlan = await auditMark();
  const plan = await withAgent(setup, async ({ stack }) => previewStack(stack));
  const auditPositionBeforePass = await auditMark();
  const sentByPlan = await writesSince(auditPositionBeforePlan, setup);
  await withAgent(setup, runOnePass);
  const sentByPass = await writesSince(auditPositionBeforePass, setup);
  const isDisturbed = await hadConcurrentWrites(auditPositionBeforePlan, setup, sentByPass);
  return { state, plan, sentByPlan, sentByPass, isDisturbed };
}

async function runOnePass({ stack, lease }: Agent): Promise<void> {
  await syncStack(stack, {
    signal: new AbortController().signal,
    schedule: cronSchedule,
    lease,
    lead: async () => stack,
    isOnePass: true,
    hasConfirmedPrune: false,
    timeoutMs: SYNC_TIMEOUT_MS,
    onStatus: () => undefined,
  });
}

async function writesSince(
  auditPosition: number,
  { user, agentNamespace }: StackSetup,
): Promise<readonly SentWrite[]> {
  return sentWrites(
    await auditSince(auditPosition, { isWrite: true, user: user.name }),
    agentNamespace,
  );
}

/**
 * Whether another client wrote before the pass's first write, or conflicted with one of its writes.
 */
async function hadConcurrentWrites(
  auditPositionBeforePlan: number,
  { user, namespace }: StackSetup,
  sentByPass: readonly SentWrite[],
): Promise<boolean> {
  const firstPassWriteAt = sentByPass[0]?.entry.at;
  const allWrites = await auditSince(auditPositionBeforePlan, { isWrite: true });
  const otherClientWrites = allWrites.filter(
    (each) => each.user !== user.name && concernsState(each, namespace),
  );
  return (
    otherClientWrites.some(({ at }) => firstPassWriteAt === undefined || at < firstPassWriteAt) ||
    sentByPass.some(({ entry }) => entry.code === 409)
  );
}

/**
 * Whether a write concerns this state. Events and endpoints are ignored: they change
 * asynchronously, and no plan depends on them.
 */
function concernsState({ namespace, resource, name }: AuditEntry, stateNamespace: string): boolean {
  if (["events", "endpoints", "endpointslices"].includes(resource)) return false;
  return namespace.startsWith(stateNamespace) || name.startsWith(stateNamespace);
}

interface Agent {
  readonly stack: Reconciler;
  readonly lease: LeasePort;
}

/** Runs a new agent with empty caches, as a CLI command does. */
async function withAgent<Result>(
  setup: StackSetup,
  action: (agent: Agent) => Promise<Result>,
): Promise<Result> {
  const folder = await mkdtemp(join(setup.folder, "agent-"));
  const { stack, lease } = connectStack({
    ...setup,
    folder,
    source: { url: setup.repository },
    clock: SYSTEM_CLOCK,
    kubeconfig: setup.user.kubeconfig,
    siblings: new Map(),
    registry: new StackRegistry(),
    wrapCluster: (cluster) => cluster,
    log: SILENT_LOG,
  });
  try {
    return await action({ stack, lease });
  } finally {
    await stack.close();
    await stack.setup.ports.cluster.close();
  }
}

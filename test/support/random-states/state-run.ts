import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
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
import type { StackStatus } from "../../../src/core/report/documents/status-document.ts";
import type { LeasePort } from "../../../src/ports/lease-port.ts";
import { type AuditEntry, auditMark, auditSince } from "../cluster/audit-log.ts";
import { isAtRest } from "../cluster/is-at-rest.ts";
import { targetOf } from "../cluster/kube-client.ts";
import { admin, makeNamespace, type TestUser } from "../cluster/real-cluster.ts";
import { commitFiles, makeRepository } from "../git/git-repository.ts";
import { manifestFiles } from "../manifests/kube-manifests.ts";
import { setElasticStatus } from "../rollout/set-elastic-status.ts";
import { eventually } from "../runner/eventually.ts";
import { connectStack } from "../stack/connect-stack.ts";
import { type SentWrite, sentWrites } from "../stack/sent-writes.ts";
import { realClock } from "../time/real-clock.ts";
import { SILENT_LOG } from "../time/system-ports.ts";
import { disturbObject, makeUnmanaged } from "./disturb-object.ts";
import { type DrawnState, drawState } from "./draw-state.ts";

/** The plan for a state, and the writes of the pass after it. */
export interface StateResult {
  readonly state: DrawnState;
  readonly plan: StackStatus;
  readonly sentByPlan: readonly SentWrite[];
  readonly sentByPass: readonly SentWrite[];
  /** Another client wrote between the plan and the pass, so the two saw different states. */
  readonly isDisturbed: boolean;
}

interface Place {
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
  const state = drawState(seed, namespace);
  const folder = await mkdtemp(join(tmpdir(), "lockstep-plan-"));
  try {
    const repository = await makeRepository(join(folder, "repository.git"));
    const { config } = state;
    const agentNamespace = `agent-${seed}-${suffix}`;
    const place = {
      name: `s-${suffix}`,
      namespace,
      agentNamespace,
      repository,
      folder,
      config,
      user,
    };
    await prepare(state, place);
    return await planAndPass(state, place);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Creates the objects that exist before the stack does. */
async function makeBefore({ members, namespace }: DrawnState): Promise<void> {
  for (const [index, { isTheirs, drawn }] of members.entries()) {
    if (!isTheirs || !isServed(drawn.body)) continue;
    await makeUnmanaged(inNamespace(drawn.body, namespace), index % 2 === 0);
  }
}

/** Sets up the cluster and the repository as the plan will see them. */
async function prepare(state: DrawnState, place: Place): Promise<void> {
  const { namespace, members } = state;
  if (state.hasNamespace) await makeNamespace(namespace);
  await makeBefore(state);
  const before = manifestFiles(...present(members.map((each) => each.before)));
  if (state.hasHistory) {
    await commitFiles(place.repository, { files: { ...before, "note.md": "1" } });
    await withAgent(place, async (agent) => live(agent, state));
  }
  for (const member of members.filter(({ drawn }) => isServed(drawn.body))) {
    const body = inNamespace(member.before ?? member.drawn.body, namespace);
    await disturbObject(member, body);
  }
  if (state.isSuspended) {
    await withAgent(place, async ({ stack }) =>
      suspendStack(stack, { reason: "freeze", until: "" }),
    );
  }
  const gone = state.hasHistory ? Object.keys(before).map((path) => [path, null] as const) : [];
  const after = manifestFiles(...present(members.map((each) => each.after)));
  await commitFiles(place.repository, {
    files: { ...Object.fromEntries(gone), ...after, "note.md": "2" },
  });
  await untilAtRest(state);
}

function present(bodies: readonly (JsonObject | undefined)[]): readonly JsonObject[] {
  return bodies.filter((each) => each !== undefined);
}

function isServed({ kind }: JsonObject): boolean {
  return kind !== "Gadget" && kind !== "Parcel";
}

function inNamespace(body: JsonObject, namespace: string): JsonObject {
  const { kind, metadata } = body;
  if (kind === "Namespace" || kind === "CustomResourceDefinition") return body;
  return { ...body, metadata: { namespace, ...(isJsonObject(metadata) ? metadata : {}) } };
}

/** Applies the first commit as far as possible, with a simulated Elastic operator. */
async function live({ stack }: Agent, state: DrawnState): Promise<void> {
  await pass(stack, state);
  if (await runElastic(state)) await pass(stack, state);
}

async function pass(stack: Reconciler, state: DrawnState): Promise<void> {
  for (let made = 0; made < state.passesMax; made += 1) {
    await stack.source.fetch();
    const { requeues } = await stack.pass();
    await untilAtRest(state);
    if (!requeues) return;
  }
}

/** Marks every second Elastic object as rolled out. */
async function runElastic({ namespace, members }: DrawnState): Promise<boolean> {
  const wanted = members.filter(
    ({ drawn, before }, index) => isElastic(drawn.body) && before !== undefined && index % 2 === 0,
  );
  for (const { drawn } of wanted) {
    const target = targetOf(inNamespace(drawn.body, namespace));
    const found = await admin().find(target);
    if (found === undefined) continue;
    const version = textAt(found, "spec", "version") ?? "";
    const observedGeneration = numberAt(found, "metadata", "generation") ?? 0;
    await setElasticStatus(admin(), target, {
      version,
      health: "green",
      phase: "Ready",
      observedGeneration,
    });
  }
  return wanted.length > 0;
}

function isElastic({ kind }: JsonObject): boolean {
  return kind === "Elasticsearch" || kind === "Kibana";
}

async function untilAtRest({ namespace, hasNamespace }: DrawnState): Promise<void> {
  if (!hasNamespace) return;
  await eventually(`${namespace} comes to rest`, async () => isAtRest(namespace));
}

async function planAndPass(state: DrawnState, place: Place): Promise<StateResult> {
  const planMark = await auditMark();
  const plan = await withAgent(place, async ({ stack }) => previewStack(stack));
  const passMark = await auditMark();
  const sentByPlan = await writesSince(planMark, place);
  await withAgent(place, makeOnePass);
  const sentByPass = await writesSince(passMark, place);
  const isDisturbed = await wereOthersThere(planMark, place, sentByPass);
  return { state, plan, sentByPlan, sentByPass, isDisturbed };
}

async function makeOnePass({ stack, lease }: Agent): Promise<void> {
  await syncStack(stack, {
    signal: new AbortController().signal,
    schedule: cronSchedule,
    lease,
    isOnePass: true,
    hasConfirmed: false,
    timeoutMs: SYNC_TIMEOUT_MS,
    onStatus: () => undefined,
  });
}

async function writesSince(
  mark: number,
  { user, agentNamespace }: Place,
): Promise<readonly SentWrite[]> {
  return sentWrites(await auditSince(mark, { isWrite: true, user: user.name }), agentNamespace);
}

/**
 * Whether another client wrote before the pass's first write, or conflicted with one of its writes.
 */
async function wereOthersThere(
  planMark: number,
  { user, namespace }: Place,
  sentByPass: readonly SentWrite[],
): Promise<boolean> {
  const beganAt = sentByPass[0]?.entry.at;
  const all = await auditSince(planMark, { isWrite: true });
  const others = all.filter((each) => each.user !== user.name && isWithin(each, namespace));
  return (
    others.some(({ at }) => beganAt === undefined || at < beganAt) ||
    sentByPass.some(({ entry }) => entry.code === 409)
  );
}

/**
 * Whether a write concerns this state. Events and endpoints are ignored: they change
 * asynchronously, and no plan depends on them.
 */
function isWithin({ namespace, resource, name }: AuditEntry, own: string): boolean {
  if (["events", "endpoints", "endpointslices"].includes(resource)) return false;
  return namespace.startsWith(own) || name.startsWith(own);
}

interface Agent {
  readonly stack: Reconciler;
  readonly lease: LeasePort;
}

/** Runs a new agent with empty caches, as a CLI command does. */
async function withAgent<Result>(
  place: Place,
  act: (agent: Agent) => Promise<Result>,
): Promise<Result> {
  const folder = await mkdtemp(join(place.folder, "agent-"));
  const { stack, lease } = connectStack({
    ...place,
    folder,
    source: { url: place.repository },
    clock: realClock,
    kubeconfig: place.user.kubeconfig,
    siblings: new Map(),
    family: new StackRegistry(),
    wrapCluster: (cluster) => cluster,
    log: SILENT_LOG,
  });
  try {
    return await act({ stack, lease });
  } finally {
    await stack.close();
    await stack.setup.ports.cluster.close();
  }
}

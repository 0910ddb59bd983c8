import { hash } from "node:crypto";
import { createCryptography } from "../../../src/adapters/cryptography/cryptography.ts";
import { contentKeys } from "../../../src/adapters/digest/digests.ts";
import type { PassOutcome } from "../../../src/agent/reconcile/pass.ts";
import { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import { createSetup, type StackPorts, type StackSetup } from "../../../src/agent/runtime/setup.ts";
import type { CheckOutResult } from "../../../src/agent/source/checkout.ts";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { SourceError } from "../../../src/core/model/base/errors.ts";
import { Memos, memoizeByString } from "../../../src/core/model/base/memoize.ts";
import type { ClockPort } from "../../../src/ports/clock-port.ts";
import type { ClusterPort } from "../../../src/ports/cluster-port.ts";
import type { SourcePort } from "../../../src/ports/source-port.ts";
import { FakeReportBranch } from "../../support/agent/fake-report-branch.ts";
import { FakeSource } from "../../support/agent/fake-source.ts";
import { FakeTerm } from "../../support/agent/leadership.ts";
import { PLAIN_RENDERERS } from "../../support/agent/plain-renderers.ts";
import { SCRIPTS } from "../../support/agent/scripts.ts";
import { digest } from "../../support/plan/snapshot-builder.ts";
import { CheckedPlanner } from "./checked-planner.ts";
import type { Commit } from "./commit.ts";
import type { SimObject } from "./sim-object.ts";
import { KilledError, type SimPort } from "./sim-port.ts";

/** One agent process: the real reconciler with simulated ports. */
export interface SimAgent {
  readonly name: string;
  readonly port: SimPort;
  readonly stack: Reconciler;
  /** For each object, the server's change counter (`serial`) when this pass last read it. */
  readonly reads: Map<SimObject, number>;
  /** The objects whose field ownership this pass has transferred. */
  readonly transferred: Set<SimObject>;
  readonly source: SimSource;
  /** The tip at the start of the agent's latest pass. */
  tip: Commit | undefined;
  /** The active commit: the tip, unless a rollback or a window pins another. */
  commit: Commit | undefined;
  /** Whether a requeue or an event has requested a pass. */
  isPassRequested: boolean;
  requeueAtMs: number | undefined;
}

const STACK = {
  name: "shop",
  source: { url: "https://git.example/team/stack" },
  namespace: "shop",
  apply: { preflight: false },
};

type SetupInput = Parameters<typeof createSetup>;

/** Parses the configuration of `STACK`. `settings` holds additional keys of the stack, as JSON. */
const parseStack = memoizeByString(
  (settings): readonly [SetupInput[0], SetupInput[1]] => {
    const file = {
      cluster: { name: "sim", connect: "kubeconfig" },
      agent: { namespace: "agents", concurrency: 4 },
      stacks: [{ ...STACK, ...JSON.parse(settings) }],
    };
    const parsed = parseConfig(JSON.stringify(file), "agent.config.yaml");
    const stack = parsed.ok ? parsed.value.config.stacks[0] : undefined;
    if (!parsed.ok || stack === undefined) throw new Error("no config");
    return [parsed.value.config, stack];
  },
  { countMax: 100, lengthMax: 1000 },
);

/** The commits that a process has fetched, already parsed. */
class SimSource extends FakeSource {
  commits: readonly Commit[] = [];

  override async readTree() {
    return [];
  }

  override async readCommit(revision: string) {
    const commit = this.commits.find((each) => each.revision === revision);
    return { message: commit?.message ?? "change", author: "someone" };
  }

  checkOut(revision: string): CheckOutResult {
    const desired = this.commits.find((each) => each.revision === revision)?.desired;
    if (desired === undefined) throw new SourceError("lost-commit", `${revision} is lost`);
    return { ok: true, value: { desired, warnings: [], skippedInputs: [], unknownKinds: [] } };
  }
}

/** Starts a process with empty caches. */
export function startAgent(
  agentFields: Pick<SimAgent, "name" | "port" | "reads" | "transferred">,
  clock: ClockPort,
  settings: object = {},
): SimAgent {
  const [config, stackConfig] = parseStack(JSON.stringify(settings));
  const source = new SimSource();
  const setup = createSetup(config, stackConfig, {
    ports: portsOf({ port: agentFields.port, source }, clock),
    term: new FakeTerm(),
    openRenderers: () => PLAIN_RENDERERS,
    version: "0.0.0-test",
    memos: new Memos(),
    sha256: (text) => hash("sha256", text, "base64url"),
    openOtherSource: () => source,
  });
  const planner = new CheckedPlanner(source);
  const stack = new Reconciler(setup, new StackRegistry(), {
    checkOut: async (commit) => source.checkOut(commit),
    planner,
    summarizer: planner,
    readManifests: async (commit) => {
      const result = source.checkOut(commit);
      return result.ok ? result.value.desired.manifests : [];
    },
  });
  stack.queue.requestPass = () => {
    agent.isPassRequested = true;
  };
  const agent: SimAgent = {
    ...agentFields,
    stack,
    source,
    tip: undefined,
    commit: undefined,
    isPassRequested: true,
    requeueAtMs: undefined,
  };
  return agent;
}

/** The ports of a process that discards its logs and metrics. */
export function portsOf(
  { port, source }: { readonly port: ClusterPort; readonly source: SourcePort },
  clock: ClockPort,
): StackPorts & Pick<StackSetup, "cryptography"> {
  return {
    cluster: port,
    source,
    reportBranch: new FakeReportBranch(),
    external: {
      query: async () => ({ kind: "unpolled" }),
      check: async () => ({ error: "not-allowed" }),
    },
    clock,
    log: { debug: noop, info: noop, warn: noop, error: noop },
    metrics: {
      passStarted: noop,
      passEnded: noop,
      written: noop,
      driftFound: noop,
      phases: noop,
      contested: noop,
    },
    contentKeys,
    cryptography: createCryptography(),
    scripts: SCRIPTS,
    digest,
  };
}

function noop(): void {
  // Logs and metrics are discarded.
}

/** Gives the agent the branch's tip and all earlier commits, as a clone would. */
export function fetchCommits(agent: SimAgent, commits: readonly Commit[]): void {
  const tip = commits.at(-1);
  if (tip === undefined) return;
  agent.source.commits = [...commits];
  agent.tip = tip;
  agent.commit = tip;
  agent.source.tip = tip.revision;
  agent.stack.source.observeTip(tip.revision);
}

/** Runs one pass. @returns `undefined` if the process was killed during it. */
export async function passOnce(agent: SimAgent): Promise<PassOutcome | undefined> {
  agent.port.deliver();
  agent.isPassRequested = false;
  try {
    const outcome = await agent.stack.pass();
    agent.isPassRequested ||= outcome.needsRequeue;
    agent.requeueAtMs = outcome.requeueAtMs;
    return outcome;
  } catch (error) {
    if (!(error instanceof KilledError)) throw error;
    return undefined;
  }
}

/** Whether the real loop would start a pass now. */
export function isTriggered(agent: SimAgent, nowMs: number): boolean {
  agent.port.deliver();
  const { isPassRequested, requeueAtMs } = agent;
  return isPassRequested || (requeueAtMs !== undefined && requeueAtMs <= nowMs);
}

/** Whether the agent's status shows everything as rolled out, and no pass is requested. */
export function isSyncedAndIdle({ isPassRequested, stack }: SimAgent): boolean {
  return (
    !isPassRequested &&
    stack.status.orphans.length === 0 &&
    stack.status.objects.every(({ phase, blockers }) => phase === "Ready" && blockers.length === 0)
  );
}

import { hash } from "node:crypto";
import { contentKeys } from "../../../../src/adapters/digest/digests.ts";
import { Replica } from "../../../../src/agent/manager/replica.ts";
import { Reconciler } from "../../../../src/agent/reconcile/reconciler.ts";
import { createSetup, type StackPorts } from "../../../../src/agent/runtime/setup.ts";
import type { AgentConfig } from "../../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { KnownCredentials } from "../../../../src/core/model/masking/known-credentials.ts";
import { OutputMask } from "../../../../src/core/model/masking/output-mask.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { PageStack } from "../../../../src/core/report/page-document.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import type { ClusterPort } from "../../../../src/ports/cluster-port.ts";
import type { LeasePort } from "../../../../src/ports/lease-port.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import type { SourcePort } from "../../../../src/ports/source-port.ts";
import { portsOf } from "../sim-agent.ts";
import { AGENT_NAMESPACE } from "./cluster.ts";

/** What differs between scenarios. */
export interface FamilySettings {
  /** With windows, rollouts may begin only in even minutes. */
  readonly hasWindows: boolean;
  /** The value of `history.revisions`. */
  readonly revisions: number;
  readonly replicas: number;
  /** Whether `web` is a chart. */
  readonly hasChart: boolean;
  /** Whether commits remove `web`, and declare it again. */
  readonly hasRemovals: boolean;
  readonly hasRestores: boolean;
  readonly hasSlowWrites: boolean;
  readonly hasFreezes: boolean;
}

export function familyStackOf({ hasWindows, revisions }: FamilySettings): JsonObject {
  const window = { kind: "deny", schedule: "1-59/2 * * * *", duration: "1m", allowOverride: true };
  return {
    children: { from: ["lockstep"] },
    apply: { preflight: false },
    health: [{ kind: "Server.example.org", workloads: "ignored" }],
    history: { revisions },
    ...(hasWindows && { windows: [window] }),
  };
}

function parseParentConfig(settings: JsonObject): AgentConfig {
  const source = { url: "https://git.example/team/prod", path: "prod" };
  const file = {
    cluster: { name: "sim", connect: "kubeconfig" },
    agent: { namespace: AGENT_NAMESPACE },
    stacks: [{ name: "prod", namespace: "prod", source, ...settings }],
  };
  const parsed = parseConfig(JSON.stringify(file), "agent.config.yaml");
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value.config;
}

/** The real replica with its stacks, as `lockstep run` starts them. */
export interface AgentProcess {
  /** The statuses on the page. */
  statuses(): readonly StackStatus[];
  /** The stacks as the page has them. */
  pages(): readonly PageStack[];
  /** The names of the stacks, including those that are still starting. */
  names(): readonly string[];
  /** Fetches Git, as the schedule does. */
  poll(): void;
  /** Resolves when the process would exit, after its signal has aborted. */
  readonly exited: Promise<void>;
}

interface ProcessOptions {
  /** The settings of the parent `prod`. */
  readonly stack: JsonObject;
  readonly ports?: Pick<StackPorts, "external" | "promotion">;
  readonly clock: ClockPort;
  readonly cluster: ClusterPort;
  readonly lease: LeasePort;
  readonly renderers: readonly Renderer[];
  readonly source: SourcePort;
  readonly signal: AbortSignal;
  readonly onCrash: (error: unknown) => void;
}

/** A fixed key makes the names and digests that derive from it the same in each run. */
const FIXED_KEYS = { k1: Buffer.alloc(32, 1).toString("base64") };

export function startProcess(options: ProcessOptions): AgentProcess {
  const { clock, cluster, source } = options;
  const config = parseParentConfig(options.stack);
  const ports = {
    ...portsOf({ port: cluster, source }, clock),
    ...options.ports,
    contentKeys: { ...contentKeys, generate: () => FIXED_KEYS },
  };
  const schedules = new Set<() => void>();
  const manager = new Replica({
    ...ports,
    // An internal error also reaches `onStartError`.
    metrics: { ...ports.metrics, internalErrorCaught: () => undefined },
    mask: new OutputMask(new KnownCredentials()),
    lease: options.lease,
    schedule: {
      repeat(_, callback) {
        schedules.add(callback);
        return () => void schedules.delete(callback);
      },
    },
    clusterName: config.cluster.name,
    agentNamespace: AGENT_NAMESPACE,
    signal: options.signal,
    async open(stack, { registry, stacks, term }) {
      const setup = createSetup(config, stack, {
        stacks,
        ports,
        term,
        memos: registry.memos,
        version: "0.0.0-test",
        sha256,
        clusterAs: () => cluster,
        openRenderers: () => options.renderers,
        openOtherSource: () => source,
      });
      return { stack: new Reconciler(setup, registry) };
    },
    refresh: async () => undefined,
    onStatus: () => undefined,
    onStartError: (_, error) => options.onCrash(error),
    onStopped: () => undefined,
  });
  manager.setStacks(config.stacks);
  const exited = manager.run().catch(options.onCrash);
  return {
    exited,
    statuses: () => manager.view.read().stacks.map(({ status }) => status),
    pages: () => manager.view.read().stacks,
    names: () => manager.stacks.map(({ name }) => name),
    poll() {
      for (const callback of schedules) callback();
    },
  };
}

function sha256(text: string): string {
  return hash("sha256", text, "base64url");
}

import { onTestFinished } from "vitest";
import { StackManager } from "../../../src/agent/manager/manager.ts";
import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import type { StackPorts } from "../../../src/agent/runtime/setup.ts";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import type { StackConfig } from "../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { KnownCredentials } from "../../../src/core/model/masking/known-credentials.ts";
import { OutputMask } from "../../../src/core/model/masking/output-mask.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { LeasePort } from "../../../src/ports/lease-port.ts";
import type { PromotionPort } from "../../../src/ports/promotion-port.ts";
import type { Renderer } from "../../../src/ports/renderer.ts";
import { digest } from "../plan/snapshot-builder.ts";
import { FakeSource } from "./fake-source.ts";
import { openFakeStack } from "./fake-stack.ts";

/** Stacks by name. `repository` names the fake repository that a stack reads, by default the stack's name. */
export type Stacks = Readonly<Record<string, JsonObject & { readonly repository?: string }>>;

function parseStacks(stacks: Stacks, cluster: JsonObject = {}): readonly StackConfig[] {
  const config = {
    cluster: { name: "demo", connect: "kubeconfig", ...cluster },
    agent: { namespace: "agents" },
    stacks: Object.entries(stacks).map(([name, { repository = name, ...settings }]) => ({
      name,
      namespace: "shop",
      source: { url: `https://git.example/team/${repository}` },
      ...settings,
    })),
  };
  const parsed = parseConfig(JSON.stringify(config), "agent.config.yaml");
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value.config.stacks;
}

/**
 * Runs the real stack manager and reconcilers on in-memory ports until the test ends. To start a
 * second replica on the same cluster and repositories, pass the `world` that the first call returned.
 */
export function runFakeManager(
  world = { ports: openFakeStack(), repositories: new Map<string, FakeSource>() },
) {
  const { ports, repositories } = world;
  const { clock, cluster } = ports;
  const registry = new StackRegistry();
  const abortController = new AbortController();
  /**
   * The starts, stops and failed starts of stacks, and the releases and removals of Leases, in
   * order.
   */
  const events: string[] = [];
  /** The stack's name for each finished pass, in order. */
  const passes: string[] = [];
  const reconcilers = new Map<string, Reconciler>();
  const heldLeases = new Set<string>();
  /** The Leases that another replica holds. */
  const foreignLeases = new Set<string>();
  /** The callbacks of the active cron schedules. */
  const schedules = new Set<() => void>();
  /**
   * The `group` of each heartbeat, which identifies the replica's set of stacks. `undefined` when the
   * replica removes its heartbeat.
   */
  const heartbeatGroups: (string | undefined)[] = [];
  /** Callbacks and ports that a test can set before the stacks start. */
  const hooks: {
    onOpen?: (name: string) => void | Promise<void>;
    /** More keys of the configuration's `cluster` section. */
    cluster?: JsonObject;
    onRefresh?: () => void;
    promotion?: PromotionPort;
    renderers?: readonly Renderer[];
    pageUrl?: string;
    portsOf?: (config: StackConfig) => Partial<StackPorts>;
  } = {};

  function repository(name: string): FakeSource {
    const source = repositories.get(name) ?? new FakeSource();
    repositories.set(name, source);
    return source;
  }

  const lease: LeasePort = {
    // The id of this replica, which sees no other replica's heartbeat.
    replicaId: "only",
    async hold(name, mayAcquire) {
      if (foreignLeases.has(name)) {
        heldLeases.delete(name);
        return { kind: "not-held", holder: "other", expiresAtMs: clock.now() + 13_000 };
      }
      const isAcquired = !heldLeases.has(name);
      if (isAcquired && mayAcquire?.() === false) {
        return { kind: "not-held", holder: "", expiresAtMs: 0 };
      }
      heldLeases.add(name);
      return { kind: "held", renewBeforeMs: clock.now() + 8_000, isAcquired };
    },
    async release(name) {
      if (heldLeases.delete(name)) events.push(`release ${name}`);
    },
    remove: async (name) => void events.push(`remove ${name}`),
    async writeHeartbeats(changes) {
      heartbeatGroups.push(changes.get("only")?.group);
      return new Map();
    },
  };

  const manager = new StackManager({
    mask: new OutputMask(new KnownCredentials()),
    clock,
    digest,
    lease,
    registry,
    log: ports.reconciler.setup.ports.log,
    schedule: {
      repeat(_, callback) {
        schedules.add(callback);
        return () => void schedules.delete(callback);
      },
    },
    clusterName: "demo",
    agentNamespace: "agents",
    signal: abortController.signal,
    async open(config, stacks) {
      await hooks.onOpen?.(config.name);
      const { reconciler } = openFakeStack({
        reuseFrom: ports,
        registry,
        ...(hooks.promotion && { promotion: hooks.promotion }),
        ...(hooks.renderers && { renderers: hooks.renderers }),
        pageUrl: hooks.pageUrl,
        ports: hooks.portsOf?.(config) ?? {},
        managed: {
          config,
          stacks,
          sourceOf: ({ source }) => repository(source.url.replace(/.*\//, "")),
        },
      });
      reconcilers.set(config.name, reconciler);
      events.push(`start ${config.name}`);
      return { stack: reconciler };
    },
    refresh: async () => hooks.onRefresh?.(),
    onStatus: (_, { name }) => void passes.push(name),
    onStartError: ({ name }) => void events.push(`fail ${name}`),
    onStopped: (name) => void events.push(`stopped ${name}`),
  });
  const run = manager.run();
  const runEnded = Promise.allSettled([run]);

  async function stop(): Promise<void> {
    abortController.abort();
    await clock.advance(100);
    await runEnded;
  }
  onTestFinished(stop);

  /** Sets the configured stacks. With `selected`, only the stacks with those names run. */
  function declare(stacks: Stacks, selected?: readonly string[]): void {
    const configs = parseStacks(stacks, hooks.cluster);
    manager.setStacks(
      configs,
      configs.filter(({ name }) => selected?.includes(name) ?? true),
    );
  }

  return {
    manager,
    clock,
    cluster,
    events,
    passes,
    lease,
    heldLeases,
    foreignLeases,
    schedules,
    heartbeatGroups,
    hooks,
    run,
    repository,
    stop,
    declare,
    configOf: (name: string) => registry.children.tree.byName.get(name),
    world,
    registry,
    stackOf: (name: string) => reconcilers.get(name),
    statusOf: (name: string) => reconcilers.get(name)?.status,
    /**
     * Declares the stacks, lets them settle, and clears `events`, `passes` and the cluster's
     * requests.
     */
    async install(stacks: Stacks, selected?: readonly string[]): Promise<void> {
      declare(stacks, selected);
      await clock.advance(10_000);
      for (const list of [events, passes, cluster.requests]) list.length = 0;
    },
  };
}

export type FakeManager = ReturnType<typeof runFakeManager>;

import { onTestFinished } from "vitest";
import { Replica } from "../../../src/agent/manager/replica.ts";
import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import type { StackPorts, StackSetup } from "../../../src/agent/runtime/setup.ts";
import { Trigger } from "../../../src/agent/runtime/trigger.ts";
import type { StackConfig } from "../../../src/core/config/agent-config.ts";
import { parseConfigWith } from "../../../src/core/config/withheld/parser.ts";
import { InternalError } from "../../../src/core/model/base/errors.ts";
import { KnownCredentials } from "../../../src/core/model/masking/known-credentials.ts";
import { OutputMask } from "../../../src/core/model/masking/output-mask.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { PromotionPort } from "../../../src/ports/promotion-port.ts";
import type { Renderer } from "../../../src/ports/renderer.ts";
import { digest } from "../plan/snapshot-builder.ts";
import { FakeLeases } from "./fake-leases.ts";
import { FakeSource } from "./fake-source.ts";
import { openFakeStack } from "./fake-stack.ts";

/** Stacks by name. `repository` names the fake repository that a stack reads, by default the stack's name. */
export type Stacks = Readonly<Record<string, JsonObject & { readonly repository?: string }>>;

function parseStacks(
  stacks: Stacks,
  cluster: JsonObject = {},
  withheld: JsonObject = {},
): readonly StackConfig[] {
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
  const file = {
    path: "values.json",
    text: { ok: true, value: JSON.stringify(withheld) },
  } as const;
  const parsed = parseConfigWith(file, JSON.stringify(config), "agent.config.yaml");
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
  const leases = (world.leases ??= new FakeLeases(clock));
  const abortController = new AbortController();
  /**
   * The starts, stops and failed starts of stacks, and the releases and removals of Leases, in
   * order.
   */
  const events: string[] = [];
  /** The stack's name for each finished pass, in order. */
  const passes: string[] = [];
  /** The stack's name for each internal error that the metric counted. */
  const internalErrors: string[] = [];
  const reconcilers = new Map<string, Reconciler>();
  /** The callbacks of the active cron schedules. */
  const schedules = new Set<() => void>();
  /** Callbacks and ports that a test can set before the stacks start. */
  const hooks: {
    onOpen?: (name: string) => void | Promise<void>;
    /** More keys of the configuration's `cluster` section. */
    cluster?: JsonObject;
    /** The content of the configuration's `withheldValuesFile`. */
    withheld?: JsonObject;
    onRefresh?: () => void;
    onStatus?: (status: StackStatus) => void;
    /** Without it, an internal error in a stack stops all stacks, and `run` rejects. */
    expectsInternalErrors?: boolean;
    promotion?: PromotionPort;
    renderers?: readonly Renderer[];
    openRenderers?: StackSetup["openRenderers"];
    pageUrl?: string;
    portsOf?: (config: StackConfig) => Partial<StackPorts>;
  } = {};

  function repository(name: string): FakeSource {
    const source = repositories.get(name) ?? new FakeSource();
    repositories.set(name, source);
    return source;
  }

  const { lease, heldLeases, foreignLeases } = leases.join((event) => events.push(event));

  const manager = new Replica({
    mask: new OutputMask(new KnownCredentials()),
    clock,
    digest,
    lease,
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
    async open(config, { registry, stacks, term }) {
      await hooks.onOpen?.(config.name);
      const { reconciler } = openFakeStack({
        reuseFrom: ports,
        registry,
        term,
        ...(hooks.promotion && { promotion: hooks.promotion }),
        ...(hooks.renderers && { renderers: hooks.renderers }),
        openRenderers: hooks.openRenderers,
        pageUrl: hooks.pageUrl,
        ports: hooks.portsOf?.(config) ?? {},
        managed: {
          config,
          stacks,
          sourceOf: ({ source }) => repository(source.url.replace(/.*\//, "")),
        },
      });
      if (term !== undefined) reconcilers.set(config.name, reconciler);
      events.push(`${term === undefined ? "read" : "start"} ${config.name}`);
      return { stack: reconciler };
    },
    refresh: async () => hooks.onRefresh?.(),
    onStatus(_, status) {
      passes.push(status.name);
      hooks.onStatus?.(status);
    },
    metrics: { internalErrorCaught: (name) => void internalErrors.push(name) },
    onStartError({ name }, error) {
      events.push(`fail ${name}`);
      if (error instanceof InternalError && hooks.expectsInternalErrors !== true) throw error.cause;
    },
    onStopped: (name) => void events.push(`stopped ${name}`),
  });
  const declared = new Trigger();
  const run = declared.wait().then(async () => manager.run());
  const runEnded = Promise.allSettled([run]);

  async function stop(waitMs = 100): Promise<void> {
    abortController.abort();
    declared.fire();
    await clock.advance(waitMs);
    await runEnded;
  }
  // oxlint-disable-next-line node/no-process-env -- the script that records the writes of a simulation is no test
  if (process.env["VITEST"]) onTestFinished(async () => stop());

  /** Sets the configured stacks. With `selected`, only the stacks with those names run. */
  function declare(stacks: Stacks, selected?: readonly string[]): void {
    const configs = parseStacks(stacks, hooks.cluster, hooks.withheld);
    manager.setStacks(
      configs,
      configs.filter(({ name }) => selected?.includes(name) ?? true),
    );
    declared.fire();
  }

  return {
    manager,
    clock,
    cluster,
    events,
    passes,
    internalErrors,
    lease,
    heldLeases,
    foreignLeases,
    schedules,
    hooks,
    run,
    repository,
    stop,
    declare,
    configOf: (name: string) => manager.running.children.tree.byName.get(name),
    world,
    registry: manager.running,
    stackOf: (name: string) => reconcilers.get(name),
    /** Lets `stackOf` and `statusOf` forget the stacks, so that only the agent may still refer to them. */
    forgetStacks: () => reconcilers.clear(),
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

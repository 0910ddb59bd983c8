import { Replica } from "../../../src/agent/manager/replica.ts";
import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import type { CommandContext } from "../../../src/cli/context/command-context.ts";
import type { AgentConfig } from "../../../src/core/config/agent-config.ts";
import { InternalError } from "../../../src/core/model/base/errors.ts";
import { invariant } from "../../../src/core/model/base/invariant.ts";
import type { GraphDocument } from "../../../src/core/rollout/graph/document.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { ClockPort } from "../../../src/ports/clock-port.ts";

/** The real Lockstep agent, as the demo runs it. It syncs nothing until `start` is called. */
export interface DemoAgent {
  readonly clock: ClockPort;
  start(): void;
  reconfigure(config: AgentConfig): void;
  /** Returns the reconciler of a running stack. Throws if the stack has not reported a status yet. */
  stackOf(name: string): Reconciler;
  /** The dependencies between the objects of all stacks. */
  readEdges(): GraphDocument["edges"];
  /** Rejects with the error if the agent fails. It never resolves. */
  waitForFailure(): Promise<never>;
  stop(): Promise<void>;
}

export async function openDemoAgent(
  config: AgentConfig,
  { feed, context }: { readonly feed: StatusFeed; readonly context: CommandContext },
): Promise<DemoAgent> {
  const stopController = new AbortController();
  const reconcilersByStack = new Map<string, Reconciler>();
  const ports = await context.openManagerPorts(config);
  const manager: Replica = new Replica({
    ...ports,
    clusterName: config.cluster.name,
    agentNamespace: config.agent.namespace,
    signal: stopController.signal,
    open: async (stack, place) => context.openStack(config, stack, {}, place),
    refresh: async () => undefined,
    onStatus(stack) {
      reconcilersByStack.set(stack.setup.config.name, stack);
      const [parent, ...children] = manager.view.read().stacks.map(({ status }) => status);
      if (parent !== undefined) feed.publish(mergeChildren(parent, children));
    },
    onStartError(_, error) {
      throw error instanceof InternalError ? error.cause : error;
    },
    onStopped: () => undefined,
  });
  const managerRun = manager.run();
  // Attach a handler at once. Otherwise a failure before the first `waitForFailure` call would be
  // an unhandled rejection.
  const managerSettled = Promise.allSettled([managerRun]);
  return {
    clock: ports.clock,
    start: () => manager.setStacks(config.stacks),
    reconfigure: ({ stacks }) => manager.setStacks(stacks),
    stackOf(name) {
      const stack = reconcilersByStack.get(name);
      invariant(stack, `the demo's stack ${name} is running`);
      return stack;
    },
    readEdges: () => manager.view.read().stacks.flatMap(({ edges }) => edges),
    waitForFailure: async () => managerRun.then(async () => new Promise<never>(() => undefined)),
    async stop() {
      stopController.abort();
      await managerSettled;
      await managerRun;
    },
  };
}

/**
 * Combines the statuses of the parent stack and its children into one, so that the demo can describe
 * them as a single stack.
 */
function mergeChildren(parent: StackStatus, children: readonly StackStatus[]): StackStatus {
  return {
    ...parent,
    inSync: parent.inSync && children.every(({ inSync }) => inSync),
    objects: children.flatMap(({ objects }) => objects),
    drift: children.flatMap(({ drift }) => drift),
  };
}

type Listener = (status: StackStatus) => void;

/**
 * Delivers the combined status of the demo's parent stack and its children each time that one of them
 * reports.
 */
export interface StatusFeed {
  publish(status: StackStatus): void;
  /** The latest status. */
  current(): StackStatus | undefined;
  /** Calls the listener for each later status, until the returned function is called. */
  watch(listener: Listener): () => void;
  /** Resolves with the first status that matches, starting with the current one. */
  until(predicate: (status: StackStatus) => boolean): Promise<StackStatus>;
}

export function openStatusFeed(): StatusFeed {
  const listeners = new Set<Listener>();
  let latestStatus: StackStatus | undefined;

  function watch(listener: Listener): () => void {
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
    };
  }

  return {
    publish(status) {
      latestStatus = status;
      for (const listener of listeners) listener(status);
    },
    current: () => latestStatus,
    watch,
    until: async (predicate) =>
      new Promise((resolve) => {
        if (latestStatus !== undefined && predicate(latestStatus)) {
          resolve(latestStatus);
          return;
        }
        const stop = watch((status) => {
          if (!predicate(status)) return;
          stop();
          resolve(status);
        });
      }),
  };
}

import { runStack } from "../../../src/agent/manager/loop.ts";
import type { CommandContext, OpenedStack } from "../../../src/cli/context/command-context.ts";
import type { StackStatus } from "../../../src/core/report/documents/status-document.ts";

/** The real agent, which the demo starts during the first act. */
export interface DemoAgent {
  start(): void;
  /** Rejects with the error if the agent fails. It never resolves. */
  failed(): Promise<never>;
  /** Stops the agent, if it was started. */
  stop(): Promise<void>;
}

export function openDemoAgent(
  { stack, lease }: OpenedStack,
  { feed, context }: { readonly feed: StatusFeed; readonly context: CommandContext },
): DemoAgent {
  const stopping = new AbortController();
  const failure = new AbortController();
  let running: Promise<void> = Promise.resolve();
  return {
    start() {
      running = runStack(stack, {
        signal: stopping.signal,
        schedule: context.schedule,
        lease,
        onStatus: (status) => {
          feed.take(status);
        },
      });
      running.catch((error: unknown) => {
        failure.abort(error);
      });
    },
    failed: async () =>
      new Promise((_resolve, reject) => {
        // The agent may have failed between two acts.
        if (failure.signal.aborted) reject(failure.signal.reason);
        failure.signal.addEventListener("abort", () => reject(failure.signal.reason));
      }),
    async stop() {
      stopping.abort();
      await running;
    },
  };
}

type Listener = (status: StackStatus) => void;

/** A stream of a running stack's statuses. */
export interface StatusFeed {
  take(status: StackStatus): void;
  /** The latest status. */
  current(): StackStatus | undefined;
  /** Calls the listener for each later status, until the returned function is called. */
  watch(listener: Listener): () => void;
  /** Resolves with the first status that matches, starting with the current one. */
  until(predicate: (status: StackStatus) => boolean): Promise<StackStatus>;
}

export function openStatusFeed(): StatusFeed {
  const listeners = new Set<Listener>();
  let last: StackStatus | undefined;

  function watch(listener: Listener): () => void {
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
    };
  }

  return {
    take(status) {
      last = status;
      for (const listener of listeners) listener(status);
    },
    current: () => last,
    watch,
    until: async (predicate) =>
      new Promise((resolve) => {
        if (last !== undefined && predicate(last)) {
          resolve(last);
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

import { runStack } from "../../../src/agent/manager/loop.ts";
import type { CommandContext, OpenedStack } from "../../../src/cli/context/command-context.ts";
import type { StackStatus } from "../../../src/core/report/documents/status-document.ts";

/** The real agent, which the demo starts during the first act. */
export interface DemoAgent {
  start(): void;
  /** Rejects with the error if the agent fails. It never resolves. */
  waitForFailure(): Promise<never>;
  /** Stops the agent, if it was started. */
  stop(): Promise<void>;
}

export function openDemoAgent(
  { stack, lease }: OpenedStack,
  { feed, context }: { readonly feed: StatusFeed; readonly context: CommandContext },
): DemoAgent {
  const stopController = new AbortController();
  const failureController = new AbortController();
  let runPromise: Promise<void> = Promise.resolve();
  return {
    start() {
      runPromise = runStack(stack, {
        signal: stopController.signal,
        schedule: context.schedule,
        lease,
        onStatus: (status) => {
          feed.publish(status);
        },
      });
      runPromise.catch((error: unknown) => {
        failureController.abort(error);
      });
    },
    waitForFailure: async () =>
      new Promise((_resolve, reject) => {
        // The agent may have failed between two acts.
        if (failureController.signal.aborted) reject(failureController.signal.reason);
        failureController.signal.addEventListener("abort", () =>
          reject(failureController.signal.reason),
        );
      }),
    async stop() {
      stopController.abort();
      await runPromise;
    },
  };
}

type Listener = (status: StackStatus) => void;

/** A stream of a running stack's statuses. */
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

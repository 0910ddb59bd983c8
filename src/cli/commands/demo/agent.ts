import { runStack } from "../../../agent/reconcile/loop.ts";
import type { StackStatus } from "../../../core/documents/status-document.ts";
import type { OpenedStack, Outside } from "../../context/outside.ts";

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
  { feed, outside }: { readonly feed: StatusFeed; readonly outside: Outside },
): DemoAgent {
  const ending = new AbortController();
  const failure = new AbortController();
  let running: Promise<void> = Promise.resolve();
  return {
    start() {
      running = runStack(stack, {
        signal: ending.signal,
        schedule: outside.schedule,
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
      ending.abort();
      await running;
    },
  };
}

type Follower = (status: StackStatus) => void;

/** A stream of a running stack's statuses. */
export interface StatusFeed {
  take(status: StackStatus): void;
  /** The latest status. */
  current(): StackStatus | undefined;
  /** @returns the stop function. */
  follow(follower: Follower): () => void;
  /** Resolves with the first status that matches, starting with the current one. */
  until(isIt: (status: StackStatus) => boolean): Promise<StackStatus>;
}

export function openStatusFeed(): StatusFeed {
  const followers = new Set<Follower>();
  let last: StackStatus | undefined;

  function follow(follower: Follower): () => void {
    followers.add(follower);
    return () => {
      followers.delete(follower);
    };
  }

  return {
    take(status) {
      last = status;
      for (const follower of followers) follower(status);
    },
    current: () => last,
    follow,
    until: async (isIt) =>
      new Promise((resolve) => {
        if (last !== undefined && isIt(last)) {
          resolve(last);
          return;
        }
        const stop = follow((status) => {
          if (!isIt(status)) return;
          stop();
          resolve(status);
        });
      }),
  };
}

import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { DemoEnvironment } from "../../../src/ports/demo-environment.ts";
import type { DemoAgent, StatusFeed } from "./agent.ts";
import { findEvents } from "./events.ts";
import type { Narrator } from "./narrator.ts";

/** The child stack in which the demo causes a failed rollout and edits live objects. */
export const SHOP_STACK = "shop";

/** What every act of the demo needs. An act is one numbered part of the demo. */
export interface DemoContext {
  readonly environment: DemoEnvironment;
  /** The path of the example Git repository. */
  readonly repository: string;
  readonly kubeconfig: string;
  readonly agent: DemoAgent;
  /** Changes the configuration, which restarts the stacks. */
  readonly setOnFailure: (onFailure: JsonObject) => void;
  readonly feed: StatusFeed;
  readonly narrator: Narrator;
  readonly now: () => number;
  /**
   * Waits for the delay. After the demo is stopped it never resolves, so that the act does not
   * continue.
   */
  readonly pause: (delayMs: number) => Promise<void>;
}

/**
 * Prints what changes from each stack status to the next, and returns the first status that matches
 * `predicate`.
 * @param lastPrinted The last status that was printed. Changes since then are printed first.
 */
export async function narrateUntil(
  { feed, narrator }: DemoContext,
  lastPrinted: StackStatus | undefined,
  predicate: (status: StackStatus) => boolean,
): Promise<StackStatus> {
  let previousStatus = lastPrinted;
  function narrate(next: StackStatus): void {
    if (next !== previousStatus) narrator.printEvents(findEvents(previousStatus, next));
    previousStatus = next;
  }
  const currentStatus = feed.current();
  if (currentStatus !== undefined) narrate(currentStatus);
  const stop = feed.watch(narrate);
  const status = await feed.until(predicate);
  stop();
  narrator.printLines([]);
  return status;
}

import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import type { StackStatus } from "../../../src/core/report/documents/status-document.ts";
import type { DemoEnvironment } from "../../../src/ports/demo-environment.ts";
import type { DemoAgent, StatusFeed } from "./agent.ts";
import { findEvents } from "./events.ts";
import type { Narrator } from "./narrator.ts";

/** What the acts of the demo use. */
export interface DemoContext {
  readonly stage: DemoEnvironment;
  readonly repository: string;
  readonly kubeconfig: string;
  readonly stack: Reconciler;
  readonly agent: DemoAgent;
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
 * Prints events until a status matches.
 *
 * @param since The last status that was printed. Changes since then are printed first.
 */
export async function narrateUntil(
  { feed, narrator }: DemoContext,
  since: StackStatus | undefined,
  predicate: (status: StackStatus) => boolean,
): Promise<StackStatus> {
  let last = since;
  function narrate(next: StackStatus): void {
    if (next !== last) narrator.news(findEvents(last, next));
    last = next;
  }
  const present = feed.current();
  if (present !== undefined) narrate(present);
  const stop = feed.watch(narrate);
  const status = await feed.until(predicate);
  stop();
  narrator.show([]);
  return status;
}

import type { Reconciler } from "../../../agent/reconcile/reconciler.ts";
import type { StackStatus } from "../../../core/documents/status-document.ts";
import type { DemoStage } from "../../../ports/demo-stage.ts";
import type { DemoAgent, StatusFeed } from "./agent.ts";
import type { Narrator } from "./narrator.ts";
import { tellNews } from "./news.ts";

/** What the acts of the demo use. */
export interface Playing {
  readonly stage: DemoStage;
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
export async function tellUntil(
  { feed, narrator }: Playing,
  since: StackStatus | undefined,
  isIt: (status: StackStatus) => boolean,
): Promise<StackStatus> {
  let told = since;
  function tell(next: StackStatus): void {
    if (next !== told) narrator.news(tellNews(told, next));
    told = next;
  }
  const present = feed.current();
  if (present !== undefined) tell(present);
  const stop = feed.follow(tell);
  const status = await feed.until(isIt);
  stop();
  narrator.show([]);
  return status;
}

import { dequal } from "dequal";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { promotionKey } from "../../core/config/stack-set.ts";
import { type SharedPromotion, sharePromotion } from "../../core/report/commits/promotion.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";

/** Gives each stack's page the promotion that it takes part in, such as its parent's. */
export class PromotionView {
  readonly #statusOf: (name: string) => StackStatus | undefined;
  /** By the stack that promotes. */
  readonly #last = new Map<
    string,
    { readonly status: StackStatus; readonly promotion: SharedPromotion | undefined }
  >();
  #promoters: ReadonlyMap<string, string> = new Map();

  constructor(statusOf: (name: string) => StackStatus | undefined) {
    this.#statusOf = statusOf;
  }

  /** An equal result stays the same object, so that the pages of the stacks are not rendered again. */
  of(name: string): SharedPromotion | undefined {
    const promoter = this.#promoters.get(name) ?? "";
    const status = this.#statusOf(promoter);
    if (status === undefined) return undefined;
    const last = this.#last.get(promoter);
    if (last?.status === status) return last.promotion;
    const next = sharePromotion(status);
    const promotion = dequal(next, last?.promotion) ? last?.promotion : next;
    this.#last.set(promoter, { status, promotion });
    return promotion;
  }

  setStacks(configs: ReadonlyMap<string, StackConfig>): void {
    this.#promoters = findPromoters(configs);
    for (const name of this.#last.keys()) if (!configs.has(name)) this.#last.delete(name);
  }
}

/** The stack that promotes each stack's commits. Of those that are promoted together, it is the first. */
function findPromoters(configs: ReadonlyMap<string, StackConfig>): ReadonlyMap<string, string> {
  const promoters = new Map<string, string>();
  const firstByKey = new Map<string, string>();
  for (const [name, config] of configs) {
    const root = configs.get(rootNameOf(config));
    if (root?.promote === undefined || config.parent?.environment !== undefined) continue;
    const lineage = [name, ...(config.parent?.lineage ?? [])];
    if (lineage.some((each) => configs.get(each)?.parent?.sharesCommit === false)) continue;
    const first = firstByKey.get(promotionKey(root)) ?? root.name;
    firstByKey.set(promotionKey(root), first);
    promoters.set(name, first);
  }
  return promoters;
}

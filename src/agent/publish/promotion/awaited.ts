import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { StackSet } from "../../../core/config/stack-set.ts";
import type { StoredState } from "../../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import type { PromotionLog } from "../../../core/state/status/promotion-log.ts";
import type { RolloutRecord } from "../../../core/state/status/rollout-record.ts";
import type { StackRegistry } from "../../stacks/registry.ts";
import { findRequiredStacks } from "./required-stacks.ts";

/** By stack: the promoting stacks that it counts towards. */
function indexPromoters(stacks: StackSet): ReadonlyMap<string, readonly string[]> {
  const promoters = new Map<string, string[]>();
  for (const config of stacks.all) {
    for (const { name } of findRequiredStacks(stacks, config)) {
      promoters.getOrInsert(name, []).push(config.name);
    }
  }
  return promoters;
}

function readPromoted({ status }: StoredState): PromotionLog["promoted"] {
  return readStatus(status)?.promotionLog?.promoted;
}

/** Whether the stack counts towards a `promote` whose branch is not known to have the record's change. */
export function isAwaitingPromotion(
  config: StackConfig,
  record: RolloutRecord,
  registry: Pick<StackRegistry, "get" | "memos">,
): boolean {
  const stacks = registry.get(config.name)?.setup.stacks.current;
  if (stacks === undefined) return config.promote !== undefined;
  return (registry.memos.call(indexPromoters, stacks).get(config.name) ?? []).some((name) => {
    const stored = registry.get(name)?.state.current?.content;
    const promoted = stored && registry.memos.call(readPromoted, stored);
    if (promoted === undefined) return true;
    const isIncluded =
      record.commit === promoted.commit ||
      Date.parse(record.start) <= Date.parse(promoted.healthyAt);
    return !isIncluded;
  });
}

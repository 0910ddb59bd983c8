import { KEEL } from "../../catalogue/delivery/automation.ts";
import { compileAllowRule, type StackConfig } from "../../config/agent-config.ts";
import { matchesManager } from "../../drift/ownership/rules/field-managers.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";

/** Whether Keel updates the workload's images, and no rule of the stack lets it. */
export function usesKeel(body: JsonObject, stack: StackConfig): boolean {
  const policy = annotationOf(body, KEEL.policyKey) ?? labelOf(body, KEEL.policyKey) ?? "";
  return !["", "never"].includes(policy) && !allowsManager(stack, KEEL.manager);
}

export function allowsManager({ ownership }: StackConfig, manager: string): boolean {
  return ownership.allow.some((each) => matchesManager(compileAllowRule(each).manager, manager));
}

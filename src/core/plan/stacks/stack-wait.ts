import { type ReasonCode, STACK_ORIGIN } from "../../rollout/verdict.ts";
import type { StackWait } from "../model/snapshot.ts";
export function createStackWait(name: string, reason: ReasonCode, have: string): StackWait {
  const to = { group: "", kind: "Stack", namespace: "", name };
  return {
    blocker: { to, gate: "rolled-out", origin: STACK_ORIGIN, reason, want: "rolled out", have },
  };
}

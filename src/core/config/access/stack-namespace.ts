import type { StackConfig } from "../agent-config.ts";

/** The namespace in which users' rights on the stack are reviewed. */
export function accessNamespaceOf(stack: StackConfig, agentNamespace: string): string {
  return (
    stack.parent?.declaredNamespace ?? (stack.lacksNamespace ? agentNamespace : stack.namespace)
  );
}

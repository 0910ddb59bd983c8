import type { StackConfig } from "../../../core/config/agent-config.ts";
import { listSecretUses, type SecretUse } from "../../../core/config/secret-refs.ts";
import { type AccessRule, SECRET } from "./access-rule.ts";

/** Access to the stack's credentials and keys that are read with the agent's account. */
export function agentSecretAccess(stack: StackConfig): readonly AccessRule[] {
  return listSecretUses(stack)
    .filter(({ ref }) => ref.account === undefined)
    .map(toRule);
}

/**
 * Access to the credentials and keys that are read with the stack's service account, including those of its
 * children.
 */
export function tenantSecretAccess(
  stack: StackConfig,
  otherStacks: readonly { readonly stack: StackConfig }[],
): readonly AccessRule[] {
  if (stack.serviceAccount === undefined) return [];
  const { name, namespace } = stack.serviceAccount;
  return [stack, ...otherStacks.map((each) => each.stack)]
    .flatMap(listSecretUses)
    .filter(({ ref: { account } }) => account?.name === name && account.namespace === namespace)
    .map(toRule);
}

function toRule({ ref: { namespace, name } }: SecretUse): AccessRule {
  return { ...SECRET, namespace, name, verbs: ["get"] };
}

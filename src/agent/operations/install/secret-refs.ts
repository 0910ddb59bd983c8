import { PROFILE_BY_TOOL } from "../../../core/catalogue/profiles/profiles.ts";
import { ownAndInheritedTools } from "../../../core/compat/tools/tools.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { isSshUrl } from "../../../core/config/git/address.ts";
import { listSecretUses, type SecretUse } from "../../../core/config/secret-refs.ts";
import { KNOWN_HOSTS_NAME } from "../../../core/config/surroundings/credentials.ts";
import { type AccessRule, type AccessRules, SECRET } from "./access-rule.ts";

/** Access to the stack's credentials and keys that are read with the agent's account. */
export function agentSecretAccess(stack: StackConfig): AccessRules {
  return listSecretUses(stack)
    .filter(({ ref }) => ref.account === undefined)
    .flatMap((use) => toRules(use, stack));
}

/**
 * Access to the credentials and keys that are read with the stack's service account, including those of its
 * children.
 */
export function tenantSecretAccess(
  stack: StackConfig,
  otherStacks: readonly { readonly stack: StackConfig }[],
): AccessRules {
  if (stack.serviceAccount === undefined) return [];
  const { name, namespace } = stack.serviceAccount;
  return [stack, ...otherStacks.map((each) => each.stack)]
    .flatMap(listSecretUses)
    .filter(({ ref: { account } }) => account?.name === name && account.namespace === namespace)
    .flatMap((use) => toRules(use, stack));
}

/** Argo CD keeps the host keys for all its SSH Secrets in one ConfigMap. */
function toRules(
  { ref: { namespace, name }, url = "" }: SecretUse,
  stack: StackConfig,
): AccessRule[] {
  const rule = { ...SECRET, namespace, name, verbs: ["get"] };
  const profiles = ownAndInheritedTools(stack).map((tool) => PROFILE_BY_TOOL[tool.name]);
  const needsHostKeys = isSshUrl(url) && profiles.some(({ hasSharedLogins }) => hasSharedLogins);
  return needsHostKeys ? [rule, { ...rule, kind: "ConfigMap", name: KNOWN_HOSTS_NAME }] : [rule];
}

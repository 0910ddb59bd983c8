// The author of a pull request controls its environment's files, so that gets only what
// `children.pullRequests` grants.

import type { Problem } from "../../model/base/problem.ts";
import { type StackConfig, toolChildDefaultsOf } from "../agent-config.ts";
import { inputSourcesOf } from "../input-sources.ts";
import { listSecretUses } from "../secret-refs.ts";
import { isInEnvironmentNamespaces } from "./settings.ts";

/** The settings that an environment inherits: no key, no variable, and the administrator's account. */
export function confineToEnvironment(parent: StackConfig): StackConfig {
  const { onFailure, ...defaults } = toolChildDefaultsOf(parent);
  // A revert would be proposed for the branch that the pull request has not reached.
  const limits = {
    decryption: undefined,
    onFailure: onFailure && { ...onFailure, pullRequest: false },
  };
  return {
    ...parent,
    ...limits,
    serviceAccount: parent.environments?.serviceAccount,
    substitute: undefined,
    ...(parent.parent && { parent: { ...parent.parent, defaults: { ...defaults, ...limits } } }),
  };
}

/**
 * The set's template is reviewed, but what an environment declares in turn may come from the pull request.
 * @param own The declaration's own settings.
 */
export function checkEnvironment(
  parent: StackConfig,
  child: StackConfig,
  own: StackConfig,
): Omit<Problem, "where"> | undefined {
  if (child.parent?.environment === undefined) return undefined;
  if (child.environments === undefined) {
    const expected = "children.pullRequests in the agent's configuration";
    return {
      what: "environments for pull requests are not enabled",
      expected,
      needsConfiguration: true,
    };
  }
  if (parent.parent?.environment === undefined) return undefined;
  const denied = [
    ...listSecretUses(own).map(({ ref }) => ref.namespace),
    ...inputSourcesOf(child).map(({ namespace }) => namespace),
    ...[child.helm.storageNamespace].filter((each) => each !== undefined),
  ].find((namespace) => !isInEnvironmentNamespaces(child, namespace));
  if (denied === undefined) return undefined;
  return {
    what: `an environment may not read the namespace ${denied}`,
    expected: "a namespace of children.pullRequests.namespaces",
  };
}

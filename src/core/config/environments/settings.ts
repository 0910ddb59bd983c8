import { joinWithStars } from "../../model/base/glob.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import type { StackConfig } from "../agent-config.ts";
import { inferForge } from "../values/forge-address.ts";
import { repositoryKey } from "../values/git.ts";
import { pullRequestKey } from "./pull-request.ts";

type Stack = Pick<StackConfig, "environments" | "parent">;

/** A repository as a generator or provider names it. */
interface NamedRepository {
  readonly forge: string;
  /** Any URL on the forge's server. */
  readonly server: string;
  readonly repository: string;
}

/** Why a stack may declare no environments, as a phrase that follows the name of its set. */
export function refuseEnvironments({
  environments,
  parent,
}: Stack): { readonly what: string; readonly expected: string } | undefined {
  if (parent?.environment !== undefined) {
    return { what: "lists pull requests inside an environment", expected: "the set outside it" };
  }
  if (environments !== undefined) return undefined;
  return {
    what: "makes an environment for each pull request, which is not enabled",
    expected:
      "children.pullRequests with a serviceAccount and namespaces, in the agent's configuration",
  };
}

/** The entry of `children.pullRequests.repositories` that Git means. No request goes to the server that Git names. */
export function findListedRepository(stack: Stack, named: NamedRepository): Checked<string> {
  const refusal = refuseEnvironments(stack);
  if (refusal !== undefined) return invalid(refusal.what, refusal.expected);
  const { forge, repositories = [] } = stack.environments ?? {};
  if (forge?.forge !== named.forge || hostOf(named.server) !== hostOf(forge.api)) {
    return invalid(
      `lists the pull requests of another forge, ${named.forge} at ${hostOf(named.server)}`,
      `${forge?.forge} at ${hostOf(forge?.api ?? "")}, or forge and api in children.pullRequests`,
    );
  }
  const value = repositories.find((each) => each.toLowerCase() === named.repository.toLowerCase());
  if (value !== undefined) return { ok: true, value };
  return invalid(
    `may not list the pull requests of ${named.repository.slice(0, 200)}`,
    "it in children.pullRequests.repositories, in the agent's configuration",
  );
}

/** Whether the URL is that of this repository on the configured forge. */
export function isOnForge(
  { environments }: Stack,
  url: string,
  repository: string | undefined,
): boolean {
  if (environments === undefined || repository === undefined) return false;
  const { forge, api } = environments.forge;
  const inferred = inferForge(url, { forge, api });
  // SSH has a port of its own.
  const isSameServer = /^https?:/i.test(url)
    ? hostOf(url) === hostOf(api)
    : repositoryKey(url)?.split(/[:/]/)[0] === hostOf(api).replace(/:\d+$/, "");
  return isSameServer && inferred.repository?.toLowerCase() === repository.toLowerCase();
}

/** With its port. GitHub serves its API from a subdomain. */
function hostOf(url: string): string {
  const [, host = ""] = /^(?:https?:\/\/)?(?:[^/]*@)?([^/?#]*)/.exec(url.toLowerCase()) ?? [];
  return host.replace(/:443$/, "").replace(/^api\.(?=github\.com$|[\w-]+\.ghe\.com$)/, "");
}

/** True for every namespace if the stack is no environment. */
export function isInEnvironmentNamespaces(stack: Stack, namespace: string): boolean {
  if (stack.parent?.environment === undefined) return true;
  return (stack.environments?.namespaces ?? []).some((pattern) =>
    new RegExp(`^${joinWithStars(pattern.split("*"), ".")}$`).test(namespace),
  );
}

/** What becomes of an environment's claims. `undefined` unless its pull request is known to be closed. */
export function closingOf({
  environments,
  parent,
}: Stack): "keeps-claims" | "deletes-claims" | undefined {
  if (parent?.environment?.isClosed !== true) return undefined;
  return environments?.deleteClaims === true ? "deletes-claims" : "keeps-claims";
}

/** The same for all stacks of one pull request, and empty for a stack that is no environment. */
export function environmentKeyOf({ parent }: Pick<StackConfig, "parent">): string {
  return parent?.environment === undefined ? "" : pullRequestKey(parent.environment);
}

/** Whether `other` is an environment to which `stack` does not belong. Nothing in it may hold `stack`. */
export function isForeignEnvironment(
  other: Pick<StackConfig, "parent">,
  stack: Pick<StackConfig, "parent">,
): boolean {
  const key = environmentKeyOf(other);
  return key !== "" && key !== environmentKeyOf(stack);
}

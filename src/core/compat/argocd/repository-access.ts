import { isInAllow, type StackConfig, toolChildDefaultsOf } from "../../config/agent-config.ts";
import { isSshUrl } from "../../config/git/address.ts";
import {
  authorityOf,
  type ChartSecrets,
  findRepositorySecret,
  findSecretsWithIgnoredKeys,
} from "../../config/surroundings/credentials.ts";
import { type ArgoObject, UNREADABLE_ADVICE } from "../../config/surroundings/objects.ts";
import { IGNORED_REPOSITORY_KEYS } from "../../config/surroundings/settings-keys.ts";
import { checkHostAndPort, findCredentials } from "../../config/values/network.ts";
import { gitUrlOf } from "../../manifests/render/published-chart.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import type { MappingContext } from "../tool.ts";
import type { Diagnostics } from "./diagnostics.ts";

/** Adds a `secretRef` to the keys of a repository, chart or artifact, if Argo CD has one for `url`. */
export type AddCredentials = (keys: JsonObject, url: string) => JsonObject;

/** The Secret is read like any other `secretRef`: at each use, and with the parent's account. */
export function credentialsFor(
  project: string,
  { parent, argo }: Pick<MappingContext, "parent" | "argo">,
  diagnostics: Diagnostics,
): AddCredentials {
  const { source, allow } = toolChildDefaultsOf(parent);
  const mayRead = isInAllow(allow, "Secret", argo.namespace);
  return (keys, url) => {
    // Without a URL, the keys stand for the parent's repository.
    const address = textAt(keys, "url") ?? textAt(keys, "repository") ?? source.url;
    // A tenant must not learn the names of Secrets that its stack may not read.
    if (mayRead) {
      warnOfIgnoredKeys(findSecretsWithIgnoredKeys(argo.repositories, url, project), diagnostics);
    }
    // A chart in Git takes no Secret.
    if (!mayRead || gitUrlOf(address) !== undefined) return keys;
    if (address === source.url || hasConfiguredLogin(parent, address)) return keys;
    const { id } = findRepositorySecret(argo.repositories, url, project) ?? {};
    const unreadable = argo.live?.unreadable.Secret;
    if (id === undefined && unreadable !== undefined) {
      diagnostics.fail(`may need a repository Secret, but ${unreadable}`, UNREADABLE_ADVICE);
    }
    return id ? { ...keys, secretRef: { name: id.name, namespace: id.namespace } } : keys;
  };
}

function warnOfIgnoredKeys(secrets: readonly ArgoObject[], diagnostics: Diagnostics): void {
  for (const { id, unreadKeys = [] } of secrets) {
    for (const key of unreadKeys) {
      const why = IGNORED_REPOSITORY_KEYS.get(key) ?? "Lockstep does not support this key";
      const what = `${key} in the repository Secret ${id.name} is ignored: ${why}`;
      diagnostics.warn(`reads a repository for which ${what}`, what);
    }
  }
}

/**
 * Only a render shows which of these Secrets are used. So a parent with a service account gets none: it
 * would need the right to all of them.
 */
export function findChartSecrets(
  project: string,
  { parent, argo }: MappingContext,
): ChartSecrets | undefined {
  const mayRead = isInAllow(toolChildDefaultsOf(parent).allow, "Secret", argo.namespace);
  if (!mayRead || parent.serviceAccount !== undefined) return undefined;
  const secrets = argo.repositories.flatMap((each): ArgoObject | [] => {
    const { url = "", type = "git", project: owner = "" } = each.data;
    const isForOthers = type === "git" || !["", project].includes(owner);
    if (isForOthers || !each.hasCredentials || hasConfiguredLogin(parent, url)) return [];
    if (/^https?:/.test(url)) return each;
    // As in `getHelmRepos` of Argo CD's repo server, a registry's Secret covers the paths below it.
    const data = { ...each.data, url: url.replace(/^(?:oci:\/\/)?/, "oci://") };
    return { ...each, type: "repo-creds", data };
  });
  return secrets.length === 0 ? undefined : { project, secrets };
}

/** Whether `source.credentials` has a login for the address's host. It has none for SSH. */
function hasConfiguredLogin({ remotes }: StackConfig, address: string): boolean {
  const server = checkHostAndPort(authorityOf(address));
  if (!server.ok || isSshUrl(address)) return false;
  const { tokenFile, tokenEnv, helper } = findCredentials(remotes.credentials, server.value) ?? {};
  return (tokenFile ?? tokenEnv ?? helper) !== undefined;
}

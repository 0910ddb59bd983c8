// Source: util/db/repository_secrets.go in github.com/argoproj/argo-cd.

import { splitAddress } from "../values/git.ts";
import type { ArgoObject } from "./objects.ts";

/** The Secrets that the chart dependencies of an Application in `project` may log in with. */
export interface ChartSecrets {
  readonly project: string;
  readonly secrets: readonly ArgoObject[];
}

/**
 * The Secret with the credentials for a repository: that of the project, else one without a project,
 * else the template with the longest prefix.
 */
export function findRepositorySecret(
  objects: readonly ArgoObject[],
  url: string,
  project: string,
): ArgoObject | undefined {
  const matches = objects.filter(
    (each) =>
      each.hasCredentials === true &&
      ["", project].includes(each.data["project"] ?? "") &&
      coversUrl(each.type, each.data["url"] ?? "", url),
  );
  const repositories = matches.filter(({ type }) => type === "repository");
  return (
    repositories.find(({ data }) => data["project"] === project) ??
    repositories[0] ??
    matches.toSorted((a, b) => (b.data["url"]?.length ?? 0) - (a.data["url"]?.length ?? 0))[0]
  );
}

/** The Secrets for a repository that set keys which Lockstep ignores, with or without credentials. */
export function findSecretsWithIgnoredKeys(
  objects: readonly ArgoObject[],
  url: string,
  project: string,
): readonly ArgoObject[] {
  return objects.filter(
    ({ type, data, unreadKeys }) =>
      unreadKeys !== undefined &&
      ["", project].includes(data["project"] ?? "") &&
      coversUrl(type, data["url"] ?? "", url),
  );
}

/**
 * Whether a Secret of this type is for `url`. Unlike in Argo CD, a template's prefix ends at a `/`, or
 * with its own `-` or `_`, because anyone may own `git.example.org` or `team-b`.
 */
function coversUrl(type: string, secretUrl: string, url: string): boolean {
  const [prefix, key] = [toKey(secretUrl), toKey(url)];
  if (type === "repository") return key === prefix;
  const start = /[^/]\/[^/].*[-_]$/.test(prefix) ? prefix : `${prefix}/`;
  return `${key}/`.startsWith(start) && !/\/\.\.(?:\/|$)|%2e|%2f|\\/.test(key);
}

/** The host and port of a repository's address, in any of the forms that Argo CD accepts. */
export function authorityOf(url: string): string {
  return toKey(url).replace(/^\w+:\/\/(?:[^/@]*@)?|\/.*/g, "");
}

/** A registry is written with or without `oci://`, and an SSH address in two forms. */
function toKey(url: string): string {
  return splitAddress(url.trim())
    .url.toLowerCase()
    .replace(/^oci:\/\//, "")
    .replace(/^([^/:@]+@[^/:]+)(?::\/?|$)/, "ssh://$1/")
    .replace(/(?:\.git)?\/?$/, "");
}

export const KNOWN_HOSTS_NAME = "argocd-ssh-known-hosts-cm";
export const TLS_CERTIFICATES_NAME = "argocd-tls-certs-cm";

const FLUX_KEYS: Readonly<Record<string, string>> = {
  sshPrivateKey: "identity",
  tlsClientCertData: "tls.crt",
  tlsClientCertKey: "tls.key",
  githubAppEnterpriseBaseUrl: "githubAppBaseURL",
};

/** The data of a repository Secret under Flux's keys. Argo CD takes an empty value as unset. */
export function toFluxKeys(data: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const entries = [...data].filter(([, value]) => value !== "");
  return new Map([
    ...(data.get("password") ? [["username", "x-access-token"] as const] : []),
    ...entries.map(([key, value]) => [FLUX_KEYS[key] ?? key, value] as const),
  ]);
}

import { RENDER_KEYS } from "../children/declarations/self-declaration.ts";
import type { StackTree } from "../children/tree.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { isRemoteUrl } from "../config/git/address.ts";
import { repositoryKey } from "../config/values/git.ts";
import { withoutUnset } from "../config/values/settings.ts";
import { ancestorsOf, normalizeFolder, type TreeEntry } from "../manifests/files/source-tree.ts";
import { setField } from "../manifests/inputs/generated/generated-fields.ts";
import { gitUrlOf } from "../manifests/render/published-chart.ts";
import { sortedUnique, uniqueBy } from "../model/base/collections.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../model/object/json.ts";

/** What a stack needs in its configuration to run a repository of Flux or Argo CD. */
interface Needs {
  readonly hosts: readonly string[];
  readonly repositories: readonly string[];
  readonly serviceAccounts: readonly string[];
  readonly delegates: readonly string[];
  /** The settings of the Flux or Argo CD object that declares the stack's own folder. */
  readonly selfSettings: JsonObject;
}

/** The keys of a declaration that hold a server's URL. Each section may also have a `secretRef`. */
const URL_FIELDS = [
  { section: ["source"], key: "url" },
  { section: ["source", "artifact"], key: "url" },
  { section: ["helm", "chart"], key: "repository" },
] as const;

/**
 * Collects what the children of `tree` need their top-level stack to allow, for `lockstep init`.
 *
 * @param deniedHosts The hosts that renders tried to reach and were denied.
 * @param secretHosts If set, a host that would be sent a Secret is left out unless it is listed
 * here.
 */
export function findRequiredSettings(
  tree: StackTree | undefined,
  deniedHosts: readonly string[],
  secretHosts: readonly string[] | undefined,
): Needs {
  const childrenOfEachParent = [...(tree?.children.values() ?? [])];
  const specs = childrenOfEachParent
    .flatMap(({ declarations }) => declarations)
    .map(({ spec }) => spec);
  const remotes = specs.flatMap((spec) =>
    URL_FIELDS.flatMap(({ section, key }) => {
      const url = textAt(spec, ...section, key);
      if (url === undefined) return [];
      const hasSecret = valueAt(spec, ...section, "secretRef") !== undefined;
      return { url, host: hostOf(gitUrlOf(url) ?? url), hasSecret, isGit: section.length === 1 };
    }),
  );
  const withheldHosts = new Set(
    remotes.flatMap(({ host, hasSecret }) =>
      hasSecret && secretHosts?.includes(host) === false ? host : [],
    ),
  );
  function mayAllow(host: string): boolean {
    return host !== "" && !withheldHosts.has(host);
  }
  const chartAndArtifactHosts = remotes.flatMap(({ host, isGit }) => (isGit ? [] : host));
  const repositories = remotes.filter(
    ({ url, host, isGit }) =>
      isGit && (isRemoteUrl(url) ? mayAllow(host) : url === tree?.stacks[0]?.source.url),
  );
  // An object that declares the top-level stack's own folder does not become a child, so it is in
  // `leftOut`. Search all parents, because an ApplicationSet or an app of apps may contain it.
  const selfSpec =
    childrenOfEachParent
      .flatMap(({ leftOut = [] }) => leftOut)
      .find((each) => each.selfSpec !== undefined)?.selfSpec ?? {};
  return {
    hosts: sortedUnique([...deniedHosts, ...chartAndArtifactHosts].filter(mayAllow)),
    repositories: sortedUnique(repositories.map(({ url }) => url)),
    serviceAccounts: sortedUnique(specs.flatMap((spec) => textAt(spec, "serviceAccount") ?? [])),
    delegates: sortedUnique(tree?.stacks.flatMap((each) => delegateOf(each, tree)) ?? []),
    selfSettings: selfSettingsOf(selfSpec),
  };
}

/** The account of a child stack, if one of its own children names another. */
function delegateOf({ name, parent, serviceAccount }: StackConfig, tree: StackTree): string[] {
  if (parent === undefined || serviceAccount === undefined) return [];
  const account = `${serviceAccount.namespace}/${serviceAccount.name}`;
  const { declarations = [] } = tree.children.get(name) ?? {};
  const namesAnother = declarations.some(
    ({ spec }) => (textAt(spec, "serviceAccount") ?? account) !== account,
  );
  return namesAnother ? [account] : [];
}

/** The keys that a stack takes from the Flux or Argo CD object that declares its own folder. */
export function selfSettingsOf(spec: JsonObject): JsonObject {
  const isApplication = textAt(spec, "source", "conventions") === "argocd";
  const settings = withoutUnset({
    ...Object.fromEntries(RENDER_KEYS.map((key) => [key, spec[key]])),
    namespace: isApplication ? spec["namespace"] : undefined,
    source: withoutUnset({
      directory: valueAt(spec, "source", "directory"),
      submodules: valueAt(spec, "source", "submodules"),
    }),
  });
  return asksForKms(spec) ? { ...settings, decryption: {} } : settings;
}

/** Whether a declaration decrypts without a Secret, and so with the identity of Flux's controller. */
export function asksForKms(spec: JsonObject): boolean {
  return isJsonEqual(spec["decryption"], {});
}

export function withRequiredSettings(
  stack: JsonObject,
  needs: Needs & { readonly aliases: readonly string[] },
): JsonObject {
  const source = { ...objectAt(stack, "source"), ...objectAt(needs.selfSettings, "source") };
  return withEntries(
    { ...stack, ...needs.selfSettings, source },
    {
      "source.allowHosts": needs.hosts,
      "children.aliases": needs.aliases,
      "children.allow.repositories": needs.repositories,
      "children.allow.serviceAccounts": needs.serviceAccounts,
      "children.allow.delegates": needs.delegates,
    },
  );
}

/** Adds a credential helper for each registry that Flux logs in to with a cloud identity. */
export function withCloudLogins(stack: JsonObject, { stacks }: StackTree): JsonObject {
  const logins = stacks.flatMap(({ parent }) => parent?.tool?.missingLogin ?? []);
  const credentials = uniqueBy(logins, ({ host }) => host).map((each) => ({ ...each }));
  return withEntries(stack, { "source.credentials": credentials });
}

/** Appends to the lists of a stack, which are named by their dotted keys. */
export function withEntries(
  stack: JsonObject,
  lists: Readonly<Record<string, readonly Json[]>>,
): JsonObject {
  return Object.entries(lists).reduce((result, [key, added]) => {
    const path = key.split(".");
    const entries = uniqueBy([...listAt(result, ...path), ...added], (each) =>
      JSON.stringify(each),
    );
    return entries.length === 0 ? result : setField(result, path, entries);
  }, stack);
}

/**
 * Guesses `children.aliases`: a URL probably names this repository if at least half of the
 * paths declared for it exist here.
 */
export function findAliases(
  specs: readonly JsonObject[],
  entries: readonly TreeEntry[],
): readonly string[] {
  const existingPaths = new Set(entries.flatMap(({ path }) => [path, ...ancestorsOf(path)]));
  const byUrl = Map.groupBy(specs, (spec) => textAt(spec, "source", "url") ?? "");
  return [...byUrl].flatMap(([url, group]) => {
    const paths = group.flatMap(pathsOf).filter((path) => path !== ".");
    const existingCount = paths.filter((path) => existingPaths.has(path)).length;
    const isThisRepository = existingCount > 0 && existingCount >= paths.length / 2;
    return isThisRepository && isRemoteUrl(url) ? url : [];
  });
}

/** The paths that a declaration reads, up to their first wildcard or template. */
function pathsOf(spec: JsonObject): readonly string[] {
  return [
    textAt(spec, "source", "path") ?? ".",
    ...textsAt(spec, "helm", "valuesFiles").filter((each) => each.startsWith("/")),
    ...collectPathValues(spec["applicationSet"] ?? null),
  ].map((path) => normalizeFolder(path.replace(/(?<![^/])[^/]*[*?[{].*/s, "")));
}

function collectPathValues(value: Json): readonly string[] {
  if (isJsonList(value)) return value.flatMap(collectPathValues);
  if (!isJsonObject(value)) return [];
  return [textAt(value, "path") ?? [], ...Object.values(value).map(collectPathValues)].flat();
}

/** The host of a URL. For an HTTP or OCI URL, it includes the port. */
export function hostOf(url: string): string {
  const authority = /^(?:https?|oci):\/\/([^/@]+)(?:\/|$)/.exec(url.toLowerCase())?.[1];
  return authority ?? repositoryKey(url)?.split("/")[0] ?? "";
}

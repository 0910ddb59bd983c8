import { dequal } from "dequal";
import { folderOf } from "../../manifests/files/source-tree.ts";
import type { RemoteHost } from "../../manifests/render/settings.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { type Mode, weakerOf } from "../../model/base/mode.ts";
import { valueAt } from "../../model/object/json.ts";
import {
  type ChildInfo,
  defaultsOf,
  type SourceConfig,
  type StackConfig,
} from "../agent-config.ts";
import { parseSshAddress } from "../git/address.ts";
import { describeRef } from "../git/ref.ts";
import { withSecretAccount } from "../secret-refs.ts";
import { repositoryOrFolderKey } from "../values/git.ts";
import { checkExternalHost } from "../values/network.ts";
import type { Declaration } from "./declarations.ts";
import { toolsOf } from "./tools.ts";

/** A validated declaration. */
export interface DeclaredStack {
  readonly declaration: Declaration;
  /** Its settings, with defaults for the keys that it does not set. */
  readonly own: StackConfig;
}

export type ChildConfig = StackConfig & { readonly parent: ChildInfo };

/** Whether the declaration sets a key. */
export function sets({ declaration }: DeclaredStack, ...path: readonly string[]): boolean {
  return valueAt(declaration.spec, ...path) !== undefined;
}

/**
 * The settings of a child: its parent's, with those of its declaration on top. `helm` and
 * `kustomize` describe the parent's own files, and are not inherited. `permissions.ts` decides
 * whether the result is allowed.
 */
export function inherit(declarer: StackConfig, declared: DeclaredStack): ChildConfig {
  const { declaration } = declared;
  const own = withSecretAccount(declared.own, declarer.serviceAccount);
  const parent = baseOf(declarer, declaration);
  function choose<Key extends keyof StackConfig>(key: Key): StackConfig[Key] {
    return sets(declared, key) ? own[key] : parent[key];
  }
  const namespace = choose("namespace");
  const sharesCommit = followsParent(declarer.source, declared);
  const info = describeChild(declarer, declared, sharesCommit);
  const source = sharesCommit
    ? declarer.source
    : withSecrets(otherSource(parent, own.source), own.source);
  return {
    ...parent,
    name: own.name,
    parent: info,
    renamedFrom: [],
    source: {
      ...source,
      path:
        info.isChartOnly === true && sharesCommit ? folderOf(declaration.file) : own.source.path,
      conventions: own.source.conventions ?? source.conventions,
      directory: own.source.directory,
      ignore: own.source.ignore ?? (sharesCommit && !info.tool ? source.ignore : undefined),
    },
    ...mergeDecryption(parent, own),
    namespace,
    createNamespace: choose("createNamespace"),
    namespaceMetadata: own.namespaceMetadata,
    helm: own.helm,
    takesOverCrds: own.takesOverCrds,
    kustomize: own.kustomize,
    applicationSet: own.applicationSet,
    commonMetadata: own.commonMetadata,
    substitute: mergeVariables(parent, own),
    serviceAccount: sets(declared, "serviceAccount")
      ? accountOf(declared, namespace)
      : parent.serviceAccount,
    allow: narrowAllow(parent.allow, own.allow),
    ...limitModes(parent, own.mode),
    dependsOn: mergeLists(parent.dependsOn, own.dependsOn),
    windows: mergeWindows(declarer, own, info),
    apply: mergeApply(parent.apply, own.apply, declarer.apply),
    gates: {
      ...own.gates,
      progressDeadlineMs: (sets(declared, "gates", "progressDeadline") ? own : parent).gates
        .progressDeadlineMs,
      unknownVersion: parent.gates.unknownVersion,
    },
    ...(own.onFailure && { onFailure: { ...parent.onFailure, ...own.onFailure } }),
    prune: { ...parent.prune, isEnabled: parent.prune.isEnabled && own.prune.isEnabled },
    associations: [...parent.associations, ...own.associations],
    health: uniqueBy([...own.health, ...parent.health], ({ kind }) => kind),
    ignore: [...parent.ignore, ...own.ignore],
    children:
      info.tool === undefined ? mergeChildren(parent.children, own.children) : parent.children,
    reports: sharesCommit ? parent.reports : withoutValues(parent.reports),
    // The configured stack handles promotion and previews for all its descendants.
    promote: undefined,
    previews: undefined,
  };
}

function describeChild(
  parent: StackConfig,
  declared: DeclaredStack,
  sharesCommit: boolean,
): ChildInfo {
  const { file, tool } = declared.declaration;
  // A tool's object inherits no variables, and so no secrets.
  const { secrets } = declared.declaration.object ?? (tool ? {} : (parent.parent ?? {}));
  const isChartOnly = declared.own.helm.chart !== undefined && !sets(declared, "source", "path");
  const tools = toolsOf(parent).map(({ name }) => name);
  return {
    name: parent.name,
    lineage: [...(parent.parent?.lineage ?? []), parent.name],
    file,
    ...(tool && { tool, defaults: defaultsOf(parent) }),
    ...(tools.length > 0 && { tools }),
    ...(secrets && { secrets }),
    ...inheritSuspension(parent, declared.declaration),
    sharesCommit,
    ...(isChartOnly && { isChartOnly }),
    ...(parent.mode !== "enforce" && { modeMax: parent.mode }),
  };
}

function inheritSuspension(
  { parent }: StackConfig,
  { tool }: Declaration,
): Pick<ChildInfo, "suspendedInGit"> {
  const suspendedInGit = tool?.suspension ?? parent?.suspendedInGit;
  return suspendedInGit === undefined ? {} : { suspendedInGit };
}

/**
 * The settings that a declaration starts from. In Flux and Argo CD, an object takes none from the
 * one that applied it, and may itself apply more of them.
 */
export function baseOf(parent: StackConfig, { tool }: Declaration): StackConfig {
  if (tool === undefined) return parent;
  const { children } = parent;
  return {
    ...parent,
    ...defaultsOf(parent),
    createNamespace: undefined,
    substitute: undefined,
    children: children && { ...children, folders: [] },
  };
}

/** Whether the declaration names no other repository or ref than its parent's. */
function followsParent(source: SourceConfig, declared: DeclaredStack): boolean {
  const own = declared.own.source;
  const setsRef = ["branch", "tag", "semver", "commit", "revision", "artifact"].some((key) =>
    sets(declared, "source", key),
  );
  return (
    repositoryOrFolderKey(own.url) === repositoryOrFolderKey(source.url) &&
    (!setsRef || describeRef(own) === describeRef(source))
  );
}

/** Another repository or ref. The parent's token goes only to the parent's own server. */
function otherSource({ source, remotes }: StackConfig, own: SourceConfig): SourceConfig {
  const { url, branch, tag, semver, commit, revision, artifact, path } = own;
  const location = { url, branch, tag, semver, commit, revision, artifact, path };
  const trust = { verify: source.verify };
  if (url === source.url) return { ...source, ...location };
  if (parseSshAddress(url) !== undefined) {
    const { sshKeyFile, knownHostsFile } = source;
    return { ...location, ...trust, sshKeyFile, knownHostsFile };
  }
  const server = serverOf(url);
  if (server === undefined) return { ...location, ...trust };
  const configured = remotes.credentials.find(
    ({ host }) => host.host === server.host && (host.port ?? server.port) === server.port,
  );
  const isParentServer = dequal(server, serverOf(source.url));
  const { username, tokenFile, tokenEnv, caFile } = configured ?? (isParentServer ? source : {});
  return { ...location, ...trust, username, tokenFile, tokenEnv, caFile };
}

/** A Secret replaces all inherited credentials. */
function withSecrets(
  source: SourceConfig,
  { secretRef, certSecretRef }: SourceConfig,
): SourceConfig {
  const trusted = { ...source, ...(certSecretRef && { certSecretRef }) };
  if (secretRef === undefined) return trusted;
  const tokens = { tokenFile: undefined, tokenEnv: undefined, githubApp: undefined };
  return { ...trusted, ...tokens, sshKeyFile: undefined, secretRef };
}

/** A Secret adds to the inherited keys. It does not give a child the agent's own. */
function mergeDecryption(parent: StackConfig, own: StackConfig): Pick<StackConfig, "decryption"> {
  if (own.decryption?.secretRef === undefined) return {};
  return { decryption: { ...(parent.decryption ?? { hasOnlySecret: true }), ...own.decryption } };
}

function serverOf(url: string): (RemoteHost & { readonly scheme: string }) | undefined {
  const [, scheme = "", authority = ""] = /^(https?):\/\/([^/]+)\//.exec(url.toLowerCase()) ?? [];
  const checked = checkExternalHost(authority);
  if (!checked.ok) return undefined;
  const { host, port = scheme === "https" ? 443 : 80 } = checked.value;
  return { scheme, host, port };
}

/** An account without a namespace is in the child's, which may be inherited. */
function accountOf(
  { declaration, own }: DeclaredStack,
  namespace: string,
): StackConfig["serviceAccount"] {
  const written = valueAt(declaration.spec, "serviceAccount");
  const hasNamespace = typeof written === "string" && written.includes("/");
  return own.serviceAccount && { ...own.serviceAccount, ...(!hasNamespace && { namespace }) };
}

/** The parent's variables come first, and keep their namespace. */
function mergeVariables(parent: StackConfig, own: StackConfig): StackConfig["substitute"] {
  if (parent.substitute === undefined) return own.substitute;
  const inherited = parent.substitute.from.map((each) => ({
    ...each,
    namespace: each.namespace ?? parent.namespace,
  }));
  return {
    vars: { ...parent.substitute.vars, ...own.substitute?.vars },
    from: [...inherited, ...(own.substitute?.from ?? [])],
  };
}

/** An empty list allows everything, so it never replaces the parent's. */
function narrowAllow(
  parent: StackConfig["allow"],
  own: StackConfig["allow"],
): StackConfig["allow"] {
  if (parent === undefined || own === undefined) return own ?? parent;
  const projects = uniqueBy([...(parent.projects ?? []), ...(own.projects ?? [])], (each) =>
    JSON.stringify(each),
  );
  return {
    namespaces: own.namespaces.length > 0 ? own.namespaces : parent.namespaces,
    kinds: own.kinds.length > 0 ? own.kinds : parent.kinds,
    ...(projects.length > 0 && { projects }),
  };
}

/** No kind of a child has a stronger mode than the child, and no child a stronger one than its parent. */
function limitModes(parent: StackConfig, wanted: Mode): Pick<StackConfig, "mode" | "modes"> {
  const mode = weakerOf(parent.mode, wanted);
  return {
    mode,
    modes: parent.modes.map((each) => ({ ...each, mode: weakerOf(each.mode, mode) })),
  };
}

/** Reports go to the configured stack's repository, whose readers may not be those of another source. */
function withoutValues(reports: StackConfig["reports"]): StackConfig["reports"] {
  return { ...reports, values: false, pullRequest: undefined };
}

/** Below a manual stack, every stack is manual, because its declaration is a change of that stack. */
function mergeApply(
  base: StackConfig["apply"],
  { force, selfHeal, manual }: StackConfig["apply"],
  declarer: StackConfig["apply"],
): StackConfig["apply"] {
  return {
    ...base,
    ...(force !== undefined && { force }),
    ...(selfHeal !== undefined && { selfHeal }),
    ...((manual === true || declarer.manual === true) && { manual: true }),
  };
}

/**
 * A child's windows add to its ancestors', so they can only narrow them. The windows of an Application
 * come from its project, and do not concern the objects that it applies.
 */
function mergeWindows(
  declarer: StackConfig,
  own: StackConfig,
  { tool }: ChildInfo,
): StackConfig["windows"] {
  const keepsOwn = tool !== undefined && declarer.parent?.tool !== undefined;
  const inherited = (declarer.windows ?? [])
    .filter(({ inheritedFrom }) => inheritedFrom !== undefined || !keepsOwn)
    .map((each) => ({ ...each, inheritedFrom: each.inheritedFrom ?? declarer.name }));
  return inherited.length === 0 ? own.windows : [...inherited, ...(own.windows ?? [])];
}

function mergeChildren(
  parent: StackConfig["children"],
  own: StackConfig["children"],
): StackConfig["children"] {
  return parent && { ...parent, folders: own?.folders ?? [], from: own?.from ?? [] };
}

function mergeLists(
  parent: readonly string[] | undefined,
  own: readonly string[] | undefined,
): readonly string[] | undefined {
  return own === undefined ? parent : [...new Set([...(parent ?? []), ...own])];
}

import { dequal } from "dequal";
import { ownAndInheritedTools } from "../../compat/tools/tools.ts";
import {
  type ChildInfo,
  configuredDeadlineMsOf,
  type SourceConfig,
  type StackConfig,
  toolChildDefaultsOf,
} from "../../config/agent-config.ts";
import { confineToEnvironment } from "../../config/environments/rights.ts";
import { parseSshAddress } from "../../config/git/address.ts";
import { describeRef, withTagRules } from "../../config/git/ref.ts";
import { withAccount, withSecretAccount } from "../../config/secret-refs.ts";
import { repositoryOrFolderKey } from "../../config/values/git.ts";
import { checkHostAndPort, findCredentials } from "../../config/values/network.ts";
import { folderOf } from "../../manifests/files/source-tree.ts";
import { type RemoteHost, usesAgentKeys } from "../../manifests/render/settings.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { type Mode, weakerOf } from "../../model/base/mode.ts";
import { valueAt } from "../../model/object/json.ts";
import type { Declaration } from "../declarations/declarations.ts";
import { withDefaultBranch } from "../declarations/default-branch.ts";
import { mergeAnalysisGates } from "./gates.ts";
import { hasOwnRights, tenantOf, withoutSecretVariables } from "./tenants.ts";

/** A validated declaration. */
export interface ParsedDeclaration {
  readonly declaration: Declaration;
  /** The declaration's own settings, with schema defaults for the keys that it does not set. */
  readonly own: StackConfig;
}

export type ChildConfig = StackConfig & { readonly parent: ChildInfo };

/** Whether the declaration sets a key. */
export function setsKey({ declaration }: ParsedDeclaration, ...path: readonly string[]): boolean {
  return valueAt(declaration.spec, ...path) !== undefined;
}

/**
 * The settings of a child: its parent's, with those of its declaration on top. Settings that
 * describe the parent's own files, such as `helm` and `kustomize`, are not inherited.
 * `permissions.ts` decides whether the result is allowed.
 */
export function inherit(configuredParent: StackConfig, declared: ParsedDeclaration): ChildConfig {
  const { declaration } = declared;
  const parent = withDefaultBranch(configuredParent, declaration.defaultBranch);
  const inherited = inheritableSettingsOf(parent, declaration);
  const child = mergeSettings(parent, inherited, declared);
  const family = { parent, inherited, child, setsNamespace: setsKey(declared, "namespace") };
  const variables = hasOwnRights(family) ? withoutSecretVariables(inherited) : inherited.substitute;
  return {
    ...child,
    tenant: tenantOf(family),
    substitute: mergeVariables({ ...inherited, substitute: variables }, declared.own),
  };
}

function mergeSettings(
  parent: StackConfig,
  inherited: StackConfig,
  declared: ParsedDeclaration,
): ChildConfig {
  const { declaration } = declared;
  const own = withSecretAccount(declared.own, parent.serviceAccount);
  function ownOrInherited<Key extends keyof StackConfig>(key: Key): StackConfig[Key] {
    return setsKey(declared, key) ? own[key] : inherited[key];
  }
  const namespace = ownOrInherited("namespace");
  const sharesCommit = sharesRepositoryAndRef(parent.source, declared);
  const info = buildChildInfo(parent, declared, sharesCommit);
  const source = sharesCommit
    ? parent.source
    : separateSourceOf(inherited, own.source, declaration);
  return {
    ...inherited,
    name: own.name,
    parent: info,
    renamedFrom: [],
    source: {
      ...source,
      // The values files of a published chart are relative to the declaration.
      path:
        info.isChartOnly === true && sharesCommit ? folderOf(declaration.file) : own.source.path,
      conventions: own.source.conventions ?? source.conventions,
      directory: own.source.directory,
      submodules: submodulesOf(own, inherited),
      ignore: own.source.ignore ?? (sharesCommit && !info.tool ? source.ignore : undefined),
    },
    ...mergeDecryption(inherited, own),
    namespace,
    lacksNamespace: setsKey(declared, "namespace") ? undefined : inherited.lacksNamespace,
    createNamespace: ownOrInherited("createNamespace"),
    namespaceMetadata: own.namespaceMetadata,
    helm: own.helm,
    takesOverCrds: own.takesOverCrds,
    helmRecords: own.helmRecords,
    helmTests: own.helmTests,
    disabledHooks: own.disabledHooks,
    installRetries: own.installRetries,
    kustomize: own.kustomize,
    applicationSet: own.applicationSet,
    resourceSet: own.resourceSet,
    commonMetadata: own.commonMetadata,
    serviceAccount: setsKey(declared, "serviceAccount")
      ? declaredAccountOf(declared, namespace)
      : inherited.serviceAccount,
    allow: narrowAllow(inherited.allow, own.allow),
    ...limitModes(inherited, own.mode),
    dependsOn: mergeLists(inherited.dependsOn, own.dependsOn),
    windows: mergeWindows(parent, own, info),
    apply: mergeApply(inherited.apply, own.apply),
    gates: {
      ...own.gates,
      progressDeadlineMs: (setsKey(declared, "gates", "progressDeadline") ? own : inherited).gates
        .progressDeadlineMs,
      configuredDeadlineMs: configuredDeadlineMsOf(parent),
      unknownVersion: inherited.gates.unknownVersion,
      inferOrder: own.gates.inferOrder ?? inherited.gates.inferOrder,
      ...mergeAnalysisGates(inherited, { own, info, namespace }),
    },
    ...(own.onFailure && { onFailure: { ...inherited.onFailure, ...own.onFailure } }),
    prune: narrowPrune(inherited.prune, declared),
    associations: [...inherited.associations, ...own.associations],
    health: uniqueBy([...own.health, ...inherited.health], ({ kind }) => kind),
    ignore: [...inherited.ignore, ...own.ignore],
    children:
      info.tool === undefined
        ? mergeChildren(inherited.children, own.children)
        : inherited.children,
    reports: sharesCommit ? inherited.reports : withoutValuesOrPullRequests(inherited.reports),
    ...environmentKeysOf(inherited, info),
    ...mergeVersionPromotion(parent, declared, info),
    // The top-level stack promotes commits and posts previews for all its descendants.
    promote: undefined,
    previews: undefined,
  };
}

function mergeVersionPromotion(
  { name: parent, versionPromotion: above }: StackConfig,
  { declaration, own }: ParsedDeclaration,
  { environment }: ChildInfo,
): Pick<StackConfig, "versionPromotion"> {
  if (environment) return above ? { versionPromotion: undefined } : {};
  const { afterMs = above?.afterMs, to } = own.versionPromotion ?? {};
  if (to !== undefined) return { versionPromotion: { to, afterMs } };
  if (above === undefined) return {};
  const name = declaration.folderName ?? declaration.tool?.id.name ?? own.name;
  const named = above.to.replaceAll("{name}", name);
  return {
    versionPromotion:
      named === above.to ? { inheritedFrom: parent, ...above } : { to: named, afterMs },
  };
}

/** An environment keeps the administrator's account, and proposes nothing for the branch that it has not reached. */
function environmentKeysOf(
  { reports, serviceAccount }: StackConfig,
  { environment }: ChildInfo,
): Partial<Pick<StackConfig, "reports" | "serviceAccount">> {
  return environment ? { serviceAccount, reports: withoutValuesOrPullRequests(reports) } : {};
}

function submodulesOf(own: StackConfig, inherited: StackConfig): boolean | undefined {
  return own.source.submodules ?? inherited.source.submodules;
}

function buildChildInfo(
  parent: StackConfig,
  declared: ParsedDeclaration,
  sharesCommit: boolean,
): ChildInfo {
  const { file, tool } = declared.declaration;
  // `secrets` are the values to mask. A child inherits them along with its parent's variables. A
  // child declared by a Flux or Argo CD object inherits neither, and masks that object's secrets.
  const { secrets } = declared.declaration.object ?? (tool ? {} : (parent.parent ?? {}));
  const isChartOnly = declared.own.helm.chart !== undefined && !setsKey(declared, "source", "path");
  const tools = ownAndInheritedTools(parent).map(({ name }) => name);
  const environment = parent.parent?.environment ?? declared.declaration.environment;
  const inherited = inheritableSettingsOf(parent, declared.declaration);
  return {
    name: parent.name,
    ...(environment && { environment }),
    lineage: [...(parent.parent?.lineage ?? []), parent.name],
    file,
    ...(tool && { tool, defaults: toolChildDefaultsOf(inherited) }),
    ...readRemediation(declared),
    ...readManualSync(parent, declared),
    ...(tools.length > 0 && { tools }),
    ...(secrets && { secrets }),
    ...inheritSuspension(parent, declared.declaration),
    sharesCommit,
    ...(isChartOnly && { isChartOnly }),
    ...(inherited.mode !== "enforce" && { modeMax: inherited.mode }),
  };
}

function readRemediation({ declaration, own }: ParsedDeclaration): Pick<ChildInfo, "isRemediated"> {
  return declaration.tool && own.onFailure?.rollback === true ? { isRemediated: true } : {};
}

function readManualSync(
  { parent }: StackConfig,
  { declaration, own }: ParsedDeclaration,
): Pick<ChildInfo, "isManualInTool"> {
  const isManual = declaration.tool ? own.apply.manual : parent?.isManualInTool;
  return isManual === true ? { isManualInTool: true } : {};
}

function inheritSuspension(
  { parent: parentInfo }: StackConfig,
  { tool }: Declaration,
): Pick<ChildInfo, "suspendedInGit"> {
  const suspendedInGit = tool ? tool.suspension : parentInfo?.suspendedInGit;
  return suspendedInGit === undefined ? {} : { suspendedInGit };
}

/**
 * The settings that a declaration inherits. Flux and Argo CD objects do not inherit from each
 * other. So a child declared by such an object inherits no variables, and takes its `ChildDefaults`
 * from the nearest ancestor that is not declared that way. It keeps `children.from`, because it may
 * apply further Flux or Argo CD objects.
 */
export function inheritableSettingsOf(
  declaring: StackConfig,
  { tool, environment }: Declaration,
): StackConfig {
  const isFirstOfEnvironment = environment !== undefined && !declaring.parent?.environment;
  const parent = isFirstOfEnvironment ? confineToEnvironment(declaring) : declaring;
  if (tool === undefined) return parent;
  const { children } = parent;
  return {
    ...parent,
    ...toolChildDefaultsOf(parent),
    createNamespace: undefined,
    substitute: undefined,
    children: children && { ...children, folders: [] },
  };
}

function sharesRepositoryAndRef(parentSource: SourceConfig, declared: ParsedDeclaration): boolean {
  const own = declared.own.source;
  const setsRef = ["branch", "tag", "semver", "commit", "revision", "artifact"].some((key) =>
    setsKey(declared, "source", key),
  );
  const [ownCheck, parentCheck] = [own, parentSource].map(
    ({ artifact }) => artifact?.verify && withAccount(artifact.verify, undefined),
  );
  return (
    repositoryOrFolderKey(own.url) === repositoryOrFolderKey(parentSource.url) &&
    (!setsRef || describeRef(own) === describeRef(parentSource)) &&
    // The parent's artifact has not passed a check that only the child asks for.
    (ownCheck === undefined || dequal(ownCheck, parentCheck))
  );
}

function separateSourceOf(
  inherited: StackConfig,
  own: SourceConfig,
  { tool }: Declaration,
): SourceConfig {
  const source = withSecretRefs(withInheritedAccess(inherited, own), own);
  return withTagRules(source, tool?.name ?? own.conventions);
}

/**
 * The source of a child in another repository or ref. With the inherited URL, it keeps all
 * inherited credentials. Another SSH URL gets the inherited SSH key. Another HTTP(S) URL gets its
 * host's entry in `source.credentials`, or else the inherited token or GitHub App if the server is
 * the same.
 */
export function withInheritedAccess(
  { source, remotes }: StackConfig,
  own: SourceConfig,
): SourceConfig {
  const { url, branch, tag, semver, commit, revision, artifact, path } = own;
  const location = { url, branch, tag, semver, commit, revision, artifact, path };
  const verification = { verify: source.verify };
  if (url === source.url) return { ...source, ...location };
  if (parseSshAddress(url) !== undefined) {
    const { sshKeyFile, knownHostsFile } = source;
    return { ...location, ...verification, sshKeyFile, knownHostsFile };
  }
  const server = serverOf(url);
  if (server === undefined) return { ...location, ...verification };
  const hostCredentials = findCredentials(remotes.credentials, server);
  // A helper is for the registry of a host that also serves Git.
  const isInherited =
    dequal(server, serverOf(source.url)) &&
    (hostCredentials === undefined || hostCredentials.helper !== undefined);
  const {
    username = own.username,
    tokenFile,
    tokenEnv,
    caFile,
  } = isInherited ? source : (hostCredentials ?? {});
  const githubApp = isInherited ? source.githubApp : undefined;
  return { ...location, ...verification, username, tokenFile, tokenEnv, caFile, githubApp };
}

/**
 * Applies the child's `secretRef` and `certSecretRef`. A `secretRef` replaces the inherited token,
 * GitHub App and SSH key.
 */
function withSecretRefs(
  source: SourceConfig,
  { secretRef, certSecretRef }: SourceConfig,
): SourceConfig {
  const sourceWithCertificate = { ...source, ...(certSecretRef && { certSecretRef }) };
  if (secretRef === undefined) return sourceWithCertificate;
  const noTokens = { tokenFile: undefined, tokenEnv: undefined, githubApp: undefined };
  return { ...sourceWithCertificate, ...noTokens, sshKeyFile: undefined, secretRef };
}

/** A child's `decryption.secretRef` replaces the inherited one, and adds to the other inherited keys. */
function mergeDecryption(
  { decryption }: StackConfig,
  own: StackConfig,
): Pick<StackConfig, "decryption"> {
  if (own.decryption?.secretRef === undefined) return {};
  const inheritsAgentKeys = decryption !== undefined && usesAgentKeys(decryption);
  return {
    decryption: {
      ...decryption,
      ...own.decryption,
      ...(inheritsAgentKeys && { inheritsAgentKeys }),
    },
  };
}

function serverOf(url: string): (RemoteHost & { readonly scheme: string }) | undefined {
  const [, scheme = "", authority = ""] = /^(https?):\/\/([^/]+)\//.exec(url.toLowerCase()) ?? [];
  const checked = checkHostAndPort(authority);
  if (!checked.ok) return undefined;
  const { host, port = scheme === "https" ? 443 : 80 } = checked.value;
  return { scheme, host, port };
}

/**
 * The declared service account. If the declaration gives only a name, the account is in the child's
 * namespace, which may be inherited.
 */
function declaredAccountOf(
  { declaration, own }: ParsedDeclaration,
  namespace: string,
): StackConfig["serviceAccount"] {
  const declaredAccount = valueAt(declaration.spec, "serviceAccount");
  const hasNamespace = typeof declaredAccount === "string" && declaredAccount.includes("/");
  return own.serviceAccount && { ...own.serviceAccount, ...(!hasNamespace && { namespace }) };
}

/**
 * The child's variables override the parent's. An inherited `substitute.from` entry without a
 * namespace is still read from the parent's namespace, not the child's.
 */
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

/**
 * Combines `allow` lists. The child's `namespaces` and `kinds` replace the inherited ones unless
 * they are empty, which would lift the limit. `permissions.ts` rejects entries that the parent does
 * not allow. Argo CD `projects` accumulate, and a write must satisfy all of them.
 */
function narrowAllow(
  inherited: StackConfig["allow"],
  own: StackConfig["allow"],
): StackConfig["allow"] {
  if (inherited === undefined || own === undefined) return own ?? inherited;
  const projects = uniqueBy([...(inherited.projects ?? []), ...(own.projects ?? [])], (each) =>
    JSON.stringify(each),
  );
  return {
    namespaces: own.namespaces.length > 0 ? own.namespaces : inherited.namespaces,
    kinds: own.kinds.length > 0 ? own.kinds : inherited.kinds,
    ...(projects.length > 0 && { projects }),
  };
}

/** Each number of the limit is capped at the inherited one. */
function narrowPrune(
  inherited: StackConfig["prune"],
  declared: ParsedDeclaration,
): StackConfig["prune"] {
  const own = declared.own.prune;
  function lowerOf(key: string, field: "objectsMax" | "percentMax"): number {
    const isSet = setsKey(declared, "prune", "limit", key);
    return isSet ? Math.min(own[field], inherited[field]) : inherited[field];
  }
  return {
    ...inherited,
    isEnabled: inherited.isEnabled && own.isEnabled,
    objectsMax: lowerOf("objects", "objectsMax"),
    percentMax: lowerOf("percent", "percentMax"),
  };
}

/** Caps the child's `mode` at its parent's. The result also caps the inherited per-kind `modes`. */
export function limitModes(
  parent: StackConfig,
  declaredMode: Mode,
): Pick<StackConfig, "mode" | "modes"> {
  const mode = weakerOf(parent.mode, declaredMode);
  return {
    mode,
    modes: parent.modes.map((each) => ({ ...each, mode: weakerOf(each.mode, mode) })),
  };
}

/**
 * Omits field values from the drift reports of a child in another repository or ref, and turns off
 * its pull requests. Both go to the top-level stack's repository, whose readers may have no access
 * to the child's repository.
 */
function withoutValuesOrPullRequests(reports: StackConfig["reports"]): StackConfig["reports"] {
  return { ...reports, values: false, pullRequest: undefined };
}

/** Overrides the inherited `apply` settings with the child's, which cannot turn `manual` off. */
function mergeApply(
  inherited: StackConfig["apply"],
  { force, selfHeal, manual }: StackConfig["apply"],
): StackConfig["apply"] {
  return {
    ...inherited,
    ...(force !== undefined && { force }),
    ...(selfHeal !== undefined && { selfHeal }),
    ...(manual === true && { manual: true }),
  };
}

/**
 * A child must satisfy its ancestors' deployment windows as well as its own. The windows of an Argo
 * CD Application come from its project, and are not passed on to the Applications that it applies.
 */
function mergeWindows(
  parent: StackConfig,
  own: StackConfig,
  { tool }: ChildInfo,
): StackConfig["windows"] {
  const skipsParentsOwnWindows = tool !== undefined && parent.parent?.tool !== undefined;
  const inherited = (parent.windows ?? [])
    .filter(({ inheritedFrom }) => inheritedFrom !== undefined || !skipsParentsOwnWindows)
    .map((each) => ({ ...each, inheritedFrom: each.inheritedFrom ?? parent.name }));
  return inherited.length === 0 ? own.windows : [...inherited, ...(own.windows ?? [])];
}

function mergeChildren(
  parent: StackConfig["children"],
  own: StackConfig["children"],
): StackConfig["children"] {
  if (parent === undefined) return undefined;
  const { nameFrom: _, name: __, ...limits } = parent;
  const { folders = [], from = [], nameFrom, name } = own ?? {};
  return { ...limits, folders, from, ...(nameFrom && { nameFrom }), ...(name && { name }) };
}

function mergeLists(
  parent: readonly string[] | undefined,
  own: readonly string[] | undefined,
): readonly string[] | undefined {
  return own === undefined ? parent : [...new Set([...(parent ?? []), ...own])];
}

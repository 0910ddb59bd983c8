// The configuration as the rest of Lockstep uses it. The types are derived from `schema/schema.ts`,
// so a new key needs no line here unless `parsing/parser.ts` renames or computes it.

import type { ToolName } from "../catalogue/delivery/tool-names.ts";
import type { DisabledHooks, HelmTests } from "../catalogue/profiles/profiles.ts";
import type { FightRules } from "../drift/fights/fight.ts";
import type { AllowRule } from "../drift/ownership/rules/allow-rules.ts";
import { compileManagerPattern } from "../drift/ownership/rules/field-managers.ts";
import type { DataObject } from "../manifests/inputs/data-objects.ts";
import type {
  DecryptionSettings,
  HelmSettings,
  RemoteHost,
  RemoteSettings,
  SecretRefs,
} from "../manifests/render/settings.ts";
import type { Mode } from "../model/base/mode.ts";
import type { Problem } from "../model/base/problem.ts";
import type { JsonObject } from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import type { Association } from "../rollout/graph/associations/association-index.ts";
import type { RestartSettings } from "../rollout/restart/rules.ts";
import type { ChildRecord } from "../state/records/child-record.ts";
import type { SourceRef } from "./git/ref.ts";
import type { ConfigFile, ConfigFileStack } from "./schema/schema.ts";
import type { ClusterMetadata } from "./surroundings/cluster.ts";
import type { ChartSecrets } from "./surroundings/credentials.ts";
import type { ArgoContext } from "./surroundings/model.ts";
import type { DeploymentWindow } from "./windows/window.ts";

export type { ListenAddress } from "./values/network.ts";

type Immutable<Value> = { readonly [Key in keyof Value]: Immutable<Value[Key]> };

/** A section of the schema without the keys that normalisation replaces. */
type Without<Section, Key extends keyof Section> = Immutable<Omit<Section, Key>>;

/** The normalised configuration. Times are in milliseconds. Paths are as written, relative to the file. */
export interface AgentConfig extends Without<ConfigFile, "cluster" | "stacks"> {
  readonly cluster: ClusterConfig;
  readonly stacks: readonly StackConfig[];
  /**
   * Set to the agent's `<namespace>/<name>` if a command read this configuration from the cluster. The
   * configuration is then untrusted: no file, variable, host, Secret or service account that it names
   * may be used.
   */
  readonly installed?: string;
  /** Set if it was built for a source on the command line. Its `cluster.name` is then a placeholder. */
  readonly isAdHoc?: true;
}

/** `cluster.name`, then the earlier names. Empty if the configuration names no cluster. */
export function clusterNamesOf({ cluster, isAdHoc }: AgentConfig): readonly string[] {
  return isAdHoc === true ? [] : [cluster.name, ...(cluster.renamedFrom ?? [])];
}

/** The listener for Git webhooks. Exactly one of `secretFile` and `secretEnv` is set. */
export type WebhooksConfig = NonNullable<AgentConfig["agent"]["hooks"]>;

export type AuthConfig = NonNullable<AgentConfig["agent"]["auth"]>;
export type OidcConfig = NonNullable<AuthConfig["oidc"]>;

export type ExternalHost = RemoteHost;

export interface ClusterConfig extends Without<ConfigFile["cluster"], "argocd" | "embedded"> {
  readonly argocd?: ConfigFile["cluster"]["argocd"];
  readonly embedded: Without<ConfigFile["cluster"]["embedded"], "podStart"> & {
    /** How long a simulated pod takes to become ready. */
    readonly podStartMs: number;
  };
}

/** Whether `allow.kinds` has the kind, and `allow.namespaces` the namespace. An empty list has all. */
export function isInAllow(allow: StackConfig["allow"], kind: string, namespace?: string): boolean {
  const { namespaces = [], kinds = [] } = allow ?? {};
  const hasNamespace =
    namespace === undefined || namespaces.length === 0 || namespaces.includes(namespace);
  return hasNamespace && (kinds.length === 0 || kinds.includes(kind));
}

/** The settings that choose a commit's files: `source.path`, and the globs of `source.directory`. */
export function describeSourcePath({ source }: Pick<StackConfig, "source">): string {
  const { include, exclude } = source.directory ?? {};
  return [source.path, include && `include ${include}`, exclude && `exclude ${exclude}`]
    .filter(Boolean)
    .join(", ");
}

/** Whether the stack renders an ApplicationSet, a ResourceSet or `children.roots` instead of its folder. */
export function isSetStack(stack: StackConfig): boolean {
  const { applicationSet, resourceSet, hasOnlyRoots, parent } = stack;
  return (applicationSet ?? resourceSet) !== undefined || (hasOnlyRoots === true && !parent);
}

export interface StackConfig
  extends NormalisedStackKeys,
    Without<ConfigFileStack, keyof NormalisedStackKeys & keyof ConfigFileStack> {}

/** The stack keys that differ in shape from the configuration file, or are not in it. */
interface NormalisedStackKeys {
  /** Set for a child stack. Apart from the parent's `name`, its fields describe the child. */
  readonly parent?: ChildInfo;
  /** Set for a child with other rights than its top-level stack, and for the stacks below it. */
  readonly tenant?: Tenant | undefined;
  /** With `agent.auth`: set if `namespace` is only the default, so that rights apply in the agent's. */
  readonly lacksNamespace?: true | undefined;
  /** Set for a stack with `children.roots` and no `source.path`, and for the stacks below it. */
  readonly hasOnlyRoots?: true;
  /** Set for a parent and the stacks below it, if the cluster has labels or annotations. */
  readonly clusterMetadata?: ClusterMetadata;
  /** The texts of `withheldValuesFile` that may reach the stack or those below it. Never show them. */
  readonly withheldTexts?: readonly string[];
  /** `cluster.name`. Set if the stack reads Argo CD Applications, to match `destination.name`. */
  readonly clusterName?: string;
  /** `cluster.argocd`. Set for a parent and the stacks below it. */
  readonly argocd?: NonNullable<ClusterConfig["argocd"]>;
  readonly applicationSet?: { readonly namespace: string; readonly spec: JsonObject } | undefined;
  readonly source: SourceConfig;
  /** `source.allowHosts` and `source.credentials`. */
  readonly remotes: RemoteSettings;
  readonly helm: HelmSettings;
  readonly decryption?: DecryptionSettings | undefined;
  /** `helm.takeOverCrds`. It is kept out of `helm`, because it does not affect rendering. */
  readonly takesOverCrds?: boolean | undefined;
  /** `helm.record` and `helm.maxHistory`, which do not affect rendering either. */
  readonly helmRecords?:
    | { readonly record?: boolean | undefined; readonly maxHistory?: number | undefined }
    | undefined;
  /** Set by `helm.test`. It is kept out of `helm`, because it starts no Helm revision. */
  readonly helmTests?: HelmTests | undefined;
  /** `helm.disableHooks` and `helm.installRetries`, which start no Helm revision either. */
  readonly disabledHooks?: DisabledHooks | undefined;
  readonly installRetries?: number | undefined;
  readonly promote?: PromoteConfig | undefined;
  readonly versionPromotion?: VersionPromotion | undefined;
  readonly windows?: readonly DeploymentWindow[] | undefined;
  /** The service account to impersonate in every request for the stack's objects. */
  readonly serviceAccount?: { readonly namespace: string; readonly name: string } | undefined;
  readonly gates: Without<ConfigFileStack["gates"], "progressDeadline" | "analysis"> & {
    readonly analysis?: readonly AnalysisCheck[] | undefined;
    readonly progressDeadlineMs: number;
    /** Set for a child: the deadline of its top-level stack, which no declaration can change. */
    readonly configuredDeadlineMs?: number;
    /** `helm.wait: false`. It is kept out of `helm`, because it does not affect rendering. */
    readonly startsPostHooksAtOnce?: true;
  };
  /** The stack's associations, including those derived from `secrets.references`. */
  readonly associations: readonly Association[];
  readonly external: Without<ConfigFileStack["external"], "poll"> & { readonly pollMs: number };
  readonly prune: {
    readonly isEnabled: boolean;
    readonly objectsMax: number;
    readonly percentMax: number;
    /** `prune.allowKinds`: the protected kinds that may be pruned. */
    readonly kinds: readonly string[];
  };
  readonly ownership: Without<ConfigFileStack["ownership"], "strict"> & {
    readonly isStrict?: boolean;
  };
  readonly fights: FightRules;
  /** The forge whose pull requests are previewed; `undefined` if previews are off. */
  readonly previews?: (PullRequestConfig & { readonly commitStatus: boolean }) | undefined;
  /** `children.pullRequests`. All descendants inherit it. */
  readonly environments?: EnvironmentsConfig | undefined;
  readonly onFailure?:
    | (Immutable<NonNullable<ConfigFileStack["onFailure"]>> & {
        /** Set if `onFailure.pullRequest` is true. */
        readonly forge?: PullRequestConfig | undefined;
      })
    | undefined;
  readonly secrets: RestartSettings;
  readonly reports: ReportsConfig;
}

/** What belongs to a child with rights of its own, and to its descendants with the same rights. */
export interface Tenant {
  /** `undefined` if only `allow.projects` limits them. */
  readonly namespaces: readonly string[] | undefined;
  /** The Secrets with keys or a Git login that their declarations name, as `namespace/name`. */
  readonly secrets: readonly string[];
}

/**
 * Where a child stack comes from. A child restarts whenever its settings change, so this holds no
 * commit, which would restart the child on every push.
 */
export interface ChildInfo {
  /** The parent's name. */
  readonly name: string;
  /** The names of all ancestors, from the top-level stack down to the parent. */
  readonly lineage: readonly string[];
  /** The file or folder that declares the child. */
  readonly file: string;
  /** Set if a Flux or Argo CD object declares the child. */
  readonly tool?: ToolOrigin;
  /** Set if that is a HelmRelease whose own remediation turns `onFailure.rollback` on. */
  readonly isRemediated?: true;
  /** Set if that is an Application without automated sync, or if one has removed the child or has its Stack document. */
  readonly isManualInTool?: true;
  /**
   * Set whenever `tool` is. It holds the settings of the nearest ancestor that is not declared by a
   * Flux or Argo CD object.
   */
  readonly defaults?: ChildDefaults;
  /** Set if the child, or an ancestor, runs for a pull request. */
  readonly environment?: PullRequestOrigin;
  /** The GitOps tools (`flux`, `argocd`) that any ancestor lists in `children.from`. */
  readonly tools?: readonly ToolName[];
  /** The secret values in the child's values, variables and patches. Never show or hash them. */
  readonly secrets?: readonly string[];
  /**
   * The ConfigMaps and Secrets with the child's variables and Helm values, if an ancestor has them in
   * Git. Their data may be secret too.
   */
  readonly dataObjects?: readonly DataObject[];
  /** What Argo CD's Secrets and settings say about the child. */
  readonly argocd?: ArgoContext;
  /** Whether the child syncs the same commit as its parent, rather than another repository or ref. */
  readonly sharesCommit: boolean;
  /**
   * Set if the child has `helm.chart` (from a chart repository or registry) and no `source.path`. Only
   * its values files come from Git.
   */
  readonly isChartOnly?: true;
  /**
   * The parent's mode, unless that is `enforce`. It caps the mode that an annotation can give to one of
   * the child's objects.
   */
  readonly modeMax?: Mode;
  /**
   * Set while the Flux or Argo CD object of this child is suspended in Git, or that of the parent of a
   * Stack document. The value is a sentence that names the suspending field.
   */
  readonly suspendedInGit?: string;
  /** For a child that has no valid settings: the namespace that it asks for, if its parent allows that. */
  readonly declaredNamespace?: string;
  /** What the state ConfigMap records about the child. */
  readonly record?: ChildRecord;
  /** Set once no parent declares the child. It has no manifests, and ends by deleting its state. */
  readonly isRemoved?: true;
  /**
   * Set for a child that no longer declares children, while its former children still have state
   * ConfigMaps.
   */
  readonly hasFormerChildren?: true;
  /** The child's name before a rename. The child takes over the inputs that are stored under that name. */
  readonly formerName?: string;
  /** Set while the declaration is invalid. No new commit is applied, and nothing is pruned. */
  readonly invalid?: {
    readonly problems: readonly Problem[];
    /**
     * Set while the declaration refers to a missing Flux or Argo CD object, which may be in a stack
     * that has not read its first commit yet.
     */
    readonly isWaiting?: true;
    /** Set while the parent has no revision. The child is then only listed, and reads no commit. */
    readonly isParentUnread?: true;
    /** Whether the child runs with the settings of its last valid declaration. */
    readonly hasLastGood: boolean;
    /**
     * Set if the child's settings were restored from its state ConfigMap, which is enough to enforce
     * the recorded revision. `partial` means that they lack the values, variables and patches,
     * which are stored in a separate Secret. Without `hasLastGood` or `restored`, nothing is
     * rendered.
     */
    readonly restored?: "complete" | "partial";
  };
}

/**
 * The settings that a Flux or Argo CD object does not pass on to the objects that it applies. A child
 * declared by such an object takes them from the nearest ancestor that is not declared that way.
 */
export type ChildDefaults = Pick<
  StackConfig,
  | "allow"
  | "apply"
  | "decryption"
  | "gates"
  | "health"
  | "ignore"
  | "mode"
  | "modes"
  | "namespace"
  | "onFailure"
  | "prune"
  | "source"
  | "tenant"
>;

/** The settings that this stack's Flux or Argo CD children start from. See `ChildDefaults`. */
export function toolChildDefaultsOf(stack: StackConfig): ChildDefaults {
  const { allow, apply, decryption, gates, health, ignore, namespace, prune, source } = stack;
  return (
    stack.parent?.defaults ?? {
      allow,
      apply,
      decryption,
      gates,
      health,
      ignore,
      mode: stack.mode,
      modes: stack.modes,
      namespace,
      onFailure: stack.onFailure,
      prune,
      source,
      tenant: stack.tenant,
    }
  );
}

/** The object of Flux or Argo CD that a child stack was converted from. */
export interface ToolOrigin {
  readonly name: ToolName;
  readonly id: ObjectId;
  /** Whether the child's objects are pruned when the Flux or Argo CD object is removed from Git. */
  readonly prunesOnRemoval: boolean;
  /** Why `prunesOnRemoval` is false, as a phrase that follows the object's name: "has spec.suspend". */
  readonly keptBecause?: string | undefined;
  /** Set while the object is suspended in Git: a sentence that names the suspending field. */
  readonly suspension?: string | undefined;
  /** Set for a Kustomization without `wait`. Flux then judges only what `healthChecks` names. */
  readonly skipsHealth?: true | undefined;
  readonly syncOptions?: ToolSyncOptions | undefined;
  readonly sourceOrder?: SourceOrder | undefined;
  /** Set for an Application of the hub, which is read only for the Applications that it declares. */
  readonly isOnHub?: true | undefined;
  /** The name of the cluster that an ApplicationSet generated the Application for, if it had one. */
  readonly generatedFor?: string | undefined;
  readonly chartSecrets?: ChartSecrets | undefined;
  /** The child still runs if the registry needs no login. */
  readonly missingLogin?: MissingLogin | undefined;
}

/** The options of an Application that no setting of a stack stands for. */
export interface ToolSyncOptions {
  /** Whether the fields that a manifest's annotation ignores are not applied even if Git changes them. */
  readonly respectsIgnoreMarks: boolean;
  /** Whether an approved sync prunes without `--prune`. */
  readonly prunesInEachSync: boolean;
}

/** A registry that has no entry in `source.credentials`, and the helper that can log in to it. */
export interface MissingLogin {
  readonly host: string;
  readonly helper: string;
}

/** The place of a stack among the `sources` of an Application. A later source overrides an earlier one. */
export interface SourceOrder {
  readonly positions: SourcePositions;
  /** The other stacks that have a source after one of this stack's. */
  readonly laterStacks: readonly { readonly name: string; readonly positions: SourcePositions }[];
}

/** Indexes in `sources`. They differ only if a chart and a folder share the stack. */
export interface SourcePositions {
  readonly chart: number;
  readonly folder: number;
}

export interface SourceConfig
  extends SourceRef,
    SecretRefs,
    Without<
      ConfigFileStack["source"],
      "artifact" | "githubApp" | keyof RemoteSettings | keyof SecretRefs
    > {
  readonly githubApp?: GitHubAppConfig | undefined;
}

/** The pull request that a stack runs for. */
export interface PullRequestOrigin {
  /** As in `children.pullRequests.repositories`. */
  readonly repository: string;
  readonly number: number;
  /** Not recorded. A push changes it, so the stack restarts and fetches at once. */
  readonly headCommit?: string | undefined;
  /** Only in a record. Without it, a closed environment is left to a confirmation. */
  readonly endsOnClose?: true | undefined;
  /** Not recorded. Set for a removed environment that has `endsOnClose`, if its pull request is closed. */
  readonly isClosed?: true;
}

interface EnvironmentsConfig {
  readonly serviceAccount: { readonly namespace: string; readonly name: string };
  /** Patterns. */
  readonly namespaces: readonly string[];
  readonly repositories: readonly string[];
  readonly limit: number;
  readonly everyMs: number;
  readonly deleteClaims: boolean;
  readonly commitStatus: boolean;
  readonly forge: PullRequestConfig;
}

export interface PromoteConfig {
  readonly branch: string;
  /** If `undefined`, a commit waits until its rollouts can no longer fail. */
  readonly afterMs: number | undefined;
  /**
   * The head branch of the promotion pull request. If `undefined`, Lockstep pushes directly to
   * `branch`.
   */
  readonly head: string | undefined;
  readonly clusters: readonly WaveCluster[];
}

/** `promote` with `to`. */
export interface VersionPromotion {
  /** A stack's name, or a path from the repository's root. One with `{name}` is only for the children. */
  readonly to: string;
  readonly afterMs: number | undefined;
  /** The ancestor whose target `to` is. This stack's own is its counterpart below that. */
  readonly inheritedFrom?: string;
}

/** An entry of `promote.clusters`. */
export interface WaveCluster {
  readonly name: string;
  readonly keysFile: string;
  readonly branches?: readonly string[] | undefined;
}

/** The `reports` section. In `branch`, `{cluster}` and `{stack}` are already filled in. */
interface ReportsConfig
  extends Without<ConfigFileStack["reports"], "every" | "offer" | "pullRequest"> {
  readonly everyMs: number;
  /** `reports.offer`: how long a reverted manual edit stays in the pull request. */
  readonly proposalMs: number;
  readonly pullRequest: PullRequestConfig | undefined;
}

type ConfigFilePullRequest = NonNullable<ConfigFileStack["reports"]["pullRequest"]>;

/** Where and how the stack's pull request is opened. Exactly one of `githubApp`, `tokenFile` and `tokenEnv` is set. */
export interface PullRequestConfig
  extends Without<ConfigFilePullRequest, "forge" | "api" | "repository"> {
  readonly forge: NonNullable<ConfigFilePullRequest["forge"]>;
  /** The base URL of the API, without a trailing slash. */
  readonly api: string;
  /** `owner/name`. On GitLab, the owner may be a path of groups. */
  readonly repository: string;
  /** The head branch. Its name includes the cluster and the stack, so no other stack uses it. */
  readonly branch: string;
  readonly githubApp?: GitHubAppConfig | undefined;
}

/** The forge on which a top-level stack opens pull requests, both for itself and for its children. */
export function forgeOf({ reports, onFailure }: StackConfig): PullRequestConfig | undefined {
  return reports.pullRequest ?? onFailure?.forge;
}

/** Where a stack's configuration has the keys of its forge, for messages. */
export function forgeSectionOf({ previews, reports }: StackConfig): string {
  return previews !== undefined && reports.pullRequest === undefined
    ? "previews"
    : "reports.pullRequest";
}

/** `source.githubApp`, with the repository on which the app is installed. */
export type GitHubAppConfig = Immutable<NonNullable<ConfigFileStack["source"]["githubApp"]>> &
  Pick<PullRequestConfig, "api" | "repository" | "caFile">;

/** An entry of `gates.analysis`, with either `prometheus` or `http`. `every` is in milliseconds. */
export type AnalysisCheck = Immutable<NonNullable<ConfigFileStack["gates"]["analysis"]>[number]> & {
  /** Set for a check from `children.gates`: the top-level stack, whose rights read its Secret. */
  readonly givenBy?: string;
};

/** An entry of `health`. Each kind appears at most once. */
export type HealthConfig = StackConfig["health"][number];

/** An entry of `ignore`. */
export type IgnoreRuleConfig = StackConfig["ignore"][number];

/** Compiles an entry of `ownership.allow`. Validation has already checked its `manager` pattern. */
export function compileAllowRule(entry: StackConfig["ownership"]["allow"][number]): AllowRule {
  return { ...entry, operation: entry.operation, manager: compileManagerPattern(entry.manager) };
}

/** The `gates.progressDeadline` that the agent's configuration sets for the stack or its top-level stack. */
export function configuredDeadlineMsOf({ gates }: StackConfig): number {
  return gates.configuredDeadlineMs ?? gates.progressDeadlineMs;
}

/** The name of the stack's top-level ancestor, or its own name if it has no parent. */
export function rootNameOf({ name, parent }: Pick<StackConfig, "name" | "parent">): string {
  return parent?.lineage[0] ?? name;
}

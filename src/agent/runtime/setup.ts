import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { type ContentDigest, createContentDigest } from "../../core/changes/content.ts";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { AccessPolicy, mayOverlap } from "../../core/config/access/policy.ts";
import {
  type AgentConfig,
  clusterNamesOf,
  compileAllowRule,
  configuredDeadlineMsOf,
  type IgnoreRuleConfig,
  type StackConfig,
} from "../../core/config/agent-config.ts";
import { compileHealth } from "../../core/config/health-rules.ts";
import { urlOfListener } from "../../core/config/values/network.ts";
import { compileManagerPattern } from "../../core/drift/ownership/rules/field-managers.ts";
import type { IgnoreRule } from "../../core/drift/unmanaged/unmanaged-path.ts";
import type { ProposalRules } from "../../core/edits/proposals/tracking.ts";
import type { Cryptography } from "../../core/model/base/cryptography.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import { KnownCredentials } from "../../core/model/masking/known-credentials.ts";
import { OutputMask } from "../../core/model/masking/output-mask.ts";
import type { ObjectId } from "../../core/model/object/object-id.ts";
import type { FamilyPrunes } from "../../core/plan/model/family.ts";
import { modeRulesOf } from "../../core/plan/model/mode.ts";
import type { StackRules } from "../../core/plan/model/snapshot.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { indexPodTemplatePaths, type RestartRules } from "../../core/rollout/restart/rules.ts";
import { applySetId } from "../../core/state/inventory/apply-set.ts";
import { stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { ContentKeysPort } from "../../ports/content-keys-port.ts";
import type { CredentialsPort } from "../../ports/credentials-port.ts";
import type { EnvironmentForge } from "../../ports/environment-forge.ts";
import type { ExternalPort } from "../../ports/external-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { MetricsPort } from "../../ports/metrics-port.ts";
import type { NotificationPort } from "../../ports/notification-port.ts";
import type { PromotionPort } from "../../ports/promotion-port.ts";
import type { ProposalPorts } from "../../ports/proposal-ports.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import type { Renderer, RetainedLogins } from "../../ports/renderer.ts";
import type { ReportBranchPort } from "../../ports/report-branch-port.ts";
import type { ScriptPort } from "../../ports/script-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StatusReaderPort } from "../../ports/status-reader-port.ts";
import { ScopedCluster } from "./access/scoped-cluster.ts";
import { BackgroundWork } from "./background-work.ts";
import { ConfiguredStacks } from "./configured-stacks.ts";
import { StackHealthRules } from "./health-rules.ts";
import { stackPath } from "./page-paths.ts";
import { fenceCluster, type Term } from "./term.ts";
import { compileToolRules, ignoreMarkScopeOf, installerAllowRules } from "./tool-rules.ts";

export interface StackPorts {
  /**
   * The cluster with the stack's identity and access policy. Every request for an object that Git
   * can name must use it.
   */
  readonly cluster: ScopedCluster;
  /** The cluster with the agent's identity and no access policy, mainly for the agent's state. */
  readonly agentCluster: ClusterPort;
  readonly source: SourcePort;
  readonly reportBranch: ReportBranchPort;
  readonly external: ExternalPort;
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly metrics: MetricsPort;
  readonly digest: Digest;
  readonly contentKeys: ContentKeysPort;
  readonly scripts: ScriptPort;
  /** The forge and branch for pull requests that propose drift. Absent if the stack opens none. */
  readonly proposals?: ProposalPorts | undefined;
  /** Opens the pull requests of reverts and hot-fixes. Absent if the top-level stack has no forge. */
  readonly pullRequests?: PullRequestPorts | undefined;
  /** Opens one of `children.pullRequests.repositories`. The caller closes it. */
  readonly openForge?: ((repository: string) => EnvironmentForge) | undefined;
  readonly promotion?: PromotionPort | undefined;
  /** Reads the reports of `promote.clusters`. */
  readonly statusReader?: StatusReaderPort | undefined;
  /** Reads the reports of all clusters for the page. It keeps no signatures, so no wave may use it. */
  readonly fleetReader?: StatusReaderPort | undefined;
  readonly receivers?: readonly NotificationPort[];
}

/** Closes the connections that belong to one stack. */
export async function closePorts(ports: StackPorts): Promise<void> {
  const { proposals, receivers = [] } = ports;
  const branches = [ports.reportBranch, proposals?.branch, ports.pullRequests, ports.promotion];
  const readers = [ports.statusReader, ports.fleetReader];
  const resources = [ports.source, proposals?.forge, ...readers, ...branches, ...receivers];
  await Promise.all(resources.map(async (each) => each?.close()));
}

/** The ids that follow from a stack's name and its earlier names. */
interface StackIds
  extends Pick<StackRules, "applySetId" | "earlierApplySetIds">,
    Pick<StackSetup, "stateId" | "earlierStateIds"> {}

/**
 * The ports and settings of a stack. They are fixed while it runs; only the set of other stacks may change.
 */
export interface StackSetup extends Omit<SetupOptions, "sha256" | "memos" | "ports" | "clusterAs"> {
  readonly credentials: CredentialsPort;
  /** Everything that the stack publishes passes through it. */
  readonly mask: OutputMask;
  readonly ports: StackPorts;
  readonly background: BackgroundWork;
  readonly cryptography: Cryptography;
  readonly policy: AccessPolicy;
  /** Returns the cluster with the identity and access policy of the given stack. */
  readonly clusterFor: (stack: StackConfig) => ScopedCluster;
  /** For what a user asks for, such as a suspension. Unlike `ports`, these write without a term. */
  readonly userPortsFor: (stack: StackConfig) => Pick<StackPorts, "cluster" | "agentCluster">;
  readonly config: StackConfig;
  readonly rules: StackRules;
  readonly clusterName: string;
  /** See `clusterNamesOf`. */
  readonly clusterNames: readonly string[];
  readonly clusterLabels: Readonly<Record<string, string>>;
  /** Where users open the status page. */
  readonly pageUrl: string;
  /** `agent.pageUrl`. */
  readonly publicUrl: string | undefined;
  /** The address of a stack's page, if `agent.pageUrl` is set. */
  readonly linkTo: (stack: string) => string | undefined;
  readonly agentNamespace: string;
  readonly concurrency: number;
  /** The state ConfigMap. */
  readonly stateId: ObjectId;
  /** The state ConfigMaps of the stack's earlier names. */
  readonly earlierStateIds: readonly ObjectId[];
  /** The ApplySet id for any stack name. */
  readonly applySetIdOf: (stack: string) => string;
  readonly idsOf: (stack: StackConfig) => StackIds;
  /** The other stacks whose namespaces may overlap with this one's. */
  readonly overlappingStacks: () => readonly StackConfig[];
  /** The other stacks that follow the same branch, including those of other tenants. */
  readonly otherStacksOnBranch: () => readonly StackConfig[];
  /** All stacks of the configuration. */
  readonly stacks: ConfiguredStacks;
  /** The setup for planning a stack without publishing anything. */
  readonly readOnlySetupOf: (
    stack: StackConfig,
    overrides?: Partial<Pick<SetupOptions, "stacks" | "openOtherSource" | "openRenderers">>,
  ) => StackSetup;
  readonly proposalRules: ProposalRules;
  /** Digests each list of manifests once, for all parts of the stack. */
  readonly digestManifests: ContentDigest;
  /** What only speeds up the next pass, such as the last plan. It may be cleared between any two passes. */
  readonly workingSet: Memos;
  /** The same for the next render: the renderers, and the files that they have parsed. */
  readonly renderSet: Memos;
  readonly renderers: readonly Renderer[];
  /** Only `LoginRetention` sets it. `renderers` ignore it, so download with those of `renderersOf`. */
  readonly logins: { retained?: RetainedLogins | undefined };
  /**
   * Whether this setup previews an unmerged pull request. If so, placeholders replace all secret
   * values.
   */
  readonly isUnmerged?: boolean;
  /** In a preview: what the other stacks under the same top-level stack would prune. */
  readonly previewedPrunes?: FamilyPrunes | undefined;
  /** In a preview: another stack's content after the merge, if it is known without a render. */
  readonly mergedCheckoutOf?: (
    stack: StackConfig,
  ) => { readonly desired: DesiredState; readonly declarations?: Declarations } | undefined;
}

interface SetupOptions {
  readonly ports: Omit<StackPorts, "cluster" | "agentCluster"> & {
    readonly cluster: ClusterPort;
    readonly cryptography: Cryptography;
  };
  readonly clusterAs: (account: NonNullable<StackConfig["serviceAccount"]>) => ClusterPort;
  readonly version: string;
  /** Without it, the stack's `ports` cannot write to the cluster. */
  readonly term?: Term | undefined;
  /** The default is a fixed set of the stacks in the configuration. */
  readonly stacks?: ConfiguredStacks | undefined;
  /** By default, no credential is known. */
  readonly credentials?: CredentialsPort | undefined;
  /** SHA-256 of a text in base64url without padding. */
  readonly sha256: (text: string) => string;
  /**
   * A cache of stack ids. The stacks of a process share it, because each needs the ids of all the
   * others.
   */
  readonly memos: Memos;
  /** Opens the repository of another stack of the configuration. @throws {SourceError} */
  readonly openOtherSource: (otherStack: StackConfig) => SourcePort;
  readonly openRenderers: (stack: StackConfig, retained?: RetainedLogins) => readonly Renderer[];
  /** For files that may be another cluster's: these decrypt nothing. The default is `openRenderers`. */
  readonly openKeylessRenderers?: ((stack: StackConfig) => readonly Renderer[]) | undefined;
}

function compileIgnoreRule({
  manager,
  until,
  path,
  pointer,
  ...rule
}: IgnoreRuleConfig): IgnoreRule {
  return {
    ...rule,
    path: path ?? pointer ?? "",
    ...(pointer !== undefined && { isPointer: true }),
    manager: manager === undefined ? undefined : compileManagerPattern(manager),
    untilMs: until === undefined ? undefined : Date.parse(until),
  };
}

function compileProposalRules({ people, proposalMs }: StackConfig["reports"]): ProposalRules {
  return { people: people.map(compileManagerPattern), proposalMs };
}

function compileRestarts({ templates, ...settings }: StackConfig["secrets"]): RestartRules {
  return { ...settings, templates: indexPodTemplatePaths({ templates }) };
}

/** Builds a stack's setup from the configuration. */
export function createSetup(
  config: AgentConfig,
  stack: StackConfig,
  options: SetupOptions,
): StackSetup {
  const { stacks = new ConfiguredStacks(config.stacks), term } = options;
  const { credentials = { known: new KnownCredentials(), refresh: async () => undefined } } =
    options;
  const latestConfig = {
    agent: config.agent,
    get stacks(): readonly StackConfig[] {
      return stacks.current.all;
    },
  };
  function idsOf(each: StackConfig): StackIds {
    return options.memos.call(computeIds, each, config.agent.namespace, options.sha256);
  }
  const { stateId, earlierStateIds, ...ids } = idsOf(stack);
  function scopedClusterOf(each: StackConfig, isFenced = true): ScopedCluster {
    const { serviceAccount: account } = each;
    const unfenced = account === undefined ? options.ports.cluster : options.clusterAs(account);
    const cluster = isFenced ? fenceCluster(unfenced, term) : unfenced;
    // Members may also be in the agent's namespace. The inventory does not say so, because an
    // ApplySet leaves out the namespace of its parent object, the state ConfigMap.
    const namespaces = [each.namespace, stateId.namespace];
    return new ScopedCluster(cluster, new AccessPolicy(latestConfig, each), namespaces);
  }
  const [renderSet, background] = [new Memos(), new BackgroundWork()];
  return {
    background,
    config: stack,
    credentials,
    mask: new OutputMask(credentials.known),
    policy: new AccessPolicy(latestConfig, stack),
    term,
    clusterFor: (each) => scopedClusterOf(each),
    userPortsFor: (each) => ({
      cluster: scopedClusterOf(each, false),
      agentCluster: options.ports.cluster,
    }),
    rules: compileRules(stack, latestConfig, ids, config.cluster),
    idsOf,
    overlappingStacks: () =>
      stacks.current.all.filter((each) => each.name !== stack.name && mayOverlap(stack, each)),
    stacks,
    readOnlySetupOf: (other, overrides) =>
      createReadOnlySetup(config, other, { ...options, ...overrides }),
    openOtherSource: options.openOtherSource,
    openRenderers: options.openRenderers,
    openKeylessRenderers: options.openKeylessRenderers,
    otherStacksOnBranch: () => stacks.current.all.filter((each) => sharesBranch(each, stack)),
    proposalRules: compileProposalRules(stack.reports),
    clusterName: config.cluster.name,
    clusterNames: clusterNamesOf(config),
    clusterLabels: config.cluster.labels ?? {},
    pageUrl: config.agent.pageUrl ?? urlOfListener(config.agent.page),
    publicUrl: config.agent.pageUrl,
    linkTo: (name) => config.agent.pageUrl && config.agent.pageUrl + stackPath(name),
    agentNamespace: config.agent.namespace,
    concurrency: config.agent.concurrency,
    version: options.version,
    cryptography: options.ports.cryptography,
    stateId,
    earlierStateIds,
    applySetIdOf: (name) =>
      applySetId(stateConfigMapId(name, config.agent.namespace), options.sha256),
    ports: {
      ...options.ports,
      clock: background.watchTimers(options.ports.clock),
      cluster: scopedClusterOf(stack),
      agentCluster: fenceCluster(options.ports.cluster, term),
    },
    digestManifests: createContentDigest(options.ports.digest),
    workingSet: new Memos(),
    renderSet,
    logins: {},
    get renderers() {
      return renderSet.call(options.openRenderers, stack);
    },
  };
}

function sharesBranch({ name, source: { branch, url } }: StackConfig, other: StackConfig): boolean {
  return name !== other.name && url === other.source.url && branch === other.source.branch;
}

function compileRules(
  stack: StackConfig,
  config: Pick<AgentConfig, "agent" | "stacks">,
  ids: Pick<StackIds, "applySetId" | "earlierApplySetIds">,
  cluster: AgentConfig["cluster"],
): StackSetup["rules"] {
  const { agent } = config;
  return {
    name: stack.name,
    ...ids,
    manager: agent.name,
    renamedFrom: agent.renamedFrom,
    ...modeRulesOf(stack),
    allowSkip: stack.allowSkip,
    skipLabels: stack.skipLabels,
    isPreflighted: stack.apply.preflight,
    proposesPermissions: stack.reports.pullRequest?.includeRights === true,
    progressDeadlineMs: stack.gates.progressDeadlineMs,
    pauseMaxMs: stack.allowSkip ? undefined : configuredDeadlineMsOf(stack),
    startsPostHooksAtOnce: stack.gates.startsPostHooksAtOnce,
    installRetries: stack.installRetries,
    unknownVersion: stack.gates.unknownVersion,
    allow: [...stack.ownership.allow.map(compileAllowRule), ...installerAllowRules(stack)],
    isStrict: stack.ownership.isStrict === true,
    // Additional field managers whose edits count as a person's.
    people: stack.reports.people.map(compileManagerPattern),
    revertPaths: stack.ownership.revert,
    ignore: stack.ignore.map(compileIgnoreRule),
    ignoreMarks: ignoreMarkScopeOf(stack),
    associations: stack.associations,
    ...compileHealth(stack.health),
    health: new StackHealthRules(stack.health, stack.parent?.argocd?.healthScripts),
    autoscalers: stack.ownership.autoscalers,
    isForced: stack.apply.force,
    writer: {
      agentNamespace: agent.namespace,
      isInCluster: cluster.connect === "in-cluster",
      account: stack.serviceAccount,
    },
    selfHeals: stack.apply.selfHeal,
    ...(stack.onFailure?.deletePods === true && { deletesStuckPods: true }),
    neverRecreate: stack.apply.neverRecreate,
    skipsCrds:
      stack.helm.skipCrds === true || Object.values(stack.helm.crds ?? {}).includes("skip"),
    takesOverCrds: stack.takesOverCrds,
    profile: profileOf(stack),
    ...compileToolRules(stack),
    ...(stack.helmRecords?.record === true && {
      recordedRelease: { name: stack.helm.releaseName, namespace: stack.namespace },
    }),
    closedNamespace: new AccessPolicy(config, stack).closedNamespace,
    fights: stack.fights,
    restarts: compileRestarts(stack.secrets),
    prune: { ...stack.prune, unprotected: new Set(stack.prune.kinds) },
  };
}

function createReadOnlySetup(
  config: AgentConfig,
  stack: StackConfig,
  options: SetupOptions,
): StackSetup {
  const ports = readOnlyPorts(options.ports, options.openOtherSource(stack));
  return createSetup(
    config,
    { ...stack, dependsOn: undefined },
    { ...options, ports, term: undefined },
  );
}

/**
 * A report branch that discards reports, for a repository that must only be read, such as one named
 * on the command line.
 */
export const NO_REPORT_BRANCH: ReportBranchPort = {
  readFiles: async () => new Map(),
  commit: async () => undefined,
  close: async () => undefined,
};

function noop(): undefined {
  return undefined;
}

/** Ports that publish nothing. */
function readOnlyPorts(
  { cluster, external, clock, digest, contentKeys, cryptography, scripts }: SetupOptions["ports"],
  source: SourcePort,
): SetupOptions["ports"] {
  return {
    cluster,
    external,
    clock,
    digest,
    contentKeys,
    cryptography,
    scripts,
    source,
    reportBranch: NO_REPORT_BRANCH,
    log: { debug: noop, info: noop, warn: noop, error: noop },
    metrics: {
      passStarted: noop,
      passEnded: noop,
      written: noop,
      driftFound: noop,
      phases: noop,
      contested: noop,
    },
  };
}

function computeIds(
  stack: StackConfig,
  namespace: string,
  sha256: SetupOptions["sha256"],
): StackIds {
  const stateId = stateConfigMapId(stack.name, namespace);
  const earlierStateIds = stack.renamedFrom.map((name) => stateConfigMapId(name, namespace));
  return {
    stateId,
    earlierStateIds,
    applySetId: applySetId(stateId, sha256),
    earlierApplySetIds: new Set(earlierStateIds.map((id) => applySetId(id, sha256))),
  };
}

import { LOCAL_CLUSTER } from "../../../../../core/config/surroundings/cluster.ts";
import {
  type ChosenCluster,
  type ClusterChoice,
  chooseCluster,
  listClusters,
} from "../../../../../core/init/argocd/clusters.ts";
import type { RenderedTree } from "../../../../../core/init/argocd/selection.ts";
import { NAME_LENGTH_MAX } from "../../../../../core/init/draft.ts";
import { sortedUnique } from "../../../../../core/model/base/collections.ts";
import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
} from "../../../../../core/model/object/json.ts";
import { dnsLabelOf } from "../../../../../core/model/object/resource-names.ts";
import type { Applications } from "../../../validate/applications.ts";
import type { InitCommand, Question } from "../drafting/questions.ts";
import { type ArgoDiscovery, isEmpty } from "./discovery.ts";

const VERSION_LABEL = "argocd.argoproj.io/kubernetes-version";
const WHICH_CLUSTER = "Which of Argo CD's clusters is this agent for?";

/** The cluster that the file is for. */
export interface TargetCluster extends ChosenCluster {
  /** Whether an option or the address of the kubeconfig context says so. */
  readonly isKnown: boolean;
  /** Whether it is not the one that Argo CD runs in. */
  readonly isSpoke: boolean;
  readonly context: string | undefined;
  readonly warnings: readonly string[];
}

export function findTargetCluster(command: InitCommand, discovery: ArgoDiscovery): TargetCluster {
  const { installation, isInCluster, target } = discovery;
  const { server = "", context } = target ?? {};
  const given = command.cluster ?? {};
  const chosen = chooseCluster(installation, given, { isInCluster, contextServer: server });
  const { identity, secret } = chosen;
  const isSpoke = !identity.servers.includes(LOCAL_CLUSTER.server);
  const name = dnsLabelOf(identity.name ?? "", NAME_LENGTH_MAX) || "spoke";
  // With the hub's context, the file would deploy the spoke's Applications to the hub.
  const isHubContext = isSpoke && isInCluster && !identity.servers.includes(server);
  const hubWarning = `the context ${context} is the one that Argo CD runs in, so cluster.context is ${name}; correct it if that is not the context of ${identity.servers[0]}`;
  return {
    ...chosen,
    settings: isEmpty(installation) ? given : { ...(isSpoke && { name }), ...chosen.settings },
    isKnown: "argocd" in given || (isSpoke && secret !== undefined),
    isSpoke,
    context: isHubContext ? name : context,
    warnings: [...(isHubContext ? [hubWarning] : []), ...describeGaps(chosen, isSpoke, discovery)],
  };
}

/** What the file cannot say about the cluster. */
function describeGaps(
  chosen: ChosenCluster,
  isSpoke: boolean,
  discovery: ArgoDiscovery,
): readonly string[] {
  const namespaces = isSpoke && chosen.secret?.data["namespaces"];
  return [
    textAt(chosen.settings, "labels", VERSION_LABEL) &&
      `cluster.labels has a copy of ${VERSION_LABEL}; if a set selects by it, update it with each upgrade of Kubernetes`,
    namespaces &&
      `the cluster Secret limits Argo CD to the namespaces ${namespaces}; to keep that limit, set allow.namespaces`,
    lacksAddress(chosen, discovery) &&
      `the address of the cluster ${chosen.identity.name} is not known, so Applications for in-cluster count as its own; if Argo CD runs elsewhere, add --cluster-server`,
  ].flatMap((each) => each || []);
}

function lacksAddress({ identity, settings }: ChosenCluster, { exported }: ArgoDiscovery): boolean {
  const isNamed = (identity.name ?? LOCAL_CLUSTER.name) !== LOCAL_CLUSTER.name;
  return exported !== undefined && isNamed && textsAt(settings, "argocd", "servers").length === 0;
}

/** The question before any render: a hub or an export does not say which cluster is meant. */
export function askForClusterFirst(
  { source, hubContext }: InitCommand,
  { installation, exported }: ArgoDiscovery,
  { isKnown, secret, identity }: TargetCluster,
): Question | undefined {
  const choices = listKnownClusters(installation);
  const hasSecrets = installation.live.objects.some(({ type }) => type === "cluster");
  const isListed = choices.some(
    ({ name, server = "" }) =>
      (name && name === identity.name) ||
      (identity.name === undefined && identity.servers.includes(server)),
  );
  const isMistyped =
    hasSecrets && secret === undefined && !isListed && identity.name !== LOCAL_CLUSTER.name;
  // An import from files alone is for Argo CD's own cluster, unless an option names another.
  const isOpen = isKnown ? isMistyped : (source ?? hubContext) !== undefined;
  if (exported === undefined || !isOpen || !choices.some(isRemote)) return undefined;
  return { topic: "cluster", text: WHICH_CLUSTER, choices };
}

export function listKnownClusters(
  { live, applications }: ArgoDiscovery["installation"],
  rendered?: RenderedTree,
): readonly ClusterChoice[] {
  const inGit = (rendered?.tree.stacks ?? []).flatMap(
    (each) => rendered?.declarationsOf(each) ?? [],
  );
  return listClusters(
    [...live.objects, ...inGit.flatMap(({ argoObjects = [] }) => argoObjects)],
    [...applications, ...inGit.flatMap(({ toolObjects = [] }) => toolObjects)].map(
      ({ body }) => body,
    ),
  );
}

function isRemote({ server }: ClusterChoice): boolean {
  return server !== LOCAL_CLUSTER.server;
}

/** The question after the render, if Argo CD has other clusters than the one that was assumed. */
export function askForCluster(
  choices: readonly ClusterChoice[],
  hasApplications: boolean,
  { isInCluster }: ArgoDiscovery,
): Question | undefined {
  const others = choices.filter(isRemote);
  if (others.length === 0) return undefined;
  const question = { topic: "cluster", text: WHICH_CLUSTER, choices: others } as const;
  if (!hasApplications) return question;
  return { ...question, fallback: "the one that Argo CD runs in", isMinor: isInCluster };
}

/** Offers the addresses in the projects, if one of them may be this cluster's. */
export function askForAddress(
  { notChecked }: Applications,
  { tree, declarationsOf }: RenderedTree,
  copies: JsonObject | undefined,
): Question | undefined {
  if (!notChecked.some(({ code }) => code === "UnknownAddress")) return undefined;
  const specs = [
    ...Object.values(objectAt(copies, "projects") ?? {}),
    ...tree.stacks
      .flatMap((each) => declarationsOf(each)?.toolObjects ?? [])
      .map(({ body }) => body["spec"]),
  ];
  const servers = specs
    .flatMap((each) => listAt(each, "destinations"))
    .flatMap((each) => textAt(each, "server") ?? [])
    .filter((each) => /^https?:\/\/[^*?[{]+$/.test(each));
  const choices = sortedUnique(servers)
    .map((server) => ({ server }))
    .filter(isRemote);
  const text = "Which address does Argo CD have for this cluster?";
  return choices.length === 0
    ? undefined
    : { topic: "address", text, choices, fallback: "none of these" };
}

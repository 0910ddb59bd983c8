import { dequal } from "dequal";
import { isInAllow, toolChildDefaultsOf } from "../../config/agent-config.ts";
import { findRoot } from "../../config/roots.ts";
import {
  type ArgoCluster,
  findOtherCluster,
  identifyHub,
  isForArgoCluster,
  LOCAL_CLUSTER,
} from "../../config/surroundings/cluster.ts";
import { UNREADABLE_ADVICE } from "../../config/surroundings/objects.ts";
import { findProjectDenial, type ProjectLimits } from "../../config/values/project-limits.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { type JsonObject, listAt } from "../../model/object/json.ts";
import {
  describeToolObject,
  type Mapping,
  type MappingContext,
  removalPolicyOf,
  type ToolObject,
} from "../tool.ts";
import { Diagnostics } from "./diagnostics.ts";
import { mapIgnoreDifferences } from "./ignore-differences.ts";
import {
  checkApplicationNamespace,
  findProjects,
  projectNameOf,
  resolveClusterLimits,
  resolveProjectLimits,
} from "./project.ts";
import { credentialsFor, findChartSecrets } from "./repository-access.ts";
import { isNamespaceManagedBySibling } from "./shared-namespace.ts";
import { mapSources } from "./source-settings.ts";
import { findSourceOrder, splitIntoStacks } from "./sources.ts";
import { namespaceIn } from "./surroundings.ts";
import {
  findReasonToKeepObjects,
  findSuspendingSetting,
  mapSyncPolicy,
  namespaceMetadataOf,
  prunesInEachSync,
  respectsIgnoreDifferences,
} from "./sync-policy.ts";
import { mapSyncWindows } from "./sync-windows.ts";
import { nonEmptyAt } from "./values.ts";
import { findPreviousWaveStacks } from "./waves.ts";

/**
 * Converts an Application to the stack `name`. An Application with several sources may have several
 * stacks.
 */
export function mapApplication(
  application: ToolObject,
  name: string,
  context: MappingContext,
): Mapping {
  if (!isForDisabledCluster(application.body, context)) {
    return mapEnabled(application, name, context);
  }
  const reason =
    "it is for Argo CD's own cluster, and argocd-cm has cluster.inClusterEnabled: false";
  return { type: "left-out", reason };
}

function mapEnabled(application: ToolObject, name: string, context: MappingContext): Mapping {
  const { id, body, where } = application;
  const { argo, parent } = context;
  const namespace = nonEmptyAt(body, "spec", "destination", "namespace");
  const otherCluster = findOtherCluster(body, argo.cluster);
  const isOnHub = otherCluster !== undefined;
  // An app of apps puts Applications into Argo CD's namespace on the hub, and some are for this cluster.
  const mayDeclare = namespace === argo.namespace || findRoot(id, parent) !== undefined;
  const hub = identifyHub(parent);
  if (isOnHub && !(isForArgoCluster(body, hub.name) && mayDeclare)) {
    return leaveOut(application, otherCluster, argo.cluster);
  }
  const diagnostics = new Diagnostics(where, describeToolObject(id), parent.children?.accept);
  checkDestination(body, diagnostics);
  const stacks = splitIntoStacks(application);
  const stack = stacks.find((each) => each.name === name) ?? { name, source: {} };
  const { instanceName, limits, windows } = applyProject(
    application,
    isOnHub ? { ...context, argo: { ...argo, cluster: hub } } : context,
    diagnostics,
  );
  const { createNamespace, ...policy } = mapSyncPolicy(body, diagnostics);
  const declaredMetadata = namespaceMetadataOf(body);
  const namespaceMetadata =
    declaredMetadata && isNamespaceManagedBySibling(application, declaredMetadata, context)
      ? undefined
      : declaredMetadata;
  const spec: JsonObject = withoutUnset({
    ...mapSources(stack, {
      application,
      instanceName,
      memos: context.memos,
      toSourceSettings: context.toSourceSettings,
      addCredentials: credentialsFor(projectNameOf(application), context, diagnostics),
      diagnostics,
    }),
    ...policy,
    namespace,
    ...((namespaceMetadata !== undefined ||
      mayCreateNamespace(namespace ?? "", limits, context)) && {
      createNamespace,
    }),
    // A Namespace can belong to only one stack, so only the Application's first stack manages it.
    namespaceMetadata: stack === stacks[0] ? namespaceMetadata : undefined,
    allow: withoutUnset({ projects: limits.map((each) => ({ ...each })) }),
    windows,
    dependsOn: findPreviousWaveStacks(application, context),
    ignore: mapIgnoreRules(application, context, diagnostics),
  });
  const { problems, warnings } = diagnostics;
  if (problems.length > 0) return { type: "invalid", problems };
  return {
    type: "stack",
    spec,
    ...removalPolicyOf(findReasonToKeepObjects(body)),
    suspendedBy: findSuspendingSetting(body),
    sourceOrder: findSourceOrder(stack, stacks, body),
    isOnHub,
    syncOptions: {
      respectsIgnoreMarks: respectsIgnoreDifferences(body),
      prunesInEachSync: prunesInEachSync(body),
    },
    chartSecrets: findChartSecrets(projectNameOf(application), context),
    warnings,
  };
}

/** Source: GetCluster and GetClusterServersByName in util/db/cluster.go of github.com/argoproj/argo-cd. */
function isForDisabledCluster(body: JsonObject, { argo, parent }: MappingContext): boolean {
  const own = argo.cluster.servers[0] === LOCAL_CLUSTER.server ? argo.cluster : identifyHub(parent);
  return argo.settings.isInClusterDisabled === true && isForArgoCluster(body, own.name);
}

function checkDestination(body: JsonObject, diagnostics: Diagnostics): void {
  const keys = ["server", "name"].filter((key) => nonEmptyAt(body, "spec", "destination", key));
  if (keys.length !== 1) {
    diagnostics.fail("has no valid destination", "either server or name in spec.destination");
  }
}

function leaveOut({ id, where }: ToolObject, otherCluster: string, cluster: ArgoCluster): Mapping {
  const { name, unreadable } = cluster;
  if (unreadable !== undefined) {
    const what = `${describeToolObject(id)} is for the cluster ${otherCluster}, which may be this one, but ${unreadable}`;
    return { type: "invalid", problems: [{ where, what, expected: UNREADABLE_ADVICE }] };
  }
  const key = otherCluster.includes("://") ? "servers" : "name";
  const advice = name === undefined ? `; if that is this cluster, set cluster.argocd.${key}` : "";
  return { type: "left-out", reason: `its destination is the cluster ${otherCluster}${advice}` };
}

/** Checks an Application against each definition of its project, and combines their limits. */
function applyProject(
  application: ToolObject,
  context: MappingContext,
  diagnostics: Diagnostics,
): { instanceName: string; limits: readonly ProjectLimits[]; windows: readonly JsonObject[] } {
  const { id, body } = application;
  const projects = findProjects(application, context, diagnostics);
  const namespace = checkApplicationNamespace(application, projects, context, diagnostics);
  const argo = { ...context.argo, namespace };
  const problemCount = diagnostics.problems.length;
  const limits = [
    // One refusal is enough, if Git and the cluster both have the project.
    ...projects.flatMap((each) =>
      diagnostics.problems.length > problemCount
        ? []
        : (resolveProjectLimits(application, each, argo, diagnostics) ?? []),
    ),
    ...resolveClusterLimits(application, argo, diagnostics),
  ];
  const [windows = [], inCluster = windows] = projects.map((each) =>
    mapSyncWindows(application, each, diagnostics),
  );
  // In one group, the allow windows of Git and the cluster would add up.
  const others = dequal(windows, inCluster) ? [] : inCluster;
  const isElsewhere = !["", namespace].includes(namespaceIn(body));
  return {
    instanceName: isElsewhere ? `${id.namespace}_${id.name}` : id.name,
    limits: uniqueBy(limits, (each) => JSON.stringify(each)),
    windows: [...windows, ...others.map((each) => ({ ...each, group: "cluster" }))],
  };
}

/** The Application's `ignoreDifferences`, and those of `argocd-cm` unless the parent forbids exemptions. */
function mapIgnoreRules(
  { body }: ToolObject,
  { argo: { settings }, parent }: MappingContext,
  diagnostics: Diagnostics,
): readonly JsonObject[] {
  if (settings.problem !== undefined) diagnostics.problems.push(settings.problem);
  const isRespected = respectsIgnoreDifferences(body);
  // An unsupported expression in `argocd-cm` is one warning of the parent.
  const unreported = new Diagnostics("", "");
  return [
    ...listAt(body, "spec", "ignoreDifferences").flatMap((each) =>
      // A wider rule that is respected would keep changes in Git from the cluster.
      mapIgnoreDifferences(each, isRespected, diagnostics, !isRespected),
    ),
    ...(parent.allowSkip ? settings.ignoreDifferences : []).flatMap((each) =>
      mapIgnoreDifferences(each, isRespected, unreported),
    ),
  ];
}

/**
 * Whether `allow.kinds` and the project let the stack create the namespace. If not, and there is no
 * namespace metadata to manage, `CreateNamespace` is dropped without an error: Argo CD needs no
 * permission for a namespace that exists.
 */
function mayCreateNamespace(
  name: string,
  limits: readonly ProjectLimits[],
  { parent }: MappingContext,
): boolean {
  const id = { group: "", kind: "Namespace", namespace: "", name };
  return (
    isInAllow(toolChildDefaultsOf(parent).allow, id.kind) &&
    limits.every((each) => findProjectDenial(each, id) === undefined)
  );
}

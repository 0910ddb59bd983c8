import { type JsonObject, listAt } from "../../../model/object/json.ts";
import { toolChildDefaultsOf } from "../../agent-config.ts";
import { findProjectDenial, type ProjectLimits } from "../../values/project-limits.ts";
import { withoutUnset } from "../../values/settings.ts";
import {
  describeToolObject,
  type Mapping,
  type MappingContext,
  removalPolicyOf,
  type ToolObject,
} from "../tool.ts";
import { findOtherCluster } from "./destination.ts";
import { Diagnostics } from "./diagnostics.ts";
import { mapIgnoreDifferences } from "./ignore-differences.ts";
import { projectId, projectNameOf, resolveProjectLimits } from "./project.ts";
import { isNamespaceManagedBySibling } from "./shared-namespace.ts";
import { mapSources } from "./source-settings.ts";
import { findSourceOrder, splitIntoStacks } from "./sources.ts";
import {
  findReasonToKeepObjects,
  findSuspendingSetting,
  mapSyncPolicy,
  namespaceMetadataOf,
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
  const { id, body, where } = application;
  const otherCluster = findOtherCluster(body, context.parent.clusterName);
  if (otherCluster !== undefined) {
    return { type: "left-out", reason: `its destination is the cluster ${otherCluster}` };
  }
  const diagnostics = new Diagnostics(
    where,
    describeToolObject(id),
    context.parent.children?.accept,
  );
  const [server, clusterName, namespace] = ["server", "name", "namespace"].map((key) =>
    nonEmptyAt(body, "spec", "destination", key),
  );
  if ((server === undefined) === (clusterName === undefined)) {
    diagnostics.fail("has no valid destination", "either server or name in spec.destination");
  }
  const stacks = splitIntoStacks(application);
  const stack = stacks.find((each) => each.name === name) ?? { name, source: {} };
  const project = resolveProjectLimits(application, context, diagnostics);
  const { createNamespace, ...policy } = mapSyncPolicy(body, diagnostics);
  const declaredMetadata = namespaceMetadataOf(body);
  const namespaceMetadata =
    declaredMetadata && isNamespaceManagedBySibling(application, declaredMetadata, context)
      ? undefined
      : declaredMetadata;
  const spec: JsonObject = withoutUnset({
    ...mapSources(stack, { application, toSourceSettings: context.toSourceSettings, diagnostics }),
    ...policy,
    namespace,
    ...((namespaceMetadata !== undefined ||
      mayCreateNamespace(namespace ?? "", project, context)) && {
      createNamespace,
    }),
    // A Namespace can belong to only one stack, so only the Application's first stack manages it.
    namespaceMetadata: stack === stacks[0] ? namespaceMetadata : undefined,
    allow: project && { projects: [{ ...project }] },
    windows: mapSyncWindows(
      application,
      context.find(projectId(projectNameOf(application))),
      diagnostics,
    ),
    dependsOn: findPreviousWaveStacks(application, context),
    ignore: listAt(body, "spec", "ignoreDifferences").flatMap((each) =>
      mapIgnoreDifferences(each, respectsIgnoreDifferences(body), diagnostics),
    ),
  });
  const { problems, warnings } = diagnostics;
  if (problems.length > 0) return { type: "invalid", problems };
  return {
    type: "stack",
    spec,
    ...removalPolicyOf(findReasonToKeepObjects(body)),
    suspendedBy: findSuspendingSetting(body),
    sourceOrder: findSourceOrder(stack, stacks, body),
    warnings,
  };
}

/**
 * Whether `allow.kinds` and the project let the stack create the namespace. If not, and there is no
 * namespace metadata to manage, `CreateNamespace` is dropped without an error: Argo CD needs no
 * permission for a namespace that exists.
 */
function mayCreateNamespace(
  name: string,
  project: ProjectLimits | undefined,
  { parent }: MappingContext,
): boolean {
  const { kinds = [] } = toolChildDefaultsOf(parent).allow ?? {};
  const id = { group: "", kind: "Namespace", namespace: "", name };
  return (
    (kinds.length === 0 || kinds.includes("Namespace")) &&
    (project === undefined || findProjectDenial(project, id) === undefined)
  );
}

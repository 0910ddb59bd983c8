import { findOrphans } from "../../../agent/operations/install/orphans.ts";
import type { Resources, StackContent } from "../../../agent/operations/install/permissions.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import { textAt, valueAt } from "../../../core/model/object/json.ts";
import { kindKey, type ObjectId } from "../../../core/model/object/object-id.ts";
import type { ResourceNames } from "../../../core/model/object/resource-names.ts";
import type { ClusterInspector } from "../../../ports/inspector.ts";
import { checkOutForCluster } from "../../context/checkouts.ts";
import type { CommandContext } from "../../context/command-context.ts";

/**
 * Adapts a configuration that is written for the pod to a workstation, which has neither its
 * service account nor its work folder.
 */
export async function localConfig(
  config: AgentConfig,
  context: CommandContext,
): Promise<AgentConfig> {
  const { connect } = config.cluster;
  if (connect === "embedded" || (connect === "in-cluster" && context.isInPod)) return config;
  return {
    ...config,
    cluster: { ...config.cluster, connect: "kubeconfig" },
    agent: { ...config.agent, workDir: await context.temporaryFolder() },
  };
}

/** Renders a stack as the agent would, and finds its orphans. @throws {AgentError} */
export async function readStackContent(
  stack: StackConfig,
  config: AgentConfig,
  context: CommandContext,
): Promise<Parsed<StackContent>> {
  const { cluster } = await context.inspect(config);
  const checkout = await checkOutForCluster(stack, config, context);
  if (!checkout.ok) return checkout;
  const { desired, ...chartReads } = checkout.value;
  const options = { agent: config.agent, cluster, sha256: context.sha256 };
  const found = await findOrphans(stack, desired, options);
  return { ok: true, value: { stack, desired, ...chartReads, ...found } };
}

/** The cluster's resources, and those that the stacks define or use. @throws {ClusterError} */
export async function findResources(
  contents: readonly StackContent[],
  inspector: ClusterInspector,
  { log }: Pick<CommandContext, "log">,
): Promise<Resources> {
  const manifests = contents.flatMap(({ desired }) => desired.manifests);
  const knownResources = [
    ...manifests.flatMap(resourcesDefinedBy),
    ...(await inspector.listResources()),
  ];
  const resources = new Map(knownResources.map((each) => [kindKey(each), each]));
  const targets = contents.flatMap(({ desired }) =>
    desired.graph.edges.map(({ target }) => target),
  );
  const orphans = contents.flatMap((each) => each.orphans);
  for (const id of [...manifests.map((each) => each.id), ...targets, ...orphans]) {
    if (resources.has(kindKey(id))) continue;
    const guess = guessResource(id);
    log.warn(
      `the cluster does not serve ${kindKey(id)}; assuming the resource name ${guess.plural}`,
    );
    resources.set(kindKey(id), guess);
  }
  return resources;
}

function resourcesDefinedBy({ id, body }: Manifest): readonly ResourceNames[] {
  if (kindKey(id) !== "CustomResourceDefinition.apiextensions.k8s.io") return [];
  const group = textAt(body, "spec", "group") ?? "";
  const kind = textAt(body, "spec", "names", "kind") ?? "";
  const plural = textAt(body, "spec", "names", "plural") ?? "";
  const isNamespaced = valueAt(body, "spec", "scope") !== "Cluster";
  return [{ group, kind, plural, shortNames: [], isNamespaced }];
}

function guessResource({ group, kind, namespace }: ObjectId): ResourceNames {
  const stem = kind
    .toLowerCase()
    .replace(/(?:s|x|ch|sh)$/, "$&e")
    .replace(/(?<=[^aeiou])y$/, "ie");
  return { group, kind, plural: `${stem}s`, shortNames: [], isNamespaced: namespace !== "" };
}

import { listArgoNamespace } from "../../../../../agent/children/argo-watch.ts";
import { TOOLS } from "../../../../../core/compat/tools/tools.ts";
import type { LiveArgo } from "../../../../../core/config/surroundings/objects.ts";
import { parseExport } from "../../../../../core/init/argocd/export.ts";
import {
  type ArgoInstallation,
  combineLiveArgo,
  readInstallation,
} from "../../../../../core/init/argocd/installation.ts";
import { ClusterError, tolerate } from "../../../../../core/model/base/errors.ts";
import type { Parsed } from "../../../../../core/model/base/problem.ts";
import type { JsonObject } from "../../../../../core/model/object/json.ts";
import { invalid } from "../../../../arguments/problems.ts";
import type { CommandContext } from "../../../../context/command-context.ts";
import type { InitCommand } from "../drafting/questions.ts";
import { inspectCluster, listToolObjects } from "../drafting/tool-stack.ts";

/** The Argo CD that the user has. */
export interface ArgoDiscovery {
  readonly installation: ArgoInstallation;
  /** What it has besides Applications, unless it was read from the cluster at hand. */
  readonly exported: LiveArgo | undefined;
  /** The kubeconfig context that the agent is for, if there is one. */
  readonly target: { readonly server: string; readonly context?: string | undefined } | undefined;
  /** Whether Argo CD runs in the cluster of that context. */
  readonly isInCluster: boolean;
  /** Why the cluster at hand could not be read. */
  readonly failure?: string;
}

/**
 * Reads Argo CD's objects from `--hub-context` and `-f`, or else from the cluster at hand. It only lists.
 * @throws {ClusterError}
 */
export async function discoverArgo(
  command: InitCommand,
  context: CommandContext,
): Promise<Parsed<ArgoDiscovery>> {
  const { filenames, hubContext } = command;
  const files = await readExports(filenames, context);
  if (!files.ok) return files;
  // A process has one connection. After an answer, it is still that of the previous draft.
  if (hubContext !== undefined) await context.disconnect();
  const hub =
    hubContext === undefined
      ? undefined
      : await readCluster({ ...command, context: hubContext }, files.value, context);
  if (hub?.ok === false) return hub;
  if (hub !== undefined) await context.disconnect();
  const inspector = await inspectCluster(command, context);
  if (!inspector.ok) return inspector;
  const target = await inspector.value.findServerAndContext().catch(tolerate(ClusterError));
  const fromFiles = readInstallation(files.value);
  if (hub !== undefined || filenames.length > 0) {
    const { installation = fromFiles, server } = hub?.value ?? {};
    const isInCluster = server !== undefined && server === target?.server;
    return { ok: true, value: { installation, exported: installation.live, target, isInCluster } };
  }
  return discoverInCluster(command, target, context);
}

/** With a URL, a cluster that cannot be read counts as one without Argo CD. */
async function discoverInCluster(
  command: InitCommand,
  target: ArgoDiscovery["target"],
  context: CommandContext,
): Promise<Parsed<ArgoDiscovery>> {
  const none = {
    installation: readInstallation([]),
    exported: undefined,
    target,
    isInCluster: false,
  };
  try {
    const own = await readCluster(command, [], context);
    if (!own.ok) return own;
    const { installation } = own.value;
    return { ok: true, value: { ...none, installation, isInCluster: !isEmpty(installation) } };
  } catch (error) {
    if (!(error instanceof ClusterError) || command.source === undefined) throw error;
    return { ok: true, value: { ...none, failure: `cannot read the cluster (${error.message})` } };
  }
}

export function isEmpty({ applications, live }: ArgoInstallation): boolean {
  return applications.length + live.projects.size + live.objects.length === 0;
}

/** @param exported Objects that add to the cluster's, or replace them. */
async function readCluster(
  command: InitCommand,
  exported: readonly JsonObject[],
  context: CommandContext,
): Promise<Parsed<{ readonly installation: ArgoInstallation; readonly server: string }>> {
  const inspector = await inspectCluster(command, context);
  if (!inspector.ok) return inspector;
  const { cluster, findServerAndContext } = inspector.value;
  const found = readInstallation([...(await listToolObjects(TOOLS.argocd, cluster)), ...exported]);
  const listed = await listArgoNamespace(found.namespace, cluster);
  for (const reason of Object.values(listed.unreadable)) context.log.warn(reason);
  const installation = { ...found, live: combineLiveArgo(found.live, listed) };
  return { ok: true, value: { installation, server: (await findServerAndContext()).server } };
}

export async function readExports(
  paths: readonly string[],
  context: CommandContext,
): Promise<Parsed<readonly JsonObject[]>> {
  const objects: (readonly JsonObject[])[] = [];
  for (const path of paths) {
    const file = await context.readConfig(path);
    if (!file.ok) return file;
    const expected = "Kubernetes objects in YAML or JSON";
    if (file.value === undefined) return invalid(path, "there is no such file", expected);
    const parsed = parseExport(path, file.value);
    if (!parsed.ok) return parsed;
    if (parsed.value.length === 0) return invalid(path, "has nothing to import", expected);
    objects.push(parsed.value);
  }
  return { ok: true, value: objects.flat() };
}

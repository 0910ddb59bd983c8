import { type StackConfig, toolChildDefaultsOf } from "../../config/agent-config.ts";
import { identifyCluster } from "../../config/surroundings/cluster.ts";
import type { Surroundings } from "../../config/surroundings/model.ts";
import type { ArgoObject } from "../../config/surroundings/objects.ts";
import { Memos } from "../../model/base/memoize.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import type { ToolObject } from "../tool.ts";
import {
  readSettings,
  settingsFor,
  toSettingsObject,
  withoutSettings,
  withParameters,
} from "./settings.ts";

const DEFAULT_NAMESPACE = "argocd";

type Declared = { readonly toolObjects?: readonly ToolObject[] };

/**
 * Argo CD's namespace, if the configuration or the topmost objects of Argo CD name it. Applications may be
 * elsewhere, so projects and sets count first.
 */
export function findArgoNamespace(
  stack: StackConfig,
  { toolObjects = [] }: Declared = {},
): string | undefined {
  const { argocd, applicationSet, parent } = stack;
  const { projects = [] } = toolChildDefaultsOf(stack).allow ?? {};
  const known = [argocd, parent?.argocd, projects.at(-1)].find(
    (each) => each?.namespace,
  )?.namespace;
  // The Applications of a set are in its namespace, which may be only a default.
  const isToolSet = applicationSet !== undefined && parent?.tool !== undefined;
  if (known !== undefined || isToolSet) return known;
  const namespaces = ["AppProject", "ApplicationSet", "Application"].flatMap((kind) =>
    toolObjects.flatMap(({ id, body }) => (id.kind === kind && namespaceIn(body)) || []),
  );
  return namespaces.includes(DEFAULT_NAMESPACE) ? DEFAULT_NAMESPACE : namespaces[0];
}

export function namespaceIn(body: JsonObject): string {
  return textAt(body, "metadata", "namespace") ?? "";
}

/** Like `findArgoNamespace`, but objects without a namespace are taken to be in the stack's. */
export function argoNamespaceOf(stack: StackConfig, declarations?: Declared): string {
  const { namespace } = toolChildDefaultsOf(stack);
  const fallback = namespace === "default" ? DEFAULT_NAMESPACE : namespace;
  return findArgoNamespace(stack, declarations) ?? fallback;
}

/** The namespace to read in the cluster before these declarations are converted, if any. */
export function findNamespaceToRead(
  stack: StackConfig,
  declarations: Declared | undefined,
): string | undefined {
  const hasArgoObjects = declarations?.toolObjects?.some(({ tool }) => tool === "argocd") === true;
  return hasArgoObjects ? argoNamespaceOf(stack, declarations) : undefined;
}

/** @param found `inGit` has the objects in `namespace`, from the stacks that may write them. */
export function combineSurroundings(
  stack: StackConfig,
  namespace: string,
  found: Pick<Surroundings, "live"> & { readonly inGit: readonly ArgoObject[] },
  memos: Memos = new Memos(),
): Surroundings {
  const { inGit } = found;
  const { objects: liveObjects = [], unreadable = {} } = found.live ?? {};
  // Someone may add the credentials to a Secret that has none in Git.
  const replaced = new Set(
    inGit.flatMap(({ id, hasCredentials }) => (hasCredentials === false ? [] : id.kind + id.name)),
  );
  const objects = [...inGit, ...liveObjects.filter(({ id }) => !replaced.has(id.kind + id.name))];
  const clusters = objects.filter(({ type }) => type === "cluster");
  const cluster = identifyCluster(stack, clusters, unreadable.Secret);
  const configMap = findSettings(
    objects,
    unreadable.ConfigMap === undefined && stack.argocd,
    memos,
  );
  const settings = configMap
    ? settingsFor(memos.call(readSettings, configMap), cluster.servers[0] ?? "")
    : withoutSettings(unreadable.ConfigMap);
  return {
    namespace,
    cluster,
    repositories: objects.filter(({ hasCredentials }) => hasCredentials !== undefined),
    settings: withParameters(
      settings,
      objects.find(({ type }) => type === "parameters"),
    ),
    live: found.live,
  };
}

/** @param configured `false` if the cluster may have an `argocd-cm`, which would win. */
function findSettings(
  objects: readonly ArgoObject[],
  configured: StackConfig["argocd"] | false,
  memos: Memos,
): ArgoObject | undefined {
  const data = configured ? configured.settings : undefined;
  return (
    objects.find(({ type }) => type === "settings") ?? (data && memos.call(toSettingsObject, data))
  );
}

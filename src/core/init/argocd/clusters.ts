import {
  type ArgoCluster,
  findClusterSecret,
  identifyCluster,
  isForArgoCluster,
  LOCAL_CLUSTER,
  normalizeServer,
} from "../../config/surroundings/cluster.ts";
import type { ArgoObject } from "../../config/surroundings/objects.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { type JsonObject, objectAt, textAt, textsAt } from "../../model/object/json.ts";
import type { ArgoInstallation } from "./installation.ts";

/** A cluster by the name or address that Argo CD has for it. */
export interface ClusterChoice {
  readonly name?: string | undefined;
  readonly server?: string | undefined;
}

/** The clusters of Argo CD's Secrets, and the other destinations of these Applications. */
export function listClusters(
  objects: readonly ArgoObject[],
  applications: readonly JsonObject[],
): readonly ClusterChoice[] {
  const registered = objects
    .filter(({ type }) => type === "cluster")
    .map(({ data }) => ({ name: data["name"], server: normalizeServer(data["server"] ?? "") }));
  const destinations = applications.flatMap((body): ClusterChoice | [] => {
    if (textAt(body, "kind") !== "Application") return [];
    if (isForArgoCluster(body)) return LOCAL_CLUSTER;
    const [name, server] = ["name", "server"].map((key) =>
      textAt(body, "spec", "destination", key),
    );
    return server ? { server: normalizeServer(server) } : { name };
  });
  const others = destinations.filter(
    ({ name, server }) =>
      !registered.some((each) =>
        server === undefined ? each.name === name : each.server === server,
      ),
  );
  return uniqueBy([...registered, ...others], (each) => JSON.stringify(each));
}

/** Keys that steer or track the cluster Secret itself, and that no generator is meant to see. */
const OWN_KEY =
  /^argocd\.argoproj\.io\/(?!(?:secret-type|kubernetes-version|auto-label-cluster-info)$)/;

export interface ChosenCluster {
  /** The keys of `cluster` in the configuration. */
  readonly settings: JsonObject;
  readonly identity: ArgoCluster;
  readonly secret: ArgoObject | undefined;
}

/**
 * Completes the user's options with the cluster's Secret and `argocd-cm`.
 *
 * @param given The keys of `cluster` from the options.
 * @param isInCluster Whether Argo CD runs in the cluster of the kubeconfig context.
 * @param contextServer That context's address. It selects the Secret if no option does.
 */
export function chooseCluster(
  { live, namespace }: ArgoInstallation,
  given: JsonObject,
  {
    isInCluster,
    contextServer,
  }: { readonly isInCluster: boolean; readonly contextServer?: string | undefined },
): ChosenCluster {
  const secrets = live.objects.filter(({ type }) => type === "cluster");
  const givenName = textAt(given, "argocd", "name");
  const givenServers = textsAt(given, "argocd", "servers").map(normalizeServer);
  const ofContext = findClusterSecret(secrets, undefined, [normalizeServer(contextServer ?? "")]);
  const secret = findSecret(secrets, givenName, givenServers, ofContext);
  const name = givenName ?? secret?.data["name"];
  const secretServers = [textAt(secret?.data, "server") ?? []].flat().map(normalizeServer);
  const isAlsoLocal = isInCluster && secret !== undefined && secret === ofContext;
  const servers = [
    ...new Set([
      ...(givenServers.length > 0 ? givenServers : secretServers),
      ...(isAlsoLocal ? [LOCAL_CLUSTER.server] : []),
    ]),
  ];
  const hubName = findHubName(live.objects, servers);
  const { labels, annotations } = secret?.metadata ?? {};
  const settings = withoutUnset({
    labels: { ...withoutOwnKeys(labels), ...objectAt(given, "labels") },
    annotations: withoutOwnKeys(annotations),
    argocd: withoutUnset({ name, servers, hubName, namespace, settings: copySettings(live) }),
  });
  const argocd = { name, servers: servers.length > 0 ? servers : undefined };
  return { settings, identity: identifyCluster({ argocd }), secret };
}

/** The name that a Secret gives to Argo CD's own cluster, if `servers` are those of another. */
export function findHubName(
  objects: readonly ArgoObject[],
  servers: readonly string[],
): string | undefined {
  if (servers.length === 0 || servers.includes(LOCAL_CLUSTER.server)) return undefined;
  const secrets = objects.filter(({ type }) => type === "cluster");
  const name = findClusterSecret(secrets, undefined, undefined)?.data["name"];
  return name === LOCAL_CLUSTER.name ? undefined : name;
}

/** The Secret of Argo CD's own cluster is no substitute for that of a cluster with another name. */
function findSecret(
  secrets: readonly ArgoObject[],
  name: string | undefined,
  servers: readonly string[],
  ofContext: ArgoObject | undefined,
): ArgoObject | undefined {
  if (servers.length > 0) return findClusterSecret(secrets, name, servers);
  if (name === undefined && ofContext !== undefined) return ofContext;
  const found = findClusterSecret(secrets, name, undefined);
  return [undefined, LOCAL_CLUSTER.name, found?.data["name"]].includes(name) ? found : undefined;
}

function copySettings({ objects, tracking }: ArgoInstallation["live"]): JsonObject {
  const { data = {}, unreadKeys = [] } = objects.find(({ type }) => type === "settings") ?? {};
  return {
    ...tracking,
    ...data,
    // An agent that cannot read `argocd-cm` must still warn of these.
    ...Object.fromEntries(unreadKeys.map((key) => [key, "(not copied)"])),
  };
}

function withoutOwnKeys(keys: Readonly<Record<string, string>> = {}): JsonObject {
  return Object.fromEntries(Object.entries(keys).filter(([key]) => !OWN_KEY.test(key)));
}

import {
  APPLIERS,
  ARGO_SETTINGS_NAME,
  type ToolOwner,
} from "../../../core/catalogue/delivery/tracking.ts";
import type { ClusterConfig } from "../../../core/config/agent-config.ts";
import type { Successor } from "../../../core/drift/ownership/handover.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";

const SELECTION = {
  apiVersion: "v1",
  kind: "ConfigMap",
  namespace: "",
  name: ARGO_SETTINGS_NAME,
  labelSelector: "",
};

/**
 * Adds to each Application the settings of its Argo CD: the one in its namespace, or else the only
 * one in the cluster. A spoke has none, so `cluster.argocd` stands in.
 * @throws {ClusterError}
 */
export async function withArgoSettings(
  successors: ReadonlyMap<string, Successor>,
  cluster: Pick<ClusterPort, "list">,
  argocd: ClusterConfig["argocd"] = {},
): Promise<ReadonlyMap<string, Successor>> {
  const [namespace, ...otherNamespaces] = new Set(
    [...successors.values()].flatMap(({ kind, owner }) =>
      APPLIERS.get(kind)?.hasSettings && owner ? owner.id.namespace : [],
    ),
  );
  if (namespace === undefined) return successors;
  // A user may be allowed to read only Argo CD's namespace, which usually has all Applications.
  const inNamespace =
    otherNamespaces.length === 0 ? await cluster.list({ ...SELECTION, namespace }) : [];
  const listed = inNamespace.length > 0 ? inNamespace : await cluster.list(SELECTION);
  const metadata = { namespace: argocd.namespace ?? namespace };
  const isConfigured = listed.length === 0 && (argocd.settings ?? argocd.namespace) !== undefined;
  const found = isConfigured ? [{ metadata, data: argocd.settings ?? {} }] : listed;
  function withSettings(owner: ToolOwner): ToolOwner {
    const local = found.find((each) => idOf(each).namespace === owner.id.namespace);
    return { ...owner, argoSettings: local ?? (found.length === 1 ? found[0] : undefined) };
  }
  return new Map(
    [...successors].map(([name, successor]) => {
      const owner = successor.owner && withSettings(successor.owner);
      const otherOwners = successor.otherOwners?.map(withSettings) ?? [];
      return [name, { ...successor, owner, otherOwners }];
    }),
  );
}

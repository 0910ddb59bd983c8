import type { Permission } from "../core/install/rbac.ts";
import type { ResourceNames } from "../core/object/resource-names.ts";
import type { ClusterPort } from "./cluster-port.ts";

/** Which cluster a connection leads to. */
interface ClusterTarget {
  readonly server: string;
  /** The kubeconfig context and its default namespace. */
  readonly context?: string | undefined;
  readonly namespace?: string | undefined;
}

/** Questions that commands ask a cluster without opening a stack. Every method throws `ClusterError`. */
export interface ClusterInspector {
  readonly cluster: ClusterPort;
  readonly clusterAs: (
    account: { readonly namespace: string; readonly name: string } | undefined,
  ) => ClusterPort;
  readonly findTarget: () => Promise<ClusterTarget>;
  listResources(): Promise<readonly ResourceNames[]>;
  /** Asks like `kubectl auth can-i`: for the connection's own user, or by impersonating `user`. */
  isAllowed(permission: Permission, user: string | undefined): Promise<boolean>;
}

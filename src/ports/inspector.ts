import type { Permission } from "../core/config/install/rbac.ts";
import type { ResourceNames } from "../core/model/object/resource-names.ts";
import type { ClusterPort } from "./cluster-port.ts";

/** The cluster that a connection points to. */
interface ClusterTarget {
  /** The URL for display, with any credentials masked. */
  readonly server: string;
  /** The kubeconfig context and its default namespace. */
  readonly context?: string | undefined;
  readonly namespace?: string | undefined;
}

/** Lets commands inspect a cluster without opening a stack. Every method throws `ClusterError`. */
export interface ClusterInspector {
  readonly cluster: ClusterPort;
  /** Returns a port that impersonates the service account, or `cluster` if none is given. */
  readonly clusterAs: (
    account: { readonly namespace: string; readonly name: string } | undefined,
  ) => ClusterPort;
  readonly findServerAndContext: () => Promise<ClusterTarget>;
  /** Checks the server's version, as every write does. Throws only `cluster-too-old`. */
  requireSupportedVersion(): Promise<void>;
  listResources(): Promise<readonly ResourceNames[]>;
  /** Like `kubectl auth whoami`. `undefined` if the server does not say. */
  findUser(): Promise<string | undefined>;
  /** Like `kubectl auth can-i`: for the connection's own user, or by impersonating `user`. */
  isAllowed(permission: Permission, user: string | undefined): Promise<boolean>;
}

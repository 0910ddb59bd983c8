import type { KubeAddress } from "../cluster/kube-client.ts";

/**
 * How to reach the running control plane. It is plain data, so it can be passed between processes.
 */
export interface ClusterAddress extends KubeAddress {
  /** The kubeconfig of `admin`, a member of `system:masters`. */
  readonly kubeconfig: string;
  readonly auditLog: string;
  /** The control plane's temporary folder: logs of its programs, kubeconfigs of users. */
  readonly folder: string;
  /** Unused identities. A test takes one, so that it can find its own requests in the audit log. */
  readonly spareUsers: readonly SpareUser[];
}

export interface SpareUser {
  readonly name: string;
  readonly token: string;
  /** Whether the user is in `system:masters`. Other users have no permissions. */
  readonly isAdmin: boolean;
}

import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
// Source: GetCertificateForConnect in util/cert/cert.go of github.com/argoproj/argo-cd.

import { argoNamespaceOf } from "../../core/compat/argocd/surroundings.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { TLS_CERTIFICATES_NAME } from "../../core/config/surroundings/credentials.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import { textAt } from "../../core/model/object/json.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { readLive } from "../runtime/reads.ts";

/**
 * For an Argo CD child: reads the certificates that Argo CD trusts for a host, on any port. The function throws
 * `SourceError` if their ConfigMap cannot be read.
 */
export function openArgoCertificates(
  stack: StackConfig,
  connect: () => Promise<Pick<ClusterPort, "read">>,
): ((url: URL) => Promise<string | undefined>) | undefined {
  if (!profileOf(stack).hasSharedLogins) return undefined;
  const namespace = argoNamespaceOf(stack);
  const id = { group: "", kind: "ConfigMap", namespace, name: TLS_CERTIFICATES_NAME };
  return async ({ hostname }) => {
    try {
      return textAt(await readLive(await connect(), { id, apiVersion: "v1" }), "data", hostname);
    } catch (cause) {
      if (!(cause instanceof ClusterError)) throw cause;
      const message = `the certificate of ${hostname} is not trusted, and Argo CD's cannot be read: ${cause.message}`;
      throw new SourceError("unreachable", message, { cause });
    }
  };
}

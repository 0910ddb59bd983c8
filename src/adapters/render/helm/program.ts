import type { Capabilities } from "../../../core/manifests/render/api-use.ts";
import type { HelmOptions } from "../../../core/manifests/render/helm-options.ts";
import { isInRange } from "../../../core/model/versions/range.ts";
import type { Program } from "../process/program.ts";

export const HELM: Program = { names: ["helm"], installUrl: "https://helm.sh/docs/intro/install/" };

/** The Kubernetes minor version that charts are rendered for when there is no cluster. */
const ASSUMED_MINOR = 34;

/**
 * Applies the stack's `kubeVersion` and `apiVersions` overrides to the cluster's capabilities. With
 * `templateOnly`, a version suffix such as `+k3s1` is dropped, as in Argo CD.
 */
export function withCapabilityOverrides(
  capabilities: Capabilities,
  settings: HelmOptions,
): Capabilities {
  const { kubeVersion = capabilities.kubeVersion, apiVersions = capabilities.apiVersions } =
    settings;
  return {
    kubeVersion: settings.templateOnly === true ? kubeVersion.replace(/[+-].*/, "") : kubeVersion,
    apiVersions,
  };
}

/**
 * The capabilities to use without a cluster: the version nearest to `ASSUMED_MINOR` that the
 * chart's `kubeVersion` allows.
 */
export function assumeCapabilities(
  apiVersions: readonly string[] = [],
  chartKubeVersion = "",
): Capabilities {
  const allowedVersion = Array.from({ length: 100 }, (_, minor) => minor)
    .toSorted((a, b) => Math.abs(a - ASSUMED_MINOR) - Math.abs(b - ASSUMED_MINOR))
    .flatMap((minor) => [`v1.${minor}.0`, `v1.${minor}.99`])
    .find((version) => isInRange(version, chartKubeVersion) ?? true);
  return { kubeVersion: allowedVersion ?? `v1.${ASSUMED_MINOR}.0`, apiVersions };
}

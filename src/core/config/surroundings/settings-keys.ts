// Source: util/settings/settings.go and docs/operator-manual/argocd-cm.yaml in github.com/argoproj/argo-cd, v3.7.0-rc1.

import type { JsonObject } from "../../model/object/json.ts";

/** The keys of `argocd-cm` that become the settings of Applications. */
export const READ_KEY =
  /^(?:globalProjects$|cluster\.inClusterEnabled$|resource\.(?:(?:exclusions|inclusions|selectors|customizations)$|customizations\.(?:health|ignoreDifferences)\.))/;

/** The keys that say how Argo CD marks its objects. */
export const TRACKING_KEY =
  /^(?:application\.(?:instanceLabelKey|resourceTrackingMethod)|installationID)$/;

/** The types of customization that change nothing that Argo CD deploys. */
export const HARMLESS_CUSTOMIZATIONS = ["actions", "ignoreResourceUpdates", "useOpenLibs"];

/** The keys that change nothing that Argo CD deploys. Each also stands for the keys below it. */
const HARMLESS_KEYS = [
  // Logins and rights.
  "accounts admin dex oidc passwordPattern server sso users",
  "application.sync.requireOverridePrivilegeForRevisionSync",
  // The UI, and Events.
  "additionalUrls exec extension ga help statusbadge ui url",
  "application.allowedNodeLabels application.links project.links resource.links",
  "resource.customLabels resource.sensitive resource.excludeEventLabelKeys resource.includeEventLabelKeys",
  // When it looks for changes, and what it caches.
  "timeout webhook resource.ignoreResourceUpdatesEnabled resource.manifest resource.respectRBAC",
  // These matter only with a field or key that is reported itself.
  "commit.author sourceHydrator helm.valuesFileSchemes jsonnet.enable application.sync.impersonation.enforced",
  // `lockstep switch` reads the rollback from the Application's status.
  "application.rollbackAwareAutoSyncEnabled",
  ...HARMLESS_CUSTOMIZATIONS.map((type) => `resource.customizations.${type}`),
].flatMap((line) => line.split(" "));

/** The values that ask for what Lockstep does anyway. */
const DEFAULT_VALUES: ReadonlyMap<string, string> = new Map([
  ["application.sync.impersonation.enabled", "false"],
  ["helm.enable", "true"],
  ["kustomize.enable", "true"],
]);

/** The keys of `argocd-cm` that Lockstep does not follow, and that it does not know to be harmless. */
export function findUnreadKeys(data: JsonObject): readonly string[] {
  return Object.keys(data).filter(
    (key) =>
      !READ_KEY.test(key) &&
      !TRACKING_KEY.test(key) &&
      !HARMLESS_KEYS.some((each) => `${key}.`.startsWith(`${each}.`)) &&
      ![null, "", DEFAULT_VALUES.get(key)].some((each) => each === data[key]),
  );
}

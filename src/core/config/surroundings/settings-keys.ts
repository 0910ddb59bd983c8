// Source: util/settings/settings.go, util/db/repository_secrets.go and the ConfigMaps in docs/operator-manual, in
// github.com/argoproj/argo-cd, v3.7.0-rc1.

import { isPlaceholder } from "../../manifests/inputs/placeholders.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";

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
  return findKeysToName(data, HARMLESS_KEYS, DEFAULT_VALUES).filter(
    (key) => !READ_KEY.test(key) && !TRACKING_KEY.test(key),
  );
}

export const PARAMETERS_NAME = "argocd-cmd-params-cm";

/** The parameters that only tune a process, whichever component has them. */
const PROCESS_PARAMETERS =
  "log debug profile metrics listen grpc tls disable.tls k8s k8sclient repo.server default.cache";

/** Like `HARMLESS_KEYS`, for `argocd-cmd-params-cm`. */
const HARMLESS_PARAMETERS = [
  // Addresses, telemetry, and the components that deploy nothing.
  "repo.server commit.server redis otlp log server dexserver commitserver notificationscontroller",
  // It matters only with a field that is reported itself.
  "hydrator.enabled",
  ...Object.entries({
    controller: [
      "status.processors operation.processors hydration.processors kubectl.parallelism sharding",
      "app.state.cache cluster.cache resource.health.persist reconciled.at.heartbeat self.heal",
      "repo.error.grace diff.server.side ignore.normalizer.jq.timeout",
    ],
    reposerver: [
      "parallelism max client.ca repo.cache revision.cache git.lsremote git.request plugin",
      "streamed.manifest helm.manifest oci.manifest disable.helm.manifest disable.oci.manifest",
      "helm.user.agent enable.builtin.git.config",
    ],
    applicationsetcontroller: [
      "enable.leader.election concurrent wq webhook requeue status.max enable.github.api.metrics",
      // Lockstep writes no Applications, and has its own settings for forges.
      "global.preserved scm allowed.scm.providers enable.tokenref",
    ],
  }).flatMap(([component, lines]) =>
    [PROCESS_PARAMETERS, ...lines].map((line) => line.replaceAll(/\S+/g, `${component}.$&`)),
  ),
].flatMap((line) => line.split(" "));

/** The defaults of the other parameters. Argo CD's chart writes out many of them. */
const DEFAULT_PARAMETERS: ReadonlyMap<string, string> = new Map([
  ["controller.sync.timeout.seconds", "0"],
  ["controller.sync.wave.delay.seconds", "2"],
  ["reposerver.allow.oob.symlinks", "false"],
  ["reposerver.enable.git.submodule", "true"],
  ["reposerver.include.hidden.directories", "false"],
  ["applicationsetcontroller.dryrun", "false"],
  ["applicationsetcontroller.enable.git.submodule", "true"],
  ["applicationsetcontroller.enable.new.git.file.globbing", "false"],
  ["applicationsetcontroller.enable.progressive.syncs", "false"],
  ["applicationsetcontroller.enable.scm.providers", "true"],
  ["applicationsetcontroller.policy", "sync"],
]);

/** The keys of `argocd-cmd-params-cm` that are not known to be harmless. Lockstep follows none of them. */
export function findUnreadParameters(data: JsonObject): readonly string[] {
  return findKeysToName(data, HARMLESS_PARAMETERS, DEFAULT_PARAMETERS);
}

function findKeysToName(
  data: JsonObject,
  harmlessKeys: readonly string[],
  defaults: ReadonlyMap<string, string>,
): readonly string[] {
  return Object.keys(data).filter(
    (key) =>
      !harmlessKeys.some((each) => `${key}.`.startsWith(`${each}.`)) &&
      ![null, "", defaults.get(key)].some((each) => each === data[key]),
  );
}

/** The keys of a repository Secret that Lockstep follows, or that change nothing that is deployed. */
const KNOWN_REPOSITORY_KEYS = [
  "name url project type enableOCI username password bearerToken sshPrivateKey",
  "tlsClientCertData tlsClientCertKey",
  "githubAppID githubAppInstallationID githubAppPrivateKey githubAppEnterpriseBaseUrl",
  // `noProxy` matters only with `proxy`, which is reported itself.
  "depth forceHttpBasicAuth noProxy webhookManifestCacheWarmDisabled",
].flatMap((line) => line.split(" "));

/** The settings of a repository Secret that have no effect, each with what applies instead. */
export const IGNORED_REPOSITORY_KEYS: ReadonlyMap<string, string> = new Map([
  [
    "insecure",
    "the server is verified; trust it in argocd-tls-certs-cm or argocd-ssh-known-hosts-cm",
  ],
  ["insecureIgnoreHostKey", "the host key must be in argocd-ssh-known-hosts-cm"],
  ["insecureOCIForceHttp", "the registry is reached over HTTPS"],
  ["proxy", "set HTTPS_PROXY for the agent"],
  ["enableLfs", "Git LFS is not supported"],
  ["useAzureWorkloadIdentity", "this kind of login is not supported"],
]);

/** The keys of a repository Secret that are unknown, or that turn on one of `IGNORED_REPOSITORY_KEYS`. */
export function findUnreadRepositoryKeys(data: JsonObject): readonly string[] {
  return Object.keys(data).filter((key) => {
    const value = textAt(data, key) ?? "";
    if (value === "" || KNOWN_REPOSITORY_KEYS.includes(key)) return false;
    const mayBeOff = /^(?:0|f|false)$/i.test(value) || isPlaceholder(value);
    return !(mayBeOff && IGNORED_REPOSITORY_KEYS.has(key));
  });
}

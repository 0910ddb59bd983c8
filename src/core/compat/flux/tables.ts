import { listAt } from "../../model/object/json.ts";
import {
  type FieldRule,
  type FieldTable,
  honoured,
  NO_EFFECT,
  noEffect,
  sameRuleFor,
  unsupported,
  warns,
} from "../fields.ts";
import { CLOUDS } from "./cloud-login.ts";
import { GROUPS } from "./names.ts";
import { cosignRule } from "./verification.ts";

function onlyInOlderVersions(table: FieldTable): FieldTable {
  return Object.fromEntries(
    Object.entries(table).map(([path, rule]) => [path, { ...rule, isOnlyInOlderVersions: true }]),
  );
}

const NO_UNINSTALL = warns("Lockstep retries, and never uninstalls");
const TEST_OPTION = honoured("`helm.testOptions`");
const VERIFY: FieldRule = {
  ...unsupported("Lockstep cannot check this signature"),
  countsWhenEmpty: true,
};
const CLOUD_IDENTITY = warns("Lockstep does not log in with this cloud identity");
const PROXY = warns("only the agent's own proxy is used");
const REFERENCE_FIELDS = "apiVersion kind name namespace";

/** The fields that Kustomizations and HelmReleases share. */
const COMMON_FIELDS: FieldTable = {
  ...sameRuleFor("spec.commonMetadata", "annotations labels", honoured("`commonMetadata`")),
  ...sameRuleFor("spec.dependsOn", "name namespace", honoured("`dependsOn`")),
  "spec.dependsOn.readyExpr": unsupported("a stack has no Flux status to evaluate"),
  ...sameRuleFor(
    "spec.healthCheckExprs",
    "apiVersion current failed inProgress kind",
    honoured("`health`"),
  ),
  "spec.interval": NO_EFFECT,
  "spec.kubeConfig": honoured("the object is left out"),
  "spec.serviceAccountName": honoured(
    "`serviceAccount`; the account of one of Flux's controllers stands for the parent's",
  ),
  "spec.suspend": honoured("`mode: observe`"),
  "spec.timeout": honoured("`gates.progressDeadline`"),
};

const KUSTOMIZATION: FieldTable = {
  ...COMMON_FIELDS,
  "spec.buildMetadata": warns("Lockstep adds no annotations about the build"),
  ...sameRuleFor(
    "spec",
    "components ignoreMissingComponents images namePrefix nameSuffix patches targetNamespace",
    honoured("`kustomize`"),
  ),
  "spec.decryption.provider": { ...honoured("`decryption`"), values: ["sops"] },
  "spec.decryption.secretRef.name": honoured("`decryption`"),
  "spec.decryption.serviceAccountName": CLOUD_IDENTITY,
  ...sameRuleFor("spec", "deletionPolicy prune", honoured("`prune.enabled`")),
  "spec.force": honoured("`apply.force`"),
  ...sameRuleFor("spec.healthChecks", REFERENCE_FIELDS, honoured("`gates.healthChecks`")),
  ...sameRuleFor("spec.ignore", "paths target", honoured("`ignore`")),
  "spec.path": honoured("`source`"),
  ...sameRuleFor("spec.postBuild", "substitute substituteFrom", honoured("`substitute`")),
  "spec.postBuild.substituteStrategy": {
    ...honoured("`substitute`"),
    values: ["WithVariables", "Always"],
  },
  "spec.retryInterval": NO_EFFECT,
  ...sameRuleFor("spec.sourceRef", REFERENCE_FIELDS, honoured("`source`")),
  "spec.wait": honoured("without it, dependents wait only for changes that arrive with theirs"),
  ...onlyInOlderVersions({
    ...sameRuleFor("spec", "patchesJson6902 patchesStrategicMerge", honoured("`kustomize`")),
    "spec.validation": NO_EFFECT,
  }),
};

function installOrUpgradeFields(path: string): FieldTable {
  return {
    [`${path}.crds`]: honoured("`helm.crds`"),
    [`${path}.disableHooks`]: honoured("`helm.disableHooks`"),
    [`${path}.disableSchemaValidation`]: honoured("`helm.skipSchemaValidation`"),
    [`${path}.disableTakeOwnership`]: unsupported("Lockstep adopts objects that exist"),
    [`${path}.disableWait`]: honoured("`helm.wait`"),
    [`${path}.disableWaitForJobs`]: warns("Lockstep always waits for Jobs"),
    [`${path}.disableOpenAPIValidation`]: NO_EFFECT,
    [`${path}.serverSideApply`]: NO_EFFECT,
  };
}

const REGISTRY_PROVIDER: FieldRule = {
  status: "warns",
  note: "a cloud's registry needs a `helper` in `source.credentials`",
  values: ["generic", ...CLOUDS.map(({ provider }) => provider)],
};
const SEMVER_FILTER = unsupported("a range is matched against all tags");
const VERIFY_KEYS =
  "matchOIDCIdentity.issuer matchOIDCIdentity.subject provider secretRef.name trustedRootSecretRef.name";

/** The fields that a chart's template has only with `kind: OCIRepository`. */
const INLINE_REPOSITORY: FieldTable = {
  ...sameRuleFor(
    "spec.chart.spec",
    "certSecretRef.name insecure ref.digest ref.semver ref.tag secretRef.name url",
    honoured("`helm.chart`"),
  ),
  ...sameRuleFor(
    "spec.chart.spec",
    "layerSelector.mediaType layerSelector.operation timeout",
    NO_EFFECT,
  ),
  "spec.chart.spec.ignore": warns("the whole chart is used"),
  "spec.chart.spec.provider": REGISTRY_PROVIDER,
  "spec.chart.spec.proxySecretRef": PROXY,
  "spec.chart.spec.ref.semverFilter": SEMVER_FILTER,
  "spec.chart.spec.serviceAccountName": CLOUD_IDENTITY,
  "spec.chart.spec.suspend": honoured("`mode: observe`"),
};

const HELM_RELEASE: FieldTable = {
  ...COMMON_FIELDS,
  ...INLINE_REPOSITORY,
  "spec.chart.kind": honoured("`helm.chart`"),
  ...sameRuleFor("spec.chart", "metadata spec.interval", NO_EFFECT),
  ...sameRuleFor("spec.chart.spec", "chart version", honoured("`helm.chart`")),
  ...sameRuleFor(
    "spec.chart.spec",
    "ignoreMissingValuesFiles valuesFiles",
    honoured("`helm.valuesFiles`"),
  ),
  "spec.chart.spec.reconcileStrategy": honoured(
    "`helm.versionSuffix`; a change to a chart in Git applies even without a new version",
  ),
  ...sameRuleFor("spec.chart.spec.sourceRef", REFERENCE_FIELDS, honoured("`helm.chart`")),
  "spec.chart.spec.verify": cosignRule("`helm.chart.verify`", "chart", "spec", "verify"),
  ...sameRuleFor("spec.chart.spec.verify", VERIFY_KEYS),
  ...sameRuleFor("spec.chartRef", REFERENCE_FIELDS, honoured("`helm.chart`")),
  ...sameRuleFor("spec.driftDetection.ignore", "paths target", honoured("`ignore`")),
  "spec.driftDetection.mode": honoured("`apply.selfHeal`; if it is not set, drift is reverted"),
  ...installOrUpgradeFields("spec.install"),
  "spec.install.timeout": honoured("`gates.progressDeadline`"),
  ...sameRuleFor(
    "spec.install",
    "remediation.retries strategy.name",
    honoured("`helm.installRetries`; nothing is uninstalled in between"),
  ),
  "spec.install.remediation.remediateLastFailure": NO_UNINSTALL,
  "spec.install.strategy.retryInterval": NO_EFFECT,
  "spec.install.remediation.ignoreTestFailures": TEST_OPTION,
  "spec.install.createNamespace": honoured("`createNamespace`"),
  // helm-controller ignores `skipCRDs`.
  ...sameRuleFor("spec.install", "replace skipCRDs", NO_EFFECT),
  "spec.maxHistory": honoured("`helm.maxHistory`, at most 100"),
  ...sameRuleFor("spec", "persistentClient waitStrategy", NO_EFFECT),
  "spec.postRenderStrategy": honoured("`helm.postRenderStrategy`"),
  ...sameRuleFor(
    "spec.postRenderers.kustomize",
    "images patches",
    honoured("`helm.postRenderers`"),
  ),
  "spec.releaseName": honoured("`helm.releaseName`"),
  "spec.rollback": warns("a rollback has the settings of an upgrade, and runs no hooks"),
  "spec.storageNamespace": honoured("`helm.storageNamespace`"),
  "spec.targetNamespace": honoured("`namespace`"),
  "spec.test.enable": honoured("`helm.test`"),
  ...sameRuleFor("spec.test", "filters.exclude filters.name ignoreFailures timeout", TEST_OPTION),
  "spec.uninstall.deletionPropagation": honoured("`orphan` deletes nothing"),
  "spec.uninstall.disableHooks": honoured("`helm.disableHooks`"),
  ...sameRuleFor("spec.uninstall", "disableWait keepHistory timeout", NO_EFFECT),
  ...installOrUpgradeFields("spec.upgrade"),
  ...sameRuleFor(
    "spec",
    "timeout upgrade.timeout",
    honoured(
      "`gates.progressDeadline`; with a rollback remediation, also `onFailure.after` (5m by default, at most 24h)",
    ),
  ),
  "spec.upgrade.chartNameChangeStrategy": {
    status: "warns",
    note: "Lockstep always updates in place",
    values: ["InPlaceUpdate"],
  },
  "spec.upgrade.cleanupOnFail": warns("only a rollback prunes what a failed upgrade created"),
  ...sameRuleFor(
    "spec.upgrade.remediation",
    "remediateLastFailure retries",
    honoured(
      "`onFailure.rollback`, if Flux would leave the Helm release rolled back, even after a migration; the upgrade is not tried again",
    ),
  ),
  "spec.upgrade.remediation.ignoreTestFailures": TEST_OPTION,
  "spec.upgrade.remediation.strategy": { ...NO_UNINSTALL, values: ["rollback"] },
  "spec.upgrade.strategy.name": honoured("`RetryOnFailure` turns the remediation off"),
  "spec.upgrade.strategy.retryInterval": NO_EFFECT,
  "spec.upgrade.force": NO_EFFECT,
  "spec.upgrade.preserveValues": unsupported("the values of earlier Helm revisions are not in Git"),
  "spec.values": honoured("`helm.values`"),
  "spec.valuesFrom": honoured("`helm.valuesFrom`"),
  ...onlyInOlderVersions({
    "spec.chart.spec.valuesFile": honoured("`helm.valuesFiles`"),
    ...sameRuleFor(
      "spec.postRenderers.kustomize",
      "patchesJson6902 patchesStrategicMerge",
      honoured("`helm.postRenderers`"),
    ),
  }),
};

const SOURCE: FieldTable = {
  ...sameRuleFor("spec", "interval timeout", NO_EFFECT),
  "spec.provider": REGISTRY_PROVIDER,
  ...sameRuleFor("spec", "secretRef.name url"),
  "spec.suspend": honoured("`mode: observe`"),
};

const GIT_REPOSITORY: FieldTable = {
  ...SOURCE,
  "spec.ignore": honoured("`source.ignore`"),
  "spec.provider": { ...CLOUD_IDENTITY, values: ["generic", "github"] },
  "spec.include": unsupported("a stack reads one repository"),
  "spec.proxySecretRef": PROXY,
  "spec.recurseSubmodules": honoured("`source.submodules`"),
  ...sameRuleFor("spec.ref", "branch commit name semver tag"),
  "spec.serviceAccountName": CLOUD_IDENTITY,
  "spec.sparseCheckout": honoured(),
  "spec.verify": VERIFY,
  ...onlyInOlderVersions(sameRuleFor("spec", "accessFrom gitImplementation", NO_EFFECT)),
};

const HELM_REPOSITORY: FieldTable = {
  ...SOURCE,
  "spec.accessFrom": NO_EFFECT,
  ...sameRuleFor("spec", "certSecretRef.name insecure"),
  "spec.passCredentials": warns("credentials go only to the repository's host"),
  "spec.type": honoured(),
};

const OCI_REPOSITORY: FieldTable = {
  ...SOURCE,
  ...sameRuleFor("spec", "certSecretRef.name insecure layerSelector.mediaType"),
  "spec.ignore": honoured("`source.ignore`"),
  "spec.layerSelector.operation": NO_EFFECT,
  "spec.proxySecretRef": PROXY,
  ...sameRuleFor("spec.ref", "digest semver tag"),
  "spec.ref.semverFilter": SEMVER_FILTER,
  "spec.serviceAccountName": CLOUD_IDENTITY,
  "spec.verify": cosignRule("`verify` of the artifact or chart", "verify"),
  ...sameRuleFor("spec.verify", VERIFY_KEYS),
};

const WHOLE_FOLDERS = "only whole folders of one GitRepository can be copied";

const ARTIFACT_GENERATOR: FieldTable = {
  ...sameRuleFor("spec.artifacts", "copy.from copy.to name namespace"),
  "spec.artifacts.copy.optional": noEffect("a stack's own folder must exist"),
  "spec.artifacts.copy.exclude": unsupported(WHOLE_FOLDERS),
  "spec.artifacts.copy.strategy": {
    status: "honoured",
    note: WHOLE_FOLDERS,
    values: ["Overwrite"],
  },
  ...sameRuleFor(
    "spec",
    "artifacts.inputsFrom artifacts.originRevision artifacts.revision commonMetadata serviceAccountName",
    NO_EFFECT,
  ),
  "spec.managedNamespaces": {
    ...unsupported("Lockstep creates no namespaces for artifacts; put them in Git"),
    countsWhenEmpty: true,
  },
  "spec.pathPattern": unsupported(WHOLE_FOLDERS),
  ...sameRuleFor("spec.sources", "alias kind name namespace"),
};

const RESOURCE_SET: FieldTable = {
  ...sameRuleFor("spec.commonMetadata", "annotations labels", honoured("`commonMetadata`")),
  ...sameRuleFor("spec.dependsOn", `${REFERENCE_FIELDS} ready`, honoured("`dependsOn`")),
  "spec.dependsOn.readyExpr": honoured(
    "`health`; for an object of Flux, its stack must be healthy instead",
  ),
  "spec.inputStrategy.includeEmptyProviders": {
    ...honoured("it needs `inputs`, because the operator renders nothing without them"),
    isSupportedIn: (spec) => listAt(spec, "inputs").length > 0,
  },
  ...sameRuleFor("spec", "inputStrategy.name inputs resources resourcesTemplate"),
  ...sameRuleFor("spec.inputsFrom", "apiVersion kind name"),
  "spec.inputsFrom.selector": warns(
    "for providers in other stacks; it selects only those beside the set",
  ),
  "spec.serviceAccountName": honoured("`serviceAccount`"),
  "spec.steps": unsupported("use several sets with dependsOn"),
  "spec.wait": honoured("dependents always wait for every object"),
};

const INPUT_PROVIDER: FieldTable = {
  ...sameRuleFor(
    "spec",
    "certSecretRef insecure secretRef selectors serviceAccountName",
    NO_EFFECT,
  ),
  ...sameRuleFor("spec", "defaultValues skip url"),
  ...sameRuleFor("spec.filter", "excludeBranch includeBranch labels limit"),
  ...sameRuleFor(
    "spec.filter",
    "excludeEnvironment excludeTag includeEnvironment includeTag semver",
    NO_EFFECT,
  ),
  "spec.schedule": unsupported("use the stack's windows"),
  "spec.type": honoured(
    "`Static`, or with `children.pullRequests` `GitHubPullRequest`, `GitLabMergeRequest` or `GiteaPullRequest`; another holds the sets that use the provider",
  ),
};

export const FLUX_TABLES: ReadonlyMap<string, FieldTable> = new Map([
  [`Kustomization.${GROUPS.kustomize}`, KUSTOMIZATION],
  [`HelmRelease.${GROUPS.helm}`, HELM_RELEASE],
  [`GitRepository.${GROUPS.source}`, GIT_REPOSITORY],
  [`HelmRepository.${GROUPS.source}`, HELM_REPOSITORY],
  [`OCIRepository.${GROUPS.source}`, OCI_REPOSITORY],
  [`ArtifactGenerator.${GROUPS.extensions}`, ARTIFACT_GENERATOR],
  [`ResourceSet.${GROUPS.operator}`, RESOURCE_SET],
  [`ResourceSetInputProvider.${GROUPS.operator}`, INPUT_PROVIDER],
]);

// Source: manifests/crds in github.com/argoproj/argo-cd, v3.6.7 and v3.7.0-rc1.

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
import { describeSyncOptions, isAutomated } from "./sync-policy.ts";

const SOURCE_FIELDS: FieldTable = {
  repoURL: honoured("source.url, source.artifact or helm.chart"),
  targetRevision: honoured("source.revision or helm.chart.version"),
  tagPrefix: unsupported("a range matches only tags without a prefix"),
  path: honoured("source.path"),
  chart: honoured("helm.chart"),
  ref: honoured("the repository of values files"),
  name: honoured("the name of a further stack"),
  plugin: { ...unsupported("Lockstep runs no plugins"), countsWhenEmpty: true },
  ...sameRuleFor(
    "directory",
    "recurse include exclude disableExtensionFilter",
    honoured("source.directory"),
  ),
  "directory.jsonnet": noEffect("Lockstep does not run Jsonnet, so a .jsonnet file is an error"),
  "helm.apiVersions": honoured("helm.apiVersions"),
  ...sameRuleFor("helm.fileParameters", "name path", honoured("helm.fileParameters")),
  "helm.ignoreMissingValueFiles": honoured("helm.ignoreMissingValuesFiles"),
  "helm.kubeVersion": honoured("helm.kubeVersion"),
  "helm.namespace": honoured("only if it is the destination's"),
  ...sameRuleFor("helm.parameters", "name value forceString", honoured("helm.parameters")),
  "helm.passCredentials": noEffect("credentials go only to their own host"),
  "helm.releaseName": honoured("helm.releaseName"),
  "helm.skipCrds": honoured("helm.skipCrds"),
  "helm.skipSchemaValidation": honoured("helm.skipSchemaValidation"),
  "helm.skipTests": noEffect("an Application's tests never run"),
  "helm.valueFiles": honoured(
    "helm.valuesFiles, also with secrets://; globs only for files in Git; no URLs",
  ),
  ...sameRuleFor("helm", "values valuesObject", honoured("helm.values")),
  "helm.version": { ...honoured("Lockstep does not run Helm 2"), values: ["v3", "v4"] },
  "kustomize.apiVersions": honoured("helm.apiVersions"),
  "kustomize.kubeVersion": honoured("helm.kubeVersion"),
  ...sameRuleFor(
    "kustomize",
    "commonAnnotations commonAnnotationsEnvsubst",
    honoured("kustomize.commonAnnotations"),
  ),
  ...sameRuleFor(
    "kustomize",
    "commonLabels labelIncludeTemplates labelWithoutSelector",
    honoured("kustomize.labels"),
  ),
  ...sameRuleFor(
    "kustomize",
    "forceCommonAnnotations forceCommonLabels",
    noEffect("the Application's value always wins"),
  ),
  "kustomize.components": honoured("kustomize.components"),
  "kustomize.ignoreMissingComponents": honoured("kustomize.ignoreMissingComponents"),
  "kustomize.images": honoured("kustomize.images"),
  "kustomize.namePrefix": honoured("kustomize.namePrefix"),
  "kustomize.nameSuffix": honoured("kustomize.nameSuffix"),
  "kustomize.namespace": honoured("kustomize.namespace"),
  ...sameRuleFor("kustomize.patches", "options patch target", honoured("kustomize.patches")),
  "kustomize.patches.path": unsupported("only inline patches are read"),
  ...sameRuleFor("kustomize.replicas", "name count", honoured("kustomize.replicas")),
  "kustomize.version": warns("Lockstep has one version of kustomize"),
};

function sourceFieldsAt(path: string): FieldTable {
  return Object.fromEntries(
    Object.entries(SOURCE_FIELDS).map(([key, rule]) => [`${path}.${key}`, rule]),
  );
}

const MANUAL_SYNC_OPTION: FieldRule = {
  ...unsupported(
    "an approved sync writes, runs hooks and forces nothing; with automated sync it only warns",
  ),
  onlyWarnsIn: (spec) => isAutomated({ spec }),
  isUnreleased: true,
};

export const APPLICATION_FIELDS: FieldTable = {
  "spec.destination.namespace": honoured("namespace"),
  ...sameRuleFor("spec.destination", "name server", honoured("other clusters are left out")),
  ...sameRuleFor(
    "spec.ignoreDifferences",
    "group kind name namespace jsonPointers managedFieldsManagers",
    honoured("ignore"),
  ),
  "spec.ignoreDifferences.jqPathExpressions": honoured(
    "ignore; only paths, with [] and select on .name: ==, startswith, endswith or contains. Any other select is dropped with a warning, or is unsupported with RespectIgnoreDifferences",
  ),
  "spec.info": NO_EFFECT,
  "spec.project": honoured("allow.projects"),
  "spec.revisionHistoryLimit": NO_EFFECT,
  ...sourceFieldsAt("spec.source"),
  ...sourceFieldsAt("spec.sources"),
  "spec.sourceHydrator": unsupported("Lockstep does not commit rendered manifests"),
  "spec.syncPolicy.automated.allowEmpty": warns("pruning every object needs a confirmation"),
  "spec.syncPolicy.automated.enabled": honoured("apply.manual"),
  "spec.syncPolicy.automated.prune": honoured("prune.enabled"),
  "spec.syncPolicy.automated.rollbackAware": {
    ...noEffect("a rollback always works with automated sync"),
    isUnreleased: true,
  },
  "spec.syncPolicy.automated.selfHeal": honoured("apply.selfHeal"),
  ...sameRuleFor(
    "spec.syncPolicy.managedNamespaceMetadata",
    "labels annotations",
    honoured("namespaceMetadata"),
  ),
  ...sameRuleFor("spec.syncPolicy.manualDefaults", "applyOnly dryRun force", MANUAL_SYNC_OPTION),
  "spec.syncPolicy.manualDefaults.prune": {
    ...honoured("unless it is false, each approved sync prunes"),
    isUnreleased: true,
  },
  "spec.syncPolicy.retry": warns("Lockstep retries without a limit"),
  "spec.syncPolicy.syncOptions": honoured(describeSyncOptions()),
};

const PROJECT_LIMIT = honoured("allow.projects");
const SIGNATURES = unsupported("Lockstep verifies commits only with source.verify");

export const PROJECT_FIELDS: FieldTable = {
  ...sameRuleFor("spec.clusterResourceBlacklist", "group kind name", PROJECT_LIMIT),
  ...sameRuleFor("spec.clusterResourceWhitelist", "group kind name", PROJECT_LIMIT),
  "spec.description": NO_EFFECT,
  "spec.destinationServiceAccounts": unsupported("it depends on Argo CD's own settings"),
  ...sameRuleFor("spec.destinations", "name namespace server", PROJECT_LIMIT),
  ...sameRuleFor("spec.namespaceResourceBlacklist", "group kind", PROJECT_LIMIT),
  ...sameRuleFor("spec.namespaceResourceWhitelist", "group kind", PROJECT_LIMIT),
  "spec.orphanedResources": NO_EFFECT,
  "spec.permitOnlyProjectScopedClusters": honoured("the cluster Secret must name the project"),
  "spec.roles": NO_EFFECT,
  "spec.signatureKeys": SIGNATURES,
  "spec.sourceIntegrity": SIGNATURES,
  "spec.sourceNamespaces": honoured("checked for each Application"),
  "spec.sourceRepos": honoured("checked for each Application"),
  ...sameRuleFor(
    "spec.syncWindows",
    "andOperator applications clusters namespaces",
    honoured("selects the Applications"),
  ),
  ...sameRuleFor("spec.syncWindows", "duration kind schedule timeZone", honoured("windows")),
  "spec.syncWindows.description": NO_EFFECT,
  "spec.syncWindows.manualSync": honoured("windows[].allowOverride"),
  "spec.syncWindows.syncOverrun": honoured("a rollout that has begun always finishes"),
};

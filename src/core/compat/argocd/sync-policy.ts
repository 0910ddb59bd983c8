// Source: controller/sync.go and controller/appcontroller.go in github.com/argoproj/argo-cd.

import { withoutUnset } from "../../config/values/settings.ts";
import { type JsonObject, objectAt, textAt, textsAt, valueAt } from "../../model/object/json.ts";
import type { FieldRule } from "../fields.ts";
import type { Diagnostics } from "./diagnostics.ts";

/** The sync options that Argo CD reads from an Application, by how Lockstep treats them. */
const SYNC_OPTIONS: Readonly<Record<FieldRule["status"], readonly string[]>> = {
  honoured: [
    "CreateNamespace=true",
    "RespectIgnoreDifferences=true",
    "Prune=false",
    "Prune=confirm",
    "Delete=false",
    "Delete=confirm",
  ],
  "no-effect": [
    "ApplyOutOfSyncOnly=true",
    "ClientSideApplyMigration=true",
    "FailOnSharedResource=true",
    "PruneLast=true",
    "PrunePropagationPolicy=background",
    "PrunePropagationPolicy=foreground",
    "ServerSideApply=true",
    "SkipDryRunOnMissingResource=true",
    "Validate=true",
  ],
  warns: ["Replace=true"],
  unsupported: ["PrunePropagationPolicy=orphan"],
};

const OPTIONS_FIELD = "spec.syncPolicy.syncOptions";
const FINALIZER = /^resources-finalizer\.argocd\.argoproj\.io(?:\/|$)/;

export function describeSyncOptions(): string {
  const { honoured, warns, unsupported } = SYNC_OPTIONS;
  return `${honoured.join(", ")}; ${warns.join(", ")} warns, ${unsupported.join(", ")} is unsupported, the other known ones have no effect, and an unknown one warns`;
}

/** Whether Argo CD syncs the Application without being asked. */
export function syncsAutomatically(application: JsonObject): boolean {
  return isAutomated(application) && !skipsReconcile(application);
}

export function isAutomated(application: JsonObject): boolean {
  const automated = objectAt(application, "spec", "syncPolicy", "automated");
  return automated !== undefined && automated["enabled"] !== false;
}

function skipsReconcile(application: JsonObject): boolean {
  return /^(?:1|t|true)$/i.test(argoAnnotationOf(application, "skip-reconcile"));
}

export function argoAnnotationOf(application: JsonObject, name: string): string {
  return textAt(application, "metadata", "annotations", `argocd.argoproj.io/${name}`) ?? "";
}

function optionsOf(application: JsonObject): readonly string[] {
  return textsAt(application, "spec", "syncPolicy", "syncOptions");
}

export function respectsIgnoreDifferences(application: JsonObject): boolean {
  return optionsOf(application).includes("RespectIgnoreDifferences=true");
}

/** Whether a manual sync prunes without being asked to. Source: `GetPrune` of `SyncPolicyManualDefaults`. */
export function prunesInEachSync(application: JsonObject): boolean {
  const defaults = objectAt(application, "spec", "syncPolicy", "manualDefaults");
  return defaults !== undefined && defaults["prune"] !== false;
}

export function usesServerSideApply(application: JsonObject): boolean {
  return optionsOf(application).includes("ServerSideApply=true");
}

/** The keys of a stack that say when and how it is applied. */
export function mapSyncPolicy(application: JsonObject, diagnostics: Diagnostics): JsonObject {
  const options = optionsOf(application);
  for (const option of options) checkOption(option, diagnostics);
  const policy = objectAt(application, "spec", "syncPolicy");
  const isAutomatic = isAutomated(application);
  // A manual Application prunes only in a sync that asks for it.
  const prunes =
    (!isAutomatic || valueAt(policy, "automated", "prune") === true) &&
    !options.some((each) => /^Prune=(?:false|confirm)$/.test(each));
  const selfHeal = valueAt(policy, "automated", "selfHeal") === true ? undefined : false;
  return withoutUnset({
    mode: skipsReconcile(application) ? "observe" : undefined,
    apply: isAutomatic ? withoutUnset({ selfHeal }) : { manual: true },
    prune: { enabled: prunes },
    ...(createsNamespace(application) && { createNamespace: true }),
  });
}

function createsNamespace(application: JsonObject): boolean {
  return (
    optionsOf(application).includes("CreateNamespace=true") &&
    (textAt(application, "spec", "destination", "namespace") ?? "") !== ""
  );
}

/** The labels and annotations that Argo CD keeps on the destination's namespace, if there are any. */
export function namespaceMetadataOf(application: JsonObject): JsonObject | undefined {
  const metadata = withoutUnset(
    objectAt(application, "spec", "syncPolicy", "managedNamespaceMetadata") ?? {},
  );
  return createsNamespace(application) && Object.keys(metadata).length > 0 ? metadata : undefined;
}

function checkOption(option: string, diagnostics: Diagnostics): void {
  const { honoured, unsupported, warns, "no-effect": noEffect } = SYNC_OPTIONS;
  const topic = `Application.${OPTIONS_FIELD} ${option}`;
  if (unsupported.includes(option)) diagnostics.refuse(OPTIONS_FIELD, option);
  else if (warns.includes(option)) {
    diagnostics.warn(`has ${option}, which is ignored: Lockstep always applies`, topic);
  } else if (![...honoured, ...noEffect].includes(option) && !turnsOffKnownOption(option)) {
    const quoted = JSON.stringify(option.slice(0, 100));
    diagnostics.warn(
      `has the sync option ${quoted}, which Lockstep does not know and ignores`,
      topic,
    );
  }
}

function turnsOffKnownOption(option: string): boolean {
  return [...Object.values(SYNC_OPTIONS).flat(), "Force=true"].some(
    (each) => each.replace(/=true$/, "=false") === option,
  );
}

/**
 * Why removing the Application from Git keeps its objects; `undefined` if it deletes them. The
 * `sync-options` annotation stops the parent from deleting the Application. `Delete=` in
 * `spec.syncPolicy.syncOptions` stops the Application from deleting its objects.
 */
export function findReasonToKeepObjects(application: JsonObject): string | undefined {
  if (!textsAt(application, "metadata", "finalizers").some((each) => FINALIZER.test(each))) {
    return "has no resources-finalizer.argocd.argoproj.io";
  }
  const annotatedOptions = argoAnnotationOf(application, "sync-options")
    .split(",")
    .map((each) => each.trim());
  const setting =
    findSuspendingSetting(application) ??
    annotatedOptions.find((each) => /^(?:Prune|Delete)=(?:false|confirm)$/.test(each)) ??
    optionsOf(application).find((each) => /^Delete=(?:false|confirm)$/.test(each));
  return setting && `has ${setting}`;
}

export function findSuspendingSetting(application: JsonObject): string | undefined {
  return skipsReconcile(application) ? "argocd.argoproj.io/skip-reconcile" : undefined;
}

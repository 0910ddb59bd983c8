// How Flux and Argo CD record which of their objects applies an object. Both delete an object that
// its recorded owner no longer declares.
// Sources: `SetOwnerLabels` and `Delete` in github.com/fluxcd/pkg/ssa, internal/postrender in
// github.com/fluxcd/helm-controller, and util/argo/resource_tracking.go in github.com/argoproj/argo-cd.

import { type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { isCrd } from "../../model/object/kind-family.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import type { ObjectId } from "../../model/object/object-id.ts";

export interface MetadataKey {
  readonly field: "labels" | "annotations";
  readonly key: string;
}

/** A label or annotation by which a tool recognises an object. */
export interface TrackingMark extends MetadataKey {
  readonly value: string;
}

/** A Kustomization, HelmRelease or Application, with the settings that decide its marks. */
export interface ToolOwner {
  readonly id: ObjectId;
  /** For an Application: the `argocd-cm` ConfigMap of its Argo CD, if there is one. */
  readonly argoSettings?: JsonObject | undefined;
  /** For an Application: `spec.destination.namespace`. */
  readonly destination?: string | undefined;
}

export interface TrackedObject {
  readonly live: JsonObject;
  /** Whether the key was set by the tool or for it, and not by Git or a controller. */
  readonly isSetByTool: (key: MetadataKey) => boolean;
}

export interface Applier {
  readonly manager: string;
  /** The keys that name the owner, whatever the tool's settings. */
  readonly keys: readonly MetadataKey[];
  readonly marksOf: (owner: ToolOwner, object: TrackedObject) => readonly TrackingMark[];
  /** Whether the tool applies client-side unless it is told otherwise. */
  readonly isClientSide: boolean;
  /** Kinds that the tool may apply without tracking them, and would prune if they had its marks. */
  readonly untrackedKinds: readonly string[];
  /** Set if the owner's status lists the objects that it has applied. */
  readonly hasInventory?: true;
  /** Set if the marks depend on `argocd-cm`. */
  readonly hasSettings?: true;
  /** Set if the tool deletes an object whatever owner it names: the mark that prevents this. */
  readonly keepMark?: TrackingMark;
}

export const TRACKING_ID = "argocd.argoproj.io/tracking-id";

export const ARGO_MANAGER = "argocd-controller";

/** By default, Argo CD 2 tracks its objects with this label. */
export const ARGO_LABEL: MetadataKey = { field: "labels", key: "app.kubernetes.io/instance" };

export const ARGO_SETTINGS_NAME = "argocd-cm";

/** The controller that applies the objects of each kind of owner. */
export const APPLIERS: ReadonlyMap<string, Applier> = new Map([
  ["Kustomization", { ...fluxApplier("kustomize"), hasInventory: true }],
  [
    "HelmRelease",
    {
      ...fluxApplier("helm"),
      // An upgrade deletes what only the last record has (`update` in Helm's pkg/kube/client.go).
      keepMark: { field: "annotations", key: "helm.sh/resource-policy", value: "keep" },
    },
  ],
  [
    "Application",
    {
      manager: ARGO_MANAGER,
      keys: [{ field: "annotations", key: TRACKING_ID }],
      marksOf: argoMarksOf,
      isClientSide: true,
      hasInventory: true,
      hasSettings: true,
      // The Namespace of `managedNamespaceMetadata` (controller/sync_namespace.go).
      untrackedKinds: ["Namespace"],
    },
  ],
]);

/** Whether Flux or Argo CD is among an object's field managers. */
export function isAppliedByTool(live: JsonObject): boolean {
  const managers = listAt(live, "metadata", "managedFields").map((each) => textAt(each, "manager"));
  return [...APPLIERS.values()].some(({ manager }) => managers.includes(manager));
}

function fluxApplier(name: string): Applier {
  const keys = (["name", "namespace"] as const).map(
    (part) => ({ part, field: "labels", key: `${name}.toolkit.fluxcd.io/${part}` }) as const,
  );
  return {
    manager: `${name}-controller`,
    keys,
    marksOf: ({ id }) => keys.map(({ part, ...key }) => ({ ...key, value: id[part] })),
    isClientSide: false,
    untrackedKinds: [],
  };
}

function argoMarksOf(
  owner: ToolOwner,
  { live, isSetByTool }: TrackedObject,
): readonly TrackingMark[] {
  const { id, argoSettings, destination = "" } = owner;
  const object = idOf(live);
  if (isCrd(object)) return [];
  const isInArgoNamespace =
    argoSettings === undefined || idOf(argoSettings).namespace === id.namespace;
  const instance = isInArgoNamespace ? id.name : `${id.namespace}_${id.name}`;
  const labelKey = textAt(argoSettings, "data", "application.instanceLabelKey") || ARGO_LABEL.key;
  const label = { field: "labels", key: labelKey, value: instance } as const;
  // The default is `annotation` since Argo CD 3. An object that version 2 applied has only the label.
  const hasOnlyLabel = isSetByTool(label) && annotationOf(live, TRACKING_ID) === undefined;
  const method =
    textAt(argoSettings, "data", "application.resourceTrackingMethod") ||
    (hasOnlyLabel ? "label" : "annotation");
  if (method === "label") return [label];
  const trackingId = `${instance}:${object.group}/${object.kind}:${object.namespace || destination}/${object.name}`;
  const installation = textAt(argoSettings, "data", "installationID") ?? "";
  const marks: readonly TrackingMark[] = [
    { field: "annotations", key: TRACKING_ID, value: trackingId },
    { field: "annotations", key: "argocd.argoproj.io/installation-id", value: installation },
    { ...label, value: method === "annotation+label" ? shortenLabel(instance) : "" },
  ];
  return marks.filter(({ value }) => value !== "");
}

function shortenLabel(value: string): string {
  return value.slice(0, 63).replace(/[^a-zA-Z0-9]{1,62}$/, "");
}

/** Whether Argo CD applies the object server-side. Its own sync option overrides the Application's. */
export function appliesServerSide(live: JsonObject, byApplication: boolean): boolean {
  const options = (annotationOf(live, "argocd.argoproj.io/sync-options") ?? "")
    .split(",")
    .map((each) => each.trim());
  if (options.includes("ServerSideApply=false")) return false;
  return byApplication || options.includes("ServerSideApply=true");
}

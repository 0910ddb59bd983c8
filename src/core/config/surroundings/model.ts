import type { Warning } from "../../manifests/manifest.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import type { Problem } from "../../model/base/problem.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { parseLabelSelector } from "../../model/object/label-selector.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import type { HealthScript } from "../../rollout/health/script.ts";
import type { ArgoCluster } from "./cluster.ts";
import type { ArgoObject, LiveArgo } from "./objects.ts";

/** What Argo CD knows besides an Application: from the configuration, from Git, or else from the cluster. */
export interface Surroundings {
  /** Argo CD's own namespace. */
  readonly namespace: string;
  readonly cluster: ArgoCluster;
  /** The repository Secrets and credential templates. */
  readonly repositories: readonly ArgoObject[];
  readonly settings: ArgoSettings;
  /** `undefined` if no cluster is read. */
  readonly live?: LiveArgo | undefined;
}

/** A child's share of the surroundings. */
export interface ArgoContext {
  readonly namespace?: string | undefined;
  /** Set for an ApplicationSet. */
  readonly cluster?: ArgoCluster | undefined;
  /** Set for an Application. */
  readonly kindFilter?: KindFilter | undefined;
  /** Set for an Application. They are not in its settings, so that its record does not store them. */
  readonly healthScripts?: readonly HealthScript[] | undefined;
}

/** The cluster that a set's Applications were generated for. */
export interface GeneratedFor {
  /** `undefined` if it has no name but the default. */
  readonly name: string | undefined;
  /** `guessed`: the name is the default, or `cluster.name` if the set lists that. */
  readonly origin: "configured" | "discovered" | "guessed";
  /** `none`: the set has no cluster generator. `same`: it yields the same for the default name. */
  readonly effect: "none" | "same" | "changes";
}

type KindRule = Readonly<Record<"apiGroups" | "kinds", readonly string[]>>;

/** The kinds that an Application leaves alone. An empty list in a rule matches all. */
export interface KindFilter {
  readonly excluded: readonly KindRule[];
  /** Unless it is empty, all other kinds are excluded too. */
  readonly included: readonly KindRule[];
  /** An object of such a kind is left alone too, unless its labels match the selector. */
  readonly selected?: readonly (KindRule & { readonly selector: string })[];
  /** Continues the sentence "it is left out, because". */
  readonly reason: string;
}

interface FilteredObject {
  readonly id: ObjectId;
  readonly body: JsonObject;
}

/** Why an Application leaves an object alone, as for `reason`; `undefined` if it does not. */
export function explainExclusion(filter: KindFilter, object: FilteredObject): string | undefined {
  const { excluded, included, reason } = filter;
  const [isExcluded, isIncluded] = [excluded, included].map((rules) =>
    rules.some((each) => hasKind(each, object.id)),
  );
  if (isExcluded === true || (included.length > 0 && isIncluded !== true)) return reason;
  return isUnselected(filter, object)
    ? "its labels do not match resource.selectors in argocd-cm"
    : undefined;
}

export function isUnselected({ selected = [] }: KindFilter, { id, body }: FilteredObject): boolean {
  const labels = objectAt(body, "metadata", "labels");
  return selected.some(
    (each) => hasKind(each, id) && parseLabelSelector(each.selector)?.(labels) !== true,
  );
}

function hasKind({ apiGroups, kinds }: KindRule, id: ObjectId): boolean {
  return (
    (apiGroups.length === 0 || apiGroups.some((each) => matchesGlob(each, id.group))) &&
    (kinds.length === 0 || kinds.includes("*") || kinds.includes(id.kind))
  );
}

/** What `argocd-cm` says about every Application. */
export interface ArgoSettings {
  /** In the form of an Application's `ignoreDifferences`. */
  readonly ignoreDifferences: readonly JsonObject[];
  readonly kindFilter?: KindFilter | undefined;
  readonly healthScripts?: readonly HealthScript[] | undefined;
  readonly globalProjects?: readonly {
    readonly projectName: string;
    readonly labelSelector?: JsonObject | null | undefined;
  }[];
  /** Set if Argo CD syncs nothing to the cluster that it runs in. */
  readonly isInClusterDisabled?: true;
  readonly warnings: readonly Warning[];
  /** Set if the settings are not known. */
  readonly problem?: Problem | undefined;
}

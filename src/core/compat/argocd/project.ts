import type { StackConfig } from "../../config/agent-config.ts";
// Source: pkg/apis/application/v1alpha1/app_project_types.go in github.com/argoproj/argo-cd.

import {
  type ArgoCluster,
  LOCAL_CLUSTER,
  namesOf,
  normalizeServer,
} from "../../config/surroundings/cluster.ts";
import type { Surroundings } from "../../config/surroundings/model.ts";
import { UNREADABLE_ADVICE } from "../../config/surroundings/objects.ts";
import {
  matchesNegatable,
  type ProjectLimits,
  permitsAllNamespaces,
  permitsNamespace,
} from "../../config/values/project-limits.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import { findRe2Error, Regex } from "../../model/base/regex.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { checkFields, problemOfFinding } from "../fields.ts";
import { describeToolObject, type MappingContext, type ToolObject } from "../tool.ts";
import type { Diagnostics } from "./diagnostics.ts";
import { PROJECT_FIELDS } from "./fields.ts";
import { inheritLists, selectGlobalProjects } from "./global-projects.ts";
import { sourcesOf } from "./sources.ts";
import { findArgoNamespace, namespaceIn } from "./surroundings.ts";
import { nonEmptyAt } from "./values.ts";

const ANY_KIND = "*/*";

/** An id that matches the AppProject `name` in any namespace. */
export function projectId(name: string): ObjectId {
  return { group: "argoproj.io", kind: "AppProject", namespace: "*", name };
}

export function projectNameOf({ body }: ToolObject): string {
  return nonEmptyAt(body, "spec", "project") ?? "default";
}

/** `undefined` unless the object is an Application. */
export function findProjectName(object: ToolObject): string | undefined {
  return object.id.kind === "Application" ? projectNameOf(object) : undefined;
}

export function listProjectNames(objects: readonly ToolObject[]): readonly string[] {
  return objects.flatMap(({ id }) => (id.kind === "AppProject" ? id.name : []));
}

export function mayDeclareProjects({ children }: StackConfig): boolean {
  return children?.from.includes("argocd") === true;
}

/** One definition of an Application's project. */
export type Project = Pick<ToolObject, "id" | "body" | "where"> & { readonly isLive?: true };

/** The project `default` as Argo CD creates it. */
export const DEFAULT_PROJECT = {
  spec: {
    sourceRepos: ["*"],
    destinations: [{ server: "*", namespace: "*" }],
    clusterResourceWhitelist: [{ group: "*", kind: "*" }],
  },
};

/** The definitions of an Application's project, whose limits all hold, each with its global projects. */
export function findProjects(
  application: ToolObject,
  context: MappingContext,
  diagnostics: Diagnostics,
): readonly Project[] {
  const { argo, find } = context;
  const name = projectNameOf(application);
  const id = { ...projectId(name), namespace: argo.namespace };
  const own = findDefinitions(name, context, diagnostics);
  if (own === undefined) return [];
  if (own.length === 0) reportMissingProject(id, find(projectId(name)), diagnostics);
  const [first = { id, body: DEFAULT_PROJECT, where: "argocd-cm" }, last = first] = own;
  const selected = [first, last].map(({ body }) => selectGlobalProjects(name, body, argo.settings));
  const globals = new Map(
    Array.from(new Set(selected.flat()), (each) => [
      each,
      findDefinitions(each, context, diagnostics),
    ]),
  );
  if (globals.size === 0) return own;
  for (const [global, definitions] of globals) {
    if (definitions?.length !== 0) continue;
    diagnostics.fail(
      `is in project ${name}, to which globalProjects in argocd-cm adds the unknown project ${global}`,
      describePlaces(argo.namespace),
    );
  }
  // A global project may be in both Git and the cluster too. The cluster's definition is the last.
  const merged = [first, last].map((project, index) => {
    const bodies = (selected[index] ?? []).map((each) => globals.get(each)?.at(-index)?.body);
    return { ...project, body: { ...project.body, spec: inheritLists(project.body, bodies) } };
  });
  return uniqueBy(merged, (each) => JSON.stringify(each.body));
}

/**
 * The project in the configuration, or else those in Git and in the cluster. `undefined` if the cluster's
 * cannot be read.
 */
function findDefinitions(
  name: string,
  { argo, parent, find }: MappingContext,
  diagnostics: Diagnostics,
): readonly Project[] | undefined {
  const id = { ...projectId(name), namespace: argo.namespace };
  const found = find(id) ?? find(projectId(name));
  const inGit = found && ["", id.namespace].includes(namespaceIn(found.body)) ? [found] : [];
  const live = argo.live?.projects.get(name);
  function define(spec: JsonObject, where: string): Project {
    const labels = objectAt(live ?? inGit[0]?.body, "metadata", "labels") ?? {};
    const body = { metadata: { namespace: id.namespace, labels }, spec };
    for (const finding of checkFields(id.kind, body, PROJECT_FIELDS)) {
      if (parent.children?.accept?.includes(finding.field) === true) continue;
      diagnostics.problems.push(problemOfFinding(finding, id, where));
    }
    return { id, body, where };
  }
  const configured = objectAt(parent.argocd?.projects, name);
  if (configured !== undefined) return [define(configured, `cluster.argocd.projects.${name}`)];
  const unreadable = argo.live?.unreadable.AppProject;
  if (unreadable !== undefined) {
    diagnostics.fail(`is in project ${name}, but ${unreadable}`, UNREADABLE_ADVICE);
    return undefined;
  }
  const liveSpec = objectAt(live, "spec");
  const applied = inGit.map((each) => withKeptLists(each, live));
  return liveSpec
    ? [...applied, { ...define(liveSpec, describeToolObject(id)), isLive: true }]
    : applied;
}

/**
 * A project in Git as it is once applied. An apply leaves the permissions that neither the file nor an
 * earlier apply sets, such as those that Argo CD gives to `default`.
 */
function withKeptLists(project: Project, live: JsonObject | undefined): Project {
  const spec = objectAt(project.body, "spec") ?? {};
  const keys = Object.keys(DEFAULT_PROJECT.spec);
  // Without the live project, a file that sets any of the lists is taken to be complete.
  const isBareDefault = project.id.name === "default" && !keys.some((key) => key in spec);
  const existing = live ?? (isBareDefault ? DEFAULT_PROJECT : {});
  const kept = Object.entries(objectAt(existing, "spec") ?? {}).filter(
    ([key]) => keys.includes(key) && !textsAt(existing, "appliedKeys").includes(key),
  );
  return { ...project, body: { ...project.body, spec: { ...Object.fromEntries(kept), ...spec } } };
}

function describePlaces(namespace: string): string {
  return `an AppProject of this name in Git, in the cluster's namespace ${namespace}, or in cluster.argocd.projects`;
}

/** `default` need not be defined. One in another namespace is reported, because it was meant as a limit. */
function reportMissingProject(
  { name, namespace }: ObjectId,
  misplaced: Project | undefined,
  diagnostics: Diagnostics,
): void {
  if (misplaced !== undefined) {
    diagnostics.fail(
      `is in project ${name}, which is outside Argo CD's namespace ${namespace}`,
      `the AppProject in that namespace, or ${misplaced.id.namespace} as cluster.argocd.namespace`,
    );
  } else if (name !== "default") {
    diagnostics.fail(`is in project ${name}, which no stack declares`, describePlaces(namespace));
  }
}

/**
 * Checks an Application against one definition of its project.
 *
 * @param cluster The Application's destination.
 * @returns the project's limits on the Application's objects; `undefined` if there are none.
 */
export function resolveProjectLimits(
  application: ToolObject,
  project: Project,
  { cluster, namespace, repositories }: Surroundings,
  diagnostics: Diagnostics,
): ProjectLimits | undefined {
  const { body } = application;
  const { name } = project.id;
  const subject = `project ${name}${project.isLive ? " in the cluster" : ""}`;
  const spec = project.body["spec"];
  // A repository Secret that names the project adds its URL.
  const sourceRepos = [
    ...textsAt(spec, "sourceRepos"),
    ...repositories.flatMap(({ type, data }) =>
      type === "repository" && data["project"] === name ? (data["url"] ?? []) : [],
    ),
  ];
  const destination = valueAt(body, "spec", "destination");
  const destinationName = nonEmptyAt(destination, "name");
  const limits = {
    name,
    namespace,
    ...mapDestinations(
      destinationsOf(project, cluster),
      destinationName ? [destinationName] : namesOf(cluster),
      cluster.servers,
    ),
    kinds:
      (valueAt(spec, "namespaceResourceWhitelist") ?? null) === null
        ? [ANY_KIND]
        : kindPatternsAt(spec, "namespaceResourceWhitelist"),
    deniedKinds: kindPatternsAt(spec, "namespaceResourceBlacklist"),
    clusterKinds: kindPatternsAt(spec, "clusterResourceWhitelist"),
    deniedClusterKinds: kindPatternsAt(spec, "clusterResourceBlacklist"),
  };
  const hasSources = sourcesOf(body).every((each) =>
    permitsSource(sourceRepos, textAt(each, "repoURL") ?? ""),
  );
  const hasDestination = permitsNamespace(limits, textAt(destination, "namespace") ?? "");
  const denied = [hasSources ? [] : "a source", hasDestination ? [] : "a destination"].flat();
  if (hasSources && !hasDestination && mayBePermittedByAddress(destination, spec, cluster)) {
    diagnostics.fail(
      `may not be permitted by ${subject}, because ${UNKNOWN_ADDRESS}`,
      "that address in cluster.argocd.servers, or as --cluster-server",
      "UnknownAddress",
    );
  } else if (denied.length > 0) {
    const cures = [
      hasSources ? [] : "its URL in sourceRepos",
      hasDestination ? [] : "one of its destinations",
    ];
    diagnostics.fail(
      `has ${denied.join(" and ")} that ${subject} does not permit`,
      `${cures.flat().join(" and ")}; cluster.argocd.projects can replace the project`,
    );
  }
  return isUnlimited(limits) ? undefined : limits;
}

export const UNKNOWN_ADDRESS = "Argo CD's address for this cluster is not known";

/** Whether the project would permit a destination by name, if the cluster had one of its addresses. */
function mayBePermittedByAddress(
  destination: Json | undefined,
  spec: Json | undefined,
  { servers }: ArgoCluster,
): boolean {
  const name = nonEmptyAt(destination, "name") ?? LOCAL_CLUSTER.name;
  if (name === LOCAL_CLUSTER.name || servers.some((each) => each !== LOCAL_CLUSTER.server)) {
    return false;
  }
  return listAt(spec, "destinations").some(
    (each) =>
      !["", "*", LOCAL_CLUSTER.server].includes(normalizeServer(textAt(each, "server") ?? "")) &&
      matchesNegatable(textAt(each, "namespace") ?? "", textAt(destination, "namespace") ?? ""),
  );
}

/** A cluster Secret that names the project adds the cluster, or its namespaces. */
function destinationsOf({ id, body }: Project, cluster: ArgoCluster): readonly Json[] {
  const listed = listAt(body, "spec", "destinations");
  if (cluster.project !== id.name) {
    return valueAt(body, "spec", "permitOnlyProjectScopedClusters") === true ? [] : listed;
  }
  const [server = ""] = cluster.servers;
  const namespaces = cluster.scope?.namespaces ?? ["*"];
  return [...listed, ...namespaces.map((namespace) => ({ server, namespace }))];
}

/** The limits of a cluster Secret with `namespaces`, which hold in every project. */
export function resolveClusterLimits(
  application: ToolObject,
  { cluster: { scope }, namespace }: Surroundings,
  diagnostics: Diagnostics,
): readonly ProjectLimits[] {
  if (scope === undefined) return [];
  const destination = nonEmptyAt(application.body, "spec", "destination", "namespace");
  if (destination !== undefined && !scope.namespaces.includes(destination)) {
    diagnostics.fail(
      `is for the namespace ${destination}, which the cluster Secret does not permit`,
      "one of that Secret's namespaces",
    );
  }
  const limits = {
    name: `${projectNameOf(application)}, with the cluster Secret's limits,`,
    namespace,
    namespaces: scope.namespaces,
    deniedNamespaces: [],
    kinds: [ANY_KIND],
    deniedKinds: [],
    clusterKinds: scope.hasClusterKinds ? [ANY_KIND] : [],
    deniedClusterKinds: [],
  };
  return [limits];
}

/**
 * Reports an Application that is neither in Argo CD's namespace nor in the project's
 * `sourceNamespaces`. Argo CD ignores such an Application.
 *
 * @returns Argo CD's namespace.
 */
export function checkApplicationNamespace(
  { id, body }: ToolObject,
  projects: readonly Project[],
  { parent }: MappingContext,
  diagnostics: Diagnostics,
): string {
  // Without `metadata.namespace`, the namespace is unknown: it was chosen when someone applied the
  // object.
  const hasNamespace = nonEmptyAt(body, "metadata", "namespace") !== undefined;
  const project = projects.at(-1);
  const projectNamespace = nonEmptyAt(project?.body, "metadata", "namespace");
  const parentArgoNamespace = parent.allow?.projects?.at(-1)?.namespace;
  const argoNamespace =
    parentArgoNamespace ??
    projectNamespace ??
    (hasNamespace ? id.namespace : (project?.id ?? id).namespace);
  if (id.namespace === argoNamespace || isSourceNamespace(id.namespace, projects)) {
    return argoNamespace;
  }
  if (isSetWithoutNamespace(parent)) return id.namespace;
  if (hasNamespace || parentArgoNamespace !== undefined) {
    diagnostics.fail(
      `is outside Argo CD's namespace ${argoNamespace}, and its project does not permit that`,
      `${id.namespace} in the project's sourceNamespaces`,
    );
  }
  return argoNamespace;
}

/** Such a set gives its Applications a namespace that is only a default. */
function isSetWithoutNamespace(stack: MappingContext["parent"]): boolean {
  const isToolSet = stack.applicationSet !== undefined && stack.parent?.tool !== undefined;
  return isToolSet && findArgoNamespace(stack) === undefined;
}

function isSourceNamespace(namespace: string, projects: readonly Project[]): boolean {
  return (
    projects.length > 0 &&
    projects.every(({ body: { spec } }) =>
      textsAt(spec, "sourceNamespaces").some((each) => matchesNamespace(each, namespace)),
    )
  );
}

/** A pattern is a glob, or a regular expression between slashes. */
function matchesNamespace(pattern: string, namespace: string): boolean {
  const [, source] = /^\/(.*)\/$/s.exec(pattern) ?? [];
  if (source === undefined) return matchesGlob(pattern, namespace);
  return findRe2Error(source) === undefined && new Regex(source).test(namespace);
}

/** Whether a pattern of `sourceRepos` matches the URL, and no `!` pattern excludes it. */
function permitsSource(patterns: readonly string[], url: string): boolean {
  function matches(pattern: string): boolean {
    const normalized = pattern.replace(/[^!].*/s, normalizeUrl);
    return matchesNegatable(normalized, normalizeUrl(url), "/");
  }
  return patterns.some(matches) && patterns.every((each) => !each.startsWith("!") || matches(each));
}

function normalizeUrl(url: string): string {
  return url
    .trim()
    .toLowerCase()
    .replace(/^([^/:@]+@[^/:]+):/, "$1/")
    .replace(/^ssh:\/\/|\.git$/g, "");
}

/**
 * Converts the project's `destinations` to the namespace patterns that it permits and denies in
 * this cluster. A leading `!` in a destination's name, server or namespace makes it a deny rule.
 */
function mapDestinations(
  entries: readonly Json[],
  names: readonly string[],
  servers: readonly string[],
): Pick<ProjectLimits, "namespaces" | "deniedNamespaces"> {
  const destinations = entries.map((each) => {
    const [name = "", server = ""] = [textAt(each, "name"), textAt(each, "server")];
    // `{}` is a glob that matches only the empty string.
    const namespace = nonEmptyAt(each, "namespace") ?? "{}";
    const matchesName = matchesCluster(name, names);
    const matchesServer = matchesCluster(server, servers);
    return { name, server, namespace, matchesName, matchesServer };
  });
  return {
    namespaces: destinations.flatMap((each) =>
      each.matchesName || each.matchesServer ? each.namespace : [],
    ),
    deniedNamespaces: destinations.flatMap(
      ({ name, server, namespace, matchesName, matchesServer }) => {
        const inverse = namespace.startsWith("!") ? namespace.slice(1) : `!${namespace}`;
        if (!matchesName && name.startsWith("!")) return matchesServer ? inverse : "*";
        if (!matchesName && !matchesServer && server.startsWith("!")) return namespace;
        return matchesServer && namespace.startsWith("!") ? inverse : [];
      },
    ),
  };
}

/** A `!` pattern must exclude none of a cluster's names or addresses. */
function matchesCluster(pattern: string, values: readonly string[]): boolean {
  const results = values.map((each) => matchesNegatable(pattern, each));
  return pattern.startsWith("!") ? !results.includes(false) : results.includes(true);
}

function kindPatternsAt(spec: Json | undefined, key: string): readonly string[] {
  return listAt(spec, key).map((each) => {
    const name = nonEmptyAt(each, "name") ?? [];
    return [textAt(each, "group") ?? "", textAt(each, "kind") ?? "", name].flat().join("/");
  });
}

function isUnlimited(limits: ProjectLimits): boolean {
  return (
    permitsAllNamespaces(limits) &&
    [limits.kinds, limits.clusterKinds].every((each) => each.includes(ANY_KIND)) &&
    limits.deniedKinds.length + limits.deniedClusterKinds.length === 0
  );
}

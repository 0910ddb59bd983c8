// Source: pkg/apis/application/v1alpha1/app_project_types.go in github.com/argoproj/argo-cd.

import { matchesGlob } from "../../../model/base/glob.ts";
import { type Json, listAt, textAt, textsAt, valueAt } from "../../../model/object/json.ts";
import type { ObjectId } from "../../../model/object/object-id.ts";
import {
  matchesNegatable,
  type ProjectLimits,
  permitsAllNamespaces,
  permitsNamespace,
} from "../../values/project-limits.ts";
import type { MappingContext, ToolObject } from "../tool.ts";
import { THIS_CLUSTER } from "./destination.ts";
import type { Diagnostics } from "./diagnostics.ts";
import { sourcesOf } from "./sources.ts";
import { nonEmptyAt } from "./values.ts";

const ANY_KIND = "*/*";

/** An id that matches the AppProject `name` in any namespace. */
export function projectId(name: string): ObjectId {
  return { group: "argoproj.io", kind: "AppProject", namespace: "*", name };
}

export function projectNameOf({ body }: ToolObject): string {
  return nonEmptyAt(body, "spec", "project") ?? "default";
}

/**
 * Checks an Application against its project.
 *
 * @returns the project's limits on the Application's objects; `undefined` if there are none.
 */
export function resolveProjectLimits(
  application: ToolObject,
  context: MappingContext,
  diagnostics: Diagnostics,
): ProjectLimits | undefined {
  const { body } = application;
  const name = projectNameOf(application);
  const project = context.find(projectId(name));
  const argoNamespace = checkApplicationNamespace(application, project, context, diagnostics);
  if (project === undefined) {
    if (name !== "default") {
      diagnostics.fail(
        `is in project ${name}, which no stack declares`,
        "an AppProject of this name",
      );
    }
    return undefined;
  }
  const spec = project.body["spec"];
  for (const url of new Set(sourcesOf(body).map((each) => textAt(each, "repoURL") ?? ""))) {
    if (permitsSource(textsAt(spec, "sourceRepos"), url)) continue;
    diagnostics.fail(`has a source that project ${name} does not permit`, "its URL in sourceRepos");
  }
  const destination = valueAt(body, "spec", "destination");
  const limits = {
    name,
    namespace: argoNamespace,
    ...mapDestinations(spec, nonEmptyAt(destination, "name") ?? THIS_CLUSTER.name),
    kinds:
      (valueAt(spec, "namespaceResourceWhitelist") ?? null) === null
        ? [ANY_KIND]
        : kindPatternsAt(spec, "namespaceResourceWhitelist"),
    deniedKinds: kindPatternsAt(spec, "namespaceResourceBlacklist"),
    clusterKinds: kindPatternsAt(spec, "clusterResourceWhitelist"),
    deniedClusterKinds: kindPatternsAt(spec, "clusterResourceBlacklist"),
  };
  if (!permitsNamespace(limits, textAt(destination, "namespace") ?? "")) {
    diagnostics.fail(
      `has a destination that project ${name} does not permit`,
      "one of its destinations",
    );
  }
  return isUnlimited(limits) ? undefined : limits;
}

/**
 * Reports an Application that is neither in Argo CD's namespace nor in the project's
 * `sourceNamespaces`. Argo CD ignores such an Application.
 *
 * @returns Argo CD's namespace.
 */
function checkApplicationNamespace(
  { id, body }: ToolObject,
  project: ToolObject | undefined,
  { parent }: MappingContext,
  diagnostics: Diagnostics,
): string {
  // Without `metadata.namespace`, the namespace is unknown: it was chosen when someone applied the
  // object.
  const hasNamespace = nonEmptyAt(body, "metadata", "namespace") !== undefined;
  const projectNamespace = nonEmptyAt(project?.body, "metadata", "namespace");
  const parentArgoNamespace = parent.allow?.projects?.at(-1)?.namespace;
  const argoNamespace =
    parentArgoNamespace ??
    projectNamespace ??
    (hasNamespace ? id.namespace : (project?.id ?? id).namespace);
  const isInSourceNamespaces = textsAt(project?.body, "spec", "sourceNamespaces").some((each) =>
    matchesGlob(each, id.namespace),
  );
  if (
    id.namespace !== argoNamespace &&
    !isInSourceNamespaces &&
    (hasNamespace || parentArgoNamespace !== undefined)
  ) {
    diagnostics.fail(
      `is outside Argo CD's namespace ${argoNamespace}, and its project does not permit that`,
      `${id.namespace} in the project's sourceNamespaces`,
    );
  }
  return argoNamespace;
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
  spec: Json | undefined,
  clusterName: string,
): Pick<ProjectLimits, "namespaces" | "deniedNamespaces"> {
  const destinations = listAt(spec, "destinations").map((each) => {
    const [name = "", server = ""] = [textAt(each, "name"), textAt(each, "server")];
    // `{}` is a glob that matches only the empty string.
    const namespace = nonEmptyAt(each, "namespace") ?? "{}";
    const matchesName = matchesNegatable(name, clusterName);
    const matchesServer = matchesNegatable(server, THIS_CLUSTER.server);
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

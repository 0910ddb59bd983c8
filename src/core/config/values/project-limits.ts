import { matchesGlob } from "../../model/base/glob.ts";
import type { ObjectId } from "../../model/object/object-id.ts";

/**
 * An entry of `allow.projects`: the limits of an Argo CD AppProject in this cluster. A leading `!`
 * negates a namespace pattern. A kind pattern is `group/kind`, or `group/kind/name`.
 */
export interface ProjectLimits {
  readonly name: string;
  /** Argo CD's own namespace. */
  readonly namespace: string;
  /** The permitted destinations. */
  readonly namespaces: readonly string[];
  readonly deniedNamespaces: readonly string[];
  readonly kinds: readonly string[];
  readonly deniedKinds: readonly string[];
  readonly clusterKinds: readonly string[];
  readonly deniedClusterKinds: readonly string[];
}

export function matchesNegatable(pattern: string, text: string, separator?: string): boolean {
  if (pattern.startsWith("!")) return !matchesGlob(pattern.slice(1), text, separator);
  return pattern === "*" || matchesGlob(pattern, text, separator);
}

export function permitsNamespace(project: ProjectLimits, namespace: string): boolean {
  return (
    project.namespaces.some((each) => matchesNegatable(each, namespace)) &&
    !project.deniedNamespaces.some((each) => matchesNegatable(each, namespace))
  );
}

export function permitsAllNamespaces({ namespaces, deniedNamespaces }: ProjectLimits): boolean {
  return namespaces.includes("*") && deniedNamespaces.length === 0;
}

/** Why the project does not permit an object; `undefined` if it does. */
export function findProjectDenial(project: ProjectLimits, id: ObjectId): string | undefined {
  function matches(pattern: string): boolean {
    const [group = "", kind = "", name = "*"] = pattern.split("/");
    return matchesGlob(group, id.group) && matchesGlob(kind, id.kind) && matchesGlob(name, id.name);
  }
  const [allowed, denied] =
    id.namespace === ""
      ? [project.clusterKinds, project.deniedClusterKinds]
      : [project.kinds, project.deniedKinds];
  if (!allowed.some(matches) || denied.some(matches)) {
    return `project ${project.name} does not permit this ${id.kind}`;
  }
  return id.namespace === "" || permitsNamespace(project, id.namespace)
    ? undefined
    : `project ${project.name} does not permit the namespace ${id.namespace}`;
}

/**
 * Why a stack in the project may not declare a child with the object `id`; `undefined` if it may.
 *
 * A child does not inherit the project's limits, so declaring one could bypass them. The object is
 * therefore accepted only if the project lets Argo CD apply it, and Argo CD would then act on it.
 * An Application's namespace is checked later, against the Application's own project.
 */
export function findDeclarationDenial(project: ProjectLimits, id: ObjectId): string | undefined {
  if (id.group !== "argoproj.io") {
    return `a stack in project ${project.name} can declare children only with Argo CD's kinds`;
  }
  const isIgnoredByArgoCd = id.kind !== "Application" && id.namespace !== project.namespace;
  return (
    findProjectDenial(project, id) ??
    (isIgnoredByArgoCd
      ? `Argo CD reads this kind only in namespace ${project.namespace}`
      : undefined)
  );
}

import { profileOf } from "../../catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { explainExclusion, isUnselected } from "../../config/surroundings/model.ts";
import { type ArgoObject, readArgoObject } from "../../config/surroundings/objects.ts";
import { warnOfIgnoreMarks } from "../../drift/unmanaged/ignore-mark.ts";
import { formatLocation, type ParsedManifest, type Warning } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { mayDeclareProjects } from "../argocd/project.ts";
import { GROUPS } from "../flux/names.ts";
import { replacedIdOf } from "../flux/replaced-object.ts";
import { toolsNamed } from "../tools/tools.ts";
import { type AutomationNeeds, chooseAutomation, isListedForApply } from "./automation.ts";
import type { DenyAccess } from "./automation-references.ts";
import { matchObjectsOfChildren } from "./subfolders.ts";

/** The rendered objects of a commit, in which those of Flux and Argo CD are apart from the others. */
export interface CommitObjects {
  /** The objects of each file. An unchanged file gives the same array as before. */
  readonly objects: readonly (readonly ParsedManifest[])[];
  readonly children: { readonly toolDocuments: readonly ParsedManifest[] };
  readonly problems: readonly Problem[];
  readonly warnings: readonly Warning[];
  readonly automation?: AutomationNeeds;
  readonly argoObjects?: readonly ArgoObject[];
  /** The objects that are left out because of their labels in Git. The live ones may have others, and must stay. */
  readonly unselected?: ReadonlySet<ObjectKey>;
}

/** The content as the stack applies it, and what it says about Argo CD. */
export function divideWithTools<Content extends CommitObjects>(
  whole: Content,
  stack: StackConfig,
  deny: DenyAccess,
): Content {
  const content = chooseToolObjects(whole, stack, deny);
  const argoObjects = readArgoObjects(content, stack);
  const managed = withoutExcluded(content, stack);
  const warnings = profileOf(stack).readsIgnoreFieldsMark
    ? managed.objects.flatMap((file) => warnOfIgnoreMarks(file, stack))
    : [];
  return {
    ...managed,
    ...(warnings.length > 0 && { warnings: [...managed.warnings, ...warnings] }),
    ...(argoObjects.length > 0 && { argoObjects }),
  };
}

/** Adds to the keys of the objects that Git has, but that are neither applied nor pruned. */
export function withUnselected(
  skipped: ReadonlySet<ObjectKey>,
  { unselected }: CommitObjects,
): ReadonlySet<ObjectKey> {
  return unselected?.union(skipped) ?? skipped;
}

/** Drops what stays with Flux or belongs to a child, and adds the tool's objects that are applied after all. */
function chooseToolObjects<Content extends CommitObjects>(
  whole: Content,
  stack: StackConfig,
  deny: DenyAccess,
): Content {
  if (toolsNamed(stack.children?.from).length === 0) return whole;
  const replaced = replacedIdOf(stack);
  if (replaced?.kind === "HelmRelease") {
    // The rest of the folder stays with Flux.
    const toolDocuments = whole.children.toolDocuments.filter(
      (each) => isSource(each) || objectKey(each.id) === objectKey(replaced),
    );
    return { ...whole, objects: [], children: { ...whole.children, toolDocuments } };
  }
  const isOfChild = matchObjectsOfChildren(whole.children.toolDocuments, stack);
  const objects = isOfChild ? withoutObjects(whole.objects, isOfChild) : whole.objects;
  // A child's sources can still be referred to, because the child may need one of them to start.
  const toolDocuments = whole.children.toolDocuments.filter(
    (each) => isOfChild?.(each) !== true || isSource(each),
  );
  const appliable = toolDocuments.filter(
    (each) => isOfChild?.(each) !== true || !isListedForApply(each.id, stack),
  );
  const { applied, problems, warnings, needs } = chooseAutomation(
    { objects: objects.flat(), toolDocuments: appliable },
    stack,
    deny,
  );
  return {
    ...whole,
    objects: applied.length === 0 ? objects : [...objects, applied],
    children: { ...whole.children, toolDocuments },
    problems: [...whole.problems, ...problems],
    warnings: [...whole.warnings, ...warnings],
    ...(Object.values(needs).flat().length > 0 && { automation: needs }),
  };
}

function isSource({ id }: ParsedManifest): boolean {
  return id.group === GROUPS.source;
}

function withoutObjects(
  files: CommitObjects["objects"],
  isLeftOut: (manifest: ParsedManifest) => boolean,
): CommitObjects["objects"] {
  return files.map((file) =>
    file.some(isLeftOut) ? file.filter((each) => !isLeftOut(each)) : file,
  );
}

/** Leaves out the objects that an Application does not manage. */
function withoutExcluded<Content extends CommitObjects>(
  content: Content,
  stack: StackConfig,
): Content {
  const filter = stack.parent?.argocd?.kindFilter;
  if (filter === undefined) return content;
  const excluded = new Map(
    content.objects.flat().flatMap((each) => {
      const reason = explainExclusion(filter, each);
      return reason === undefined ? [] : [[each, reason] as const];
    }),
  );
  if (excluded.size === 0) return content;
  const warnings = Array.from(excluded, ([{ id, location }, reason]) => ({
    where: formatLocation(location),
    what: `${objectKey(id)} is left out, because ${reason}`,
    topic: `${id.kind} is left out, because ${reason}`,
  }));
  // Whether a kind has namespaces is not known yet, so each object gets both keys.
  const unselected = [...excluded.keys()]
    .filter((each) => isUnselected(filter, each))
    .flatMap(({ id }) =>
      [id.namespace || stack.namespace, ""].map((namespace) => objectKey({ ...id, namespace })),
    );
  return {
    ...content,
    objects: withoutObjects(content.objects, (each) => excluded.has(each)),
    warnings: [...content.warnings, ...warnings],
    ...(unselected.length > 0 && { unselected: new Set(unselected) }),
  };
}

/** Argo CD's Secrets and settings among all objects of a commit, also the excluded ones. */
function readArgoObjects(
  { objects, children }: CommitObjects,
  stack: StackConfig,
): readonly ArgoObject[] {
  if (!mayDeclareProjects(stack)) return [];
  const filter = stack.parent?.argocd?.kindFilter;
  return [...children.toolDocuments, ...objects.flat()].flatMap(({ id, body, location }) => {
    if (id.group !== "") return [];
    const namespace = id.namespace || stack.namespace;
    const found = readArgoObject({ ...id, namespace }, body, formatLocation(location));
    // Credentials are read from the cluster, which an excluded Secret does not reach.
    const isUnusable =
      found?.hasCredentials === true && filter && explainExclusion(filter, { id, body });
    return found === undefined || isUnusable ? [] : found;
  });
}

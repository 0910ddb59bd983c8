import { isExcluded } from "../../../core/config/surroundings/model.ts";
import { type ArgoObject, readArgoObject } from "../../../core/config/surroundings/objects.ts";
import { formatLocation } from "../../../core/manifests/manifest.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import type { ContentOptions, ParsedContent } from "./content.ts";

/** Leaves out the objects whose kind an Application does not manage. */
export function withoutExcluded(content: ParsedContent, { stack }: ContentOptions): ParsedContent {
  const filter = stack?.parent?.argocd?.kindFilter;
  const excluded = new Set(
    filter && content.objects.flat().filter(({ id }) => isExcluded(filter, id)),
  );
  if (filter === undefined || excluded.size === 0) return content;
  const topic = `is left out, because ${filter.reason}`;
  const warnings = Array.from(excluded, ({ id, location }) => ({
    where: formatLocation(location),
    what: `${objectKey(id)} ${topic}`,
    topic: `${id.kind} ${topic}`,
  }));
  return {
    ...content,
    objects: content.objects.map((file) => file.filter((each) => !excluded.has(each))),
    warnings: [...content.warnings, ...warnings],
  };
}

/** Argo CD's Secrets and settings among all objects of a commit, also the excluded ones. */
export function readArgoObjects(
  { objects, children }: ParsedContent,
  { children: settings, defaultNamespace, stack }: ContentOptions,
): { readonly argoObjects?: readonly ArgoObject[] } {
  if (settings?.from.includes("argocd") !== true) return {};
  const filter = stack?.parent?.argocd?.kindFilter;
  const argoObjects = [...children.toolDocuments, ...objects.flat()].flatMap(
    ({ id, body, location }) => {
      if (id.group !== "") return [];
      const namespace = id.namespace || defaultNamespace;
      const found = readArgoObject({ ...id, namespace }, body, formatLocation(location));
      // Credentials are read from the cluster, which an excluded Secret does not reach.
      const isUnusable = found?.hasCredentials === true && filter && isExcluded(filter, id);
      return found === undefined || isUnusable ? [] : found;
    },
  );
  return argoObjects.length === 0 ? {} : { argoObjects };
}

import {
  groupOf,
  type ObjectRef,
  versionOfApiVersion,
} from "../../../core/model/object/object-id.ts";
import type { ObjectSelection } from "../../../ports/cluster-port.ts";
import type { KindQuery } from "../discovery/discovery.ts";
import type { DiscoveredKind } from "../discovery/documents.ts";

/** The URL path of a kind's objects, of one of them, or of a subresource of one. */
export function resourcePath(
  kind: Pick<DiscoveredKind, "group" | "version" | "plural" | "isNamespaced">,
  location: { readonly namespace: string; readonly name?: string; readonly subresource?: string },
): string {
  const base = kind.group === "" ? "/api" : `/apis/${kind.group}`;
  const { namespace, name = "", subresource } = location;
  let path = `${base}/${kind.version}`;
  if (kind.isNamespaced && namespace !== "") path += `/namespaces/${escapeSegment(namespace)}`;
  path += `/${kind.plural}`;
  if (name !== "") path += `/${escapeSegment(name)}`;
  return subresource === undefined ? path : `${path}/${subresource}`;
}

/**
 * Escapes a name as one path segment. Names come from Git and may look like `../../x`, and RBAC
 * names contain colons.
 */
function escapeSegment(segment: string): string {
  const escaped = encodeURIComponent(segment);
  return escaped === "." || escaped === ".." ? escaped.replaceAll(".", "%2E") : escaped;
}

export function kindQueryOf({ id, apiVersion }: ObjectRef): KindQuery {
  return { group: id.group, kind: id.kind, version: versionOfApiVersion(apiVersion) };
}

export function kindQueryOfSelection({ apiVersion, kind }: ObjectSelection): KindQuery {
  return { group: groupOf(apiVersion), kind, version: versionOfApiVersion(apiVersion) };
}

export function pathOf(kind: DiscoveredKind, { id }: ObjectRef): string {
  return resourcePath(kind, { namespace: id.namespace, name: id.name });
}

/** The query that narrows a list or watch to a selection. */
export function selectionQuery(selection: ObjectSelection): Record<string, string> {
  const { labelSelector, name, fieldSelector = name && `metadata.name=${name}` } = selection;
  return {
    ...(labelSelector === "" ? {} : { labelSelector }),
    ...(fieldSelector === "" ? {} : { fieldSelector }),
  };
}

/** Describes a selection in messages. */
export function describeSelection({ apiVersion, kind, namespace }: ObjectSelection): string {
  return `list of ${kind} (${apiVersion})${namespace === "" ? "" : ` in namespace ${namespace}`}`;
}

import { dequal } from "dequal";
import type { ObjectId } from "../../model/object/object-id.ts";
import { baseNameOf, toStackName } from "../stack-name.ts";
import type { ToolObject } from "../tool.ts";
import { namespaceIn } from "./surroundings.ts";

/**
 * Finds the objects whose stacks need the namespace in their names, because another namespace has an
 * object of the same name. The one in Argo CD's namespace does not, and a running stack keeps its name.
 *
 * @param ownerOf The object that the state of a stack records.
 */
export function findQualifiedObjects(
  entries: readonly { readonly object: ToolObject; readonly argoNamespace: string }[],
  ownerOf: (stack: string) => ObjectId | undefined,
): readonly ToolObject[] {
  const candidates = entries.filter(
    ({ object: { id, body } }) => id.kind.startsWith("Application") && namespaceIn(body) !== "",
  );
  return [...Map.groupBy(candidates, ({ object }) => baseNameOf(object))].flatMap(
    ([name, group]) => {
      const hasClash = new Set(group.map(({ object }) => object.id.namespace)).size > 1;
      const owner = hasClash ? ownerOf(toStackName(name)) : undefined;
      const isOwnerDeclared = group.some(({ object }) => dequal(object.id, owner));
      return group.flatMap(({ object, argoNamespace }) => {
        const { id } = object;
        const isQualified =
          dequal(id, ownerOf(toStackName(baseNameOf({ id, isQualified: true })))) ||
          (isOwnerDeclared ? !dequal(id, owner) : hasClash && id.namespace !== argoNamespace);
        return isQualified ? object : [];
      });
    },
  );
}

import { loadKubernetesTypes } from "../../schema/kubernetes-types.ts";
import type { Schema } from "../../schema/schema.ts";

/** The expected type of a body: the resource's own, or a subresource's. */
export interface BodyType {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly schema: Schema;
  readonly isCustom: boolean;
}

/**
 * The type of a built-in kind that is sent but not stored, such as `Scale`.
 * @throws {Error} if `kubernetes-types.json` lacks the kind.
 */
export function bodyTypeOf(groupVersionKind: {
  group: string;
  version: string;
  kind: string;
}): BodyType {
  const schema = loadKubernetesTypes().ofKind(groupVersionKind);
  if (schema === undefined) throw new Error(`the table of types has no ${groupVersionKind.kind}`);
  return { ...groupVersionKind, schema, isCustom: false };
}

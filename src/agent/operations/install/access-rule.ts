import { type ObjectId, parseKind } from "../../../core/model/object/object-id.ts";

export type Kind = Pick<ObjectId, "group" | "kind">;

/**
 * Verbs on a kind. It is cluster-wide without `namespace`, and covers every object without `name`.
 */
export interface AccessRule extends Kind {
  readonly verbs: readonly string[];
  readonly namespace?: string;
  readonly name?: string;
  /** Syncing works without this access, but reports less. */
  readonly isOptional?: boolean;
}

export type AccessRules = readonly AccessRule[];

export const READ: readonly string[] = ["get", "list", "watch"];
export const WATCH: readonly string[] = ["list", "watch"];
export const APPLY: readonly string[] = ["create", "patch"];

export const SECRET: Kind = parseKind("Secret");

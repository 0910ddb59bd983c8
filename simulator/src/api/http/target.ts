import type { Resource } from "../../kinds/model/resource.ts";

/** What a request's path refers to. */
export type RequestTarget =
  | ObjectsTarget
  | { readonly kind: "discovery"; readonly document: DiscoveryDocument }
  | { readonly kind: "openapi"; readonly document: OpenApiDocument }
  | { readonly kind: "server-info"; readonly document: ServerInfo }
  /** An unknown path. Its 404 is plain text for an unknown group, or a `Status` for a known one. */
  | { readonly kind: "not-found"; readonly format: "text" | "status" };

/**
 * A collection, object or subresource. `namespace`, `name` and `subresource` are empty if the path
 * has none.
 */
export interface ObjectsTarget {
  readonly kind: "objects";
  readonly resource: Resource;
  readonly namespace: string;
  readonly name: string;
  readonly subresource: string;
  /** True for the legacy `/watch/` paths. */
  readonly isWatch: boolean;
}

export type DiscoveryDocument =
  | { readonly kind: "core-versions" }
  | { readonly kind: "groups" }
  | { readonly kind: "group"; readonly group: string }
  | {
      readonly kind: "resources";
      readonly group: string;
      readonly version: string;
      readonly isCustom: boolean;
    };

export type OpenApiDocument =
  | { readonly kind: "v2" }
  | { readonly kind: "index" }
  | { readonly kind: "group"; readonly path: string };

/** A request for the list of paths at `/`, for `/version`, or for a health endpoint. */
export type ServerInfo =
  | { readonly kind: "paths" }
  | { readonly kind: "version" }
  | { readonly kind: "health"; readonly endpoint: string; readonly check: string };

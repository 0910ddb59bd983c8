import { CATALOGUE } from "../../catalogue/catalogue.ts";
import { evaluateExpression } from "../../catalogue/expression/evaluation.ts";
import { fieldAt } from "../../catalogue/expression/expression.ts";
import { compileExpression, compilePath } from "../../catalogue/schema/entries.ts";
import type { EndpointEntry } from "../../catalogue/schema/integration.ts";
import { type Json, textAt } from "../../model/object/json.ts";
import { type ObjectRef, objectKey } from "../../model/object/object-id.ts";
import { parseVersion } from "./version.ts";

/** A target outside the cluster. */
export interface ExternalTarget {
  /** The Secret with its URL and credentials. */
  readonly ref: ObjectRef;
  /** The target's `Kind.group`: `Kibana.kibana.k8s.elastic.co`. */
  readonly kind: string;
}

/**
 * Why an external target's version could not be read. The messages are fixed, so they never leak
 * the Secret or the response.
 */
export const EXTERNAL_ERRORS = {
  "not-allowed": "its host is not in external.allow",
  "address-refused": "its host resolves to a loopback or link-local address, or to the API server",
  "too-many": "the stack has more than 100 targets outside the cluster",
  "unknown-kind": "version checks are not supported for its kind",
  "bad-url": "the url in its Secret must be an https:// URL without credentials, query or fragment",
  "no-credentials": "its Secret lacks url, or username and password, or api-key",
  "bad-ca": "the ca.crt in its Secret is not a valid PEM certificate",
  "not-resolved": "its host name cannot be resolved",
  "not-connected": "the connection to it failed",
  "tls-failed": "its certificate is not trusted, or TLS failed",
  "timed-out": "the request to it timed out",
  unauthorized: "it rejected the credentials in its Secret (401)",
  forbidden: "its credentials lack permission to read the version (403)",
  redirected: "it returned a redirect, which Lockstep does not follow",
  "other-status": "it returned an unexpected HTTP status",
  "too-large": "its response is larger than 64 KiB",
  "no-version": "its response contains no version",
} as const;

export type ExternalErrorCode = keyof typeof EXTERNAL_ERRORS;

/** The result of polling a target outside the cluster. */
export type ExternalResult =
  /** It has not been polled yet, or its Secret cannot be read. */
  | { readonly kind: "unpolled" }
  /** A version, or `serverless` for a hosted service that has none. */
  | { readonly kind: "version"; readonly version: string }
  | { readonly kind: "unreachable"; readonly error: ExternalErrorCode };

/** A poll result, with what the planner needs to decide whether it is still valid. */
export interface ExternalStatus {
  readonly result: ExternalResult;
  /** The resourceVersion of the Secret that the poll used. Empty if no Secret was read. */
  readonly secretVersion: string;
  /** `fresh` means recent enough to open a gate. */
  readonly freshness: "fresh" | "cache";
}

/**
 * The key of a target in the snapshot's `external` map. One Secret may be referenced as more than
 * one kind.
 */
export function externalKey({ ref, kind }: ExternalTarget): string {
  return `${objectKey(ref.id)}\n${kind}`;
}

const ENDPOINTS = CATALOGUE.flatMap(({ external }) => external?.endpoints ?? []);

/**
 * Matches a strict version format, so that a server cannot echo other text, such as credentials,
 * into the status.
 */
const VERSION_PATTERN =
  /^(\d{1,5}\.\d{1,5}\.\d{1,5}(?:-(?:alpha|beta|rc)\d{1,3})?(?:-SNAPSHOT)?)(?:\+.*)?$/;

/** Where a kind reports its version. A configured entry replaces the catalogue's. */
export function findVersionEndpoint(
  kind: string,
  configuredEndpoints: readonly EndpointEntry[] = [],
): EndpointEntry | undefined {
  return [...configuredEndpoints, ...ENDPOINTS].find((each) => each.kind === kind);
}

/** The version in a response, or `serverless`; `undefined` when it holds neither. */
export function readExternalVersion(endpoint: EndpointEntry, response: Json): string | undefined {
  const serverlessExpression = compileExpression(endpoint.serverless);
  if (
    serverlessExpression !== undefined &&
    evaluateExpression(serverlessExpression, response) === "true"
  ) {
    return "serverless";
  }
  const version = VERSION_PATTERN.exec(
    textAt(fieldAt(response, compilePath(endpoint.version))) ?? "",
  )?.[1];
  return parseVersion(version)?.isExtended === false ? version : undefined;
}

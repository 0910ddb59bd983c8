import { CATALOGUE } from "../../catalogue/catalogue.ts";
import { compileExpression, compilePath } from "../../catalogue/schema/entries.ts";
import type { EndpointEntry } from "../../catalogue/schema/integration.ts";
import { evaluateExpression } from "../../expression/evaluation.ts";
import { fieldAt } from "../../expression/expression.ts";
import { type Json, textAt } from "../../object/json.ts";
import { type ObjectRef, objectKey } from "../../object/object-id.ts";
import { parseVersion } from "./version.ts";

/** Something outside the cluster, as an edge names it. */
export interface ExternalTarget {
  /** The Secret that describes it. */
  readonly ref: ObjectRef;
  /** What it is: `Kibana.kibana.k8s.elastic.co`. */
  readonly kind: string;
}

/** Why no version came from a target outside the cluster, with the words for it. Fixed texts: what was read or answered is never part of them. */
export const EXTERNAL_FAULTS = {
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

export type ExternalFault = keyof typeof EXTERNAL_FAULTS;

/** What is known of a target outside the cluster, described by a Secret (`secretName`). */
export type ExternalAnswer =
  /** Nobody has asked it yet, or its Secret cannot be read. */
  | { readonly kind: "unpolled" }
  /** A version, or `serverless`. */
  | { readonly kind: "version"; readonly version: string }
  | { readonly kind: "unreachable"; readonly fault: ExternalFault };

/** An answer as a decision sees it. */
export interface ExternalReading {
  readonly answer: ExternalAnswer;
  /** Of the Secret that it was asked with; empty when it could not be read. */
  readonly secretVersion: string;
  /** `fresh`: young enough to open a gate. */
  readonly source: "fresh" | "cache";
}

/** Key of `Look.external`. One Secret may be named as more than one kind. */
export function externalKey({ ref, kind }: ExternalTarget): string {
  return `${objectKey(ref.id)}\n${kind}`;
}

const ENDPOINTS = CATALOGUE.flatMap(({ external }) => external?.endpoints ?? []);

/**
 * Only what a release may be called gets through: whatever else a server puts into the text, such as the credentials
 * that it was asked with, stays outside.
 */
const RELEASE =
  /^(\d{1,5}\.\d{1,5}\.\d{1,5}(?:-(?:alpha|beta|rc)\d{1,3})?(?:-SNAPSHOT)?)(?:\+.*)?$/;

/** Where a kind reports its version. A configured entry replaces the catalogue's. */
export function findEndpoint(
  kind: string,
  configured: readonly EndpointEntry[] = [],
): EndpointEntry | undefined {
  return [...configured, ...ENDPOINTS].find((each) => each.kind === kind);
}

/** The version in a response, or `serverless`; `undefined` when it holds neither. */
export function readExternalVersion(endpoint: EndpointEntry, answer: Json): string | undefined {
  const serverless = compileExpression(endpoint.serverless);
  if (serverless !== undefined && evaluateExpression(serverless, answer) === "true") {
    return "serverless";
  }
  const release = RELEASE.exec(textAt(fieldAt(answer, compilePath(endpoint.version))) ?? "")?.[1];
  return parseVersion(release) === undefined ? undefined : release;
}

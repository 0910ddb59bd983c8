import type { CheckEndpoint } from "../../core/config/analysis.ts";
import { isHeaderValue } from "../../core/config/values/check-headers.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { basicAuthorizationOf, isCertificate, secretValue } from "./target-secret.ts";

/** What a check sends and trusts. Never log it or put it in a result. */
export interface CheckAccess {
  /** By name, in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly ca: string | undefined;
}

/**
 * Combines a check's headers with its Secret. The Secret's keys are those of a source's `secretRef`,
 * or those of a ServiceAccount's token.
 */
export function findCheckAccess(
  { headers: configured = [] }: CheckEndpoint,
  secret: JsonObject | undefined,
): CheckAccess | { readonly error: "no-credentials" | "no-header-value" | "bad-ca" } {
  const headers = new Map<string, string>();
  for (const { name, secretKey = "", value } of configured) {
    const text = value ?? headerValueIn(secret, secretKey);
    if (!isHeaderValue(text)) return { error: "no-header-value" };
    headers.set(name.toLowerCase(), text);
  }
  if (secret === undefined) return { headers: Object.fromEntries(headers), ca: undefined };
  const headerKeys = configured.flatMap(({ secretKey }) => secretKey ?? []);
  const authorization = headers.get("authorization") ?? authorizationOf(secret, headerKeys);
  if (authorization !== undefined) {
    if (!/^[\x20-\x7e]+$/.test(authorization)) return { error: "no-credentials" };
    headers.set("authorization", authorization);
  }
  // OpenShift adds `service-ca.crt`, which signs the certificates of its Services.
  const certificates = ["ca.crt", "service-ca.crt"].flatMap(
    (key) => secretValue(secret, key) ?? [],
  );
  if (authorization === undefined && certificates.length + headerKeys.length === 0) {
    return { error: "no-credentials" };
  }
  if (!certificates.every((each) => isCertificate(each))) return { error: "bad-ca" };
  return { headers: Object.fromEntries(headers), ca: certificates.join("\n") || undefined };
}

/** The values of the headers that come from the Secret, whatever their keys are called. */
export function listSecretHeaderValues(
  { headers = [] }: CheckEndpoint,
  secret: JsonObject,
): readonly string[] {
  return headers.flatMap(({ secretKey = "" }) => headerValueIn(secret, secretKey) || []);
}

function headerValueIn(secret: JsonObject | undefined, key: string): string {
  return (secret && secretValue(secret, key)?.trim()) ?? "";
}

/** @param headerKeys A token that goes into a header of its own is not sent twice. */
function authorizationOf(secret: JsonObject, headerKeys: readonly string[]): string | undefined {
  function bearer(key: string): string | undefined {
    const token = headerKeys.includes(key) ? "" : headerValueIn(secret, key);
    return token === "" ? undefined : `Bearer ${token}`;
  }
  return bearer("bearerToken") ?? basicAuthorizationOf(secret) ?? bearer("token");
}

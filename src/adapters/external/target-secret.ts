import { X509Certificate } from "node:crypto";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import type { ExternalErrorCode } from "../../core/rollout/versions/external.ts";
import { errorCode } from "../files/errors.ts";

/**
 * The URL and credentials of a dependency outside the cluster, such as a hosted Elasticsearch. Never
 * log them or put them in a result.
 */
export interface ExternalTargetAccess {
  readonly url: URL;
  readonly authorization: string;
  /** The CA certificate as PEM. If unset, Node's root certificates are used. */
  readonly ca: string | undefined;
}

type ParsedAccess =
  | { readonly ok: true; readonly access: ExternalTargetAccess }
  | { readonly ok: false; readonly error: ExternalErrorCode };

const URL_LENGTH_MAX = 2_048;

/** Printable ASCII, which is safe in a header. */
const HEADER_VALUE = /^[\x21-\x7e]{1,4096}$/;

/**
 * Reads the URL and credentials from a Secret. The keys are those that the Elastic operator
 * documents: `url`, either `api-key` or `username` with `password`, and optionally `ca.crt`.
 *
 * @see https://www.elastic.co/docs/deploy-manage/deploy/cloud-on-k8s/connect-to-external-elastic-resources
 */
export function parseExternalTargetSecret(secret: JsonObject): ParsedAccess {
  const urlText = secretValue(secret, "url")?.trim();
  const authorization = authorizationOf(secret);
  if (urlText === undefined || authorization === undefined) {
    return { ok: false, error: "no-credentials" };
  }
  const parsedUrl = parseUrl(urlText);
  if (parsedUrl === undefined) return { ok: false, error: "bad-url" };
  const ca = secretValue(secret, "ca.crt");
  if (ca !== undefined && !isCertificate(ca)) return { ok: false, error: "bad-ca" };
  return { ok: true, access: { url: parsedUrl, authorization, ca } };
}

/** The decoded value of a key. An empty value counts as missing. */
export function secretValue(secret: JsonObject, key: string): string | undefined {
  const text = Buffer.from(textAt(secret, "data", key) ?? "", "base64").toString("utf8");
  return text === "" ? undefined : text;
}

function authorizationOf(secret: JsonObject): string | undefined {
  const apiKey = secretValue(secret, "api-key")?.trim();
  if (apiKey !== undefined && HEADER_VALUE.test(apiKey)) return `ApiKey ${apiKey}`;
  return basicAuthorizationOf(secret);
}

export function basicAuthorizationOf(secret: JsonObject): string | undefined {
  const username = secretValue(secret, "username");
  const password = secretValue(secret, "password");
  if (username === undefined || password === undefined) return undefined;
  return `Basic ${Buffer.from(`${username}:${password}`, "utf8").toString("base64")}`;
}

function parseUrl(text: string): URL | undefined {
  if (text.length > URL_LENGTH_MAX || !URL.canParse(text)) return undefined;
  const url = new URL(text);
  const hasOnlyOriginAndPath =
    url.username === "" && url.password === "" && url.search === "" && url.hash === "";
  return url.protocol === "https:" && hasOnlyOriginAndPath ? url : undefined;
}

export function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).subject !== undefined;
  } catch (error) {
    // Any OpenSSL error means that the certificate is unusable.
    if (errorCode(error) === undefined) throw error;
    return false;
  }
}

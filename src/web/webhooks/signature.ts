import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

/** The proof that a forge has the webhook secret. */
export type WebhookSignature =
  /** HMAC-SHA256 of the raw body. */
  | { readonly kind: "hmac"; readonly digest: Buffer }
  /**
   * The secret itself, hashed with SHA-256 because a constant-time comparison needs equal lengths.
   */
  | { readonly kind: "token"; readonly digest: Buffer };

/**
 * The headers that carry an HMAC. Gitea and Forgejo send several of them.
 *
 * @see https://docs.github.com/en/webhooks/using-webhooks/validating-webhook-deliveries
 * @see https://docs.gitea.com/usage/webhooks
 * @see https://forgejo.org/docs/latest/user/webhooks/
 */
const HMAC_HEADERS = [
  { name: "x-hub-signature-256", pattern: /^sha256=([0-9a-f]{64})$/i },
  // Bitbucket. GitHub puts a SHA-1 into this header, which is not accepted.
  { name: "x-hub-signature", pattern: /^sha256=([0-9a-f]{64})$/i },
  { name: "x-gitea-signature", pattern: /^([0-9a-f]{64})$/i },
  { name: "x-forgejo-signature", pattern: /^([0-9a-f]{64})$/i },
] as const;

/** @see https://docs.gitlab.com/user/project/integrations/webhooks/ */
const TOKEN_HEADER = "x-gitlab-token";

/** Extracts the well-formed signatures, without verifying them. */
export function readWebhookSignatures(headers: IncomingHttpHeaders): readonly WebhookSignature[] {
  const signatures: WebhookSignature[] = HMAC_HEADERS.flatMap(({ name, pattern }) => {
    const [, hex] = pattern.exec(textOf(headers[name])) ?? [];
    return hex === undefined ? [] : [{ kind: "hmac", digest: Buffer.from(hex, "hex") }];
  });
  const token = textOf(headers[TOKEN_HEADER]);
  // Node decodes headers as Latin-1, so encoding the token the same way restores its bytes.
  if (token !== "") {
    signatures.push({ kind: "token", digest: sha256(Buffer.from(token, "latin1")) });
  }
  const password = readBasicPassword(textOf(headers.authorization));
  if (password !== undefined) signatures.push({ kind: "token", digest: sha256(password) });
  return signatures;
}

/** Azure DevOps signs nothing, and offers basic authentication instead. The user name is not checked. */
function readBasicPassword(authorization: string): Buffer | undefined {
  const [, encoded = ""] = /^Basic ([\w+/=]+)$/i.exec(authorization) ?? [];
  const login = Buffer.from(encoded, "base64");
  const start = login.indexOf(":") + 1;
  return start === 0 || start === login.length ? undefined : login.subarray(start);
}

/** Whether any signature matches `hmac` (of the body) or `secret`, compared in constant time. */
export function hasValidSignature(
  signatures: readonly WebhookSignature[],
  { secret, hmac }: { readonly secret: string; readonly hmac: Buffer },
): boolean {
  const expectedDigests = { hmac, token: sha256(Buffer.from(secret, "utf8")) };
  return signatures.some(({ kind, digest }) => timingSafeEqual(digest, expectedDigests[kind]));
}

function sha256(bytes: Buffer): Buffer {
  return createHash("sha256").update(bytes).digest();
}

function textOf(header: string | readonly string[] | undefined): string {
  return typeof header === "string" ? header : "";
}

import { createHash } from "node:crypto";
import { contentKeys } from "./create-content-keys.ts";

/** What the core and the agent hash with. */
export const digests = {
  contentKeys,
  digest: sha256Hex,
} as const;

/** SHA-256 in lower-case hexadecimal. */
export function sha256Hex(content: string | Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}

/** SHA-256 of a text in base64url without padding. */
export function sha256(text: string): string {
  return createHash("sha256").update(text).digest("base64url");
}

import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";

const CIPHER = "aes-256-gcm";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Encrypts a session's token with the session's key, which only its client has. */
export function sealToken(token: string, sessionKey: string): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, cipherKeyOf(sessionKey), nonce);
  const encrypted = [cipher.update(token), cipher.final()];
  return Buffer.concat([nonce, ...encrypted, cipher.getAuthTag()]).toString("base64");
}

/** @returns `undefined` if the text is damaged, or belongs to another session. */
export function unsealToken(sealed: string, sessionKey: string): string | undefined {
  const bytes = Buffer.from(sealed, "base64");
  if (bytes.length < NONCE_BYTES + TAG_BYTES) return undefined;
  const nonce = bytes.subarray(0, NONCE_BYTES);
  const decipher = createDecipheriv(CIPHER, cipherKeyOf(sessionKey), nonce);
  decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
  const text = decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)).toString("utf8");
  try {
    decipher.final();
  } catch {
    // The tag does not match. Node.js gives this error no code.
    return undefined;
  }
  return text;
}

function cipherKeyOf(sessionKey: string): Buffer {
  return Buffer.from(hkdfSync("sha256", sessionKey, "", "lockstep session token", 32));
}

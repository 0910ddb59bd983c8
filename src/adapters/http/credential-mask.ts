const MASK = "***";

/** Shorter secrets are not masked, because that would make ordinary text unreadable. */
const SECRET_LENGTH_MIN = 4;

/**
 * Masks each given secret in plain, URL-encoded and base64 form. It also masks user info in URLs,
 * tokens in query strings, and `Authorization` values. It errs on the side of masking too much.
 */
export function maskCredentials(text: string, secrets: readonly string[] = []): string {
  return secrets
    .filter((secret) => secret.length >= SECRET_LENGTH_MIN)
    .flatMap((secret) => [secret, encodeURIComponent(secret), base64(secret)])
    .toSorted((a, b) => b.length - a.length)
    .reduce((masked, form) => masked.replaceAll(form, MASK), text)
    .replace(/:\/\/[^\s"'<>]*/g, (rest) => rest.replace(/^.*@/, `://${MASK}@`))
    .replace(/([?&](?:access_token|private_token|token|password)=)[^&\s"'<>]*/gi, `$1${MASK}`)
    .replace(/\b((?:basic|bearer|token)\s+)[\w+/=~.-]{8}[\w+/=~.-]*/gi, `$1${MASK}`);
}

function base64(text: string): string {
  return Buffer.from(text, "utf8").toString("base64");
}

const KEYS_SHOWN_MAX = 5;
/** A key's name, and the indented lines of its error. See `usererrors.go` in github.com/getsops/sops. */
const FAILED_KEY = /^ {2}(\S+): FAILED\n((?: {4}.*\n)*)/gm;
/** The errors of other keys, such as age's, can quote a private key. */
const FROM_KEY_SERVICE = /\b(?:KMS|STS|Vault|AWS|Azure|Allowlist)\b/;

/**
 * The causes that the client libraries of key services report, most exact first. Only a code is taken,
 * because a service's own text could repeat a credential.
 */
const CAUSES: readonly (readonly [pattern: RegExp, cause: string])[] = [
  // AWS KMS and STS.
  [/RequestID: [\w-]*, (?:api error )?(?!UnknownError)([A-Z][A-Za-z]{2,63}):/, "$1"],
  // Entra ID, then Key Vault's inner and outer codes.
  [/\b(AADSTS\d{4,8})\b/, "$1"],
  [/"innererror": \{ "code": "([A-Z][A-Za-z]{2,63})"/, "$1"],
  [/ERROR CODE: ([A-Z][A-Za-z]{2,63}) /, "$1"],
  [
    /no EC2 IMDS role|find default credentials|cannot fetch token: metadata|failed to acquire a token/,
    "no credentials",
  ],
  [/Allowlist does not allow/, "its address is not the VAULT_ADDR that this stack may use"],
  [/x509: /, "untrusted certificate"],
  [/dial tcp|proxyconnect/, "unreachable"],
  // GCP KMS.
  [/rpc error: code = ([A-Z][A-Za-z]{2,63}) desc/, "$1"],
  // Vault, and any service without a code.
  [/(?:Code:|RESPONSE|googleapi: Error) ([45]\d\d)\b/, "HTTP $1"],
];

/** See `decryptWithOpenPGP` in pgp/keysource.go. It asks gpg-agent only for a passphrase. */
const PGP_CAUSES: readonly (readonly [pattern: RegExp, cause: string])[] = [
  [/could not establish connection with gpg-agent/, "the PGP key has a passphrase"],
  [/could not load secring: (?:openpgp|unexpected EOF)/, "a PGP key is damaged"],
];

export function isKeyUnavailable(stderr: string): boolean {
  return stderr.includes("Failed to get the data key");
}

/**
 * Explains a sops failure without quoting its output, which can hold a malformed key, a decrypted
 * value or a hash of the plaintext.
 */
export function explainFailure(stderr: string): string {
  if (!isKeyUnavailable(stderr)) {
    return stderr.includes("MAC mismatch")
      ? "it was edited without sops (MAC mismatch); decryption.ignoreMac accepts that, as Flux does, but not for a key that a tenant inherits"
      : "it is damaged; run sops --decrypt on it for details";
  }
  const keys = [...stderr.matchAll(FAILED_KEY)]
    .slice(0, KEYS_SHOWN_MAX)
    .map(([, name, lines = ""]) => [name, ...findCause(lines)].join(": "));
  return `none of its keys is available (${keys.join(", ")})`;
}

function findCause(lines: string): readonly string[] {
  const text = lines.replaceAll(/[\s|]+/g, " ");
  const [, pgpCause] = PGP_CAUSES.find(([pattern]) => pattern.test(text)) ?? [];
  if (pgpCause !== undefined) return [pgpCause];
  if (!FROM_KEY_SERVICE.test(text)) return [];
  return CAUSES.flatMap(
    ([pattern, cause]) => pattern.exec(text)?.[0].replace(pattern, cause) ?? [],
  ).slice(0, 1);
}

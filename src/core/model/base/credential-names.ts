/** Shown in place of a value that is recognized as a secret. */
export const SECRET_MASK = "(secret)";

/** Shown in place of a value that is not known to be harmless. It gives no length and no hash. */
export const WITHHELD = "(withheld)";

/**
 * Words that indicate a credential anywhere in a name. Those of the first group also match as a
 * suffix, as in `PGPASSWORD`.
 */
const CREDENTIAL_WORD =
  /(?:password|passwd|passphrase|secret|token|credential)s?\b|\b(?:pwd|dsn|creds|authorization|requirepass|masterauth)\b/;

/**
 * Words that indicate a credential only at the end of a name, because they have other common
 * meanings.
 */
const CREDENTIAL_LAST_WORD = /\b(?:keys?|(?:db|pg|smtp)?pass|pw|auth|cookie|connection ?string)$/;

const QUALIFIED_KEY =
  /\b(?:api|access|secret|private|license|master|auth|app|ssh|signing|encryption) ?keys?\b/;

/** Suffixes that only describe a value's encoding. */
const ENCODING_SUFFIX = /(?: (?:\d+|data|value|base|b|hex|pem|json|txt))+$/;

/** A name that ends in one of these holds a reference or a setting, such as `secretName` or `TOKEN_TTL`. */
const SETTING_WORDS: ReadonlySet<string> = new Set(
  `name names namespace namespaces ref refs selector file files filename path paths dir directory mount volume
  url uri endpoint host port address arn region kind group type class provider store source from template items
  mode policy method algorithm encoding encryption format size length count limit version prefix header field
  ttl timeout interval duration period lifetime expiry expiration seconds minutes hours days age
  enabled disabled required optional audience audiences issuer labels annotations`.split(/\s+/),
);

/** Names that contain a credential word and hold something else. */
const NON_CREDENTIAL_NAME =
  /^(?:max|min|num) |^server tokens$|\b(?:(?:topology|label|selector|taint|toleration|partition|sort|cache|public|foreign|password|username|user) keys?|(?:existing|pull|tls|ssl|ca|cert|certificate|credentials|from) secrets?|(?:proxy|fastcgi|uwsgi|grpc) pass)$/;

/** Lockstep's own annotations, and Ingress annotations that name a Secret. */
const REFERENCE_ANNOTATION = /(?:^|\.)lockstep\.dev\/|ingress\.kubernetes\.io\/.*secret$/;

const NAME_LENGTH_MAX = 320;

/**
 * Every credential name contains one of these substrings. Checking them first avoids splitting most
 * names into words.
 */
export const CREDENTIAL_HINT = /pass|pw|secret|token|cred|key|dsn|auth|cookie|connection/i;

/** The words of a name, without its domain or encoding: `a.io/apiKeyHex` becomes `api key`. */
function wordsOf(name: string): string {
  const unprefixedName = name.slice(name.lastIndexOf("/") + 1).slice(-NAME_LENGTH_MAX);
  const words = unprefixedName.match(/[A-Z]{2,}s(?![a-z])|[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+/g) ?? [];
  return words.join(" ").toLowerCase().replace(ENCODING_SUFFIX, "");
}

/** Whether a name indicates a reference or a setting rather than a credential. */
export function isSettingName(name: string): boolean {
  const words = wordsOf(name);
  return (
    SETTING_WORDS.has(words.slice(words.lastIndexOf(" ") + 1)) ||
    NON_CREDENTIAL_NAME.test(words) ||
    REFERENCE_ANNOTATION.test(name)
  );
}

/** Whether the name of a field, variable, header or flag indicates a credential. */
export function isCredentialName(name: string): boolean {
  if (!CREDENTIAL_HINT.test(name)) return false;
  const words = wordsOf(name);
  const hasCredentialWord = [CREDENTIAL_WORD, CREDENTIAL_LAST_WORD, QUALIFIED_KEY].some((each) =>
    each.test(words),
  );
  return hasCredentialWord && !isSettingName(name);
}

/** Matches values that reveal no credential: an empty value, a boolean, a variable reference or a mask. */
const HARMLESS_VALUE =
  /^(?:|true|false|yes|no|on|off|null|none|\$\([A-Z_][A-Z\d_]*\)|\$\{[A-Z_][A-Z\d_]*\}|\$[A-Z_]+|\((?:secret|credentials|hidden)\))$/;

/** Whether a value may be shown even under the name of a credential. */
export function isSafeToShow(value: string): boolean {
  return HARMLESS_VALUE.test(
    value
      .trim()
      .replace(/^(["'])(.*)\1[,;]?$/, "$2")
      .replace(/^(\w+);$/, "$1"),
  );
}

/**
 * Matches text that needs no masking: an existing mask, or the start of a map, whose members are
 * checked by their own names.
 */
const MASK_OR_MAP_START = /^(?:\((?:secret|credentials)\)|\{(?:["\s]|$))/;

/** A value in quotes, or up to the next space. */
const VALUE = /\\"(?:(?!\\").)*(?:\\")?|"(?:[^"\\\n]|\\.)*"?|'[^'\n]*'?|\S+/y;

/**
 * Masks each value that follows a credential name, as in `password=x`.
 *
 * @param prefixPattern Matches the text before a value, and captures the name in its first defined
 * group. It must have the `g` flag.
 */
export function maskNamedValues(text: string, prefixPattern: RegExp): string {
  if (!CREDENTIAL_HINT.test(text)) return text;
  let masked = "";
  let end = 0;
  for (const match of text.matchAll(prefixPattern)) {
    const name = match.slice(1).find((group) => group !== undefined) ?? "";
    if (match.index < end || !isCredentialName(name)) continue;
    const start = match.index + match[0].length;
    if (MASK_OR_MAP_START.test(text.slice(start, start + 16))) continue;
    VALUE.lastIndex = start;
    const value = VALUE.exec(text)?.[0] ?? "";
    if (isSafeToShow(value)) continue;
    const quote = /^(?:\\?"|')/.exec(value)?.[0] ?? "";
    masked += `${text.slice(end, start)}${quote}${SECRET_MASK}${quote}`;
    end = start + value.length;
  }
  return masked + text.slice(end);
}

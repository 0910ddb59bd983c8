import { maskNamedValues } from "./credential-names.ts";
import { truncate } from "./text.ts";

const MASK = "(credentials)";

/**
 * Patterns of credentials, each with its replacement. All match in linear time. They use `x{8}x*` instead of
 * `x{8,}`, which overflows V8's stack on a word of several megabytes.
 */
const CREDENTIAL_PATTERNS: readonly { readonly pattern: RegExp; readonly replacement: string }[] = [
  // The user information of a URL: everything up to the last `@` of the authority (RFC 3986, section 3.2).
  { pattern: /\b([a-z][a-z0-9+.-]{0,30}:\/\/)[^\s/?#"'<>]*@/gi, replacement: `$1${MASK}@` },
  // The user information in a data source name of Go's MySQL driver.
  {
    pattern: /(?<![^\s"'=])[\w.-]{1,100}:[^\s"']{1,200}@(?=(?:tcp|unix)\()/g,
    replacement: `${MASK}@`,
  },
  {
    pattern:
      /\b((?:proxy-)?authorization|private-token|x-api-key|x-auth-token)("?'?\s{0,9}[:=]\s{0,9}"?'?)(?:[a-z]{1,20}\s{1,9})?[^\s"',;]+/gi,
    replacement: `$1$2${MASK}`,
  },
  { pattern: /\b(bearer\s{1,9})[^\s"',;()]+/gi, replacement: `$1${MASK}` },
  {
    pattern: /\b(basic\s{1,9})(?=[a-z]{0,99}[0-9+/=])[a-z0-9+/]{6}[a-z0-9+/]*={0,2}/gi,
    replacement: `$1${MASK}`,
  },
  {
    pattern:
      /([?&;](?:access_token|private_token|token|password|passwd|secret|client_secret|api_?key|signature|sig|x-amz-signature)=)[^\s&#"'<>]+/gi,
    replacement: `$1${MASK}`,
  },
  // An installation token of a GitHub App, in the format `ghs_<app id>_<JWT>`.
  { pattern: /\bghs_[\w-]{16}[\w-]*(?:\.[\w-]+){0,2}/g, replacement: MASK },
  {
    pattern: /\b(?:gh[pousr]_|github_pat_|glpat-|xox[abprs]-)[\w-]{16}[\w-]*/g,
    replacement: MASK,
  },
  // An age identity. Bech32 may be written in either case.
  { pattern: /AGE-SECRET-KEY-(?:PQ-)?1[a-z\d]{8}[a-z\d]*/gi, replacement: MASK },
  // A JSON Web Token.
  { pattern: /\beyJ(?:(?!-eyJ)[\w-]){8,65536}\.[\w-]{8}[\w-]*\.[\w-]*/g, replacement: MASK },
  {
    pattern:
      /-----BEGIN [A-Z ]{0,30}PRIVATE KEY-----[^-]*(?:-----END [A-Z ]{0,30}PRIVATE KEY-----)?/g,
    replacement: MASK,
  },
];

/**
 * Matches `name=x` and `"name":"x"`. It skips `name: x`, which is mostly prose, and the name `key`,
 * whose value mostly just names an entry.
 */
const ASSIGNMENT = /(?<![\w./-])(?!key\b)([\w./-]{1,320})(?:=|\\?": ?(?=\\?"))/g;

/** A pair such as an `env` entry, as a server quotes it in JSON or Go syntax. */
const NAME_VALUE_PAIR =
  /\bname[\\"]{0,2}[:=] ?[\\"]{0,2}([\w.-]{1,320})[\\"]{0,2},? ?[\\"]{0,2}value[\\"]{0,2}[:=] ?/gi;

/** Every credential pattern needs one of these characters, so plain words need no masking. */
const SEPARATOR = /[\s:=_.-]/;

/**
 * Masks anything that looks like a credential: in URLs, headers and assignments, known token
 * formats, and private keys.
 */
export function maskCredentials(text: string): string {
  if (!SEPARATOR.test(text)) return text;
  const masked = CREDENTIAL_PATTERNS.reduce(
    (partlyMasked, { pattern, replacement }) => partlyMasked.replaceAll(pattern, replacement),
    text,
  );
  return maskNamedValues(maskNamedValues(masked, ASSIGNMENT), NAME_VALUE_PAIR);
}

const EXCERPT_LENGTH_MAX = 40;

/** Masks and shortens an untrusted value for use in a message. */
export function maskedExcerpt(text: string): string {
  return truncate(maskCredentials(text), EXCERPT_LENGTH_MAX);
}

const NAME_LENGTH_MAX = 1024;

/** Masks an untrusted name and limits its length. */
export function maskedName(text: string): string {
  return truncate(maskCredentials(text), NAME_LENGTH_MAX);
}

import {
  CREDENTIAL_HINT,
  isCredentialName,
  isSafeToShow,
  isSettingName,
  maskNamedValues,
  SECRET_MASK,
} from "../base/credential-names.ts";
import { maskCredentials } from "../base/masking.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  parseStrictJson,
  textAt,
} from "./json.ts";
import { pointerSegments } from "./pointer.ts";

/**
 * What the enclosing field names imply about a value.
 *
 * - `plain`: nothing.
 * - `credential`: it is masked, and so are its members, except settings.
 * - `auth`: a field named `auth`. A scalar is masked, but members are judged by their own names.
 * - `reference`: a reference such as `secretKeyRef`, in which `key` is a name, not a credential.
 * - `selector`: a selector, toleration or CRD schema, in which no name indicates a credential.
 */
type Scope = "plain" | "credential" | "auth" | "reference" | "selector";

const SELECTOR_FIELD =
  /^(?:selector|match(?:Labels|Expressions|Fields|LabelExpressions)|tolerations|taints|openAPIV3Schema)$|[a-z]Selector$/;
const REFERENCE_FIELD = /Refs?$|^(?:items|configMap|valueFrom|extract)$/;
/** The value of a pair such as an `env` entry or a header. */
const PAIR_VALUE_FIELD = /^(?:value|values|default)$/;
const FLAG = /^--?[\w.-]+$/;

/** The deepest nesting that is masked and shown. The limit prevents a stack overflow. */
const DEPTH_MAX = 200;

/**
 * Masks the credentials in a value: anything under a credential name, and anything in a known
 * credential format.
 * @param pointer The JSON pointer of the value in its object. A list item may appear as
 * `[name=web]`.
 */
export function maskValue(pointer: string, value: Json): Json {
  return maskInScope(scopeAt(pointer), value, 0);
}

export function holdsCredential(pointer: string, value: Json | undefined): boolean {
  return value !== undefined && !isJsonEqual(maskValue(pointer, value), value);
}

/** Whether the field names in a path indicate a credential. */
export function isCredentialPath(pointer: string): boolean {
  return masksScalars(scopeAt(pointer));
}

function masksScalars(scope: Scope): boolean {
  return scope === "credential" || scope === "auth";
}

function scopeAt(pointer: string): Scope {
  // Prometheus and other operators use `spec.secrets` for the names of Secrets to mount, not for credentials.
  if (/^\/spec\/secrets(?:\/\[=|$)/.test(pointer)) return "reference";
  let scope: Scope = "plain";
  let pairName: string | undefined;
  for (const segment of pointerSegments(pointer)) {
    const isItem = segment.startsWith("[");
    if (!isItem) scope = scopeOfField(scope, segment, pairName);
    pairName = isItem ? /[[,](?:name|key)="?([^",\]]*)/.exec(segment)?.[1] : undefined;
  }
  return scope;
}

/** The scope inside a field. `pairName` is the value of a sibling `name` or `key` field. */
function scopeOfField(scope: Scope, name: string, pairName: string | undefined): Scope {
  if (scope === "selector" || SELECTOR_FIELD.test(name)) return "selector";
  if (REFERENCE_FIELD.test(name) || (scope === "reference" && name === "key")) return "reference";
  // A section named `auth` mostly holds settings. Inside a credential, as in a Docker
  // configuration, `auth` is itself a credential.
  if (name === "auth" && scope !== "credential") return "auth";
  if (pairName !== undefined && PAIR_VALUE_FIELD.test(name) && isCredentialName(pairName)) {
    return "credential";
  }
  const isCredential = scope === "credential" ? !isSettingName(name) : isCredentialName(name);
  return isCredential ? "credential" : "plain";
}

function maskInScope(scope: Scope, value: Json, depth: number): Json {
  if (value === null || typeof value === "boolean") return value;
  if (typeof value !== "object") {
    if (masksScalars(scope) && !isSafeToShow(String(value))) return SECRET_MASK;
    return typeof value === "string" ? maskString(value, depth) : value;
  }
  if (depth >= DEPTH_MAX) return "(too deep to show)";
  if (isJsonList(value)) {
    return value.map((item, index) => {
      const itemScope = followsCredentialFlag(value[index - 1], item) ? "credential" : scope;
      return maskInScope(itemScope, item, depth + 1);
    });
  }
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [
      maskCredentials(name),
      maskInScope(scopeOfMember(scope, value, name), member, depth + 1),
    ]),
  );
}

function followsCredentialFlag(previousItem: Json | undefined, item: Json): boolean {
  if (typeof previousItem !== "string" || typeof item !== "string") return false;
  return FLAG.test(previousItem) && !item.startsWith("--") && isCredentialName(previousItem);
}

function scopeOfMember(scope: Scope, object: JsonObject, name: string): Scope {
  if (object["kind"] === "Secret" && (name === "data" || name === "stringData")) {
    return "credential";
  }
  if (isEntryReference(object, name)) return "reference";
  return scopeOfField(scope, name, textAt(object, "name") ?? textAt(object, "key"));
}

/**
 * Whether a field `key` or `secretKey` holds a name rather than a credential, as in
 * `{name: db, key: password}`. Its sibling fields decide.
 */
function isEntryReference(object: JsonObject, name: string): boolean {
  if (name === "secretKey") return "remoteRef" in object;
  if (name !== "key") return false;
  if (["operator", "effect", "path", "value"].some((field) => field in object)) return true;
  // A real, generated key has digits in several positions. A value with at most one short run of digits is
  // taken as the name of an entry.
  return (
    ("name" in object || "secretName" in object) &&
    /^[a-z._-]*\d{0,4}[a-z._-]{0,20}$/i.test(textAt(object, "key")?.slice(0, 253) ?? "")
  );
}

function maskString(text: string, depth: number): string {
  if (!CREDENTIAL_HINT.test(text)) return maskCredentials(text);
  const parsed = /^\s*[[{]/.test(text) ? parseStrictJson(text)?.value : undefined;
  if (!isJsonObject(parsed) && !isJsonList(parsed)) return maskLines(maskCredentials(text));
  const masked = maskInScope("plain", parsed, depth + 1);
  if (isJsonEqual(masked, parsed)) return text;
  return JSON.stringify(masked, undefined, text.trim().includes("\n") ? 2 : undefined);
}

/** `name: value` or `name = value`, as in YAML, INI, TOML, properties and dotenv files, even in a comment. */
const ASSIGNMENT =
  /^((?:[#;]\s?)?(?:export )?["']?([\w./-]{1,320})["']?\s{0,80}(?::(?=\s|$)|=>?)\s*)(.*)$/s;

/** `name value`, as in the files of Redis and nginx. */
const DIRECTIVE = /^(([\w.-]{1,100})\s+)(\S+|"[^"]*";?)\s*$/;

/** Within a line: `--password x`, `key=x`, `{ password: x }`, `define('PASSWORD', 'x')` and `<password>x`. */
const INLINE_ASSIGNMENT =
  /(?<![\w-])--?([\w.-]{1,100})[ \t]+(?!--)|(?<![\w.-])(key)=|(?<![\w.-])(?!key\b)([\w.-]{1,100})["']?(?:[ \t]{0,9}(?:=>?|:=)[ \t]{1,9}|:[ \t]{1,9}|:(?=["']))|\(["']([\w.-]{1,100})["'], ?/gi;
const XML_ELEMENT = /(<([\w.:-]{1,100})(?:\s[^<>]{0,200})?>)([^<\n]+)(?=<\/)/g;

/** The lines that are indented below one key of a configuration file. */
interface Block {
  readonly indent: number;
  readonly scope: Scope;
  /** The value of the last `name` line in the block. */
  pairName?: string;
}

/**
 * Masks the credentials in a configuration file or command line, without adding or removing lines.
 */
export function maskLines(text: string): string {
  const root: Block = { indent: -1, scope: "plain" };
  const blocks: Block[] = [];
  // One-line text is not read as a `name value` directive, except for Redis's `requirepass`.
  const isConfig = /\n|^requirepass /.test(text);
  return text.replaceAll(/^([ \t]*(?:- +)?)(\S.*)$/gm, (_, indentation: string, line: string) => {
    while ((blocks.at(-1)?.indent ?? -1) >= indentation.length) blocks.pop();
    const parent = blocks.at(-1) ?? root;
    const [, head = "", name, value = line] = ASSIGNMENT.exec(line) ?? [];
    // Inside a credential's block, what looks like `name=` may be a line of padded base64, so it is not parsed
    // as an assignment.
    if (name === undefined || (parent.scope === "credential" && !/:\s*$/.test(head))) {
      return indentation + maskLineRemainder(parent.scope, isConfig ? maskDirective(line) : line);
    }
    const scope = scopeOfField(parent.scope, name, parent.pairName);
    if (name === "name") parent.pairName = value.trim().replaceAll(/["']/g, "");
    blocks.push({ indent: indentation.length, scope });
    const opensBlock = /^(?:[|>][+-]?|[[{])\s*$/.test(value);
    return indentation + head + (opensBlock ? value : maskLineRemainder(scope, value));
  });
}

function maskDirective(line: string): string {
  const [, head = "", name = "", value = ""] = DIRECTIVE.exec(line) ?? [];
  return isCredentialName(name) && !isSafeToShow(value) ? head + SECRET_MASK : line;
}

function maskLineRemainder(scope: Scope, text: string): string {
  if (masksScalars(scope)) return isSafeToShow(text) ? text : SECRET_MASK;
  return maskNamedValues(text, INLINE_ASSIGNMENT).replaceAll(
    XML_ELEMENT,
    (whole, tag: string, name: string, value: string) =>
      isCredentialName(name) && !isSafeToShow(value) ? tag + SECRET_MASK : whole,
  );
}

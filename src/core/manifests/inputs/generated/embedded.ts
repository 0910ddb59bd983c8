import { decodeBase64Bytes, encodeBase64Bytes } from "../../../model/base/encoding.ts";

/** A bcrypt hash, as from the template functions `bcrypt` and `htpasswd`. */
export const BCRYPT_HASH = /\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}/g;

/** A certificate or private key. Its lines may be indented, or separated by `\n` in a JSON string. */
export const PEM = /-----BEGIN (?:CERTIFICATE|[A-Z ]*PRIVATE KEY)-----[^-]+-----END [A-Z ]+-----/g;

/** Base64 that is long enough to hold a bcrypt hash. */
const BASE64 = /[A-Za-z0-9+/]{78,}={0,2}/g;

/** How many layers of base64 are searched. */
const DEPTH_MAX = 2;

/** A hash or PEM block inside a longer text. */
export interface Embedded {
  readonly value: string;
  /** The word before it on its line, such as the user in an htpasswd file. */
  readonly label: string;
}

/** Replaces each match in a text, also inside base64, as in a kubeconfig. */
function replaceEmbedded(
  text: string,
  pattern: RegExp,
  replace: (match: Embedded) => string,
): string {
  function visit(layer: string, depth: number): string {
    const patternOrBase64 = new RegExp(`(${pattern.source})|${BASE64.source}`, "g");
    return layer.replace(patternOrBase64, (value, match: string | undefined, offset: number) => {
      if (match !== undefined) return replace({ value, label: labelBefore(layer, offset) });
      const bytes = depth < DEPTH_MAX ? decodeBase64Bytes(value) : undefined;
      if (bytes === undefined) return value;
      const replaced = visit(bytes, depth + 1);
      return replaced === bytes ? value : encodeBase64Bytes(replaced);
    });
  }
  return visit(text, 0);
}

function labelBefore(text: string, offset: number): string {
  const before = text.slice(Math.max(0, offset - 256), offset);
  return /([\w.@-]+)[ "':=]*$/.exec(before)?.[1] ?? "";
}

export function findEmbedded(text: string, pattern: RegExp): readonly Embedded[] {
  const matches: Embedded[] = [];
  replaceEmbedded(text, pattern, (match) => {
    matches.push(match);
    return match.value;
  });
  return matches;
}

/** Replaces the matches of `pattern`, in order, with `values`. */
export function fillEmbedded(text: string, pattern: RegExp, values: readonly string[]): string {
  const remaining = [...values];
  return replaceEmbedded(text, pattern, ({ value }) => remaining.shift() ?? value);
}

/** Includes escaped line breaks and indentation. */
const LINE_BREAK = /(?:\\[nr]|\s)+/g;

/** The PEM blocks of a text, without indentation or escapes. */
export function findPemBlocks(text: string): readonly string[] {
  return findEmbedded(text, PEM).map(({ value }) => normalizePem(value));
}

function normalizePem(block: string): string {
  const [, begin, body = "", end] = block.split("-----");
  const lines = body.replace(LINE_BREAK, "").match(/.{1,64}/g) ?? [];
  return [`-----${begin}-----`, ...lines, `-----${end}-----`].join("\n");
}

/** Replaces the PEM blocks in order, and keeps the indentation or escapes of each. */
export function fillPemBlocks(text: string, blocks: readonly string[]): string {
  const remaining = [...blocks];
  return replaceEmbedded(text, PEM, ({ value }) => {
    const block = remaining.shift();
    if (block === undefined || block === normalizePem(value)) return value;
    const [lineBreak = "\n"] = value.split("-----")[2]?.match(LINE_BREAK) ?? [];
    return block.replaceAll("\n", lineBreak);
  });
}

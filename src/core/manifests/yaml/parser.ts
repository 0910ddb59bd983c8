import { SHORT_LEXEMES_MAX, type YamlDocument } from "./document.ts";
import { parseOrdinaryYaml } from "./fast-parser.ts";
import { type LexemeCount, parseFullYaml } from "./full-parser.ts";
import type { YamlDialect } from "./scalars.ts";

/** The longest text that `parseShortYaml` gives to the fast parser, which counts no lexemes. */
const SHORT_LENGTH_MAX = 256 * 1024;

/** Each start of the full parser searches the whole rest of the text. After so many, it reads all of that. */
const FULL_PARSES_MAX = 10;

interface ParseOptions {
  readonly dialect?: YamlDialect;
  /** The most lexemes in the whole text, for callers that must not block for long. */
  readonly lexemesMax?: number;
  /** The most characters that the aliases of one document may expand to. */
  readonly aliasedLengthMax?: number;
}

/**
 * Parses YAML or JSON as kubectl does, one document at a time to bound memory. Never throws. Input
 * that kubectl would silently misread is an error: duplicate keys, documents after `...`, and
 * integers beyond 2^53. No part of a document keeps the text in memory.
 *
 * @see https://yaml.org/spec/1.2.2/
 */
export function* parseYaml(text: string, options: ParseOptions = {}): Generator<YamlDocument> {
  const { dialect = "kubectl", lexemesMax = Infinity } = options;
  // Only the full parser counts lexemes.
  if (lexemesMax < Infinity) {
    yield* parseFullYaml(text, options);
    return;
  }
  let fullParses = 0;
  let linesBefore = 0;
  for (let start = 0; start < text.length;) {
    const end = endOfDocument(text, start);
    const fast = parseOrdinaryYaml(text.slice(start, end), linesBefore, dialect);
    if (fast?.document !== undefined) yield fast.document;
    if (fast === undefined) fullParses += 1;
    // Only the full parser can tell where an unusual document ends, so it gets the rest.
    const stopsEarly = fullParses < FULL_PARSES_MAX;
    const read =
      fast === undefined
        ? yield* parseFullYaml(text.slice(start), { ...options, linesBefore, stopsEarly })
        : { length: end - start, lineCount: fast.lineCount };
    if (read === undefined) return;
    linesBefore += read.lineCount;
    start += read.length;
  }
}

/** The documents of `parseYaml`, unless one of them needs the full parser, which may be ten times slower. */
export function listOrdinaryDocuments(
  text: string,
  dialect: YamlDialect,
): readonly YamlDocument[] | undefined {
  const documents: YamlDocument[] = [];
  let linesBefore = 0;
  for (let start = 0; start < text.length;) {
    const end = endOfDocument(text, start);
    const fast = parseOrdinaryYaml(text.slice(start, end), linesBefore, dialect);
    if (fast === undefined) return undefined;
    if (fast.document !== undefined) documents.push(fast.document);
    linesBefore += fast.lineCount;
    start = end;
  }
  return documents;
}

function endOfDocument(text: string, start: number): number {
  const marker = /\n--- *(?=\n|$)/g;
  marker.lastIndex = start;
  return (marker.exec(text)?.index ?? text.length) + 1;
}

/**
 * The first `countMax` documents of a text that holds settings, quick enough for the main thread. A longer text
 * gives a broken document, so the caller must treat that as an error or as unknown.
 */
export function parseShortYaml(
  text: string,
  countMax: number = Number.POSITIVE_INFINITY,
  count: LexemeCount = { total: 0 },
  dialect: YamlDialect = "kubectl",
): readonly YamlDocument[] {
  // The fast parser takes one document at a time.
  const mayBeFast = text.length <= SHORT_LENGTH_MAX && !text.includes("\n---");
  const result = mayBeFast ? parseOrdinaryYaml(text, 0, dialect) : undefined;
  if (result !== undefined) return result.document === undefined ? [] : [result.document];
  return parseFullYaml(text, { lexemesMax: SHORT_LEXEMES_MAX, count, dialect })
    .take(countMax)
    .toArray();
}

/** The first `countMax` documents of `parseYaml` as plain data, which a worker can return. */
export function listDocuments(
  text: string,
  countMax: number = Number.POSITIVE_INFINITY,
  dialect: YamlDialect = "kubectl",
): readonly Omit<YamlDocument, "positionOf">[] {
  return parseYaml(text, { dialect })
    .take(countMax)
    .map(({ value, isBroken, problems }) => ({ value, isBroken, problems }))
    .toArray();
}

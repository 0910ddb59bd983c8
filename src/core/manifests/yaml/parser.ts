import { readCommonSubset } from "./common-subset.ts";
import { DOCUMENT_BYTES_MAX, UNINTERRUPTED_LEXEMES_MAX, type YamlDocument } from "./document.ts";
import { type LexemeCount, parseFullYaml } from "./full-parser.ts";
import type { YamlDialect } from "./scalars.ts";
import { type Steps, UNINTERRUPTED_LENGTH_MAX } from "./steps.ts";

/** The longest text that `parseShortYaml` gives to the fast reader, which counts no lexemes. */
const SHORT_LENGTH_MAX = 256 * 1024;

/**
 * Parses YAML or JSON as kubectl does, one document at a time to bound memory. Never throws. Input
 * that kubectl would silently misread is an error: duplicate keys, documents after `...`, and
 * integers beyond 2^53. No part of a document keeps the text in memory.
 *
 * @param lexemesMax - The most lexemes in the whole text, for callers that must not block for long.
 * @param aliasedLengthMax - The most characters that the aliases of one document may expand to.
 * @see https://yaml.org/spec/1.2.2/
 */
export function* parseYaml(
  text: string,
  lexemesMax: number = Number.POSITIVE_INFINITY,
  aliasedLengthMax: number = DOCUMENT_BYTES_MAX,
): Generator<YamlDocument> {
  // Only the full parser counts lexemes.
  const documents = Number.isFinite(lexemesMax)
    ? parseFullYaml(text, { lexemesMax, aliasedLengthMax })
    : parseYamlInSteps(text, "kubectl", aliasedLengthMax);
  for (const document of documents) {
    if (document !== undefined) yield document;
  }
}

/**
 * The first `countMax` documents of a text that holds settings. A longer text gives a broken document, so
 * the caller must treat that as an error or as unknown. It pauses after the text too, so that many short
 * texts do not add up to one long step.
 */
export function* parseShortYaml(
  text: string,
  countMax: number = Number.POSITIVE_INFINITY,
  count: LexemeCount = { total: 0 },
  dialect: YamlDialect = "kubectl",
): Steps<readonly YamlDocument[]> {
  // The fast reader takes one document at a time.
  const mayBeFast = text.length <= SHORT_LENGTH_MAX && !text.includes("\n---");
  const result = mayBeFast ? yield* readCommonSubset(text, 0, dialect) : undefined;
  const items =
    result === undefined
      ? parseFullYaml(text, { lexemesMax: UNINTERRUPTED_LEXEMES_MAX, count, dialect })
      : [result.document];
  const documents: YamlDocument[] = [];
  for (const item of items) {
    if (item === undefined) yield;
    else if (documents.push(item) === countMax) break;
  }
  yield;
  return documents;
}

/** The first `countMax` documents of `parseYaml`. A small text has no pause. */
export function* listDocumentsInSteps(
  text: string,
  countMax: number = Number.POSITIVE_INFINITY,
  dialect: YamlDialect = "kubectl",
): Steps<readonly YamlDocument[]> {
  const documents: YamlDocument[] = [];
  for (const document of parseYamlInSteps(text, dialect)) {
    if (document !== undefined && documents.push(document) === countMax) break;
    if (document === undefined || text.length > UNINTERRUPTED_LENGTH_MAX) yield;
  }
  return documents;
}

/** Like `parseYaml`, but also yields `undefined` within a large document, as a place to pause. */
export function* parseYamlInSteps(
  text: string,
  dialect: YamlDialect = "kubectl",
  aliasedLengthMax: number = DOCUMENT_BYTES_MAX,
): Generator<YamlDocument | undefined, void, void> {
  const nextMarker = /\n--- *(?=\n|$)/g;
  let linesBefore = 0;
  for (let start = 0; start < text.length;) {
    const end = (nextMarker.exec(text)?.index ?? text.length) + 1;
    const result = yield* readCommonSubset(text.slice(start, end), linesBefore, dialect);
    if (result === undefined) {
      // Only the full parser can tell where this document ends, so it reads the rest.
      yield* parseFullYaml(text.slice(start), { dialect, linesBefore, aliasedLengthMax });
      return;
    }
    yield result.document;
    linesBefore += result.lineCount;
    start = end;
  }
}

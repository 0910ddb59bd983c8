// Judges free text by its shape alone. Entropy is no guide, because `Summer2027` is a password.

import { WITHHELD } from "../../model/base/credential-names.ts";

const SETTING_WORDS: ReadonlySet<string> = new Set(
  `true false yes no on off enabled disabled none null auto default always never all
  trace debug info notice warn warning error fatal critical silent verbose
  json yaml text plain console logfmt http https grpc tcp udp
  development dev staging production prod`.split(/\s+/),
);

/** A longer number may be a PIN. */
const DIGITS_MAX = 5;

/** A number or a quantity, also as a JVM's memory flag. */
const QUANTITY = /^(?:-X(?:m[nsx]|ss)|-)?\d+(?:\.\d+)?(?:%|[kKmMgGtT](?:i?[bB]|i)?)?$/;
const DURATION = /^(?:\d+(?:\.\d+)?(?:ns|us|ms|s|sec|m|min|h|d|w|y)){1,3}$/;
const VERSION = /^(?:v\d{1,3}|v?\d{1,4}(?:\.\d{1,3}){1,2})(?:-?(?:alpha|beta|rc)\.?\d{0,3})?$/;
/** The name of a long flag is a key. A short flag is not, because its value may follow directly: `-psecret`. */
const FLAG_NAME = /^--[a-z]{1,20}(?:[.-][a-z]{1,20}){0,6}$/;
/** The mark of a comment or a list item, or a wildcard. */
const MARK = /^[#*-]$/;
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)$/;

/** The syntax between the words of commands, URLs and configuration files. */
const SEPARATORS = /[\s,;:="'()[\]{}<>/]+/;
const PLACEHOLDERS = /\((?:withheld|secret|credentials|hidden)\)/g;

export function wordsOf(text: string): readonly string[] {
  return text.replaceAll(PLACEHOLDERS, " ").split(SEPARATORS).filter(Boolean);
}

function countDigits(text: string): number {
  return text.replaceAll(/\D/g, "").length;
}

function isHarmlessWord(word: string): boolean {
  if (word.length > 150) return false;
  if (SETTING_WORDS.has(word.toLowerCase())) return true;
  if ([VERSION, FLAG_NAME, MARK].some((shape) => shape.test(word))) return true;
  return countDigits(word) <= DIGITS_MAX && (QUANTITY.test(word) || DURATION.test(word));
}

/** Adjacent words are judged together too, so that a card's number does not pass in groups of four. */
function isHarmlessRun(words: readonly string[]): boolean {
  return (
    words.every(isHarmlessWord) && (words.length === 1 || countDigits(words.join()) <= DIGITS_MAX)
  );
}

/** The words of a line that Git does not have and that are not harmless. */
function findUnknownWords(line: string, isInGit: (word: string) => boolean): readonly string[] {
  if (TIME.test(line)) return [];
  const runs: string[][] = [[]];
  for (const word of wordsOf(line)) {
    if (isInGit(word)) runs.push([]);
    else runs.at(-1)?.push(word);
  }
  return runs.flatMap((run) => (isHarmlessRun(run) ? [] : run));
}

/**
 * Replaces each line with an unknown word by `WITHHELD`. Adjacent ones become one, so that their number is not shown.
 * @param onWithheld Gets each such line, and its unknown words.
 */
export function withholdLines(
  text: string,
  isInGit: (word: string) => boolean,
  onWithheld: (line: string, words: readonly string[]) => void,
): string {
  const shown: string[] = [];
  for (const line of text.split("\n")) {
    const words = findUnknownWords(line, isInGit);
    if (words.length === 0) shown.push(line);
    else {
      onWithheld(line.trim(), words);
      if (shown.at(-1) !== WITHHELD) shown.push(WITHHELD);
    }
  }
  return shown.join("\n");
}

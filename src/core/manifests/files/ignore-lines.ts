import { GLOB_LENGTH_MAX } from "../../model/base/glob.ts";
import type { Problem } from "../../model/base/problem.ts";

export function isRuleTooLong(line: string): boolean {
  return line.length > GLOB_LENGTH_MAX && !line.startsWith("#") && line.trim() !== "";
}

/**
 * Reports each rule that is too long. The matchers skip such rules, so files meant to be ignored
 * would otherwise be applied.
 */
export function findLongRules(file: string, text: string): readonly Problem[] {
  return text.split(/\r?\n/).flatMap((line, index) => {
    if (!isRuleTooLong(line)) return [];
    const expected = `one rule on each line, of at most ${GLOB_LENGTH_MAX} characters`;
    return { where: `${file}:${index + 1}`, what: "the ignore rule is too long", expected };
  });
}

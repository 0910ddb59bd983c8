import { maskCredentials } from "../model/base/masking.ts";
import { escapeInvisibleCharacters, truncate } from "../model/base/text.ts";

/**
 * Limits on the number and length of detail lines. Together they stay below the 4,000 characters at
 * which Slack splits a message and breaks its code block.
 */
const DETAILS_MAX = 10;
const DETAIL_LENGTH_MAX = 300;

/**
 * Masks, escapes and truncates the first lines, and counts the rest.
 * @param mask Hides the stack's secret values.
 */
export function limitDetails(
  details: readonly string[],
  mask = (text: string): string => text,
): readonly string[] {
  const lines = details.slice(0, DETAILS_MAX).map((each) => limitLine(mask(each)));
  const omitted = details.length - lines.length;
  return omitted === 0 ? lines : [...lines, `and ${omitted} more`];
}

export function limitLine(text: string): string {
  return truncate(escapeInvisibleCharacters(maskCredentials(text)), DETAIL_LENGTH_MAX);
}

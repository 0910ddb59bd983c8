import { countText } from "../../model/base/text.ts";

/** Renders one stack's section in about `lengthMax` characters. */
type Section = (lengthMax: number) => string;

/** No section is cut to less than this length. */
const SECTION_LENGTH_MIN = 2_000;
/** The characters reserved for a section's wrapper, or for the closing notice. */
const MARGIN = 400;

/**
 * Joins the sections of several stacks. Short sections are kept in full, and long ones share the
 * remaining space. A section that still does not fit is left out.
 */
export function joinSections(sections: readonly Section[], lengthMax: number): string {
  const availableLength = lengthMax - MARGIN;
  const wholeTexts = sections.map((render) => render(availableLength - MARGIN));
  const sectionLengthMax = Math.max(
    SECTION_LENGTH_MIN,
    findSectionLengthMax(wholeTexts, availableLength),
  );
  const texts: string[] = [];
  let length = 0;
  for (const [index, render] of sections.entries()) {
    const whole = wholeTexts[index] ?? "";
    const text = whole.length < sectionLengthMax ? whole : render(sectionLengthMax - MARGIN);
    if (length + text.length > availableLength) continue;
    texts.push(text);
    length += text.length + 1;
  }
  const omittedCount = sections.length - texts.length;
  const notice = `**The details of ${countText(omittedCount, "stack")} do not fit here.** Run \`lockstep plan --ref <branch>\` for them.\n`;
  return [...texts, ...(omittedCount === 0 ? [] : [notice])].join("\n");
}

/** The greatest length to which all texts can be cut, so that they fit together. */
function findSectionLengthMax(texts: readonly string[], availableLength: number): number {
  const lengths = texts.map(({ length }) => length + 1).toSorted((a, b) => a - b);
  let remaining = availableLength;
  for (const [index, length] of lengths.entries()) {
    const sectionLengthMax = remaining / (lengths.length - index);
    if (length > sectionLengthMax) return sectionLengthMax;
    remaining -= length;
  }
  return availableLength;
}

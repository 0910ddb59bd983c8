import type { PromotionStatus } from "../../core/report/documents/status-document.ts";

const STACK = /\b(?:the check \S+ of )?stack ([a-z\d-]+)/g;

/**
 * Removes the stacks that a visitor may not see from the texts of a promotion. They may name stacks of
 * other clusters, so every name counts that is not known to be visible.
 */
export function concealPromotion<
  Promotion extends Pick<PromotionStatus, "interruption" | "reason">,
>(promotion: Promotion, isVisible: (stack: string) => boolean): Promotion {
  const { interruption, reason } = promotion;
  const isInHidden = [...(interruption ?? "").matchAll(STACK)].some(
    ([, name = ""]) => !isVisible(name),
  );
  return {
    ...promotion,
    ...(isInHidden && { interruption: "another stack was disturbed" }),
    ...(reason !== undefined && { reason: concealReason(reason, isVisible) }),
  };
}

export function concealReason(reason: string, isVisible: (stack: string) => boolean): string {
  // A report's branch ends with the name of a stack.
  const text = reason.replaceAll(/ on lockstep\/\S+/g, "");
  const hidden = [...text.matchAll(STACK)].find(([, name = ""]) => !isVisible(name));
  if (hidden === undefined) return text;
  // All that follows the name is about that stack.
  const lead = text.slice(0, hidden.index);
  const isSubject = /(?:^|[,:;] |because )$/.test(lead);
  return `${lead}another stack${isSubject ? " holds it" : ""}`;
}

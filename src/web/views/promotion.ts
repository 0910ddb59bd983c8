import { shortCommit } from "../../core/model/base/text.ts";
import { timeText } from "../../core/model/base/time.ts";
import { explainPromotion } from "../../core/report/messages/promotion.ts";
import type { PromotionStatus } from "../../core/state/status/status-document.ts";
import { timeLeft } from "../html/elements.ts";
import { type ElementContent, joinWith } from "../html/node.ts";
import { commitLink, linkUrl } from "./forge-links.ts";

/** A promotion in a sentence, with links to its commit and pull request, and the time left. */
export function describePromotion(promotion: PromotionStatus): ElementContent {
  const { commit, dueAt, url } = promotion;
  const predicate = explainPromotion(promotion).slice(shortCommit(commit).length);
  return [commitLink(commit), withTimeLeft(predicate, { dueAt, url })];
}

/** A sentence about a promotion, with a countdown in place of its due time, and a link to its pull request. */
export function withTimeLeft(
  sentence: string,
  { dueAt, url }: Readonly<Record<"dueAt" | "url", string | undefined>>,
): ElementContent {
  return dueAt === undefined
    ? linkUrl(sentence, url)
    : joinWith(timeLeft(dueAt), sentence.split(`at ${timeText(dueAt)}`));
}

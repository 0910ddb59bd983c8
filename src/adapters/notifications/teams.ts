import { truncate } from "../../core/model/base/text.ts";
import type { ChatMessage } from "./chat-message.ts";

/**
 * Teams refuses a message of about 28 KB, and a workflow fails only after it has accepted the
 * request. The margin is for what the workflow adds.
 *
 * @see https://learn.microsoft.com/connectors/teams/
 */
const BYTES_MAX = 20_000;
const TEXT_LENGTH_MAX = 1_000;

/**
 * The body for the webhook of a Teams workflow: one Adaptive Card, in the version that Flux's
 * notification-controller sends. Lines are left out from the end until it fits.
 *
 * @see https://learn.microsoft.com/microsoftteams/platform/webhooks-and-connectors/how-to/connectors-using
 */
export function teamsBody(message: ChatMessage, shownCount = message.lines.length): string {
  const { title, lines, next, links } = message;
  const omittedCount = lines.length - shownCount;
  const details = [...lines.slice(0, shownCount), ...(omittedCount > 0 ? ["…"] : [])];
  const content = {
    type: "AdaptiveCard",
    version: "1.4",
    msteams: { width: "Full" },
    body: [
      paragraph(title, { weight: "Bolder", size: "Medium" }),
      ...details.map((line) => paragraph(line, { fontType: "Monospace", size: "Small" })),
      ...(next === undefined ? [] : [paragraph(next, {})]),
    ],
    actions: links.map(({ label, url }) => ({ type: "Action.OpenUrl", title: label, url })),
  };
  const attachment = { contentType: "application/vnd.microsoft.card.adaptive", content };
  const body = JSON.stringify({ type: "message", attachments: [attachment] });
  const fits = Buffer.byteLength(body) <= BYTES_MAX;
  return fits || shownCount === 0 ? body : teamsBody(message, shownCount - 1);
}

/**
 * Unlike a `TextBlock`, a `TextRun` reads no Markdown. A space between two braces keeps a card's
 * functions, such as `{{DATE(…)}}`, from being evaluated.
 *
 * @see https://learn.microsoft.com/adaptive-cards/authoring-cards/text-features
 */
function paragraph(text: string, style: Readonly<Record<string, string>>): object {
  const plain = truncate(text, TEXT_LENGTH_MAX).replaceAll(/\{\{(?=DATE|TIME)/g, "{ {");
  return { type: "RichTextBlock", inlines: [{ type: "TextRun", text: plain, ...style }] };
}

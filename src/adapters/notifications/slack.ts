import type { ChatMessage } from "./chat-message.ts";

/**
 * The body of a Slack message. The details go into a code block, with their backticks replaced, so
 * that they cannot end the block and add mentions or markup.
 *
 * @see https://api.slack.com/reference/surfaces/formatting#escaping
 */
export function slackBody({ title, lines, next, links }: ChatMessage): string {
  const block = ["```", ...lines.map((line) => line.replaceAll("`", "'")), "```"];
  const escaped = [title, ...(lines.length === 0 ? [] : block), ...(next ? [next] : [])]
    .join("\n")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;");
  const text = [escaped, ...links.map(({ label, url }) => `${label}: <${url}>`)].join("\n");
  return JSON.stringify({ text, parse: "none", unfurl_links: false, unfurl_media: false });
}

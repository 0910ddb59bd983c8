import { createHmac } from "node:crypto";
import type { Notification } from "../../core/documents/notification.ts";

/** The body of a generic webhook. Retries repeat it exactly, so a receiver can drop duplicates by `id`. */
export interface Delivery extends Notification {
  readonly id: string;
  /** RFC 3339. */
  readonly time: string;
  readonly cluster: string;
}

/**
 * The details stand in a code block that they cannot close, so they mention nobody and carry no markup.
 * @see https://api.slack.com/reference/surfaces/formatting#escaping
 */
export function slackBody({ cluster, stack, summary, details }: Delivery): string {
  const block = ["```", ...details.map((line) => line.replaceAll("`", "'")), "```"];
  const text = [`${stack} on ${cluster}: ${summary}`, ...(details.length === 0 ? [] : block)]
    .join("\n")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;");
  return JSON.stringify({ text, parse: "none", unfurl_links: false, unfurl_media: false });
}

export function signatureHeader(body: string, secret: string): Record<string, string> {
  const digest = createHmac("sha256", secret).update(body).digest("hex");
  return { "x-lockstep-signature-256": `sha256=${digest}` };
}

import type { Notification, ReceiverConfig } from "../../core/report/documents/notification.ts";
import { type ChatMessage, chatMessageOf } from "./chat-message.ts";
import { slackBody } from "./slack.ts";
import { teamsBody } from "./teams.ts";

/** The body of a generic webhook. Retries repeat it exactly, so a receiver can drop duplicates by `id`. */
export interface Delivery extends Notification {
  readonly id: string;
  readonly cluster: string;
}

interface Format {
  readonly bodyOf: (delivery: Delivery) => string;
  readonly isSigned: boolean;
}

/** What each type of receiver is sent. */
export const FORMATS: Readonly<Record<ReceiverConfig["type"], Format>> = {
  slack: chat(slackBody),
  teams: chat(teamsBody),
  webhook: { bodyOf: (delivery) => JSON.stringify(delivery), isSigned: true },
};

function chat(render: (message: ChatMessage) => string): Format {
  return {
    bodyOf: (delivery) => render(chatMessageOf(delivery, delivery.cluster)),
    isSigned: false,
  };
}

import type { Change } from "../report/documents/notification.ts";
import {
  approveCommand,
  explainApproval,
  explainWindow,
  findOpenApproval,
} from "../report/messages/incidents.ts";
import { nameChange } from "../state/status/named-commit.ts";
import type { StackStatus } from "../state/status/status-document.ts";

/** A wait is reported again when the `value` of its `key` changes. */
interface Wait {
  readonly key: "held" | "approval";
  readonly value: string;
  readonly change: Change;
}

/** What waits for a deployment window or an approval. */
export function listWaits(status: StackStatus): readonly Wait[] {
  return [...findWindowWait(status), ...findApprovalWait(status)];
}

function findWindowWait(status: StackStatus): readonly Wait[] {
  const { tip, window } = status;
  if (window === undefined) return [];
  const summary = explainWindow(window, status);
  const held: Change = { event: "held", commit: tip, summary, details: [] };
  const change: Change = window.inheritedFrom === undefined ? held : { ...held, inherited: true };
  // The summary is stored, so a new wording would announce every held change again.
  return [{ key: "held", value: summary, change }];
}

function findApprovalWait(status: StackStatus): readonly Wait[] {
  const { approval } = status;
  if (approval === undefined) return [];
  const change: Change = {
    event: "held",
    summary: `commit ${nameChange(status)} ${explainApproval(approval)}`,
    details: [],
    approval: approval.stack,
    ...(findOpenApproval(status) && { next: approveCommand(status) }),
  };
  return [{ key: "approval", value: approval.content, change }];
}

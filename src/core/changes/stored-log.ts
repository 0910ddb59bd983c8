import { changeOf } from "../state/status/named-commit.ts";
import type { RolloutRecord } from "../state/status/rollout-record.ts";
import type { StackChange } from "../state/status/stack-change.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import { type ChangeLog, type LoggedChange, parseChangeLog, UNRECORDED_ID } from "./log.ts";

/**
 * The log in a stack's state. Where that has none, its rollouts and its status give a rough one, which knows
 * only the objects whose version changed.
 */
export function readChangeLog(
  text: string | undefined,
  records: readonly RolloutRecord[],
  status: StackStatus | undefined,
): ChangeLog | undefined {
  const stored = parseChangeLog(text);
  if (stored !== undefined) return stored;
  const releases = records.filter((it) => it.trigger !== "rollback" && !it.childrenOnly);
  const changes = releases.map(fromRollout);
  const { change, lastChange, revision, rollback } = status ?? {};
  const through = (rollback ? undefined : revision) || releases[0]?.commit;
  if (through === undefined) return undefined;
  const named = rollback ? undefined : change;
  if (changes.length === 0 || (named && changes.every((each) => each.commit !== named.commit))) {
    const cause = toCause(named ?? { commit: through, subject: "", author: "" });
    changes.unshift({ ...cause, content: UNRECORDED_ID, arrival: through, seenAt: "" });
  }
  const arrived = lastChange && { arrival: lastChange.commit, seenAt: lastChange.seenAt ?? "" };
  return {
    through,
    valid: { commit: through, inputs: releases[0]?.inputs },
    changes: changes.map((each, index) => (index === 0 ? { ...each, ...arrived } : each)),
  };
}

function fromRollout(record: RolloutRecord): LoggedChange {
  const { commit, content = UNRECORDED_ID, start, trigger, versions } = record;
  const objects = versions.map(({ after, before, id }) => ({
    id,
    ...(before !== null && { before }),
    ...(after !== null && { after }),
    pods: true as const,
    version: { before, after },
  }));
  return {
    ...toCause(changeOf(record)),
    ...(trigger === "inputs" && { isInput: true }),
    ...(objects.length > 0 && { objects }),
    content,
    arrival: commit,
    seenAt: start,
  };
}

function toCause({ after, author, commit, earlier, subject }: StackChange) {
  return { commit, subject, author, ...(earlier && { others: earlier }), ...(after && { after }) };
}

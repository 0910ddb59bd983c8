import { BLAMED_MAX } from "../state/status/rollout-record.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import { withoutReady } from "../state/status/status-predicates.ts";
import { listSuspects } from "./authors.ts";
import type { History } from "./status-fields.ts";

/** Names the commits behind a stack's stalls and failed checks. It need not wait for the rollout to fail. */
export function withSuspects(previous: StackStatus, history: History): StackStatus {
  const { suspects: _, ...status } = previous;
  const stalled = withoutReady(status.objects).filter(({ phase }) => phase === "Stalled");
  const ids = [...stalled, ...(status.faults ?? [])].map(({ id }) => id);
  const suspects = listSuspects([...new Set(ids)].slice(0, BLAMED_MAX), history);
  return suspects.length === 0 ? status : { ...status, suspects: suspects.slice(0, BLAMED_MAX) };
}

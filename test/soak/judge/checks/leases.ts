import type { ReplicaProcess } from "../../recording.ts";
import type { Span, Write } from "../evidence/audit.ts";
import { type Change, exists } from "../evidence/cluster.ts";
import { type Evidence, stackOfState } from "../evidence/evidence.ts";
import { faultsOf, nameOfProcess } from "../evidence/journal.ts";
import { type Verdict, violationBy } from "../verdict.ts";

/** A leader stops writing 8 seconds after its last renewal, and its requests have 5 more to arrive. */
const RENEWAL_VALID_MS = 8_000 + 5_000;

/**
 * A request that was already sent when its replica was paused may still arrive, up to this long
 * after the replica resumes. That includes setting up a connection on a busy machine.
 */
const FROZEN_REQUEST_MS = 2_000;

/** Objects that all stacks share, so that a replica may write them without holding a Lease. */
const SHARED_KEY = /^(leases\/|namespaces\/|secrets\/lockstep-digest-keys$)/;

/**
 * Checks that a replica sends a write for a stack only while it holds the stack's Lease. Rejected
 * writes are checked too.
 */
export function checkLeases(evidence: Evidence): Verdict {
  const { cluster, journal } = evidence;
  const { agentNamespace } = journal.run;
  const writes = cluster.agentWrites.filter(
    ({ namespace, key }) => namespace !== agentNamespace || !SHARED_KEY.test(key),
  );
  const violations = writes.flatMap((write) => {
    const { agent, startMs } = write;
    if (agent === undefined) return [];
    const pause = faultsOf(journal, agent, ["pause"]).find(
      (each) => each.startMs <= startMs && startMs <= each.endMs + FROZEN_REQUEST_MS,
    );
    const times = [startMs, ...(pause === undefined ? [] : [pause.startMs])];
    const leases = leasesOf(evidence, write);
    const isLeader = leases.some((lease) =>
      times.some((atMs) => mayHold(evidence, agent, lease, { startMs: atMs, endMs: atMs })),
    );
    const message = `${write.verb} without holding ${leases.join(" or ") || "a Lease"}`;
    return isLeader ? [] : [violationBy(write, message)];
  });
  const leaseHolderPairs = cluster.agentWrites.flatMap(({ key, object }) =>
    object?.spec?.holderIdentity ? [[key, object.spec.holderIdentity] as const] : [],
  );
  // Each holder of a Lease after its first one is a change of leader.
  const successorCount =
    new Set(leaseHolderPairs.map(String)).size - new Map(leaseHolderPairs).size;
  return {
    rule: "only the holder of the Lease writes",
    cases: { writes: writes.length, "changes of leader": successorCount },
    violations,
  };
}

/** Whether the process may have held the Lease during the span. */
function mayHold(
  { cluster, journal }: Evidence,
  agent: ReplicaProcess,
  lease: string,
  span: Span,
): boolean {
  return cluster
    .changesDuring(journal.run.agentNamespace, `leases/${lease}`, span)
    .some(
      (change) =>
        isHeldBy(change, agent) && span.startMs <= change.write.startMs + RENEWAL_VALID_MS,
    );
}

/** A replica writes only its own identity into a Lease, so the author of the write is the holder. */
export function isHeldBy({ write, state }: Change, agent: ReplicaProcess): boolean {
  return (
    write.agent !== undefined &&
    nameOfProcess(write.agent) === nameOfProcess(agent) &&
    exists(state) &&
    Boolean(state.spec?.holderIdentity)
  );
}

/**
 * The Leases that allow this write. A renamed child takes over the objects of its old name, so the
 * Lease for any of its names counts.
 */
function leasesOf({ journal: { run }, repository }: Evidence, write: Write): readonly string[] {
  const stack = stackOfState(write, run);
  if (stack === run.parent) return [`lockstep-${stack}`];
  const namespace = stack === undefined ? write.namespace : repository.namespaceByStack.get(stack);
  const leases = [...repository.namespaceByStack]
    .filter(([, each]) => each === namespace)
    .map(([name]) => `lockstep.children.${run.parent}.${groupOf(name)}`);
  return [...new Set(leases)];
}

/**
 * Which of the parent's two Leases for children covers this stack. This is a copy of the agent's
 * hash, which cannot change because replicas of different releases must agree on it.
 */
function groupOf(stack: string): number {
  return Buffer.from(stack).reduce((sum, byte) => (sum * 257 + byte) % 65_521, 0) % 2;
}

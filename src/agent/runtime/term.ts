import { ClusterError } from "../../core/model/base/errors.ts";
import type { ClusterPort, WriteGuard } from "../../ports/cluster-port.ts";

/**
 * A period in which this process holds its stacks' Leases without interruption. A stack is opened for one
 * term, and is closed when the term ends. A stack that is opened without a term can only read.
 */
export interface Term {
  /** Whether a write may be sent now. It may not while a renewal is overdue, or after the end. */
  readonly isValid: boolean;
  /** Whether a Lease was lost or released, so that another process may lead. */
  readonly hasEnded: boolean;
  /** Waits for an overdue renewal. @throws {ClusterError} if that has failed, or the term has ended. */
  confirm(): Promise<void>;
}

export const NO_LEASE = "this process does not hold the stack's Lease";

const NO_TERM = {};
const fencedPorts = new WeakMap<ClusterPort, WeakMap<object, ClusterPort>>();

/**
 * A port that sends a write only while the term is valid, even if it was queued before. The stacks of a term
 * get the same port, because they share reads by it.
 */
export function fenceCluster(cluster: ClusterPort, term: Term | undefined): ClusterPort {
  const byTerm = fencedPorts.get(cluster) ?? new WeakMap<object, ClusterPort>();
  const fenced = byTerm.get(term ?? NO_TERM) ?? openFence(cluster, term);
  fencedPorts.set(cluster, byTerm.set(term ?? NO_TERM, fenced));
  return fenced;
}

function openFence(cluster: ClusterPort, term: Term | undefined): ClusterPort {
  function guard<Request extends WriteGuard>(request: Request): Request {
    if (term?.isValid !== true) throw new ClusterError("no-lease", NO_LEASE);
    return { ...request, mayWrite: () => term.isValid && request.mayWrite?.() !== false };
  }
  return {
    apply: async (request) => cluster.apply(request.isDryRun ? request : guard(request)),
    create: async (request) => cluster.create(guard(request)),
    patchMetadata: async (request) => cluster.patchMetadata(guard(request)),
    delete: async (request) => cluster.delete(guard(request)),
    recordEvent: async (event) => cluster.recordEvent(guard(event)),
    dryRunCreate: async (request) => cluster.dryRunCreate(request),
    findKind: async (kind) => cluster.findKind(kind),
    findKindsOf: async (...search) => cluster.findKindsOf(...search),
    readCapabilities: async (isFresh) => cluster.readCapabilities(isFresh),
    read: async (ref) => cluster.read(ref),
    readMany: async (...reads) => cluster.readMany(...reads),
    list: async (selection) => cluster.list(selection),
    watch: (...subscription) => cluster.watch(...subscription),
    requestCounts: () => cluster.requestCounts(),
    close: async () => cluster.close(),
    ...(cluster.isAllowed && { isAllowed: cluster.isAllowed.bind(cluster) }),
    ...(cluster.readLog && { readLog: cluster.readLog.bind(cluster) }),
  };
}

import { isDeepStrictEqual } from "node:util";
import type { ClaimSample } from "../../recording.ts";
import type { Span } from "../evidence/audit.ts";
import { type Evidence, stackOfState } from "../evidence/evidence.ts";
import { faultsOf, timeBefore } from "../evidence/journal.ts";
import type { Content } from "../evidence/render.ts";
import type { Commit } from "../evidence/repository.ts";
import type { Verdict, Violation } from "../verdict.ts";
import { type Difference, findDifference, type Scope } from "./differences.ts";

/**
 * How long a replica may be unaware of a change in the cluster. Its cache counts as synced for 10
 * seconds after losing its watch, and a busy machine may need 5 more seconds for a pass. Time
 * during which the replica is paused does not count.
 */
const CLUSTER_LAG_MS = 10_000 + 5_000;

/**
 * How long after a scheduled fetch a replica may be unaware of a push. It covers fetching and
 * rendering the parent on a busy machine. Time during which the replica is paused, Git is down or
 * the disk is full does not count.
 */
const FETCH_LAG_MS = 15_000;

const NO_CONTENT: Content = new Map();

/** A replica's statement that a stack is in sync at a revision. */
interface Claim {
  readonly stack: string;
  readonly revision: string;
  /** The span in which the cluster must have matched the revision at some time. */
  readonly span: Span;
  /** The commits that the replica may believe to be the tip. */
  readonly tips: readonly Commit[];
}

/**
 * Checks that a stack matches Git at the stated revision whenever the status page or a state
 * ConfigMap says that it is in sync. All objects must be as declared and rolled out, hooks must
 * have completed, no old pod or orphan may be left, and no later commit may have changed the stack.
 * If the parent is in sync, all this must hold for every child.
 */
export async function checkClaims(
  evidence: Evidence,
  samples: AsyncIterable<ClaimSample> | Iterable<ClaimSample>,
): Promise<Verdict> {
  const judge = new ClaimJudge(evidence);
  let [shownCount, storedCount] = [0, 0];
  for await (const sample of samples) shownCount += judge.add(sample, "shown");
  for (const write of evidence.cluster.agentWrites) {
    const { agent, startMs, endMs } = write;
    const [stack, revision] = [
      stackOfState(write, evidence.journal.run),
      write.object?.data?.["inSyncAt"],
    ];
    if (agent === undefined || stack === undefined || revision === undefined) continue;
    // A write that changes another key of the ConfigMap repeats the stored status, so it is not a
    // new claim.
    if (evidence.cluster.objectBefore(write)?.data?.["inSyncAt"] === revision) continue;
    storedCount += judge.add({ ...agent, startMs, endMs, inSync: { [stack]: revision } }, "stored");
  }
  return {
    rule: 'no false "in sync"',
    cases: { "claims on the status page": shownCount, "claims in state ConfigMaps": storedCount },
    violations: [...judge.violations.values()],
  };
}

class ClaimJudge {
  /** A false claim is reported once, however often it is repeated. */
  readonly violations = new Map<string, Violation>();
  readonly #evidence: Evidence;
  /**
   * For each scope, the content that the cluster last matched, and when. This cache answers most
   * claims without a comparison.
   */
  readonly #matches = new Map<string, { readonly content: Content; readonly atMs: number }>();

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
  }

  /** @returns the number of claims in the sample. */
  add(sample: ClaimSample, shownOrStored: string): number {
    const { journal, repository } = this.#evidence;
    const { replica, life, startMs, endMs } = sample;
    const pauses = faultsOf(journal, sample, ["pause"]);
    const span = { startMs: timeBefore(startMs, CLUSTER_LAG_MS, pauses), endMs };
    const outages = faultsOf(journal, sample, ["pause", "git-outage", "full-disk"]);
    const fetchedMs = timeBefore(startMs, journal.run.fetchIntervalMs + FETCH_LAG_MS, outages);
    const oldestTip = repository.commits.findLast(({ pushEndMs }) => pushEndMs <= fetchedMs);
    const tips = repository.commits
      .slice(oldestTip?.index)
      .filter((each) => each.pushStartMs <= endMs);
    const claims = Object.entries(sample.inSync);
    for (const [stack, revision] of claims) {
      const difference = this.#findContradiction({ stack, revision, span, tips });
      const id = `${replica} ${life} ${shownOrStored} ${stack} ${revision}`;
      if (difference === undefined || this.violations.has(id)) continue;
      const message = `${difference.message}, but ${stack} is ${shownOrStored} as in sync at ${revision.slice(0, 7)}`;
      this.violations.set(id, { ...difference, atMs: endMs, agent: { replica, life }, message });
    }
    return claims.length;
  }

  #findContradiction(claim: Claim): Difference | undefined {
    const { journal, repository } = this.#evidence;
    const { stack, revision, span, tips } = claim;
    function gitDifference(message: string): Difference {
      return { object: stack, auditId: undefined, message };
    }
    const commit = repository.commitById.get(revision);
    if (commit === undefined) return gitDifference("has no such commit");
    if (stack === journal.run.parent) {
      if (!commit.isValid) return gitDifference("is invalid");
      if (!tips.includes(commit)) return gitDifference("has a newer commit");
      return [...new Set(repository.namespaceByStack.values())]
        .map((namespace) => this.#compare({ namespace }, commit, span))
        .find((each) => each !== undefined);
    }
    const namespace = repository.namespaceByStack.get(stack) ?? "";
    const content = commit.children.get(namespace);
    if (content === undefined) return gitDifference("is not declared");
    const isCurrent = tips.some(({ children, isValid }) =>
      children.has(namespace) ? isDeepStrictEqual(children.get(namespace), content) : !isValid,
    );
    return isCurrent
      ? this.#compare({ namespace, stack }, commit, span)
      : gitDifference("has a newer commit");
  }

  #compare(scope: Scope, commit: Commit, span: Span): Difference | undefined {
    const { cluster } = this.#evidence;
    const { namespace } = scope;
    const content = commit.children.get(namespace);
    if (content === "invalid") {
      return { object: namespace, auditId: undefined, message: "is invalid" };
    }
    if (content === undefined) return findDifference(cluster, scope, NO_CONTENT, span);
    const key = JSON.stringify(scope);
    const match = this.#matches.get(key);
    const matchedAtMs = match?.content === content ? match.atMs : Number.NaN;
    if (span.startMs <= matchedAtMs && matchedAtMs <= span.endMs) return undefined;
    const spanEnd = { startMs: span.endMs, endMs: span.endMs };
    if (findDifference(cluster, scope, content, spanEnd) !== undefined) {
      return findDifference(cluster, scope, content, span);
    }
    this.#matches.set(key, { content, atMs: span.endMs });
    return undefined;
  }
}

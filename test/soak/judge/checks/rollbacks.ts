import { isDeepStrictEqual } from "node:util";
import type { RollbackEntry } from "../../recording.ts";
import type { Span, Write } from "../evidence/audit.ts";
import type { Evidence } from "../evidence/evidence.ts";
import {
  isHook,
  isNewer,
  type KubeObject,
  REVISION_ANNOTATION,
  versionOf,
} from "../evidence/objects.ts";
import type { Content } from "../evidence/render.ts";
import { type Verdict, type Violation, violationBy } from "../verdict.ts";
import { findDifference } from "./differences.ts";

/** It lasts from its cause until the push of the next commit that changes the child. */
interface Rollback extends RollbackEntry, Span {
  /** What the child must run by the end. */
  readonly content: Content;
}

/** A write of the agent that changes a Deployment's version. */
interface VersionChange {
  readonly write: Write;
  readonly before: KubeObject;
  readonly after: KubeObject;
}

/**
 * Checks that a child goes back to the commit before its release after a request or a late crash, and stays there
 * until Git changes it. Nothing else may go back to an earlier commit. No fault excuses either. The other checks
 * hold during a rollback as at any time, so it must keep the order, run no hook and not count as in sync.
 */
export function checkRollbacks(evidence: Evidence): Verdict {
  const { cluster, journal, repository } = evidence;
  const rollbacks = journal.rollbacks.map((each) => readRollback(evidence, each));
  const changes = cluster.agentWrites.flatMap((write): VersionChange[] => {
    const [before, after] = [cluster.objectBefore(write), write.object];
    if (before === undefined || after?.kind !== "Deployment") return [];
    return versionOf(before) === versionOf(after) ? [] : [{ write, before, after }];
  });
  function indexOf({ metadata }: KubeObject): number {
    const commit = metadata.annotations?.[REVISION_ANNOTATION] ?? "";
    return repository.commitById.get(commit)?.index ?? Number.NaN;
  }
  function checkChange({ write, before, after }: VersionChange): readonly Violation[] {
    const causes = rollbacks.filter(
      ({ namespace, startMs }) => namespace === write.namespace && startMs <= write.endMs,
    );
    if (causes.some(({ endMs }) => write.endMs < endMs)) {
      const message = `raised to ${versionOf(after)} during a rollback`;
      return isNewer(after, before) ? [violationBy(write, message)] : [];
    }
    if (!(indexOf(after) < indexOf(before))) return [];
    return [violationBy(write, `went back to ${versionOf(after)} without a cause`)];
  }
  function checkEnd({ namespace, content, cause, endMs }: Rollback): readonly Violation[] {
    const difference = findDifference(cluster, { namespace }, content, { startMs: endMs, endMs });
    if (difference === undefined) return [];
    const message = `${difference.message} at the end of a rollback (${cause})`;
    return [{ ...difference, message, atMs: endMs, agent: undefined }];
  }
  const requestCount = rollbacks.filter(({ cause }) => cause === "request").length;
  return {
    rule: "every rollback that is due, and no other",
    cases: {
      "version changes": changes.length,
      ...(journal.run.hasRollbacks === true && {
        requests: requestCount,
        "late crashes": rollbacks.length - requestCount,
      }),
    },
    violations: [...changes.flatMap(checkChange), ...rollbacks.flatMap(checkEnd)],
  };
}

function readRollback({ journal, repository }: Evidence, entry: RollbackEntry): Rollback {
  const { commits, commitById } = repository;
  const index = commitById.get(entry.release)?.index ?? 0;
  const [good, bad] = [index - 1, index].map((at) => commits[at]?.children.get(entry.namespace));
  if (typeof good !== "object" || typeof bad !== "object") {
    throw new Error(`The commit ${entry.release} is no release of ${entry.namespace}.`);
  }
  const fix = commits
    .slice(index)
    .find(({ children }) => !isDeepStrictEqual(children.get(entry.namespace), bad));
  // A rollback runs no hook, so those of the release remain the last that ran.
  const content = new Map([...good, ...[...bad].filter(([, object]) => isHook(object))]);
  return { ...entry, content, startMs: entry.atMs, endMs: fix?.pushStartMs ?? journal.endMs };
}

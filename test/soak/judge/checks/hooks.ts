import { isDeepStrictEqual } from "node:util";
import type { Write } from "../evidence/audit.ts";
import { type Change, exists } from "../evidence/cluster.ts";
import type { Evidence } from "../evidence/evidence.ts";
import { hasCondition, isHook, REVISION_ANNOTATION } from "../evidence/objects.ts";
import type { Commit, Repository } from "../evidence/repository.ts";
import { type Verdict, violationBy } from "../verdict.ts";

/** One Job of a hook. */
interface Run {
  /** The first write that shows it. */
  readonly write: Write;
  readonly revision: string;
  readonly isComplete: boolean;
}

/**
 * A hook runs again only after a commit that changes a main object or the hook itself. Any change retries a
 * hook that has not completed. Restarts, failovers, drift and live Secrets run nothing. The manual's one
 * exception needs a user who deletes the Job or the state ConfigMap, which a run does not do.
 */
export function checkHooks({ cluster, repository }: Omit<Evidence, "journal">): Verdict {
  const hooks = cluster
    .namespaces()
    .flatMap((namespace) =>
      cluster.keys(namespace).map((key) => runsOf(cluster.changes(namespace, key))),
    );
  return {
    rule: "no hook twice",
    cases: {
      runs: hooks.flat().length,
      "later runs of a hook": hooks.flatMap((runs) => runs.slice(1)).length,
    },
    violations: hooks.flatMap((runs) =>
      runs.flatMap((run, index) => {
        const objection = findObjection(repository, run, runs[index - 1]);
        return objection === undefined ? [] : [violationBy(run.write, objection)];
      }),
    ),
  };
}

function runsOf(changes: readonly Change[]): readonly Run[] {
  const runs = new Map<string | undefined, Run>();
  for (const { state, write } of changes) {
    if (!exists(state) || !isHook(state)) continue;
    const revision = state.metadata.annotations?.[REVISION_ANNOTATION] ?? "";
    const first = runs.get(write.uid) ?? { write, revision };
    runs.set(write.uid, { ...first, isComplete: hasCondition(state, "Complete") });
  }
  return [...runs.values()];
}

function findObjection(
  { commits, commitById }: Repository,
  { write, revision }: Run,
  previous: Run | undefined,
): string | undefined {
  const commit = commitById.get(revision);
  if (commit === undefined) return `ran for "${revision}", which is not a commit of the branch`;
  const previousCommit = commitById.get(previous?.revision ?? "");
  if (previous === undefined || previousCommit === undefined) return undefined;
  function causesIn({ children }: Commit): unknown {
    const content = children.get(write.namespace);
    if (content === undefined || content === "invalid" || !previous?.isComplete) return content;
    return new Map([...content].filter(([key, object]) => key === write.key || !isHook(object)));
  }
  const hasCause = commits
    .slice(previousCommit.index + 1, commit.index + 1)
    .filter(({ isValid, children }) => isValid && children.get(write.namespace) !== "invalid")
    .some((each) => !isDeepStrictEqual(causesIn(each), causesIn(previousCommit)));
  if (hasCause) return undefined;
  const [now, then] = [commit, previousCommit].map(({ id }) => id.slice(0, 7));
  return `ran again at ${now}, although nothing has changed since its run at ${then}`;
}

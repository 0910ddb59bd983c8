import { isDeepStrictEqual } from "node:util";
import type { Write } from "../evidence/audit.ts";
import { type Change, exists } from "../evidence/cluster.ts";
import type { Evidence } from "../evidence/evidence.ts";
import { hasCondition, isHook, REVISION_ANNOTATION } from "../evidence/objects.ts";
import { type Commit, followsCommit, type Repository } from "../evidence/repository.ts";
import { type Verdict, violationBy } from "../verdict.ts";

/** One Job of a hook. */
interface Run {
  /** The first write of the Job in the audit log. */
  readonly write: Write;
  readonly revision: string;
  readonly isComplete: boolean;
}

/**
 * Checks that a hook runs again only after a commit that changes the hook itself or an object that
 * is not a hook. If the hook has not completed, any change to its stack may retry it. Restarts,
 * failovers, drift and changes to live Secrets must not run it. The manual allows a second run if a
 * user deletes the Job or the state ConfigMap, which a soak run never does.
 */
export function checkHooks({ cluster, repository }: Omit<Evidence, "journal">): Verdict {
  const runsByHook = cluster
    .namespaces()
    .flatMap((namespace) =>
      cluster.keys(namespace).map((key) => runsOf(cluster.changes(namespace, key))),
    );
  return {
    rule: "no hook twice",
    cases: {
      runs: runsByHook.flat().length,
      "later runs of a hook": runsByHook.flatMap((runs) => runs.slice(1)).length,
    },
    violations: runsByHook.flatMap((runs) =>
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

/** Why the hook should not have run, or `undefined` if the run was allowed. */
function findObjection(
  { commits, commitById }: Repository,
  { write, revision }: Run,
  previous: Run | undefined,
): string | undefined {
  const commit = commitById.get(revision);
  if (commit === undefined) return `ran for "${revision}", which is not a commit of the branch`;
  const previousCommit = commitById.get(previous?.revision ?? "");
  if (previous === undefined || previousCommit === undefined) return undefined;
  /** The objects at a commit whose change would run the hook again. */
  function triggersIn({ children }: Commit): unknown {
    const content = children.get(write.namespace);
    if (content === undefined || content === "invalid" || !previous?.isComplete) return content;
    return new Map([...content].filter(([key, object]) => key === write.key || !isHook(object)));
  }
  const isTriggered = commits
    .slice(previousCommit.index + 1, commit.index + 1)
    .filter((each) => followsCommit(each, write.namespace))
    .some((each) => !isDeepStrictEqual(triggersIn(each), triggersIn(previousCommit)));
  if (isTriggered) return undefined;
  const [shortId, previousShortId] = [commit, previousCommit].map(({ id }) => id.slice(0, 7));
  return `ran again at ${shortId}, although nothing has changed since its run at ${previousShortId}`;
}

import type { ClaimSample } from "../../recording.ts";
import type { Evidence } from "../evidence/evidence.ts";
import { nameOfProcess } from "../evidence/journal.ts";
import type { Verdict, Violation } from "../verdict.ts";
import { findDifference } from "./differences.ts";

/**
 * Checks that, when the run ends, the cluster matches the last commit and every replica has
 * reported this after the last fault and push. The manual promises no deadline, so the only limit
 * is how long the run waits before it ends.
 */
export async function checkConvergence(
  { cluster, journal, repository }: Evidence,
  samples: AsyncIterable<ClaimSample> | Iterable<ClaimSample>,
): Promise<Verdict> {
  const { endMs, faults, pushes, run, starts } = journal;
  const tip = repository.commits.at(-1);
  if (tip === undefined) throw new Error("The repository has no commit.");
  const namespaces = new Set(repository.namespaceByStack.values());
  const violations = [...namespaces].flatMap((namespace): Violation[] => {
    const content = tip.children.get(namespace) ?? new Map();
    const difference =
      content === "invalid"
        ? { object: namespace, auditId: undefined, message: "is invalid in the last commit" }
        : findDifference(cluster, { namespace }, content, { startMs: endMs, endMs });
    return difference === undefined ? [] : [{ ...difference, atMs: endMs, agent: undefined }];
  });

  const lastDisruptionEndMs = Math.max(...[...faults, ...pushes].map((each) => each.endMs));
  const lastSamples = new Map<string, ClaimSample>();
  let lastOutOfSyncMs = lastDisruptionEndMs;
  for await (const sample of samples) {
    if (sample.startMs < lastDisruptionEndMs) continue;
    lastSamples.set(nameOfProcess(sample), sample);
    if (sample.inSync[run.parent] !== tip.id) lastOutOfSyncMs = sample.endMs;
  }
  const lastProcesses = new Map(starts.map(({ replica, life }) => [replica, { replica, life }]));
  for (const agent of lastProcesses.values()) {
    const inSync = lastSamples.get(nameOfProcess(agent))?.inSync ?? {};
    const stacks = [...tip.stacks].filter((name) => inSync[name] === undefined);
    if (inSync[run.parent] !== tip.id) stacks.push(run.parent);
    const message = "is not shown as in sync";
    violations.push(
      ...stacks.map((object) => ({ atMs: endMs, object, agent, auditId: undefined, message })),
    );
  }
  const seconds = Math.ceil((lastOutOfSyncMs - lastDisruptionEndMs) / 1000);
  return {
    rule: "convergence after the last fault",
    cases: {
      stacks: tip.stacks.size,
      replicas: lastProcesses.size,
      commits: pushes.length,
      faults: faults.length,
    },
    violations,
    notes: violations.length > 0 ? [] : [`In sync ${seconds} s after the last fault or push.`],
  };
}

import { CloneCache, DISK_VARIABLE } from "../../git/clones/cache.ts";
import type { WatchMemory } from "../../git/clones/pack-writer.ts";
import { BUDGET_VARIABLE, type MemoryBudget, memoryBudgetFor } from "./memory-budget.ts";
import { readTreeBytes } from "./memory-use.ts";
import type { EnvironmentVariables } from "./program.ts";

const MIB = 2 ** 20;
/** Git cannot run again without a new download, so it makes room for renders only above this size. */
const DISPLACED_BYTES_MIN = 64 * MIB;
const ADVICE = "raise the container's memory limit";

/** The clones of this process. The git processes that index them share the memory budget of renders. */
export function openCloneCache(variables: EnvironmentVariables): CloneCache {
  return new CloneCache({
    diskMib: variables[DISK_VARIABLE],
    watchMemory: (pid, stop) => watchGit(memoryBudgetFor(variables[BUDGET_VARIABLE]), pid, stop),
  });
}

function watchGit(budget: MemoryBudget, ...[pid, stop]: Parameters<WatchMemory>): () => void {
  return budget.watch({
    hasTurn: false,
    readBytes: () => readTreeBytes(pid),
    stop(shortage) {
      if (shortage.kind === "over-budget") {
        const mib = Math.floor(shortage.bytes / MIB);
        stop(`needs more than ${mib} MiB of memory; ${ADVICE}, or ${BUDGET_VARIABLE}`, false);
      } else if (readTreeBytes(pid) > DISPLACED_BYTES_MIN) {
        stop(`needs more memory than the agent has free; ${ADVICE}`, true);
      }
    },
  });
}

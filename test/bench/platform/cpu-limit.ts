import { existsSync, mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";
const PERIOD_MICROSECONDS = 100_000;

/**
 * Runs `work` with a cgroup that limits CPU time as a pod's does. It needs root on Linux.
 * @param work Receives the file to which a process writes its id to join. That process must end before `work` does.
 */
export async function withCpuLimit<Result>(
  cores: number,
  work: (membersFile: string) => Promise<Result>,
): Promise<Result> {
  const isVersion1 = existsSync(join(ROOT, "cpu/cpu.cfs_quota_us"));
  const group = join(ROOT, isVersion1 ? "cpu" : "", `lockstep-bench-${process.pid}`);
  const quota = cores * PERIOD_MICROSECONDS;
  mkdirSync(group);
  try {
    if (isVersion1) writeFileSync(join(group, "cpu.cfs_quota_us"), String(quota));
    else writeFileSync(join(group, "cpu.max"), `${quota} ${PERIOD_MICROSECONDS}`);
    return await work(join(group, "cgroup.procs"));
  } finally {
    rmdirSync(group);
  }
}

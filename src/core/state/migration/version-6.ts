import { mapRollouts, type StateData } from "./state-data.ts";

/**
 * Lockstep 0.5.0 counts more symptoms against a rollout that has ended, and records when it changed each workload.
 * Without that time, the workload is no longer watched.
 */
export function toVersion6(data: StateData): StateData {
  return mapRollouts(data, ({ watch, ...record }) => {
    if (watch === undefined) return record;
    const workloads = watch.workloads.filter(
      ({ changedAt, endedAt, source }) => endedAt === undefined || (changedAt ?? source),
    );
    return { ...record, watch: { ...watch, workloads } };
  });
}

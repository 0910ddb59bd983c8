import { recordIn, type StateData } from "./state-data.ts";

/**
 * Lockstep 0.3.0 reads version ranges and `HEAD` as Flux and Argo CD do. A ref may therefore resolve to another
 * commit, which is no change in Git.
 */
export function toVersion4(data: StateData): StateData {
  if (!data["revision"]) return data;
  return { ...data, upgrade: JSON.stringify({ ...recordIn(data, "upgrade"), mayMove: true }) };
}

import type { OutputMask } from "../../model/masking/output-mask.ts";
import type { StoredState } from "./state-config-map.ts";

/**
 * The keys that quote live objects, users or servers. `status` and `edits` are masked before they are
 * serialized, and the other keys hold only ids, commits and digests.
 */
const QUOTING_KEYS = [
  "fights",
  "changes",
  "rollouts",
  "childRollouts",
  "observedRollouts",
  "failure",
  "hotfixes",
  "notified",
] as const;

/** The state as it is written to the ConfigMap. */
export function maskStoredState(state: StoredState, mask: OutputMask): StoredState {
  const masked = {
    ...state,
    suspension: state.suspension && mask.apply(state.suspension),
    rollback: state.rollback && mask.apply(state.rollback),
  };
  return QUOTING_KEYS.reduce<StoredState>((each, key) => {
    const text = state[key];
    return text === undefined ? each : { ...each, [key]: mask.apply(text) };
  }, masked);
}

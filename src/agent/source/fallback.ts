import { appliedSettingsKey, hasPlaceholderSettings } from "../../core/children/settings/record.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { hasFloatingVersion } from "../../core/manifests/render/published-chart.ts";
import { hasMoved } from "../../core/report/history/transitions.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";
import { locationOf } from "./revision.ts";

/**
 * Whether the recorded revision may run under the stack's present settings. An invalid commit may
 * have changed a child's mode, and must not make it apply what it only observed.
 */
export function mayRunLastGood(
  config: StackConfig,
  { revision, rollouts, target }: StoredState,
): boolean {
  const [before, now] = [target ?? "", appliedSettingsKey(config)].map((key) => key.split(" ")[1]);
  const isSameMode = before === undefined || now === undefined || before === now;
  // A renamed child has the rollouts of its former name before it records a revision.
  const hasRun = revision !== "" || parseRollouts(rollouts).length > 0;
  return hasRun && !hasPlaceholderSettings(config) && isSameMode;
}

/**
 * The inputs (settings and variables) for rendering the last applied commit, if it is not
 * stored. `undefined` if the render might differ from what was applied, or if that commit is the tip
 * and has just failed with the same inputs.
 * @throws {ClusterError}
 */
export async function findFallbackInputs(
  config: StackConfig,
  { revision, rollouts, target: appliedSettings }: StoredState,
  { inputs, tip }: { readonly inputs: StackInputs; readonly tip: string },
): Promise<InputOptions | undefined> {
  const { invalid } = config.parent ?? {};
  // The key is empty for a top-level stack or a removed child.
  const hasUsableSettings =
    appliedSettings === undefined || ["", appliedSettings].includes(appliedSettingsKey(config));
  if (
    revision === "" ||
    !hasUsableSettings ||
    hasMoved(parseRollouts(rollouts)[0], locationOf(config))
  ) {
    return undefined;
  }
  const lastGood = await inputs.readLastGood();
  if (hasFloatingVersion(lastGood.helm.chart)) return undefined;
  if (lastGood !== inputs.current) return lastGood;
  // A child with an invalid declaration may have restored its settings from its state ConfigMap.
  // After a `partial` restore, the current inputs lack the child's values and variables.
  const isUsable = invalid === undefined ? revision !== tip : invalid.restored !== "partial";
  return isUsable ? lastGood : undefined;
}

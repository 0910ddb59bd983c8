import type { StackConfig } from "../../core/config/agent-config.ts";
import { appliedSettingsKey, hasPlaceholderSettings } from "../../core/config/children/record.ts";
import { hasFloatingVersion } from "../../core/manifests/render/published-chart.ts";
import type { StoredState } from "../../core/plan/inventory/state-config-map.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";

/**
 * The inputs (settings and variables) for rendering the last applied commit while the tip cannot be
 * used. `undefined` if the render might differ from what was applied, or if that commit is the tip
 * and has just failed with the same inputs.
 * @throws {ClusterError}
 */
export async function findFallbackInputs(
  config: StackConfig,
  { revision, target: appliedSettings }: StoredState,
  { inputs, tip }: { readonly inputs: StackInputs; readonly tip: string },
): Promise<InputOptions | undefined> {
  const { invalid } = config.parent ?? {};
  // The key is empty for a top-level stack or a removed child.
  const hasUsableSettings =
    appliedSettings === undefined || ["", appliedSettings].includes(appliedSettingsKey(config));
  if (revision === "" || hasPlaceholderSettings(config) || !hasUsableSettings) return undefined;
  const lastGood = await inputs.readLastGood();
  if (hasFloatingVersion(lastGood.helm.chart)) return undefined;
  if (lastGood !== inputs.current) return lastGood;
  // A child with an invalid declaration may have restored its settings from its state ConfigMap.
  // After a `partial` restore, the current inputs lack the child's values and variables.
  const isUsable = invalid === undefined ? revision !== tip : invalid.restored !== "partial";
  return isUsable ? lastGood : undefined;
}

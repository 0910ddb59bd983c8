import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  describeAppliedSettings,
  hasPlaceholderSettings,
} from "../../core/config/children/record.ts";
import { hasVersionRange } from "../../core/manifests/render/published-chart.ts";
import type { StoredState } from "../../core/plan/inventory/state-config-map.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";

/**
 * The inputs with which a stack enforces its recorded revision while its tip cannot be used. `undefined` if
 * the render might differ from what was applied, or if the same commit and inputs have just failed as the
 * tip.
 * @throws {ClusterError}
 */
export async function findFallbackInputs(
  config: StackConfig,
  { revision, target: appliedSettings }: StoredState,
  { inputs, tip }: { readonly inputs: StackInputs; readonly tip: string },
): Promise<InputOptions | undefined> {
  const { invalid } = config.parent ?? {};
  const hasSameSettings =
    appliedSettings === undefined ||
    ["", appliedSettings].includes(describeAppliedSettings(config));
  if (revision === "" || hasPlaceholderSettings(config) || !hasSameSettings) return undefined;
  const lastGood = await inputs.readLastGood();
  if (hasVersionRange(lastGood.helm.chart)) return undefined;
  if (lastGood !== inputs.current) return lastGood;
  // After a `partial` restore of a child's settings, the current inputs lack its values and variables.
  const isUsable = invalid === undefined ? revision !== tip : invalid.restored !== "partial";
  return isUsable ? lastGood : undefined;
}

import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Variables } from "../../../core/manifests/inputs/variables/substitution.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { hasVersionRange, keptVersion } from "../../../core/manifests/render/published-chart.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { InputOptions } from "../../source/inputs.ts";
import { VariableSources } from "../../source/variable-sources.ts";

/**
 * The variables and the chart version for settings that a pull request declares.
 *
 * @param trusted The inputs of the running stack, or else of its nearest running ancestor.
 * @throws {ClusterError} @throws {SourceError}
 */
export async function readDeclaredInputs(
  setup: StackSetup,
  trusted: InputOptions,
): Promise<Pick<InputOptions, "helm" | "variables">> {
  const { config, ports } = setup;
  try {
    const variables = await new VariableSources(config, ports.cluster).read();
    return {
      helm: await pinChart(setup, trusted.helm),
      variables: markUntrustedAsSecret(variables, config, trusted),
    };
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
    return { helm: config.helm, variables: { ok: false, problems: [error.problem] } };
  }
}

async function pinChart(
  { config: { helm }, renderers }: StackSetup,
  trusted: HelmSettings,
): Promise<HelmSettings> {
  const { chart } = helm;
  if (chart === undefined || !hasVersionRange(chart)) return helm;
  const renderer = renderers.find((each) => each.resolveVersion !== undefined);
  const version = keptVersion(chart, trusted.chart) ?? (await renderer?.resolveVersion?.(chart));
  return version === undefined ? helm : { ...helm, chart: { ...chart, version } };
}

/**
 * Treats a variable from a source that only the pull request names as a secret. Its author could
 * otherwise print any ConfigMap.
 */
function markUntrustedAsSecret(
  variables: Parsed<Variables | undefined>,
  { substitute }: StackConfig,
  { variables: trusted }: InputOptions,
): Parsed<Variables | undefined> {
  if (!variables.ok || variables.value === undefined) return variables;
  const known = trusted?.ok === true ? trusted.value : undefined;
  const secretNames = Object.entries(variables.value.values).flatMap(([name, value]) => {
    const isKnown = known?.values[name] === value && !known.secretNames.includes(name);
    const isPublic = isKnown || Object.hasOwn(substitute?.vars ?? {}, name);
    return isPublic && variables.value?.secretNames.includes(name) !== true ? [] : [name];
  });
  return { ok: true, value: { ...variables.value, secretNames } };
}

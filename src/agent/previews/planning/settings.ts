import type { StackConfig } from "../../../core/config/agent-config.ts";
import { inputSourcesOf } from "../../../core/config/input-sources.ts";
import type { Variables } from "../../../core/manifests/inputs/variables/substitution.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  findVersionToKeep,
  hasFloatingVersion,
} from "../../../core/manifests/render/published-chart.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { InputSources } from "../../source/input-sources.ts";
import type { InputOptions } from "../../source/inputs.ts";

export type DeclaredInputs = Pick<InputOptions, "helm" | "variables" | "secrets">;

/**
 * The setup and inputs of a running stack, with its secrets replaced by the same placeholders as in the
 * pull request's settings.
 */
export interface PlaceholderBase {
  readonly setup: StackSetup;
  readonly inputs: DeclaredInputs;
}

/**
 * The variables, the values and the chart version for settings that a pull request declares.
 *
 * @param running The running stack, or else its nearest running ancestor.
 * @throws {ClusterError} @throws {SourceError}
 */
export async function readDeclaredInputs(
  setup: StackSetup,
  running: {
    readonly setup: StackSetup;
    readonly source: { readonly inputs: { readonly current: InputOptions } };
  },
): Promise<DeclaredInputs> {
  const { config, ports } = setup;
  const runningInputs = running.source.inputs.current;
  const { unpinned } = runningInputs.helm;
  try {
    const inputs = await new InputSources(config, ports.cluster).readUnmerged(
      { ...(await resolveChartVersion(setup, runningInputs.helm)), ...(unpinned && { unpinned }) },
      inputSourcesOf({ ...running.setup.config, substitute: undefined }),
    );
    return { ...inputs, variables: markNonPublicAsSecret(inputs.variables, config, runningInputs) };
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
    return { helm: config.helm, variables: { ok: false, problems: [error.problem] } };
  }
}

async function resolveChartVersion(
  { config: { helm }, renderers }: StackSetup,
  runningHelm: HelmSettings,
): Promise<HelmSettings> {
  const { chart } = helm;
  if (chart === undefined || !hasFloatingVersion(chart)) return helm;
  const renderer = renderers.find((each) => each.resolveVersion !== undefined);
  const version =
    findVersionToKeep(chart, runningHelm.chart) ?? (await renderer?.resolveVersion?.(chart));
  return version === undefined ? helm : { ...helm, chart: { ...chart, version } };
}

/**
 * Marks a variable as secret unless its value is already public, in Git or in the running stack.
 * Otherwise the author of a pull request could print any ConfigMap by naming it as a source.
 */
function markNonPublicAsSecret(
  variables: Parsed<Variables | undefined>,
  { substitute, parent }: StackConfig,
  { variables: runningResult }: InputOptions,
): Parsed<Variables | undefined> {
  if (!variables.ok || variables.value === undefined) return variables;
  const runningVariables = runningResult?.ok === true ? runningResult.value : undefined;
  const secretNames = Object.entries(variables.value.values).flatMap(([name, value]) => {
    const isPublicInRunningStack =
      runningVariables?.values[name] === value && !runningVariables.secretNames.includes(name);
    const isInGit = parent?.dataObjects?.some(({ data }) => data[name] === value) === true;
    const isPublic =
      isPublicInRunningStack || isInGit || Object.hasOwn(substitute?.vars ?? {}, name);
    return isPublic && variables.value?.secretNames.includes(name) !== true ? [] : [name];
  });
  return { ok: true, value: { ...variables.value, secretNames } };
}

/**
 * A child's settings without secrets, for the preview's fingerprint. The fingerprint is published, and must
 * not let a reader test guesses of a secret.
 */
export function withoutSecrets(stack: StackConfig): unknown {
  const { secrets, dataObjects = [], ...parent } = stack.parent ?? {};
  const publicData = dataObjects.flatMap(({ kind, data, secrets: secretValues }) =>
    kind === "Secret" || secretValues !== undefined ? [] : [data],
  );
  if (secrets === undefined) {
    return dataObjects.length === 0 ? stack : [{ ...stack, parent }, publicData];
  }
  // Leave out the settings that may hold secrets. The render's input key already covers them, with
  // placeholders.
  const { helm, kustomize: _, substitute: __, commonMetadata: ___, ...settings } = stack;
  return [{ ...settings, parent }, helm.chart, publicData];
}

/** Whether a stack's settings, or the values that it reads, may hold secrets. */
export function mayHaveSecretSettings({
  parent,
  helm,
  resourceSet,
  withheldTexts,
}: StackConfig): boolean {
  return (
    (parent?.secrets ?? parent?.dataObjects ?? helm.valuesFrom ?? resourceSet ?? withheldTexts) !==
    undefined
  );
}

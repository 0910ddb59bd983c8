import { resolve } from "node:path";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { configFileError, parseConfig } from "../../core/config/parsing/parser.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { explainMissing } from "../../core/report/messages/errors.ts";
import type { CommandOptions, PreviewSource } from "../arguments/command.ts";
import { invalid } from "../arguments/problems.ts";
import type { CommandContext } from "./command-context.ts";

export interface LoadedConfig {
  readonly config: AgentConfig;
  /** The stacks that the command selects. */
  readonly stacks: readonly StackConfig[];
  /** Set if there is no configuration file, so the stack has only defaults. */
  readonly isDefault?: boolean;
  readonly preview?: PreviewSource;
}

/**
 * The configuration for validating a folder of manifests as one stack, when there is no
 * configuration file.
 */
const DEFAULT_CONFIG_TEXT = `cluster: { name: none, connect: embedded }
stacks: [{ name: folder, source: { url: . } }]
`;

/** Reads a command's configuration file and selects its stacks. Warnings go to the log. */
export async function loadConfig(
  options: CommandOptions & { readonly isConfigOptional?: boolean },
  context: Pick<CommandContext, "readConfig" | "log">,
): Promise<Parsed<LoadedConfig>> {
  const fileResult = await context.readConfig(options.config);
  if (!fileResult.ok) return fileResult;
  if (fileResult.value === undefined && options.isConfigOptional !== true) {
    return { ok: false, problems: [configFileError(options.config, explainMissing("file"))] };
  }
  const parsed = parseConfig(fileResult.value ?? DEFAULT_CONFIG_TEXT, options.config);
  if (!parsed.ok) return parsed;
  const { warnings } = parsed.value;
  if (
    fileResult.value !== undefined &&
    parsed.value.config.cluster.connect === "embedded" &&
    (options.context ?? options.kubeconfig) !== undefined
  ) {
    const what = "uses the embedded cluster, so --context and --kubeconfig do not apply";
    return invalid(options.config, what, "connect: kubeconfig");
  }
  const config = withConnection(parsed.value.config, options);
  for (const warning of warnings) context.log.warn(`${warning.where}: ${warning.what}`);
  if (fileResult.value === undefined) logDefaults(options.config, config, context);
  const stacks = selectStacks(config.stacks, options);
  return stacks.ok
    ? {
        ok: true,
        value: { config, stacks: stacks.value, isDefault: fileResult.value === undefined },
      }
    : stacks;
}

/** Applies `--context` and `--kubeconfig`. They also let a workstation use a configuration that is written for the pod. */
export function withConnection(
  config: AgentConfig,
  { context, kubeconfig }: CommandOptions,
): AgentConfig {
  if ((context ?? kubeconfig) === undefined) return config;
  const { cluster } = config;
  return {
    ...config,
    cluster: {
      ...cluster,
      connect: "kubeconfig",
      context: context ?? cluster.context,
      kubeconfig: kubeconfig === undefined ? cluster.kubeconfig : resolve(kubeconfig),
    },
  };
}

function selectStacks(
  configuredStacks: readonly StackConfig[],
  options: CommandOptions,
): Parsed<readonly StackConfig[]> {
  const matchingStacks = configuredStacks.filter(({ name }) => name === (options.stack ?? name));
  if (matchingStacks.length === 0) {
    const expected = `one of: ${configuredStacks.map(({ name }) => name).join(", ")}`;
    return invalid("--stack", `unknown stack ${options.stack ?? ""}`, expected);
  }
  const stacks = matchingStacks.filter(
    ({ namespace }) => namespace === (options.namespace ?? namespace),
  );
  if (stacks.length > 0) return { ok: true, value: stacks };
  const expected = `one of: ${[...new Set(matchingStacks.map(({ namespace }) => namespace))].join(", ")}`;
  return invalid("--namespace", `no stack has the namespace ${options.namespace ?? ""}`, expected);
}

function logDefaults(
  file: string,
  { stacks }: AgentConfig,
  { log }: Pick<CommandContext, "log">,
): void {
  const [stack] = stacks;
  log.info(`${file} not found: validating as one stack with namespace ${stack?.namespace ?? ""}`);
}

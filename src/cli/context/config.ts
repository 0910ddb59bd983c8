import { resolve } from "node:path";
import type { DeclaredFamily } from "../../agent/children/tree-walk.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { type StackTree } from "../../core/children/tree.ts";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { configFileError, parseConfig } from "../../core/config/parsing/parser.ts";
import { parseConfigWith } from "../../core/config/withheld/parser.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { suggestionText, suggestKey } from "../../core/model/base/spelling.ts";
import { listText } from "../../core/model/base/text.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { explainMissing } from "../../core/report/messages/errors.ts";
import type { RecordedChild } from "../../core/state/records/child-record.ts";
import { NOTICE } from "../../ports/log-port.ts";
import { type CommandOptions, ON_CALL_COMMANDS, type PreviewSource } from "../arguments/command.ts";
import { invalid } from "../arguments/problems.ts";
import type { CommandContext } from "./command-context.ts";
import { type ConfigFiles, readConfigFiles } from "./config-files.ts";
import { loadInstalledConfig } from "./installed-agent.ts";

export interface LoadedConfig {
  readonly config: AgentConfig;
  /** The stacks that the command selects. */
  readonly stacks: readonly StackConfig[];
  /** Set if there is no configuration file, so the stack has only defaults. */
  readonly isDefault?: boolean;
  /** What the stacks read instead of their branch tips, such as another ref or a local folder. */
  readonly preview?: PreviewSource;
  /** The children that Git declares, by the parent's name. They are also in `config.stacks`. */
  readonly children?: StackTree["children"] | undefined;
  readonly family?: DeclaredFamily | undefined;
  /** The state ConfigMaps of the children, by name, if the command looked for them. */
  readonly childStates?:
    | ReadonlyMap<string, RecordedChild & { readonly live: JsonObject }>
    | undefined;
}

/**
 * The configuration when there is no file. It serves to validate a folder of manifests as one
 * stack, and to look for an installed agent.
 */
const DEFAULT_CONFIG_TEXT = `cluster: { name: none, connect: embedded }
stacks: [{ name: folder, source: { url: . } }]
`;

/** The most names that an error lists. */
const NAMES_MAX = 20;

/**
 * Reads a command's configuration, from its file or from the installed agent, and selects among its
 * stacks, without children. Warnings go to the log.
 * @throws {ClusterError}
 */
export async function loadConfig(
  options: CommandOptions & { readonly name?: string; readonly isConfigOptional?: boolean },
  context: Pick<CommandContext, "readConfig" | "log" | "inspect" | "disconnect">,
): Promise<Parsed<LoadedConfig>> {
  if (options.agent !== undefined) return loadInstalled(options, context);
  const files = await readConfigFiles(options.config, context);
  const mayUseInstalledAgent =
    ON_CALL_COMMANDS.includes(options.name ?? "") && !options.needsConfigFile;
  return mayUseInstalledAgent && files.text.ok && files.text.value === undefined
    ? loadInstalled(options, context)
    : parseConfigFile(files, options, context);
}

/** @throws {ClusterError} */
async function loadInstalled(
  options: CommandOptions,
  context: Pick<CommandContext, "inspect" | "disconnect">,
): Promise<Parsed<LoadedConfig>> {
  // A placeholder configuration, used to connect to the cluster and look for the agent.
  const defaultConfig = parseConfig(DEFAULT_CONFIG_TEXT.replace("embedded", "kubeconfig"), "");
  if (!defaultConfig.ok) return defaultConfig;
  const localConfig = withKubeconfigFlags(defaultConfig.value.config, options);
  const config = await loadInstalledConfig(options, localConfig, context);
  if (!config.ok) return config;
  const stacks = selectConfigured(config.value.stacks, options);
  return stacks.ok ? { ok: true, value: { config: config.value, stacks: stacks.value } } : stacks;
}

export function parseConfigFile(
  { text: fileResult, withheld }: ConfigFiles,
  options: CommandOptions & { readonly isConfigOptional?: boolean },
  context: Pick<CommandContext, "log">,
): Parsed<LoadedConfig> {
  if (!fileResult.ok) return fileResult;
  const isDefault = fileResult.value === undefined;
  if (isDefault && options.isConfigOptional !== true) {
    return { ok: false, problems: [configFileError(options.config, explainMissing("file"))] };
  }
  const parsed = parseConfigWith(withheld, fileResult.value ?? DEFAULT_CONFIG_TEXT, options.config);
  if (!parsed.ok) return parsed;
  const { warnings } = parsed.value;
  const namesCluster = (options.context ?? options.kubeconfig) !== undefined;
  if (!isDefault && namesCluster && parsed.value.config.cluster.connect === "embedded") {
    const what = "uses the embedded cluster, so --context and --kubeconfig do not apply";
    return invalid(options.config, what, "connect: kubeconfig");
  }
  const config = withKubeconfigFlags(parsed.value.config, options);
  for (const warning of warnings) context.log.warn(`${warning.where}: ${warning.what}`);
  if (isDefault) {
    const namespace = config.stacks[0]?.namespace ?? "";
    context.log.info(
      `${options.config} not found: reading the manifests as one stack with namespace ${namespace}`,
      NOTICE,
    );
  }
  const stacks = selectConfigured(config.stacks, options);
  return stacks.ok ? { ok: true, value: { config, stacks: stacks.value, isDefault } } : stacks;
}

/** Applies `--context` and `--kubeconfig`. They also let a workstation use a configuration that is written for the pod. */
export function withKubeconfigFlags(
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

/** Like `selectStacks`, but the error for an unknown `--stack` says that it cannot be a child. */
function selectConfigured(
  configured: readonly StackConfig[],
  options: CommandOptions,
): Parsed<readonly StackConfig[]> {
  const names = configured.map(({ name }) => name);
  const { stack } = options;
  if (stack === undefined || names.includes(stack) || !configured.some(declaresChildren)) {
    return selectStacks(configured, options);
  }
  const what = `${stack} is not a configured stack, and a child runs only with its parent`;
  return invalid("--stack", what, oneOf(names));
}

/** The stacks that `--stack` and `--namespace` match, with all their descendants. */
export function selectStacks(
  all: readonly StackConfig[],
  { stack, namespace }: Pick<CommandOptions, "stack" | "namespace">,
): Parsed<readonly StackConfig[]> {
  const namedStacks =
    stack === undefined ? all : withDescendants(all, ({ name }) => name === stack);
  if (namedStacks.length === 0) {
    const names = all.map(({ name }) => name);
    const hasChildren = all.some(declaresChildren);
    const suggestion = hasChildren ? suggestionText(suggestKey(stack ?? "", names)) : "";
    return invalid("--stack", `unknown stack ${stack ?? ""}${suggestion}`, oneOf(names));
  }
  const stacks = withDescendants(
    namedStacks,
    (each) => each.namespace === (namespace ?? each.namespace),
  );
  if (stacks.length > 0) return { ok: true, value: stacks };
  const expected = oneOf([...new Set(namedStacks.map((each) => each.namespace))]);
  return invalid("--namespace", `no stack has the namespace ${namespace ?? ""}`, expected);
}

/** These commands report on the named stack, so they must not change only its children. */
export function requireNamedStack<Options extends CommandOptions & { readonly name: string }>(
  command: Options,
  { stacks }: LoadedConfig,
): Parsed<Options> {
  const { name, stack, namespace = "" } = command;
  const isSelected = stack === undefined || stacks.some((each) => each.name === stack);
  if (isSelected || !["suspend", "resume", "rollback", "retry"].includes(name)) {
    return { ok: true, value: command };
  }
  const what = `the stack ${stack} does not have the namespace ${namespace}`;
  return invalid("--namespace", what, "no --namespace, or the name of a child in that namespace");
}

function withDescendants(
  stacks: readonly StackConfig[],
  matches: (stack: StackConfig) => boolean,
): readonly StackConfig[] {
  const names = new Set(stacks.filter(matches).map(({ name }) => name));
  return stacks.filter(({ name, parent }) =>
    [name, ...(parent?.lineage ?? [])].some((each) => names.has(each)),
  );
}

function oneOf(names: readonly string[]): string {
  return `one of: ${listText(names, NAMES_MAX)}`;
}

import { resolve } from "node:path";
import type { AgentConfig } from "../../core/config/agent-config.ts";
import { parseConfig } from "../../core/config/parsing/parser.ts";
import { withoutUnset } from "../../core/config/values/settings.ts";
import { deriveStackName } from "../../core/init/draft.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { ClusterInspector } from "../../ports/inspector.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { LocatedSource, SourceArgument } from "../../ports/source-locator.ts";
import type { CommandOptions } from "../arguments/command.ts";
import { withTip } from "./checkouts.ts";
import type { CommandContext } from "./command-context.ts";
import { type LoadedConfig, withKubeconfigFlags } from "./config.ts";

/**
 * Builds a configuration without a file, for the cluster that kubectl would use. Clones go to
 * `workDir`, by default a temporary folder.
 */
export async function buildAdHocConfig(
  stack: JsonObject,
  options: CommandOptions,
  commandContext: CommandContext,
  workDir?: string,
): Promise<Parsed<AgentConfig>> {
  const rawConfig = {
    cluster: { name: "default", connect: "kubeconfig", ...options.cluster },
    agent: { workDir: workDir ?? (await commandContext.temporaryFolder()) },
    stacks: [stack],
  };
  // In error messages, the last argument replaces the prefix `stacks[0].` of a key.
  const parsed = parseConfig(JSON.stringify(rawConfig), "", "the stack's ");
  if (parsed.ok) {
    const config = { ...parsed.value.config, isAdHoc: true } as const;
    return { ok: true, value: withKubeconfigFlags(config, options) };
  }
  const problems = parsed.problems.map((problem) => ({
    ...problem,
    where: "arguments",
    what: problem.what.replace(
      /^the stack's (source\.(?:sshKey|knownHosts)File)/,
      (_, key: string) => withFlagNames(key),
    ),
  }));
  return { ok: false, problems };
}

/** The stack for a source that was named on the command line. */
export interface AdHocStack {
  /** The URL, path and ref that the argument resolved to. */
  readonly located: LocatedSource;
  /** The stack's entry for a configuration file. */
  readonly settings: JsonObject;
  /** The name of the kubeconfig context. */
  readonly context: string | undefined;
  readonly loaded: LoadedConfig;
}

/**
 * Builds the stack for a source on the command line. It reads the kubeconfig and the source, so
 * that a mistake in either stops the command before anything is written.
 * @throws {AgentError}
 */
export async function resolveAdHocStack(
  ...args: Parameters<typeof readAdHocStack>
): Promise<Parsed<AdHocStack>> {
  try {
    return await readAdHocStack(...args);
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    throw new SourceError(error.code, withFlagNames(error.message), error);
  }
}

/** Replaces the configuration keys in a Git error with the equivalent flags. */
export function withFlagNames(message: string): string {
  return message
    .replace(/(?:source\.tokenFile or )?source\.tokenEnv/, "--token-env")
    .replace("source.sshKeyFile", "--ssh-key")
    .replace("source.knownHostsFile", "--known-hosts")
    .replace("set caFile", "set --ca-file of init, or NODE_EXTRA_CA_CERTS,")
    .replace("source.caFile", "--ca-file")
    .replace("source.path of the stack", "--path")
    .replace("source.url", "the URL");
}

/**
 * Builds the configuration of `plan` and `sync` for a URL or folder, and prints the cluster that it
 * targets.
 * @throws {AgentError}
 */
export async function loadAdHocConfig(
  options: CommandOptions & { readonly source: SourceArgument },
  commandContext: CommandContext,
): Promise<Parsed<LoadedConfig>> {
  const adHocStack = await resolveAdHocStack(options, "working-tree", commandContext);
  if (!adHocStack.ok) return adHocStack;
  await printAdHocCluster(adHocStack.value.loaded, commandContext);
  return { ok: true, value: adHocStack.value.loaded };
}

/** Prints on stderr which cluster and namespace a stack without a configuration file uses. */
export async function printAdHocCluster(
  loaded: LoadedConfig,
  commandContext: CommandContext,
): Promise<void> {
  const { server, context = "" } = await (
    await commandContext.inspect(loaded.config)
  ).findServerAndContext();
  for (const { name, namespace } of loaded.stacks) {
    const text = `stack ${name} on context ${context} (${server}), default namespace ${namespace}, pruning off`;
    commandContext.log.info(text, NOTICE);
  }
}

interface AdHocOptions extends CommandOptions {
  readonly source: SourceArgument;
  /** By default it is required. If `optional`, it may be missing, unless an option names it or a context. */
  readonly kubeconfigUse?: "required" | "optional" | "none";
}

async function findKubeContext(
  config: AgentConfig,
  { context, kubeconfig, kubeconfigUse }: AdHocOptions,
  commandContext: CommandContext,
): Promise<Awaited<ReturnType<ClusterInspector["findServerAndContext"]>> | undefined> {
  if (kubeconfigUse === "none") return undefined;
  const finding = (await commandContext.inspect(config)).findServerAndContext();
  const mayFail = kubeconfigUse === "optional" && (context ?? kubeconfig) === undefined;
  return mayFail ? finding.catch(tolerate(ClusterError)) : finding;
}

async function readAdHocStack(
  options: AdHocOptions,
  folderMode: "working-tree" | "committed",
  commandContext: CommandContext,
): Promise<Parsed<AdHocStack>> {
  const { location, tokenEnv, sshKeyFile, knownHostsFile, caFile } = options.source;
  const credentials = {
    tokenEnv,
    sshKeyFile: sshKeyFile && resolve(sshKeyFile),
    knownHostsFile: knownHostsFile && resolve(knownHostsFile),
    caFile: caFile && resolve(caFile),
  };
  const initialSettings = {
    name: options.stack ?? "stack",
    namespace: options.namespace,
    source: withoutUnset({ url: location, ...credentials, branch: options.source.ref }),
  };
  const initialConfig = await buildAdHocConfig(
    withoutUnset(initialSettings),
    options,
    commandContext,
  );
  if (!initialConfig.ok) return initialConfig;
  const kubeContext = await findKubeContext(initialConfig.value, options, commandContext);
  const located = await commandContext.locateSource(options.source, folderMode);
  const { url, path, ref } = located;
  const settings = {
    name: options.stack ?? deriveStackName(url, path),
    source: withoutUnset({ url, ...ref, path, ...credentials }),
    namespace: options.namespace ?? (kubeContext?.namespace || "default"),
  };
  // Pruning is off, because two sources can get the same stack name and must not delete each
  // other's objects.
  const config = await buildAdHocConfig(
    { ...settings, prune: { enabled: false } },
    options,
    commandContext,
  );
  if (!config.ok) return config;
  const preview = { adHoc: ref === undefined ? "working-tree" : "committed" } as const;
  const loaded = { config: config.value, stacks: config.value.stacks, preview };
  // Read the source once, so that a wrong URL, ref or path fails now.
  for (const stack of loaded.stacks) {
    const source = commandContext.openSource(config.value, stack, preview);
    await withTip(source, async (tip) => source.readTree(tip));
  }
  return { ok: true, value: { located, settings, context: kubeContext?.context, loaded } };
}

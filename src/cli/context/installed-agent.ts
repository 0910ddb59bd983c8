import type { AgentConfig } from "../../core/config/agent-config.ts";
import { CONFIG_KEY, CONFIG_MAP_SUFFIX } from "../../core/config/install/manifests.ts";
import { parseConfig } from "../../core/config/parsing/parser.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { textAt } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { explainMissing } from "../../core/report/messages/errors.ts";
import type { ClusterInspector } from "../../ports/inspector.ts";
import type { CommandOptions } from "../arguments/command.ts";
import { invalid } from "../arguments/problems.ts";
import type { CommandContext } from "./command-context.ts";

/**
 * Matches the ConfigMap of an agent installed by any Lockstep version. Lockstep's chart sets no
 * `helm.sh/chart` label, so excluding that label avoids downloading the ConfigMaps of other charts.
 */
const LABEL_SELECTOR = "app.kubernetes.io/name,app.kubernetes.io/instance,!helm.sh/chart";

/** The most agents that an error lists. */
const CHOICES_MAX = 20;

const EXPECTED_CONFIG_FILE = "a configuration file; set its path with --config";

/** An installed agent, with the `text` of the configuration file in its ConfigMap. */
interface Installation {
  readonly namespace: string;
  readonly name: string;
  readonly text: string;
}

interface Search {
  readonly found: readonly Installation[];
  /**
   * Text for an error message: the context and namespaces that were searched, and those that were
   * forbidden.
   */
  readonly scope: string;
}

/**
 * Reads the configuration of the agent that is installed in the kubeconfig's cluster. It is untrusted,
 * because anyone who can write a ConfigMap there controls it. So it is marked `installed`, and its
 * connection settings are replaced with the user's own.
 *
 * @param local A placeholder configuration, with `--context` and `--kubeconfig` applied.
 * @throws {ClusterError}
 */
export async function loadInstalledConfig(
  options: Pick<CommandOptions, "agent" | "config">,
  local: AgentConfig,
  context: Pick<CommandContext, "inspect" | "disconnect">,
): Promise<Parsed<AgentConfig>> {
  const where = options.agent === undefined ? options.config : "--agent";
  const noFilePrefix = options.agent === undefined ? `${explainMissing("file")}, and ` : "";
  let search: Search;
  try {
    search = await findInstallations(await context.inspect(local), options.agent, local);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    const what = `${noFilePrefix}no installed agent can be looked up: ${error.message}`;
    if (error.code !== "no-cluster") throw new ClusterError(error.code, `${where}: ${what}`);
    return invalid(where, what, `--kubeconfig or --context, or ${EXPECTED_CONFIG_FILE}`);
  }
  const [installation, ...others] = search.found;
  if (installation === undefined) {
    const what = `${noFilePrefix}no installed agent was found ${search.scope}`;
    return invalid(
      where,
      what,
      `--agent <namespace>, another --context, or ${EXPECTED_CONFIG_FILE}`,
    );
  }
  if (others.length > 0) {
    const what = `${noFilePrefix}${search.found.length} agents are installed`;
    return invalid(where, what, listChoices(search.found));
  }
  const parsed = parseInstallation(installation, local);
  // The open connection uses the default field manager and agent namespace. If the installed agent
  // has different ones, disconnect, so that the next use reconnects with the agent's.
  const { name, namespace } = parsed.ok ? parsed.value.agent : local.agent;
  if (name !== local.agent.name || namespace !== local.agent.namespace) await context.disconnect();
  return parsed;
}

/** @param agentOption `<namespace>` or `<namespace>/<name>`. */
async function findInstallations(
  inspector: ClusterInspector,
  agentOption: string | undefined,
  local: AgentConfig,
): Promise<Search> {
  const [chosenNamespace, chosenName] = agentOption?.split("/") ?? [];
  const kubeContext = await inspector.findServerAndContext();
  const contextText = `in the context ${kubeContext.context ?? ""}`;
  if (chosenNamespace === undefined) {
    const found = await listInstallations(inspector, "");
    if (found !== undefined) return { found, scope: contextText };
  }
  // Search single namespaces: the one that `--agent` names or, if the user may not list ConfigMaps
  // cluster-wide, the likely ones.
  const likelyNamespaces = new Set([
    kubeContext.namespace || local.agent.namespace,
    local.agent.namespace,
  ]);
  const found: Installation[] = [];
  const searchedNamespaces: string[] = [];
  for (const namespace of chosenNamespace === undefined ? likelyNamespaces : [chosenNamespace]) {
    const listed = await listInstallations(inspector, namespace);
    found.push(...(listed ?? []).filter(({ name }) => name === (chosenName ?? name)));
    searchedNamespaces.push(
      `${namespace}${listed === undefined ? " (you may not list its ConfigMaps)" : ""}`,
    );
  }
  const nameText = chosenName === undefined ? "" : `with the name ${chosenName} `;
  return {
    found,
    scope: `${nameText}${contextText}, namespace ${searchedNamespaces.join(" or ")}`,
  };
}

/** @returns `undefined` if the list is forbidden. */
async function listInstallations(
  { cluster }: ClusterInspector,
  namespace: string,
): Promise<readonly Installation[] | undefined> {
  const selection = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "" };
  const listing = cluster.list({ ...selection, labelSelector: LABEL_SELECTOR });
  return (await listing.catch(tolerate(ClusterError, "forbidden")))?.flatMap((live) => {
    const id = idOf(live);
    const text = textAt(live, "data", CONFIG_KEY);
    if (text === undefined || !id.name.endsWith(CONFIG_MAP_SUFFIX)) return [];
    return { namespace: id.namespace, name: id.name.slice(0, -CONFIG_MAP_SUFFIX.length), text };
  });
}

function listChoices(found: readonly Installation[]): string {
  const choices = found.slice(0, CHOICES_MAX).map(({ namespace, name, text }) => {
    const parsed = parseConfig(text, "");
    const names = parsed.ok ? parsed.value.config.stacks.map((each) => each.name) : [];
    const stacks = names.length > 3 ? [...names.slice(0, 3), "…"] : names;
    return `--agent ${namespace}/${name} (${stacks.join(", ") || "invalid configuration"})`;
  });
  return `one of: ${choices.join(", ")}`;
}

function parseInstallation(
  { namespace, name, text }: Installation,
  local: AgentConfig,
): Parsed<AgentConfig> {
  const where = `ConfigMap/${namespace}/${name}${CONFIG_MAP_SUFFIX}`;
  const parsed = parseConfig(text, where);
  if (!parsed.ok) return parsed;
  const { config } = parsed.value;
  // Without this check, a ConfigMap in one namespace could direct the user's writes to another.
  if (config.agent.namespace !== namespace) {
    const what = `has agent.namespace ${config.agent.namespace}, but is in ${namespace}`;
    return invalid(where, what, `the agent's own configuration, or ${EXPECTED_CONFIG_FILE}`);
  }
  const cluster = { ...local.cluster, name: config.cluster.name };
  return { ok: true, value: { ...config, cluster, installed: `${namespace}/${name}` } };
}

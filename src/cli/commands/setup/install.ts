import { dirname, resolve } from "node:path";
import { stringify } from "yaml";
import { readOrElse } from "../../../agent/runtime/reads.ts";
import {
  credentialsName,
  helmValuesOf,
  type Installation,
  installationManifestsOf,
  installName,
} from "../../../core/config/install/manifests.ts";
import { ingressSettingsOf } from "../../../core/config/install/page.ts";
import { findPodProblems, podConfigOf } from "../../../core/config/install/pod-config.ts";
import { isLoopback } from "../../../core/config/values/network.ts";
import type { WithheldFile } from "../../../core/config/withheld/references.ts";
import { base64Of } from "../../../core/model/base/encoding.ts";
import { shellQuote } from "../../../core/model/base/shell-quote.ts";
import { type JsonObject, objectAt } from "../../../core/model/object/json.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import type { CommandOf } from "../../arguments/command.ts";
import { requireOwnCluster } from "../../context/cluster-check.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";
import { readConfigFiles } from "../../context/config-files.ts";
import { renderJson } from "../../output/document.ts";
import { showValidationErrors } from "../../output/errors.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { paintLines } from "../../terminal/line.ts";
import { resolveOptions } from "./installed-choices.ts";
import { findMissingNamespaces } from "./missing-namespaces.ts";
import { clusterWideRoles, deriveRoles, namespacesOf } from "./roles.ts";
import { adaptToWorkstation } from "./stack-content.ts";

type InstallCommand = CommandOf<"install">;

/** The YAML output options. kubectl and Helm read YAML 1.1. */
const YAML_OPTIONS = { compat: "yaml-1.1", aliasDuplicateObjects: false, lineWidth: 0 } as const;

/** Prints the manifests of the agent. It writes nothing. @returns the exit code. @throws {AgentError} */
export async function printInstall(
  command: InstallCommand,
  loaded: LoadedConfig,
  commandContext: CommandContext,
): Promise<number> {
  const givenIngress = ingressSettingsOf(loaded.config, command.choices.ingressClass);
  if (!givenIngress.ok) return showValidationErrors(command, givenIngress.problems, commandContext);
  const podProblems = findPodProblems(loaded.config);
  if (podProblems.length > 0) return showValidationErrors(command, podProblems, commandContext);
  const { text: configFileResult, withheld } = await readConfigFiles(
    command.config,
    commandContext,
  );
  if (!configFileResult.ok) {
    return showValidationErrors(command, configFileResult.problems, commandContext);
  }
  const config = await adaptToWorkstation(loaded.config, commandContext);
  const inspector = await commandContext.inspect(config);
  await requireOwnCluster(config, inspector.cluster);
  const options = await resolveOptions(command, config, inspector.cluster);
  if (!options.ok) return showValidationErrors(command, options.problems, commandContext);
  const { choices, ingress, userPolicy, wasClusterWide, wideRoles } = options.value;
  const isNamespaceWide = choices.rbac === "namespaces";
  const settings: Omit<Installation, "rules"> = {
    ...choices,
    ...podConfigOf(configFileResult.value ?? "", config),
    name: installName(config),
    namespace: config.agent.namespace,
    image: choices.image ?? `lockstep:${commandContext.version}`,
    ingress,
    userPolicy,
    isNamespaceWide,
  };
  async function print(rules: Installation["rules"]): Promise<readonly JsonObject[]> {
    const absent = await findMissingNamespaces(namespacesOf(rules), inspector.cluster);
    return objectsOf({ ...settings, rules }, absent);
  }
  const request = { refs: command.refs, isNamespaceWide, wideRoles, wasClusterWide, print };
  const roles =
    choices.rbac === "cluster"
      ? ({ ok: true, value: clusterWideRoles(config) } as const)
      : await deriveRoles(request, config, commandContext);
  if (!roles.ok) return showValidationErrors(command, roles.problems, commandContext);
  const installation: Installation = { ...settings, rules: roles.value.rules };
  const missing = await findMissingNamespaces(roles.value.namespaces, inspector.cluster);
  commandContext.stdout(render(command, installation, missing));
  const { context } = await inspector.findServerAndContext();
  const notes = [
    ...(context === undefined
      ? []
      : [`Generated for the context ${context}; apply it to that one.`]),
    ...options.value.notes,
    ...(choices.image === undefined
      ? [`The image ${installation.image} is not published: build it, and name it with --image.`]
      : []),
    ...(config.agent.auth || isLoopback(config.agent.page.host)
      ? []
      : [
          "Without agent.auth, the status page listens only on the pod's loopback: use kubectl port-forward.",
        ]),
    ...roles.value.notes,
    ...(command.format === "helm-values"
      ? missing.map(
          (name) => `Before installing, run: kubectl create namespace ${shellQuote(name)}`,
        )
      : []),
    ...(await describeCredentials(installation, command, inspector.cluster, withheld)),
  ];
  commandContext.stderr.write(
    paintLines(
      notes.map((note) => [note]),
      commandContext.stderr.palette,
    ),
  );
  return EXIT_CODES.success;
}

function objectsOf(
  installation: Installation,
  namespaces: readonly string[],
): readonly JsonObject[] {
  return [
    ...namespaces.map((name) => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } })),
    ...installationManifestsOf(installation),
  ];
}

function render(
  { format }: InstallCommand,
  installation: Installation,
  missingNamespaces: readonly string[],
): string {
  if (format === "helm-values") return stringify(helmValuesOf(installation), YAML_OPTIONS);
  const items = objectsOf(installation, missingNamespaces);
  if (format === "json") return renderJson({ apiVersion: "v1", kind: "List", items });
  return items.map((each) => stringify(each, YAML_OPTIONS)).join("---\n");
}

/**
 * Instructions for creating the credentials Secret, unless it is known to have every key and the
 * current withheld values. The printed manifests never hold a credential.
 */
async function describeCredentials(
  installation: Installation,
  command: InstallCommand,
  cluster: ClusterPort,
  withheld: WithheldFile | undefined,
): Promise<readonly string[]> {
  const { credentials, namespace } = installation;
  if (credentials.length === 0) return [];
  const name = credentialsName(installation);
  const ref = { apiVersion: "v1", id: { group: "", kind: "Secret", namespace, name } };
  // Without permission, the instruction is a create, which cannot overwrite an existing Secret.
  const observed = await readOrElse(cluster, ref, { denied: () => undefined });
  const data = observed?.kind === "present" ? objectAt(observed.object, "data") : undefined;
  const emptyKeyNotes = credentials
    .filter(({ key }) => data?.[key] === "")
    .map(
      ({ key }) =>
        `The key ${key} of the Secret ${name} is empty: fill it, or remove the setting that names it.`,
    );
  const values = withheld?.text.ok ? withheld.text.value : undefined;
  const hasValues = values === undefined || Object.values(data ?? {}).includes(base64Of(values));
  if (hasValues && credentials.every(({ key }) => data?.[key] !== undefined)) return emptyKeyNotes;
  const fromFlags = credentials.map(({ kind, key, from }) =>
    kind === "env"
      ? `--from-literal=${key}="$${from}"`
      : shellQuote(`--from-file=${key}=${resolve(dirname(command.config), from)}`),
  );
  const replaceSuffix =
    observed?.kind === "present" ? " --dry-run=client -o yaml | kubectl replace -f -" : "";
  return [
    ...emptyKeyNotes,
    "The agent needs its credentials in a Secret:",
    `  kubectl -n ${namespace} create secret generic ${name} ${fromFlags.join(" ")}${replaceSuffix}`,
  ];
}

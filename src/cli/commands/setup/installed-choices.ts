import { readOrElse } from "../../../agent/runtime/reads.ts";
import type { AgentConfig } from "../../../core/config/agent-config.ts";
import {
  type InstallChoices,
  type InstalledObjects,
  listOptions,
  mergeChoices,
  readChoices,
} from "../../../core/config/install/choices.ts";
import {
  type Installation,
  installName,
  policyName,
  roleName,
} from "../../../core/config/install/manifests.ts";
import { ingressSettingsOf } from "../../../core/config/install/page.ts";
import { coversEveryKind, RBAC_GROUP } from "../../../core/config/install/rbac.ts";
import { POLICY_KIND, POLICY_VERSIONS } from "../../../core/config/install/user-policy.ts";
import { OWN_LABELS } from "../../../core/config/values/labels.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import type { Parsed, Problem } from "../../../core/model/base/problem.ts";
import { type JsonObject, listAt } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { apiVersionOf, type ObjectId, objectKey } from "../../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import type { CommandOf } from "../../arguments/command.ts";

interface ResolvedOptions extends Pick<Installation, "ingress" | "userPolicy"> {
  readonly choices: InstallChoices;
  /**
   * The namespaces in which an earlier `--rbac` has granted more than Git needs. The empty one stands for the
   * ClusterRole.
   */
  readonly wideRoles: readonly string[];
  /** Whether the installed agent has the roles of `--rbac cluster`. */
  readonly wasClusterWide: boolean;
  readonly notes: readonly string[];
}

const POLICY_NOT_SERVED: Problem = {
  where: "--record-users",
  what: "the cluster does not serve MutatingAdmissionPolicy",
  expected:
    "Kubernetes 1.36, or 1.34 with the API server's --feature-gates=MutatingAdmissionPolicy=true and --runtime-config=admissionregistration.k8s.io/v1beta1=true",
};

/** Completes the given options with those of the installed agent. @throws {ClusterError} */
export async function resolveOptions(
  { choices: given, isReset }: CommandOf<"install">,
  config: AgentConfig,
  cluster: ClusterPort,
): Promise<Parsed<ResolvedOptions>> {
  const version = await findPolicyVersion(cluster);
  if (given.recordsUsers && !version) return { ok: false, problems: [POLICY_NOT_SERVED] };
  const installed = await findInstalledChoices(config, version, cluster);
  const merged = mergeChoices(isReset ? {} : installed.choices, given);
  // An Ingress is not kept once the configuration has lost its login or its address.
  const ingress = ingressSettingsOf(config, merged.ingressClass);
  const choices = ingress.ok ? merged : { ...merged, ingressClass: undefined };
  const manager = config.agent.name;
  const value = {
    choices,
    ingress: ingress.ok ? ingress.value : undefined,
    userPolicy: choices.recordsUsers && version ? { version, manager } : undefined,
    wideRoles: installed.choices.rbac ? ["", ...(await findWideNamespaces(config, cluster))] : [],
    wasClusterWide: installed.choices.rbac === "cluster",
    notes: describeChoices(installed, given, choices),
  };
  return { ok: true, value };
}

/** The namespaces whose Role grants the agent every kind. @throws {ClusterError} */
async function findWideNamespaces(
  config: AgentConfig,
  cluster: ClusterPort,
): Promise<readonly string[]> {
  const agent = { name: installName(config), namespace: config.agent.namespace };
  const [nameLabel, instanceLabel] = OWN_LABELS;
  const labelSelector = `${nameLabel}=${agent.name},${instanceLabel}=${agent.namespace}`;
  const roles = await cluster
    .list({ apiVersion: `${RBAC_GROUP}/v1`, kind: "Role", namespace: "", name: "", labelSelector })
    .catch(tolerate(ClusterError, "forbidden"));
  return (roles ?? [])
    .filter((each) => idOf(each).name === roleName(agent) && coversEveryKind(listAt(each, "rules")))
    .map((each) => idOf(each).namespace);
}

async function findPolicyVersion(cluster: ClusterPort): Promise<string | undefined> {
  for (const version of POLICY_VERSIONS) {
    if ((await cluster.findKind({ ...POLICY_KIND, version })) !== undefined) return version;
  }
  return undefined;
}

interface Found {
  readonly choices: InstallChoices;
  /** The objects that the user may not read, whose choices are therefore unknown. */
  readonly unreadable: readonly string[];
}

/**
 * Reads the choices of the installed agent from its objects, which every release and the chart name alike.
 * @param policyVersion The version in which the cluster serves the policy of `--record-users`, if it does.
 * @throws {ClusterError}
 */
async function findInstalledChoices(
  config: AgentConfig,
  policyVersion: string | undefined,
  cluster: ClusterPort,
): Promise<Found> {
  const agent = { name: installName(config), namespace: config.agent.namespace };
  const unreadable: string[] = [];
  async function read(id: ObjectId, version = "v1"): Promise<JsonObject | undefined> {
    const ref = { id, apiVersion: apiVersionOf({ group: id.group, version }) };
    const observed = await readOrElse(cluster, ref, { denied: () => undefined });
    if (observed === undefined) unreadable.push(objectKey(id));
    return observed?.kind === "present" ? observed.object : undefined;
  }
  const role = { group: RBAC_GROUP, kind: "ClusterRole", namespace: "", name: roleName(agent) };
  const policy = { ...POLICY_KIND, namespace: "", name: policyName(agent) };
  const objects: InstalledObjects = {
    deployment: await read({ ...agent, group: "apps", kind: "Deployment" }),
    account: await read({ ...agent, group: "", kind: "ServiceAccount" }),
    service: await read({ ...agent, group: "", kind: "Service" }),
    ingress: await read({ ...agent, group: "networking.k8s.io", kind: "Ingress" }),
    clusterRole: await read(role),
    policy: policyVersion === undefined ? undefined : await read(policy, policyVersion),
  };
  return { choices: readChoices(objects), unreadable };
}

/** Notes on which of the installed choices the output keeps, and which it does not. */
function describeChoices(
  { choices, unreadable }: Found,
  given: InstallChoices,
  printed: InstallChoices,
): readonly string[] {
  const [givenOptions, printedOptions] = [listOptions(given), listOptions(printed)];
  const kept = printedOptions.filter((each) => !givenOptions.includes(each));
  const dropped = listOptions(choices).filter((each) => !printedOptions.includes(each));
  return [
    kept.length > 0 && `Kept from the installed agent (--reset keeps nothing): ${kept.join(" ")}`,
    dropped.length > 0 && `No longer as in the installed agent: ${dropped.join(" ")}`,
    unreadable.length > 0 && `Nothing is kept from what you may not read: ${unreadable.join(", ")}`,
  ].filter((note) => note !== false);
}

import type { Parsed } from "../../model/base/problem.ts";
import { sessionsSecretName } from "../../model/base/stack-object-name.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { ACTION_VERBS, STACKS_RESOURCE } from "../access/verbs.ts";
import type { AgentConfig } from "../agent-config.ts";
import { type Permission, RBAC_GROUP } from "./rbac.ts";

/** What the agent needs for `agent.auth`. */
export function loginPermissions({
  auth,
  name,
  namespace,
}: AgentConfig["agent"]): readonly Permission[] {
  if (auth === undefined) return [];
  const create = { namespace: "", name: "", verb: "create" };
  const sessions = { group: "", resource: "secrets", namespace, name: sessionsSecretName(name) };
  return [
    { ...create, group: "authentication.k8s.io", resource: "tokenreviews" },
    { ...create, group: "authorization.k8s.io", resource: "subjectaccessreviews" },
    ...["get", "create", "patch"].map((verb) => ({ ...sessions, verb })),
    ...["create", "patch"].map((verb) => ({
      group: "",
      resource: "events",
      namespace,
      name: "",
      verb,
    })),
  ];
}

/** Adds the rights to read the Events of the pods that these permissions cover and, for a login, their logs. */
export function withPodDetails(
  permissions: readonly Permission[],
  { auth }: AgentConfig["agent"],
): readonly Permission[] {
  const details = permissions
    .filter(({ group, resource, verb }) => group === "" && resource === "pods" && verb === "list")
    .flatMap((each) => [
      { ...each, resource: "events" },
      ...(auth ? [{ ...each, resource: "pods/log", verb: "get" }] : []),
    ]);
  return [...permissions, ...details.map((each) => ({ ...each, isOptional: true }))];
}

const VERBS_BY_USER_ROLE = {
  viewer: ["get"],
  operator: ["get", ...ACTION_VERBS.filter((verb) => verb !== "confirm")],
};

/** All that `userRolesOf` grants. With these permissions, writing those roles needs no `escalate`. */
export const USER_ROLE_PERMISSIONS: readonly Permission[] = VERBS_BY_USER_ROLE.operator.map(
  (verb) => ({ ...STACKS_RESOURCE, namespace: "", name: "", verb }),
);

export function userRoleNamesOf(name: string): readonly string[] {
  return Object.keys(VERBS_BY_USER_ROLE).map((role) => `${name}-${role}`);
}

/** The ClusterRoles that an administrator binds to teams. */
export function userRolesOf(name: string, labels: JsonObject): readonly JsonObject[] {
  return Object.entries(VERBS_BY_USER_ROLE).map(([role, verbs]) => ({
    apiVersion: `${RBAC_GROUP}/v1`,
    kind: "ClusterRole",
    metadata: { name: `${name}-${role}`, labels },
    rules: [{ apiGroups: [STACKS_RESOURCE.group], resources: [STACKS_RESOURCE.resource], verbs }],
  }));
}

export interface IngressSettings {
  readonly host: string;
  readonly className: string;
}

/** The Ingress that `install --ingress` asks for. */
export function ingressSettingsOf(
  { agent }: AgentConfig,
  className: string | undefined,
): Parsed<IngressSettings | undefined> {
  if (className === undefined) return { ok: true, value: undefined };
  const host = /^https:\/\/([\w.-]+)/.exec(agent.pageUrl ?? "")?.[1]?.toLowerCase();
  if (agent.auth && host) return { ok: true, value: { host, className } };
  const what = "would expose the status page without a login or TLS";
  const expected = "agent.auth and an https:// agent.pageUrl in the configuration";
  return { ok: false, problems: [{ where: "--ingress", what, expected }] };
}

/** An Ingress for the Service's port `page`, with the certificate in the Secret `<name>-tls`. */
export function ingressOf(
  metadata: JsonObject & { readonly name: string },
  { host, className }: IngressSettings,
): JsonObject {
  const backend = { service: { name: metadata.name, port: { name: "page" } } };
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata,
    spec: {
      ...(className !== "" && { ingressClassName: className }),
      tls: [{ hosts: [host], secretName: `${metadata.name}-tls` }],
      rules: [{ host, http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }],
    },
  };
}

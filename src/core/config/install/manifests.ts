import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";
import { dnsLabelOf } from "../../model/object/resource-names.ts";
import type { AgentConfig } from "../agent-config.ts";
import { stringifyConfig } from "../parsing/helm-values.ts";
import { OWN_LABELS } from "../values/labels.ts";
import { type IngressSettings, ingressOf, userRolesOf } from "./page.ts";
import { CREDENTIALS_FOLDER, POD_PORTS, type PodConfig } from "./pod-config.ts";
import { grantsEverything, RBAC_GROUP } from "./rbac.ts";
import { type UserPolicySettings, userPolicyOf } from "./user-policy.ts";

type PortName = keyof typeof POD_PORTS;
type Pairs = Readonly<Record<string, string>>;

/** What a platform asks of the pod, such as the marks of a workload identity. */
export interface PlatformSettings {
  /** Also the `fsGroup`. With `none`, the platform assigns both. */
  readonly runAsUser?: number | "none" | undefined;
  readonly podLabels?: Pairs;
  readonly serviceAccountAnnotations?: Pairs;
  readonly serviceAnnotations?: Pairs;
}

/** One agent in a cluster. The Helm chart renders the same objects from `helmValuesOf`. */
export interface Installation extends PodConfig, PlatformSettings {
  readonly name: string;
  readonly namespace: string;
  readonly image: string;
  /** The RBAC rules by namespace. The empty namespace holds the rules of the ClusterRole. */
  readonly rules: ReadonlyMap<string, readonly JsonObject[]>;
  /** Whether `rules` are those of `--rbac namespaces`. */
  readonly isNamespaceWide?: boolean;
  /** Only with `agent.auth`. */
  readonly ingress?: IngressSettings | undefined;
  /** Only with `--record-users`. */
  readonly userPolicy?: UserPolicySettings | undefined;
}

/** Commands find an installed agent by these two names, so they must not change. */
export const CONFIG_MAP_SUFFIX = "-agent.config";
export const CONFIG_KEY = "agent.config.yaml";

/**
 * Has the value `namespaces` on the ClusterRole of `--rbac namespaces`. The Roles are no evidence of that
 * choice, because the administrator of one namespace could forge one, and so widen all the others.
 */
export const RBAC_LABEL = "install.lockstep.dev/rbac";

/** The user of the image. */
export const DEFAULT_USER_ID = 65_532;

/** The name of the agent's ServiceAccount, Deployment and Service, and its ConfigMap's prefix. */
export function installName({ agent }: Pick<AgentConfig, "agent">): string {
  return dnsLabelOf(agent.name, 50) || "lockstep";
}

/** The name of the agent's roles and bindings. */
export function roleName({ name, namespace }: Pick<Installation, "name" | "namespace">): string {
  return `${name}-agent:${namespace}`;
}

/** The name of the policy and the binding of `--record-users`. */
export function policyName({ name, namespace }: Pick<Installation, "name" | "namespace">): string {
  return `${name}-users.${namespace}`;
}

export function credentialsName({ name }: Installation): string {
  return `${name}-credentials`;
}

/** The manifests of an installation, in apply order. */
export function installationManifestsOf(install: Installation): readonly JsonObject[] {
  const { name, namespace, config, userPolicy } = install;
  const metadata = { name, namespace, labels: labelsOf(install) };
  const selector = { "app.kubernetes.io/name": name };
  const podLabels = { ...metadata.labels, ...install.podLabels };
  return [
    {
      apiVersion: "v1",
      kind: "ServiceAccount",
      metadata: { ...metadata, ...unlessEmpty("annotations", install.serviceAccountAnnotations) },
    },
    ...[...install.rules].flatMap(([roleNamespace, rules]) =>
      roleAndBindingOf(install, roleNamespace, rules),
    ),
    {
      apiVersion: "v1",
      kind: "ConfigMap",
      // The agent's name is a reserved prefix, so tenants cannot change this ConfigMap. The dot
      // prevents a collision with a state ConfigMap, because stack names have no dots.
      metadata: { ...metadata, name: name + CONFIG_MAP_SUFFIX },
      data: { [CONFIG_KEY]: stringifyConfig(config) },
    },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { ...metadata, ...unlessEmpty("annotations", install.serviceAnnotations) },
      spec: {
        ...(isDualStack(install) && { ipFamilyPolicy: "PreferDualStack" }),
        selector,
        ports: portsOf(install),
      },
    },
    ...(objectAt(config, "agent", "auth") ? userRolesOf(name, metadata.labels) : []),
    ...(install.ingress ? [ingressOf(metadata, install.ingress)] : []),
    ...(userPolicy
      ? userPolicyOf({ name: policyName(install), labels: metadata.labels }, userPolicy)
      : []),
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata,
      spec: {
        selector: { matchLabels: selector },
        template: { metadata: { labels: podLabels }, spec: podSpecOf(install) },
      },
    },
  ];
}

export function helmValuesOf(install: Installation): JsonObject {
  const { name, image, config, rules, credentials, runAsUser } = install;
  const clusterRules = rules.get("") ?? [];
  // A null removes the chart's default.
  const id = runAsUser === "none" ? null : runAsUser;
  return {
    name,
    image,
    credentials: { secretName: credentials.length === 0 ? "" : credentialsName(install), env: [] },
    rbac: {
      ...(grantsEverything(clusterRules) ? { clusterWide: true } : { cluster: clusterRules }),
      ...(install.isNamespaceWide && { namespaceWide: true }),
      namespaces: Object.fromEntries([...rules].filter(([roleNamespace]) => roleNamespace !== "")),
    },
    ...(install.ingress && { ingress: { enabled: true, className: install.ingress.className } }),
    ...(install.userPolicy && { recordUsers: true }),
    readinessPort: readinessPortOf(install),
    ...(id !== undefined && { podSecurityContext: { runAsUser: id, fsGroup: id } }),
    ...unlessEmpty("podLabels", install.podLabels),
    ...unlessEmpty("serviceAccountAnnotations", install.serviceAccountAnnotations),
    ...unlessEmpty("service", unlessEmpty("annotations", install.serviceAnnotations)),
    // The configuration is passed as a string, because Helm drops null values and rounds large
    // numbers.
    config: stringifyConfig(config),
  };
}

function labelsOf({ name, namespace }: Installation): JsonObject {
  const [nameLabel, instanceLabel] = OWN_LABELS;
  return { [nameLabel]: name, [instanceLabel]: namespace };
}

function unlessEmpty(key: string, value: JsonObject = {}): JsonObject {
  return Object.keys(value).length === 0 ? {} : { [key]: value };
}

/** GKE's Ingress takes its health check only from a probe on the port that it forwards to. */
function readinessPortOf({ config }: Installation): PortName {
  return objectAt(config, "agent", "auth") ? "page" : "probes";
}

/** Whether every port of the Service also listens on IPv6. */
function isDualStack(install: Installation): boolean {
  return portsOf(install).every(({ name }) => {
    const path = name === "hooks" ? [name, "listen"] : [name];
    return textAt(install.config, "agent", ...path)?.startsWith("[::]:") === true;
  });
}

function portsOf({ config }: Installation): readonly { name: PortName; port: number }[] {
  const names = [
    "probes" as const,
    ...(objectAt(config, "agent", "hooks") ? (["hooks"] as const) : []),
    ...(objectAt(config, "agent", "auth") ? (["page"] as const) : []),
  ];
  return names.map((name) => ({ name, port: POD_PORTS[name] }));
}

function roleAndBindingOf(
  install: Installation,
  roleNamespace: string,
  rules: readonly JsonObject[],
): readonly JsonObject[] {
  const apiVersion = `${RBAC_GROUP}/v1`;
  const kind = roleNamespace === "" ? "ClusterRole" : "Role";
  const name = roleName(install);
  const metadata = {
    name,
    ...(roleNamespace === "" ? {} : { namespace: roleNamespace }),
    labels: labelsOf(install),
  };
  const isMarked = roleNamespace === "" && install.isNamespaceWide === true;
  const labels = { ...metadata.labels, ...(isMarked && { [RBAC_LABEL]: "namespaces" }) };
  return [
    { apiVersion, kind, metadata: { ...metadata, labels }, rules },
    {
      apiVersion,
      kind: `${kind}Binding`,
      metadata,
      roleRef: { apiGroup: RBAC_GROUP, kind, name },
      subjects: [{ kind: "ServiceAccount", name: install.name, namespace: install.namespace }],
    },
  ];
}

function podSpecOf(install: Installation): JsonObject {
  const secretName = credentialsName(install);
  const hasSecret = install.credentials.length > 0;
  const { runAsUser = DEFAULT_USER_ID } = install;
  const livenessProbe = { httpGet: { path: "/healthz", port: "probes" }, timeoutSeconds: 10 };
  const container = {
    name: "lockstep",
    image: install.image,
    args: ["run", "--config", "/etc/lockstep/agent.config.yaml", "--log-format", "json"],
    // The rest of the work volume is for downloads and renders. A pod that outgrows it is evicted.
    env: [{ name: "LOCKSTEP_CLONE_DISK_MIB", value: "1536" }],
    ports: portsOf(install).map(({ name, port }) => ({ name, containerPort: port })),
    startupProbe: { ...livenessProbe, periodSeconds: 2, failureThreshold: 150 },
    livenessProbe,
    readinessProbe: {
      httpGet: { path: "/readyz", port: readinessPortOf(install) },
      timeoutSeconds: 10,
    },
    // A deleted pod still gets requests until the Service's proxies have noticed. Older clusters lack the `sleep` action.
    lifecycle: { preStop: { exec: { command: ["sleep", "3"] } } },
    resources: { requests: { cpu: "50m", memory: "256Mi" }, limits: { memory: "1Gi" } },
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    },
    volumeMounts: [
      { name: "config", mountPath: "/etc/lockstep" },
      { name: "work", mountPath: "/work" },
      ...(hasSecret ? [{ name: "credentials", mountPath: CREDENTIALS_FOLDER }] : []),
    ],
  };
  return {
    serviceAccountName: install.name,
    securityContext: {
      runAsNonRoot: true,
      ...(runAsUser !== "none" && { runAsUser, fsGroup: runAsUser }),
      seccompProfile: { type: "RuntimeDefault" },
    },
    containers: [container],
    volumes: [
      { name: "config", configMap: { name: install.name + CONFIG_MAP_SUFFIX } },
      { name: "work", emptyDir: { sizeLimit: "2Gi" } },
      ...(hasSecret ? [{ name: "credentials", secret: { secretName } }] : []),
    ],
  };
}

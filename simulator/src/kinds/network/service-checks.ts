import { isIP } from "node:net";
import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  duplicate,
  type FieldError,
  forbidden,
  invalid,
  required,
} from "../../base/field-error.ts";
import {
  cidrErrors,
  dnsLabelErrors,
  dnsSubdomainErrors,
  ipAddressErrors,
  labelKeyErrors,
} from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  PROTOCOLS,
  portErrors,
  portNumberErrors,
} from "../syntax/field-checks.ts";
import { labelErrors } from "../syntax/selector.ts";
import {
  isHeadless,
  needsClusterIp,
  needsHealthCheckNodePort,
  serviceType,
} from "./service-fields.ts";

const SERVICE_TYPES = ["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"];

const IP_FAMILY_POLICIES = ["PreferDualStack", "RequireDualStack", "SingleStack"];

const TRAFFIC_DISTRIBUTIONS = ["PreferClose", "PreferSameZone", "PreferSameNode"];

const LOAD_BALANCER_ONLY_MESSAGE = "may only be used when `type` is 'LoadBalancer'";
const AFFINITY_SECONDS_MAX = 86_400;

/**
 * Validates a Service in the real server's order, except for the allocation of addresses and node
 * ports.
 */
export function serviceErrors(service: JsonObject): readonly FieldError[] {
  const spec = objectAt(service, "spec") ?? {};
  const ports = listAt(spec, "ports");
  const mayOmitPorts = isHeadless(service) || serviceType(service) === "ExternalName";
  return [
    ...(ports.length === 0 && !mayOmitPorts ? [required("spec.ports")] : []),
    ...externalNameErrors(service, spec),
    ...portsErrors(service, spec),
    ...labelErrors(objectAt(spec, "selector") ?? {}, "spec.selector"),
    ...(spec["sessionAffinity"] === ""
      ? [required("spec.sessionAffinity")]
      : enumErrors(spec, "spec.sessionAffinity", ["ClientIP", "None"])),
    ...sessionAffinityErrors(spec),
    ...externalAddressErrors(spec),
    ...enumErrors(spec, "spec.type", SERVICE_TYPES),
    ...loadBalancerErrors(service, spec),
    ...enumErrors(spec, "spec.internalTrafficPolicy", ["Cluster", "Local"]),
    ...externalPolicyErrors(service, spec),
    ...enumErrors(spec, "spec.trafficDistribution", TRAFFIC_DISTRIBUTIONS),
  ];
}

/** Validates the requested IP families against this IPv4-only cluster. */
export function ipFamilyErrors(service: JsonObject): readonly FieldError[] {
  const spec = objectAt(service, "spec") ?? {};
  const policy = textAt(spec, "ipFamilyPolicy");
  const isHeadlessWithoutSelector =
    isHeadless(service) && Object.keys(objectAt(spec, "selector") ?? {}).length === 0;
  if (serviceType(service) === "ExternalName" || isHeadlessWithoutSelector) return [];
  return [
    ...enumErrors(spec, "spec.ipFamilyPolicy", IP_FAMILY_POLICIES),
    ...listAt(spec, "ipFamilies").flatMap((each, index) =>
      each === "IPv6"
        ? [invalid(`spec.ipFamilies[${index}]`, each, "not configured on this cluster")]
        : [],
    ),
    ...(policy === "RequireDualStack"
      ? [
          invalid(
            "spec.ipFamilyPolicy",
            policy,
            "this cluster is not configured for dual-stack services",
          ),
        ]
      : []),
  ];
}

function externalNameErrors(service: JsonObject, spec: JsonObject): readonly FieldError[] {
  if (serviceType(service) !== "ExternalName") return [];
  const name = (textAt(spec, "externalName") ?? "").replace(/\.$/, "");
  const hasClusterIp = listAt(spec, "clusterIPs").length > 0 || textAt(spec, "clusterIP");
  return [
    ...(hasClusterIp
      ? [forbidden("spec.clusterIPs", "may not be set for ExternalName services")]
      : []),
    ...(name === ""
      ? [required("spec.externalName")]
      : dnsSubdomainErrors(name).map((each) => invalid("spec.externalName", name, each))),
  ];
}

function portsErrors(service: JsonObject, spec: JsonObject): readonly FieldError[] {
  const requiresName = listAt(spec, "ports").length > 1;
  const seenNames = new Set<string>();
  const seenPorts = new Set<string>();
  const perPortErrors = itemErrors(spec, "spec.ports", (port, path) => {
    const name = textAt(port, "name") ?? "";
    const isDuplicate = name !== "" && seenNames.has(name);
    if (dnsLabelErrors(name).length === 0) seenNames.add(name);
    return [
      ...servicePortNameErrors(name, `${path}.name`, { requiresName, isDuplicate }),
      ...portNumberErrors(`${path}.port`, port["port"] ?? 0),
      ...(port["protocol"] === ""
        ? [required(`${path}.protocol`)]
        : enumErrors(port, `${path}.protocol`, PROTOCOLS)),
      ...portErrors(`${path}.targetPort`, port["targetPort"] ?? 0),
      ...appProtocolErrors(port, `${path}.appProtocol`),
    ];
  });
  const duplicatePortErrors = itemErrors(spec, "spec.ports", (port, path) => {
    const key = `${textAt(port, "protocol")} ${String(numberAt(port, "port"))}`;
    if (seenPorts.has(key)) return [duplicate(path, goPort(port))];
    seenPorts.add(key);
    return [];
  });
  return [...perPortErrors, ...nodePortErrors(service, spec), ...duplicatePortErrors];
}

function servicePortNameErrors(
  name: string,
  fieldPath: string,
  { requiresName, isDuplicate }: { readonly requiresName: boolean; readonly isDuplicate: boolean },
): readonly FieldError[] {
  if (name === "") return requiresName ? [required(fieldPath)] : [];
  const errors = dnsLabelErrors(name).map((each) => invalid(fieldPath, name, each));
  return errors.length === 0 && isDuplicate ? [duplicate(fieldPath, name)] : errors;
}

function appProtocolErrors(port: JsonObject, fieldPath: string): readonly FieldError[] {
  const protocol = textAt(port, "appProtocol");
  return protocol === undefined
    ? []
    : labelKeyErrors(protocol).map((each) => invalid(fieldPath, protocol, each));
}

/** Only NodePort and LoadBalancer Services may have node ports. */
function nodePortErrors(service: JsonObject, spec: JsonObject): readonly FieldError[] {
  const type = serviceType(service);
  if (type === "NodePort" || type === "LoadBalancer") return [];
  return itemErrors(spec, "spec.ports", (port, path) =>
    (numberAt(port, "nodePort") ?? 0) === 0
      ? []
      : [forbidden(`${path}.nodePort`, `may not be used when \`type\` is '${type}'`)],
  );
}

/**
 * A port as the Go struct that the real server prints in the error for a duplicate port. The name,
 * target port and node port are blank in that error.
 */
function goPort(port: JsonObject): JsonObject {
  return {
    Name: "",
    Protocol: port["protocol"] ?? "",
    AppProtocol: null,
    Port: port["port"] ?? 0,
    TargetPort: 0,
    NodePort: 0,
  };
}

function sessionAffinityErrors(spec: JsonObject): readonly FieldError[] {
  const fieldPath = "spec.sessionAffinityConfig.clientIP.timeoutSeconds";
  const seconds = numberAt(spec, "sessionAffinityConfig", "clientIP", "timeoutSeconds");
  if (textAt(spec, "sessionAffinity") !== "ClientIP" || seconds === undefined) return [];
  if (seconds > 0 && seconds <= AFFINITY_SECONDS_MAX) return [];
  return [
    invalid(fieldPath, seconds, `must be greater than 0 and less than ${AFFINITY_SECONDS_MAX}`),
  ];
}

function externalAddressErrors(spec: JsonObject): readonly FieldError[] {
  return listAt(spec, "externalIPs").flatMap((each, index) => {
    const ip = typeof each === "string" ? each : "";
    const fieldPath = `spec.externalIPs[${index}]`;
    const errors = ipAddressErrors(ip).map((error) => invalid(fieldPath, ip, error));
    return errors.length > 0 ? errors : specialAddressErrors(ip, fieldPath);
  });
}

/** Rejects unspecified, loopback and link-local addresses. */
export function specialAddressErrors(ip: string, fieldPath: string): readonly FieldError[] {
  const forbiddenRanges: readonly (readonly [pattern: RegExp, detail: string])[] = [
    [/^(?:0\.0\.0\.0|::)$/, `may not be unspecified (${ip})`],
    [/^(?:127\.|::1$)/, "may not be in the loopback range (127.0.0.0/8, ::1/128)"],
    [/^(?:169\.254\.|fe[89ab])/i, "may not be in the link-local range (169.254.0.0/16, fe80::/10)"],
    [/^224\.0\.0\./, "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"],
  ];
  return forbiddenRanges
    .filter(([range]) => range.test(ip))
    .map(([, detail]) => invalid(fieldPath, ip, detail));
}

/** Validates the fields that only a LoadBalancer may have. */
function loadBalancerErrors(service: JsonObject, spec: JsonObject): readonly FieldError[] {
  const ranges = listAt(spec, "loadBalancerSourceRanges");
  const field = "spec.LoadBalancerSourceRanges";
  const rangesErrors = ranges.flatMap((each, index) => {
    const range = typeof each === "string" ? each.trim() : "";
    return cidrErrors(range).map((error) => invalid(`${field}[${index}]`, range, error));
  });
  if (serviceType(service) === "LoadBalancer") {
    const className = textAt(spec, "loadBalancerClass");
    const classErrors = className === undefined ? [] : labelKeyErrors(className);
    return [
      ...rangesErrors,
      ...classErrors.map((each) => invalid("spec.loadBalancerClass", className ?? "", each)),
    ];
  }
  return [
    ...(ranges.length > 0 ? [forbidden(field, LOAD_BALANCER_ONLY_MESSAGE)] : []),
    ...rangesErrors,
    ...["allocateLoadBalancerNodePorts", "loadBalancerClass"]
      .filter((each) => spec[each] !== undefined)
      .map((each) => forbidden(`spec.${each}`, LOAD_BALANCER_ONLY_MESSAGE)),
  ];
}

function externalPolicyErrors(service: JsonObject, spec: JsonObject): readonly FieldError[] {
  const port = numberAt(spec, "healthCheckNodePort") ?? 0;
  const detail =
    "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'";
  return [
    ...trafficPolicyValueErrors(service, spec),
    ...(port !== 0 && !needsHealthCheckNodePort(service)
      ? [invalid("spec.healthCheckNodePort", port, detail)]
      : []),
  ];
}

function trafficPolicyValueErrors(service: JsonObject, spec: JsonObject): readonly FieldError[] {
  const policy = textAt(spec, "externalTrafficPolicy");
  const type = serviceType(service);
  const hasExternalIps = listAt(spec, "externalIPs").length > 0;
  const field = "spec.externalTrafficPolicy";
  if (type !== "NodePort" && type !== "LoadBalancer" && !hasExternalIps) {
    const detail = "may only be set for externally-accessible services";
    return policy === undefined ? [] : [invalid(field, policy, detail)];
  }
  return policy === undefined ? [required(field)] : enumErrors(spec, field, ["Cluster", "Local"]);
}

function singleClusterIpErrors(
  ip: string,
  fieldPath: string,
  { type, family }: { readonly type: string; readonly family: Json | undefined },
): readonly FieldError[] {
  if (ip === "None") {
    const detail = `may not be set to 'None' for ${type} services`;
    return type === "ClusterIP" ? [] : [invalid(fieldPath, ip, detail)];
  }
  const version = isIP(ip);
  if (version === 0) return ipAddressErrors(ip).map((error) => invalid(fieldPath, ip, error));
  const requestedFamily = typeof family === "string" ? family : "";
  const isWrongFamily = requestedFamily !== "" && requestedFamily !== `IPv${version}`;
  const wrongFamilyMessage = `expected an ${requestedFamily} value as indicated by \`ipFamilies[0]\``;
  return isWrongFamily ? [invalid(fieldPath, ip, wrongFamilyMessage)] : [];
}

/** Validates `clusterIP` and `clusterIPs`, but not whether the addresses are free. */
export function clusterAddressErrors(spec: JsonObject): readonly FieldError[] {
  const addresses: readonly Json[] = listAt(spec, "clusterIPs");
  const clusterIp = textAt(spec, "clusterIP") ?? "";
  if (clusterIp === "" && addresses.length > 0) {
    const detail = "must be empty when `clusterIP` is not specified";
    return [invalid("spec.clusterIPs", addresses, detail)];
  }
  if (clusterIp !== "" && addresses.length > 0 && addresses[0] !== clusterIp) {
    return [invalid("spec.clusterIPs", addresses, "first value must match `clusterIP`")];
  }
  return addresses.flatMap((each, index) =>
    singleClusterIpErrors(typeof each === "string" ? each : "", `spec.clusterIPs[${index}]`, {
      type: textAt(spec, "type") ?? "",
      family: listAt(spec, "ipFamilies")[index],
    }),
  );
}

/** A cluster IP is immutable while the Service's type has one. */
export function serviceUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  if (!needsClusterIp(next) || !needsClusterIp(live)) return [];
  const oldClusterIp = textAt(live, "spec", "clusterIP") ?? "";
  const newClusterIp = textAt(next, "spec", "clusterIP") ?? "";
  if (oldClusterIp === "" || newClusterIp === oldClusterIp) return [];
  const addresses = listAt(next, "spec", "clusterIPs");
  return [invalid("spec.clusterIPs[0]", addresses, "may not change once set")];
}

import { compareText } from "../../../src/core/model/base/text.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import {
  AGE_COLUMN,
  type Column,
  column,
  formatScalar,
  joinTruncated,
  NAME_COLUMN,
  stringCell,
  wideColumn,
} from "./cells/column.ts";
import { formatLabels, formatSelector } from "./cells/label-format.ts";

/** How many addresses, ports and hosts are shown. */
const ITEMS_SHOWN_MAX = 3;

/** The columns of networking kinds, by `Kind` or `Kind.group`. */
export const NETWORK_COLUMNS: ReadonlyMap<string, readonly Column[]> = new Map([
  ["Service", serviceColumns()],
  ["Endpoints", [NAME_COLUMN, column("Endpoints", endpointsCell), AGE_COLUMN]],
  ["EndpointSlice.discovery.k8s.io", endpointSliceColumns()],
  ["Ingress.networking.k8s.io", ingressColumns()],
  ["IngressClass.networking.k8s.io", ingressClassColumns()],
  [
    "NetworkPolicy.networking.k8s.io",
    [
      NAME_COLUMN,
      column("Pod-Selector", (object) => formatSelector(valueAt(object, "spec", "podSelector"))),
      AGE_COLUMN,
    ],
  ],
]);

function serviceColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Type", stringCell("spec", "type")),
    column("Cluster-IP", (service) =>
      formatScalar(listAt(service, "spec", "clusterIPs")[0], "<none>"),
    ),
    column("External-IP", externalAddress),
    column("Port(s)", portsCell),
    AGE_COLUMN,
    wideColumn("Selector", (service) => formatLabels(valueAt(service, "spec", "selector"))),
  ];
}

function endpointSliceColumns(): readonly Column[] {
  const truncation = { max: ITEMS_SHOWN_MAX, fallback: "<unset>" };
  return [
    NAME_COLUMN,
    column("AddressType", stringCell("addressType")),
    column("Ports", (slice) =>
      joinTruncated(
        listAt(slice, "ports").map((port) =>
          formatScalar(valueAt(port, "port") ?? valueAt(port, "name"), "*"),
        ),
        truncation,
      ),
    ),
    column("Endpoints", (slice) =>
      joinTruncated(
        listAt(slice, "endpoints").flatMap((endpoint) => listAt(endpoint, "addresses").map(String)),
        truncation,
      ),
    ),
    AGE_COLUMN,
  ];
}

function ingressColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Class", (ingress) => textAt(ingress, "spec", "ingressClassName") ?? "<none>"),
    column("Hosts", hostsCell),
    column("Address", loadBalancerAddresses),
    column("Ports", (ingress) => (listAt(ingress, "spec", "tls").length > 0 ? "80, 443" : "80")),
    AGE_COLUMN,
  ];
}

function ingressClassColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Controller", stringCell("spec", "controller")),
    column("Parameters", parametersCell),
    AGE_COLUMN,
  ];
}

function externalAddress(service: JsonObject): string {
  const externalIps = listAt(service, "spec", "externalIPs").map(String);
  switch (textAt(service, "spec", "type")) {
    case "ClusterIP":
    case "NodePort":
      return externalIps.length === 0 ? "<none>" : externalIps.join(",");
    case "LoadBalancer": {
      const joinedAddresses = loadBalancerAddresses(service);
      const all = [...(joinedAddresses === "" ? [] : [joinedAddresses]), ...externalIps].join(",");
      return all === "" ? "<pending>" : all;
    }
    case "ExternalName":
      return textAt(service, "spec", "externalName") ?? "";
    case undefined:
    default:
      return "<unknown>";
  }
}

function loadBalancerAddresses(object: JsonObject): string {
  const addresses = listAt(object, "status", "loadBalancer", "ingress").flatMap((each) => {
    const address = textAt(each, "ip") ?? textAt(each, "hostname");
    return address === undefined ? [] : [address];
  });
  return [...new Set(addresses)].toSorted(compareText).join(",");
}

function portsCell(service: JsonObject): string {
  const ports = listAt(service, "spec", "ports").map((port) => {
    const nodePort = numberAt(port, "nodePort") ?? 0;
    const nodePortSuffix = nodePort > 0 ? `:${String(nodePort)}` : "";
    return `${formatScalar(valueAt(port, "port"), "0")}${nodePortSuffix}/${textAt(port, "protocol") ?? ""}`;
  });
  return ports.length === 0 ? "<none>" : ports.join(",");
}

function endpointsCell(endpoints: JsonObject): string {
  const all = listAt(endpoints, "subsets").flatMap(subsetAddresses);
  return joinTruncated(all, { max: ITEMS_SHOWN_MAX, fallback: "<none>" });
}

function subsetAddresses(subset: Json): readonly string[] {
  const addresses = listAt(subset, "addresses").map((address) => textAt(address, "ip") ?? "");
  const ports = listAt(subset, "ports").map((port) => formatScalar(valueAt(port, "port"), "0"));
  if (ports.length === 0) return addresses;
  return ports.flatMap((port) => addresses.map((address) => `${bracketIpv6(address)}:${port}`));
}

function bracketIpv6(address: string): string {
  return address.includes(":") ? `[${address}]` : address;
}

function hostsCell(ingress: JsonObject): string {
  const hosts = listAt(ingress, "spec", "rules").map((rule) => textAt(rule, "host") ?? "");
  const namedHosts = hosts.filter((host) => host !== "");
  if (namedHosts.length <= ITEMS_SHOWN_MAX) {
    return namedHosts.length === 0 ? "*" : namedHosts.join(",");
  }
  // The real server's `+ N more` also counts the rules without a host.
  return `${namedHosts.slice(0, ITEMS_SHOWN_MAX).join(",")} + ${String(hosts.length - ITEMS_SHOWN_MAX)} more...`;
}

function parametersCell(ingressClass: JsonObject): string {
  const parameters = objectAt(ingressClass, "spec", "parameters");
  if (parameters === undefined) return "<none>";
  const group = textAt(parameters, "apiGroup");
  const kind = textAt(parameters, "kind") ?? "";
  const name = textAt(parameters, "name") ?? "";
  return group === undefined ? `${kind}/${name}` : `${kind}.${group}/${name}`;
}

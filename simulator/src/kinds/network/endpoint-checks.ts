import { isIPv4, isIPv6 } from "node:net";
import { type JsonObject, listAt, numberAt, textAt } from "../../../../src/core/object/json.ts";
import { duplicate, type Fault, invalid, notSupported, required } from "../../base/fault.ts";
import { address, labelName, subdomainName } from "../../base/name-syntax.ts";
import {
  choiceFaults,
  itemFaults,
  optionalFaults,
  PROTOCOLS,
  portNumberFaults,
} from "../syntax/field-checks.ts";
import { specialAddressFaults } from "./service-checks.ts";

const ADDRESS_TYPES = ["FQDN", "IPv4", "IPv6"];

/** @see https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/ */
export function endpointSliceFaults(object: JsonObject): readonly Fault[] {
  const type = textAt(object, "addressType") ?? "";
  const names = new Set<string>();
  return [
    ...addressTypeFaults(type),
    ...itemFaults(object, "endpoints", (endpoint, path) => {
      const addresses = listAt(endpoint, "addresses");
      const field = `${path}.addresses`;
      if (addresses.length === 0) return [required(field, "must contain at least 1 address")];
      return addresses.flatMap((each, index) =>
        sliceAddressFaults(typeof each === "string" ? each : "", field, { index, type }),
      );
    }),
    ...itemFaults(object, "ports", (port, path) => {
      const name = textAt(port, "name") ?? "";
      const isTaken = names.has(name);
      names.add(name);
      return [
        ...optionalFaults(port, `${path}.name`, labelName),
        ...(isTaken ? [duplicate(`${path}.name`, name)] : []),
        ...choiceFaults(port, `${path}.protocol`, PROTOCOLS),
      ];
    }),
  ];
}

/** Validates the legacy Endpoints kind. */
export function endpointsFaults(object: JsonObject): readonly Fault[] {
  return itemFaults(object, "subsets", (subset, path) => {
    const ready = listAt(subset, "addresses");
    const isEmpty = ready.length + listAt(subset, "notReadyAddresses").length === 0;
    const isNamed = listAt(subset, "ports").length > 1;
    return [
      ...(isEmpty ? [required(path, "must specify `addresses` or `notReadyAddresses`")] : []),
      ...itemFaults(subset, `${path}.addresses`, endpointAddressFaults),
      ...itemFaults(subset, `${path}.notReadyAddresses`, endpointAddressFaults),
      ...itemFaults(subset, `${path}.ports`, (port, at) => {
        const name = textAt(port, "name") ?? "";
        return [
          ...(name === "" && isNamed ? [required(`${at}.name`)] : []),
          ...optionalFaults(port, `${at}.name`, labelName),
          ...portNumberFaults(`${at}.port`, numberAt(port, "port") ?? 0),
          ...choiceFaults(port, `${at}.protocol`, PROTOCOLS),
        ];
      }),
    ];
  });
}

function addressTypeFaults(type: string): readonly Fault[] {
  if (type === "") return [required("addressType")];
  return ADDRESS_TYPES.includes(type) ? [] : [notSupported("addressType", type, ADDRESS_TYPES)];
}

function sliceAddressFaults(
  text: string,
  list: string,
  { index, type }: { readonly index: number; readonly type: string },
): readonly Fault[] {
  const at = `${list}[${index}]`;
  if (type === "FQDN") return subdomainName(text).map((each) => invalid(at, text, each));
  const faults = address(text).map((each) => invalid(at, text, each));
  if (faults.length > 0 || !ADDRESS_TYPES.includes(type)) return faults;
  const isOfType = type === "IPv4" ? isIPv4(text) : isIPv6(text);
  return isOfType
    ? specialAddressFaults(text, at)
    : [invalid(list, text, `must be an ${type} address`)];
}

function endpointAddressFaults(endpoint: JsonObject, at: string): readonly Fault[] {
  const ip = textAt(endpoint, "ip") ?? "";
  const faults = address(ip).map((each) => invalid(`${at}.ip`, ip, each));
  return faults.length > 0
    ? [...faults, invalid(`${at}.ip`, ip, "must be a valid IP address")]
    : specialAddressFaults(ip, `${at}.ip`);
}

import { isIPv4, isIPv6 } from "node:net";
import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  duplicate,
  type FieldError,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { dnsLabelErrors, dnsSubdomainErrors, ipAddressErrors } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  optionalStringErrors,
  PROTOCOLS,
  portNumberErrors,
} from "../syntax/field-checks.ts";
import { specialAddressErrors } from "./service-checks.ts";

const ADDRESS_TYPES = ["FQDN", "IPv4", "IPv6"];

/** @see https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/ */
export function endpointSliceErrors(object: JsonObject): readonly FieldError[] {
  const type = textAt(object, "addressType") ?? "";
  const seenPortNames = new Set<string>();
  return [
    ...addressTypeErrors(type),
    ...itemErrors(object, "endpoints", (endpoint, path) => {
      const addresses = listAt(endpoint, "addresses");
      const field = `${path}.addresses`;
      if (addresses.length === 0) return [required(field, "must contain at least 1 address")];
      return addresses.flatMap((each, index) =>
        sliceAddressErrors(typeof each === "string" ? each : "", field, { index, type }),
      );
    }),
    ...itemErrors(object, "ports", (port, path) => {
      const name = textAt(port, "name") ?? "";
      const isDuplicate = seenPortNames.has(name);
      seenPortNames.add(name);
      return [
        ...optionalStringErrors(port, `${path}.name`, dnsLabelErrors),
        ...(isDuplicate ? [duplicate(`${path}.name`, name)] : []),
        ...enumErrors(port, `${path}.protocol`, PROTOCOLS),
      ];
    }),
  ];
}

/** Validates the legacy Endpoints kind. */
export function endpointsErrors(object: JsonObject): readonly FieldError[] {
  return itemErrors(object, "subsets", (subset, path) => {
    const readyAddresses = listAt(subset, "addresses");
    const isEmpty = readyAddresses.length + listAt(subset, "notReadyAddresses").length === 0;
    const requiresPortNames = listAt(subset, "ports").length > 1;
    return [
      ...(isEmpty ? [required(path, "must specify `addresses` or `notReadyAddresses`")] : []),
      ...itemErrors(subset, `${path}.addresses`, endpointAddressErrors),
      ...itemErrors(subset, `${path}.notReadyAddresses`, endpointAddressErrors),
      ...itemErrors(subset, `${path}.ports`, (port, fieldPath) => {
        const name = textAt(port, "name") ?? "";
        return [
          ...(name === "" && requiresPortNames ? [required(`${fieldPath}.name`)] : []),
          ...optionalStringErrors(port, `${fieldPath}.name`, dnsLabelErrors),
          ...portNumberErrors(`${fieldPath}.port`, numberAt(port, "port") ?? 0),
          ...enumErrors(port, `${fieldPath}.protocol`, PROTOCOLS),
        ];
      }),
    ];
  });
}

function addressTypeErrors(type: string): readonly FieldError[] {
  if (type === "") return [required("addressType")];
  return ADDRESS_TYPES.includes(type) ? [] : [notSupported("addressType", type, ADDRESS_TYPES)];
}

function sliceAddressErrors(
  address: string,
  listPath: string,
  { index, type }: { readonly index: number; readonly type: string },
): readonly FieldError[] {
  const fieldPath = `${listPath}[${index}]`;
  if (type === "FQDN") {
    return dnsSubdomainErrors(address).map((each) => invalid(fieldPath, address, each));
  }
  const errors = ipAddressErrors(address).map((each) => invalid(fieldPath, address, each));
  if (errors.length > 0 || !ADDRESS_TYPES.includes(type)) return errors;
  const matchesAddressType = type === "IPv4" ? isIPv4(address) : isIPv6(address);
  return matchesAddressType
    ? specialAddressErrors(address, fieldPath)
    : [invalid(listPath, address, `must be an ${type} address`)];
}

function endpointAddressErrors(endpoint: JsonObject, fieldPath: string): readonly FieldError[] {
  const ip = textAt(endpoint, "ip") ?? "";
  const errors = ipAddressErrors(ip).map((each) => invalid(`${fieldPath}.ip`, ip, each));
  return errors.length > 0
    ? [...errors, invalid(`${fieldPath}.ip`, ip, "must be a valid IP address")]
    : specialAddressErrors(ip, `${fieldPath}.ip`);
}

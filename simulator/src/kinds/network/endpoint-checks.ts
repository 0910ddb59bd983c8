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
import { address, labelName, subdomainName } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  optionalErrors,
  PROTOCOLS,
  portNumberErrors,
} from "../syntax/field-checks.ts";
import { specialAddressErrors } from "./service-checks.ts";

const ADDRESS_TYPES = ["FQDN", "IPv4", "IPv6"];

/** @see https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/ */
export function endpointSliceErrors(object: JsonObject): readonly FieldError[] {
  const type = textAt(object, "addressType") ?? "";
  const names = new Set<string>();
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
      const isDuplicate = names.has(name);
      names.add(name);
      return [
        ...optionalErrors(port, `${path}.name`, labelName),
        ...(isDuplicate ? [duplicate(`${path}.name`, name)] : []),
        ...enumErrors(port, `${path}.protocol`, PROTOCOLS),
      ];
    }),
  ];
}

/** Validates the legacy Endpoints kind. */
export function endpointsErrors(object: JsonObject): readonly FieldError[] {
  return itemErrors(object, "subsets", (subset, path) => {
    const ready = listAt(subset, "addresses");
    const isEmpty = ready.length + listAt(subset, "notReadyAddresses").length === 0;
    const isNamed = listAt(subset, "ports").length > 1;
    return [
      ...(isEmpty ? [required(path, "must specify `addresses` or `notReadyAddresses`")] : []),
      ...itemErrors(subset, `${path}.addresses`, endpointAddressErrors),
      ...itemErrors(subset, `${path}.notReadyAddresses`, endpointAddressErrors),
      ...itemErrors(subset, `${path}.ports`, (port, at) => {
        const name = textAt(port, "name") ?? "";
        return [
          ...(name === "" && isNamed ? [required(`${at}.name`)] : []),
          ...optionalErrors(port, `${at}.name`, labelName),
          ...portNumberErrors(`${at}.port`, numberAt(port, "port") ?? 0),
          ...enumErrors(port, `${at}.protocol`, PROTOCOLS),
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
  text: string,
  list: string,
  { index, type }: { readonly index: number; readonly type: string },
): readonly FieldError[] {
  const at = `${list}[${index}]`;
  if (type === "FQDN") return subdomainName(text).map((each) => invalid(at, text, each));
  const errors = address(text).map((each) => invalid(at, text, each));
  if (errors.length > 0 || !ADDRESS_TYPES.includes(type)) return errors;
  const isOfType = type === "IPv4" ? isIPv4(text) : isIPv6(text);
  return isOfType
    ? specialAddressErrors(text, at)
    : [invalid(list, text, `must be an ${type} address`)];
}

function endpointAddressErrors(endpoint: JsonObject, at: string): readonly FieldError[] {
  const ip = textAt(endpoint, "ip") ?? "";
  const errors = address(ip).map((each) => invalid(`${at}.ip`, ip, each));
  return errors.length > 0
    ? [...errors, invalid(`${at}.ip`, ip, "must be a valid IP address")]
    : specialAddressErrors(ip, `${at}.ip`);
}

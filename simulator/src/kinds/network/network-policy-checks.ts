import { BlockList, isIP } from "node:net";
import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { cidrErrors } from "../../base/name-syntax.ts";
import { enumErrors, itemErrors, objectErrors, portErrors } from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const POLICY_TYPES = ["Ingress", "Egress"];

const PROTOCOLS = ["TCP", "UDP", "SCTP"];

/** @see https://kubernetes.io/docs/concepts/services-networking/network-policies/ */
export function networkPolicyErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const types = listAt(spec, "policyTypes");
  const field = "spec.policyTypes";
  return [
    ...selectorErrors(objectAt(spec, "podSelector") ?? {}, "spec.podSelector"),
    ...itemErrors(spec, "spec.ingress", (rule, path) => ruleErrors(rule, path, "from")),
    ...itemErrors(spec, "spec.egress", (rule, path) => ruleErrors(rule, path, "to")),
    ...(types.length > POLICY_TYPES.length
      ? [invalid(field, types, "may not specify more than two policyTypes")]
      : types.flatMap((each, index) =>
          POLICY_TYPES.some((type) => type === each)
            ? []
            : [notSupported(`${field}[${index}]`, each, POLICY_TYPES)],
        )),
  ];
}

function ruleErrors(
  rule: JsonObject,
  fieldPath: string,
  peersField: string,
): readonly FieldError[] {
  return [
    ...itemErrors(rule, `${fieldPath}.ports`, policyPortErrors),
    ...itemErrors(rule, `${fieldPath}.${peersField}`, peerErrors),
  ];
}

function policyPortErrors(port: JsonObject, fieldPath: string): readonly FieldError[] {
  const portNumberOrName = port["port"];
  return [
    ...enumErrors(port, `${fieldPath}.protocol`, PROTOCOLS),
    ...(portNumberOrName === undefined ? [] : portErrors(`${fieldPath}.port`, portNumberOrName)),
    ...endPortErrors(port, `${fieldPath}.endPort`),
  ];
}

function endPortErrors(port: JsonObject, fieldPath: string): readonly FieldError[] {
  const { port: start, endPort: end } = port;
  if (end === undefined) return [];
  if (start === undefined) {
    return [invalid(fieldPath, end, "may not be specified when `port` is not specified")];
  }
  if (typeof start === "string") {
    return [invalid(fieldPath, end, "may not be specified when `port` is non-numeric")];
  }
  return Number(end) < Number(start)
    ? [invalid(fieldPath, start, "must be greater than or equal to `port`")]
    : [];
}

function peerErrors(peer: JsonObject, fieldPath: string): readonly FieldError[] {
  const block = objectAt(peer, "ipBlock");
  const podSelector = objectAt(peer, "podSelector");
  const namespaceSelector = objectAt(peer, "namespaceSelector");
  const peerKindCount = [block, podSelector, namespaceSelector].filter(
    (each) => each !== undefined,
  ).length;
  if (peerKindCount === 0) return [required(fieldPath, "must specify a peer")];
  if (block !== undefined && peerKindCount > 1) {
    return [forbidden(fieldPath, "may not specify both ipBlock and another peer")];
  }
  return [
    ...objectErrors(peer, `${fieldPath}.podSelector`, selectorErrors),
    ...objectErrors(peer, `${fieldPath}.namespaceSelector`, selectorErrors),
    ...objectErrors(peer, `${fieldPath}.ipBlock`, ipBlockErrors),
  ];
}

function ipBlockErrors(block: JsonObject, fieldPath: string): readonly FieldError[] {
  const range = textAt(block, "cidr") ?? "";
  if (range === "") return [required(`${fieldPath}.cidr`)];
  const errors = cidrErrors(range).map((each) => invalid(`${fieldPath}.cidr`, range, each));
  if (errors.length > 0) return errors;
  return listAt(block, "except").flatMap((each, index) => {
    const subnet = typeof each === "string" ? each : "";
    const field = `${fieldPath}.except[${index}]`;
    const syntaxErrors = cidrErrors(subnet).map((error) => invalid(field, subnet, error));
    if (syntaxErrors.length > 0 || isWithinRange(subnet, range)) return syntaxErrors;
    return [invalid(field, subnet, "must be a strict subset of `cidr`")];
  });
}

/** Whether a CIDR range is a strict subset of another. Both must be valid. */
export function isWithinRange(subnet: string, range: string): boolean {
  const [address = "", prefixLength = "0"] = subnet.split("/");
  const [start = "", rangePrefixLength = "0"] = range.split("/");
  const family = isIP(start) === 6 ? "ipv6" : "ipv4";
  if (isIP(address) !== isIP(start) || Number(prefixLength) <= Number(rangePrefixLength)) {
    return false;
  }
  const list = new BlockList();
  list.addSubnet(start, Number(rangePrefixLength), family);
  return list.check(address, family);
}

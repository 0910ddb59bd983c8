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
import { addressRange } from "../../base/name-syntax.ts";
import { enumErrors, itemErrors, objectErrors, portErrors } from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const TYPES = ["Ingress", "Egress"];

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
    ...(types.length > TYPES.length
      ? [invalid(field, types, "may not specify more than two policyTypes")]
      : types.flatMap((each, index) =>
          TYPES.some((type) => type === each)
            ? []
            : [notSupported(`${field}[${index}]`, each, TYPES)],
        )),
  ];
}

function ruleErrors(rule: JsonObject, at: string, peers: string): readonly FieldError[] {
  return [
    ...itemErrors(rule, `${at}.ports`, policyPortErrors),
    ...itemErrors(rule, `${at}.${peers}`, peerErrors),
  ];
}

function policyPortErrors(port: JsonObject, at: string): readonly FieldError[] {
  const number = port["port"];
  return [
    ...enumErrors(port, `${at}.protocol`, PROTOCOLS),
    ...(number === undefined ? [] : portErrors(`${at}.port`, number)),
    ...endPortErrors(port, `${at}.endPort`),
  ];
}

function endPortErrors(port: JsonObject, at: string): readonly FieldError[] {
  const { port: start, endPort: end } = port;
  if (end === undefined) return [];
  if (start === undefined) {
    return [invalid(at, end, "may not be specified when `port` is not specified")];
  }
  if (typeof start === "string") {
    return [invalid(at, end, "may not be specified when `port` is non-numeric")];
  }
  return Number(end) < Number(start)
    ? [invalid(at, start, "must be greater than or equal to `port`")]
    : [];
}

function peerErrors(peer: JsonObject, at: string): readonly FieldError[] {
  const block = objectAt(peer, "ipBlock");
  const pods = objectAt(peer, "podSelector");
  const namespaces = objectAt(peer, "namespaceSelector");
  const count = [block, pods, namespaces].filter((each) => each !== undefined).length;
  if (count === 0) return [required(at, "must specify a peer")];
  if (block !== undefined && count > 1) {
    return [forbidden(at, "may not specify both ipBlock and another peer")];
  }
  return [
    ...objectErrors(peer, `${at}.podSelector`, selectorErrors),
    ...objectErrors(peer, `${at}.namespaceSelector`, selectorErrors),
    ...objectErrors(peer, `${at}.ipBlock`, blockErrors),
  ];
}

function blockErrors(block: JsonObject, at: string): readonly FieldError[] {
  const range = textAt(block, "cidr") ?? "";
  if (range === "") return [required(`${at}.cidr`)];
  const errors = addressRange(range).map((each) => invalid(`${at}.cidr`, range, each));
  if (errors.length > 0) return errors;
  return listAt(block, "except").flatMap((each, index) => {
    const part = typeof each === "string" ? each : "";
    const field = `${at}.except[${index}]`;
    const wrong = addressRange(part).map((error) => invalid(field, part, error));
    if (wrong.length > 0 || isWithinRange(part, range)) return wrong;
    return [invalid(field, part, "must be a strict subset of `cidr`")];
  });
}

/** Whether a CIDR range is a strict subset of another. Both must be valid. */
export function isWithinRange(part: string, range: string): boolean {
  const [address = "", bits = "0"] = part.split("/");
  const [start = "", size = "0"] = range.split("/");
  const family = isIP(start) === 6 ? "ipv6" : "ipv4";
  if (isIP(address) !== isIP(start) || Number(bits) <= Number(size)) return false;
  const list = new BlockList();
  list.addSubnet(start, Number(size), family);
  return list.check(address, family);
}

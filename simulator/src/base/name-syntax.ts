import { isIP } from "node:net";

/** The maximum length of a DNS subdomain, in bytes. */
const SUBDOMAIN_LENGTH_MAX = 253;

const SUBDOMAIN = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

const SUBDOMAIN_MESSAGE =
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')";

function isSubdomain(text: string): boolean {
  return SUBDOMAIN.test(text);
}

/** Validates a DNS subdomain, which is the form of most object names and of label prefixes. */
export function dnsSubdomainErrors(text: string): readonly string[] {
  return [
    ...maxLengthErrors(text, SUBDOMAIN_LENGTH_MAX),
    ...(isSubdomain(text) ? [] : [SUBDOMAIN_MESSAGE]),
  ];
}

function maxLengthErrors(text: string, max: number): readonly string[] {
  return Buffer.byteLength(text) > max ? [`must be no more than ${String(max)} characters`] : [];
}

/** The maximum length of a label's name part and of its value, in bytes. */
const QUALIFIED_NAME_LENGTH_MAX = 63;

const QUALIFIED_NAME = /^(?:[A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]$/;
const LABEL_VALUE = /^(?:(?:[A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$/;

const QUALIFIED_NAME_MESSAGE =
  "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')";
const LABEL_VALUE_MESSAGE =
  "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')";

/**
 * Validates a label key. Like all validators here, it returns the API server's messages, or none
 * for valid input.
 * @see
 * https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#syntax-and-character-set
 */
export function labelKeyErrors(key: string): readonly string[] {
  const parts = key.split("/");
  if (parts.length > 2) {
    return [
      `a qualified name ${QUALIFIED_NAME_MESSAGE} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`,
    ];
  }
  const name = parts.at(-1) ?? "";
  const prefix = parts.length === 2 ? parts[0] : undefined;
  return [...prefixPartErrors(prefix), ...namePartErrors(name)];
}

export function labelValueErrors(value: string): readonly string[] {
  return [
    ...maxLengthErrors(value, QUALIFIED_NAME_LENGTH_MAX),
    ...(LABEL_VALUE.test(value) ? [] : [LABEL_VALUE_MESSAGE]),
  ];
}

function prefixPartErrors(prefix: string | undefined): string[] {
  if (prefix === undefined) return [];
  if (prefix === "") return ["prefix part must be non-empty"];
  return dnsSubdomainErrors(prefix).map((error) => `prefix part ${error}`);
}

function namePartErrors(name: string): string[] {
  const errors =
    name === "" ? ["must be non-empty"] : maxLengthErrors(name, QUALIFIED_NAME_LENGTH_MAX);
  const allErrors = QUALIFIED_NAME.test(name) ? errors : [...errors, QUALIFIED_NAME_MESSAGE];
  return allErrors.map((error) => `name part ${error}`);
}

const DNS_LABEL = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/;
const DNS_1035_LABEL = /^[a-z]([-a-z0-9]*[a-z0-9])?$/;
const SEARCH_DOMAIN = /^_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*$/;
const WILDCARD = /^\*\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const CONFIG_KEY = /^[-._a-zA-Z0-9]+$/;
const HEADER_NAME = /^[-A-Za-z0-9]+$/;
/** Printable ASCII characters, except `=`. */
const ENV_VAR_NAME = /^[ -<>-~]+$/;
const CIDR = /^(?<address>[^/]+)\/(?<bits>\d{1,3})$/;

const DNS_LABEL_LENGTH_MAX = 63;
const PORT_NAME_LENGTH_MAX = 15;

const DNS_LABEL_MESSAGE =
  "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')";
const DNS_1035_LABEL_MESSAGE =
  "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or 'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')";
const SEARCH_DOMAIN_MESSAGE =
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used for validation is '_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*')";
const WILDCARD_MESSAGE =
  "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character (e.g. '*.example.com', regex used for validation is '\\*\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')";
const CONFIG_KEY_MESSAGE =
  "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')";
const HEADER_MESSAGE =
  "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. 'X-Header-Name', regex used for validation is '[-A-Za-z0-9]+')";
const ENV_VAR_NAME_MESSAGE =
  "a valid environment variable name must consist only of printable ASCII characters other than '='";

/**
 * Validates a DNS label, such as the name of a container, volume or namespace.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/names/
 */
export function dnsLabelErrors(text: string): readonly string[] {
  const error = isSubdomain(text) ? "must not contain dots" : DNS_LABEL_MESSAGE;
  return [
    ...maxLengthErrors(text, DNS_LABEL_LENGTH_MAX),
    ...errorUnless(DNS_LABEL.test(text), error),
  ];
}

/** Validates a Service name, which must start with a letter. */
export function dns1035LabelErrors(text: string): readonly string[] {
  return [
    ...maxLengthErrors(text, DNS_LABEL_LENGTH_MAX),
    ...errorUnless(DNS_1035_LABEL.test(text), DNS_1035_LABEL_MESSAGE),
  ];
}

/** Validates a URL path segment, which is the minimum rule for every object name. */
export function pathSegmentErrors(text: string): readonly string[] {
  if (text === "." || text === "..") return [`may not be '${text}'`];
  return ["/", "%"].flatMap((part) => (text.includes(part) ? [`may not contain '${part}'`] : []));
}

/** Validates a DNS search domain, which may contain underscores. */
export function searchDomainErrors(text: string): readonly string[] {
  return [
    ...maxLengthErrors(text, SUBDOMAIN_LENGTH_MAX),
    ...errorUnless(SEARCH_DOMAIN.test(text), SEARCH_DOMAIN_MESSAGE),
  ];
}

/** Validates a wildcard host such as `*.example.com`. */
export function wildcardDomainErrors(text: string): readonly string[] {
  return [
    ...maxLengthErrors(text, SUBDOMAIN_LENGTH_MAX),
    ...errorUnless(WILDCARD.test(text), WILDCARD_MESSAGE),
  ];
}

export function portNameErrors(text: string): readonly string[] {
  return [
    ...(text.length > PORT_NAME_LENGTH_MAX
      ? [`must be no more than ${PORT_NAME_LENGTH_MAX} characters`]
      : []),
    ...errorUnless(
      /^[-A-Za-z0-9]*$/.test(text),
      "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)",
    ),
    ...errorUnless(/[a-z]/.test(text), "must contain at least one letter (a-z)"),
    ...errorUnless(!text.includes("--"), "must not contain consecutive hyphens"),
    ...errorUnless(!/^-|-$/.test(text), "must not begin or end with a hyphen"),
  ];
}

/** Validates a key of a ConfigMap or Secret. */
export function configMapKeyErrors(text: string): readonly string[] {
  return [
    ...maxLengthErrors(text, SUBDOMAIN_LENGTH_MAX),
    ...errorUnless(CONFIG_KEY.test(text), CONFIG_KEY_MESSAGE),
    ...(text === "." || text === ".." ? [`must not be '${text}'`] : []),
    ...(text.startsWith("..") && text !== ".." ? ["must not start with '..'"] : []),
  ];
}

export function httpHeaderNameErrors(text: string): readonly string[] {
  return errorUnless(HEADER_NAME.test(text), HEADER_MESSAGE);
}

export function envVarNameErrors(text: string): readonly string[] {
  return errorUnless(ENV_VAR_NAME.test(text), ENV_VAR_NAME_MESSAGE);
}

export function ipAddressErrors(text: string): readonly string[] {
  return errorUnless(
    isIP(text) !== 0,
    "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)",
  );
}

export function cidrErrors(text: string): readonly string[] {
  const parts = CIDR.exec(text)?.groups;
  const family = isIP(parts?.["address"] ?? "");
  const isValidCidr = family !== 0 && Number(parts?.["bits"]) <= (family === 4 ? 32 : 128);
  return errorUnless(
    isValidCidr,
    "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)",
  );
}

/** Validates a path within a volume. */
export function relativePathErrors(text: string): readonly string[] {
  return [
    ...errorUnless(!text.startsWith("/"), "must be a relative path"),
    ...backstepErrors(text),
  ];
}

/** Rejects a path with a `..` segment. */
export function backstepErrors(text: string): readonly string[] {
  return errorUnless(!text.split("/").includes(".."), "must not contain '..'");
}

function errorUnless(isValid: boolean, message: string): readonly string[] {
  return isValid ? [] : [message];
}

import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, required, tooManyBytes } from "../../base/field-error.ts";
import { configMapKeyErrors } from "../../base/name-syntax.ts";

/** The maximum total size of a ConfigMap's or Secret's values, in bytes. */
const DATA_BYTES_MAX = 1_048_576;

const ACCOUNT_NAME_ANNOTATION = "kubernetes.io/service-account.name";

export function configMapErrors(object: JsonObject): readonly FieldError[] {
  const data = objectAt(object, "data") ?? {};
  const binaryData = objectAt(object, "binaryData") ?? {};
  const size = sizeOf(data, "utf8") + sizeOf(binaryData, "base64");
  return [
    ...sortedKeys(data).flatMap((key) => [
      ...configMapKeyErrors(key).map((each) => invalid(`data[${key}]`, key, each)),
      ...(Object.hasOwn(binaryData, key)
        ? [invalid(`data[${key}]`, key, "duplicate of key present in binaryData")]
        : []),
    ]),
    ...sortedKeys(binaryData).flatMap((key) =>
      configMapKeyErrors(key).map((each) => invalid(`binaryData[${key}]`, key, each)),
    ),
    // "[]" is how the real server prints an empty field path.
    ...sizeErrors(size, "[]"),
  ];
}

/** @see https://kubernetes.io/docs/concepts/configuration/secret/#secret-types */
export function secretErrors(object: JsonObject): readonly FieldError[] {
  const data = objectAt(object, "data") ?? {};
  return [
    ...sortedKeys(data).flatMap((key) =>
      configMapKeyErrors(key).map((each) => invalid(`data[${key}]`, key, each)),
    ),
    ...sizeErrors(sizeOf(data, "base64"), "data"),
    ...secretTypeErrors(object, data),
  ];
}

type SecretTypeCheck = (data: JsonObject, object: JsonObject) => readonly FieldError[];

const SECRET_TYPE_CHECKS: ReadonlyMap<string, SecretTypeCheck> = new Map<string, SecretTypeCheck>([
  ["kubernetes.io/service-account-token", serviceAccountTokenErrors],
  ["kubernetes.io/dockercfg", (data) => jsonErrors(data, ".dockercfg")],
  ["kubernetes.io/dockerconfigjson", (data) => jsonErrors(data, ".dockerconfigjson")],
  ["kubernetes.io/basic-auth", basicAuthErrors],
  ["kubernetes.io/ssh-auth", sshAuthErrors],
  [
    "kubernetes.io/tls",
    (data) => ["tls.crt", "tls.key"].flatMap((key) => requiredKeyErrors(data, key)),
  ],
]);

function secretTypeErrors(object: JsonObject, data: JsonObject): readonly FieldError[] {
  return SECRET_TYPE_CHECKS.get(textAt(object, "type") ?? "")?.(data, object) ?? [];
}

function serviceAccountTokenErrors(_data: JsonObject, object: JsonObject): readonly FieldError[] {
  const name = textAt(object, "metadata", "annotations", ACCOUNT_NAME_ANNOTATION) ?? "";
  return name === "" ? [required(`metadata.annotations[${ACCOUNT_NAME_ANNOTATION}]`)] : [];
}

function basicAuthErrors(data: JsonObject): readonly FieldError[] {
  const hasCredentials = Object.hasOwn(data, "username") || Object.hasOwn(data, "password");
  return hasCredentials ? [] : [required("data[username]"), required("data[password]")];
}

function sshAuthErrors(data: JsonObject): readonly FieldError[] {
  const key = textAt(data, "ssh-privatekey") ?? "";
  return key === "" ? [required("data[ssh-privatekey]")] : [];
}

function requiredKeyErrors(data: JsonObject, key: string): readonly FieldError[] {
  return Object.hasOwn(data, key) ? [] : [required(`data[${key}]`)];
}

function jsonErrors(data: JsonObject, key: string): readonly FieldError[] {
  const encoded = textAt(data, key);
  if (encoded === undefined) return [required(`data[${key}]`)];
  const error = jsonError(Buffer.from(encoded, "base64").toString("utf8"));
  return error === undefined ? [] : [invalid(`data[${key}]`, "<secret contents redacted>", error)];
}

/** An approximation of Go's error message for invalid JSON, or `undefined` if it is valid. */
function jsonError(json: string): string | undefined {
  try {
    JSON.parse(json);
    return undefined;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const firstCharacter = json.trim().slice(0, 1);
    if (firstCharacter === "") return "unexpected end of JSON input";
    return /[[{"\d-]/.test(firstCharacter)
      ? "invalid JSON"
      : `invalid character '${firstCharacter}' looking for beginning of value`;
  }
}

function sizeOf(data: JsonObject, encoding: "utf8" | "base64"): number {
  return Object.values(data)
    .map((each) => (typeof each === "string" ? Buffer.byteLength(each, encoding) : 0))
    .reduce((sum, each) => sum + each, 0);
}

function sizeErrors(size: number, field: string): readonly FieldError[] {
  return size <= DATA_BYTES_MAX ? [] : [tooManyBytes(field, DATA_BYTES_MAX)];
}

function sortedKeys(data: JsonObject): readonly string[] {
  return Object.keys(data).toSorted();
}

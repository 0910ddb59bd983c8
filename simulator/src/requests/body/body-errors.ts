import {
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { invalid, invalidObject } from "../../base/field-error.ts";
import type { StatusError } from "../../base/status-error.ts";
import { type Catalogue, typeMetaOf } from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { BodyType } from "./body-type.ts";
import { scanJson } from "./json-scan.ts";
import { nonObjectType, objectOf } from "./parsed-body.ts";

const VERSION_STRUCT = String.raw`struct { APIVersion string "json:\"apiVersion,omitempty\""; Kind string "json:\"kind,omitempty\"" }`;

/** The error if apiVersion and kind cannot be read, or `undefined`. */
export function typeMetaDecodeError(value: Json): string | undefined {
  const shape = nonObjectType(value);
  if (shape !== undefined) {
    return typeMetaError(`json: cannot unmarshal ${shape} into Go value of type ${VERSION_STRUCT}`);
  }
  for (const field of ["apiVersion", "kind"]) {
    const written = objectOf(value)[field];
    if (written === undefined || written === null || typeof written === "string") continue;
    const what = isJsonObject(written) ? "object" : (nonObjectType(written) ?? "");
    return typeMetaError(
      `json: cannot unmarshal ${what} into Go struct field .${field} of type string`,
    );
  }
  const apiVersion = textAt(value, "apiVersion") ?? "";
  return apiVersion.split("/").length > 2
    ? `unexpected GroupVersion string: ${apiVersion}`
    : undefined;
}

/** The real server's message for invalid JSON whose kind is not known yet. */
export function typeMetaError(reason: string): string {
  return `couldn't get version/kind; json parse error: ${reason}`;
}

/** The error if an object declares another type than the expected built-in one, or `undefined`. */
export function typeMismatchError(
  written: JsonObject,
  { type, catalogue }: { type: BodyType; catalogue: Catalogue },
): string | undefined {
  const { kind, apiVersion } = typeMetaOf(written);
  if (kind === type.kind && apiVersion === apiVersionOf(type)) return undefined;
  const [version = "", group = ""] = apiVersion.split("/").toReversed();
  const unknown = `converting (${version}.${kind}) to (${internalName(type)}): unknown conversion`;
  if (isList({ group, version, kind }, catalogue)) return unknown;
  const known = catalogue.ofKind({ group, version, kind });
  if (known === undefined || known.isCustom) {
    return `no kind "${kind}" is registered for version "${apiVersion}" in scheme "pkg/runtime/scheme.go:110"`;
  }
  // The real server decodes it as its declared type before it notices the mismatch.
  const { wrong: error } = decodeObject(written, known.schema);
  return error ?? unknown;
}

/** Whether it is `List`, or the list kind of a built-in kind. */
function isList(
  { group, version, kind }: { group: string; version: string; kind: string },
  catalogue: Catalogue,
): boolean {
  if (kind === "List" && group === "" && version === "v1") return true;
  return catalogue
    .resources()
    .some(
      (each) =>
        !each.isCustom &&
        each.listKind === kind &&
        each.group === group &&
        each.version === version,
    );
}

/** The real server's message for a custom object without a kind. */
export function missingKind(text: string): string {
  return `Object 'Kind' is missing in '${text}'`;
}

/** The error for a custom object of another kind. */
export function wrongKind(
  object: JsonObject,
  { type, kind }: { type: Pick<BodyType, "group" | "kind">; kind: string },
): StatusError {
  const name = textAt(object, "metadata", "name") ?? "";
  return invalidObject({ group: type.group, kind, name }, [
    invalid("kind", kind, `must be ${type.kind}`),
  ]);
}

/** The real server's internal type name: `apps.Deployment`. */
function internalName({ group, kind }: BodyType): string {
  const [folder = ""] = (group === "" ? "core" : group).split(".");
  return `${folder}.${kind}`;
}

/** The unknown and duplicate fields of a body. */
interface StrictFindings {
  /** The JSON body, for ordering the errors. Empty for YAML. */
  readonly text: string;
  readonly unknownFields: readonly string[];
  readonly duplicates: ReadonlyMap<string, number>;
  /** Custom resources are pruned only after decoding, which changes the order of errors. */
  readonly isCustom: boolean;
}

/** `unknown field …` and `duplicate field …`, in the order in which the server finds them. */
export function strictErrors(strictFindings: StrictFindings): readonly string[] {
  const { unknownFields } = strictFindings;
  const duplicates = strictFindings.isCustom
    ? strictFindings.duplicates
    : duplicatesInKnownFields(strictFindings);
  const unknown = unknownFields.map((field) => `unknown field "${field}"`);
  const duplicate = duplicateErrors(duplicates);
  if (unknown.length === 0) return duplicate;
  if (strictFindings.isCustom) return [...duplicate, ...unknown];
  return duplicate.length + unknown.length === 1 || strictFindings.text === ""
    ? [...unknown, ...duplicate]
    : inOrderOfText({ ...strictFindings, duplicates });
}

/** `duplicate field …` for each repeated key. */
export function duplicateErrors(duplicates: ReadonlyMap<string, number>): readonly string[] {
  return [...duplicates.keys()].map((field) => `duplicate field "${field}"`);
}

/**
 * Drops duplicates inside unknown fields, into which the decoder for built-in kinds does not
 * descend.
 */
function duplicatesInKnownFields({
  unknownFields,
  duplicates,
}: StrictFindings): ReadonlyMap<string, number> {
  if (duplicates.size === 0) return duplicates;
  return new Map(
    [...duplicates].filter(
      ([path]) =>
        !unknownFields.some(
          (field) => path.startsWith(`${field}.`) || path.startsWith(`${field}[`),
        ),
    ),
  );
}

/** Sorts the errors by their position in the body. */
function inOrderOfText({ text, unknownFields, duplicates }: StrictFindings): readonly string[] {
  const { offsets } = scanJson(text, { withOffsets: true });
  const found = [
    ...unknownFields.map((field) => ({
      text: `unknown field "${field}"`,
      at: offsets.get(field) ?? 0,
    })),
    ...[...duplicates].map(([field, at]) => ({ text: `duplicate field "${field}"`, at })),
  ];
  return found.toSorted((a, b) => a.at - b.at).map((each) => each.text);
}

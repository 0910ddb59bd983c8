import {
  isJsonEqual,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../core/object/json.ts";
import { type Fault, forbidden, invalid, notSupported, required } from "../../base/fault.ts";
import { subdomainName } from "../../base/subdomain-name.ts";
import { quantityNanos } from "../model/quantity.ts";
import { choiceFaults, objectFaults, optionalFaults } from "../syntax/field-checks.ts";
import { selectorFaults } from "../syntax/selector.ts";

const ACCESS_MODES = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

const VOLUME_MODES = ["Block", "Filesystem"];

/** Faults of what a claim asks for. @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/ */
export function claimSpecFaults(spec: JsonObject, at: string): readonly Fault[] {
  const modes = listAt(spec, "accessModes");
  const storage = textAt(spec, "resources", "requests", "storage");
  return [
    ...(modes.length === 0
      ? [required(`${at}.accessModes`, "at least 1 access mode is required")]
      : []),
    ...objectFaults(spec, `${at}.selector`, selectorFaults),
    ...accessModeFaults(modes, `${at}.accessModes`),
    ...storageFaults(storage, `${at}.resources`),
    ...optionalFaults(spec, `${at}.storageClassName`, subdomainName),
    ...choiceFaults(spec, `${at}.volumeMode`, VOLUME_MODES),
  ];
}

/** Faults of how a volume is used, of a claim or of a volume. */
export function accessModeFaults(
  modes: JsonObject[string] | undefined,
  at: string,
): readonly Fault[] {
  const names = listAt(modes).map((each) => (typeof each === "string" ? each : ""));
  const isMixed = names.includes("ReadWriteOncePod") && names.length > 1;
  const text = "may not use ReadWriteOncePod with other access modes";
  return [
    ...names
      .filter((each) => !ACCESS_MODES.includes(each))
      .map((each) => notSupported(at, each, ACCESS_MODES)),
    ...(isMixed ? [forbidden(at, text)] : []),
  ];
}

function storageFaults(storage: string | undefined, at: string): readonly Fault[] {
  if (storage === undefined) return [required(`${at}[storage]`)];
  if (quantityNanos(storage) > 0n) return [];
  return [invalid(`${at}[storage]`, storage, "must be greater than zero")];
}

const IMMUTABLE =
  "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims";

/** A claim keeps what it asks for; once bound it may ask for more room. */
export function claimUpdateFaults(next: JsonObject, live: JsonObject): readonly Fault[] {
  const spec = objectAt(next, "spec") ?? {};
  const was = objectAt(live, "spec") ?? {};
  const isBound = textAt(live, "status", "phase") === "Bound";
  const isSame = isJsonEqual(fixedPart(spec, was, isBound), fixedPart(was, was, isBound));
  const isModeSame = isJsonEqual(spec["volumeMode"], was["volumeMode"]);
  return [
    ...(isSame ? [] : [forbidden("spec", IMMUTABLE)]),
    ...(isSame && isBound ? shrinkFaults(spec, was) : []),
    ...(isModeSame
      ? []
      : [invalid("volumeMode", spec["volumeMode"] ?? null, "field is immutable")]),
  ];
}

/** A volume may be named once, and a class where there was none. */
function fixedPart(spec: JsonObject, was: JsonObject, isBound: boolean): JsonObject {
  const resources = objectAt(spec, "resources") ?? {};
  const { requests: _, ...otherResources } = resources;
  const isNamed = was["volumeName"] !== undefined;
  const isClassed = was["storageClassName"] !== undefined;
  return {
    ...spec,
    resources: isBound ? otherResources : resources,
    volumeName: (isNamed ? spec["volumeName"] : undefined) ?? "",
    storageClassName: (isClassed ? spec["storageClassName"] : undefined) ?? "",
    ...(isBound ? { volumeAttributesClassName: "" } : {}),
  };
}

function shrinkFaults(spec: JsonObject, was: JsonObject): readonly Fault[] {
  const [size, before] = [spec, was].map((each) =>
    quantityNanos(textAt(each, "resources", "requests", "storage") ?? "0"),
  );
  if (size === undefined || before === undefined || size >= before) return [];
  return [
    forbidden("spec.resources.requests.storage", "field can not be less than status.capacity"),
  ];
}

import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../core/object/json.ts";
import { type Fault, invalid, notSupported } from "../../base/fault.ts";
import type { Strategy } from "../model/resource.ts";
import { portName } from "./name-syntax.ts";

/**
 * The faults of the items of a list of objects.
 * @param path - Of the list; its last part is the field's name in `owner`.
 */
export function itemFaults(
  owner: JsonObject,
  path: string,
  check: (item: JsonObject, at: string, index: number) => readonly Fault[],
): readonly Fault[] {
  return listAt(owner, fieldOf(path)).flatMap((each, index) =>
    isJsonObject(each) ? check(each, `${path}[${index}]`, index) : [],
  );
}

/** The faults of the texts of a list. */
export function textFaults(
  owner: JsonObject,
  path: string,
  syntax: (text: string) => readonly string[],
): readonly Fault[] {
  return listAt(owner, fieldOf(path)).flatMap((each, index) => {
    const text = typeof each === "string" ? each : "";
    return syntax(text).map((detail) => invalid(`${path}[${index}]`, text, detail));
  });
}

/** A text that is one of a few. A text that is left out is no fault here. */
export function choiceFaults(
  owner: JsonObject,
  path: string,
  choices: readonly string[],
): readonly Fault[] {
  const value = textAt(owner, fieldOf(path));
  if (value === undefined || choices.includes(value)) return [];
  return [notSupported(path, value, choices)];
}

/** A number that must not be negative. */
export function negativeFaults(owner: JsonObject, path: string): readonly Fault[] {
  const value = owner[fieldOf(path)];
  if (typeof value !== "number" || value >= 0) return [];
  return [invalid(path, value, "must be greater than or equal to 0")];
}

function fieldOf(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}

/** The check of a field that keeps its value. @param path - Such as `spec.selector`. */
export function fixed(path: string): Strategy["validateUpdate"] {
  const steps = path.split(".");
  return (next, live) => {
    const value = valueAt(next, ...steps);
    if (isJsonEqual(value ?? null, valueAt(live, ...steps) ?? null)) return [];
    const fault: Fault = { kind: "invalid", field: path, detail: "field is immutable" };
    return [value === undefined ? fault : { ...fault, value }];
  };
}

export const PORT_MAX = 65_535;

/** In the order in which a refusal names them. */
export const PROTOCOLS = ["SCTP", "TCP", "UDP"];

const PORT_TEXT = "must be between 1 and 65535, inclusive";

/** What is wrong with a number of a port. */
export function portNumberFaults(field: string, port: Json): readonly Fault[] {
  const isPort = typeof port === "number" && port >= 1 && port <= PORT_MAX;
  return isPort ? [] : [invalid(field, port, PORT_TEXT)];
}

/** What is wrong with a port that is a number, or the name of one of a container's ports. */
export function portFaults(field: string, port: Json): readonly Fault[] {
  if (typeof port !== "string") return portNumberFaults(field, port);
  return portName(port).map((detail) => invalid(field, port, detail));
}

const PERCENT = /^[0-9]+%$/;

const PERCENT_TEXT =
  "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')";

const PERCENT_MAX = 100;

/** Faults of a number of pods or a share of them, such as `25%`. */
export function shareFaults(field: string, share: Json): readonly Fault[] {
  if (typeof share === "string") {
    return PERCENT.test(share) ? [] : [invalid(field, share, PERCENT_TEXT)];
  }
  if (typeof share === "number" && share >= 0) return [];
  return [invalid(field, share, "must be greater than or equal to 0")];
}

/** A share that is more than all. */
export function overAllFaults(field: string, share: Json): readonly Fault[] {
  const isOver =
    typeof share === "string" && PERCENT.test(share) && Number.parseInt(share, 10) > PERCENT_MAX;
  return isOver ? [invalid(field, share, "must not be greater than 100%")] : [];
}

/** Whether a number or share is none at all; a text that is neither counts as none. */
export function isNoShare(share: Json | undefined): boolean {
  if (typeof share === "string") return !PERCENT.test(share) || Number.parseInt(share, 10) === 0;
  return share === undefined || share === 0;
}

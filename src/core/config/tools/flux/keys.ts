import type { Parsed } from "../../../model/base/problem.ts";
import { describeToolObject, type ToolObject } from "../tool.ts";

/** `undefined` unless one of the flags is set, because a stack leaves out a key that is off. */
export function ifAny(...flags: readonly (boolean | undefined)[]): true | undefined {
  return flags.includes(true) ? true : undefined;
}

/** @param predicate Continues a sentence that starts with the object's name. */
export function refuse(object: ToolObject, predicate: string, expected: string): Parsed<never> {
  const what = `${describeToolObject(object.id)} ${predicate}`;
  return { ok: false, problems: [{ where: object.where, what, expected }] };
}

import type { Warning } from "../../../manifests/manifest.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import type { GraphObject } from "./object-set.ts";

/** A validation error, and the object that it prevents from being written. */
export interface ObjectProblem {
  readonly object: GraphObject;
  readonly problem: Problem;
}

/**
 * An error in an annotation. `what` continues a sentence that starts with the annotation's name.
 */
export interface AnnotationError {
  readonly what: string;
  readonly expected: string;
}

/** Collects the errors and warnings that arise while the edges of a set of objects are read. */
export class Findings {
  readonly problems: ObjectProblem[] = [];
  /** Warnings are about entries that have no effect. */
  readonly warnings: Warning[] = [];

  /** Reports an error in one of the object's annotations. */
  reject(object: GraphObject, key: string, { what, expected }: AnnotationError): void {
    const prefix = `${objectKey(object.id)}: metadata.annotations["${key}"]`;
    const problem = { where: object.where, what: `${prefix} ${what}`, expected };
    this.problems.push({ object, problem });
  }

  warn({ id, where }: GraphObject, what: string): void {
    this.warnings.push({ where, what: `${objectKey(id)}: ${what}` });
  }
}

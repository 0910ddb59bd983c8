import type { Problem } from "../../base/problem.ts";
import type { Lint } from "../../manifest/manifest.ts";
import type { JsonObject } from "../../object/json.ts";
import { type ObjectId, objectKey } from "../../object/object-id.ts";
import type { Edge } from "./edge.ts";

/** An object whose references are read: a manifest, or a live object. */
export interface GraphObject {
  readonly id: ObjectId;
  readonly body: JsonObject;
  /** Where its problems are: `shop/web.yaml:12:5`; for a live object its id. */
  readonly where: string;
}

/** A problem, and the object that it keeps from being written. */
export interface ObjectProblem {
  readonly object: GraphObject;
  readonly problem: Problem;
}

/** What one source of edges says about one object. */
export interface FoundEdges {
  readonly edges: readonly Edge[];
  readonly problems: readonly Problem[];
}

/** What one annotation says about one object; lints are about what has no effect. */
export interface AnnotatedEdges extends FoundEdges {
  readonly lints: readonly Lint[];
}

/** What a source of edges says about a whole set. */
export interface SetEdges {
  readonly edges: readonly Edge[];
  readonly problems: readonly ObjectProblem[];
  readonly lints: readonly Lint[];
}

/** An annotation by which an object comes after itself. */
export function selfLint({ id, where }: GraphObject, key: string): Lint {
  const what = `${objectKey(id)}: ${key} refers to the object itself, which has no effect`;
  return { where, what };
}

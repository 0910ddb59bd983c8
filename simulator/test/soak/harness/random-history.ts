import * as fc from "fast-check";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import type { KindContent } from "../objects/kind-content.ts";
import type { Verb, Write } from "./history.ts";

const WRITE_COUNT = 20;
/**
 * The replica counts of scale writes. The range is wide so that a count rarely repeats. Scaling to
 * the current count changes only a timestamp in whole seconds, so whether the real server stores
 * that write would depend on timing.
 */
const REPLICAS = { min: 10, max: 9999 };
const MANAGERS = ["alice", "bob", "carol", "dave"] as const;
/** The relative frequency of each verb. */
const WEIGHTS: Readonly<Record<Verb, number>> = {
  apply: 10,
  "force-apply": 8,
  "dry-run-apply": 1,
  create: 2,
  update: 4,
  merge: 4,
  strategic: 4,
  json: 4,
  "apply-status": 2,
  "force-status": 1,
  "merge-status": 2,
  scale: 1,
  "reset-managed-fields": 1,
  delete: 1,
};
/** JSON Patch operations. Those listed twice are chosen twice as often. */
const OPERATIONS = ["add", "add", "replace", "replace", "remove", "test", "copy", "move"] as const;

/** Generates a history: twenty random writes by four field managers to one object. */
export function historyOf(kind: KindContent): fc.Arbitrary<readonly Write[]> {
  const write = fc.record({
    manager: fc.constantFrom(...MANAGERS),
    verb: verbsOf(kind),
    content: kind.content,
    status: kind.status ?? fc.constant({}),
    operations: fc.array(operationOf(kind), { minLength: 1, maxLength: 2 }),
    replicas: fc.integer(REPLICAS),
  });
  return fc.array(write, { minLength: WRITE_COUNT, maxLength: WRITE_COUNT });
}

function verbsOf(kind: KindContent): fc.Arbitrary<Verb> {
  const verbs = keysOf(WEIGHTS).filter(
    (verb) =>
      (kind.status !== undefined || !verb.endsWith("-status")) &&
      (kind.hasScale || verb !== "scale"),
  );
  return fc.oneof(
    ...verbs.map((verb) => ({ weight: WEIGHTS[verb], arbitrary: fc.constant(verb) })),
  );
}

function keysOf(weights: Readonly<Record<Verb, number>>): readonly Verb[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the keys of the record above are the verbs
  return Object.keys(weights) as Verb[];
}

function operationOf(kind: KindContent): fc.Arbitrary<JsonObject> {
  return fc
    .record({
      op: fc.constantFrom(...OPERATIONS),
      path: fc.constantFrom(...kind.pointers),
      from: fc.constantFrom(...kind.pointers),
      value: fc.constantFrom<Json>(...kind.values),
    })
    .map(({ op, path, from, value }) => {
      if (op === "remove") return { op, path };
      return op === "copy" || op === "move" ? { op, from, path } : { op, path, value };
    });
}

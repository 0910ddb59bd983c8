import { mergePatch } from "../../../simulator/src/requests/patch/patch-formats.ts";
import { isJsonObject, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import type { Random } from "../../property/simulation/random.ts";
import { marked } from "../manifests/kube-manifests.ts";
import type { DrawnObject } from "./drawn-kinds.ts";

/** The foreign changes to a live object between the two commits, with their weights. */
const ACTS = {
  nothing: 5,
  change: 2,
  add: 2,
  remove: 1,
  "change and add": 1,
  "co-own it": 1,
  "apply it client-side": 1,
  delete: 2,
  "strip its labels": 1,
  "give it to another stack": 1,
  "add a finalizer": 1,
  "delete it with a finalizer": 1,
} as const;

export type Act = keyof typeof ACTS;

/** One object of a random state. */
export interface Member {
  /** The manifest at the first and at the second commit. `undefined` if it is not in Git. */
  readonly before: JsonObject | undefined;
  readonly after: JsonObject | undefined;
  readonly drawn: DrawnObject;
  /** Whether another tool created the object before the stack existed. */
  readonly isTheirs: boolean;
  readonly act: Act;
}

/** Settings that all objects of a state share. */
export interface Scenario {
  readonly dice: Random;
  /** The stack's namespace. */
  readonly namespace: string;
  readonly hasHistory: boolean;
  readonly hasNamespace: boolean;
  /** No foreign changes and no stuck rollouts. Such states mostly test pruning. */
  readonly isCalm: boolean;
  /** The objects by id, in the order in which they were generated. */
  readonly members: Map<string, Member>;
}

/** Picks a key with a probability proportional to its weight. */
export function drawWeighted<Key extends string>(
  dice: Random,
  weights: Readonly<Record<Key, number>>,
): Key {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type of the record names its keys
  const keys = Object.keys(weights) as Key[];
  const [first, ...more] = keys.flatMap((key) => Array.from({ length: weights[key] }, () => key));
  if (first === undefined) throw new Error("nothing to draw from");
  return dice.pick([first, ...more]);
}

/**
 * Generates one object's manifests and foreign change. `annotations` are in Git at both commits.
 */
export function drawMember(scene: Scenario, drawn: DrawnObject, annotations: JsonObject): Member {
  const { dice, isCalm } = scene;
  const isKept = dice.chance(0.25);
  const kept = isKept ? { "lockstep.dev/prune": "disabled" } : {};
  const body = marked(drawn.body, { annotations: { ...annotations, ...kept } });
  const isOld = scene.hasHistory && dice.chance(0.8);
  const act = drawWeighted(dice, ACTS);
  const written = { ...drawn, body };
  return {
    before: isOld ? maybeStuck(scene, body, 0.1) : undefined,
    after: drawNext(scene, written, act),
    drawn,
    isTheirs: scene.hasNamespace && dice.chance(0.12),
    act: isCalm ? "nothing" : act,
  };
}

/** The manifest at the second commit. */
function drawNext(scene: Scenario, drawn: DrawnObject, act: Act): JsonObject | undefined {
  const { dice, hasHistory, isCalm } = scene;
  const dropped = isCalm ? 40 : 20;
  const fate = drawWeighted(dice, {
    dropped: hasHistory ? dropped : 0,
    same: 35,
    next: 35,
    refused: isCalm ? 0 : 9,
  });
  const body = marked(drawn.body, { annotations: leavesOf(drawn.body, act, dice) });
  switch (fate) {
    case "dropped":
      return undefined;
    case "same":
      return maybeStuck(scene, body, 0.05);
    case "next":
      return maybeStuck(scene, merged(body, drawn.next), 0.35);
    case "refused":
      return merged(body, drawn.refused);
  }
}

/** Optional annotations that allow recreating a Job or taking over an object. */
function leavesOf({ kind }: JsonObject, act: Act, dice: Random): JsonObject {
  if (kind === "Job" && dice.chance(0.5)) return { "lockstep.dev/recreate": "allowed" };
  const isGiven = act === "give it to another stack" && dice.chance(0.4);
  return isGiven ? { "lockstep.dev/take-over": "another" } : {};
}

/** With the given probability, changes a workload so that its pods never become ready. */
function maybeStuck({ dice, isCalm }: Scenario, body: JsonObject, chance: number): JsonObject {
  const pods = objectAt(body, "spec", "template");
  if (pods === undefined || isCalm || !dice.chance(chance)) return body;
  const annotations = { "test.lockstep.dev/ready": "never" };
  return merged(body, { spec: { template: { metadata: { annotations } } } });
}

function merged(body: JsonObject, patch: JsonObject): JsonObject {
  const result = mergePatch(body, patch);
  return isJsonObject(result) ? result : body;
}

import { mergePatch } from "../../../simulator/src/requests/patch/patch-formats.ts";
import { isJsonObject, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import type { Random } from "../../property/simulation/random.ts";
import { withMetadata } from "../manifests/kube-manifests.ts";
import type { ObjectTemplate } from "./object-templates.ts";

/** The foreign changes to a live object between the two commits, with their weights. */
const FOREIGN_CHANGE_WEIGHTS = {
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

export type ForeignChange = keyof typeof FOREIGN_CHANGE_WEIGHTS;

/** One object of a random state: a generated repository and cluster (see `RandomState`). */
export interface StateObject {
  /** The manifest at the first and at the second commit. `undefined` if it is not in Git. */
  readonly before: JsonObject | undefined;
  readonly after: JsonObject | undefined;
  readonly template: ObjectTemplate;
  /** Whether another tool created the object before the stack existed. */
  readonly isPreexisting: boolean;
  readonly foreignChange: ForeignChange;
}

/** Settings that all objects of a state share. */
export interface Scenario {
  readonly random: Random;
  /** The stack's namespace. */
  readonly namespace: string;
  /** Whether the first commit is applied. */
  readonly hasHistory: boolean;
  /** Whether the namespace exists before the stack does. */
  readonly hasNamespace: boolean;
  /** No foreign changes and no stuck rollouts. Such states mostly test pruning. */
  readonly isFaultFree: boolean;
  /** The objects by id, in the order in which they were generated. */
  readonly members: Map<string, StateObject>;
}

/** Picks a key with a probability proportional to its weight. */
export function pickWeighted<Key extends string>(
  random: Random,
  weights: Readonly<Record<Key, number>>,
): Key {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type of the record names its keys
  const keys = Object.keys(weights) as Key[];
  const [first, ...more] = keys.flatMap((key) => Array.from({ length: weights[key] }, () => key));
  if (first === undefined) throw new Error("nothing to draw from");
  return random.pick([first, ...more]);
}

/**
 * Generates one object's manifests and foreign change. `annotations` are in Git at both commits.
 */
export function generateObject(
  scenario: Scenario,
  template: ObjectTemplate,
  annotations: JsonObject,
): StateObject {
  const { random, isFaultFree } = scenario;
  const isPruneDisabled = random.chance(0.25);
  const pruneAnnotations = isPruneDisabled ? { "lockstep.dev/prune": "disabled" } : {};
  const body = withMetadata(template.body, {
    annotations: { ...annotations, ...pruneAnnotations },
  });
  const isInFirstCommit = scenario.hasHistory && random.chance(0.8);
  const foreignChange = pickWeighted(random, FOREIGN_CHANGE_WEIGHTS);
  const annotatedTemplate = { ...template, body };
  return {
    before: isInFirstCommit ? maybeMakeUnready(scenario, body, 0.1) : undefined,
    after: generateNextManifest(scenario, annotatedTemplate, foreignChange),
    template,
    isPreexisting: scenario.hasNamespace && random.chance(0.12),
    foreignChange: isFaultFree ? "nothing" : foreignChange,
  };
}

/**
 * The manifest at the second commit: dropped from Git, unchanged, with the template's valid change
 * (`next`), or with a change that the server rejects (`refused`).
 */
function generateNextManifest(
  scenario: Scenario,
  template: ObjectTemplate,
  foreignChange: ForeignChange,
): JsonObject | undefined {
  const { random, hasHistory, isFaultFree } = scenario;
  const droppedWeight = isFaultFree ? 40 : 20;
  const outcome = pickWeighted(random, {
    dropped: hasHistory ? droppedWeight : 0,
    same: 35,
    next: 35,
    refused: isFaultFree ? 0 : 9,
  });
  const body = withMetadata(template.body, {
    annotations: permissionAnnotations(template.body, foreignChange, random),
  });
  switch (outcome) {
    case "dropped":
      return undefined;
    case "same":
      return maybeMakeUnready(scenario, body, 0.05);
    case "next":
      return maybeMakeUnready(scenario, applyMergePatch(body, template.next), 0.35);
    case "refused":
      return applyMergePatch(body, template.refused);
  }
}

/** Optional annotations that allow recreating a Job or taking over an object. */
function permissionAnnotations(
  { kind }: JsonObject,
  foreignChange: ForeignChange,
  random: Random,
): JsonObject {
  if (kind === "Job" && random.chance(0.5)) return { "lockstep.dev/recreate": "allowed" };
  const isTakenOver = foreignChange === "give it to another stack" && random.chance(0.4);
  return isTakenOver ? { "lockstep.dev/take-over": "another" } : {};
}

/** With the given probability, changes a workload so that its pods never become ready. */
function maybeMakeUnready(
  { random, isFaultFree }: Scenario,
  body: JsonObject,
  chance: number,
): JsonObject {
  const podTemplate = objectAt(body, "spec", "template");
  if (podTemplate === undefined || isFaultFree || !random.chance(chance)) return body;
  const annotations = { "test.lockstep.dev/ready": "never" };
  return applyMergePatch(body, { spec: { template: { metadata: { annotations } } } });
}

function applyMergePatch(body: JsonObject, patch: JsonObject): JsonObject {
  const result = mergePatch(body, patch);
  return isJsonObject(result) ? result : body;
}

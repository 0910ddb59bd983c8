import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Mode } from "../../model/base/mode.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { Consumer } from "../../report/documents/consumers.ts";
import { type Association, indexAssociations } from "../graph/associations/association-index.ts";
import { type ConfigReference, findConfigReferences } from "../references/config-references.ts";
import { acceptsTarget, findFieldReferences } from "../references/field-references.ts";
import { findPodSpecs } from "../references/pod-references.ts";
import { isLabelled, type RestartRules, restartChoice, templateOf } from "./rules.ts";
import { sourceFieldsOf } from "./sources.ts";

export interface ConsumerInputs {
  readonly agent: string;
  readonly restarts: RestartRules;
  readonly associations?: readonly Association[];
  /** The live state of the Secret or ConfigMap. */
  readonly observation: Observation;
  readonly modeOf: (manifest: Manifest) => Mode;
}

/**
 * Lists the workloads of a revision that use a Secret or ConfigMap, and how a change to it affects
 * each.
 */
export function describeConsumers(
  source: ObjectId,
  manifests: readonly Manifest[],
  inputs: ConsumerInputs,
): readonly Consumer[] {
  const { associations = [], observation } = inputs;
  const catalogue = indexAssociations(associations);
  const live = observation.kind === "present" ? observation.object : undefined;
  return manifests.flatMap((manifest) => {
    const specs =
      manifest.id.namespace === source.namespace
        ? findPodSpecs(manifest, inputs.restarts.templates)
        : [];
    const references = specs
      .flatMap(findConfigReferences)
      .filter(({ kind, name }) => kind === source.kind && name === source.name);
    const fields = sourceFieldsOf(manifest.id, catalogue);
    const named = fields
      .filter((entry) => acceptsTarget(entry, live))
      .flatMap((entry) => findFieldReferences(manifest, entry))
      .filter(({ id }) => objectKey(id) === objectKey(source));
    const places = [...new Set([...references, ...named].map(({ location: place }) => place))];
    if (places.length === 0) return [];
    const mayRestart =
      references.length > 0 && templateOf(manifest.id, inputs.restarts) !== undefined;
    const effect =
      fields.length > 0 && !mayRestart
        ? none("its operator handles restarts")
        : effectOn(manifest, references, inputs);
    return [{ id: objectKey(manifest.id), places, ...effect }];
  });
}

type Effect = Pick<Consumer, "effect" | "why">;

function effectOn(
  manifest: Manifest,
  references: readonly ConfigReference[],
  inputs: ConsumerInputs,
): Effect {
  const { id } = manifest;
  if (templateOf(id, inputs.restarts) === undefined) return effectByKind(id);
  const obstacle = findObstacle(manifest, references, inputs);
  return obstacle === undefined
    ? { effect: "restart", why: explainWatch(manifest, inputs) }
    : none(obstacle);
}

/** The kinds whose pods are not restarted on a change, with the reason. */
const OTHER_KINDS: ReadonlyMap<string, Effect> = new Map([
  ["CronJob.batch", { effect: "next-run", why: "its next run reads the current content" }],
  ["Job.batch", none("a Job is immutable and reads the content when it starts")],
  ["Pod", none("a standalone Pod has no controller to recreate it")],
  ["ReplicaSet.apps", none("a ReplicaSet does not replace existing pods")],
]);

function effectByKind(id: ObjectId): Effect {
  return (
    OTHER_KINDS.get(kindKey(id)) ??
    none(`secrets.templates has no pod template path for ${kindKey(id)}`)
  );
}

function none(why: string): Effect {
  return { effect: "none", why };
}

/** Why a restartable workload is not restarted, or `undefined` if it is. */
function findObstacle(
  manifest: Manifest,
  references: readonly ConfigReference[],
  inputs: ConsumerInputs,
): string | undefined {
  const { restarts } = inputs;
  if (restarts.watch === "off") return "secrets.watch is off";
  if (restartChoice(manifest.body) === "off") return `${CONTROL_KEYS.restart} is off`;
  const mode = inputs.modeOf(manifest);
  if (mode !== "enforce") return `its mode is ${mode}`;
  if (!restarts.imagePullSecrets && references.every(({ pullsImages }) => pullsImages)) {
    return "it is only used as an image pull secret, and secrets.imagePullSecrets is false";
  }
  return isWatched(manifest, inputs)
    ? undefined
    : `it has no label ${CONTROL_KEYS.watchedBy}: ${inputs.agent}`;
}

function isWatched(manifest: Manifest, { agent, restarts, observation }: ConsumerInputs): boolean {
  if (restarts.watch === "all" || restartChoice(manifest.body) === "on") return true;
  return observation.kind === "present" && isLabelled(observation.object, agent);
}

function explainWatch(manifest: Manifest, { agent, restarts }: ConsumerInputs): string {
  if (restartChoice(manifest.body) === "on") return `${CONTROL_KEYS.restart} is on`;
  return restarts.watch === "all"
    ? "secrets.watch is all"
    : `it has the label ${CONTROL_KEYS.watchedBy}: ${agent}`;
}

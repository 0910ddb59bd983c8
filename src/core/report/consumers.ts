import type { Manifest } from "../manifests/manifest.ts";
import { CONTROL_KEYS } from "../model/base/control-keys.ts";
import type { Mode } from "../model/base/mode.ts";
import { labelOf } from "../model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../model/object/object-id.ts";
import type { Observation } from "../model/object/observation.ts";
import { templateChangeRollsPods } from "../plan/apply/pod-replacement.ts";
import {
  type Association,
  indexAssociations,
} from "../rollout/graph/associations/association-index.ts";
import {
  type ConfigReference,
  findConfigReferences,
} from "../rollout/references/config-references.ts";
import {
  findFieldReferences,
  hasRequiredAnnotation,
} from "../rollout/references/field-references.ts";
import { findPodSpecs } from "../rollout/references/pod-references.ts";
import {
  hasWatchLabel,
  podTemplatePathOf,
  type RestartRules,
  restartAnnotationOf,
  restartSettingOf,
} from "../rollout/restart/rules.ts";
import {
  configReferenceFieldsOf,
  findConfigSources,
  isFollowedByDefault,
} from "../rollout/restart/sources.ts";
import type { Consumer } from "./documents/consumers.ts";

export interface ConsumerInputs {
  /** The agent's name, as in the `watched-by` label. */
  readonly agent: string;
  readonly restarts: RestartRules;
  readonly associations?: readonly Association[];
  /** The live state of the Secret or ConfigMap. */
  readonly observation: Observation;
  readonly modeOf: (manifest: Manifest) => Mode;
}

/**
 * Lists the workloads and custom resources that use a Secret or ConfigMap, and how a change to it
 * affects each.
 */
export function describeConsumers(
  secretOrConfigMap: ObjectId,
  manifests: readonly Manifest[],
  inputs: ConsumerInputs,
): readonly Consumer[] {
  const { associations = [], observation } = inputs;
  const associationIndex = indexAssociations(associations);
  const liveSource = observation.kind === "present" ? observation.object : undefined;
  const isInGit =
    manifests.some(({ id }) => objectKey(id) === objectKey(secretOrConfigMap)) ||
    (liveSource !== undefined && labelOf(liveSource, CONTROL_KEYS.stack) !== undefined);
  return manifests.flatMap((manifest) => {
    const podSpecs =
      manifest.id.namespace === secretOrConfigMap.namespace
        ? findPodSpecs(manifest, inputs.restarts.templates)
        : [];
    const podReferences = podSpecs
      .flatMap(findConfigReferences)
      .filter(
        ({ kind, name }) => kind === secretOrConfigMap.kind && name === secretOrConfigMap.name,
      );
    const operatorFields = configReferenceFieldsOf(manifest.id, associationIndex);
    const fieldReferences = operatorFields
      .filter((entry) => hasRequiredAnnotation(entry, liveSource))
      .flatMap((entry) => findFieldReferences(manifest, entry))
      .filter(({ id }) => objectKey(id) === objectKey(secretOrConfigMap));
    const places = [
      ...new Set([...podReferences, ...fieldReferences].map(({ location }) => location)),
    ];
    if (places.length === 0) return [];
    const isUsedByRestartablePods =
      podReferences.length > 0 && podTemplatePathOf(manifest.id, inputs.restarts) !== undefined;
    const effect =
      operatorFields.length > 0 && !isUsedByRestartablePods
        ? noEffect("its operator handles restarts")
        : effectOn(manifest, podReferences, { ...inputs, isInGit });
    return [{ id: objectKey(manifest.id), places, ...effect }];
  });
}

type Effect = Pick<Consumer, "effect" | "why">;

function effectOn(
  manifest: Manifest,
  podReferences: readonly ConfigReference[],
  inputs: ConsumerInputs & { readonly isInGit: boolean },
): Effect {
  const { id } = manifest;
  const templatePath = podTemplatePathOf(id, inputs.restarts);
  if (templatePath === undefined) {
    const fallback = noEffect(`secrets.templates has no pod template path for ${kindKey(id)}`);
    return EFFECT_BY_KIND.get(kindKey(id)) ?? fallback;
  }
  const reason = findNoRestartReason(manifest, podReferences, inputs);
  if (reason !== undefined) return noEffect(reason);
  if (isWatched(manifest, inputs)) {
    return { effect: "restart", why: explainRestart(manifest, inputs) };
  }
  const isFollowed = findConfigSources(manifest.body, templatePath, inputs.restarts).some(
    (source) =>
      podReferences.some(({ kind, name }) => kind === source.kind && name === source.name) &&
      isFollowedByDefault(source, inputs.restarts),
  );
  return isFollowed && inputs.isInGit
    ? {
        effect: "restart",
        why: "a commit counts if it changes a key that a container reads at its start",
      }
    : noEffect(`it has no label ${CONTROL_KEYS.watchedBy}: ${inputs.agent}`);
}

/** The kinds whose pods are not restarted on a change, with the reason. */
const EFFECT_BY_KIND: ReadonlyMap<string, Effect> = new Map([
  ["CronJob.batch", { effect: "next-run", why: "its next run reads the current content" }],
  ["Job.batch", noEffect("a Job is immutable and reads the content when it starts")],
  ["Pod", noEffect("a standalone Pod has no controller to recreate it")],
  ["ReplicaSet.apps", noEffect("a ReplicaSet does not replace existing pods")],
]);

function noEffect(why: string): Effect {
  return { effect: "none", why };
}

/** Why a restartable workload is not restarted even for a watched object, if so. */
function findNoRestartReason(
  manifest: Manifest,
  podReferences: readonly ConfigReference[],
  inputs: ConsumerInputs,
): string | undefined {
  const { restarts } = inputs;
  if (restarts.watch === "off") return "secrets.watch is off";
  if (restartAnnotationOf(manifest.body) === "off") return `${CONTROL_KEYS.restart} is off`;
  const mode = inputs.modeOf(manifest);
  if (mode !== "enforce") return `its mode is ${mode}`;
  const write = { live: manifest.body, desired: undefined, revertedPaths: [] };
  if (templateChangeRollsPods(manifest.id, write) === false) {
    return "it is paused, or its update strategy keeps its pods";
  }
  if (!restarts.imagePullSecrets && podReferences.every((each) => each.isImagePullSecret)) {
    return "it is only used as an image pull secret, and secrets.imagePullSecrets is false";
  }
  return undefined;
}

function isWatched(manifest: Manifest, { agent, restarts, observation }: ConsumerInputs): boolean {
  if (restarts.watch === "all" || restartSettingOf(manifest) === "on") return true;
  return observation.kind === "present" && hasWatchLabel(observation.object, agent);
}

function explainRestart(manifest: Manifest, { agent, restarts }: ConsumerInputs): string {
  if (restartAnnotationOf(manifest.body) === "on") return `${CONTROL_KEYS.restart} is on`;
  if (restartSettingOf(manifest) === "on") return "its pods have a random annotation or label";
  return restarts.watch === "all"
    ? "secrets.watch is all"
    : `it has the label ${CONTROL_KEYS.watchedBy}: ${agent}`;
}

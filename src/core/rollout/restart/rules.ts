import { isPodMetadata } from "../../manifests/inputs/generated/generated-fields.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { ROLLING_KINDS } from "../../model/object/kind-family.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import type { PodTemplatePaths } from "../references/pod-references.ts";

/** The `secrets` section of the configuration. */
export interface RestartRules {
  /**
   * Which changes of Secrets and ConfigMaps restart pods: any of those with the `watched-by` label, any of
   * all referenced ones, or none. `commits` adds to `labelled` the commits to keys that are read at the start.
   */
  readonly watch: "commits" | "labelled" | "all" | "off";
  /** Changes within this time are combined into one rollout. */
  readonly windowMs: number;
  /** Whether changes to image pull secrets restart pods. */
  readonly imagePullSecrets: boolean;
  /** The maximum number of workloads that restart at the same time. */
  readonly rollAtOnce: number;
  /**
   * How many restarts one Secret or ConfigMap may cause within the time window that the `fights`
   * section sets. Further restarts are delayed.
   */
  readonly budget: number;
  /**
   * Whether a change during a rollout restarts the pods immediately, or waits for the rollout to
   * finish.
   */
  readonly duringRollout: "restart" | "wait";
  /** The pod template paths of custom kinds, by `Kind.group`. */
  readonly templates: ReadonlyMap<string, readonly string[]>;
}

/** The restart rules as parsed from the configuration, with `templates` as a list. */
export interface RestartSettings extends Omit<RestartRules, "templates"> {
  readonly templates: readonly { readonly kind: string; readonly path: readonly string[] }[];
}

const DEFAULT_TEMPLATE_PATH = ["spec", "template"] as const;

/**
 * The path of a kind's pod template, or `undefined` if Lockstep does not restart that kind.
 * Operators such as ECK restart their own pods, a Job is immutable, and a CronJob's next run reads
 * the new content.
 */
export function podTemplatePathOf(
  id: Pick<ObjectId, "group" | "kind">,
  { templates }: Pick<RestartRules, "templates">,
): readonly string[] | undefined {
  const kind = kindKey(id);
  return templates.get(kind) ?? (ROLLING_KINDS.has(kind) ? DEFAULT_TEMPLATE_PATH : undefined);
}

/**
 * The value of the `restart` annotation in Git. An invalid value is reported elsewhere, and counts
 * as unset.
 */
export function restartAnnotationOf(manifest: JsonObject): "on" | "off" | undefined {
  const text = annotationOf(manifest, CONTROL_KEYS.restart);
  return text === "on" || text === "off" ? text : undefined;
}

/**
 * The `restart` annotation in Git. It defaults to `on` if the chart forces restarts with a random
 * pod annotation or label.
 */
export function restartSettingOf(manifest: Manifest): "on" | "off" | undefined {
  return restartAnnotationOf(manifest.body) ?? (hasRandomPodMetadata(manifest) ? "on" : undefined);
}

/**
 * Whether a chart puts a random value or the time into the pods' annotations or labels, so that each Helm
 * upgrade restarts them. Lockstep keeps that value unchanged, and instead restarts the pods when a Secret or
 * ConfigMap that they use changes.
 */
function hasRandomPodMetadata({ rendering }: Manifest): boolean {
  return (rendering?.generated ?? []).some(isPodMetadata);
}

/** Whether a Secret or ConfigMap has the `watched-by` label for this agent. */
export function hasWatchLabel(source: JsonObject, agent: string): boolean {
  return labelOf(source, CONTROL_KEYS.watchedBy) === agent;
}

/** The value of the `watched-by` label that ends a watch without a warning. */
export const WATCH_OFF = "off";

/** Indexes the configured pod template paths by kind. */
export function indexPodTemplatePaths(rules: Pick<RestartSettings, "templates">): PodTemplatePaths {
  return new Map(rules.templates.map(({ kind, path }) => [kind, path]));
}

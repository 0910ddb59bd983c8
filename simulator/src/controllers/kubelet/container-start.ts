import {
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { CONFIG_MAPS, SECRETS } from "../../kinds/model/collections.ts";
import type { ClusterView } from "../runtime/controller.ts";
import { backoffDelayMs } from "../runtime/timings.ts";
import { normalEvent, type Write, warningEvent } from "../runtime/writes.ts";
import {
  type Container,
  crashLoopStatus,
  isSidecar,
  restartCount,
  runningStatus,
  terminatedStatus,
  waitingStatus,
} from "./pod-status.ts";

/** The result of an attempt to start a container. */
export interface StartResult {
  readonly status: JsonObject;
  readonly events: readonly Write[];
  /** Whether the start failed and must be retried. */
  readonly needsRetry: boolean;
}

export interface StartAttempt {
  readonly pod: JsonObject;
  readonly now: number;
  /** The number of earlier failed attempts for this pod. */
  readonly failures: number;
  readonly backOffMs: number;
  /** Images that the node has already. */
  readonly pulledImages: ReadonlySet<string>;
}

/**
 * Simulates an attempt to start a container. Its image tag decides the result: a tag that starts with
 * `broken-` cannot be pulled, and one that starts with `crash-` or `fail-` exits with an error.
 */
export function startContainer(container: Container, attempt: StartAttempt): StartResult {
  const { pod, now } = attempt;
  switch (imageBehaviour(container.image)) {
    case "pull-error":
      return simulatePullFailure(container, attempt);
    case "crashes":
      return simulateCrash(container, attempt);
    case "invalid-name": {
      const message = `Failed to apply default image tag "${container.image}": couldn't parse image name "${container.image}": invalid reference format`;
      return {
        status: waitingStatus(container, "InvalidImageName", message),
        events: [
          warningEvent(pod, "InspectFailed", message),
          warningEvent(pod, "Failed", "Error: InvalidImageName"),
        ],
        needsRetry: false,
      };
    }
    case "runs":
      return {
        status: runningStatus(container, now),
        events: startedEvents(container, attempt),
        needsRetry: false,
      };
  }
}

/**
 * Simulates a failed image pull. Successive attempts alternate between `ErrImagePull` and
 * `ImagePullBackOff`.
 */
function simulatePullFailure(container: Container, { pod, failures }: StartAttempt): StartResult {
  const { image } = container;
  const cause = `failed to pull and unpack image "${image}": failed to resolve reference "${image}": ${image}: not found`;
  if (failures % 2 === 0) {
    return {
      status: waitingStatus(
        container,
        "ErrImagePull",
        `rpc error: code = NotFound desc = ${cause}`,
      ),
      events: [
        normalEvent(pod, "Pulling", `Pulling image "${image}"`),
        warningEvent(pod, "Failed", `Failed to pull image "${image}": ${cause}`),
        warningEvent(pod, "Failed", "Error: ErrImagePull"),
      ],
      needsRetry: true,
    };
  }
  const message = `Back-off pulling image "${image}": ErrImagePull: ${cause}`;
  return {
    status: waitingStatus(container, "ImagePullBackOff", message),
    events: [
      normalEvent(pod, "BackOff", `Back-off pulling image "${image}"`),
      warningEvent(pod, "Failed", "Error: ImagePullBackOff"),
    ],
    needsRetry: true,
  };
}

function simulateCrash(container: Container, attempt: StartAttempt): StartResult {
  const { pod, now, failures, backOffMs } = attempt;
  const events = startedEvents(container, attempt);
  // A sidecar is restarted under any policy of its pod, and never shows `CrashLoopBackOff` meanwhile.
  if (isSidecar(container.spec)) {
    const restarts = failures === 0 ? 0 : restartCount(container) + 1;
    return {
      status: { ...terminatedStatus(container, 1, now), restartCount: restarts },
      events,
      needsRetry: true,
    };
  }
  if (textAt(pod, "spec", "restartPolicy") === "Never") {
    return { status: terminatedStatus(container, 1, now), events, needsRetry: false };
  }
  const { namespace, name } = idOf(pod);
  const podFullName = `${name}_${namespace}(${uidOf(pod)})`;
  const seconds = Math.max(1, Math.round(backoffDelayMs(failures + 1, backOffMs) / 1000));
  const message = `back-off ${seconds}s restarting failed container=${container.name} pod=${podFullName}`;
  const eventMessage = `Back-off restarting failed container ${container.name} in pod ${podFullName}`;
  return {
    status: crashLoopStatus(container, { message, restarts: restartCount(container) + 1, now }),
    events: [...events, warningEvent(pod, "BackOff", eventMessage)],
    needsRetry: true,
  };
}

function startedEvents({ name, image }: Container, attempt: StartAttempt): readonly Write[] {
  const { pod, pulledImages } = attempt;
  const message = pulledImages.has(image)
    ? `Container image "${image}" already present on machine`
    : `Successfully pulled image "${image}" in 1.2s (1.2s including waiting). Image size: 33554432 bytes.`;
  return [
    normalEvent(pod, "Pulled", message),
    normalEvent(pod, "Created", `Created container: ${name}`),
    normalEvent(pod, "Started", `Started container ${name}`),
  ];
}

/**
 * Whether a container runs, cannot pull its image, exits with an error, or has a malformed image
 * name.
 */
type ImageBehaviour = "runs" | "pull-error" | "crashes" | "invalid-name";

const IMAGE_REFERENCE =
  /^[a-z0-9]([a-z0-9._-]*[a-z0-9])?(:[0-9]+)?(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*(:[\w][\w.-]{0,127})?(@[\w:+.-]+)?$/;

/**
 * No image is really pulled. Tags that start with `broken-`, `crash-` or `fail-` simulate failures.
 */
export function imageBehaviour(image: string): ImageBehaviour {
  if (!IMAGE_REFERENCE.test(image)) return "invalid-name";
  const tag = tagOf(image);
  if (tag.startsWith("broken-")) return "pull-error";
  return tag.startsWith("crash-") || tag.startsWith("fail-") ? "crashes" : "runs";
}

function tagOf(image: string): string {
  const [withoutDigest = ""] = image.split("@");
  const lastSegment = withoutDigest.slice(withoutDigest.lastIndexOf("/") + 1);
  const colon = lastSegment.indexOf(":");
  return colon < 0 ? "latest" : lastSegment.slice(colon + 1);
}

/** A ConfigMap, Secret or key that a pod needs and that does not exist. */
export interface MissingReference {
  /**
   * How the pod uses the missing object. As a source of environment variables it blocks one container,
   * and as a volume it blocks the whole pod.
   */
  readonly kind: "environment" | "volume";
  /** The name of the container or volume that has the reference. */
  readonly consumerName: string;
  readonly message: string;
}

/** The first missing ConfigMap, Secret or key that a pod requires. */
export function findMissingReference(
  pod: JsonObject,
  view: ClusterView,
): MissingReference | undefined {
  const { namespace } = idOf(pod);
  const containers = [
    ...listAt(pod, "spec", "initContainers"),
    ...listAt(pod, "spec", "containers"),
  ];
  const consumers = [
    ...listAt(pod, "spec", "volumes").map((each) => ["volume", each, volumeSources(each)] as const),
    ...containers.map((each) => ["environment", each, environmentSources(each)] as const),
  ];
  for (const [kind, consumer, sources] of consumers) {
    const message = sources
      .map((source) => missingSourceMessage(source, namespace, view))
      .find((each) => each !== undefined);
    if (message !== undefined) {
      return { kind, consumerName: textAt(consumer, "name") ?? "", message };
    }
  }
  return undefined;
}

interface ConfigSource {
  readonly kind: "configmap" | "secret";
  readonly name: string;
  readonly key: string | undefined;
}

function volumeSources(volume: Json): readonly ConfigSource[] {
  const projected = listAt(volume, "projected", "sources");
  return [volume, ...projected].flatMap((each) => [
    ...sourceOf("configmap", valueAt(each, "configMap"), "name"),
    ...sourceOf("secret", valueAt(each, "secret"), each === volume ? "secretName" : "name"),
  ]);
}

function environmentSources(container: Json): readonly ConfigSource[] {
  return [
    ...listAt(container, "envFrom").flatMap((each) => [
      ...sourceOf("configmap", valueAt(each, "configMapRef"), "name"),
      ...sourceOf("secret", valueAt(each, "secretRef"), "name"),
    ]),
    ...listAt(container, "env").flatMap((each) => [
      ...sourceOf("configmap", valueAt(each, "valueFrom", "configMapKeyRef"), "name"),
      ...sourceOf("secret", valueAt(each, "valueFrom", "secretKeyRef"), "name"),
    ]),
  ];
}

/** The source that a reference requires. Empty if the reference is absent or optional. */
function sourceOf(
  kind: ConfigSource["kind"],
  reference: Json | undefined,
  nameField: string,
): readonly ConfigSource[] {
  const name = textAt(reference, nameField);
  if (name === undefined || valueAt(reference, "optional") === true) return [];
  return [{ kind, name, key: textAt(reference, "key") }];
}

function missingSourceMessage(
  { kind, name, key }: ConfigSource,
  namespace: string,
  view: ClusterView,
): string | undefined {
  const collection = kind === "configmap" ? CONFIG_MAPS : SECRETS;
  const object = view.get({ ...collection, namespace, name });
  if (object === undefined) return `${kind} "${name}" not found`;
  if (key === undefined || hasKey(object, key)) return undefined;
  const kindName = kind === "configmap" ? "ConfigMap" : "Secret";
  return `couldn't find key ${key} in ${kindName} ${namespace}/${name}`;
}

function hasKey(object: JsonObject, key: string): boolean {
  return ["data", "binaryData"].some((field) => valueAt(object, field, key) !== undefined);
}

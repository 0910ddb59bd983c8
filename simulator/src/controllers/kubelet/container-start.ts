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
import { backOffAfter } from "../runtime/pace.ts";
import { normalEvent, type Write, warningEvent } from "../runtime/writes.ts";
import {
  type Container,
  crashed,
  restartCount,
  running,
  terminated,
  waiting,
} from "./pod-status.ts";

/** The result of an attempt to start a container. */
export interface StartedContainer {
  readonly status: JsonObject;
  readonly events: readonly Write[];
  /** The start failed and must be retried. */
  readonly isStuck: boolean;
}

export interface StartAttempt {
  readonly pod: JsonObject;
  readonly now: number;
  /** The number of earlier failed attempts for this pod. */
  readonly failures: number;
  readonly backOffMs: number;
  /** Images that the node has already. */
  readonly pulled: ReadonlySet<string>;
}

/** Starts a container. The tag of its image decides the result; see `imageBehaviour`. */
export function startContainer(container: Container, attempt: StartAttempt): StartedContainer {
  const { pod, now } = attempt;
  switch (imageBehaviour(container.image)) {
    case "broken":
      return pullFails(container, attempt);
    case "fails":
      return endsWithError(container, attempt);
    case "invalid": {
      const message = `Failed to apply default image tag "${container.image}": couldn't parse image name "${container.image}": invalid reference format`;
      return {
        status: waiting(container, "InvalidImageName", message),
        events: [
          warningEvent(pod, "InspectFailed", message),
          warningEvent(pod, "Failed", "Error: InvalidImageName"),
        ],
        isStuck: false,
      };
    }
    case "runs":
      return {
        status: running(container, now),
        events: startedEvents(container, attempt),
        isStuck: false,
      };
  }
}

/** Alternates between `ErrImagePull` and `ImagePullBackOff`. */
function pullFails(container: Container, { pod, failures }: StartAttempt): StartedContainer {
  const { image } = container;
  const cause = `failed to pull and unpack image "${image}": failed to resolve reference "${image}": ${image}: not found`;
  if (failures % 2 === 0) {
    return {
      status: waiting(container, "ErrImagePull", `rpc error: code = NotFound desc = ${cause}`),
      events: [
        normalEvent(pod, "Pulling", `Pulling image "${image}"`),
        warningEvent(pod, "Failed", `Failed to pull image "${image}": ${cause}`),
        warningEvent(pod, "Failed", "Error: ErrImagePull"),
      ],
      isStuck: true,
    };
  }
  const message = `Back-off pulling image "${image}": ErrImagePull: ${cause}`;
  return {
    status: waiting(container, "ImagePullBackOff", message),
    events: [
      normalEvent(pod, "BackOff", `Back-off pulling image "${image}"`),
      warningEvent(pod, "Failed", "Error: ImagePullBackOff"),
    ],
    isStuck: true,
  };
}

function endsWithError(container: Container, attempt: StartAttempt): StartedContainer {
  const { pod, now, failures, backOffMs } = attempt;
  const events = startedEvents(container, attempt);
  if (textAt(pod, "spec", "restartPolicy") === "Never") {
    return { status: terminated(container, 1, now), events, isStuck: false };
  }
  const { namespace, name } = idOf(pod);
  const whole = `${name}_${namespace}(${uidOf(pod)})`;
  const seconds = Math.max(1, Math.round(backOffAfter(failures + 1, backOffMs) / 1000));
  const message = `back-off ${seconds}s restarting failed container=${container.name} pod=${whole}`;
  const eventText = `Back-off restarting failed container ${container.name} in pod ${whole}`;
  return {
    status: crashed(container, { message, restarts: restartCount(container) + 1, now }),
    events: [...events, warningEvent(pod, "BackOff", eventText)],
    isStuck: true,
  };
}

function startedEvents({ name, image }: Container, attempt: StartAttempt): readonly Write[] {
  const { pod, pulled } = attempt;
  const text = pulled.has(image)
    ? `Container image "${image}" already present on machine`
    : `Successfully pulled image "${image}" in 1.2s (1.2s including waiting). Image size: 33554432 bytes.`;
  return [
    normalEvent(pod, "Pulled", text),
    normalEvent(pod, "Created", `Created container: ${name}`),
    normalEvent(pod, "Started", `Started container ${name}`),
  ];
}

/**
 * `broken` cannot be pulled, `fails` always exits with an error, and `invalid` is a malformed
 * reference.
 */
type ImageBehaviour = "runs" | "broken" | "fails" | "invalid";

const IMAGE =
  /^[a-z0-9]([a-z0-9._-]*[a-z0-9])?(:[0-9]+)?(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*(:[\w][\w.-]{0,127})?(@[\w:+.-]+)?$/;

/**
 * No image is really pulled. Tags that start with `broken-`, `crash-` or `fail-` simulate failures.
 */
export function imageBehaviour(image: string): ImageBehaviour {
  if (!IMAGE.test(image)) return "invalid";
  const tag = tagOf(image);
  if (tag.startsWith("broken-")) return "broken";
  return tag.startsWith("crash-") || tag.startsWith("fail-") ? "fails" : "runs";
}

function tagOf(image: string): string {
  const [named = ""] = image.split("@");
  const last = named.slice(named.lastIndexOf("/") + 1);
  const colon = last.indexOf(":");
  return colon < 0 ? "latest" : last.slice(colon + 1);
}

/** A ConfigMap, Secret or key that a pod needs and that does not exist. */
export interface MissingReference {
  /** A missing environment source blocks one container. A missing volume blocks the whole pod. */
  readonly kind: "environment" | "volume";
  /** Name of the container or the volume. */
  readonly of: string;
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
  const readers = [
    ...listAt(pod, "spec", "volumes").map((each) => ["volume", each, volumeSources(each)] as const),
    ...containers.map((each) => ["environment", each, environmentSources(each)] as const),
  ];
  for (const [kind, reader, sources] of readers) {
    const message = sources
      .map((source) => missing(source, namespace, view))
      .find((each) => each !== undefined);
    if (message !== undefined) return { kind, of: textAt(reader, "name") ?? "", message };
  }
  return undefined;
}

interface Source {
  readonly kind: "configmap" | "secret";
  readonly name: string;
  readonly key: string | undefined;
}

function volumeSources(volume: Json): readonly Source[] {
  const projected = listAt(volume, "projected", "sources");
  return [volume, ...projected].flatMap((each) => [
    ...sourceOf("configmap", valueAt(each, "configMap"), "name"),
    ...sourceOf("secret", valueAt(each, "secret"), each === volume ? "secretName" : "name"),
  ]);
}

function environmentSources(container: Json): readonly Source[] {
  const whole = listAt(container, "envFrom").flatMap((each) => [
    ...sourceOf("configmap", valueAt(each, "configMapRef"), "name"),
    ...sourceOf("secret", valueAt(each, "secretRef"), "name"),
  ]);
  const single = listAt(container, "env").flatMap((each) => [
    ...sourceOf("configmap", valueAt(each, "valueFrom", "configMapKeyRef"), "name"),
    ...sourceOf("secret", valueAt(each, "valueFrom", "secretKeyRef"), "name"),
  ]);
  return [...whole, ...single];
}

function sourceOf(
  kind: Source["kind"],
  reference: Json | undefined,
  nameField: string,
): readonly Source[] {
  const name = textAt(reference, nameField);
  if (name === undefined || valueAt(reference, "optional") === true) return [];
  return [{ kind, name, key: textAt(reference, "key") }];
}

function missing(
  { kind, name, key }: Source,
  namespace: string,
  view: ClusterView,
): string | undefined {
  const collection = kind === "configmap" ? CONFIG_MAPS : SECRETS;
  const object = view.get({ ...collection, namespace, name });
  if (object === undefined) return `${kind} "${name}" not found`;
  if (key === undefined || hasKey(object, key)) return undefined;
  const word = kind === "configmap" ? "ConfigMap" : "Secret";
  return `couldn't find key ${key} in ${word} ${namespace}/${name}`;
}

function hasKey(object: JsonObject, key: string): boolean {
  return ["data", "binaryData"].some((field) => valueAt(object, field, key) !== undefined);
}

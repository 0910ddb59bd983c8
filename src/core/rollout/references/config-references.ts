import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";

/** A reference from a pod spec to a Secret or ConfigMap. */
export interface ConfigReference {
  readonly kind: "Secret" | "ConfigMap";
  readonly name: string;
  /** The pod can start without it. */
  readonly isOptional: boolean;
  /** The keys that it reads, unless it reads all. */
  readonly keys?: readonly string[];
  /** It is an image pull secret. */
  readonly isImagePullSecret: boolean;
  /**
   * Describes the reference for messages, such as `env DB_PASSWORD of container web` or `volume
   * config`.
   */
  readonly location: string;
}

/**
 * Every Secret and ConfigMap that a pod spec references, possibly with duplicates.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/
 */
export function findConfigReferences(spec: JsonObject): readonly ConfigReference[] {
  return [
    ...CONTAINER_LISTS.flatMap(({ list, containerType }) =>
      listAt(spec, list).flatMap((container) => containerReferences(container, containerType)),
    ),
    ...listAt(spec, "volumes").flatMap(volumeReferences),
    ...listAt(spec, "imagePullSecrets").map((item) => ({
      ...fromReference("Secret", item, "imagePullSecrets"),
      isOptional: false,
      isImagePullSecret: true,
    })),
  ].filter(({ name }) => name !== "");
}

const CONTAINER_LISTS = [
  { list: "containers", containerType: "container" },
  { list: "initContainers", containerType: "init container" },
  { list: "ephemeralContainers", containerType: "ephemeral container" },
] as const;

function containerReferences(container: Json, containerType: string): readonly ConfigReference[] {
  const containerText = `${containerType} ${textAt(container, "name") ?? "?"}`;
  return [
    ...listAt(container, "env").flatMap((variable) => {
      const location = `env ${textAt(variable, "name") ?? "?"} of ${containerText}`;
      return [
        fromReference("Secret", valueAt(variable, "valueFrom", "secretKeyRef"), location),
        fromReference("ConfigMap", valueAt(variable, "valueFrom", "configMapKeyRef"), location),
      ];
    }),
    ...listAt(container, "envFrom").flatMap((source) => [
      fromReference("Secret", valueAt(source, "secretRef"), `envFrom of ${containerText}`),
      fromReference("ConfigMap", valueAt(source, "configMapRef"), `envFrom of ${containerText}`),
    ]),
  ];
}

function volumeReferences(volume: Json): readonly ConfigReference[] {
  const location = `volume ${textAt(volume, "name") ?? "?"}`;
  const volumeSources = isJsonObject(volume) ? Object.values(volume).filter(isJsonObject) : [];
  return [
    fromReference("ConfigMap", valueAt(volume, "configMap"), location),
    ...listAt(volume, "projected", "sources").flatMap((source) => [
      fromReference("Secret", valueAt(source, "secret"), location),
      fromReference("ConfigMap", valueAt(source, "configMap"), location),
    ]),
    // `secret` and `azureFile` volumes use `secretName`, storage drivers use `secretRef`, and CSI
    // uses `nodePublishSecretRef`.
    ...volumeSources.flatMap((volumeSource) => [
      fromReference("Secret", volumeSource, location, "secretName"),
      fromReference("Secret", valueAt(volumeSource, "secretRef"), location),
      fromReference("Secret", valueAt(volumeSource, "nodePublishSecretRef"), location),
    ]),
  ];
}

function fromReference(
  kind: ConfigReference["kind"],
  reference: Json | undefined,
  location: string,
  nameKey = "name",
): ConfigReference {
  const name = textAt(reference, nameKey) ?? "";
  const isOptional = valueAt(reference, "optional") === true;
  const keys = [reference, ...listAt(reference, "items")].flatMap((it) => textAt(it, "key") ?? []);
  return { kind, name, isOptional, isImagePullSecret: false, location, ...(keys[0] && { keys }) };
}

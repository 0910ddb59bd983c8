import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";

/** A Secret or ConfigMap whose content reaches the containers of a pod. */
export interface ConfigReference {
  readonly kind: "Secret" | "ConfigMap";
  readonly name: string;
  /** The pod can start without it. */
  readonly isOptional: boolean;
  /** It is an image pull secret. */
  readonly pullsImages: boolean;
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
    ...CONTAINER_LISTS.flatMap(({ list, word }) =>
      listAt(spec, list).flatMap((container) => ofContainer(container, word)),
    ),
    ...listAt(spec, "volumes").flatMap(ofVolume),
    ...listAt(spec, "imagePullSecrets").map((item) => ({
      ...fromName("Secret", textAt(item, "name"), "imagePullSecrets"),
      pullsImages: true,
    })),
  ].filter(({ name }) => name !== "");
}

const CONTAINER_LISTS = [
  { list: "containers", word: "container" },
  { list: "initContainers", word: "init container" },
  { list: "ephemeralContainers", word: "ephemeral container" },
] as const;

function ofContainer(container: Json, word: string): readonly ConfigReference[] {
  const owner = `${word} ${textAt(container, "name") ?? "?"}`;
  return [
    ...listAt(container, "env").flatMap((variable) => {
      const place = `env ${textAt(variable, "name") ?? "?"} of ${owner}`;
      return [
        fromReference("Secret", valueAt(variable, "valueFrom", "secretKeyRef"), place),
        fromReference("ConfigMap", valueAt(variable, "valueFrom", "configMapKeyRef"), place),
      ];
    }),
    ...listAt(container, "envFrom").flatMap((source) => [
      fromReference("Secret", valueAt(source, "secretRef"), `envFrom of ${owner}`),
      fromReference("ConfigMap", valueAt(source, "configMapRef"), `envFrom of ${owner}`),
    ]),
  ];
}

function ofVolume(volume: Json): readonly ConfigReference[] {
  const place = `volume ${textAt(volume, "name") ?? "?"}`;
  const drivers = isJsonObject(volume) ? Object.values(volume).filter(isJsonObject) : [];
  return [
    fromReference("ConfigMap", valueAt(volume, "configMap"), place),
    ...listAt(volume, "projected", "sources").flatMap((source) => [
      fromReference("Secret", valueAt(source, "secret"), place),
      fromReference("ConfigMap", valueAt(source, "configMap"), place),
    ]),
    // `secret` and `azureFile` volumes use `secretName`, storage drivers use `secretRef`, and CSI
    // uses `nodePublishSecretRef`.
    ...drivers.flatMap((driver) => [
      {
        ...fromName("Secret", textAt(driver, "secretName"), place),
        isOptional: isOptional(driver),
      },
      fromReference("Secret", valueAt(driver, "secretRef"), place),
      fromReference("Secret", valueAt(driver, "nodePublishSecretRef"), place),
    ]),
  ];
}

function fromReference(
  kind: ConfigReference["kind"],
  reference: Json | undefined,
  place: string,
): ConfigReference {
  return { ...fromName(kind, textAt(reference, "name"), place), isOptional: isOptional(reference) };
}

function fromName(kind: ConfigReference["kind"], name = "", place = ""): ConfigReference {
  return { kind, name, isOptional: false, pullsImages: false, location: place };
}

function isOptional(reference: Json | undefined): boolean {
  return valueAt(reference, "optional") === true;
}

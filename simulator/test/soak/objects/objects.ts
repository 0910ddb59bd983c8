import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";

/** A ConfigMap. Like all objects of the scenarios, it is named `x` by default. */
export function configMap(data: JsonObject, metadata: JsonObject = {}): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "x", ...metadata }, data };
}

export function secret(data: JsonObject, extraFields: JsonObject = {}): JsonObject {
  return { apiVersion: "v1", kind: "Secret", metadata: { name: "x" }, data, ...extraFields };
}

export function container(name: string, extraFields: JsonObject = {}): JsonObject {
  return { name, image: `${name}:1.0.0`, ...extraFields };
}

/** A pod template with label `app: x`. */
export function template(containers: readonly Json[], spec: JsonObject = {}): JsonObject {
  return { metadata: { labels: { app: "x" } }, spec: { containers, ...spec } };
}

export function pod(containers: readonly Json[], spec: JsonObject = {}): JsonObject {
  return { apiVersion: "v1", kind: "Pod", metadata: { name: "x" }, spec: { containers, ...spec } };
}

/** A Deployment with these containers. `extraFields.pod` is added to the pod template's spec. */
export function deployment(
  containers: readonly Json[] = [container("web")],
  extraFields: {
    readonly spec?: JsonObject;
    readonly metadata?: JsonObject;
    readonly pod?: JsonObject;
  } = {},
): JsonObject {
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "x", ...extraFields.metadata },
    spec: {
      selector: { matchLabels: { app: "x" } },
      template: template(containers, extraFields.pod),
      ...extraFields.spec,
    },
  };
}

/** Any workload with a selector and a template. */
export function workload(kind: string, spec: JsonObject = {}): JsonObject {
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name: "x" },
    spec: {
      selector: { matchLabels: { app: "x" } },
      template: template([container("web")]),
      ...spec,
    },
  };
}

export function service(ports: readonly Json[], spec: JsonObject = {}): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "x" },
    spec: { selector: { app: "x" }, ports, ...spec },
  };
}

export function job(spec: JsonObject = {}): JsonObject {
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "x" },
    spec: {
      template: { spec: { restartPolicy: "Never", containers: [container("run")] } },
      ...spec,
    },
  };
}

/**
 * An object with only the apiVersion and kind of `object`, the name `x`, and `extraFields`. It is for
 * applies that set just a few fields.
 */
export function identityOf(object: JsonObject, extraFields: JsonObject = {}): JsonObject {
  const { apiVersion = "", kind = "" } = object;
  return { apiVersion, kind, metadata: { name: "x" }, ...extraFields };
}

/**
 * A CRD of kind `Widget` with this schema of `spec`. `$ns` in its group stands for the scenario's
 * namespace. In `extraFields`, `version` is added to the only version, `root` is added to the
 * schema of the whole object, and `status` replaces the schema of `status`.
 */
export function widgetCrd(
  spec: JsonObject,
  extraFields: {
    readonly version?: JsonObject;
    readonly root?: JsonObject;
    readonly status?: JsonObject;
  } = {},
): JsonObject {
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: "widgets.$ns.example.com" },
    spec: {
      group: "$ns.example.com",
      scope: "Namespaced",
      names: { kind: "Widget", plural: "widgets" },
      versions: [
        {
          name: "v1",
          served: true,
          storage: true,
          schema: {
            openAPIV3Schema: {
              type: "object",
              properties: {
                spec,
                status: extraFields.status ?? {
                  type: "object",
                  "x-kubernetes-preserve-unknown-fields": true,
                },
              },
              ...extraFields.root,
            },
          },
          ...extraFields.version,
        },
      ],
    },
  };
}

export function widget(spec: Json, extraFields: JsonObject = {}): JsonObject {
  return {
    apiVersion: "$ns.example.com/v1",
    kind: "Widget",
    metadata: { name: "x" },
    spec,
    ...extraFields,
  };
}

/** An object of any namespaced kind. */
export function namespacedObject(
  apiVersion: string,
  kind: string,
  extraFields: JsonObject,
): JsonObject {
  return { apiVersion, kind, metadata: { name: "x" }, ...extraFields };
}

/**
 * A cluster-scoped object. Its name is the scenario's namespace plus `-wide`, which makes it
 * unique.
 */
export function clusterScopedObject(
  apiVersion: string,
  kind: string,
  extraFields: JsonObject,
): JsonObject {
  return { apiVersion, kind, metadata: { name: "$ns-wide" }, ...extraFields };
}

/** A Deployment with one container that has these extra fields. */
export function deploymentWithContainer(extraFields: JsonObject): JsonObject {
  return deployment([container("web", extraFields)]);
}

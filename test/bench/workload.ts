import { stringify } from "yaml";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { deployment } from "../support/manifests/kube-manifests.ts";

export const NAMESPACE = "bench";
export const OBJECTS_PER_FILE = 10;

export interface Size {
  readonly label: string;
  readonly stacks: number;
  /** The number of files in all stacks together. */
  readonly files: number;
}

/** Parses a size: `4000` is one stack of 4,000 objects, and `200x20` is 200 stacks of 20. */
export function parseSize(label: string): Size {
  const [, stacks = "1", objects] = /^(?:([1-9]\d*)x)?([1-9]\d*0)$/.exec(label) ?? [];
  if (objects === undefined) {
    throw new Error(`--sizes: "${label}" is not OBJECTS or STACKSxOBJECTS, in multiples of 10`);
  }
  const files = (Number(stacks) * Number(objects)) / OBJECTS_PER_FILE;
  return { label, stacks: Number(stacks), files };
}

/**
 * The objects of one file: nine ConfigMaps, and a Deployment that uses the last ConfigMap. `mode`
 * is the first ConfigMap's `data.mode`.
 */
export function objectsOf(file: number, mode = "initial"): readonly JsonObject[] {
  const name = `app-${file}`;
  const labels = { "app.kubernetes.io/name": name };
  const configMaps = Array.from({ length: OBJECTS_PER_FILE - 1 }, (_, index) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: `${name}-${index}`, labels },
    data: {
      mode: index === 0 ? mode : "initial",
      "settings.yaml": `server:\n  port: 8080\n  workers: ${file}\nlog:\n  level: info\n`,
    },
  }));
  const container = {
    name: "web",
    image: "web:1.0.0",
    envFrom: [{ configMapRef: { name: `${name}-8` } }],
    ports: [{ containerPort: 8080 }],
    resources: { requests: { cpu: "100m", memory: "64Mi" } },
  };
  const more = { metadata: { labels }, spec: { replicas: 0 }, pod: { containers: [container] } };
  return [...configMaps, deployment(name, more)];
}

/** The path and text of a file. */
export function fileOf(size: Size, file: number, mode?: string): [string, string] {
  const documents = objectsOf(file, mode).map((object) => stringify(object));
  return [`stack-${file % size.stacks}/app-${file}.yaml`, documents.join("---\n")];
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

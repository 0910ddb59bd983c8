import { stringify } from "yaml";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { deployment } from "../support/manifests/kube-manifests.ts";
import { fluxObject } from "../support/stack/flux-objects.ts";
import { OBJECTS_PER_RELEASE } from "./chart-repository.ts";

const OBJECTS_PER_FILE = 10;
/** Beside the releases, the `charts` shape has a plain child with this many ConfigMaps. */
const OTHER_CONFIG_MAPS = 22;

/**
 * How the folders become stacks. Except in `plain`, each folder has its own namespace.
 * - `plain`: one folder, which is a configured stack.
 * - `children`: one configured stack, with a child for each folder.
 * - `charts`: one configured stack, with a HelmRelease in each folder.
 */
type Shape = "plain" | "children" | "charts";

export interface Size {
  readonly label: string;
  readonly shape: Shape;
  readonly folders: number;
  /** The number of files in all folders together. */
  readonly files: number;
}

/** Parses a size: `4000` is one folder of 4,000 objects, and `children:200x20` is 200 folders of 20. */
export function parseSize(label: string): Size {
  const releases = Number(/^charts:([1-9]\d*)$/.exec(label)?.[1] ?? 0);
  if (releases > 0) return { label, shape: "charts", folders: releases, files: releases };
  const [, folders = "1", objects] = /^(?:children:([1-9]\d*)x)?([1-9]\d*0)$/.exec(label) ?? [];
  if (objects === undefined) {
    throw new Error(
      `--sizes: "${label}" is not platform, applications:N, charts:N, or [children:Nx]OBJECTS in tens`,
    );
  }
  const shape = label.startsWith("children:") ? "children" : "plain";
  const files = (Number(folders) * Number(objects)) / OBJECTS_PER_FILE;
  return { label, shape, folders: Number(folders), files };
}

/** The number of objects whose name starts with `app-`. */
export function countObjects({ shape, files }: Size): number {
  return files * (shape === "charts" ? OBJECTS_PER_RELEASE : OBJECTS_PER_FILE);
}

export function namespaceOf({ shape, folders }: Size, file: number): string {
  return shape === "plain" ? "bench" : `team-${file % folders}`;
}

/** The namespaces that the agent creates. */
function newNamespacesOf(size: Size): readonly string[] {
  return size.shape === "plain" ? [] : range(size.folders).map((each) => namespaceOf(size, each));
}

/** The number of stacks that the agent runs. */
export function countStacks({ shape, folders }: Size): number {
  if (shape === "charts") return folders + 2;
  return shape === "children" ? folders + 1 : folders;
}

/** The configured stacks. */
export function stacksOf(size: Size, url: string, chartsUrl: string): readonly JsonObject[] {
  if (size.shape === "charts") {
    const source = { url, path: "apps", allowHosts: [new URL(chartsUrl).host] };
    return [{ name: "all", source, children: { from: ["flux"], folders: ["/plain/*"] } }];
  }
  if (size.shape === "children") {
    return [{ name: "all", source: { url, path: "cluster" }, children: { folders: ["/apps/*"] } }];
  }
  return range(size.folders).map((folder) => ({
    name: `team-${folder}`,
    namespace: namespaceOf(size, folder),
    source: { url, path: `apps/team-${folder}` },
  }));
}

/**
 * The objects of one file: nine ConfigMaps, and a Deployment that uses the last ConfigMap. `mode`
 * is the first ConfigMap's `data.mode`.
 */
export function objectsOf(
  file: number,
  mode = "initial",
  namespace?: string,
): readonly JsonObject[] {
  const name = `app-${file}`;
  const labels = { "app.kubernetes.io/name": name };
  const common = { ...(namespace !== undefined && { namespace }), labels };
  const configMaps = Array.from({ length: OBJECTS_PER_FILE - 1 }, (_, index) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: `${name}-${index}`, ...common },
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
  const overrides = {
    metadata: common,
    spec: { replicas: 0 },
    pod: { containers: [container] },
  };
  return [...configMaps, deployment(name, overrides)];
}

function releaseOf(file: number, mode: string | undefined, namespace: string): JsonObject {
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "team-0" };
  return fluxObject("HelmRelease", `${namespace}/app-${file}`, {
    interval: "10m",
    driftDetection: { mode: "enabled" },
    chart: { spec: { chart: "app", version: "1.0.0", sourceRef } },
    values: { mode: mode ?? "initial" },
  });
}

/** The files that the `charts` shape has beside its releases. */
function chartFilesOf(chartsUrl: string): readonly (readonly string[])[] {
  const repository = fluxObject("HelmRepository", "team-0/charts", {
    interval: "10m",
    url: chartsUrl,
  });
  const configMaps = range(OTHER_CONFIG_MAPS).map((index) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: `other-${index}` },
    data: { mode: "initial" },
  }));
  return [
    ["apps/charts.yaml", stringify(repository)],
    ["plain/other/maps.yaml", configMaps.map((each) => stringify(each)).join("---\n")],
  ];
}

/** The path and text of a file. */
export function fileOf(size: Size, file: number, mode?: string): [string, string] {
  const namespace = namespaceOf(size, file);
  const objects =
    size.shape === "charts" ? [releaseOf(file, mode, namespace)] : objectsOf(file, mode, namespace);
  const documents = objects.map((object) => stringify(object));
  return [`apps/team-${file % size.folders}/app-${file}.yaml`, documents.join("---\n")];
}

/**
 * The files of the first commit. The `children` shape needs no Namespace manifests, because each
 * child stack creates its own namespace.
 */
export function filesOf(size: Size, chartsUrl: string): Record<string, string> {
  const namespaces = (size.shape === "children" ? [] : newNamespacesOf(size)).map((name) => [
    `apps/${name}/namespace.yaml`,
    stringify(namespaceObject(name)),
  ]);
  const files = range(size.files).map((file) => fileOf(size, file));
  const others = size.shape === "charts" ? chartFilesOf(chartsUrl) : [["cluster/README.md", ""]];
  return Object.fromEntries([...others, ...namespaces, ...files]);
}

export function namespaceObject(name: string): JsonObject {
  return { apiVersion: "v1", kind: "Namespace", metadata: { name, labels: { team: name } } };
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

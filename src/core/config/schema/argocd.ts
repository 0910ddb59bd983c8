import { z } from "zod";
import {
  boundedList,
  dnsLabel,
  optionalFlag,
  optionalString,
  plainString,
  section,
  stringMap,
} from "./fields.ts";

/** `stacks[].source.directory`. */
export const directoryConfig = section({
  recurse: optionalFlag.describe("Read plain manifests in subfolders, as Argo CD does."),
  include: optionalString.describe("Glob of the files to read."),
  exclude: optionalString.describe("Glob of the files to skip."),
  disableExtensionFilter: optionalFlag.describe(
    "Read the selected files as manifests, whatever their extension.",
  ),
  build: z
    .enum(["helm", "kustomize"])
    .optional()
    .describe("`helm` or `kustomize`: require this build."),
  application: optionalString.describe("The Application whose `.argocd-source*.yaml` files apply."),
});

/** `stacks[].namespaceMetadata`. */
export const namespaceMetadataConfig = section({
  labels: stringMap
    .optional()
    .describe("Labels of the stack's `namespace`. The stack then owns it, but never deletes it."),
  annotations: stringMap.optional().describe("Annotations of the stack's `namespace`."),
});

/** `cluster.argocd`. */
export const argoClusterConfig = section({
  name: optionalString.describe(
    "Argo CD's name for this cluster. If unset, that in its cluster Secret.",
  ),
  servers: z
    .array(plainString)
    .min(1)
    .optional()
    .describe("Argo CD's addresses for this cluster. The cluster generator passes on the first."),
  hubName: optionalString.describe(
    "Argo CD's name for the cluster that it runs in, if that is another one and not `in-cluster`.",
  ),
  namespace: dnsLabel
    .optional()
    .describe("Argo CD's own namespace. If unset, that of its topmost objects in Git."),
  projects: z
    .record(z.string(), z.record(z.string(), z.json()))
    .optional()
    .describe("The `spec` of AppProjects, by name. Each replaces that in Git and the cluster."),
  settings: stringMap
    .optional()
    .describe("The `data` of `argocd-cm`, used if neither Git nor the cluster has one."),
});

// The type is shallow, because TypeScript cannot make a recursive one immutable.
const rootSpec: z.ZodType<object> = z.record(z.string(), z.json());

/** `stacks[].children.roots`. */
export const rootsConfig = boundedList(
  section({
    kind: z
      .enum(["Application", "ApplicationSet", "Kustomization", "HelmRelease"])
      .describe("`Application`, `ApplicationSet`, `Kustomization` or `HelmRelease`."),
    name: plainString.describe("The object's name."),
    namespace: dnsLabel.describe("The object's namespace."),
    spec: rootSpec.describe("The object's `spec`."),
  }),
  2_000,
  "at most 2000 roots",
).describe(
  "Argo CD or Flux objects outside Git, which become children. The stack then reads a folder only if `source.path` is set.",
);

const patterns = boundedList(plainString, 1_000, "at most 1000 patterns").default([]);

/** An entry of `stacks[].allow.projects`. */
export const projectConfig = section({
  name: plainString.describe("An Argo CD project whose limits also apply."),
  namespace: dnsLabel.describe(
    "Namespace that Argo CD is installed in. It reads projects only from there.",
  ),
  namespaces: patterns.describe("Globs of the permitted namespaces. A leading `!` negates."),
  deniedNamespaces: patterns.describe("Exceptions to `namespaces`."),
  kinds: patterns.describe("Globs of the permitted namespaced kinds, as `group/kind`."),
  deniedKinds: patterns.describe("Exceptions to `kinds`."),
  clusterKinds: patterns.describe(
    "Globs of the permitted cluster-scoped kinds, as `group/kind` or `group/kind/name`.",
  ),
  deniedClusterKinds: patterns.describe("Exceptions to `clusterKinds`."),
});

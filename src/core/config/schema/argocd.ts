import { z } from "zod";
import { STRING_CHECKS } from "../values/text.ts";
import { boundedList, section, text } from "./fields.ts";

const plainString = text(STRING_CHECKS.plain);

/** `stacks[].source.directory`. */
export const directoryConfig = section({
  recurse: z.boolean().optional(),
  include: plainString.optional(),
  exclude: plainString.optional(),
  build: z.enum(["helm", "kustomize"]).optional(),
  /** The name of the Argo CD Application, which selects the override file `.argocd-source-<name>.yaml`. */
  application: plainString.optional(),
});

/** `stacks[].namespaceMetadata`. */
export const namespaceMetadataConfig = section({
  labels: z.record(z.string(), z.string()).optional(),
  annotations: z.record(z.string(), z.string()).optional(),
});

const patterns = boundedList(plainString, 1_000, "at most 1000 patterns").default([]);

/** An entry of `stacks[].allow.projects`. */
export const projectConfig = section({
  name: plainString,
  /** The namespace that Argo CD is installed in. Argo CD reads AppProjects only from there. */
  namespace: text(STRING_CHECKS.label),
  namespaces: patterns,
  deniedNamespaces: patterns,
  kinds: patterns,
  deniedKinds: patterns,
  clusterKinds: patterns,
  deniedClusterKinds: patterns,
});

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
  /** The Application whose `.argocd-source*.yaml` files apply. */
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
  /** Argo CD's own namespace, the only one in which it reads projects. */
  namespace: text(STRING_CHECKS.label),
  namespaces: patterns,
  deniedNamespaces: patterns,
  kinds: patterns,
  deniedKinds: patterns,
  clusterKinds: patterns,
  deniedClusterKinds: patterns,
});

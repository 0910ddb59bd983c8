import { z } from "zod";
import { type Checked, invalid } from "../values/checked.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { section, text } from "./fields.ts";
import { entries, image, patch, stringMap } from "./kustomize.ts";

/** A parameter is one argument of `helm`, and Linux allows 128 KiB for that. */
const VALUE_LENGTH_MAX = 32_000;

const plainString = text(STRING_CHECKS.plain);
const parameterValue = z
  .string()
  .refine((value) => value.length <= VALUE_LENGTH_MAX && !value.includes("\0"), {
    message: "is too long or has a null character",
    params: { expected: `text of at most ${VALUE_LENGTH_MAX} characters` },
  });
const crdPolicy = z.enum(["create", "replace", "skip"]);

/** The keys of `stacks[].helm` that adjust how a chart is rendered. All are optional. */
export const helmRenderKeys = {
  ignoreMissingValuesFiles: z.boolean().optional(),
  /** The values files take the place of the chart's `values.yaml`. */
  replacesDefaultValues: z.boolean().optional(),
  /**
   * Ends the chart's version with the counter that Helm's last release has (or 1). Flux appends such a
   * counter to a chart with values files.
   */
  versionCounter: z.boolean().optional(),
  /** Helm's `--set` and `--set-string`. */
  parameters: entries(
    section({ name: plainString, value: parameterValue, forceString: z.boolean().optional() }),
  ).optional(),
  /** Helm's `--set-file`. Paths are like those of `valuesFiles`. */
  fileParameters: entries(
    section({ name: text(checkFileParameter), path: plainString }),
  ).optional(),
  postRenderers: entries(
    section({ patches: entries(patch).optional(), images: entries(image).optional() }),
  ).optional(),
  /** Whether hooks are post-rendered with the other objects (the default), separately, or not at all. */
  postRenderStrategy: z.enum(["combined", "separate", "nohooks"]).optional(),
  crds: section({
    install: crdPolicy.optional(),
    upgrade: crdPolicy.optional(),
    skipOtherKinds: z.boolean().optional(),
  }).optional(),
  /** Renders like plain `helm template`, as Argo CD does: always an install, and without `lookup`. */
  templateOnly: z.boolean().optional(),
  skipHooks: z.boolean().optional(),
  skipSchemaValidation: z.boolean().optional(),
  /** Overrides `.Capabilities.KubeVersion`, which otherwise comes from the cluster. */
  kubeVersion: text(checkKubeVersion).optional(),
  /** Overrides `.Capabilities.APIVersions`, which otherwise comes from the cluster. */
  apiVersions: entries(plainString).optional(),
};

/** `stacks[].commonMetadata`. */
export const commonMetadataConfig = section({
  labels: stringMap.optional(),
  annotations: stringMap.optional(),
});

/** Rejects `=` and `,`, with which a name could make `--set-file` read an arbitrary file. */
function checkFileParameter(name: string): Checked<string> {
  if (!/[=,]/.test(name)) return STRING_CHECKS.plain(name);
  return invalid("contains = or a comma", "the path of one value, such as config.script");
}

function checkKubeVersion(version: string): Checked<string> {
  if (/^v?\d+\.\d+(?:\.\d+)?(?:[+-][\w.+-]{1,100})?$/.test(version)) {
    return { ok: true, value: version };
  }
  return invalid("is not a Kubernetes version", 'a version such as "1.31.0"');
}

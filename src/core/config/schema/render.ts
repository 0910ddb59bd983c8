import { z } from "zod";
import { type Checked, invalid } from "../values/checked.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { section, text } from "./fields.ts";
import { entries, image, patch, stringMap } from "./kustomize.ts";

const plainString = text(STRING_CHECKS.plain);
const crdPolicy = z.enum(["create", "replace", "skip"]);

/** The keys of `stacks[].helm` that adjust how a chart is rendered. All are optional. */
export const helmRenderKeys = {
  ignoreMissingValuesFiles: z.boolean().optional(),
  /** The values files take the place of the chart's `values.yaml`. */
  replacesDefaultValues: z.boolean().optional(),
  /** Helm's `--set` and `--set-string`. */
  parameters: entries(
    section({ name: plainString, value: z.string(), forceString: z.boolean().optional() }),
  ).optional(),
  /** Helm's `--set-file`. Paths are like those of `valuesFiles`. */
  fileParameters: entries(section({ name: plainString, path: plainString })).optional(),
  postRenderers: entries(
    section({ patches: entries(patch).optional(), images: entries(image).optional() }),
  ).optional(),
  /** Whether hooks are post-rendered with the other objects (the default), apart, or not at all. */
  postRenderStrategy: z.enum(["combined", "separate", "nohooks"]).optional(),
  crds: section({ install: crdPolicy.optional(), upgrade: crdPolicy.optional() }).optional(),
  skipHooks: z.boolean().optional(),
  skipSchemaValidation: z.boolean().optional(),
  /** What the chart sees instead of the cluster's version. */
  kubeVersion: text(checkKubeVersion).optional(),
  /** What the chart sees instead of the cluster's APIs. */
  apiVersions: entries(plainString).optional(),
};

/** `stacks[].commonMetadata`. */
export const commonMetadataConfig = section({
  labels: stringMap.optional(),
  annotations: stringMap.optional(),
});

function checkKubeVersion(version: string): Checked<string> {
  if (/^v?\d+\.\d+(?:\.\d+)?(?:[+-][\w.+-]{1,100})?$/.test(version)) {
    return { ok: true, value: version };
  }
  return invalid("is not a Kubernetes version", 'a version such as "1.31.0"');
}

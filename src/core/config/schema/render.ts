import { z } from "zod";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkDuration } from "../../model/values/duration.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { chartConfig } from "./chart.ts";
import { dnsLabel, optionalFlag, plainString, section, stringMap, text } from "./fields.ts";
import { entries, image, patch } from "./kustomize.ts";
import { valuesFromConfig } from "./values-from.ts";

/** Each parameter is one argument of `helm`, and Linux limits an argument to 128 KiB. */
const VALUE_LENGTH_MAX = 32_000;

export const HELM_HISTORY_MAX = 100;

const parameterValue = z
  .string()
  .refine((value) => value.length <= VALUE_LENGTH_MAX && !value.includes("\0"), {
    message: "is too long or has a null character",
    params: { expected: `text of at most ${VALUE_LENGTH_MAX} characters` },
  });
const crdPolicy = z.enum(["create", "replace", "skip"]);

/** Optional keys of `stacks[].helm`, shared with the input history and Argo CD's override files. */
export const helmRenderKeys = {
  ignoreMissingValuesFiles: optionalFlag.describe("If true, skips values files that do not exist."),
  replacesDefaultValues: optionalFlag.describe(
    "If true, the values files replace the chart's `values.yaml`, as in Flux.",
  ),
  allowStoreReferences: optionalFlag.describe(
    "With `conventions: argocd`, a value such as `ref+vault://…` is an error. If true, the chart gets its text.",
  ),
  versionCounter: optionalFlag.describe(
    "If true, ends the chart's version with the counter of the last Helm release, or 1, as in Flux.",
  ),
  /** Helm's `--set` and `--set-string`. */
  parameters: entries(
    section({
      name: plainString.describe("Path of a value for `helm --set`. It overrides `values`."),
      value: parameterValue.describe(
        "The parameter's value, in the syntax of `--set`: escape commas.",
      ),
      forceString: optionalFlag.describe("If true, uses `--set-string`."),
    }),
  ).optional(),
  /** Helm's `--set-file`. Paths are like those of `valuesFiles`. */
  fileParameters: entries(
    section({
      name: text(checkFileParameter).describe("Path of a value for `helm --set-file`."),
      path: plainString.describe("File with the value's text, written as in `valuesFiles`."),
    }),
  ).optional(),
  postRenderers: entries(
    section({ patches: entries(patch).optional(), images: entries(image).optional() }),
  )
    .optional()
    .describe("Patches and image changes that kustomize applies to the output of the chart."),
  postRenderStrategy: z
    .enum(["combined", "separate", "nohooks"])
    .optional()
    .describe(
      "`separate` post-renders hooks on their own, and `nohooks` not at all. If unset, `combined`.",
    ),
  crds: section({
    install: crdPolicy
      .optional()
      .describe("`create`, `replace` or `skip`: the policy for `crds/` in the first revision."),
    upgrade: crdPolicy
      .optional()
      .describe("The policy for `crds/` in every revision after the first."),
    serverSide: optionalFlag.describe("Has no effect."),
    skipOtherKinds: optionalFlag.describe(
      "If true, leaves out the objects in `crds/` that are not CRDs, as Flux does.",
    ),
  }).optional(),
  templateOnly: optionalFlag.describe(
    "If true, every render is an install and `lookup` finds nothing, as in Argo CD.",
  ),
  skipHooks: optionalFlag.describe(
    "If true, leaves out Helm's hooks, apart from the tests of `helm.test`.",
  ),
  skipSchemaValidation: optionalFlag.describe(
    "If true, ignores `values.schema.json`. Needs Helm 3.16.",
  ),
  kubeVersion: text(checkKubeVersion)
    .optional()
    .describe("Kubernetes version that charts see instead of the cluster's."),
  apiVersions: entries(plainString)
    .optional()
    .describe(
      "APIs that charts see instead of the cluster's, besides the built-in ones. `lookup` then finds nothing.",
    ),
};

/** `stacks[].helm`. */
export const helmConfig = section({
  chart: chartConfig.optional(),
  versionSuffix: z
    .enum(["digest", "commit"])
    .optional()
    .describe("`digest` or `commit`: add 12 digits of it to the chart's version, as Flux does."),
  releaseName: text(checkReleaseName)
    .optional()
    .describe("Name of the Helm release. If unset, the stack's name."),
  storageNamespace: dnsLabel
    .optional()
    .describe("Namespace of the Helm release's records. If unset, the stack's."),
  record: optionalFlag.describe(
    "If true, each rollout writes a Helm record. If unset, only for a HelmRelease or a Helm release that has records.",
  ),
  maxHistory: z
    .int()
    .min(1)
    .max(HELM_HISTORY_MAX)
    .optional()
    .describe("Number of Helm records to keep. If unset, 10."),
  valuesFiles: z
    .array(plainString)
    .default([])
    .describe(
      "Values files, relative to the chart (or `source.path`), or to the root with a leading `/`. Later files win. With `optional:` before it, a file may be missing.",
    ),
  secretFiles: z
    .array(plainString)
    .optional()
    .describe(
      "Entries of `valuesFiles` and `fileParameters` that had `secrets://`. A reference such as `ref+vault://` in one is an error.",
    ),
  values: z
    .record(z.string(), z.json())
    .default({})
    .describe("Inline values, which override the files. Read as Helm reads them: `no` is false."),
  valuesFrom: valuesFromConfig.optional(),
  skipCrds: optionalFlag.describe(
    "If true, leaves out the `crds/` folders, and no CRD of the stack is pruned.",
  ),
  takeOverCrds: optionalFlag.describe(
    "If true, applies `crds/` even where that narrows a CRD that someone else installed.",
  ),
  wait: z
    .boolean()
    .default(true)
    .describe("If false, Helm's post hooks start without waiting for readiness."),
  test: optionalFlag.describe(
    "If true, Helm's tests run at the end of each rollout, and a failure fails it.",
  ),
  disableHooks: entries(z.enum(["install", "upgrade", "delete"]))
    .optional()
    .describe("Any of `install`, `upgrade` and `delete`: the operations that run no hooks."),
  installRetries: z
    .int()
    .optional()
    .describe(
      "How often a failed hook or test of an install is run again. If negative, without end.",
    ),
  testOptions: section({
    timeout: text(checkDuration("1s", "168h"))
      .optional()
      .describe("How long each test may take, 1s to 168h. If unset, 5m."),
    include: entries(plainString)
      .optional()
      .describe("Names of the only tests, and objects for tests, to apply."),
    exclude: entries(plainString).optional().describe("Names of tests to leave out."),
    ignoreFailures: entries(z.enum(["install", "upgrade"]))
      .optional()
      .describe("`install`, `upgrade` or both: the rollouts that a failed test does not fail."),
  }).optional(),
  ...helmRenderKeys,
});

/** `stacks[].commonMetadata`. */
export const commonMetadataConfig = section({
  labels: stringMap
    .optional()
    .describe("Labels for every object except a chart's `crds/`. Pod templates do not get them."),
  annotations: stringMap
    .optional()
    .describe("Annotations for every object except a chart's `crds/`."),
});

/**
 * Allows dots and up to 253 characters, so that the name of any Argo CD Application passes as the
 * default release name. Helm enforces its own, shorter limit.
 */
function checkReleaseName(value: string): Checked<string> {
  const isValid =
    value.length <= 253 && value.split(".").every((each) => STRING_CHECKS.dnsLabel(each).ok);
  return isValid ? { ok: true, value } : STRING_CHECKS.dnsLabel(value);
}

/** Rejects `=` and `,` in a name, because they could make `--set-file` read an arbitrary file. */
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

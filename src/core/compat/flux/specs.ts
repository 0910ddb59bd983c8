// The schemas of the Flux fields that Lockstep reads. A value that is copied to a stack unchanged is
// validated later, by the stack's schema.

import { z } from "zod";
import type { Parsed } from "../../model/base/problem.ts";
import { isJsonList, isJsonObject, type Json } from "../../model/object/json.ts";
import { describeToolObject, type ToolObject } from "../tool.ts";

const text = z.string().optional();
const flag = z.boolean().optional();
const anyJson = z.custom<Json>().optional();
const mapping = z.record(z.string(), z.custom<Json>());
const localReference = z.object({ name: z.string() });
const reference = localReference.extend({ namespace: text });
const typedReference = reference.extend({ kind: z.string(), apiVersion: text });
const duration = z
  .string()
  .regex(/^(?:\d+(?:\.\d+)?(?:ms|s|m|h))+$/, "expected a duration such as 5m")
  .optional();

function list<Item extends z.ZodType>(item: Item) {
  return z.array(item).default([]);
}

const overlay = z.object({
  patches: list(mapping),
  patchesStrategicMerge: list(mapping),
  patchesJson6902: list(z.object({ patch: z.array(mapping), target: mapping })),
  images: list(mapping),
});

const ignoreRules = list(z.object({ paths: z.array(z.string()), target: mapping.optional() }));

const deployable = z.object({
  commonMetadata: anyJson,
  dependsOn: list(reference),
  healthCheckExprs: list(
    z.object({
      apiVersion: z.string(),
      kind: text,
      current: z.string(),
      inProgress: text,
      failed: text,
    }),
  ),
  serviceAccountName: text,
  suspend: flag,
  targetNamespace: text,
  timeout: duration,
});

export const KUSTOMIZATION_SPEC = deployable.extend({
  ...overlay.shape,
  components: anyJson,
  decryption: z.object({ secretRef: localReference.optional() }).optional(),
  deletionPolicy: z.enum(["MirrorPrune", "Delete", "WaitForTermination", "Orphan"]).optional(),
  force: flag,
  healthChecks: list(typedReference),
  ignore: ignoreRules,
  ignoreMissingComponents: flag,
  interval: duration,
  namePrefix: text,
  nameSuffix: text,
  path: z.string().default("."),
  postBuild: z
    .object({ substitute: anyJson, substituteFrom: list(mapping), substituteStrategy: text })
    .prefault({}),
  prune: flag,
  sourceRef: typedReference,
  wait: flag,
});

const installOrUpgrade = z.object({
  crds: z.enum(["Skip", "Create", "CreateReplace"]).default("Create"),
  disableHooks: flag,
  disableSchemaValidation: flag,
  disableWait: flag,
  timeout: duration,
});

const identity = z.object({ issuer: z.string().default(".*"), subject: z.string().default(".*") });

const verify = z.object({
  matchOIDCIdentity: list(identity),
  provider: z.string().default("cosign"),
  secretRef: localReference.optional(),
  trustedRootSecretRef: localReference.optional(),
});

const chartTemplate = z.object({
  chart: z.string(),
  ignoreMissingValuesFiles: flag,
  reconcileStrategy: z.enum(["ChartVersion", "Revision"]).optional(),
  sourceRef: typedReference,
  valuesFile: text,
  valuesFiles: list(z.string()),
  verify: verify.optional(),
  version: z.string().default("*"),
});

/** A GitRepository, HelmRepository or OCIRepository. */
export const SOURCE_SPEC = z.object({
  certSecretRef: localReference.optional(),
  ignore: text,
  insecure: flag,
  layerSelector: z.object({ mediaType: text }).prefault({}),
  ref: z
    .object({ branch: text, commit: text, digest: text, name: text, semver: text, tag: text })
    .prefault({}),
  recurseSubmodules: flag,
  secretRef: localReference.optional(),
  sparseCheckout: list(z.string()),
  suspend: flag,
  type: text,
  url: z.string(),
  verify: verify.optional(),
});

/** A field that the API server refuses beside this `spec.chart.kind`. */
const ofOtherKind = z.undefined("expected no such field with this spec.chart.kind").optional();

const chart = z.discriminatedUnion(
  "kind",
  [
    z.object({
      kind: z.literal("HelmChart").optional(),
      spec: chartTemplate.extend({ url: ofOtherKind }),
    }),
    z.object({
      kind: z.literal("OCIRepository"),
      spec: SOURCE_SPEC.extend({
        chart: ofOtherKind,
        reconcileStrategy: z.literal("ChartVersion").optional(),
        sourceRef: ofOtherKind,
        valuesFile: ofOtherKind,
        valuesFiles: ofOtherKind,
        version: z.literal("*", "expected the version in spec.chart.spec.ref").optional(),
      }),
    }),
  ],
  "expected a chart of the kind HelmChart or OCIRepository",
);

export const HELM_RELEASE_SPEC = deployable.extend({
  chart: chart.optional(),
  chartRef: typedReference.optional(),
  driftDetection: z
    .object({ mode: z.enum(["enabled", "warn", "disabled"]).optional(), ignore: ignoreRules })
    .prefault({}),
  install: installOrUpgrade
    .extend({
      createNamespace: flag,
      remediation: z.object({ ignoreTestFailures: flag, retries: z.int().optional() }).prefault({}),
      strategy: z.object({ name: text }).prefault({}),
    })
    .prefault({}),
  maxHistory: z.int().optional(),
  postRenderers: list(z.object({ kustomize: overlay.optional() })),
  postRenderStrategy: text,
  releaseName: text,
  storageNamespace: text,
  test: z
    .object({
      enable: flag,
      filters: list(z.object({ exclude: flag, name: z.string() })),
      ignoreFailures: flag,
      timeout: duration,
    })
    .prefault({}),
  uninstall: z.object({ deletionPropagation: text, disableHooks: flag }).prefault({}),
  upgrade: installOrUpgrade
    .extend({
      remediation: z
        .object({
          ignoreTestFailures: flag,
          remediateLastFailure: flag,
          retries: z.int().default(0),
          strategy: text,
        })
        .prefault({}),
      strategy: z.object({ name: text }).prefault({}),
    })
    .prefault({}),
  values: anyJson,
  valuesFrom: list(mapping),
});

export const ARTIFACT_GENERATOR_SPEC = z.object({
  sources: z.array(typedReference.extend({ alias: z.string() })),
  artifacts: z.array(
    reference.extend({ copy: z.array(z.object({ from: z.string(), to: z.string() })) }),
  ),
});

export const RESOURCE_SET_SPEC = z.object({
  commonMetadata: anyJson,
  dependsOn: list(typedReference.extend({ apiVersion: z.string(), ready: flag, readyExpr: text })),
  inputStrategy: z.object({ name: z.enum(["Flatten", "Permute"]).default("Flatten") }).prefault({}),
  inputs: list(mapping),
  inputsFrom: list(z.object({ name: text, selector: mapping.optional() })),
  resources: list(mapping),
  resourcesTemplate: text,
  serviceAccountName: text,
});

export type DeployableSpec = z.output<typeof deployable>;
export type HelmChartSpec = z.output<typeof chartTemplate>;
export type HelmReleaseSpec = z.output<typeof HELM_RELEASE_SPEC>;
export type FluxIgnoreRules = z.output<typeof ignoreRules>;
export type KustomizationSpec = z.output<typeof KUSTOMIZATION_SPEC>;
export type Overlay = z.output<typeof overlay>;
export type ResourceSetSpec = z.output<typeof RESOURCE_SET_SPEC>;
export type SourceSpec = z.output<typeof SOURCE_SPEC>;
export type TypedReference = z.output<typeof typedReference>;
export type VerifySpec = z.output<typeof verify>;

/** Reads an object's `spec`. A field of the wrong type is an error, as it is for the API server. */
export function readSpec<Spec>(object: ToolObject, schema: z.ZodType<Spec>): Parsed<Spec> {
  const result = schema.safeParse(withoutEmpty(object.body["spec"] ?? {}));
  if (result.success) return { ok: true, value: result.data };
  const problems = result.error.issues.map(({ path, message }) => ({
    where: object.where,
    what: `${["spec", ...path.map(String)].join(".")} of ${describeToolObject(object.id)} is missing or invalid`,
    expected: message.replace(/^.*?expected |, received .*$/g, ""),
  }));
  return { ok: false, problems };
}

/** The fields that hold the user's own data, in which `null` and `""` have a meaning. */
const DATA_FIELDS: ReadonlySet<string> = new Set([
  "annotations",
  "inputs",
  "labels",
  "matchLabels",
  "patchesJson6902",
  "patchesStrategicMerge",
  "resources",
  "substitute",
  "values",
]);

/** Removes fields that are `null` or `""`, because Flux's Go types read them as unset. */
function withoutEmpty(value: Json): Json {
  if (isJsonList(value)) return value.map((each) => withoutEmpty(each));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, member]) => member !== null && member !== "")
      .map(([key, member]) => [key, DATA_FIELDS.has(key) ? member : withoutEmpty(member)]),
  );
}

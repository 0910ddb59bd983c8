import { z } from "zod";
import type { StackConfig } from "../../../config/agent-config.ts";
import type { ArgoCluster } from "../../../config/surroundings/cluster.ts";
import type { Footprint } from "../../../manifests/files/footprint.ts";
import { uniqueBy } from "../../../model/base/collections.ts";
import {
  isJsonList,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../../../model/object/json.ts";
import {
  APPLICATIONS_MAX,
  Generators,
  mappingListSchema,
  SIZE_ADVICE,
  splitEntry,
  templateOf,
} from "./generators.ts";
import { type GeneratorCommit, readYamlAndPause } from "./git.ts";
import {
  GeneratorError,
  mapSoundElements,
  mergeDeeply,
  type Parameters,
  validateOrThrow,
  WholeSetError,
} from "./parameters.ts";
import type { PullRequestSelection } from "./pull-requests.ts";
import { type GoEngine, Templates } from "./templates.ts";

const FINALIZER = "resources-finalizer.argocd.argoproj.io";

const specSchema = z.object({
  generators: mappingListSchema,
  template: mappingListSchema.element,
  templatePatch: z.string().nullish(),
  goTemplate: z.boolean().nullish(),
  goTemplateOptions: z
    .array(
      z.enum(["missingkey=default", "missingkey=invalid", "missingkey=zero", "missingkey=error"]),
    )
    .nullish(),
  syncPolicy: z.object({ preserveResourcesOnDeletion: z.boolean().nullish() }).nullish(),
});

type Spec = z.output<typeof specSchema>;

export interface GeneratorContext {
  readonly repository: GeneratorCommit;
  readonly cluster: ArgoCluster;
  readonly engine: GoEngine;
  readonly pullRequests?: PullRequestSelection;
}

export interface GeneratedApplications {
  readonly applications: readonly JsonObject[];
  /** Why some results are not among `applications`. The others run, and none is removed. */
  readonly errors: readonly GeneratorError[];
  /** Whether the generators have left out no element. The template may still have failed for some. */
  readonly hasAllParameters: boolean;
  readonly footprint: Footprint;
  readonly warnings: readonly string[];
  readonly usesCluster: boolean;
  readonly listedClusters: ReadonlySet<string>;
}

/** Runs an ApplicationSet's generators, and fills in its template for each result. @throws {GeneratorError} */
export async function generateApplications(
  set: NonNullable<StackConfig["applicationSet"]>,
  { repository, cluster, engine, pullRequests }: GeneratorContext,
): Promise<GeneratedApplications> {
  const spec = validateOrThrow(specSchema, set.spec, "spec");
  const isStrict = spec.goTemplateOptions?.at(-1) === "missingkey=error";
  const templates = new Templates(spec.goTemplate === true ? { engine, isStrict } : undefined);
  const generators = new Generators(templates, repository, cluster, pullRequests);
  const errors: GeneratorError[] = [];
  const results = await Promise.all(
    spec.generators.flatMap(splitEntry).map(async (entry) => {
      // Non-empty values in a generator's own template override those in the ApplicationSet's.
      const template = mergeDeeply(spec.template, templateOf(entry), (generatorValue, setValue) =>
        isEmpty(generatorValue) ? (setValue ?? generatorValue) : generatorValue,
      );
      return (await generators.run(entry, errors)).map((parameters) => ({ template, parameters }));
    }),
  );
  if (results.flat().length > APPLICATIONS_MAX) {
    throw new GeneratorError(`it yields ${results.flat().length} Applications`, SIZE_ADVICE);
  }
  const hasAllParameters = errors.length === 0;
  const filled = await mapSoundElements(results.flat(), errors, async (each) =>
    fillTemplate(each, spec, templates, repository).catch((error: unknown) => {
      throw withElementName(error, each.parameters);
    }),
  );
  const [firstError] = errors;
  if (filled.length === 0 && firstError !== undefined) throw firstError;
  const applications = filled.map((each) => toApplication(each, set.namespace));
  errors.push(...applications.filter((each) => !hasValidName(each)).map(nameError));
  return {
    applications: applications.filter(hasValidName),
    errors: uniqueBy(errors, ({ message }) => message).toSorted((a, b) =>
      a.message < b.message ? -1 : 1,
    ),
    hasAllParameters,
    footprint: [...generators.git.footprint],
    warnings: [...generators.warnings],
    usesCluster: generators.usesCluster,
    listedClusters: generators.listedClusters,
  };
}

function withElementName(error: unknown, parameters: Parameters): unknown {
  const name =
    textAt(parameters, "name") ?? textAt(parameters, "path", "path") ?? textAt(parameters, "path");
  if (!(error instanceof GeneratorError) || error instanceof WholeSetError || !name) return error;
  return new GeneratorError(
    `${error.message} (for ${JSON.stringify(name.slice(0, 80))})`,
    error.expected,
  );
}

/** Whether Go reads the value as the zero value of its field. */
function isEmpty(value: Json): boolean {
  return isJsonList(value)
    ? value.length === 0
    : [null, false, "", 0].some((each) => each === value);
}

async function fillTemplate(
  { template, parameters }: { readonly template: JsonObject; readonly parameters: Parameters },
  { templatePatch, syncPolicy }: Spec,
  templates: Templates,
  repository: GeneratorCommit,
): Promise<JsonObject> {
  const [filled, patchText] = await Promise.all([
    templates.fill(template, parameters),
    templates.fillText(templatePatch ?? "", parameters),
  ]);
  const parsed =
    patchText === "" ? null : await readYamlAndPause(repository, patchText, "templatePatch");
  const patch = validateOrThrow(mappingListSchema.element, parsed ?? {}, "templatePatch");
  const templateFinalizers = textsAt(filled, "metadata", "finalizers");
  // Argo CD adds no finalizer for an empty set of parameters.
  const omitsFinalizer =
    syncPolicy?.preserveResourcesOnDeletion === true || Object.keys(parameters).length === 0;
  const finalizersBeforePatch =
    templateFinalizers.length > 0 || omitsFinalizer ? templateFinalizers : [FINALIZER];
  // In a strategic merge patch of an Application, `finalizers` is merged. All other lists are replaced.
  const finalizers =
    valueAt(patch, "metadata", "finalizers") === null
      ? []
      : [...new Set([...finalizersBeforePatch, ...textsAt(patch, "metadata", "finalizers")])];
  // `templatePatch` may not change the project.
  const project = valueAt(filled, "spec", "project") ?? null;
  const finalFields = { metadata: { finalizers }, spec: { project } };
  // A null in the patch removes the key.
  return mergeDeeply(filled, mergeDeeply(patch, finalFields), (value) => value ?? undefined);
}

function hasValidName(application: JsonObject): boolean {
  const name = textAt(application, "metadata", "name") ?? "";
  return /^[a-z\d](?:[-.a-z\d]{0,251}[a-z\d])?$/.test(name);
}

function nameError(application: JsonObject): GeneratorError {
  const name = textAt(application, "metadata", "name") ?? "";
  return new GeneratorError(
    `it yields an Application with the invalid name ${JSON.stringify(name.slice(0, 80))}`,
    "lower-case letters, digits, dots and dashes, once all parameters are filled in",
  );
}

function toApplication(filled: JsonObject, namespace: string): JsonObject {
  return {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { ...objectAt(filled, "metadata"), namespace },
    spec: filled["spec"] ?? {},
  };
}

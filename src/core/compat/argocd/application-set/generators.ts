import { z } from "zod";
import { type ArgoCluster, LOCAL_CLUSTER } from "../../../config/surroundings/cluster.ts";
import { SECRET_TYPE_LABEL, UNREADABLE_ADVICE } from "../../../config/surroundings/objects.ts";
import {
  canonicalText,
  isJsonObject,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";
import { matchesLabelSelector } from "../../../model/object/label-index.ts";
import { type GeneratorCommit, GitGenerators, gitSchema, readYamlAndPause } from "./git.ts";
import {
  flatten,
  GeneratorError,
  mapSoundElements,
  mergeDeeply,
  normalizeName,
  type Parameters,
  validateOrThrow,
  WholeSetError,
} from "./parameters.ts";
import {
  listsPullRequests,
  type PullRequestSelection,
  runPullRequestGenerator,
} from "./pull-requests.ts";
import type { Templates } from "./templates.ts";

export const APPLICATIONS_MAX = 2_000;
export const SIZE_ADVICE = `at most ${APPLICATIONS_MAX} Applications in a set; split it into several`;
/**
 * The most parameter sets that the list and Git generators of one ApplicationSet may yield, before
 * selectors. A matrix runs its second generator for each result of the first, so this bounds it too.
 */
const PARAMETER_SETS_MAX = 20_000;
/** Levels of matrix and merge generators: the top level and one nested level, as in Argo CD. */
const DEPTH_MAX = 2;

export const mappingListSchema = z.array(z.custom<JsonObject>(isJsonObject, "expected a mapping"));
const stringMapSchema = z.record(z.string(), z.string());

const matchExpressionSchema = z
  .object({
    key: z.string(),
    operator: z.enum(["In", "NotIn", "Exists", "DoesNotExist"]),
    values: z.array(z.string()).nullable().default([]),
  })
  .refine(
    ({ operator, values }) => operator.endsWith("In") === (values?.length ?? 0) > 0,
    "In and NotIn need values, and the other operators take none",
  );
const selectorSchema = z
  .strictObject({
    matchLabels: stringMapSchema.nullish(),
    matchExpressions: z.array(matchExpressionSchema).nullish(),
  })
  .nullish()
  .transform((each) => ({
    matchLabels: each?.matchLabels ?? {},
    matchExpressions: each?.matchExpressions ?? [],
  }));

const listSchema = z.object({
  elements: mappingListSchema.nullish(),
  elementsYaml: z.string().nullish(),
});
const clustersSchema = z.object({
  selector: selectorSchema,
  values: stringMapSchema.nullish(),
  flatList: z.boolean().nullish(),
});
const matrixSchema = z.object({ generators: mappingListSchema.length(2) });
const mergeSchema = z.object({
  generators: mappingListSchema.min(2),
  mergeKeys: z.array(z.string()).min(1),
});

/** The kinds of generator in an entry of `generators`, such as `git`. */
function kindsOf(entry: JsonObject): readonly string[] {
  return Object.keys(entry).filter((key) => key !== "selector" && entry[key] !== null);
}

/** One entry for each generator of a top-level entry. Only a nested entry is limited to one. */
export function splitEntry(entry: JsonObject): readonly JsonObject[] {
  const kinds = kindsOf(entry);
  if (kinds.length <= 1) return [entry];
  const selector = entry["selector"] ?? null;
  return kinds.map((kind) => ({ selector, [kind]: entry[kind] ?? null }));
}

/**
 * Runs the generators of one ApplicationSet, like Argo CD's `applicationset/generators`. Methods throw
 * `GeneratorError`.
 */
export class Generators {
  readonly git: GitGenerators;
  readonly warnings = new Set<string>();
  /** Whether a cluster generator has run. */
  usesCluster = false;
  /** The names for which a merge overrides the parameters of a cluster generator. */
  readonly listedClusters = new Set<string>();
  readonly #templates: Templates;
  readonly #repository: GeneratorCommit;
  readonly #cluster: ArgoCluster;
  readonly #pullRequests: PullRequestSelection | undefined;
  #parameterSetCount = 0;

  constructor(
    templates: Templates,
    repository: GeneratorCommit,
    cluster: ArgoCluster,
    pullRequests?: PullRequestSelection,
  ) {
    this.#pullRequests = pullRequests;
    this.git = new GitGenerators(repository, templates.isGo);
    this.#templates = templates;
    this.#repository = repository;
    this.#cluster = cluster;
  }

  /**
   * Runs one entry of `generators`, and filters the results by its `selector`.
   *
   * @param errors Gets the errors of the elements that are left out.
   * @param outer For the second generator of a matrix: one result of the first.
   */
  async run(
    entry: JsonObject,
    errors: GeneratorError[],
    depth = 0,
    outer?: Parameters,
  ): Promise<readonly Parameters[]> {
    const [kind, ...others] = kindsOf(entry);
    if (kind === undefined || others.length > 0) {
      throw new GeneratorError(
        `an entry of generators has ${kindsOf(entry).length} generators`,
        "one in each entry",
      );
    }
    const selector = validateOrThrow(selectorSchema, entry["selector"], "selector");
    const unfilled = validateOrThrow(mappingListSchema.element, entry[kind], kind);
    const generator = outer === undefined ? unfilled : await this.#fillFromOuter(unfilled, outer);
    const results = await this.#runKind(kind, generator, errors, depth);
    return results.filter((each) => matchesLabelSelector(flatten(each), selector));
  }

  async #fillFromOuter(
    { values, ...generator }: JsonObject,
    outer: Parameters,
  ): Promise<JsonObject> {
    const [filled, filledValues] = await Promise.all([
      this.#templates.fill(generator, outer),
      isJsonObject(values) ? this.#templates.fillResolvable(values, outer) : values,
    ]);
    return { ...filled, values: filledValues ?? null };
  }

  async #runKind(
    kind: string,
    generator: JsonObject,
    errors: GeneratorError[],
    depth: number,
  ): Promise<readonly Parameters[]> {
    if (kind === "list") return this.#list(validateOrThrow(listSchema, generator, kind), errors);
    if (kind === "clusters") {
      return this.#clusters(validateOrThrow(clustersSchema, generator, kind));
    }
    if (kind === "git") {
      const git = validateOrThrow(gitSchema, generator, kind);
      const results = this.#countAgainstLimit(await this.git.run(git, errors));
      return mapSoundElements(results, errors, async (each) =>
        this.#templates.addValues(each, git.values ?? {}),
      );
    }
    if (kind === "pullRequest") {
      const results = runPullRequestGenerator(generator, this.#templates.isGo, this.#pullRequests);
      return this.#addValues(results, objectAt(generator, "values"));
    }
    if (kind !== "matrix" && kind !== "merge") {
      throw new GeneratorError(
        `the generator ${kind} is not supported`,
        "git, list, clusters, pullRequest, matrix or merge",
      );
    }
    if (depth >= DEPTH_MAX) {
      throw new GeneratorError(`a ${kind} generator is nested too deeply`, "one level of nesting");
    }
    return kind === "matrix"
      ? this.#matrix(validateOrThrow(matrixSchema, generator, kind).generators, errors, depth + 1)
      : this.#merge(validateOrThrow(mergeSchema, generator, kind), errors, depth + 1);
  }

  async #list(
    { elements, elementsYaml }: z.output<typeof listSchema>,
    errors: GeneratorError[],
  ): Promise<readonly Parameters[]> {
    const inlineElements = await mapSoundElements(elements ?? [], errors, (element) => {
      if (this.#templates.isGo) return element;
      const { values = {}, ...keys } = element;
      const path = "list.elements";
      return flatten({
        ...validateOrThrow(stringMapSchema, keys, path),
        values: validateOrThrow(stringMapSchema, values, `${path}.values`),
      });
    });
    const path = "list.elementsYaml";
    const parsed = (await readYamlAndPause(this.#repository, elementsYaml ?? "", path)) ?? [];
    return this.#countAgainstLimit([
      ...inlineElements,
      ...validateOrThrow(mappingListSchema, parsed, path),
    ]);
  }

  /** The cluster generator. It yields at most this cluster. */
  async #clusters({
    selector,
    values,
    flatList,
  }: z.output<typeof clustersSchema>): Promise<readonly Parameters[]> {
    const selectedClusters: Parameters[] = [];
    const { name = LOCAL_CLUSTER.name, servers, project = "", unreadable } = this.#cluster;
    if (unreadable !== undefined) throw new GeneratorError(unreadable, UNREADABLE_ADVICE);
    this.usesCluster = true;
    const cluster = {
      name,
      nameNormalized: normalizeName(name),
      server: servers[0] ?? "",
      project,
    };
    if (this.#cluster.metadata !== undefined) {
      const { annotations = {} } = this.#cluster.metadata;
      const labels = { [SECRET_TYPE_LABEL]: "cluster", ...this.#cluster.metadata.labels };
      const metadata = { labels, ...(Object.keys(annotations).length > 0 && { annotations }) };
      const parameters = { ...cluster, metadata };
      if (matchesLabelSelector(labels, selector)) {
        selectedClusters.push(this.#templates.isGo ? parameters : flatten(parameters));
      }
    } else if (Object.keys(selector.matchLabels).length + selector.matchExpressions.length === 0) {
      selectedClusters.push(cluster);
    } else {
      this.warnings.add(
        "a cluster generator with a selector yields nothing unless cluster.labels is set",
      );
    }
    const clusters = await this.#addValues(selectedClusters, values);
    return flatList === true ? [{ clusters }] : clusters;
  }

  async #matrix(
    [first = {}, second = {}]: readonly JsonObject[],
    errors: GeneratorError[],
    depth: number,
  ): Promise<readonly Parameters[]> {
    if (listsPullRequests(first) && listsPullRequests(second)) {
      throw new GeneratorError(
        "a matrix combines pull requests",
        "one pullRequest generator in it",
      );
    }
    const rows = await mapSoundElements(
      await this.run(first, errors, depth),
      errors,
      async (outer) =>
        mapSoundElements(await this.run(second, errors, depth, outer), errors, (inner) =>
          this.#templates.isGo
            ? mergeDeeply(inner, outer)
            : combineWithoutConflict(flatten(outer), flatten(inner)),
        ),
    );
    return rows.flat();
  }

  async #merge(
    { generators, mergeKeys }: z.output<typeof mergeSchema>,
    errors: GeneratorError[],
    depth: number,
  ): Promise<readonly Parameters[]> {
    const overrideErrors: GeneratorError[] = [];
    const [base = [], ...overrides] = await Promise.all(
      generators.map(async (each, index) =>
        groupByKeys(await this.run(each, index === 0 ? errors : overrideErrors, depth), mergeKeys),
      ),
    );
    errors.push(...overrideErrors);
    // An override that cannot be read may be meant for any element, which must not get the defaults.
    if (overrideErrors.length > 0) return [];
    const nameKey = mergeKeys.find((key) => key === "name" || key === "nameNormalized");
    if (nameKey !== undefined && kindsOf(generators[0] ?? {})[0] === "clusters") {
      for (const each of overrides.flatMap((index) => [...index.values()].flat())) {
        this.listedClusters.add(textAt(each, nameKey) ?? "");
      }
    }
    return mapSoundElements([...base], errors, ([key, parameters]) =>
      overrides
        .map((each) => onlyOf(each.get(key) ?? [], mergeKeys))
        .reduce(
          (merged, each) =>
            this.#templates.isGo ? mergeDeeply(merged, each) : { ...merged, ...each },
          onlyOf(parameters, mergeKeys),
        ),
    );
  }

  async #addValues(
    parameterSets: readonly Parameters[],
    values: JsonObject | null | undefined,
  ): Promise<readonly Parameters[]> {
    return Promise.all(
      parameterSets.map(async (each) => this.#templates.addValues(each, values ?? {})),
    );
  }

  #countAgainstLimit(results: readonly Parameters[]): readonly Parameters[] {
    this.#parameterSetCount += results.length;
    if (this.#parameterSetCount <= PARAMETER_SETS_MAX) return results;
    throw new WholeSetError(
      `its generators yield more than ${PARAMETER_SETS_MAX} sets of parameters`,
      SIZE_ADVICE,
    );
  }
}

function combineWithoutConflict(outer: Parameters, inner: Parameters): Parameters {
  const conflict = Object.keys(inner).find(
    (key) => (valueAt(outer, key) ?? inner[key]) !== inner[key],
  );
  if (conflict === undefined) return { ...outer, ...inner };
  throw new GeneratorError(
    `the generators of a matrix give ${conflict} different values`,
    "different parameters; pathParamPrefix renames those of a Git generator",
  );
}

function groupByKeys(
  parameterSets: readonly Parameters[],
  keys: readonly string[],
): ReadonlyMap<string, readonly Parameters[]> {
  return Map.groupBy(parameterSets, (each) =>
    canonicalText(keys.map((key) => valueAt(each, key) ?? null)),
  );
}

function onlyOf(group: readonly Parameters[], keys: readonly string[]): Parameters {
  if (group.length <= 1) return group[0] ?? {};
  throw new GeneratorError(
    `a generator of a merge yields the same ${keys.join(", ")} twice`,
    "mergeKeys that tell its parameters apart; with goTemplate, only top-level keys count",
  );
}

/** The generator's own template, which takes precedence over the ApplicationSet's. */
export function templateOf(entry: JsonObject): JsonObject {
  return objectAt(entry, kindsOf(entry)[0] ?? "", "template") ?? {};
}

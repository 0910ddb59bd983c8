import {
  completeObject,
  copySourceOf,
  selectObjects,
} from "../../../core/compat/flux/resource-set-objects.ts";
import { toTemplateRequests } from "../../../core/compat/flux/resource-set-templates.ts";
import { dataOf } from "../../../core/manifests/inputs/data-objects.ts";
import type { ParsedFile } from "../../../core/manifests/manifest.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textsAt,
} from "../../../core/model/object/json.ts";
import { parseFileAsync } from "../../../workers/parsing.ts";
import { runByElement, runTemplates } from "./application-set.ts";
import type { RenderOptions } from "./outputs.ts";
import { parseRendered, type ReadingOptions } from "./parsing.ts";
import { Checksums } from "./resource-set-checksums.ts";

/** The most templates times inputs. One run of Helm renders them all. */
const RENDERS_MAX = 20_000;

interface RenderedResourceSet {
  readonly files: readonly ParsedFile[];
  readonly problems: readonly Problem[];
  /** The errors of single inputs. The other inputs are in `files`, and nothing may be removed. */
  readonly inputProblems: readonly Problem[];
  /** The values of the copied Secrets. */
  readonly secrets: readonly string[];
  readonly retryAtMs: number | undefined;
}

const NO_RESULT = { files: [], problems: [], inputProblems: [], secrets: [], retryAtMs: undefined };

/** What one template yields for one input. */
interface Output {
  /** The position in `inputs`. */
  readonly input: number;
  readonly text: string;
  readonly problem?: Problem;
}

/** Renders the templates in `helm.values`. They are an input, so that earlier revisions keep theirs. */
export async function renderResourceSet(
  where: string,
  options: RenderOptions & ReadingOptions,
): Promise<RenderedResourceSet> {
  const { cache, helm, now } = options;
  let outputs: readonly Output[];
  try {
    outputs = await cache.failures.attempt(JSON.stringify(helm.values), now, async () =>
      fillIn(where, options),
    );
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
    const retryAtMs = error.isTransient ? cache.failures.retryAtMs([error]) : undefined;
    return { ...NO_RESULT, problems: [error.problem], retryAtMs };
  }
  const whole = await readOutputs(outputs, where, options);
  if (whole.problems.length === 0) return whole;
  const byInput = Map.groupBy(outputs, ({ input }) => input);
  const problemsByInput = new Map<number, Problem>();
  const secrets = [...whole.secrets];
  for (const [input, own] of byInput) {
    const alone = await readOutputs(own, where, options);
    const [problem] = alone.problems;
    secrets.push(...alone.secrets);
    if (problem === undefined) continue;
    problemsByInput.set(input, {
      ...problem,
      where,
      what: `input ${input + 1} is left out: ${problem.what}`,
    });
  }
  if (problemsByInput.size === byInput.size) return whole;
  const sound = outputs.filter(({ input }) => !problemsByInput.has(input));
  const inputProblems = [...problemsByInput.values()];
  return { ...(await readOutputs(sound, where, options)), secrets, inputProblems };
}

async function readOutputs(
  outputs: readonly Output[],
  where: string,
  options: RenderOptions & ReadingOptions,
): Promise<RenderedResourceSet> {
  const { cache, helm, profile } = options;
  const failure = outputs.find(({ problem }) => problem !== undefined)?.problem;
  if (failure !== undefined) return { ...NO_RESULT, problems: [failure] };
  const parsed = await parseFileAsync({
    path: where,
    text: outputs.map(({ text }) => text).join("\n---\n"),
    isBuilt: true,
    profile,
  });
  if (!parsed.ok) return { ...NO_RESULT, problems: parsed.problems };
  const copies = objectAt(helm.values, "copies") ?? {};
  const results = selectObjects(parsed.value.manifests).map((each) => ({
    isSecretCopy: copySourceOf(each)?.startsWith("Secret/") === true,
    result: completeObject(each, copies),
  }));
  function objectsWhere(isWanted: boolean): readonly JsonObject[] {
    return results.flatMap(({ isSecretCopy, result }) =>
      result.ok && isSecretCopy === isWanted ? [result.value] : [],
    );
  }
  const secrets = objectsWhere(true)
    .flatMap((each) => Object.values(dataOf(each, "Secret")))
    .filter(Boolean);
  const checksums = new Checksums(where, [...objectsWhere(false), ...objectsWhere(true)], copies);
  // The copies are a file of their own, so that a value such as `admin` marks no other object as secret.
  const files = await Promise.all(
    [false, true].map(async (isCopies) => {
      const text = objectsWhere(isCopies)
        .map((each) => JSON.stringify(checksums.addTo(each)))
        .join("\n---\n");
      const given = isCopies ? secrets : options.secrets;
      const fileSecrets =
        checksums.secrets.size > 0 ? [...(given ?? []), ...checksums.secrets] : given;
      const output = {
        path: where,
        text,
        isBuilt: true,
        hasExternalInputs: true,
        ...(fileSecrets && { secrets: fileSecrets }),
      };
      const cached = await cache.renders.get(
        `${where}#${isCopies}`,
        JSON.stringify(output),
        async () => ({ files: [output] }),
      );
      return parseRendered(cached.files[0] ?? output, cache, undefined, options);
    }),
  );
  const problems = [
    ...checksums.problems,
    ...parsed.value.skippedInputs.flatMap(({ fault }) =>
      fault === null ? [] : { where, what: fault, expected: "Kubernetes objects" },
    ),
    ...[...results.map(({ result }) => result), ...files].flatMap((each) =>
      each.ok ? [] : each.problems,
    ),
  ];
  return { ...NO_RESULT, files, problems, secrets };
}

/** @throws {RenderError} */
async function fillIn(where: string, options: RenderOptions): Promise<readonly Output[]> {
  const templates = textsAt(options.helm.values, "templates");
  const inputs = listAt(options.helm.values, "inputs").filter((each) => isJsonObject(each));
  if (!templates.some((each) => each.includes("<<"))) {
    return templates.map((text) => ({ input: 0, text }));
  }
  if (templates.length * inputs.length > RENDERS_MAX) {
    const what = `the ResourceSet has ${templates.length} templates for each of ${inputs.length} inputs`;
    throw new RenderError({ where, what, expected: `at most ${RENDERS_MAX} in all` });
  }
  const results = await runByElement(toTemplateRequests(templates, inputs), async (part) =>
    runTemplates(part, where, options),
  );
  return results.map((result, index) => {
    const input = index % Math.max(1, inputs.length);
    if (typeof result === "string") return { input, text: result };
    // The message quotes the converted template, which the user has not written.
    const what = `a template of the ResourceSet fails: ${result.message.replace(/^.*? fails: /s, "")}`;
    const expected = /no parameter \.inputs(?:\.\w+)?\.id$/.test(what)
      ? "id in each input; for a Static provider, copy it from status.exportedInputs to defaultValues, because the operator derives it from a uid"
      : "a template that the Flux Operator can render";
    return { input, text: "", problem: { where, what, expected } };
  });
}

import { setImmediate } from "node:timers/promises";
import { generateForCluster } from "../../../core/compat/argocd/application-set/cluster-name.ts";
import type { GeneratorCommit } from "../../../core/compat/argocd/application-set/git.ts";
import {
  TemplateChart,
  type TemplateRequest,
} from "../../../core/compat/argocd/application-set/go-templates.ts";
import { GeneratorError } from "../../../core/compat/argocd/application-set/parameters.ts";
import {
  listsPullRequests,
  type PullRequestSelection,
} from "../../../core/compat/argocd/application-set/pull-requests.ts";
import { matchesGeneratorSource } from "../../../core/compat/argocd/set-mapping.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { GeneratedFor } from "../../../core/config/surroundings/model.ts";
import type { Footprint } from "../../../core/manifests/files/footprint.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import type { ParsedFile, Warning } from "../../../core/manifests/manifest.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { invariant } from "../../../core/model/base/invariant.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { type JsonObject, listAt } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import { TimeSlices } from "../../runtime/turns.ts";
import type { RenderOptions } from "./outputs.ts";
import { parseRendered } from "./parsing.ts";
import { attachesSubmodules, readWithSubmodules } from "./submodules.ts";

/** After this time, no further file is read and no further run of Helm starts. */
const TIMEOUT_MS = 120_000;

/** The most runs of Helm in the search for the elements whose templates fail. */
const SEARCH_RUNS_MAX = 64;

/** A template's output, or the error of its element. */
type TemplateResult = string | GeneratorError;

/** A stack that generates its children from an Argo CD ApplicationSet. */
export type ApplicationSetStack = StackConfig & {
  readonly applicationSet: NonNullable<StackConfig["applicationSet"]>;
};

export function isApplicationSetStack(stack: StackConfig): stack is ApplicationSetStack {
  return stack.applicationSet !== undefined;
}

interface RenderedSet {
  /** One file for each Application. An unchanged Application reuses its cached `ParsedFile`. */
  readonly files: readonly ParsedFile[];
  readonly generatedFor?: GeneratedFor;
  /** Errors in the ApplicationSet's generators or templates. The children that they may concern are left as they are. */
  readonly setProblems: readonly Problem[];
  /** Errors that may go away without a new commit. */
  readonly problems: readonly Problem[];
  readonly warnings: readonly Warning[];
  readonly footprint: Footprint;
  readonly retryAtMs: number | undefined;
}

const NO_RESULT: RenderedSet = {
  files: [],
  setProblems: [],
  problems: [],
  warnings: [],
  footprint: ["."],
  retryAtMs: undefined,
};

/**
 * Runs the generators of a stack's ApplicationSet at a commit.
 * @throws {GeneratorError} @throws {RenderError} @throws {SourceError}
 */
export async function generateAtCommit(
  commit: string,
  stack: ApplicationSetStack,
  options: RenderOptions,
  {
    select,
    matchesSource,
  }: Pick<PullRequestSelection, "select"> & Partial<Pick<GeneratorCommit, "matchesSource">>,
): ReturnType<typeof generateForCluster> {
  const { source, now } = options;
  const where = stack.parent?.file ?? "applicationSet";
  const deadlineMs = now() + TIMEOUT_MS;
  const slices = new TimeSlices();
  function checkDeadline(): void {
    if (now() <= deadlineMs) return;
    const what = `${subjectOf(stack)} takes more than ${TIMEOUT_MS / 1000}s`;
    throw new RenderError({ where, what, expected: "several smaller sets" }, { isTransient: true });
  }
  const batcher = new TemplateBatcher(async (requests) =>
    runByElement(requests, async (part) => {
      checkDeadline();
      return runTemplates(part, where, options);
    }),
  );
  try {
    return await generateForCluster(stack, {
      engine: async (request) => batcher.add(request),
      pullRequests: { stack, select },
      repository: {
        entries: await source.readRepositoryTree(commit),
        openSubmodules: attachesSubmodules(options)
          ? async (isWanted) => readWithSubmodules(commit, options, isWanted)
          : undefined,
        matchesSource:
          matchesSource ?? ((url, revision) => matchesGeneratorSource(stack, url, revision)),
        pause: async () => slices.nextIfOver(),
        async readText({ oid }) {
          checkDeadline();
          return decodeText(await source.readBytes(oid)).text;
        },
      },
    });
  } finally {
    await batcher.close();
  }
}

function subjectOf({ name, parent }: StackConfig): string {
  return `ApplicationSet ${parent?.tool?.id.name ?? name}`;
}

/** The Applications that need no pull request. `agent/environments` adds the others. @throws {SourceError} */
export async function renderApplicationSet(
  commit: string,
  stack: ApplicationSetStack,
  options: RenderOptions,
): Promise<RenderedSet> {
  const { cache, now } = options;
  const where = stack.parent?.file ?? "applicationSet";
  const subject = subjectOf(stack);
  function problemOf({ message, expected }: GeneratorError): Problem {
    return { where, what: `${subject}: ${message}`, expected };
  }
  try {
    const { applications, errors, footprint, warnings, generatedFor } =
      await cache.failures.attempt(`${commit} ${where}`, now, async () =>
        generateAtCommit(commit, stack, options, { select: () => [] }),
      );
    const files = await Promise.all(
      applications.map(async (each) => parseGeneratedObject(each, where, options)),
    );
    return {
      ...NO_RESULT,
      files: files.filter(({ ok }) => ok),
      generatedFor,
      setProblems: [
        ...errors.map(problemOf),
        ...files.flatMap((each) => (each.ok ? [] : each.problems)),
      ],
      warnings: warnings.map((what) => ({ where, what: `${subject}: ${what}`, topic: what })),
      // Without a pull request, a Git generator that a matrix combines with one has not run.
      footprint: listAt(stack.applicationSet.spec, "generators").some(listsPullRequests)
        ? ["."]
        : footprint,
    };
  } catch (error) {
    if (error instanceof GeneratorError) return { ...NO_RESULT, setProblems: [problemOf(error)] };
    if (!(error instanceof RenderError)) throw error;
    return {
      ...NO_RESULT,
      problems: [error.problem],
      retryAtMs: cache.failures.retryAtMs([error]),
    };
  }
}

export async function parseGeneratedObject(
  object: JsonObject,
  path: string,
  { cache }: RenderOptions,
): Promise<ParsedFile> {
  const text = JSON.stringify(object);
  const output = { path, text, isBuilt: true };
  const cachePath = `${path}#${objectKey(idOf(object))}`;
  const { files } = await cache.renders.get(cachePath, text, async () => ({ files: [output] }));
  return parseRendered(files[0] ?? output, cache, undefined);
}

/** @throws {GeneratorError} @throws {RenderError} */
export async function runTemplates(
  requests: readonly TemplateRequest[],
  where: string,
  { cache, renderers }: RenderOptions,
): Promise<readonly string[]> {
  const { renderGeneratedChart } =
    renderers.find((each) => each.renderGeneratedChart !== undefined) ?? {};
  invariant(renderGeneratedChart !== undefined, "one renderer runs Helm");
  const chart = new TemplateChart(requests);
  const { files } = await cache.renders
    .get(where, JSON.stringify([...chart.files]), async () => ({
      files: [await renderGeneratedChart(chart.files, where)],
    }))
    .catch((error: unknown) => {
      throw error instanceof RenderError && !error.isTransient
        ? chart.explain(error.problem.what)
        : error;
    });
  const [output] = files;
  if (output?.pinnedTexts !== undefined) {
    throw new GeneratorError(
      "its templates differ in each render",
      "no random value or time in a template",
    );
  }
  return chart.readResults(output?.text ?? "");
}

/**
 * Renders all requests in one run if it can. Helm stops at the first error, and does not say whose it is. So
 * after an error, each half of the elements gets a run of its own. The requests of an element share `parameters`.
 */
export async function runByElement(
  requests: readonly TemplateRequest[],
  run: (requests: readonly TemplateRequest[]) => Promise<readonly string[]>,
): Promise<readonly TemplateResult[]> {
  const results = new Map<TemplateRequest, TemplateResult>();
  let runsLeft = SEARCH_RUNS_MAX - 1;
  async function search(part: readonly TemplateRequest[]): Promise<void> {
    try {
      const texts = await run(part);
      for (const [index, each] of part.entries()) results.set(each, texts[index] ?? "");
    } catch (error) {
      if (!(error instanceof GeneratorError)) throw error;
      const elements = [...Map.groupBy(part, ({ parameters }) => parameters).values()];
      if (elements.length > 1 && runsLeft >= 2) {
        runsLeft -= 2;
        await search(elements.splice(0, elements.length / 2).flat());
        await search(elements.flat());
      } else for (const each of part) results.set(each, error);
    }
  }
  await search(requests);
  return requests.map((each) => results.get(each) ?? "");
}

/**
 * Batches the pending Go templates, so that one run of Helm, which serves as the template engine, renders
 * them all.
 */
class TemplateBatcher {
  readonly #run: (requests: readonly TemplateRequest[]) => Promise<readonly TemplateResult[]>;
  #openBatch:
    | { readonly requests: TemplateRequest[]; readonly results: Promise<readonly TemplateResult[]> }
    | undefined;
  #lastRun: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(run: (requests: readonly TemplateRequest[]) => Promise<readonly TemplateResult[]>) {
    this.#run = run;
  }

  async add(request: TemplateRequest): Promise<string> {
    if (this.#openBatch === undefined) {
      const requests: TemplateRequest[] = [];
      this.#openBatch = { requests, results: this.#runNext(requests) };
      this.#lastRun = Promise.allSettled([this.#openBatch.results]);
    }
    const { requests, results } = this.#openBatch;
    const index = requests.push(request) - 1;
    const result = (await results)[index] ?? "";
    if (result instanceof GeneratorError) throw result;
    return result;
  }

  /**
   * Waits for the last run of Helm and prevents further runs. After one generator fails, others may
   * still be running, and no Helm process may outlive the checkout.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastRun;
  }

  async #runNext(requests: readonly TemplateRequest[]): Promise<readonly TemplateResult[]> {
    await this.#lastRun;
    // Let the other generators add their templates to this batch.
    await setImmediate();
    this.#openBatch = undefined;
    return this.#isClosed ? [] : this.#run(requests);
  }
}

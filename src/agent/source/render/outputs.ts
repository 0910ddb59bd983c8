import pLimit from "p-limit";
import type { SelectedFile } from "../../../core/manifests/files/selection.ts";
import { type ApiUse, seesSameApis } from "../../../core/manifests/render/api-use.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { apiUseOf, type RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { once } from "../../../core/model/base/memoize.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import type { Release, RenderContext, Renderer, RenderJob } from "../../../ports/renderer.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import type { CachedRender, SourceCache } from "./source-cache.ts";
import { readRenderTree } from "./submodules.ts";

const CONCURRENCY = 32;

/** Git errors that concern one file, not the repository. */
const FILE_ERROR_CODES: ReadonlySet<string> = new Set(["too-large", "unsupported"]);

export interface RenderOptions
  extends Pick<
    RenderContext,
    | "conventions"
    | "helm"
    | "capabilities"
    | "assumedApiVersions"
    | "secrets"
    | "onUnpinned"
    | "isDeferrable"
  > {
  readonly source: Pick<SourcePort, "readRepositoryTree" | "readBytes">;
  readonly cache: SourceCache;
  readonly renderers: readonly Renderer[];
  readonly defaultNamespace: string;
  readonly now: () => number;
  /** The commit for `helm.versionSuffix`, if it is not the one that is rendered. */
  readonly suffixCommit?: string | undefined;
  /**
   * Chooses the revision of the Helm release. It is called only if the stack has charts.
   *
   * @param chartsKey Identifies the charts and their values.
   */
  readonly release?: ((chartsKey: string) => Promise<Release>) | undefined;
  /** Whether variables are substituted in the output. If not, its text need not be kept. */
  readonly hasVariables?: boolean;
  /** Called with the job and the output of each chart. Only templates with hooks are sure to have their text. */
  readonly onChart?: (job: RenderJob, files: readonly RenderedFile[]) => void;
}

export interface RenderOutputs {
  readonly files: readonly RenderedFile[];
  readonly problems: readonly Problem[];
  /** The files and folders that the builds depend on. */
  readonly accessedPaths: readonly string[];
  /** One for each build that renders charts. */
  readonly apiUses: readonly ApiUse[];
  /** When to try again, if a problem may go away without a new commit. */
  readonly retryAtMs: number | undefined;
}

export interface FileToRender extends SelectedFile {
  /** Set if an override file of Argo CD changes the stack's `helm` settings. */
  readonly helm?: RenderContext["helm"];
}

interface PreparedJob {
  readonly path: string;
  readonly job: RenderJob | RenderError;
}

async function prepareJobs(
  commit: string,
  selectedFiles: readonly FileToRender[],
  options: RenderOptions,
): Promise<readonly PreparedJob[]> {
  const { helm, cache, renderers, now } = options;
  const failureKeyPrefix = commit + JSON.stringify(helm);
  const context: RenderContext = {
    ...options,
    commit: options.suffixCommit ?? commit,
    namespace: options.defaultNamespace,
    entries: once(async () => readRenderTree(commit, options)),
    capabilities: once(options.capabilities),
  };
  return mapAll(selectedFiles, async (file) => ({
    path: file.path,
    job: await catchRenderError(
      file.path,
      cache.failures.attempt(
        failureKeyPrefix + file.path + JSON.stringify(file.overlay?.settings ?? ""),
        now,
        async () =>
          rendererOf(file.path, renderers).prepare(file, { ...context, helm: file.helm ?? helm }),
      ),
    ),
  }));
}

/** Identifies everything that a render of these files would read, except the cluster's APIs. */
export async function readInputKeys(
  commit: string,
  selectedFiles: readonly FileToRender[],
  options: RenderOptions,
): Promise<readonly string[]> {
  return (await prepareJobs(commit, selectedFiles, options)).map(({ job }) =>
    job instanceof RenderError ? job.message : job.key,
  );
}

/**
 * The retry delay for a transient error that is not in the failure cache, such as a denied
 * `lookup`.
 */
const UNCACHED_RETRY_MS = 5_000;

/** Renders the selected files of a commit. Unchanged inputs return the same `RenderedFile` objects as before. */
export async function renderFiles(
  commit: string,
  selectedFiles: readonly FileToRender[],
  options: RenderOptions,
): Promise<RenderOutputs> {
  const { cache } = options;
  const jobs = withoutNestedBuilds(await prepareJobs(commit, selectedFiles, options));
  const chartKeys = jobs.flatMap(({ job }) => ("chartKey" in job ? [job.chartKey] : []));
  const getRelease = once(async () => options.release?.(chartKeys.join()));
  const results = await mapAll(jobs, async ({ path, job }) =>
    job instanceof RenderError
      ? job
      : catchRenderError(path, runCached(path, job, getRelease, options)),
  );
  const errors = results.filter((each) => each instanceof RenderError);
  const renders = results.flatMap((each) => (each instanceof RenderError ? [] : each));
  const transientErrors = errors.filter(({ isTransient }) => isTransient);
  return {
    files: renders.flatMap(({ files }) => files),
    apiUses: renders.flatMap(({ apiVersions, files }) => (apiVersions ? apiUseOf(files) : [])),
    accessedPaths: jobs.flatMap(({ job }) =>
      "accessedPaths" in job ? [...job.accessedPaths] : [],
    ),
    // Overlays that share a broken base report it once.
    problems: uniqueBy(errors, ({ message }) => message).map(({ problem }) => problem),
    retryAtMs:
      transientErrors.length === 0
        ? undefined
        : (cache.failures.retryAtMs(transientErrors) ?? options.now() + UNCACHED_RETRY_MS),
  };
}

function rendererOf(path: string, renderers: readonly Renderer[]): Renderer {
  const name = path.slice(path.lastIndexOf("/") + 1);
  const renderer =
    renderers.find(({ markers }) => markers.includes(name)) ??
    renderers.find(({ markers }) => markers.length === 0);
  if (renderer === undefined) throw new Error(`no renderer reads ${path}`);
  return renderer;
}

/** Drops builds that are part of another one, such as a chart that is a `file://` dependency. */
function withoutNestedBuilds(preparedJobs: readonly PreparedJob[]): readonly PreparedJob[] {
  const builds = preparedJobs.flatMap(({ path, job }) =>
    "includedPaths" in job ? [{ path, includedPaths: job.includedPaths }] : [],
  );
  const nestedBuilds = builds.filter((nested) =>
    builds.some(
      (parent) => parent.includedPaths.has(nested.path) && !nested.includedPaths.has(parent.path),
    ),
  );
  const nestedPaths = new Set(nestedBuilds.map(({ path }) => path));
  return preparedJobs.filter(({ path }) => !nestedPaths.has(path));
}

async function runCached(
  path: string,
  job: RenderJob,
  getRelease: () => Promise<Release | undefined>,
  { cache, now, onChart, hasVariables = false, secrets = [] }: RenderOptions,
): Promise<CachedRender> {
  const { apiVersions } = job;
  const release = job.chartKey === undefined ? undefined : await getRelease();
  const inputKey = [job.key, hasVariables, ...secrets].join("\n");
  const key = release
    ? `${inputKey} ${release.revision} ${release.counter} ${release.lookups?.id}`
    : inputKey;
  let render = cache.renders.find(path, key);
  if (
    !render ||
    !seesSameApis(apiUseOf(render.files), render.apiVersions ?? [], apiVersions ?? [])
  ) {
    // A render that fails does not show which APIs it needs.
    const failureKey = [key, ...(apiVersions ?? [])].join();
    const output = await cache.failures.attempt(failureKey, now, async () => job.run(release));
    const files = secrets.length === 0 ? output : output.map((file) => withSecrets(file, secrets));
    render = cache.renders.set(path, key, { files, apiVersions });
  }
  if (release !== undefined) onChart?.(job, render.files);
  return render;
}

/**
 * Marks the output of a build as containing the secret values in the stack's settings, whichever
 * renderer produced it.
 */
function withSecrets(file: RenderedFile, secrets: readonly string[]): RenderedFile {
  if (file.isBuilt !== true) return file;
  const allSecrets = new Set([...(file.secrets ?? []), ...secrets]);
  return { ...file, secrets: [...allSecrets], areSecretsGenerated: false };
}

async function catchRenderError<Result>(
  where: string,
  work: Promise<Result>,
): Promise<Result | RenderError> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof RenderError) return error;
    if (!(error instanceof SourceError) || !FILE_ERROR_CODES.has(error.code)) throw error;
    const expected = "a file that can be read, or its name in .lockstepignore";
    return new RenderError({ where, what: error.message, expected });
  }
}

/**
 * Maps items concurrently. It waits for all of them before it throws, so that no child process
 * outlives the checkout.
 */
async function mapAll<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const limit = pLimit(CONCURRENCY);
  const results = items.map(async (item) => limit(work, item));
  await Promise.allSettled(results);
  return Promise.all(results);
}

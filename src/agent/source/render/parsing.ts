import { setImmediate } from "node:timers/promises";
import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { isSkippedByArgoCd } from "../../../core/manifests/files/argocd-files.ts";
import type { ToolName } from "../../../core/manifests/files/conventions.ts";
import { withRenderingInfo } from "../../../core/manifests/inputs/rendering.ts";
import type { Variables } from "../../../core/manifests/inputs/variables/substitution.ts";
import type { ParsedFile } from "../../../core/manifests/manifest.ts";
import { parseFileInSteps } from "../../../core/manifests/parsing/file.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { isCrd } from "../../../core/model/object/kind-family.ts";
import type { SourceCache } from "./source-cache.ts";

/** The longest text that is parsed without yielding. It takes a few hundredths of a second. */
const UNINTERRUPTED_LENGTH_MAX = 64 * 1024;

/** The settings of a stack that decide how its files are read. */
export interface ReadingOptions {
  readonly profile?: Profile | undefined;
  readonly children?: StackConfig["children"];
  readonly conventions?: ToolName | undefined;
}

/** Parses a renderer's output. The result stays cached as long as the output does. */
export async function parseRendered(
  output: RenderedFile,
  cache: SourceCache,
  stackVariables: Variables | undefined,
  { profile, children, conventions }: ReadingOptions = {},
): Promise<ParsedFile> {
  const variables = mayUseVariables(output.text) ? stackVariables : undefined;
  const cached = cache.parsed.get(output);
  if (cached !== undefined && cached.variables === variables) return cached.result;
  const isReadByArgoCd = conventions === "argocd" && output.isBuilt !== true;
  const file = {
    ...output,
    profile,
    declaresFluxChildren: children?.from.includes("flux"),
    ...(isReadByArgoCd && { allowsRepeatedKeys: true }),
  };
  const read = await parseOutput(file, cache, variables);
  const plain = isReadByArgoCd ? skipIfNoManifest(read, output.text) : read;
  const pinned = await Promise.all(
    (file.pinnedTexts ?? []).map(async (text) => parseFileAsync({ ...file, text }, variables)),
  );
  const parsed = withRenderingInfo(file, plain, pinned);
  const filtered = file.skipsNonCrds === true ? withOnlyCrds(parsed) : parsed;
  const result = file.isBuilt === true ? withoutEmptyOutput(filtered) : filtered;
  cache.parsed.set(output, { text: output.text, variables, result });
  return result;
}

/**
 * Parses a large output only if it differs from the last one at its path. One upgrade renders a
 * chart several times, and the chart's CRDs can take seconds to parse.
 */
async function parseOutput(
  file: RenderedFile,
  { largeOutputs }: SourceCache,
  variables: Variables | undefined,
): Promise<ParsedFile> {
  const { path, text, isBuilt = false } = file;
  if (!isBuilt || text.length <= UNINTERRUPTED_LENGTH_MAX) return parseFileAsync(file, variables);
  const last = largeOutputs.get(path);
  if (last?.text === text && last.variables === variables) return last.result;
  const result = await parseFileAsync(file, variables);
  largeOutputs.set(path, { text, variables, result });
  return result;
}

/**
 * Like `parseFile`, but yields to the event loop between the documents of a large file, so that the
 * Lease can be renewed.
 */
export async function parseFileAsync(
  ...input: Parameters<typeof parseFileInSteps>
): Promise<ParsedFile> {
  const steps = parseFileInSteps(...input);
  const isLarge = input[0].text.length > UNINTERRUPTED_LENGTH_MAX;
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    if (isLarge) await setImmediate();
  }
}

export function mayUseVariables(text: string): boolean {
  return /\$[${]/.test(text);
}

/** An invalid file that Argo CD would skip may be a damaged manifest, so it still blocks pruning. */
function skipIfNoManifest(parsed: ParsedFile, text: string): ParsedFile {
  const [problem] = parsed.ok ? [] : parsed.problems;
  if (problem === undefined || !isSkippedByArgoCd(text)) return parsed;
  const skippedInputs = [{ where: problem.where, fault: problem.what }];
  return { ok: true, value: { manifests: [], warnings: [], skippedInputs } };
}

function withOnlyCrds(parsed: ParsedFile): ParsedFile {
  if (!parsed.ok) return parsed;
  const manifests = parsed.value.manifests.filter(({ id }) => isCrd(id));
  return { ok: true, value: { ...parsed.value, manifests } };
}

/**
 * Removes an output without objects (`fault: null`) from `skippedInputs`, because a disabled
 * template renders to nothing.
 */
function withoutEmptyOutput(parsed: ParsedFile): ParsedFile {
  if (!parsed.ok) return parsed;
  const skippedInputs = parsed.value.skippedInputs.filter(({ fault }) => fault !== null);
  return { ok: true, value: { ...parsed.value, skippedInputs } };
}

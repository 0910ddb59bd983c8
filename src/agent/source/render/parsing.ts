import type { ToolName } from "../../../core/catalogue/delivery/tool-names.ts";
import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { isSkippedByArgoCd } from "../../../core/manifests/files/argocd-files.ts";
import { withRenderingInfo } from "../../../core/manifests/inputs/rendering.ts";
import type { Variables } from "../../../core/manifests/inputs/variables/substitution.ts";
import type { ParsedFile } from "../../../core/manifests/manifest.ts";
import { type RenderedFile, withTexts } from "../../../core/manifests/render/rendered-file.ts";
import { compactString } from "../../../core/manifests/yaml/strings.ts";
import { isCrd } from "../../../core/model/object/kind-family.ts";
import { parseFileAsync } from "../../../workers/parsing.ts";
import type { ParsedText } from "./documents.ts";
import type { SourceCache } from "./source-cache.ts";

const HOOK_ANNOTATION = "helm.sh/hook";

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
  const isLenient = hasTrait(conventions, "skipsPlainFiles") && output.isBuilt !== true;
  const file = {
    ...output,
    profile,
    declaresFluxChildren: children && hasTrait(children.from, "readsThroughKustomize"),
    ...(isLenient && { allowsRepeatedKeys: true }),
  };
  async function parse(text: string): Promise<ParsedText> {
    return file.isBuilt === true
      ? cache.documents.parse({ ...file, text }, variables)
      : { result: await parseFileAsync({ ...file, text }, variables), documents: [] };
  }
  const { result: read, documents } = await parse(file.text);
  const plain = isLenient ? skipIfNoManifest(read, output.text) : read;
  const pinned: ParsedFile[] = [];
  for (const text of file.pinnedTexts ?? []) pinned.push((await parse(text)).result);
  const parsed = withRenderingInfo(file, plain, pinned);
  const filtered = file.skipsNonCrds === true ? withOnlyCrds(parsed) : parsed;
  const result = file.isBuilt === true ? withoutEmptyOutput(filtered) : filtered;
  cache.parsed.set(output, { variables, result, documents });
  return result;
}

/**
 * A build's parsed output without its text, which would take more memory than its objects. The text stays if
 * variables may change it, or if it has hooks for Helm's record. It is then copied, because a part of a
 * string keeps the whole string in memory.
 */
export function withoutText(output: RenderedFile, cache: SourceCache): RenderedFile {
  const parsed = cache.parsed.get(output);
  if (parsed === undefined || parsed.isFinal === true || output.isBuilt !== true) return output;
  const { text, pinnedTexts = [], isInRelease, isChartCrd } = output;
  const isNeeded =
    parsed.variables !== undefined ||
    (isInRelease === true && isChartCrd !== true && text.includes(HOOK_ANNOTATION));
  const texts = isNeeded ? [text, ...pinnedTexts].map(compactString) : [];
  const result = withTexts(output, texts);
  cache.parsed.set(result, { ...parsed, isFinal: true });
  return result;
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

import type { ParsedFile } from "../../core/manifest/written-manifest.ts";
import type { RenderedFile } from "../../core/render/rendered-file.ts";
import type { SourceCache } from "../source-cache.ts";
import { parseFileAsync } from "../source-files.ts";

/** Parses a renderer's output. The result is cached for as long as the output is. */
export async function parseRendered(
  file: RenderedFile,
  { cache }: { readonly cache: SourceCache },
): Promise<ParsedFile> {
  const known = cache.parsed.get(file);
  if (known !== undefined) return known;
  const parsed = await parseFileAsync(file);
  const result = file.isBuilt === true ? asBuilt(parsed) : parsed;
  cache.parsed.set(file, result);
  return result;
}

function asBuilt(parsed: ParsedFile): ParsedFile {
  if (!parsed.ok) return { ...parsed, problems: parsed.problems.map(inOutput) };
  const { lints, leftOut } = parsed.value;
  // A template that is switched off renders to nothing, which is not worth a mention.
  const unread = leftOut.filter(({ fault }) => fault !== null);
  return { ok: true, value: { ...parsed.value, lints: lints.map(inOutput), leftOut: unread } };
}

/** The line is that of the program's output, not of the file. */
function inOutput<Remark extends { readonly where: string }>(remark: Remark): Remark {
  return { ...remark, where: remark.where.replace(/:(\d+):\d+$/, " (rendered line $1)") };
}

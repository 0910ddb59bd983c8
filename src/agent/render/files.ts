import pLimit from "p-limit";
import { SourceError } from "../../core/base/errors.ts";
import {
  isTextNeeded,
  type SelectedFile,
  type Selection,
  selectFiles,
} from "../../core/manifest/files/selection.ts";
import { isWithin, plainFolder } from "../../core/manifest/files/source-tree.ts";
import { decodeText } from "../../core/manifest/files/text-encoding.ts";
import { explainUnreadFile } from "../../core/manifest/files/unread-input.ts";
import type { LeftOut } from "../../core/manifest/manifest.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { SourceCache } from "./source-cache.ts";

/** Blobs read at the same time. */
const READS_MAX = 16;

interface SourceOptions {
  readonly source: SourcePort;
  readonly cache: SourceCache;
  readonly path: string;
  readonly reportsPath: string;
  readonly markers: readonly string[];
}

/** What to render of a commit. `unread` names all input that no renderer gets and that may define objects. */
export async function selectSource(commit: string, options: SourceOptions): Promise<Selection> {
  const { source } = options;
  const folder = plainFolder(options.path);
  const own = (await source.readTree(commit)).filter(({ path }) => isWithin(path, folder));
  const hasLinks = own.some(({ kind }) => kind === "symlink");
  const entries = hasLinks ? await source.readRepositoryTree(commit) : own;
  const limit = pLimit(READS_MAX);
  const texts = new Map(
    await limit.map(
      entries.filter(isTextNeeded),
      async ({ path, oid }) => [path, decodeText(await source.readBytes(oid)).text] as const,
    ),
  );
  const selection = selectFiles(entries, { ...options, textOf: (path) => texts.get(path) });
  const unread = await limit.map(selection.unclaimed, async (file) => inspect(file, options));
  return { ...selection, unread: [...selection.unread, ...unread.flat()] };
}

async function inspect(
  file: SelectedFile,
  { source, cache }: SourceOptions,
): Promise<readonly LeftOut[]> {
  const key = `${file.path}\n${file.entry.oid}`;
  const known = cache.unread.get(key);
  if (known !== undefined) return known;
  let fault: string | undefined;
  try {
    fault = explainUnreadFile(file.path, await source.readBytes(file.entry.oid));
  } catch (error) {
    if (!(error instanceof SourceError) || error.code !== "too-large") throw error;
    fault = error.message;
  }
  const unread = fault === undefined ? [] : [{ where: file.path, fault }];
  cache.unread.set(key, unread);
  return unread;
}

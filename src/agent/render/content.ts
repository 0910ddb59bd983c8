import type { Problem } from "../../core/base/problem.ts";
import type { Variables } from "../../core/inputs/variables/substitution.ts";
import type { Selection } from "../../core/manifest/files/selection.ts";
import { findNamedFileProblems } from "../../core/manifest/files/unread-input.ts";
import type { LeftOut, Lint, ParsedFile, WrittenManifest } from "../../core/manifest/manifest.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { selectSource } from "./files.ts";
import { type Outputs, type RenderOptions, renderFiles } from "./outputs.ts";
import { mayUseVariables, parseRendered } from "./parsing.ts";

export interface ContentOptions extends RenderOptions {
  readonly source: SourcePort;
  /** The stack's folder; `.` for the repository's root. */
  readonly path: string;
  readonly reportsPath: string;
}

/** What the files of a commit say, and what is wrong with them. */
export interface Content {
  /** By file. An unchanged file gives the same array as before. */
  readonly objects: readonly (readonly WrittenManifest[])[];
  readonly problems: readonly Problem[];
  readonly lints: readonly Lint[];
  readonly leftOut: readonly LeftOut[];
  readonly decryptedValues: readonly string[];
  readonly retryAtMs: number | undefined;
}

/** Selects, renders and parses the files of a commit. */
export async function readContent(
  commit: string,
  options: ContentOptions,
  variables: Variables | undefined,
): Promise<Content> {
  const markers = options.renderers.flatMap((renderer) => renderer.markers);
  const selected = await selectSource(commit, { ...options, markers });
  const { parsed, rendered } = await parseSelection(commit, selected, options, variables);
  const valid = parsed.filter((each) => each.ok);
  const leftOut = valid.flatMap(({ value }) => value.leftOut);
  // A broken symlink in a chart is found by both the selection and the renderer.
  const reported = new Set(rendered.problems.map(({ where }) => where));
  return {
    objects: parsed.map((each) => (each.ok ? each.value.manifests : each.rest)),
    problems: [
      ...selected.problems.filter(({ where }) => !reported.has(where)),
      ...rendered.problems,
      ...parsed.filter((each) => !each.ok).flatMap(({ problems }) => problems),
      ...findNamedFileProblems(options.path, leftOut),
    ],
    lints: valid.flatMap(({ value }) => value.lints),
    leftOut: [...selected.unread, ...leftOut],
    decryptedValues: rendered.files.flatMap(({ secrets = [] }) => secrets),
    retryAtMs: rendered.retryAtMs,
  };
}

/** A file that its blob alone determines is kept in parsed form only, and does not reach a renderer again. */
async function parseSelection(
  commit: string,
  { plain, builds }: Selection,
  options: RenderOptions,
  variables: Variables | undefined,
): Promise<{ readonly parsed: readonly ParsedFile[]; readonly rendered: Outputs }> {
  const { cache } = options;
  const slots = plain.map((file) => ({
    file,
    parsed: cache.blobs.find(file.path, file.entry.oid)?.parsed,
  }));
  const missing = slots.filter(({ parsed }) => parsed === undefined);
  const rendered = await renderFiles(
    commit,
    [...missing.map(({ file }) => file), ...builds],
    options,
  );
  const unfilled = new Map(missing.map((slot) => [slot.file.path, slot]));
  const built: ParsedFile[] = [];
  for (const output of rendered.files) {
    const { path, text } = output;
    const parsed = await parseRendered(output, cache, variables);
    const slot = unfilled.get(path);
    unfilled.delete(path);
    if (slot === undefined) built.push(parsed);
    else slot.parsed = parsed;
    if (slot !== undefined && output.isBuilt !== true && !mayUseVariables(text)) {
      cache.blobs.set(path, slot.file.entry.oid, { parsed, textLength: text.length });
      cache.renders.delete(path);
    }
  }
  const parsed = slots.map((slot) => slot.parsed).filter((each) => each !== undefined);
  return { parsed: [...parsed, ...built], rendered };
}

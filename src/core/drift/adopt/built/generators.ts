import { listAt, textAt, textsAt } from "../../../model/object/json.ts";
import type { ValueChange } from "../text/text-change.ts";
import { localPathOf, mayReferTo } from "./overlay.ts";
import type { RenderedField } from "./render-comparison.ts";
import { editSource, type SourceEdit, type SourceEdits, type SourceText } from "./source-edit.ts";

// Edits of the inputs of a `configMapGenerator`. A patch would render the same value, but would hide
// all later changes of that input.

/** An entry of `configMapGenerator` that may produce the drifted ConfigMap. */
interface Generator {
  readonly index: number;
  readonly literals: readonly string[];
  /** Each is `path` or `key=path`. */
  readonly files: readonly string[];
  readonly envs: readonly string[];
}

function findGenerators(field: RenderedField, overlay: SourceText): readonly Generator[] {
  if (keyOf(field) === undefined) return [];
  return listAt(overlay.documents[0]?.value, "configMapGenerator").flatMap((entry, index) =>
    mayReferTo(field, textAt(entry, "name"))
      ? {
          index,
          literals: textsAt(entry, "literals"),
          files: textsAt(entry, "files"),
          envs: textsAt(entry, "envs"),
        }
      : [],
  );
}

/** The ConfigMap key that the field is. */
function keyOf({ object, path }: RenderedField): string | undefined {
  const [field, key] = path.map((element) => (element.kind === "field" ? element.name : ""));
  return object.id.kind === "ConfigMap" && field === "data" ? key : undefined;
}

/** The files in the overlay's folder that `generatorEdits` may edit. */
export function generatorFilesOf(field: RenderedField, overlay: SourceText): readonly string[] {
  return findGenerators(field, overlay)
    .flatMap(({ files, envs }) => [...files.map(fileOf), ...envs])
    .flatMap((reference) => localPathOf(overlay, reference) ?? []);
}

function fileOf(entry: string): string {
  return entry.slice(entry.indexOf("=") + 1);
}

/**
 * Candidate edits that give a key of a generated ConfigMap its live value.
 * @param texts The editable files of `generatorFilesOf`, by path.
 */
export function* generatorEdits(
  field: RenderedField,
  overlay: SourceText,
  texts: ReadonlyMap<string, string>,
): SourceEdits {
  const key = keyOf(field) ?? "";
  const value = textAt(field.live);
  function open(reference: string): readonly { readonly path: string; readonly text: string }[] {
    const path = localPathOf(overlay, reference) ?? "";
    const text = texts.get(path);
    return text === undefined ? [] : [{ path, text }];
  }
  for (const generator of findGenerators(field, overlay)) {
    for (const { path, text } of generator.files.map(fileOf).flatMap(open)) {
      if (text === field.rendered && value !== undefined) yield replaceText(path, text, value);
    }
    for (const { path, text } of generator.envs.flatMap(open)) {
      const edited = withVariable(text, key, value);
      // A key that comes from elsewhere must not be added a second time.
      const isHere = field.rendered === undefined || withVariable(text, key, undefined) !== text;
      if (isHere) yield replaceText(path, text, edited);
    }
    for (const change of entryChanges(generator, key, value)) yield* editSource(overlay, change);
  }
}

/** Sets or removes a literal, or removes a file from the generator. */
function entryChanges(
  { index, literals, files }: Generator,
  key: string,
  value: string | undefined,
): readonly ValueChange[] {
  const entry = ["configMapGenerator", index];
  const literal = literals.findIndex((each) => each.startsWith(`${key}=`));
  if (value !== undefined) {
    const text = `${key}=${value}`;
    const position = literal < 0 ? literals.length : literal;
    return literals.length === 0
      ? [{ kind: "set", steps: [...entry, "literals"], value: [text] }]
      : [{ kind: "set", steps: [...entry, "literals", position], value: text }];
  }
  if (literal >= 0) return [{ kind: "remove", steps: [...entry, "literals", literal] }];
  const file = files.findIndex(
    (each) => each.startsWith(`${key}=`) || `/${each}`.endsWith(`/${key}`),
  );
  return file < 0 ? [] : [{ kind: "remove", steps: [...entry, "files", file] }];
}

/** Sets or removes the line `key=value` of an env file. */
function withVariable(text: string, key: string, value: string | undefined): string {
  const lines = text.split(/(?<=\n)/);
  const index = lines.findIndex((line) => line.trimStart().startsWith(`${key}=`));
  const eol = text.includes("\r\n") ? "\r\n" : "\n";
  const line = value === undefined ? "" : `${key}=${value}${eol}`;
  if (index >= 0) return lines.with(index, line).join("");
  return line === "" || text === "" || text.endsWith("\n") ? text + line : text + eol + line;
}

function replaceText(path: string, before: string, text: string): SourceEdit {
  const oldLines = before.split("\n");
  const index = text.split("\n").findIndex((line, at) => line !== oldLines[at]);
  return { path, text, document: 0, steps: [], line: Math.max(index, 0) + 1 };
}

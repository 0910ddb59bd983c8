import type { ValueChange } from "../text/text-change.ts";
import { type InlineValues, inlineValuesEdits } from "./declared-values.ts";
import { generatorEdits } from "./generators.ts";
import { type ChartValues, valuesEdits } from "./helm-values.ts";
import { manifestEdits, overlayEdits } from "./overlay.ts";
import type { RenderedField } from "./render-comparison.ts";
import type { SourceEdit, SourceEdits, SourceText } from "./source-edit.ts";

/** Where to look for edits. It is plain data, so that a worker can do the search. */
export type EditScope = { readonly files: readonly SourceText[] } & (
  | { readonly kind: "manifests"; readonly field: RenderedField }
  | { readonly kind: "values"; readonly field: RenderedField; readonly values: ChartValues }
  | {
      readonly kind: "overlay";
      readonly field: RenderedField;
      readonly overlay: SourceText;
      /** The files of the overlay's generators, by path. */
      readonly texts: ReadonlyMap<string, string>;
    }
  | {
      readonly kind: "inline-values";
      readonly inline: InlineValues;
      readonly change: ValueChange;
      readonly overlay: SourceText | undefined;
    }
);

/** The first `countMax` candidate edits that give different texts, the best first. */
export function listEdits(scope: EditScope, countMax: number): readonly SourceEdit[] {
  const edits = new Map<string, SourceEdit>();
  for (const edit of editsIn(scope)) {
    edits.getOrInsert(edit.text, edit);
    if (edits.size === countMax) break;
  }
  return [...edits.values()];
}

function* editsIn(scope: EditScope): SourceEdits {
  switch (scope.kind) {
    case "manifests":
      return yield* manifestEdits(scope.field, scope.files);
    case "values":
      return yield* scope.files
        .values()
        .flatMap((file) => valuesEdits(scope.field, file, scope.values));
    case "overlay":
      yield* generatorEdits(scope.field, scope.overlay, scope.texts);
      return yield* overlayEdits(scope.field, scope.overlay, scope.files);
    case "inline-values":
      return yield* inlineValuesEdits(scope.inline, scope.change, scope.files, scope.overlay);
  }
}

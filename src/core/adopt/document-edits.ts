import { isMap, isNode, isScalar, isSeq } from "yaml";
import { groupBy } from "../base/group-by.ts";
import type { ManifestPlace, WrittenManifest } from "../manifest/manifest.ts";
import { locateNode } from "../manifest/yaml/document.ts";
import { isJsonEqual, type Step, valueAt } from "../object/json.ts";
import type { PlacedWish, Wish } from "./changes.ts";
import { type EditedFile, editFile } from "./file-edits.ts";
import { followPath } from "./paths.ts";
import { haveSameIds, openAgain, type ReadingBudget, readManifests } from "./reading-budget.ts";
import { countBreaks, type OpenText, splitDocuments, type TextPart } from "./text/document.ts";

/** A file with its parsed manifests. The text may differ from the commit's in formatting. */
export interface ReadFile {
  readonly text: string;
  readonly manifests: readonly WrittenManifest[];
}

/** A field edit with the location of its manifest in the file. */
interface FileWish {
  readonly wish: Wish;
  readonly place: ManifestPlace;
}

/** The outcome of an edit, and the line that it affects in the new text. */
interface FileOutcome {
  readonly outcome: EditedFile["outcomes"][number];
  /** 1-based. */
  readonly line: number;
}

/** A file's new text, and the outcomes in the order of the edits. */
export interface EditedParts {
  readonly text: string;
  readonly outcomes: readonly FileOutcome[];
}

/**
 * Edits each document separately, so that a large file is parsed whole only twice: before the
 * edits, and to verify them.
 */
export function editParts(path: string, file: ReadFile, { wishes, budget }: FileEdit): EditedParts {
  const parts = editEach(path, file, { wishes, budget });
  const text = parts.map((part) => part.text).join("");
  const told = new Map(parts.flatMap(({ outcomes }) => [...outcomes]));
  const outcomes = wishes.map(
    (wish): FileOutcome => told.get(wish) ?? { outcome: "no-manifest", line: wish.place.line },
  );
  if (text === file.text || parts.length === 1) return { text, outcomes };
  const touched = wishes.filter((_, index) => outcomes[index]?.outcome === "edited");
  const places = new Set(touched.map(({ place }) => place));
  return isSame(file.manifests, readManifests(path, text, budget), places)
    ? { text, outcomes }
    : { text: file.text, outcomes: outcomes.map(undone) };
}

interface FileEdit {
  readonly wishes: readonly FileWish[];
  readonly budget: ReadingBudget;
}

interface EditedPart {
  readonly text: string;
  readonly outcomes: ReadonlyMap<FileWish, FileOutcome>;
}

function editEach(
  path: string,
  file: ReadFile,
  { wishes, budget }: FileEdit,
): readonly EditedPart[] {
  const parts = splitDocuments(file.text);
  const byPart = groupBy(wishes, ({ place }) =>
    parts.findLast(({ linesBefore }) => linesBefore < place.line),
  );
  let linesBefore = 0;
  return parts.map((part) => {
    const own = byPart.get(part) ?? [];
    const manifests = parts.length === 1 ? file.manifests : undefined;
    const edited = editPart(path, { ...part, manifests }, { wishes: own, budget });
    const before = linesBefore;
    linesBefore += countBreaks(edited.text);
    const outcomes = [...edited.outcomes].map(
      ([wish, { outcome, line }]) => [wish, { outcome, line: before + line }] as const,
    );
    return { text: edited.text, outcomes: new Map(outcomes) };
  });
}

/** Line numbers in the result are relative to the part. */
function editPart(
  path: string,
  part: TextPart & { readonly manifests: ReadFile["manifests"] | undefined },
  { wishes, budget }: FileEdit,
): EditedPart {
  const { text, linesBefore } = part;
  if (wishes.length === 0) return { text, outcomes: new Map() };
  const open = openAgain(text, budget);
  const manifests = part.manifests ?? readManifests(path, text, budget);
  if (open === undefined || manifests === undefined) {
    return { text, outcomes: new Map(wishes.map((wish) => [wish, UNSAFE])) };
  }
  const placed = wishes.flatMap((each): (PlacedWish & { readonly each: FileWish })[] => {
    const { line, column } = each.place;
    const spot = locateManifest(open, { line: line - linesBefore, column });
    return spot === undefined ? [] : [{ ...each.wish, ...spot, each }];
  });
  const edited = editFile({ path, open, manifests }, placed, budget);
  const outcomes = placed.map((wish, index): [FileWish, FileOutcome] => [
    wish.each,
    {
      outcome: edited.outcomes[index] ?? "no-safe-edit",
      line: edited.open.lineAt(placeOfWish(edited.open, wish)),
    },
  ]);
  return { text: edited.open.text, outcomes: new Map(outcomes) };
}

const UNSAFE: FileOutcome = { outcome: "no-safe-edit", line: 1 };

/** Marks an applied edit as unsafe. Other outcomes are kept. */
function undone(told: FileOutcome): FileOutcome {
  return told.outcome === "edited" ? UNSAFE : told;
}

/** Whether the file still has the same objects, and all but the edited ones are unchanged. */
function isSame(
  old: readonly WrittenManifest[],
  read: readonly WrittenManifest[] | undefined,
  touched: ReadonlySet<ManifestPlace>,
): boolean {
  return (
    read !== undefined &&
    haveSameIds(old, read) &&
    old.every(
      ({ body, place }, index) => touched.has(place) || isJsonEqual(read[index]?.body, body),
    )
  );
}

/**
 * Finds the manifest that starts at a line and column. Returns `undefined` if the text has none
 * there.
 */
function locateManifest(
  open: OpenText,
  place: Pick<ManifestPlace, "line" | "column">,
): Pick<PlacedWish, "document" | "at"> | undefined {
  const offset = open.offsetOf(place.line) + place.column - 1;
  for (const [document, { root }] of open.documents.entries()) {
    const at = wayTo(root, offset);
    if (at !== undefined) return { document, at };
  }
  return undefined;
}

function wayTo(node: unknown, offset: number): readonly Step[] | undefined {
  if (!isNode(node)) return undefined;
  if (node.range?.[0] === offset) return [];
  if (!isMap(node) || !holds(node.range, offset)) return undefined;
  const items = node.items.find(({ key }) => isScalar(key) && key.value === "items")?.value;
  if (!isSeq(items)) return undefined;
  for (const [index, item] of items.items.entries()) {
    const below = wayTo(item, offset);
    if (below !== undefined) return ["items", index, ...below];
  }
  return undefined;
}

function holds(range: readonly number[] | null | undefined, offset: number): boolean {
  const [start = 0, , end = 0] = range ?? [];
  return start <= offset && offset < end;
}

/** The offset of the edited field in the text, or of its nearest parent that is written there. */
function placeOfWish({ documents }: OpenText, { document, at, path }: PlacedWish): number {
  const found = documents[document];
  if (found === undefined) return 0;
  const followed = followPath(valueAt(found.value, ...at) ?? null, path);
  return locateNode(found.root, [...at, ...followed.steps]);
}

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

/** A file that says what the agent reads. It need not be the commit's to the letter. */
export interface ReadFile {
  readonly text: string;
  readonly manifests: readonly WrittenManifest[];
}

/** A wish with the place of its manifest in the file. */
interface FileWish {
  readonly wish: Wish;
  readonly place: ManifestPlace;
}

/** What became of a wish, and the line in the edited text where it is, or would be. */
interface FileOutcome {
  readonly outcome: EditedFile["outcomes"][number];
  /** From 1. */
  readonly line: number;
}

/** A file's new text, and what became of the wishes in their order. */
export interface EditedParts {
  readonly text: string;
  readonly outcomes: readonly FileOutcome[];
}

/** Edits each document by itself, so that a large file of many is read as a whole only twice: before, and to check it in the end. */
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

/** What is asked for one file. */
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

/** Lines are those of the part. */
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

/** What was not to be edited stays so. */
function undone(told: FileOutcome): FileOutcome {
  return told.outcome === "edited" ? UNSAFE : told;
}

/** Whether a file has the same objects, and says of each but the touched ones what it said. */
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

/** Finds the manifest that begins at a place, `undefined` when none does: the text is another one. */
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

/** The offset in a text of what a wish is about, or of the nearest parent that is written there. */
function placeOfWish({ documents }: OpenText, { document, at, path }: PlacedWish): number {
  const found = documents[document];
  if (found === undefined) return 0;
  const followed = followPath(valueAt(found.value, ...at) ?? null, path);
  return locateNode(found.root, [...at, ...followed.steps]);
}

import * as fc from "fast-check";

/** fast-check's `gen` function, which draws one random value per call. */
export type Draw = fc.GeneratorValue;

/**
 * Generates up to three manifests in mixed YAML styles: comments, anchors, merge keys, flow style,
 * block scalars and quotes.
 */
export function drawYaml(draw: Draw): string {
  const count = draw(fc.integer, { min: 1, max: 3 });
  const documents = Array.from({ length: count }, (_, index) => drawDocument(draw, index));
  const prefix = draw(() =>
    fc.constantFrom("", "---\n", "# first\n---  # start\n", "%YAML 1.2\n---\n"),
  );
  const separator = draw(() =>
    fc.constantFrom("---\n", "--- # next\n# \tcomment\n", "\n---\n\n", "...\n---\n"),
  );
  const text = prefix + documents.join(separator);
  const trimmedText = oneIn(draw, 5) ? text.trimEnd() : text;
  const withLineEndings = oneIn(draw, 4) ? trimmedText.replaceAll("\n", "\r\n") : trimmedText;
  return oneIn(draw, 8) ? `\uFEFF${withLineEndings}` : withLineEndings;
}

interface GeneratorState {
  readonly draw: Draw;
  /** Anchors whose nodes are complete, so that aliases can refer to them. */
  readonly anchors: { readonly name: string; readonly isMap: boolean }[];
  /** The indentation of a list's dashes below its key. */
  readonly dashIndent: number;
  readonly indent: number;
  anchorCount: number;
}

/** A generated YAML value: the text after its key or dash, and the lines below. */
interface YamlValue {
  readonly inlineText: string;
  readonly nestedLines: readonly string[];
  readonly isList: boolean;
}

function drawDocument(draw: Draw, index: number): string {
  const state: GeneratorState = {
    draw,
    anchors: [],
    dashIndent: oneIn(draw, 2) ? 2 : 0,
    indent: draw(() => fc.constantFrom(2, 2, 4)),
    anchorCount: 0,
  };
  const object = [
    "apiVersion: example.dev/v1",
    "kind: Gadget # its kind",
    "metadata:",
    `  name: gadget-${String(index)}`,
    ...(oneIn(draw, 2) ? ["  labels: {app: web, 'tier': \"1\"}"] : []),
    ...drawCommentLines(state),
    "spec:",
    ...indentLines(mapLines(state, 3), state.indent),
  ];
  if (!oneIn(draw, 6)) return `${object.join("\n")}\n`;
  const [first = "", ...otherLines] = object;
  const list = [
    "apiVersion: v1",
    "kind: List",
    "items:",
    `- ${first}`,
    ...indentLines(otherLines, 2),
  ];
  return `${list.join("\n")}\n`;
}

/** Returns true once in `outOf` draws. */
function oneIn(draw: Draw, outOf: number): boolean {
  return draw(fc.nat, { max: outOf - 1 }) === 0;
}

function indentLines(lines: readonly string[], columns: number): readonly string[] {
  return lines.map((line) => (line === "" ? line : " ".repeat(columns) + line));
}

/** Draws comment lines, a blank line, or nothing. */
function drawCommentLines({ draw }: GeneratorState): readonly string[] {
  return draw(() =>
    fc.constantFrom<readonly string[]>(
      [],
      [],
      [],
      ["# note"],
      ["#\twith\ttabs"],
      [""],
      ["      "],
      ["# a", "# b"],
    ),
  );
}

function drawTrailingComment({ draw }: GeneratorState): string {
  return draw(() => fc.constantFrom("", "", "", " # why", "  #\ttab"));
}

const KEYS = ["a", "b", "c", "d-e", "f.g/h", '"yes"', "'1'", '"p q"', "ü"];

function drawKeys({ draw }: GeneratorState): readonly string[] {
  return draw(() => fc.uniqueArray(fc.constantFrom(...KEYS), { minLength: 1, maxLength: 4 }));
}

function mapLines(state: GeneratorState, depth: number): readonly string[] {
  const mergeAnchor = state.anchors.findLast(({ isMap }) => isMap);
  const mergeLines =
    mergeAnchor !== undefined && oneIn(state.draw, 3) ? [`<<: *${mergeAnchor.name}`] : [];
  return [
    ...mergeLines,
    ...drawKeys(state).flatMap((key) => [
      ...drawCommentLines(state),
      ...memberLines(state, key, depth),
    ]),
  ];
}

function memberLines(state: GeneratorState, key: string, depth: number): readonly string[] {
  const { inlineText, nestedLines, isList } = drawValue(state, depth);
  const columns = isList ? state.dashIndent : state.indent;
  return [
    `${key}:${inlineText === "" ? "" : ` ${inlineText}`}${drawTrailingComment(state)}`,
    ...indentLines(nestedLines, columns),
  ];
}

/** Draws a block list, whose items are either maps with a name or scalars. */
function listLines(state: GeneratorState, depth: number): readonly string[] {
  const count = state.draw(fc.integer, { min: 1, max: 3 });
  const isKeyed = state.draw(fc.boolean);
  return Array.from({ length: count }, (_, index) => index).flatMap((index) => {
    if (!isKeyed) {
      return [...drawCommentLines(state), `- ${drawScalar(state)}${drawTrailingComment(state)}`];
    }
    const otherLines = oneIn(state.draw, 4) ? [] : mapLines(state, depth - 1);
    const linesWithoutMerge = otherLines.filter((line) => !line.startsWith("<<"));
    return [
      ...drawCommentLines(state),
      `- name: n${String(index)}${drawTrailingComment(state)}`,
      ...indentLines(linesWithoutMerge, 2),
    ];
  });
}

function drawValue(state: GeneratorState, depth: number): YamlValue {
  const { draw } = state;
  const roll = draw(fc.nat, { max: depth > 0 ? 11 : 6 });
  const latestAnchor = state.anchors.at(-1);
  if (roll === 0 && latestAnchor !== undefined) return inline(`*${latestAnchor.name}`);
  const anchorName = oneIn(draw, 5) ? `x${String(state.anchorCount++)}` : undefined;
  const value = drawUnanchoredValue(state, roll, depth);
  if (anchorName === undefined) return value;
  const isMap =
    value.inlineText.startsWith("{") || (value.inlineText === "" && !value.isList && roll > 6);
  state.anchors.push({ name: anchorName, isMap });
  return { ...value, inlineText: `&${anchorName} ${value.inlineText}`.trimEnd() };
}

/**
 * Draws a value without an anchor. `roll` selects its form: 0-3 scalar, 4 block text, 5-6 flow, 7-8
 * list, otherwise map.
 */
function drawUnanchoredValue(state: GeneratorState, roll: number, depth: number): YamlValue {
  if (roll <= 3) return inline(drawScalar(state));
  if (roll === 4) return drawBlockText(state);
  if (roll === 5) return inline(drawFlow(state, 2));
  if (roll === 6) {
    return { inlineText: "{", nestedLines: ["a: 1, # one", 'b: "x"', "}"], isList: false };
  }
  if (roll <= 8) return { inlineText: "", nestedLines: listLines(state, depth), isList: true };
  return { inlineText: "", nestedLines: mapLines(state, depth - 1), isList: false };
}

function inline(inlineText: string): YamlValue {
  return { inlineText, nestedLines: [], isList: false };
}

function drawBlockText({ draw }: GeneratorState): YamlValue {
  const blockIndicator = draw(() => fc.constantFrom("|", "|-", "|+", ">", ">-"));
  const nestedLines = draw(() =>
    fc.constantFrom(
      ["one"],
      ["one", "two"],
      ["one", "", "two: x"],
      ["# no comment", "  deeper", "end"],
    ),
  );
  return { inlineText: blockIndicator, nestedLines, isList: false };
}

const SCALARS: readonly string[] =
  "1 2.5 true yes no 0644 1e3 ~ null 2001-01-01 1.2.3 100m web nginx:1.27 a#b 12:30 0x1F -1"
    .split(" ")
    .concat(
      '"3"',
      "'it''s'",
      '"a\\tb"',
      '""',
      '"two\\nlines"',
      "with some words",
      "'# no'",
      '"ü€"',
    );

function drawScalar({ draw }: GeneratorState): string {
  return draw(() => fc.constantFrom(...SCALARS));
}

function drawFlow(state: GeneratorState, depth: number): string {
  const { draw } = state;
  const pad = draw(() => fc.constantFrom("", " "));
  const count = draw(fc.nat, { max: 3 });
  const values = Array.from({ length: count }, () =>
    depth > 0 && oneIn(draw, 4) ? drawFlow(state, depth - 1) : drawScalar(state),
  );
  if (count === 0) return draw(() => fc.constantFrom("{}", "[]", "{ }", "[ ]"));
  if (draw(fc.boolean)) return `[${pad}${values.join(", ")}${pad}]`;
  const members = values.map((value, index) => `${KEYS[index] ?? "z"}: ${value}`);
  return `{${pad}${members.join(", ")}${pad}}`;
}

import { describe, expect, test } from "vitest";
import { decodeManifest } from "../../../../src/core/manifests/files/text-encoding.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { parseFileAsync } from "../../../../src/workers/parsing.ts";

const CONFIG_MAP_HEADER = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";
const YAML = `${CONFIG_MAP_HEADER}data: {a: b}\n`;
const OBJECT = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a" }, data: { a: "b" } };
const JSON_TEXT = JSON.stringify(OBJECT);
const DATA = { a: "b" };

/** Parses a file, and returns each object's `data` followed by the warnings, or else the errors. */
function parseAndListData(content: string | Buffer): readonly unknown[] {
  const text = decodeManifest("f", Buffer.from(content));
  const parsed = text.ok ? parseFile({ path: "f", text: text.value }) : text;
  if (!parsed.ok) {
    return parsed.problems.map(({ where, what, expected }) => `${where} ${what}; ${expected}`);
  }
  const { manifests, warnings } = parsed.value;
  return [
    ...manifests.map(({ body }) => body["data"]),
    ...warnings.map(({ where, what }) => `${where} ${what}`),
  ];
}

describe("input that kubectl accepts is parsed", () => {
  test.each<[string, string | Buffer, readonly unknown[]]>([
    ["lines that end in CR", `# settings\n${YAML}`.replaceAll("\n", "\r"), [DATA]],
    ["UTF-16LE", Buffer.from(`\uFEFF${YAML}`, "utf16le"), [DATA]],
    ["UTF-16BE", Buffer.from(`\uFEFF${YAML}`, "utf16le").swap16(), [DATA]],
    ["a byte order mark after ---", `\uFEFF${YAML}---\r\n\uFEFF${YAML}`, [DATA, DATA]],
    ["a byte order mark before ---", `${YAML}\uFEFF---\n${YAML}`, [DATA, DATA]],
    ["a byte order mark in a value", `${CONFIG_MAP_HEADER}data: "\uFEFFa"`, ["\uFEFFa"]],
    [
      "a quote that is not indented",
      `${CONFIG_MAP_HEADER}data:\n  a: '[\n    {"name": "a"}\n  ]'\n  b: c`,
      [{ a: '[ {"name": "a"} ]', b: "c" }],
    ],
    [
      "brackets that are not indented",
      `${CONFIG_MAP_HEADER}data:\n  - a: [\n    "--one",\n"--two"\n]\n    b: c\n  - d`,
      [[{ a: ["--one", "--two"], b: "c" }, "d"]],
    ],
    ["a dash in brackets", `${CONFIG_MAP_HEADER}data: [-, cat, -]`, [["-", "cat", "-"]]],
    ["a comment without a space", `${CONFIG_MAP_HEADER}data: "b"# why`, ["b"]],
    [
      "an escaped apostrophe",
      CONFIG_MAP_HEADER + String.raw`data: ["it\'s", "a\\'b"]`,
      [["it's", "a\\'b"]],
    ],
    [
      "the same characters in a block scalar",
      `${CONFIG_MAP_HEADER}data: |\n  "it\\'s" [-]\n`,
      ['"it\\\'s" [-]\n'],
    ],
    ["JSON objects on separate lines", `${JSON_TEXT}\n${JSON_TEXT}\n`, [DATA, DATA]],
    [
      "indented JSON objects back to back",
      JSON.stringify(OBJECT, null, "\t").repeat(3),
      [DATA, DATA, DATA],
    ],
    ["JSON objects separated by ---", `${JSON_TEXT}\n---\n${JSON_TEXT}`, [DATA, DATA]],
    [
      "an int64 bound of a schema",
      `${CONFIG_MAP_HEADER}data: {openAPIV3Schema: {maximum: 9223372036854775807}}`,
      [{ openAPIV3Schema: { maximum: 2 ** 63 } }],
    ],
    [
      "the same key and value twice",
      `${CONFIG_MAP_HEADER}data: {a: b, a: b}`,
      [DATA, 'f:4:14 data: key "a" is written twice'],
    ],
    [
      "two merge keys",
      `${CONFIG_MAP_HEADER}p: &p {a: b}\nq: &q {c: d}\ndata:\n  <<: *p\n  <<: *q`,
      [{ a: "b", c: "d" }],
    ],
  ])("%s", (_, content, expected) => {
    expect(parseAndListData(content)).toEqual(expected);
  });
});

describe("one error names the line and the cause", () => {
  const aliases = Array.from({ length: 990 }, (_, index) => `  k${index}: *a\n`).join("");
  test.each<[string, string | Buffer, RegExp]>([
    ["a code fence", ["```yaml", YAML, "```"].join("\n"), /^f:1:1 .*Markdown code fence/],
    ["a comment in JSON", `// note\n${JSON.stringify(OBJECT, null, 2)}`, /^f:1:1 .*a \/\/ comment/],
    ["a non-breaking space", YAML.replace(" ", "\u00A0"), /^f:1:1 .*non-breaking space/],
    ["a bare list", `[${JSON_TEXT}]`, /^f:1:1 .*kind: List/],
    ["Latin-1", Buffer.from(`${YAML}# grüß`, "latin1"), /^f:5:1 .*not valid UTF-8/],
    [
      "a key with two values, after many repeats",
      `${CONFIG_MAP_HEADER}data:\n${"  a: b\n".repeat(200)}  a: c`,
      /^f:205:3 .*twice/,
    ],
    [
      "an int64 outside a schema",
      `${CONFIG_MAP_HEADER}data: {maximum: 9223372036854775807}`,
      /^f:4:17 .*lose digits/,
    ],
    [
      "an unclosed quote",
      `${CONFIG_MAP_HEADER}data:\n  a: "b\n  c: d\n  e: "f"\n`,
      /opens on line 5$/,
    ],
    [
      "an unclosed bracket",
      `${CONFIG_MAP_HEADER}data:\n  a: [b\n  c: d\n  e: f\n`,
      /opens on line 5$/,
    ],
    ["a truncated JSON stream", `${JSON_TEXT}\n${JSON_TEXT.slice(0, -1)}`, /^f:2:/],
    [
      "aliases of a long string",
      `${CONFIG_MAP_HEADER}data:\n  a: &a ${"x".repeat(600_000)}\n${aliases}`,
      /^f:12:7 too many aliases/,
    ],
  ])("%s", (_, content, expected) => {
    expect(parseAndListData(content)).toEqual([expect.stringMatching(expected)]);
  });
});

test("a 20 MB bundle is read, and other work runs meanwhile", async () => {
  const text = `---\n${CONFIG_MAP_HEADER}data: {a: ${"x".repeat(100_000)}}\n`.repeat(200);
  let hasOtherWorkRun = false;
  setImmediate(() => {
    hasOtherWorkRun = true;
  });
  const parsed = await parseFileAsync({ path: "bundle.yaml", text });
  expect(parsed.ok ? parsed.value.manifests.length : parsed.problems).toBe(200);
  expect(hasOtherWorkRun).toBe(true);
});

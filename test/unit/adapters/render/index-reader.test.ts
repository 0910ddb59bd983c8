import { expect, test } from "vitest";
import { stringify } from "yaml";
import { IndexReader } from "../../../../src/adapters/render/remote/index-reader.ts";

const DOWNLOAD = { url: new URL("https://charts.example/index.yaml"), where: "helm.chart" };

async function read(
  text: string,
  name: string,
  chunkBytes = 65_536,
): ReturnType<IndexReader["end"]> {
  const reader = new IndexReader(name, DOWNLOAD);
  const bytes = Buffer.from(text);
  for (let start = 0; start < bytes.length; start += chunkBytes) {
    reader.write(bytes.subarray(start, start + chunkBytes));
  }
  return reader.end();
}

function versionsOf(name: string, count: number): object[] {
  return Array.from({ length: count }, (_, patch) => ({
    annotations: { notes: 'web:\n- version: 9.9.9\n"]} \\', version: "8.8.8" },
    dependencies: [{ name: "web", version: "7.7.7" }],
    created: `2030-01-0${patch + 1}T00:00:00Z`,
    description: `it's 5" [wide`,
    digest: `sha256:${patch}`,
    urls: [`${name}-é-${patch}.tgz`],
    version: `1.0.${patch}`,
  }));
}

function entriesOf(name: string, count: number): object[] {
  return Array.from({ length: count }, (_, patch) => ({
    version: `1.0.${patch}`,
    link: `${name}-é-${patch}.tgz`,
    digest: String(patch),
    created: count > 2 ? undefined : `2030-01-0${patch + 1}T00:00:00Z`,
  }));
}

const NAMES = ["db", "web", "web-ui"];
const INDEX = {
  apiVersion: "v1",
  entries: Object.fromEntries(NAMES.map((name) => [name, versionsOf(name, 2)])),
  serverInfo: { web: versionsOf("other", 1) },
};
/** Makes an index too large to be parsed whole. */
const PADDING = `${" ".repeat(1023)}\n`.repeat(1025);

const LAYOUTS = Object.entries({
  "Helm's layout": stringify(INDEX, { indentSeq: false }),
  "indented lists": `---\n# A comment\n${stringify(INDEX, { indent: 4 })}`,
  "quoted keys": stringify(INDEX, { defaultStringType: "QUOTE_DOUBLE" }),
  "CRLF and a byte order mark": `\uFEFF${stringify(INDEX).replaceAll("\n", "\r\n")}`,
  "flow-style entries": `entries:\n${NAMES.map((name) => `  ${name}: ${JSON.stringify(versionsOf(name, 2))}\n`).join("")}`,
  "flow-style YAML": `# It's {generated\n---\n${stringify(INDEX, { collectionStyle: "flow" })}`,
  "flow-style YAML with single quotes and comments": `--- ${stringify(INDEX, {
    collectionStyle: "flow",
    defaultKeyType: "PLAIN",
    defaultStringType: "QUOTE_SINGLE",
  }).replaceAll(",\n", ", # '}\n")}`,
  "plain quotes in flow-style YAML": stringify(
    { note: `it's 5" a#b`, ...INDEX },
    { collectionStyle: "flow" },
  ),
  "compact JSON": JSON.stringify(INDEX),
  "indented JSON": `\n${JSON.stringify(INDEX, null, 2)}`,
});

test.each(LAYOUTS)("a large index in %s yields only the chart's entries", async (_, text) => {
  for (const name of NAMES) expect(await read(text + PADDING, name)).toEqual(entriesOf(name, 2));
  expect(await read(text + PADDING, "wbe")).toEqual([]);
});

test.each(LAYOUTS)("an index in %s may be split at any byte", async (_, text) => {
  expect(await read(text, "web", 1)).toEqual(entriesOf("web", 2));
});

test("a chart with more entries than can be parsed at once keeps them all, in order", async () => {
  const entries = Array.from(
    { length: 1_100 },
    (_, patch) =>
      `  - description: ${"x".repeat(1_000)}\n    digest: "${patch}"\n    urls:\n    - web-é-${patch}.tgz\n    version: 1.0.${patch}\n`,
  );
  expect(await read(`entries:\n  web:\n${entries.join("")}`, "web")).toEqual(
    entriesOf("web", 1_100),
  );
});

test("an index in another layout is parsed whole, but only if it is small", async () => {
  const text = `entries: ${JSON.stringify(INDEX.entries)}\n`;
  expect(await read(text, "web")).toEqual(entriesOf("web", 2));
  await expect(read(text + PADDING, "web")).rejects.toThrow("no complete list of entries");
});

test.each([
  ["an alias of another chart's entry", "  db:\n  - &db {version: 1.0.0}\n  web:\n  - *db\n"],
  ["an alias of an unused field", "  web:\n  - appVersion: &app 1.0.0\n    version: *app\n"],
  ["a bracket below the chart's name", "  web: [\n    {version: 1.0.0}\n  ]\n"],
])("a small index with %s is parsed whole", async (_, entries) => {
  for (const chunkBytes of [1, 1_000]) {
    expect(await read(`entries:\n${entries}`, "web", chunkBytes)).toMatchObject([
      { version: "1.0.0" },
    ]);
  }
});

test.each([
  ["a broken entry in a large index", `entries:\n  web:\n  - version: [\n${PADDING}`, "not valid"],
  [
    "an entry of too many tokens in a large index",
    `entries:\n  web:\n  - urls: [${"a,".repeat(34_000)}]\n${PADDING}`,
    "not valid",
  ],
  ["truncated JSON", JSON.stringify(INDEX).slice(0, -2), "not valid YAML or JSON"],
  ["a broken entry", "entries:\n  web:\n  - version: [\n", "not valid YAML or JSON"],
  ["an endless line", `entries: ${"x".repeat(2 ** 20)}`, "a line or an entry of more than 1 MiB"],
  ["too many versions", `{"entries":{"web":[${"{},".repeat(100_000)}{}]}}`, "100000 versions"],
])("%s is refused", async (_, text, message) => {
  await expect(read(text, "web")).rejects.toThrow(message);
});

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { packChart } from "../../../../src/adapters/render/build/archive.ts";
import { pathWith, programPath } from "../../../support/real/programs.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  objectsOf,
  renderOnce,
} from "../../../support/stack/render-stack.ts";

/** A template with one field for each expression. */
function templatePrinting(expressions: readonly string[]): string {
  const lines = expressions.map((each, index) => `  f${index}: {{ ${each} | toString | quote }}\n`);
  return configMap("{{ .Chart.Name }}") + lines.join("");
}

/** The plain and the two pinned values of each field of `templatePrinting`. */
function fieldsOf({ text, pinnedTexts = [text, text] }, count: number): string[][] {
  const renders = [text, ...pinnedTexts].map((each) => objectsOf(each)[0]?.["data"]);
  return Array.from({ length: count }, (_, index) => renders.map((data) => data[`f${index}`]));
}

function chartPrinting(...expressions: string[]): Files {
  return { ...chart("app", "words"), "app/templates/map.yaml": templatePrinting(expressions) };
}

const HASH = expect.stringMatching(/^me:\$2a\$10\$\w{53}$/);
const PEM = expect.stringMatching(/^-----BEGIN ([A-Z ]+)-----\n\S+\n-----END \1-----\n$/);

const CALLS = [
  ['printf "a/%s/b" (randAlphaNum 3)', "a/qqq/b", "a/zzz/b"],
  ["2 | randNumeric", "11", "99"],
  ["cat (randAscii 1) (randAlpha (len (randAlpha 2))) (randBytes 3)", "q qq cXFx", "z zz enp6"],
  ["index (list 5 6 7) (randInt 0 3)", "5", "7"],
  ["trunc 4 uuidv4", "qqqq", "zzzz"],
  ['date "2006-01-02" now', "2002-02-03", "2019-11-28"],
  ['(now | dateModify "1h").Hour', "5", "18"],
  ['dateInZone "2006" .Release.Time "UTC"', "2002", "2019"],
  ['cat (htmlDate 0) (durationRound "2h5m")', "1970-01-01 2h", "1970-01-01 2h"],
  ["cat (ago 0) (durationRound now)", "1h1m1s 1h", "9h9m9s 9h"],
  ['cat (keys (dict "a" 1 "b" 2)) (values (dict "a" 1 "b" 2))', "[a b] [1 2]", "[b a] [2 1]"],
  ['shuffle "abc" | len', "3", "3"],
  ['htpasswd "me" "secret"', HASH, HASH],
  ['genPrivateKey "ecdsa"', PEM, PEM],
  ['(genCAWithKey "ca" 1 (genPrivateKey "ecdsa")).Cert', PEM, PEM],
  ["tpl .Values.greeting .", "é 1 qq {{ now }}", "é 2 zz {{ now }}"],
  ['tpl (.Files.Get "files/templates/a") .', "qq", "zz"],
  ['tpl (printf "{{ tpl `{{ %s 1 }}` . }}" "randAlpha") .', "q", "z"],
  ['.Files.Get "files/templates/a"', "{{ randAlpha 2 }}", "{{ randAlpha 2 }}"],
];

/** A `block` makes each render take a process of its own. */
const SEPARATELY = { "app/templates/_block.tpl": '{{ block "unused" . }}{{ end }}' };

async function archiveOf(name: string, files: Readonly<Record<string, string>>): Promise<Files> {
  const all = { "Chart.yaml": `{ apiVersion: v2, name: ${name}, version: 1.0.0 }`, ...files };
  const entries = Object.entries(all).map(([path, text]) => [path, Buffer.from(text)] as const);
  return { [`app/charts/${name}-1.0.0.tgz`]: await packChart(new Map(entries)) };
}

/** Renders an upgrade, and counts the processes of `helm template`. */
async function renderCounting(helm: "helm" | "helm3", files: Files) {
  const script = `#!/bin/sh\necho "$1" >> "\${0%/*}/starts"\nexec ${programPath(helm)} "$@"\n`;
  const bin = await folderWith({ helm: script });
  const options = { variables: { PATH: bin }, release: async () => ({ revision: 2 }) };
  const result = await renderOnce(files, options);
  const starts = (await readFile(join(bin, "starts"), "utf8")).match(/template/g)?.length;
  return { ...result, starts };
}

const HOOK = "kind: Pod\nmetadata: { name: hook, annotations: { helm.sh/hook: pre-install } }\n";
const LIBRARY = '{{- define "password" -}} {{ if true }}{{ randAlpha 3 }}{{ end }} {{- end -}}';

/** What a repetition could get wrong: order, names, white space, hooks, CRDs, notes and a library. */
const VARIED_CHART: Files = {
  ...chartPrinting(
    'include "password" .',
    'include (print .Template.BasePath "/a/b.yaml") . | sha256sum',
    "cat .Template.Name .Release.Revision",
    'tpl "{{ include `password` . }}" .',
  ),
  ...(await archiveOf("library", { "templates/_names.tpl": LIBRARY })),
  "app/crds/widget.yaml": "kind: CustomResourceDefinition\n\n",
  "app/templates/.hidden": "{{ fail now }}",
  "app/templates/NOTES.txt": "{{ now }}",
  "app/templates/a/b.yaml": `\uFEFF${configMap("b", "é{{ .Values.none }}")}  n: a {{- define "n" }}{{ randNumeric 2 }}{{ end -}} b{{ template "n" }}`,
  "app/templates/last.yaml": `kind: Widget\ntext: |+\n  {{ randAlpha 1 }}\n\n---\n${HOOK}---\nkind: Widget\ntext: |+\n  à\n\n`,
};

describe.each(["helm", "helm3"] as const)("with %s", (helm) => {
  const variables = { PATH: pathWith(helm) };

  test("pins calls in templates, in archives and in text that reaches tpl", async () => {
    const expressions = CALLS.map(([expression]) => expression);
    const greeting = 'é {{ randInt 1 3 }} {{/* " */}}{{ lower (randAlpha 2) }} {{ "{{ now }}" }}';
    const { files, errors } = await renderOnce(
      {
        ...chartPrinting(...expressions),
        "app/files/templates/a": "{{ randAlpha 2 }}",
        ...(await archiveOf("db", { "templates/map.yaml": templatePrinting(["randAlpha 4"]) })),
      },
      { variables, config: { helm: { values: { greeting } } } },
    );
    expect(errors).toEqual([]);
    expect(fieldsOf(files[0], 1)).toEqual([[expect.stringMatching(/^\w{4}$/), "qqqq", "zzzz"]]);
    expect(
      fieldsOf(files[1], CALLS.length).map(([, ...pinned], index) => [
        expressions[index],
        ...pinned,
      ]),
    ).toEqual(CALLS);
  });

  test("one process prints the same pinned outputs as three", async () => {
    const [combined, separate] = await Promise.all(
      [{}, SEPARATELY].map(async (files) => renderCounting(helm, { ...VARIED_CHART, ...files })),
    );
    const [outputs, expected] = [combined, separate].map(({ files }) =>
      files.map(({ path, text, pinnedTexts }) => [path, pinnedTexts ?? text, text.length]),
    );
    expect([combined.errors, combined.starts, separate.starts]).toEqual([[], 1, 4]);
    expect(outputs).toEqual(expected);
    expect(combined.files.filter(({ pinnedTexts }) => pinnedTexts)).toHaveLength(3);
  });
});

test.each<[string, string, Files]>([
  [
    "stores its password in the values",
    '(hasKey .Values "p" | ternary dict (dict "p" (randAlpha 3)) | merge .Values).p',
    {},
  ],
  [
    "overrides a library's random template",
    'include "password" .',
    {
      ...(await archiveOf("library", { "templates/_names.tpl": LIBRARY.replace("3", "5") })),
      "app/templates/_names.tpl": LIBRARY,
    },
  ],
])("a chart that %s is pinned in processes of their own", async (_, call, moreFiles) => {
  const { files, starts } = await renderCounting("helm", { ...chartPrinting(call), ...moreFiles });
  expect([fieldsOf(files[0], 1)[0].slice(1), starts]).toEqual([["qqq", "zzz"], 4]);
});

test("a chart without cluster access takes one run if it calls none of its random functions", async () => {
  const files = { ...chartPrinting('or "given" (randAlpha 3)'), ...SEPARATELY };
  const { objects, starts } = await renderCounting("helm", files);
  expect([objects[0].data.f0, starts]).toEqual(["given", 1]);
});

test("a hash is pinned to a word that changes with its arguments only", async () => {
  const calls = ['bcrypt "a"', 'bcrypt "a"', 'bcrypt "b"', 'encryptAES "k" "a"', 'shuffle "abcde"'];
  const { files } = await renderOnce(chartPrinting(...calls));
  const [first = [], ...others] = fieldsOf(files[0], calls.length).map(([, ...pinned]) => pinned);
  expect(others[0]).toEqual(first);
  expect(new Set(others.flat()).size).toBe(8);
});

test("if the chart rejects a pinned value, a second plain render stands in for both", async () => {
  const { errors, files } = await renderOnce({
    ...chartPrinting("randAlpha 20"),
    "app/templates/check.yaml": '{{ if eq (randAlpha 9) "zzzzzzzzz" }}{{ fail "weak" }}{{ end }}',
  });
  const [[plain, low, high] = []] = fieldsOf(files[0], 1);
  expect(errors).toEqual([]);
  expect(low).toBe(high);
  expect([plain, "q".repeat(20)]).not.toContain(low);
});

test("a template that only a pinned render prints is reported", async () => {
  const { files } = await renderOnce({
    ...chart("app", "words"),
    "app/templates/map.yaml": `{{ if eq (randAlpha 9) "zzzzzzzzz" }}${configMap("a")}{{ end }}`,
  });
  expect(files).toMatchObject([
    { text: "", pinnedTexts: ["", expect.stringContaining("name: a")] },
  ]);
});

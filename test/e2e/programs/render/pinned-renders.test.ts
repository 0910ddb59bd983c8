import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { packChart } from "../../../../src/adapters/render/build/archive.ts";
import { pathWith } from "../../../support/real/programs.ts";
import {
  chart,
  configMap,
  type Files,
  objectsOf,
  openRenderStack,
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

describe.each(["helm", "helm3"] as const)("with %s", (helm) => {
  const variables = { PATH: pathWith(helm) };

  test("pins calls in templates, in archives and in text that reaches tpl", async () => {
    const expressions = CALLS.map(([expression]) => expression);
    const subchart = {
      "Chart.yaml": "{ apiVersion: v2, name: db, version: 1.0.0 }",
      "templates/map.yaml": templatePrinting(["randAlpha 4"]),
    };
    const greeting = 'é {{ randInt 1 3 }} {{/* " */}}{{ lower (randAlpha 2) }} {{ "{{ now }}" }}';
    const { files, errors } = await renderOnce(
      {
        ...chartPrinting(...expressions),
        "app/files/templates/a": "{{ randAlpha 2 }}",
        "app/charts/db-1.0.0.tgz": packChart(
          new Map(Object.entries(subchart).map(([path, text]) => [path, Buffer.from(text)])),
        ),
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

  // The first pinned render starts early. It waits for a slow lookup, and is repeated after a very slow one.
  test.each([200, 2_100])(
    "pinned renders get the same lookups of %i ms, and make no others",
    async (delayMs) => {
      const names: string[] = [];
      const lookups = {
        id: "test",
        isOwn: () => true,
        read: async ({ name }) =>
          delay(name === "a" ? delayMs : 0, [
            { apiVersion: "v1", kind: "Node", count: names.push(name) },
          ]),
      };
      const stack = await openRenderStack({
        variables,
        release: async () => ({ revision: 1, lookups }),
      });
      const { files } = await stack.render(
        chartPrinting(
          '(lookup "v1" "Node" "" "a").count',
          'lookup "v1" "Node" "" (randAlpha 9) | len',
        ),
        { kubeVersion: "v1.33.2", apiVersions: ["v1", "v1/Node"] },
      );
      expect(names).toHaveLength(2);
      expect(fieldsOf(files[0], 2)).toEqual([
        ["1", "1", "1"],
        ["3", "0", "0"],
      ]);
    },
  );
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

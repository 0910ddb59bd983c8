// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variable expressions are the subject
import { expect, test } from "vitest";
import {
  findUnfilledVariables,
  substitute,
} from "../../../../src/core/inputs/variables/substitution.ts";
import { parseFile } from "../../../../src/core/manifest/parsing/file.ts";

const VARIABLES = {
  values: {
    HOST: "a.b.org",
    EMPTY: "",
    N: "3",
    quote: '"',
    LIST: "[a, b]",
    ODD: "x: ${N} # $&",
    TOKEN: "hunter2",
  },
  secretNames: ["TOKEN"],
};

test.each([
  ["https://${HOST}/", "https://a.b.org/"],
  ["${HOST:=other}", "a.b.org"],
  ["${UNSET:=other}", "other"],
  ["${EMPTY:-other}", "other"],
  ["x${EMPTY}${UNSET:=}", "x"],
  ["${UNSET:=www.${HOST}}", "www.a.b.org"],
  ["${HOST:2} ${HOST:2:1}", "b.org b"],
  ["${HOST/./-} ${HOST//./-}", "a-b.org a-b-org"],
  ["${HOST^^}", "A.B.ORG"],
  ["$HOST $(HOST) $${HOST}", "$HOST $(HOST) ${HOST}"],
  ["${ODD}", "x: ${N} # $&"],
  ["${N}", 3],
  ["${UNSET:=true}", true],
  ["${quote}${N}${quote}", "3"],
  ["${LIST}", ["a", "b"]],
  ['{"n": ${N}}', '{"n": 3}'],
])("%s becomes %j", (template, field) => {
  expect(substitute({ spec: { field: template } }, VARIABLES)).toEqual({
    value: { spec: { field } },
    isChanged: true,
    usesSecret: false,
    faults: [],
  });
});

test.each([
  ["${UNSET}", "variable UNSET is not set"],
  ["${constructor}", "variable constructor is not set"],
  ["${HOST", "no closing brace"],
  ["${1}", "no valid name"],
  ["${HOST%.org}", "unsupported operator"],
  [`${"${A:=".repeat(50)}${"}".repeat(50)}`, "nested more than 16"],
])("%s is rejected", (field, message) => {
  expect(
    substitute({ field }, VARIABLES)
      .faults.map(({ what }) => what)
      .join(),
  ).toContain(message);
});

test("a number stays a string where Kubernetes takes only strings", () => {
  const { value } = substitute({ data: { "k${N}": "${N}" }, env: [{ value: "${N}" }] }, VARIABLES);
  expect(value).toEqual({ data: { k3: "3" }, env: [{ value: "3" }] });
});

test.each(["labels", "annotations"])("Flux's opt-out counts in %s", (field) => {
  const object = {
    metadata: { [field]: { "kustomize.toolkit.fluxcd.io/substitute": "disabled" } },
    a: "${UNSET}",
  };
  expect(substitute(object, VARIABLES)).toMatchObject({ value: object, faults: [] });
});

const SECRET = {
  path: "a.yaml",
  text: "# ${COMMENT}\napiVersion: v1\nkind: Secret\nmetadata:\n  name: s${N}\nstringData:\n  k: ${TOKEN}\n",
};

test("names and stringData are filled in before they are checked and encoded", () => {
  const manifest = {
    id: { name: "s3" },
    body: { data: { k: btoa("hunter2") } },
    rendering: { isSensitive: true },
  };
  expect(parseFile(SECRET, VARIABLES)).toMatchObject({ value: { manifests: [manifest] } });
});

test("an unset variable is reported with its line, unless the cluster may have it", () => {
  const variables = { values: { N: "1" }, secretNames: [] };
  expect(JSON.stringify(parseFile(SECRET, variables))).toMatch(
    /a\.yaml:7:\d+","what":"variable TOKEN is not set/,
  );
  expect(parseFile(SECRET, { ...variables, isIncomplete: true }).ok).toBe(true);
});

test.each([
  ["filled in by Flux", "${A}", "1", true, ["A"]],
  ["unescaped by Flux", "$${A}", "${A}", true, ["A"]],
  ["left alone by Flux", "echo ${A}", "print ${A}", true, []],
  ["on an object without Flux", "${A}", "1", false, []],
])("an expression %s", (...[, written, live, isOfFlux, names]) => {
  const labels = { [isOfFlux ? "kustomize.toolkit.fluxcd.io/name" : "app"]: "app" };
  expect(
    findUnfilledVariables({ data: { k: written } }, { metadata: { labels }, data: { k: live } }),
  ).toEqual(names);
});

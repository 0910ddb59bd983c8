// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variable expressions are the subject

import { expect, test } from "vitest";
import { PROFILES, profileOf } from "../../../../../src/core/catalogue/profiles/profiles.ts";
import {
  findUnfilledVariables,
  substitute,
} from "../../../../../src/core/manifests/inputs/variables/substitution.ts";
import { parseFile } from "../../../../../src/core/manifests/parsing/file.ts";
import { type Json, type JsonObject, valueAt } from "../../../../../src/core/model/object/json.ts";

const VARIABLES = {
  values: {
    HOST: "a.b.org",
    EMPTY: "",
    N: "3",
    quote: '"',
    LIST: "[a, b]",
    SPECIAL_CHARS: "x: ${N} # $&",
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
  ["${HOST^^} ${HOST^}", "A.B.ORG A.b.org"],
  ["${HOST%.org} ${HOST%.*} ${HOST%%.*} ${HOST%.com}", "a.b a.b a a.b.org"],
  ["${HOST#a.} ${HOST#*.} ${HOST##*.} ${HOST#x*}", "b.org b.org org a.b.org"],
  ["${HOST/#a/x} ${HOST/%org/com} ${HOST/#b/x}", "x.b.org a.b.com a.b.org"],
  ["$HOST $(HOST) $${HOST}", "$HOST $(HOST) ${HOST}"],
  ["${SPECIAL_CHARS}", "x: ${N} # $&"],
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
    errors: [],
    warnings: [],
  });
});

test.each([
  ["${UNSET}", "variable UNSET is not set"],
  ["${constructor}", "variable constructor is not set"],
  ["${HOST", "no closing brace"],
  ["${1}", "no valid name"],
  ["${HOST%[a-z]}", "unsupported operator"],
  [`${"${A:=".repeat(50)}${"}".repeat(50)}`, "nested more than 16"],
])("%s is rejected", (field, message) => {
  expect(
    substitute({ field }, VARIABLES)
      .errors.map(({ what }) => what)
      .join(),
  ).toContain(message);
});

/**
 * Builds an object of `"<apiVersion> <kind>"` with the value at a dotted path, where `0` is a list
 * index.
 */
function objectWith(type: string, path: string, value: Json): JsonObject {
  const [apiVersion = "", kind = ""] = type.split(" ");
  const [first = "", ...rest] = path.split(".");
  const nestedValue = rest.reduceRight<Json>(
    (inner, key) => (key === "0" ? [inner] : { [key]: inner }),
    value,
  );
  return { apiVersion, kind, [first]: nestedValue };
}

// The result stays a string in fields that are known to hold only strings.
test.each([
  ["v1 ConfigMap", "data.port", "3"],
  ["v1 Secret", "stringData.port", "3"],
  ["v1 ConfigMap", "metadata.name", "3"],
  ["v1 ConfigMap", "metadata.labels.values", "3"],
  ["v1 Service", "spec.selector.shard", "3"],
  ["v1 Pod", "spec.nodeSelector.zone", "3"],
  ["v1 Pod", "spec.containers.0.args.0", "3"],
  ["apps/v1 Deployment", "spec.selector.matchLabels.shard", "3"],
  ["argoproj.io/v1alpha1 Rollout", "spec.template.spec.containers.0.env.0.value", "3"],
  ["external-secrets.io/v1 ExternalSecret", "spec.target.template.data.port", "3"],
  ["keda.sh/v1alpha1 ScaledObject", "spec.triggers.0.metadata.threshold", "3"],
  ["example.org/v1 ConfigMap", "data.port", 3],
  ["example.org/v1 Search", "spec.data.replicas", 3],
  ["example.org/v1 Search", "spec.metadata.replicas", 3],
  ["example.org/v1 Search", "spec.env.debug.level", 3],
  ["example.org/v1 Search", "spec.args.workers", 3],
  ["example.org/v1 Search", "spec.cache.selector.size", 3],
  ["example.org/v1 Release", "spec.values.labels.max", 3],
  ["example.org/v1 Release", "spec.values.nodeSelector.max", 3],
  ["argoproj.io/v1alpha1 Application", "spec.source.helm.valuesObject.annotations.max", 3],
])("in %s, a variable with the value 3 at %s becomes %j", (type, path, expected) => {
  expect(substitute(objectWith(type, path, "${N}"), VARIABLES).value).toEqual(
    objectWith(type, path, expected),
  );
});

test("a variable can fill a whole map of strings", () => {
  const template = {
    metadata: { labels: "${MAP}" },
    spec: { selector: { matchLabels: "${MAP}" } },
  };
  const { value } = substitute(template, { values: { MAP: "{a: b}" }, secretNames: [] });
  expect(value).toEqual({
    metadata: { labels: { a: "b" } },
    spec: { selector: { matchLabels: { a: "b" } } },
  });
});

test("a ConfigMap inside chart values keeps its strings", () => {
  const extra = objectWith("v1 ConfigMap", "data.port", "${N}");
  const { value } = substitute({ spec: { values: { extra: [extra] } } }, VARIABLES);
  expect(valueAt(value, "spec", "values", "extra", 0, "data", "port")).toBe("3");
});

test.each([
  // The values contain "ample", which no warning may quote.
  ["v1 Secret", "stringData.password", "ex$$ample", 'turns "$$" into "$"'],
  ["v1 Secret", "stringData.password", "ex$${ample}", 'turns "$$" into "$"'],
  ["v1 ConfigMap", "data.hash", "$$2y$$05$$ample", 'turns "$$" into "$"'],
  ["v1 ConfigMap", "data.text", "ex$$$${ample}", 'turns "$$" into "$"'],
  ["v1 ConfigMap", "data.start", "#!/bin/sh\necho ${PORT:-ample}", "shell variable"],
  ["v1 ConfigMap", "data.certificate", "${PEM}", "line breaks"],
  ["example.org/v1 Release", "spec.values.tag", "${VERSION}", "number or boolean"],
  ["example.org/v1 Release", "spec.values.country", "${UNSET:=no}", "number or boolean"],
  ["v1 ConfigMap", "data.text", "echo $${HOME} $${A:-$${B}} $HOME", undefined],
  ["v1 Secret", "stringData.script", "cd $${HOME}\nls", undefined],
  ["v1 ConfigMap", "data.version", "${VERSION}", undefined],
  ["v1 ConfigMap", "data.settings", "a: 1\nb: ${UNSET:=2}", undefined],
  ["v1 Pod", "spec.volumes.0.secret.defaultMode", "${UNSET:=0440}", undefined],
])(
  "in %s, the warning for %s set to %j, if any, contains: %s",
  (...[type, path, template, cause]) => {
    const variables = {
      values: { VERSION: "1.10", PEM: "ample" },
      secretNames: [],
      multilineNames: ["PEM"],
    };
    const texts = substitute(objectWith(type, path, template), variables).warnings.map(
      ({ what }) => what,
    );
    expect(texts).toEqual(
      [cause]
        .filter((each) => each !== undefined)
        .map((each): unknown => expect.stringContaining(each)),
    );
    expect(texts.filter((text) => !text.includes(path) || text.includes("ample"))).toEqual([]);
  },
);

test.each([
  ["${UNSET:=ex$$ample}", "ex$$ample", 0],
  ["${UNSET:=a}$$b", "a$b", 1],
  ["$${A:-$$b}", "${A:-$b}", 1],
])("under a Kustomization, %j becomes %j with %i warnings about $$", (template, text, count) => {
  const object = objectWith("v1 ConfigMap", "data.text", template);
  const { value, warnings } = substitute(object, VARIABLES, PROFILES.Kustomization);
  expect([valueAt(value, "data", "text"), warnings.length]).toEqual([text, count]);
});

test.each(["labels", "annotations"])("Flux's opt-out is respected in %s", (field) => {
  const object = {
    metadata: { [field]: { "kustomize.toolkit.fluxcd.io/substitute": "disabled" } },
    a: "${UNSET}",
  };
  expect(substitute(object, VARIABLES)).toMatchObject({ value: object, errors: [] });
});

const SECRET_FILE = {
  path: "a.yaml",
  text: "# ${COMMENT}\napiVersion: v1\nkind: Secret\nmetadata:\n  name: s${N}\nstringData:\n  k: ${TOKEN}\n",
};

test("names and stringData are filled in before they are checked and encoded", () => {
  const manifest = {
    id: { name: "s3" },
    body: { data: { k: btoa("hunter2") } },
    rendering: { isSensitive: true },
  };
  expect(parseFile(SECRET_FILE, VARIABLES)).toMatchObject({ value: { manifests: [manifest] } });
});

test("an unset variable is reported with its line, unless variables from the cluster were not read", () => {
  const variables = { values: { N: "1" }, secretNames: [] };
  expect(JSON.stringify(parseFile(SECRET_FILE, variables))).toMatch(
    /a\.yaml:7:\d+","what":"variable TOKEN is not set/,
  );
  expect(parseFile(SECRET_FILE, { ...variables, isIncomplete: true }).ok).toBe(true);
});

// Columns: title, value in Git, live value, whether Flux manages the object, and the variables that
// Flux filled in and that Lockstep would turn back into expressions.
test.each([
  ["filled in by Flux", "${A}", "1", true, ["A"]],
  ["unescaped by Flux", "$${A}", "${A}", true, ["A"]],
  ["left alone by Flux", "echo ${A}", "print ${A}", true, []],
  ["on an object without Flux", "${A}", "1", false, []],
])(
  "finds the unfilled variables of an expression %s",
  (...[, template, live, isManagedByFlux, names]) => {
    const labels = { [isManagedByFlux ? "kustomize.toolkit.fluxcd.io/name" : "app"]: "app" };
    expect(
      findUnfilledVariables({ data: { k: template } }, { metadata: { labels }, data: { k: live } }),
    ).toEqual(names);
  },
);

const FLUX_VARIABLES = {
  values: {
    BRANCH: "feat/a/b",
    HOST: "a.b.org",
    N: "3",
    UMLAUT: "äö",
    PADDED: " x ",
    NOTE: "a #b",
  },
  secretNames: [],
};

// Columns: the template, the result in a Kustomization, and the result in a plain stack.
test.each([
  ["${UNSET:= false}", false, " false"],
  ["${UNSET:=3 }", 3, "3 "],
  ["${PADDED}", "x", " x "],
  ["(${PADDED})", "( x )", "( x )"],
  [" ${PADDED}", "  x ", "  x "],
  ["a: ${PADDED}", "a:  x ", "a:  x "],
  ["${NOTE}", "a", "a #b"],
  ["-${N}", -3, "-3"],
  ["${UNSET:=pa$$word}", "pa$$word", "pa$word"],
  ["${BRANCH//\\//-} ${BRANCH/\\//-}", "feat-a-b feat-a/b", "feat-a-b feat-a/b"],
  ["${HOST//./\\/} ${HOST/./\\\\}", "a/b/org a\\b.org", "a/b/org a\\b.org"],
  ["${BRANCH/${BRANCH}/x} ${HOST/./}", "x ab.org", "x ab.org"],
  ["${HOST/#a//x}", "x.b.org", "/x.b.org"],
  ["${#HOST}", 7, 7],
  ["${#UMLAUT}", 4, 4],
  ["${HOST:${N}:2}", ".o", ".o"],
  ["${BRANCH#*/*/} ${BRANCH##?e*/} ${BRANCH%/?}", "b b feat/a", "b b feat/a"],
  ["${HOST#[a-c].} ${HOST#[^a]} ${HOST#a\\.}", "b.org a.b.org b.org", "b.org a.b.org b.org"],
  ["${HOST%[a-z]} ${HOST:x} ${HOST/#a/}", "a.b.org a.b.org a.b.org", "error"],
  ["${UNSET:+a} ${HOST:?b} ${1:-c}", "a a.b.org c", "error"],
  ["${#UNSET}", "error", "error"],
  ["${HOST/./${UNSET}}", "error", "error"],
  ["${HOST/a}", "error", "error"],
])("%j becomes %j as in Flux, and %j in a plain stack", (field, ...expected) => {
  const results = [PROFILES.Kustomization, PROFILES.Lockstep].map((profile) => {
    const { value, errors } = substitute({ field }, FLUX_VARIABLES, profile);
    return errors.length > 0 ? "error" : value["field"];
  });
  expect(results).toEqual(expected);
});

test("a pattern with many stars does not backtrack", () => {
  const variables = { values: { A: "a".repeat(100_000) }, secretNames: [] };
  const { value } = substitute({ field: `\${A##${"*a".repeat(400)}b}` }, variables);
  expect(value["field"]).toHaveLength(100_000);
});

test("a value that loses its end as a comment gets a warning, and a trimmed one does not", () => {
  const object = { note: "${NOTE}", padded: "${PADDED}" };
  expect(substitute(object, FLUX_VARIABLES, PROFILES.Kustomization).warnings).toEqual([
    { path: ["note"], what: expect.stringContaining("in note, as a YAML comment") },
  ]);
});

test("with children.allowUnsetVariables, an unset variable is empty, with a warning", () => {
  const profile = profileOf({ children: { allowUnsetVariables: true } });
  const result = substitute({ data: { a: "x${UNSET}${UNSET:=y}" } }, VARIABLES, profile);
  expect(result).toMatchObject({
    value: { data: { a: "xy" } },
    errors: [],
    warnings: [{ what: expect.stringContaining("drops a variable that is not set from data.a") }],
  });
});

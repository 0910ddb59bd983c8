import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import {
  findGeneratedFields,
  keepLiveValues,
  withoutGeneratedValues,
} from "../../../../../src/core/manifests/inputs/generated/generated-fields.ts";
import { withDigest } from "../../../../../src/core/manifests/inputs/render-digest.ts";
import { withRenderingInfo } from "../../../../../src/core/manifests/inputs/rendering.ts";
import { parseFile } from "../../../../../src/core/manifests/parsing/file.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";

/**
 * A chart is rendered twice. Whatever differs between the renders counts as generated, and keeps
 * its live value.
 */
function valueToApply(firstRender: Json, secondRender: Json, live: Json) {
  const fields = findGeneratedFields({ x: firstRender }, { x: secondRender });
  const { body, conflicts } = keepLiveValues({
    body: { x: firstRender },
    fields,
    live: [{ x: live }],
  });
  return conflicts.length > 0 ? "conflict" : body["x"];
}

function pem(body: string) {
  return `-----BEGIN CERTIFICATE-----\nMII${body}\n-----END CERTIFICATE-----\n`;
}

// Columns: title, first render, second render, live value, and the value to apply.
test.each<[string, Json, Json, Json, Json]>([
  ["a password", "aXq1", "aZp1", "any\nthing", "any\nthing"],
  ["a number", 1, 2, 3, 3],
  ["a certificate", pem("a"), pem("b\nc"), pem("d\ne\nf"), pem("d\ne\nf")],
  [
    "a timestamp",
    "2026-01-02 10:00:01 UTC",
    "2026-01-02 10:00:02 UTC",
    "2025-03-04 11:12:13 UTC",
    "2025-03-04 11:12:13 UTC",
  ],
  [
    "a timestamp after a word",
    "built-2026-01-02T10:00:01Z",
    "built-2026-01-02T10:00:02Z",
    "built-2025-03-04T11:12:13Z",
    "built-2025-03-04T11:12:13Z",
  ],
  ["a time in which the minute changed", "3:04PM", "3:05PM", "9:30AM", "9:30AM"],
  [
    "a file whose other lines changed",
    "a=2\nb=1\nkey=AAA\n",
    "a=2\nb=1\nkey=BBB\n",
    "a=1\nkey=OLD\n",
    "a=2\nb=1\nkey=OLD\n",
  ],
  [
    "a URL whose host changed",
    "pg://app:AAA@new/db",
    "pg://app:BBB@new/db",
    "pg://app:OLD@old/db",
    "pg://app:OLD@new/db",
  ],
  ["a line whose key changed", "token=AAA", "token=BBB", "key=OLD", "conflict"],
  [
    "two values with changed text between them",
    "one=AAA,level=debug,two=CCC",
    "one=BBB,level=debug,two=DDD",
    "one=OLD,level=info,two=OLD",
    "conflict",
  ],
  [
    "two values with the same text between them",
    "one=AAA,level=info,two=CCC",
    "one=BBB,level=info,two=DDD",
    "one=OLD,level=info,two=OLD",
    "one=OLD,level=info,two=OLD",
  ],
  [
    "an argument that moved",
    ["-v", "--key=AAA"],
    ["-v", "--key=BBB"],
    ["--key=OLD"],
    ["-v", "--key=OLD"],
  ],
  [
    "a named item that moved",
    [{ name: "k", value: "A" }],
    [{ name: "k", value: "B" }],
    [
      { name: "j", value: "1" },
      { name: "k", value: "OLD" },
    ],
    [{ name: "k", value: "OLD" }],
  ],
  ["keys in random order", "a,b,c", "c,a,b", "a,b", "a,b,c"],
])("the value to apply for %s", (...[, firstRender, secondRender, live, result]) => {
  expect(valueToApply(firstRender, secondRender, live)).toEqual(result);
});

test("a password that starts like the minutes of a time does not change the fixed text", () => {
  const body = { x: "pg://app01:47Zabc@database" };
  const fields = findGeneratedFields(body, { x: "pg://app01:qwerty@database" });
  expect(withoutGeneratedValues(body, fields)).toEqual({ x: "pg://app01:@database" });
});

test.each(["hex", "base64", "latin1"] as const)(
  "random %s values count as wholly generated, even if two renders share characters by chance",
  (encoding) => {
    function secret(seed: string) {
      return {
        kind: "Secret",
        data: { k: btoa(createHash("sha256").update(seed).digest().toString(encoding)) },
      };
    }
    const live = secret("live");
    for (let seed = 0; seed < 1000; seed += 1) {
      const body = secret(`a${seed}`);
      const fields = findGeneratedFields(body, secret(`b${seed}`));
      expect(withoutGeneratedValues(body, fields)["data"]).toEqual({ k: "" });
      expect(keepLiveValues({ body, fields, live: [live] })).toEqual({
        body: live,
        conflicts: [],
      });
    }
  },
);

// Columns: a string with `%` for its generated value, and what release 3eaf4ae digests of it.
test.each([
  ["pg://app:%@database", "pg://app:@database"],
  ["https://app01:%@database", "https:@database"],
  ["KEY_01=%\n", ""],
])(
  "the digest of %j is as in release 3eaf4ae until the next Helm revision, which digests all fixed text",
  (text, digested) => {
    expect(digestedPartOf(text, { isRevisionTracked: false })).toBe(digested);
    expect(digestedPartOf(text, { isRevisionTracked: true })).toBe(text.replace("%", ""));
  },
);

function digestedPartOf(text: string, { isRevisionTracked }) {
  const [body, secondBody] = ["AAA", "BBB"].map((value) => ({ x: text.replace("%", value) }));
  const rendering = { generated: findGeneratedFields(body, secondBody), isRevisionTracked };
  return withDigest({ body, rendering }, { plain: (json) => JSON.parse(json).x }).digest;
}

function renderTwice(apiVersion: string, kind: string) {
  const [text = "", secondText = ""] = ["db-init-x1", "db-init-y2"].map((name) =>
    JSON.stringify({ apiVersion, kind, metadata: { name } }),
  );
  const file = { path: "t.yaml", text, secondText };
  return withRenderingInfo(file, parseFile(file), parseFile({ ...file, text: secondText }));
}

test("a random name suffix is removed from a Job, and rejected on other kinds", () => {
  expect(renderTwice("batch/v1", "Job")).toMatchObject({
    value: { manifests: [{ id: { name: "db-init" } }] },
  });
  expect(renderTwice("v1", "Secret")).toMatchObject({ ok: false, problems: [{ where: "t.yaml" }] });
});

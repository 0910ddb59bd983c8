import { expect, test } from "vitest";
import { KnownCredentials } from "../../../../../src/core/model/masking/known-credentials.ts";
import { OutputMask } from "../../../../../src/core/model/masking/output-mask.ts";

const TOKEN = 'q7"Lm\\2Np4Rs6Tv8Wy0';

function maskOf(...values: readonly string[]): OutputMask {
  const credentials = new KnownCredentials();
  credentials.add(values);
  return new OutputMask(credentials);
}

test("a credential is masked in any field, and in the keys and names of a live value", () => {
  const entry = { manager: TOKEN, path: "/data/shop-db-2", live: { [TOKEN]: [{ name: TOKEN }] } };
  expect(maskOf(TOKEN, "shop-db-2").apply(entry)).toEqual({
    manager: "(secret)",
    path: "/data/(secret)",
    live: { "(secret)": [{ name: "(secret)" }] },
  });
});

test("a password that equals a name, a commit, a code, a time or a field's name changes none", () => {
  const status = {
    name: "shop-production-eu",
    revision: "0123456789abcdef0123",
    conditions: [{ type: "VersionOverridden", since: "2030-01-01T00:00:00Z" }],
    suspendedInGitSince: "",
  };
  const [condition] = status.conditions;
  const passwords = [
    status.name,
    status.revision,
    ...Object.values(condition),
    "suspendedInGitSince",
  ];
  expect(maskOf(...passwords).apply(status)).toBe(status);
});

test.each([
  ["a document", (live: string) => `${JSON.stringify({ id: "a", live }, undefined, 2)}\n`],
  ["lines", (live: string) => `${JSON.stringify({ id: "a", live })}\n`.repeat(2)],
])("JSON stays valid as %s, even if a password looks like its syntax", (_, render) => {
  const mask = maskOf(TOKEN, '"id": "a",', '"id":"a",');
  expect(mask.apply(render(TOKEN))).toBe(render("(secret)"));
});

test("each file of a commit is masked, and a deleted file stays deleted", () => {
  const files = new Map(Object.entries({ "a.md": `[x] ${TOKEN}`, "b.md": null }));
  expect([...maskOf(TOKEN).apply({ files }).files.values()]).toEqual(["[x] (secret)", null]);
});

test("a message has unknown credentials masked by their form", () => {
  expect(maskOf().apply({ message: "GET https://a:b@c.example" })).toEqual({
    message: "GET https://(credentials)@c.example",
  });
});

test("an unchanged object of a status is searched again only after a new credential is read", () => {
  const credentials = new KnownCredentials();
  const searched: string[] = [];
  const mask = new OutputMask(credentials, (text) => {
    searched.push(text);
    return text;
  });
  const objects = [{ note: TOKEN }];
  mask.apply({ objects });
  credentials.add([]);
  expect(mask.apply({ objects: [...objects, { note: "new" }] }).objects[0]).toBe(objects[0]);
  expect(searched).toEqual([TOKEN, "new"]);

  credentials.add([TOKEN]);
  expect(mask.apply({ objects })).toEqual({ objects: [{ note: "(secret)" }] });
});

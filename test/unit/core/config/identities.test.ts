import { expect, test } from "vitest";
import { childConfigFromRecord } from "../../../../src/core/children/tree.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { childOf, PARENT_URL, treeOf } from "../../../support/stack/stack-tree.ts";

const ANCHORED = { issuer: "^https://ci$", subject: "^team/shop$" };
const LOOSE = { ...ANCHORED, subject: "team/shop" };
const PARENT = { source: { trustedRootFile: "root.json", allowHosts: ["registry.example"] } };

function artifactOf(identity: object) {
  const verify = { identities: [ANCHORED, identity] };
  return { source: { url: PARENT_URL, artifact: { url: "oci://registry.example/shop", verify } } };
}

function errorsOf(stack: object): readonly string[] {
  const cluster = { name: "demo", connect: "kubeconfig" };
  const parsed = parseConfig(JSON.stringify({ cluster, stacks: [{ name: "a", ...stack }] }), "");
  return parsed.ok ? [] : parsed.problems.map(({ what }) => what);
}

test.each([
  "^team/shop$",
  String.raw`^https://github\.com/team/shop/`,
  "^team/shop/.*",
  String.raw`\Ateam/shop\z`,
  "^a$|^b$",
  "^(a|b)$",
  "(?:^a$)|(?P<other>^b/)",
  "^team/(shop/|cart$)",
  "(?i)^a$",
  "^a[|)(]$",
  String.raw`^a\|b$`,
  String.raw`^\Qa|b/\E`,
  "^.*$",
])("the pattern %s is anchored", (subject) => {
  expect(errorsOf(artifactOf({ ...ANCHORED, subject }))).toEqual([]);
});

test.each([
  "https://github.com/team/shop",
  "^https://github.com/team/shop",
  "team/shop$",
  "team/shop/",
  "^a|b$",
  "^a$|b",
  "^a$|",
  "(^a|b)$",
  "^(a$|b)",
  "(^a)?b$",
  "^?a$",
  "^a$*",
  "^a/?",
  "^a/{0,1}",
  "^a.*",
  String.raw`^a\$`,
  "^a[$]",
  "[^a]$",
  String.raw`^\Qa$`,
  "(?m)^a$",
  ".*",
])("the pattern %s is refused", (subject) => {
  expect(errorsOf(artifactOf({ ...ANCHORED, subject }))).toEqual([
    "stacks[0].source.artifact.verify.identities[1].subject is not anchored, so other signers match it too",
  ]);
});

test("a pattern that Go cannot compile is refused", () => {
  expect(errorsOf(artifactOf({ ...ANCHORED, subject: "^a)|(b$" }))).toEqual([
    expect.stringContaining("subject is not valid in RE2"),
  ]);
});

test("the issuer of a chart must be anchored too", () => {
  const verify = { identities: [{ ...ANCHORED, issuer: "https://ci" }] };
  const chart = { repository: "oci://registry.example/team", name: "db", version: "1.x", verify };
  expect(errorsOf({ source: { url: "." }, helm: { chart } })).toEqual([
    expect.stringContaining("helm.chart.verify.identities[0].issuer is not anchored"),
  ]);
});

test("a Stack document must anchor its patterns", () => {
  expect(childOf(PARENT, artifactOf(ANCHORED)).errors).toEqual([]);
  expect(childOf(PARENT, artifactOf(LOOSE)).errors).toEqual([
    expect.stringContaining("spec.source.artifact.verify.identities[1].subject is not anchored"),
  ]);
});

test("a child that was recorded with a loose pattern can still be removed", () => {
  const { record } = childOf(PARENT, artifactOf(ANCHORED)).child.parent;
  const settings = record.settings.replaceAll(ANCHORED.subject, LOOSE.subject);
  const parent = treeOf(PARENT, {}).byName.get("prod");
  const child = childConfigFromRecord({ ...record, name: "db", settings }, parent, "agents");
  expect(child.parent.invalid).toBeUndefined();
});

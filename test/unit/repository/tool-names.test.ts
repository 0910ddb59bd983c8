import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

/** These folders read a tool's objects, or work on the installation that the user names with `--from`. */
const FOLDERS = /^(?:core\/(?:compat|switch|init)|cli\/commands\/(?:switch|setup\/init))\//;

/** Add none that asks how a stack behaves: give its `Profile` a column, or the tool a trait. */
const EXCEPTIONS = [
  // Which options `init --from argocd` accepts.
  'cli/arguments/validation.ts: === "argocd"',
  // An AppProject's rule for the Applications that a stack of that project declares.
  'core/config/values/project-limits.ts: kind !== "Application"',
];

const NAME = '"(?:flux|argocd)"';
const KIND = '"(?:Kustomization|HelmRelease|ResourceSet|Application|ApplicationSet)"';
const QUESTION = new RegExp(
  [
    String.raw`(?:[!=]==|\bcase|\.(?:includes|has)\()\s*${NAME}`,
    String.raw`${NAME}\s*[!=]==`,
    String.raw`\bkind\s*[!=]==\s*${KIND}`,
    String.raw`(?:${NAME}|${KIND})\]\.includes\(`,
    String.raw`===\s*(?:HELM_RELEASE|RESOURCE_SET|FLUX|ARGO_CD)\b`,
    String.raw`\bTOOLS\.(?:flux|argocd)\b`,
  ].join("|"),
  "g",
);

test.each([
  'parent?.tool?.name === "argocd"',
  '"flux" !== tool',
  'children?.from.includes("flux")',
  'switch (conventions) { case "flux": }',
  'tool.id.kind !== "HelmRelease"',
  '["HelmRelease", "Kustomization"].includes(id.kind)',
  "kindKey(id) === HELM_RELEASE",
  "readToolObject(each, [TOOLS.argocd])",
])("the question in %s is found", (code) => {
  expect(code.match(QUESTION)).toHaveLength(1);
});

test("no code outside compat, switch and init asks which tool has declared a stack", () => {
  const root = new URL("../../../src/", import.meta.url);
  const found = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts") && !FOLDERS.test(file))
    .flatMap((file) => {
      const questions = readFileSync(new URL(file, root), "utf8").match(QUESTION) ?? [];
      return questions.map((each) => `${file}: ${each}`);
    });
  expect(found.toSorted()).toEqual(EXCEPTIONS);
});

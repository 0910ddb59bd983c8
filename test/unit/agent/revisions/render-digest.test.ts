import { expect, test } from "vitest";
import { digestRenderInputs } from "../../../../src/agent/revisions/render-digest.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";

interface Render {
  readonly files?: Readonly<Record<string, string>>;
  readonly config?: readonly string[];
  readonly helm?: JsonObject;
  readonly tools?: string | null;
  readonly version?: string;
  readonly isGitDown?: boolean;
}

async function digestOf({ tools = "helm 3", ...render }: Render): Promise<string | undefined> {
  const renderers = PLAIN_RENDERERS.map((each) => ({
    ...each,
    identifyTools: async () => tools ?? undefined,
  }));
  const { source, reconciler } = openFakeStack({ config: render.config ?? [], renderers });
  const commit = source.commit({ "app/a.yaml": "1", "other/b.yaml": "1", ...render.files });
  if (render.isGitDown === true) source.error = new SourceError("unreachable", "Git is down");
  const setup = { ...reconciler.setup, version: render.version ?? "1" };
  const helm = { ...setup.config.helm, values: { a: 1, b: 2 }, ...render.helm };
  return digestRenderInputs(setup, commit, ["app"], { helm });
}

const FOLDERS = { config: ['children: { folders: ["/teams/*"] }'] };
const SUFFIX = { helm: { versionSuffix: "commit" } };

test.each<[string, Render, Render]>([
  ["a file in the footprint", {}, { files: { "app/a.yaml": "2" } }],
  ["an ignore file outside it", {}, { files: { ".lockstepignore": "a.yaml" } }],
  ["a new child folder", FOLDERS, { files: { "teams/web/a.yaml": "1" } }],
  ["any commit, if the chart's version has it", SUFFIX, { files: { "other/b.yaml": "2" } }],
  ["a Helm value", {}, { helm: { values: { a: 2, b: 2 } } }],
  ["a setting", {}, { config: ["createNamespace: true"] }],
  ["a renderer or decryption key", {}, { tools: "helm 4" }],
  ["Lockstep's version", {}, { version: "2" }],
])("the digest changes with %s", async (_, base, change) => {
  expect(await digestOf({ ...base, ...change })).not.toBe(await digestOf(base));
});

test.each<[string, Render]>([
  ["a file outside the footprint", { files: { "other/b.yaml": "2" } }],
  ["the order of keys", { helm: { values: { b: 2, a: 1 } } }],
  ["the schedule", { config: ['schedule: "*/5 * * * *"'] }],
])("the digest does not change with %s", async (_, change) => {
  expect(await digestOf(change)).toBe((await digestOf({})) ?? "a digest");
});

test.each<Render>([{ isGitDown: true }, { tools: null }])(
  "there is no digest with %j",
  async (render) => {
    expect(await digestOf(render)).toBeUndefined();
  },
);

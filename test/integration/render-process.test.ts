import { existsSync } from "node:fs";
import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { abortRenders } from "../../src/adapters/render/process/exit-handlers.ts";
import type { PassOutcome } from "../../src/agent/reconcile/pass.ts";
import { configMapText, type FakeStack, openFakeStack } from "../support/agent/fake-stack.ts";
import {
  chart,
  type Files,
  folderWith,
  openRenderStack,
  type RenderStack,
} from "../support/stack/render-stack.ts";

const APP = {
  "app/kustomization.yaml": "resources: [a.yaml]",
  "app/a.yaml": configMapText("a", "1"),
};
const PATCH = "apiVersion: builtin\nkind: PatchTransformer\npath: https://files.example/p.yaml\n";

/**
 * Opens a render stack in which a shell script replaces kustomize and helm, and counts its starts.
 */
async function openScriptedStack(
  script: string,
  timeoutMs = 60_000,
  variables = {},
): Promise<RenderStack & { bin: string; starts: () => Promise<number> }> {
  const text = `#!/bin/sh\nPATH=/usr/bin:/bin\necho >> "$(dirname "$0")/starts"\n${script}\n`;
  const bin = await folderWith({ kustomize: text, helm: text, starts: "" });
  const stack = await openRenderStack({
    variables: { PATH: bin, GIT_TOKEN: "private", ...variables },
    timeoutMs,
  });
  return { ...stack, bin, starts: async () => (await readFile(join(bin, "starts"))).length };
}

async function fetchAndPass({ reconciler }: FakeStack): Promise<PassOutcome> {
  await reconciler.source.fetch();
  return reconciler.pass();
}

test("a program sees only its inputs, in a private folder that is then removed", async () => {
  const { render } = await openScriptedStack(
    '{ pwd; ls -ld . | cut -c1-10; find . -type f | sort; echo "$GIT_TOKEN"; } | sed "s/^/#/"',
  );
  const { files } = await render({ ...APP, "app/unused.yaml": "", "README.md": "" });
  const [folder = "", ...listing] = files[0]?.text.replaceAll("#", "").trim().split("\n") ?? [];
  expect(listing).toEqual([
    "drwx------",
    "./repository/app/a.yaml",
    "./repository/app/kustomization.yaml",
  ]);
  expect(existsSync(folder)).toBe(false);
});

test.each<[string, Files, string, number]>([
  ["a kustomization", APP, "app/a.yaml", 1],
  ["a chart", { ...chart("app", "words"), "app/.helmignore": "*.md" }, "app/values.yaml", 1],
  // The script prints nothing, so the attempt to combine the three renders is followed by a pinned copy.
  [
    "a chart with a random call",
    { ...chart("app", "words"), "app/.helmignore": "*.md", "app/templates/a.yaml": "{{ now }}" },
    "app/values.yaml",
    2,
  ],
])("%s is rendered again only when an input changes", async (_, files, input, startsPerRender) => {
  const { render, starts } = await openScriptedStack("");
  await render(files);
  await render({ ...files, "other/a.yaml": "a: 1", "app/README.md": "new" });
  expect(await starts()).toBe(startsPerRender);
  await render({ ...files, [input]: "a: 2" });
  expect(await starts()).toBe(2 * startsPerRender);
});

test.each([
  ["resources: [none.yaml]", "does not exist"],
  ["resources: [../../other]", "leaves the repository"],
  ["RESOURCES: [/other]", "leaves the repository"],
  ["resources: [../out]", "leaves the repository"],
  ["resources: [../loop]", "is a symlink loop"],
  ["resources: [\n a: b", "invalid YAML"],
  ["resources: ['file:///other?ref=v1']", "the URL is invalid"],
  ["patches: [{ path: 'https://files.example/p.yaml' }]", "is not pinned"],
  ["patches: [{ path: 'https://files.example/v1.0.0/p.yaml' }]", "are not allowed"],
  ["secretGenerator: [{ files: ['a=https://files.example/p'] }]", "is not pinned"],
  ["openapi: { path: 'HTTPS:/files.example/p' }", "the URL is invalid"],
  [`transformers: [${JSON.stringify(PATCH)}]`, "is not pinned"],
  ["transformers: [plugins]", "is not pinned"],
  ["helmCharts: [{ name: a, releaseName: --debug }]", "invalid chart or Helm release name"],
  ["helmCharts: [{ name: a }]\nhelmGlobals: { chartHome: /other }", "leaves the repository"],
  ["helmCharts: [{ name: a }]\nhelmGlobals: { configHome: . }", "configHome is not supported"],
])("%s is rejected before any program starts", async (kustomization, reason) => {
  const { render, starts } = await openScriptedStack("");
  const { errors } = await render({
    "app/kustomization.yaml": kustomization,
    "app/plugins/kustomization.yaml": "resources: [p.yaml]",
    "app/plugins/p.yaml": PATCH,
    out: { symlink: "../other" },
    loop: { symlink: "loop" },
  });
  expect(errors).toEqual([expect.stringMatching(String.raw`^app/\S+:\d+: .*${reason}`)]);
  expect(await starts()).toBe(0);
});

test.each([
  ["exec yes", "printed more than 64 MiB"],
  ["echo partial; kill -9 $$", "was killed by SIGKILL"],
])(
  "a program that runs `%s` causes an error, and its partial output is discarded",
  async (script, reason) => {
    const { render } = await openScriptedStack(script);
    expect(await render(APP)).toMatchObject({
      files: [],
      errors: [`app/kustomization.yaml: kustomize ${reason}`],
    });
  },
);

/** Holds 40 MiB in a grandchild of the agent, until the command after the pipe ends. */
const HOLD_MEMORY = "dd if=/dev/zero bs=40M count=1 2>/dev/null |";

test.runIf(process.platform === "linux").each<[string, Files, string]>([
  ["a kustomization", APP, "app/kustomization.yaml: kustomize"],
  ["a chart", chart("app", "words"), "app/Chart.yaml: helm"],
])("%s that exceeds the memory budget is stopped and not retried", async (_, files, subject) => {
  const variables = { LOCKSTEP_RENDER_MEMORY_MIB: "20" };
  const { render } = await openScriptedStack(`${HOLD_MEMORY} sleep 100`, 60_000, variables);
  expect(await render(files)).toMatchObject({
    errors: [`${subject} needs more than the 20 MiB of memory that renders may use`],
    retryAtMs: undefined,
  });
});

test.runIf(process.platform === "linux")(
  "a small chart that exceeds the budget with less garbage collection runs again with Go's default",
  async () => {
    const variables = { LOCKSTEP_RENDER_MEMORY_MIB: "20" };
    const script = `[ -z "$GOGC" ] || ${HOLD_MEMORY} sleep 100`;
    const { render, starts } = await openScriptedStack(script, 60_000, variables);
    expect([(await render(chart("app", "words"))).errors, await starts()]).toEqual([[], 2]);
  },
);

test.runIf(process.platform === "linux")(
  "renders that fit the memory budget only one at a time all succeed",
  async () => {
    const variables = { LOCKSTEP_RENDER_MEMORY_MIB: "60" };
    // The first two runs last until a third has started, which needs one of them to be displaced.
    const script = `starts="$(dirname "$0")/starts"
      ${HOLD_MEMORY} until [ "$(wc -l < "$starts")" -gt 2 ]; do sleep 0.05; done
      cat "$2/a.yaml"`;
    const { render } = await openScriptedStack(script, 60_000, variables);
    const { errors, objects } = await render({
      "app/one/kustomization.yaml": "resources: [a.yaml]",
      "app/one/a.yaml": configMapText("one", "1"),
      "app/two/kustomization.yaml": "resources: [a.yaml]",
      "app/two/a.yaml": configMapText("two", "2"),
    });
    expect([errors, objects.length]).toEqual([[], 2]);
  },
);

test("the exit handler kills a running program", async () => {
  const { render, starts } = await openScriptedStack("sleep 100");
  const rendering = render(APP);
  await expect.poll(starts, { timeout: 30_000 }).toBe(1);
  abortRenders();
  expect((await rendering).errors).toEqual([expect.stringContaining("killed by SIGKILL")]);
});

test("a hanging program keeps the last good revision active, and is retried with back-off", async () => {
  const { renderers, bin } = await openScriptedStack("sleep 100", 200);
  const fake = openFakeStack({ renderers });
  const goodCommit = fake.source.commit({ "old.yaml": configMapText("old", "1") });
  await fetchAndPass(fake);
  fake.source.commit(APP);
  const problems = [
    {
      where: "app/kustomization.yaml",
      what: "kustomize timed out after 0.2s",
      expected: expect.stringContaining("a long loop in a template"),
    },
  ];
  await fetchAndPass(fake);
  // The backoff is 5 s after the first failure, and 10 s after the second.
  await fake.clock.advance(5_000);
  await fetchAndPass(fake);
  // Removes the program, so that a retry before the backoff ends would show as a different error.
  await rename(join(bin, "kustomize"), join(bin, "away"));
  await fake.clock.advance(9_999);
  expect((await fetchAndPass(fake)).status).toMatchObject({
    revision: goodCommit,
    inSync: false,
    problems,
    refusals: [],
  });
  await fake.clock.advance(1);
  expect((await fetchAndPass(fake)).status).toMatchObject({
    revision: goodCommit,
    inSync: false,
    problems: [{ what: expect.stringContaining("kustomize is not installed") }],
  });
  expect(fake.cluster.writes().join()).not.toContain("delete");
});

test("a commit is applied once its missing program is installed", async () => {
  const bin = await folderWith({});
  const fake = openFakeStack(await openRenderStack({ variables: { PATH: bin } }));
  const tip = fake.source.commit(APP);
  const { status, requeueAtMs } = await fetchAndPass(fake);
  expect(status.problems[0]?.what).toMatch(/^kustomize is not installed; get it from https:\S+$/);
  expect(requeueAtMs).toBe(fake.clock.now() + 5_000);
  await writeFile(join(bin, "kustomize"), '#!/bin/sh\n/bin/cat "$2/a.yaml"', { mode: 0o700 });
  await fake.clock.advance(5_000);
  expect((await fetchAndPass(fake)).status).toMatchObject({ revision: tip, problems: [] });
});

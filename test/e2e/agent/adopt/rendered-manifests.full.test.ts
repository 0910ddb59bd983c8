import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { noBias, sample, shuffledSubarray } from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { followPath } from "../../../../src/core/drift/adopt/paths.ts";
import { parsePath } from "../../../../src/core/drift/ownership/fields/path.ts";
import type { StackAdoption } from "../../../../src/core/report/documents/adoption-document.ts";
import type { StackDifferences } from "../../../../src/core/report/documents/difference.ts";
import { CHART, OVERLAYS } from "../../../support/adopt/overlays-and-chart.ts";
import { lockstep } from "../../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../../support/cli/workspace.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { suiteSize } from "../../../support/runner/soak.ts";
import { folderWith, runTool } from "../../../support/stack/render-stack.ts";

const SEEDS = Array.from({ length: suiteSize({ sample: 1, soak: 10 }) }, (_, seed) => seed);
const EDITS_PER_ROUND = 5;

const TOOLS = {
  kustomize: { files: OVERLAYS, path: "prod", stack: {}, renderStagingArgs: "build staging" },
  helm: {
    files: CHART,
    path: "chart",
    stack: { helm: { valuesFiles: ["values-prod.yaml"] } },
    renderStagingArgs: "template shop chart -f chart/values-staging.yaml",
  },
};

/**
 * A kubectl command that changes one field (`#` stands for a number). `reasons` has an entry for
 * each tool whose files cannot take the change: the reason code that `lockstep adopt` must report.
 */
type Edit = readonly [command: string, reasons?: Partial<Record<keyof typeof TOOLS, string>>];

const CHANGES: readonly Edit[] = [
  ["scale deploy/shop-web --replicas=#"],
  ["set image deploy/shop-web web=registry.example:5000/web:1.#.0"],
  ["set image deploy/shop-web proxy=mirror.example/proxy:1.#0"],
  ["set env deploy/shop-web -c web LEVEL=#"],
  ["set env deploy/shop-web -c web REGION=zone-#"],
  ["set env deploy/shop-web -c web FLAG_#=on"],
  ["set env deploy/shop-web -c proxy DEBUG=#", { helm: "no-value" }],
  ["set resources deploy/shop-web -c web --limits=memory=#00Mi"],
  ["set resources deploy/shop-web -c web --requests=cpu=#0m"],
  [
    'patch deploy/shop-web --type=json -p [{"op":"replace","path":"/spec/template/spec/containers/0/args/1","value":"--workers=1#"}]',
  ],
  [
    'patch deploy/shop-web -p {"spec":{"template":{"metadata":{"annotations":{"example.org/note":"0#"}}}}}',
  ],
  ["label deploy/shop-web --overwrite team=team-#", { helm: "no-value" }],
  [
    "label deploy/shop-web --overwrite stage=test-#",
    { helm: "side-effects", kustomize: "kustomize" },
  ],
  ['patch cm/shop-settings -p {"data":{"colour":"red:\\n\\t#\\n"}}'],
  ['patch cm/shop-settings -p {"data":{"key-#":"yes"}}'],
];
const REMOVALS: readonly Edit[] = [
  ["label deploy/shop-web tier-", { helm: "no-value" }],
  ['patch cm/shop-settings -p {"data":{"size":null}}'],
];

/**
 * Picks random edits for each round. The soak run has two rounds, so that edited files are edited
 * again.
 */
async function drawRounds(seed: number): Promise<readonly (readonly Edit[])[]> {
  const rounds = [CHANGES, [...CHANGES, ...REMOVALS]].map(async (choices, round) => {
    const subsets = shuffledSubarray([...choices], {
      minLength: EDITS_PER_ROUND,
      maxLength: EDITS_PER_ROUND,
    });
    const [edits = []] = await sample(noBias(subsets), {
      seed: (seed * 2 + round + 1) * 7919,
      numRuns: 1,
    });
    return edits.map(
      ([command, reasons = {}]): Edit => [
        command.replace("#", String(2 + round + (seed % 3))),
        reasons,
      ],
    );
  });
  return Promise.all(suiteSize({ sample: rounds.slice(1), soak: rounds }));
}

function objectOf(command: string): string | undefined {
  return command.split(" ").find((word) => word.includes("/shop-"));
}

/**
 * The changes of one kubectl command to one object are adopted together or not at all. A removal names no
 * field manager, so it joins all changes of its object.
 */
function listReasons(edits: readonly Edit[], tool: keyof typeof TOOLS): readonly string[] {
  function groupOf(command: string): string {
    const hasRemoval = edits.some(
      ([other]) =>
        objectOf(other) === objectOf(command) && REMOVALS.some(([each]) => each === other),
    );
    return `${objectOf(command)} ${hasRemoval ? "" : command.split(" ")[0]}`;
  }
  const refusedGroups = new Set(
    edits.flatMap(([command, reasons]) => (reasons?.[tool] ? groupOf(command) : [])),
  );
  return edits.flatMap(
    ([command, reasons]) =>
      reasons?.[tool] ?? (refusedGroups.has(groupOf(command)) ? "same-edit" : []),
  );
}

/** Runs a command and returns its JSON for the first stack. Only `sync` must exit with 0. */
async function runCliForStackJson<Stack>(
  { folder }: Workspace,
  ...args: readonly string[]
): Promise<Stack> {
  const { stdout, stderr, code } = await lockstep([...args, "--output=json"], {
    folder,
    env: { PATH: pathWith("helm", "kustomize") },
  });
  expect(code, `${stdout}${stderr}`).toBeLessThanOrEqual(args[0] === "sync" ? 0 : 1);
  return JSON.parse(stdout).stacks[0];
}

async function currentDriftPaths(workspace: Workspace): Promise<readonly string[]> {
  const { differences } = await runCliForStackJson<StackDifferences>(workspace, "drift");
  // A `present` difference is still in the cluster, and a `past` one was reverted.
  return differences.filter(({ state }) => state === "present").map(({ path }) => path);
}

async function expectAdoptedValuesLive(
  { namespace }: Workspace,
  edited: StackAdoption["edited"],
): Promise<void> {
  const { stdout } = await kubectl([
    "get",
    "cm/shop-settings",
    "deploy/shop-web",
    "-n",
    namespace,
    "-ojson",
  ]);
  const [settings, web] = JSON.parse(stdout).items;
  for (const { id, path, live } of edited) {
    const { unresolved, value } = followPath(
      id.startsWith("ConfigMap") ? settings : web,
      parsePath(path) ?? [],
    );
    expect(unresolved.length === 0 ? value : null, `live value of ${path}`).toEqual(live);
  }
}

describeReal("seeded live edits of overlays and charts", () => {
  test.each(SEEDS)(
    "seed %i: each edit is adopted or reported with a reason",
    { timeout: 180_000 },
    async (seed) => {
      const tool = seed % 2 === 0 ? "kustomize" : "helm";
      const { files, path, stack, renderStagingArgs } = TOOLS[tool];
      const workspace = await openWorkspace();
      onTestFinished(async () => workspace.close());
      const tree = await folderWith(files);
      const stagingBefore = await runTool(tool, renderStagingArgs, tree);
      await workspace.configure({ source: { path }, stack });
      await workspace.commit(files);
      await runCliForStackJson(workspace, "sync");

      for (const edits of await drawRounds(seed)) {
        for (const [command] of edits) {
          expect(await kubectl([...command.split(" "), "-n", workspace.namespace])).toMatchObject({
            code: 0,
          });
        }
        const {
          edited,
          refused,
          files: changedFiles,
        } = await runCliForStackJson<StackAdoption>(workspace, "adopt", "--folder", tree);
        const reasons = listReasons(edits, tool);
        const scenario = JSON.stringify({ edits, edited, refused });
        expect(refused.map(({ reason }) => reason).toSorted(), `in ${scenario}`).toEqual(
          reasons.toSorted(),
        );
        expect(edited, `in ${scenario}`).toHaveLength(edits.length - reasons.length);

        const texts = changedFiles.map(async (file) => [
          file.path,
          await readFile(join(tree, file.path), "utf8"),
        ]);
        await workspace.commit(Object.fromEntries(await Promise.all(texts)));
        await workspace.configure({ source: { path }, stack: { ...stack, mode: "observe" } });
        expect(await currentDriftPaths(workspace)).toEqual(refused.map((each) => each.path));
        await workspace.configure({ source: { path }, stack });
        await runCliForStackJson(workspace, "sync");
        await expectAdoptedValuesLive(workspace, edited);
      }
      expect(await currentDriftPaths(workspace)).toEqual([]);
      expect(await runTool(tool, renderStagingArgs, tree)).toBe(stagingBefore);
    },
  );
});

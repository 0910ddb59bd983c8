import { test } from "vitest";
import { addressOf } from "./support/cluster.ts";
import { lastExitOf, openScenario } from "./support/scenario.ts";
import { configMap, valueOf } from "./support/shop.ts";

const BRANCHES = ["dev", "staging", "production"];

/** The limits show that a filter leaves the other files out, and that the branches share one copy without it. */
const SERVERS = [
  { name: "with-filter", allowFilter: true, workMiBMax: 20 },
  { name: "without-filter", allowFilter: false, workMiBMax: 300 },
];

test.for(SERVERS)(
  "the default pod follows three branches beside 240 MiB of other files, and reports drift: $name",
  async ({ name, allowFilter, workMiBMax }, context) => {
    const { expect } = context;
    const scenario = await openScenario(name, context);
    const { cluster, namespace, repository, source } = scenario;
    await repository.shell(`git config uploadpack.allowFilter ${allowFilter}
      git config uploadpack.allowAnySHA1InWant ${allowFilter}`);
    await repository.fill(480, 512 * 1024);
    async function commitToEach(value: string): Promise<Map<string, string>> {
      const commits = new Map<string, string>();
      for (const branch of BRANCHES) {
        const files = { "deploy/map.yaml": configMap(branch, value) };
        commits.set(branch, await repository.commit(files, branch));
      }
      return commits;
    }

    const first = await commitToEach("first");
    const stacks = BRANCHES.map((branch) => ({
      name: branch,
      source: { ...source, branch, path: "deploy" },
    }));
    await scenario.install({ stacks });
    for (const [branch, commit] of first) await scenario.inSync(branch, commit);
    expect(await scenario.reportOfEdit("production", "production")).toContain("verbose");
    for (const [branch, commit] of await commitToEach("second")) {
      await scenario.inSync(branch, commit);
      expect(await valueOf(cluster, namespace, branch)).toBe("second");
    }

    const agent = await scenario.agentPod();
    expect(lastExitOf(agent)).toBeUndefined();
    const workMiB = Number.parseInt(await cluster.shell(addressOf(agent), "du -sm /work"), 10);
    await context.annotate(`/work holds ${workMiB} MiB`);
    expect(workMiB).toBeLessThan(workMiBMax);
  },
);

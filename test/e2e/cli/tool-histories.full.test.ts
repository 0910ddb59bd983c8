import { join } from "node:path";
import { test } from "vitest";
import { DIFFERENCES } from "../../../src/cli/commands/switch/differences.ts";
import { readHistory } from "../../support/history/history.ts";
import { announcedBy, openReplay } from "../../support/history/replay.ts";
import { readResults } from "../../support/history/results.ts";

const FOLDER = join(import.meta.dirname, "../../fixtures/histories");

test.concurrent.for(["flux", "flux-manual", "argocd", "argocd-manual"])(
  "after each step of the history %s, the cluster is as under that tool, or differs as announced",
  { timeout: 600_000 },
  async (name, { expect, onTestFinished }) => {
    const history = await readHistory(join(FOLDER, `${name}.yaml`));
    const recorded = await readResults(join(FOLDER, `${name}.results.yaml`));
    expect(recorded.map(({ step }) => step)).toEqual(history.steps.map((step) => step.name));
    const codes = history.steps.flatMap(({ announced }) => Object.keys(announced));
    expect(DIFFERENCES.map(({ code }) => code)).toEqual(expect.arrayContaining(codes));
    const replay = await openReplay(history, recorded);
    onTestFinished(async () => replay.close());

    for (const step of history.steps) {
      const differences = await replay.play(step);
      expect
        .soft(differences, `${step.name}\n${replay.output().slice(-2_000)}`)
        .toEqual(announcedBy(step));
    }
  },
);

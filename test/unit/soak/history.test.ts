import { expect, test } from "vitest";
import { checkHistory } from "../../soak/judge/checks/history.ts";
import { configMapText, openFakeStack } from "../../support/agent/fake-stack.ts";
import { RecordingBuilder } from "../../support/soak/recording-builder.ts";

test.each([
  ["ancestor", 0],
  ["diverged", 1],
] as const)("finds the agent's warning if the recorded commit is %s", async (relation, count) => {
  const { source, reconciler, infos, warnings } = openFakeStack();
  source.relation = relation;
  for (const value of ["1", "2"]) {
    source.commit({ "a.yaml": configMapText("a", value) });
    await reconciler.source.fetch();
    await reconciler.pass();
  }
  const origin = { object: "a-1.log", atMs: 0, agent: undefined, auditId: undefined };
  const lines = [...infos, ...warnings].map(
    (msg) => ({ ...origin, kind: "log lines", text: JSON.stringify({ msg }) }) as const,
  );
  const { violations } = await checkHistory(new RecordingBuilder().end(), lines);
  expect(violations).toHaveLength(count);
});

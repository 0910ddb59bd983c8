import { expect, test, vi } from "vitest";
import {
  parseRollouts,
  reparseRollouts,
} from "../../../../src/core/state/records/rollout-history.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { pass } from "../../../support/agent/proposal-fixture.ts";

async function rollOut(fake: FakeStack, ...values: readonly string[]): Promise<void> {
  for (const value of values) {
    fake.source.commit({ "a.yaml": configMapText("a", value) });
    await pass(fake);
    await pass(fake);
    await fake.reconciler.recorder.flush();
  }
}

test("a stack that needs no approval does not digest its content for one", async () => {
  const fake = openFakeStack();
  const contentKey = vi.spyOn(fake.reconciler.source, "contentKey", "get");
  await rollOut(fake, "1", "2");
  expect(fake.reconciler.status.inSync).toBe(true);
  expect(contentKey).not.toHaveBeenCalled();
});

test("a commit does not parse the earlier rollouts again", async () => {
  const fake = openFakeStack();
  await rollOut(fake, "1", "2");
  const first = fake.reconciler.rollouts.records.at(-1);
  await rollOut(fake, "3");
  expect(fake.reconciler.rollouts.records).toHaveLength(3);
  expect(fake.reconciler.rollouts.records.at(-1)).toBe(first);
});

test("reusing parsed rollouts gives the same history, also after lines were damaged or repeated", async () => {
  const fake = openFakeStack();
  await rollOut(fake, "1", "2", "3");
  const [a = "", b = "", c = ""] = fake.reconciler.rollouts.records.map((each) =>
    JSON.stringify(each),
  );
  const texts = [[], [a], [b, c], [a, b, c], ["damaged", b, c], [a, a, ""]].map((lines) =>
    lines.join("\n"),
  );
  for (const before of texts) {
    const previous = { text: before, records: parseRollouts(before) };
    const histories = texts.map((text) => reparseRollouts(previous, text).records);
    expect(histories).toEqual(texts.map((text) => parseRollouts(text)));
  }
});

test("a rollout's record is parsed once, before it is stored", async () => {
  const fake = openFakeStack();
  await rollOut(fake, "1");
  fake.source.commit({ "a.yaml": configMapText("a", "2") });
  await pass(fake);
  await pass(fake);
  const { recorder, rollouts, state } = fake.reconciler;
  const [judged] = rollouts.records;
  expect(state.rollouts[0]).not.toEqual(judged);
  await recorder.flush();
  expect(state.rollouts[0]).toBe(judged);
});

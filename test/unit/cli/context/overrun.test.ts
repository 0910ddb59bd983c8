import { expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { watchForOverrun } from "../../../../src/cli/context/overrun.ts";
import { FakeClock } from "../../../support/time/fake-clock.ts";

function watch(commandLine: string) {
  const parsed = parseArguments(commandLine.split(" "), "0.0.0");
  if (!parsed.ok) throw new Error(`not a command: ${commandLine}`);
  const clock = new FakeClock();
  const counts = { reads: 0, writes: 0, watches: 0 };
  const overruns: string[] = [];
  const stop = watchForOverrun(parsed.value, {
    clock,
    countRequests: () => counts,
    log: { error: (message) => overruns.push(message.split(",")[0] ?? "") },
    onOverrun: () => overruns.push("stopped"),
  });
  return { clock, counts, overruns, stop };
}

test.each([
  ["sync", 35_000],
  [`wait --commit ${"a".repeat(40)}`, 35_000],
  ["hotfix deploy/web", 35_000],
  ["release shop", 35_000],
  ["rollback shop", 55_000],
])("`%s --timeout 20s` is stopped if it still runs after %i ms", async (line, afterMs) => {
  const { clock, overruns } = watch(`${line} --timeout 20s`);
  await clock.advance(afterMs - 1);
  expect(overruns).toEqual([]);
  await clock.advance(1);
  expect(overruns).toEqual(["timed out after 20s", "stopped"]);
});

test("a command that has ended, or has no timeout, is not stopped", async () => {
  const [ended, agent] = [watch("sync --timeout 1s"), watch("run")];
  ended.stop();
  for (const { clock } of [ended, agent]) await clock.advance(86_400_000);
  expect([ended.overruns, agent.overruns]).toEqual([[], []]);
});

test("`release` goes on while it reads, and once it has written", async () => {
  const [reading, writing] = [
    watch("release shop --timeout 1s"),
    watch("release shop --timeout 1s"),
  ];
  reading.counts.reads = 5;
  writing.counts.writes = 1;
  await reading.clock.advance(16_000);
  expect(reading.overruns).toEqual([]);
  for (const { clock } of [reading, writing]) await clock.advance(600_000);
  expect([reading.overruns, writing.overruns]).toEqual([["timed out after 1s", "stopped"], []]);
});

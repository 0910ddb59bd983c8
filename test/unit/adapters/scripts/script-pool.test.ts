import { expect, test } from "vitest";
import { LONG_RUN_STEPS, SHORT_RUN_STEPS } from "../../../../src/core/rollout/health/script.ts";
import { SCRIPT_POOL } from "../../../support/agent/scripts.ts";
import { liveObject } from "../../../support/rollout/builders.ts";

const REQUEST = { object: liveObject("ConfigMap/shop/a"), nowMs: 0 };

test("a short run does not wait for the long runs before it", async () => {
  const ended: string[] = [];
  const long = { ...REQUEST, lua: "while true do end", stepsMax: LONG_RUN_STEPS };
  const short = { ...REQUEST, cel: { current: "kind == 'ConfigMap'" }, stepsMax: SHORT_RUN_STEPS };
  await Promise.all(
    [...Array.from({ length: 20 }, () => long), short].map(async (request) => {
      ended.push((await SCRIPT_POOL.run(request))?.verdict.kind ?? "");
    }),
  );
  expect([ended.includes("ok"), ended.at(-1)]).toEqual([true, "waiting"]);
});

test("compiles a script in a worker", async () => {
  expect(await SCRIPT_POOL.findError({ language: "lua", text: "if" })).toContain("line 1");
});

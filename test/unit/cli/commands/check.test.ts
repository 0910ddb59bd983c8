import { expect, test } from "vitest";
import type { OpenDefault } from "../../../../src/cli/commands/setup/open-defaults.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";

const URL = "https://git.example/team/stack";
const WITH_VALUES = { reports: { values: true } };
const CLOSED = { reports: { values: false } };

async function check(stack: object, agent = {}, flags = " -o json") {
  const fake = openFakeStack();
  fake.source.commit({ "web/a.yaml": configMapText("a", "1") });
  const config = JSON.stringify({
    cluster: { name: "demo", connect: "kubeconfig" },
    agent: { namespace: "agents", ...agent },
    stacks: [{ name: "shop", namespace: "shop", source: { url: URL }, ...stack }],
  });
  return runFakeCommand(fake, `check${flags}`, {
    files: { "agent.config.yaml": config },
    overrides: { checkPush: async () => undefined },
  });
}

test.each<[string, object, readonly string[], object?]>([
  ["a plain stack", {}, []],
  ["reports with all values", WITH_VALUES, ["reports.values"]],
  ["reports without values", CLOSED, []],
  ["shared keys", { decryption: { shareWithTenants: true } }, ["decryption.shareWithTenants"]],
  ["a public page", CLOSED, ["agent.auth"], { page: "0.0.0.0:8080", publicPage: true }],
  ["a public page on loopback", CLOSED, [], { publicPage: true }],
])("check lists what was opened on purpose for %s", async (_, stack, keys, agent) => {
  const { openDefaults } = JSON.parse((await check(stack, agent)).stdout);
  expect(openDefaults.map(({ key }: OpenDefault) => key)).toEqual(keys);
});

test("an open setting says how to close it, and does not change the exit code", async () => {
  const { code, stdout } = await check(WITH_VALUES, {}, "");
  expect(stdout).toMatch(/^open {4}setting \(shop\): .*\n +to close it, remove reports\.values$/m);
  expect(code).toBe(0);
});

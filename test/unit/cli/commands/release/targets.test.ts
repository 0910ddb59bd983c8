import { expect, test } from "vitest";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { openSyncedStack, runFakeCommand } from "../../../../support/cli/fake-command.ts";
import { checkSchema } from "../../../../support/documents/check-schema.ts";

const FILES = { "sky.yaml": configMapText("sky", "blue") };
const SKY = "ConfigMap/shop/sky";

test.each([
  [SKY, /sky\.yaml:1:1.*is still in Git.*lockstep\.dev\/mode: "off"/],
  ["cm/shop/sky", /ConfigMap\/shop\/sky is still in Git/],
  ["shop", /the stack to have mode: off, or to be removed from the configuration/],
  [`${SKY}y`, /did you mean ConfigMap\/shop\/sky\?/],
  ["ConfigMap/shop/quite-another", /not found in the cluster or in Git/],
  ["shpo", /unknown stack shpo; did you mean shop\?/],
  ["shop-of-nobody --dry-run", /unknown stack shop-of-nobody/],
  ["Nothing/x/y", /Nothing\/x\/y/],
  ["ConfigMap/sky", /ConfigMap\/sky/],
  ["configmap/x/sky", /ConfigMap\/x\/sky/],
])("`release %s` exits with 2 and writes nothing", async (target, message) => {
  const fake = await openSyncedStack(FILES);
  expect(await runFakeCommand(fake, `release ${target}`)).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringMatching(message),
  });
  expect(fake.cluster.writes()).toEqual([]);
});

test("releasing a deleted object is rejected while Git manages it, and unnecessary once its mode is off", async () => {
  const fake = await openSyncedStack(FILES);
  fake.cluster.remove(SKY);
  expect(await runFakeCommand(fake, `release ${SKY}`)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("is still in Git"),
  });
  fake.source.commit({ "sky.yaml": configMapText("sky", "blue", '{ lockstep.dev/mode: "off" }') });
  const { code, stdout } = await runFakeCommand(fake, `release ${SKY} --output json`);
  expect(code).toBe(0);
  // "gone": the object is not in the cluster.
  expect(checkSchema("release-document", stdout)).toMatchObject({ objects: [{ outcome: "gone" }] });
});

test("an unmanaged object needs no release", async () => {
  const fake = await openSyncedStack(FILES);
  const metadata = { name: "foreign", namespace: "shop" };
  fake.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  expect(await runFakeCommand(fake, "release ConfigMap/shop/foreign")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("not managed by Lockstep"),
  });
});

test("an empty argument exits with 2 and writes nothing", async () => {
  const fake = await openSyncedStack(FILES);
  // The trailing space produces the empty argument.
  expect(await runFakeCommand(fake, "release ")).toMatchObject({ code: 2, stdout: "" });
  expect(fake.cluster.writes()).toEqual([]);
});

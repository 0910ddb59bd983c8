import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { removeRevisions } from "../../../support/agent/pins.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";

const FILES = { "sky.yaml": configMapText("sky", "blue") };

test("an unmanaged object exits with 2", async () => {
  const fake = await openSyncedStack(FILES);
  const metadata = { name: "foreign", namespace: "shop" };
  fake.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  expect(await runFakeCommand(fake, "blame ConfigMap/shop/foreign")).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining("exists in the cluster but is not managed by any stack"),
  });
});

test("a deleted object exits with 1, and `drift` reports its author as unknown", async () => {
  const fake = await openSyncedStack(FILES);
  fake.cluster.remove("ConfigMap/shop/sky");
  expect(await runFakeCommand(fake, "blame ConfigMap/sky")).toEqual({
    code: 1,
    stdout: "",
    stderr: expect.stringContaining("is in Git (stack shop) but not in the cluster"),
  });
  const { code, stdout } = await runFakeCommand(fake, "drift --stack shop");
  expect(code).toBe(1);
  expect(stdout).toContain("ConfigMap/shop/sky: an unknown field manager deleted it");
  expect(stdout).toContain("unknown: the cluster does not record who deletes an object");
});

test("without Git or a stored revision, blame shows a member's owners, and the Git error for another object", async () => {
  const fake = await openSyncedStack(FILES);
  const metadata = { name: "foreign", namespace: "shop" };
  fake.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  removeRevisions(fake.cluster);
  fake.source.error = new SourceError("unreachable", "the Git server is down");
  const { code, stdout } = await runFakeCommand(fake, "blame ConfigMap/shop/sky");
  expect(code).toBe(0);
  expect(stdout).toMatch(/^ConfigMap\/shop\/sky in stack .*, Git cannot be read\n/);
  expect(stdout).not.toContain("Git does not set");
  expect(await runFakeCommand(fake, "blame ConfigMap/shop/foreign")).toEqual({
    code: 3,
    stdout: "",
    stderr: expect.stringContaining("the Git server is down"),
  });
});

test("an object that was removed from Git is shown as no longer in Git", async () => {
  const fake = await openSyncedStack(FILES);
  fake.source.commit({ "sea.yaml": configMapText("sea", "green") });
  expect(await runFakeCommand(fake, "blame ConfigMap/shop/sky")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("no longer in Git"),
  });
});

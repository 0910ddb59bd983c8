import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { largeFiles } from "../../../support/agent/revision-store.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin } from "../../../support/cluster/real-cluster.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

async function listSecrets({
  agentNamespace: namespace,
}: TestStack): Promise<readonly JsonObject[]> {
  const secrets = await admin().list({ apiVersion: "v1", kind: "Secret", namespace });
  return secrets.filter((each) => each["type"] === "lockstep.dev/revisions");
}

async function listNames(stack: TestStack): Promise<readonly (string | undefined)[]> {
  return (await listSecrets(stack)).map((each) => textAt(each, "metadata", "name"));
}

test("the generated roles let a small stack store its revisions in one Secret, and touch no other", async () => {
  const stack = await openTestStack();
  const mark = await auditMark();
  for (const value of ["1", "2"]) {
    await stack.commit({ "a.yaml": configMapText("a", value) });
    expect((await stack.sync()).lints).toEqual([]);
  }

  expect(await listNames(stack)).toEqual([`lockstep-${stack.name}.revisions`]);
  const requests = await auditSince(mark, {
    user: stack.user.name,
    resource: "secrets",
    includesRevisions: true,
  });
  expect(requests.filter(({ code }) => code === 403).map(summarizeEntry)).toEqual([]);
  const ref = { id: { group: "", kind: "Secret", namespace: stack.agentNamespace, name: "other" } };
  await expect(
    stack.reconciler.setup.ports.agentCluster.read({ ...ref, apiVersion: "v1" }),
  ).rejects.toMatchObject({ code: "forbidden" });
});

test("a large stack has further Secrets, which Kubernetes deletes with the first", async () => {
  const stack = await openTestStack();
  await stack.commit(largeFiles(12));
  expect((await stack.sync()).lints).toEqual([]);
  const [name = "", ...parts] = await listNames(stack);
  expect(parts.length).toBeGreaterThan(1);

  await admin().delete({ apiVersion: "v1", kind: "Secret", namespace: stack.agentNamespace, name });

  await eventually("the parts are deleted", async () => (await listSecrets(stack)).length === 0);
});

test("with a full quota, the stack is synced and warns", async () => {
  const stack = await openTestStack();
  const quota = { apiVersion: "v1", kind: "ResourceQuota" };
  const metadata = { namespace: stack.agentNamespace, name: "secrets" };
  await admin().create({ ...quota, metadata, spec: { hard: { secrets: "0" } } });
  await stack.commit({ "a.yaml": configMapText("a", "1") });

  const status = await stack.sync();

  expect(status.inSync).toBe(true);
  expect(JSON.stringify(status.lints)).toMatch(/revisions are not stored.*quota/);
});

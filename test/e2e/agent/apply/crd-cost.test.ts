import { expect, onTestFinished, test } from "vitest";
import { countByteWork } from "../../../support/agent/byte-work.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { largeCrd } from "../../../support/manifests/large-crd.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const CRD = { apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition" };

describeReal("a large CRD", () => {
  test("the cost of a commit to its schema", async () => {
    const stack = await openTestStack();
    const group = `${stack.name}.test.lockstep.dev`;
    onTestFinished(async () => void (await admin().delete({ ...CRD, name: `boats.${group}` })));
    await stack.commit(manifestFiles(largeCrd(group, "first description")));
    await stack.sync();
    await stack.commit(manifestFiles(largeCrd(group, "second description")));
    const mark = await auditMark();

    const counts = await countByteWork("second description", async () => {
      expect((await stack.sync()).inSync).toBe(true);
    });

    const entries = await auditSince(mark, { user: stack.user.name, includesRevisions: true });
    const crdRequests = entries.filter(({ resource }) => resource === "customresourcedefinitions");
    expect(crdRequests.map(({ verb, isDryRun }) => (isDryRun ? "dry run" : verb))).toEqual([
      "dry run",
      "patch",
    ]);
    // The response and its echo each outdate discovery. One reload may come between them.
    expect(entries.filter(({ uri }) => /^\/apis?$/.test(uri)).length).toBeLessThanOrEqual(2);
    // The revision is stored once. How often the state is stored depends on time, so tests with a fake clock count that.
    expect(entries.filter(({ resource }) => resource === "secrets")).toHaveLength(1);
    // One serialization is for the roles that the test installs.
    expect(counts).toEqual({
      parses: 1,
      serializations: 12,
      copies: 2,
      digests: 8,
      compressions: 1,
    });
  });
});

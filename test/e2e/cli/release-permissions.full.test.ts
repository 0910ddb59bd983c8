import { afterEach, beforeEach, expect, test } from "vitest";
import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { grantShippedRoles } from "../../support/cluster/shipped-roles.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";
import { entriesOf } from "../../support/ownership/managed-fields.ts";
import { eventually } from "../../support/runner/eventually.ts";

const SKY = configMapManifest("sky", { colour: "blue" });
const WEB = deployment("web");

describeReal("lockstep release with the rights of the shipped rbac.yaml", () => {
  let workspace: Workspace;
  beforeEach(async () => {
    workspace = await openWorkspace();
    const kubeconfig = await grantShippedRoles(workspace);
    await workspace.configure({ cluster: { kubeconfig } });
    await workspace.commit(manifestFiles(SKY, WEB));
    await run("sync");
    await workspace.configure({ cluster: { kubeconfig }, stack: { mode: "off" } });
  });
  afterEach(async () => workspace.close());

  async function run(...args: readonly string[]): Promise<LockstepResult> {
    return lockstep(args, { folder: workspace.folder });
  }

  /** Removes one verb on one resource from the agent's role. */
  async function revoke(role: string, { resource, verb }: { resource: string; verb: string }) {
    const name = `${role}-${workspace.namespace}`;
    const target = { apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRole", name };
    const live = await admin().get(target);
    const rules = listAt(live, "rules").flatMap((rule) => {
      const resources = listAt(rule, "resources");
      if (!resources.includes(resource)) return [rule];
      const verbs = listAt(rule, "verbs").filter((each) => each !== verb);
      const apiGroups = listAt(rule, "apiGroups");
      const otherResources = resources.filter((each) => each !== resource);
      return [
        { apiGroups, resources: [resource], verbs },
        { apiGroups, resources: otherResources, verbs: listAt(rule, "verbs") },
      ];
    });
    await admin().patch(target, { merge: { rules } });
    const account = `system:serviceaccount:${workspace.agentNamespace}:lockstep`;
    await eventually("the permission is revoked", async () =>
      (await isAllowed(account, { resource, verb })) ? undefined : true,
    );
  }

  async function isAllowed(
    user: string,
    { resource, verb }: { resource: string; verb: string },
  ): Promise<boolean> {
    const resourceAttributes = { namespace: workspace.namespace, verb, resource };
    const review = await admin().create({
      apiVersion: "authorization.k8s.io/v1",
      kind: "SubjectAccessReview",
      metadata: {},
      spec: { user, resourceAttributes },
    });
    return JSON.stringify(review["status"]).includes('"allowed":true');
  }

  // Each entry is `<manager> <operation>`, such as `lockstep Apply`.
  async function managedFieldsEntries(manifest: JsonObject): Promise<readonly string[]> {
    return entriesOf(await admin().get(addressIn(workspace.namespace, manifest)));
  }

  test("the rights suffice to release a whole stack and delete its state ConfigMap and Lease", async () => {
    const mark = await auditMark();
    const releaseResult = await run("release", "shop");
    expect(releaseResult).toMatchObject({ code: 0 });
    expect(releaseResult.stdout).toContain("2 objects released");
    expect([
      ...(await managedFieldsEntries(SKY)),
      ...(await managedFieldsEntries(WEB)),
    ]).not.toContain("lockstep Apply");
    await eventually("the stack's state ConfigMap and Lease are deleted", async () => {
      const found = await Promise.all(
        stateAndLeaseOf(workspace).map(async (each) => admin().find(each)),
      );
      return found.every((each) => each === undefined) ? true : undefined;
    });
    const account = `system:serviceaccount:${workspace.agentNamespace}:lockstep`;
    const requests = await auditSince(mark, { user: account });
    expect(requests.filter(({ code }) => code === 403)).toEqual([]);
  });

  test("an object that the user may not patch is reported, the others are released, and the exit code is 1", async () => {
    await revoke("lockstep-write", { resource: "configmaps", verb: "patch" });
    const releaseResult = await run("release", "shop", "--output", "json");
    expect(releaseResult.code).toBe(1);
    const objects = listAt(checkSchema("release-document", releaseResult.stdout), "objects");
    // `refused` means that the API server rejected the write.
    expect(objects.map((each) => [textAt(each, "id"), textAt(each, "outcome")])).toEqual([
      [idIn(workspace.namespace, SKY), "refused"],
      [idIn(workspace.namespace, WEB), "released"],
    ]);
    expect(textAt(objects[0], "message")).toMatch(
      /^ConfigMap\/\S+\/sky: .*cannot patch resource "configmaps".*; grant the permission, or retry as a user who has it$/,
    );
    expect(await managedFieldsEntries(SKY)).toContain("lockstep Apply");
    expect(await admin().find(stateConfigMapOf(workspace))).toBeDefined();

    const objectReleaseResult = await run("release", idIn(workspace.namespace, SKY));
    expect(objectReleaseResult.code).toBe(1);
    expect(objectReleaseResult.stdout).toContain(`failed ${idIn(workspace.namespace, SKY)}: `);
  });

  test("if a kind may not be listed, the exit code is 3 and the state ConfigMap stays", async () => {
    await revoke("lockstep-read", { resource: "configmaps", verb: "list" });
    const releaseResult = await run("release", "shop");
    expect(releaseResult.code).toBe(3);
    expect(releaseResult.stdout).toMatch(
      /failed ConfigMap: .*cannot list resource "configmaps".*; grant the permission, or retry as a user who has it/,
    );
    expect(await managedFieldsEntries(SKY)).toContain("lockstep Apply");
    expect(await managedFieldsEntries(WEB)).not.toContain("lockstep Apply");
    expect(await admin().find(stateConfigMapOf(workspace))).toBeDefined();

    const kubeconfig = workspace.user.kubeconfig;
    await workspace.configure({ cluster: { kubeconfig }, stack: { mode: "off" } });
    expect((await run("release", "shop")).code).toBe(0);
    expect(await managedFieldsEntries(SKY)).not.toContain("lockstep Apply");
  });
});

function stateConfigMapOf({ agentNamespace: namespace }: Workspace): ObjectAddress {
  return { apiVersion: "v1", kind: "ConfigMap", namespace, name: "lockstep-shop" };
}

function stateAndLeaseOf(workspace: Workspace): readonly ObjectAddress[] {
  const lease = {
    ...stateConfigMapOf(workspace),
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
  };
  return [stateConfigMapOf(workspace), lease];
}

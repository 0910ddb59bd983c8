import { afterEach, beforeEach, expect, test } from "vitest";
import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import type { Target } from "../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { grantShippedRights } from "../../support/cluster/shipped-rights.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import {
  deployment,
  idIn,
  manifestFiles,
  settings,
  targetIn,
} from "../../support/manifests/kube-manifests.ts";
import { entriesOf } from "../../support/ownership/managed-fields.ts";
import { eventually } from "../../support/runner/eventually.ts";

const SKY = settings("sky", { colour: "blue" });
const WEB = deployment("web");

describeReal("lockstep release with the rights of the shipped rbac.yaml", () => {
  let place: Workspace;
  beforeEach(async () => {
    place = await openWorkspace();
    const kubeconfig = await grantShippedRights(place);
    await place.configure({ cluster: { kubeconfig } });
    await place.commit(manifestFiles(SKY, WEB));
    await run("sync");
    await place.configure({ cluster: { kubeconfig }, stack: { mode: "off" } });
  });
  afterEach(async () => place.close());

  async function run(...typed: readonly string[]): Promise<LockstepResult> {
    return lockstep(typed, { folder: place.folder });
  }

  /** Removes one verb on one resource from the agent's role. */
  async function revoke(role: string, { resource, verb }: { resource: string; verb: string }) {
    const name = `${role}-${place.namespace}`;
    const target = { apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRole", name };
    const live = await admin().get(target);
    const rules = listAt(live, "rules").flatMap((rule) => {
      const resources = listAt(rule, "resources");
      if (!resources.includes(resource)) return [rule];
      const verbs = listAt(rule, "verbs").filter((each) => each !== verb);
      const apiGroups = listAt(rule, "apiGroups");
      const others = resources.filter((each) => each !== resource);
      return [
        { apiGroups, resources: [resource], verbs },
        { apiGroups, resources: others, verbs: listAt(rule, "verbs") },
      ];
    });
    await admin().patch(target, { merge: { rules } });
    const account = `system:serviceaccount:${place.agentNamespace}:lockstep`;
    await eventually("the right is gone", async () =>
      (await mayStill(account, { resource, verb })) ? undefined : true,
    );
  }

  async function mayStill(
    user: string,
    { resource, verb }: { resource: string; verb: string },
  ): Promise<boolean> {
    const resourceAttributes = { namespace: place.namespace, verb, resource };
    const review = await admin().create({
      apiVersion: "authorization.k8s.io/v1",
      kind: "SubjectAccessReview",
      metadata: {},
      spec: { user, resourceAttributes },
    });
    return JSON.stringify(review["status"]).includes('"allowed":true');
  }

  async function entries(manifest: JsonObject): Promise<readonly string[]> {
    return entriesOf(await admin().get(targetIn(place.namespace, manifest)));
  }

  test("they suffice to release a whole stack and delete its state ConfigMap and Lease", async () => {
    const mark = await auditMark();
    const released = await run("release", "shop");
    expect(released).toMatchObject({ code: 0 });
    expect(released.stdout).toContain("2 objects released");
    expect([...(await entries(SKY)), ...(await entries(WEB))]).not.toContain("lockstep Apply");
    await eventually("nothing of the stack is in the agent's namespace", async () => {
      const found = await Promise.all(ownObjects(place).map(async (each) => admin().find(each)));
      return found.every((each) => each === undefined) ? true : undefined;
    });
    const account = `system:serviceaccount:${place.agentNamespace}:lockstep`;
    const sent = await auditSince(mark, { user: account });
    expect(sent.filter(({ code }) => code === 403)).toEqual([]);
  });

  test("an object that may not be patched is named, the others are released, and the exit code is 1", async () => {
    await revoke("lockstep-write", { resource: "configmaps", verb: "patch" });
    const released = await run("release", "shop", "--output", "json");
    expect(released.code).toBe(1);
    const objects = listAt(checkSchema("release-document", released.stdout), "objects");
    expect(objects.map((each) => [textAt(each, "id"), textAt(each, "outcome")])).toEqual([
      [idIn(place.namespace, SKY), "refused"],
      [idIn(place.namespace, WEB), "released"],
    ]);
    expect(textAt(objects[0], "message")).toMatch(
      /^ConfigMap\/\S+\/sky: .*cannot patch resource "configmaps".*; grant the permission, or retry as a user who has it$/,
    );
    expect(await entries(SKY)).toContain("lockstep Apply");
    expect(await admin().find(parentOf(place))).toBeDefined();

    const object = await run("release", idIn(place.namespace, SKY));
    expect(object.code).toBe(1);
    expect(object.stdout).toContain(`failed ${idIn(place.namespace, SKY)}: `);
  });

  test("if a kind may not be listed, the exit code is 3 and the state ConfigMap stays", async () => {
    await revoke("lockstep-read", { resource: "configmaps", verb: "list" });
    const released = await run("release", "shop");
    expect(released.code).toBe(3);
    expect(released.stdout).toMatch(
      /failed ConfigMap: .*cannot list resource "configmaps".*; grant the permission, or retry as a user who has it/,
    );
    expect(await entries(SKY)).toContain("lockstep Apply");
    expect(await entries(WEB)).not.toContain("lockstep Apply");
    expect(await admin().find(parentOf(place))).toBeDefined();

    const kubeconfig = place.user.kubeconfig;
    await place.configure({ cluster: { kubeconfig }, stack: { mode: "off" } });
    expect((await run("release", "shop")).code).toBe(0);
    expect(await entries(SKY)).not.toContain("lockstep Apply");
  });
});

function parentOf({ agentNamespace: namespace }: Workspace): Target {
  return { apiVersion: "v1", kind: "ConfigMap", namespace, name: "lockstep-shop" };
}

function ownObjects(place: Workspace): readonly Target[] {
  const lease = { ...parentOf(place), apiVersion: "coordination.k8s.io/v1", kind: "Lease" };
  return [parentOf(place), lease];
}

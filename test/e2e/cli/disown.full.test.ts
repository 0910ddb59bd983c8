import { afterAll, beforeAll, expect, test } from "vitest";
import { objectAt } from "../../../src/core/model/object/json.ts";
import { uidOf } from "../../../src/core/model/object/live-object.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { addressIn, manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { secret, secretConsumer } from "../../support/plan/restart-fixture.ts";

const WEB = secretConsumer("web", "db");
const DB = secret("db", { a: "one" });

describeReal("lockstep disown", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await openWorkspace();
    await workspace.commit(manifestFiles(WEB));
    const metadata = { ...objectAt(DB, "metadata"), namespace: workspace.namespace };
    await admin().create({ ...DB, metadata });
    await run("sync");
    const web = addressIn(workspace.namespace, WEB);
    // Imitates Wave, a restart controller that makes a Deployment an owner of its Secrets.
    const finalizers = ["wave.pusher.com/finalizer"];
    const live = await admin().patch(
      web,
      { merge: { metadata: { finalizers } } },
      { fieldManager: "manager" },
    );
    const owner = {
      apiVersion: "apps/v1",
      kind: "Deployment",
      name: "web",
      uid: uidOf(live),
      blockOwnerDeletion: true,
      controller: false,
    };
    const merge = { metadata: { ownerReferences: [owner] } };
    await admin().patch(addressIn(workspace.namespace, DB), { merge }, { fieldManager: "manager" });
  });
  afterAll(async () => {
    const merge = { metadata: { finalizers: [] } };
    await admin().patch(
      addressIn(workspace.namespace, WEB),
      { merge },
      { fieldManager: "manager" },
    );
    await workspace.close();
  });

  async function run(...args: readonly string[]): Promise<LockstepResult> {
    return lockstep(args, { folder: workspace.folder });
  }

  test("lists the owner references, removes them, and names the remaining manual steps", async () => {
    const { namespace } = workspace;
    const id = `Secret/${namespace}/db`;
    const web = `Deployment.apps/${namespace}/web`;
    const finalizerNote = `  ${web} has the finalizer wave.pusher.com/finalizer, which blocks its deletion once Wave is uninstalled\n`;
    expect(await run("disown", id, "--dry-run")).toMatchObject({
      code: 0,
      stdout: `shop: ${id} would no longer be owned by\n  ${web}\n${finalizerNote}`,
    });
    const firstOwnerPath = "metadata.ownerReferences.0";
    expect(await admin().get(addressIn(namespace, DB))).toHaveProperty(firstOwnerPath);
    expect(await run("disown", "Secret/db")).toMatchObject({
      code: 0,
      stdout: `shop: ${id} is no longer owned by\n  ${web}\n${finalizerNote}`,
    });
    expect(await admin().get(addressIn(namespace, DB))).not.toHaveProperty(firstOwnerPath);
  });
});

import { afterAll, beforeAll, expect, test } from "vitest";
import { objectAt } from "../../../src/core/model/object/json.ts";
import { uidOf } from "../../../src/core/model/object/live-object.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import { manifestFiles, targetIn } from "../../support/manifests/kube-manifests.ts";
import { reader, secret } from "../../support/plan/restart-fixture.ts";

const WEB = reader("web", "db");
const DB = secret("db", { a: "one" });

describeReal("lockstep disown", () => {
  let place: Workspace;
  beforeAll(async () => {
    place = await openWorkspace();
    await place.commit(manifestFiles(WEB));
    const metadata = { ...objectAt(DB, "metadata"), namespace: place.namespace };
    await admin().create({ ...DB, metadata });
    await run("sync");
    const web = targetIn(place.namespace, WEB);
    const finalizers = ["wave.pusher.com/finalizer"];
    const live = await admin().patch(
      web,
      { merge: { metadata: { finalizers } } },
      { as: "manager" },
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
    await admin().patch(targetIn(place.namespace, DB), { merge }, { as: "manager" });
  });
  afterAll(async () => {
    const merge = { metadata: { finalizers: [] } };
    await admin().patch(targetIn(place.namespace, WEB), { merge }, { as: "manager" });
    await place.close();
  });

  async function run(...typed: readonly string[]): Promise<LockstepResult> {
    return lockstep(typed, { folder: place.folder });
  }

  test("lists the owner references, removes them, and names the remaining manual steps", async () => {
    const { namespace } = place;
    const id = `Secret/${namespace}/db`;
    const web = `Deployment.apps/${namespace}/web`;
    const left = `  ${web} has the finalizer wave.pusher.com/finalizer, which blocks its deletion once Wave is uninstalled\n`;
    expect(await run("disown", id, "--dry-run")).toMatchObject({
      code: 0,
      stdout: `shop: ${id} would no longer be owned by\n  ${web}\n${left}`,
    });
    expect(await run("disown", "Secret/db")).toMatchObject({
      code: 0,
      stdout: `shop: ${id} is no longer owned by\n  ${web}\n${left}`,
    });
    expect(await run("disown", id)).toMatchObject({
      code: 0,
      stdout: `shop: ${id} has no Wave owner references to workloads of this stack\n`,
    });
    const again = await run("disown", "Secret/nowhere", "--output", "json");
    expect([again.code, checkSchema("disown-document", again.stdout)]).toEqual([
      0,
      {
        stacks: [
          {
            name: "shop",
            id: `Secret/${namespace}/nowhere`,
            dryRun: false,
            source: "absent",
            disowned: [],
            finalizers: [],
            kept: [],
          },
        ],
      },
    ]);
    const wrong = await run("disown", web);
    expect(wrong.code).toBe(2);
    expect(wrong.stderr).toContain("is not a Secret or ConfigMap ID");
  });
});

import { expect, onTestFinished, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../support/cluster/server-features.ts";
import { recordUsers } from "../../support/cluster/user-policy.ts";
import { runKubectl } from "../../support/kubectl/user-command.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";

const COLOURS = configMapManifest("colours", { sky: "blue", sea: "green" });

describeReal("install --record-users", () => {
  test("the server accepts the policy, and plan names who removed a key without showing the mark", async () => {
    requireFeature("MutatingAdmissionPolicy");
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    await workspace.commit(manifestFiles(COLOURS));
    expect(await lockstep(["sync"], workspace)).toMatchObject({ code: 0 });
    // A pod cannot use a local repository. With cluster-wide roles, install does not fetch it.
    await workspace.configure({ source: { url: `${workspace.pageUrl}/repository.git` } });
    const args = ["install", "--record-users", "--rbac=cluster", "--output=json"];
    const { stdout } = await lockstep(args, workspace);
    await workspace.configure();
    const items = JSON.parse(stdout).items.filter(({ kind }) => kind.startsWith("Mutating"));
    const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    const created = await runKubectl(["create", "--dry-run=server", "-f", "-"], { input });
    expect(created.match(/created/g)).toHaveLength(2);

    const target = addressIn(workspace.namespace, COLOURS);
    await recordUsers(target);
    await admin().patch(target, { merge: { data: { sky: null } } }, { fieldManager: "kubectl" });
    await workspace.commit(manifestFiles({ ...COLOURS, data: { sky: "blue", sea: "grey" } }));
    const plan = (await lockstep(["plan", "-o", "json"], workspace)).stdout;
    expect(JSON.parse(plan).stacks[0].drift).toMatchObject([{ path: "/data/sky", user: "admin" }]);
    expect(plan).toContain("grey");
    expect(plan).not.toContain("last-edit");
  });
});

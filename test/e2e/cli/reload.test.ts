import { appendFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import {
  configMapManifest,
  manifestFiles,
  targetIn,
} from "../../support/manifests/kube-manifests.ts";
import { eventually } from "../../support/runner/eventually.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });

describeReal("A configuration that changes while the agent runs", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await openWorkspace();
  });
  afterAll(async () => workspace.close());

  async function liveSkyColour(): Promise<string | undefined> {
    const found = await admin().find(targetIn(workspace.namespace, COLOURS));
    return textAt(found ?? {}, "data", "sky");
  }

  test("is applied without a restart; an invalid one is rejected, and the old one stays active", async () => {
    await workspace.configure({ stack: { mode: "observe" } });
    await workspace.commit(manifestFiles(COLOURS));
    const agent = startLockstep(["run"], { folder: workspace.folder });
    await eventually(
      "the agent is ready",
      async () => (await fetch(`${workspace.probesUrl}/readyz`)).ok,
    );
    expect(await liveSkyColour()).toBeUndefined();

    await workspace.configure({ stack: { mode: "enforce" } });
    await eventually("the object is applied", async () => (await liveSkyColour()) === "blue");

    await appendFile(join(workspace.folder, "agent.config.yaml"), "\nstakcs: []\n");
    await eventually("the invalid configuration is rejected", () =>
      agent.output().includes("the previous one stays active"),
    );
    await workspace.commit(manifestFiles(configMapManifest("colours", { sky: "grey" })));
    await eventually("the next commit is applied", async () => (await liveSkyColour()) === "grey");

    agent.signal("SIGTERM");
    expect((await agent.exited).code).toBe(0);
  });
});

import { appendFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { labelOf } from "../../../src/core/model/object/live-object.ts";
import { startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";
import { eventually } from "../../support/runner/eventually.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });

async function read(url: string): Promise<string> {
  return (await fetch(url)).text();
}

describeReal("A configuration that changes while the agent runs", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await openWorkspace();
  });
  afterAll(async () => workspace.close());

  async function liveSkyColour(): Promise<string | undefined> {
    const found = await admin().find(addressIn(workspace.namespace, COLOURS));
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

  test("adds and removes a stack while the other stack and the servers keep running", async () => {
    const ownWorkspace = await openWorkspace();
    onTestFinished(async () => ownWorkspace.close());
    const { namespace, probesUrl } = ownWorkspace;
    const [kept, moved] = [JSON.stringify(configMapManifest("kept", {})), JSON.stringify(COLOURS)];
    async function readUidAndStack(): Promise<readonly (string | undefined)[]> {
      const live = (await admin().find(addressIn(namespace, COLOURS))) ?? {};
      return [textAt(live, "metadata", "uid"), labelOf(live, "lockstep.dev/stack")];
    }
    const source = { path: "shop" };
    await ownWorkspace.configure({ source });
    await ownWorkspace.commit({ "shop/kept.yaml": kept, "shop/moved.yaml": moved });
    const agent = startLockstep(["run"], { folder: ownWorkspace.folder });
    await eventually("the object is applied", async () => (await readUidAndStack())[1] === "shop");
    const [uid] = await readUidAndStack();

    // The agent sees a commit at once, but only polls the configuration file. So it may see the
    // object leave `shop` before it knows the new stack, and must still not prune the object.
    const paint = { name: "paint", namespace, source: { url: "repository.git", path: "paint" } };
    await ownWorkspace.configure({ source, extraStacks: [paint] });
    await ownWorkspace.commit({ "shop/moved.yaml": null, "paint/moved.yaml": moved });
    await eventually("the object has moved", async () => (await readUidAndStack())[1] === "paint");
    await eventually("the new stack has metrics", async () =>
      (await read(`${probesUrl}/metrics`)).includes('lockstep_passes_total{stack="paint"'),
    );

    await ownWorkspace.configure({ source });
    await eventually(
      "the removed stack has no metrics",
      async () => !(await read(`${probesUrl}/metrics`)).includes('stack="paint"'),
    );
    expect(await read(`${ownWorkspace.pageUrl}/status.json`)).not.toMatch(/"name": ?"paint"/);
    expect(await readUidAndStack()).toEqual([uid, "paint"]);
    // Each of the three startup messages was logged once, so nothing has restarted.
    expect(agent.output().match(/status page at|using the API server|folder shop/g)).toHaveLength(
      3,
    );

    await ownWorkspace.configure({ source, agent: { concurrency: 3 } });
    await eventually(
      "a change of the agent's settings restarts everything",
      () => agent.output().match(/status page at|using the API server|folder shop/g)?.length === 6,
    );
    agent.signal("SIGTERM");
    expect(await agent.exited).toMatchObject({ code: 0 });
    expect(agent.output()).not.toContain("shutdown timed out");
  });
});

import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { lockstep, type RunningLockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });

describeReal("The agent as a process", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await openWorkspace();
  });
  afterAll(async () => workspace.close());

  /** Starts `run` and waits until it is in sync at the commit. */
  async function startAgent(commit: string): Promise<RunningLockstep> {
    const agent = startLockstep(["run"], { folder: workspace.folder });
    await eventually(`the agent is in sync at ${commit}`, async () => {
      const stack = await statusOf(workspace);
      return stack["revision"] === commit && stack["inSync"] === true;
    });
    return agent;
  }

  async function leaseHolder(): Promise<string | undefined> {
    const lease = await admin().get({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      namespace: workspace.agentNamespace,
      name: "lockstep-shop",
    });
    return textAt(lease, "spec", "holderIdentity");
  }

  async function liveSkyColour(): Promise<string | undefined> {
    return textAt(await admin().get(addressIn(workspace.namespace, COLOURS)), "data", "sky");
  }

  test("serves probes, metrics and status, applies a commit for a concurrent `sync`, and releases its Lease on SIGTERM", async () => {
    const agent = await startAgent(await workspace.commit(manifestFiles(COLOURS)));
    expect(await get(`${workspace.probesUrl}/healthz`)).toEqual({ status: 200, text: "ok\n" });
    expect(await get(`${workspace.probesUrl}/readyz`)).toMatchObject({ status: 200 });
    expect((await get(`${workspace.probesUrl}/metrics`)).text).toMatch(
      /^lockstep_\w+\{[^}]*stack="shop"[^}]*\} \d/m,
    );
    expect((await get(`${workspace.pageUrl}/stacks/shop`)).text).toContain("colours");
    expect(await leaseHolder()).not.toBe("");

    const commit = await workspace.commit(
      manifestFiles(configMapManifest("colours", { sky: "grey" })),
    );
    const holderBefore = await leaseHolder();
    const { code, stdout, stderr } = await lockstep(["sync", "--output", "json"], {
      folder: workspace.folder,
    });
    expect(code).toBe(0);
    expect(listAt(checkSchema("status-document", stdout), "stacks")).toMatchObject([
      { revision: commit, inSync: true },
    ]);
    expect(stderr).toContain("a running agent holds the stack");
    expect([await liveSkyColour(), await leaseHolder()]).toEqual(["grey", holderBefore]);
    agent.signal("SIGTERM");
    expect(await agent.exited).toMatchObject({ code: 0, stdout: "" });
    expect(await leaseHolder()).toBe("");
    expect(agent.output()).not.toContain("\u001B");
  });

  test.runIf(IS_SOAK)(
    "a `sync` after the agent was killed applies the commit once the Lease has expired",
    async () => {
      const agent = await startAgent(await workspace.commit(manifestFiles(COLOURS)));
      agent.signal("SIGKILL");
      await agent.exited;
      const commit = await workspace.commit(
        manifestFiles(configMapManifest("colours", { sky: "red" })),
      );
      const { code, stdout } = await lockstep(["sync", "--output", "json"], {
        folder: workspace.folder,
      });
      expect(code).toBe(0);
      expect(listAt(checkSchema("status-document", stdout), "stacks")).toMatchObject([
        { revision: commit, inSync: true },
      ]);
      expect([await liveSkyColour(), await leaseHolder()]).toEqual(["red", ""]);
    },
  );

  test("a push that hangs does not block shutdown", async () => {
    const server = await startGitServer({ root: workspace.folder });
    onTestFinished(async () => server.close());
    const source = { url: `${server.url}/repository.git`, caFile: server.caFile };
    await workspace.configure({ source });
    const agent = await startAgent(await workspace.commit(manifestFiles(COLOURS)));
    // The server never answers a push.
    server.intercept = (request) => request.url?.includes("receive-pack") === true;
    const driftPatch = { merge: { data: { sky: "green" } } };
    await admin().patch(addressIn(workspace.namespace, COLOURS), driftPatch, {
      fieldManager: "painter",
    });
    await eventually("the push of the report has started", () =>
      server.requests.some((each) => each.includes("receive-pack")),
    );
    expect(await liveSkyColour()).toBe("blue");

    agent.signal("SIGTERM");
    const { code } = await agent.exited;

    expect(code).toBe(0);
    expect(await leaseHolder()).toBe("");
    await workspace.configure();
  });

  test("a `sync` after the agent was killed does not report its stale status as current", async () => {
    const agent = await startAgent(await workspace.commit(manifestFiles(COLOURS)));
    agent.signal("SIGKILL");
    await agent.exited;
    const driftPatch = { merge: { data: { sky: "green" } } };
    await admin().patch(addressIn(workspace.namespace, COLOURS), driftPatch, {
      fieldManager: "painter",
    });
    const { code, stdout } = await lockstep(["sync"], { folder: workspace.folder });
    expect([code, stdout]).toEqual([0, expect.stringContaining("shop: in sync")]);
    expect([await liveSkyColour(), await leaseHolder()]).toEqual(["blue", ""]);
  });
});

/** The status of the agent's only stack. Throws until the agent listens. */
async function statusOf({ pageUrl }: Workspace): Promise<JsonObject> {
  const { text } = await get(`${pageUrl}/status.json`);
  const [stack = null] = listAt(checkSchema("status-document", text), "stacks");
  return isJsonObject(stack) ? stack : {};
}

async function get(url: string): Promise<{ readonly status: number; readonly text: string }> {
  const response = await fetch(url);
  return { status: response.status, text: await response.text() };
}

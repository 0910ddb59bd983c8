import { expect, test } from "vitest";
import { stringify } from "yaml";
import { type JsonObject, listAt, textAt } from "../../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { readStatus } from "../../../../src/core/state/records/stored-status.ts";
import { startAgent } from "../../../support/cli/killable-agent.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { clearDeadAgent } from "../../../support/cluster/dead-agent.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { deployment } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openGiteaStack } from "../../../support/stack/gitea-stack.ts";
import { writesSince } from "../../../support/stack/stack-helpers.ts";

const CLAIM = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "uploads" },
  // A claim without a volume holds no data.
  spec: {
    volumeName: "uploads",
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: "1Gi" } },
  },
};

/** A Deployment that waits until the Deployment named `after` runs at least its version. */
function deploymentYaml(name: string, version: string, after?: string, tag = version): string {
  const annotations = { "lockstep.dev/version": version };
  const template = {
    metadata: { labels: { app: name }, annotations },
    spec: { containers: [{ name, image: `${name}:${tag}` }] },
  };
  const gate = after && { "lockstep.dev/after": `Deployment.apps/${after}@lockstep` };
  return stringify(
    deployment(name, { metadata: { annotations: { ...gate } }, spec: { template } }),
  );
}

function files(version: string, apiTag = version): Record<string, string> {
  return {
    "db.yaml": deploymentYaml("db", version),
    "api.yaml": deploymentYaml("api", version, "db", apiTag),
    "web.yaml": deploymentYaml("web", version, "api"),
  };
}

function imageOf(body: JsonObject | undefined): string | undefined {
  return textAt(listAt(body, "spec", "template", "spec", "containers")[0], "image");
}

describeReal("onFailure on Gitea", () => {
  const fixture = useGitea();

  test("a failed upgrade is rolled back in order and gets one revert pull request, although the agent is killed after each step", async () => {
    const shop = await openGiteaStack(fixture(), {
      name: "shop",
      configLines: [
        'schedule: "* * * * * *"',
        "onFailure: { pullRequest: true, rollback: true, after: 1s }",
      ],
    });
    const { stack, ownerClient, repository } = shop;
    const stateObjectName = { namespace: stack.agentNamespace, name: "lockstep-shop" };
    async function readState(key: string): Promise<string> {
      const state = await admin().find({ apiVersion: "v1", kind: "ConfigMap", ...stateObjectName });
      return textAt(state, "data", key) ?? "";
    }
    async function readStoredStatus() {
      return readStatus(await readState("status.json"));
    }
    /** The rollout history, newest first, as `<trigger> <outcome>`. */
    async function readOutcomes() {
      return parseRollouts(await readState("rollouts")).map(
        (each) => `${each.trigger} ${each.outcome}`,
      );
    }
    /** Runs a new agent until the check passes, kills it and frees its Lease. */
    async function runUntil(what: string, check: () => Promise<boolean>): Promise<void> {
      const agent = await startAgent(stack, { lines: shop.config });
      await eventually(what, check).catch(async (error: unknown) => {
        throw new Error(
          `${what}; ${await readState("rollouts")}; agent output: ${agent.output()}`,
          { cause: error },
        );
      });
      await agent.kill();
      await clearDeadAgent(stack);
    }
    const goodCommit = await shop.commit(files("1.0.0"));
    await runUntil("the first rollout ends", async () =>
      (await readOutcomes()).includes("commit succeeded"),
    );

    const mark = await auditMark();
    async function readWrittenImages(): Promise<readonly (string | undefined)[]> {
      const writes = await writesSince(stack, mark);
      return writes.flatMap(({ resource, body, code }) =>
        resource === "deployments" && code < 300 ? [imageOf(body)] : [],
      );
    }
    function hasWritten(count: number) {
      return async () => (await readWrittenImages()).length >= count;
    }
    const badCommit = await shop.commit({
      ...files("2.0.0", "broken-2.0.0"),
      "claim.yaml": stringify(CLAIM),
    });
    await runUntil("db is upgraded", hasWritten(1));
    await runUntil("api is upgraded", hasWritten(2));
    await ownerClient.commitFiles(repository, { branch: "main", files: { "NOTES.md": "later" } });
    await runUntil("the rollback is stored", async () => (await readState("rollback")) !== "");
    await runUntil("api is rolled back", hasWritten(3));
    await runUntil("db is rolled back", hasWritten(4));
    await runUntil("the rollback ends, and the pull request is open", async () => {
      const status = await readStoredStatus();
      return (
        (await readOutcomes())[0] === "rollback succeeded" &&
        status?.revertPullRequest !== undefined
      );
    });

    const images = ["db:2.0.0", "api:broken-2.0.0", "api:1.0.0", "db:1.0.0"];
    expect(await readWrittenImages()).toEqual(images);
    expect(await readStoredStatus()).toMatchObject({
      inSync: false,
      rollback: { from: badCommit, to: goodCommit },
    });
    expect(await readOutcomes()).toEqual([
      "rollback succeeded",
      "commit failed",
      "commit succeeded",
    ]);
    const [pull, ...otherPulls] = await shop.listPullRequests();
    expect([pull?.state, otherPulls]).toEqual(["open", []]);
    expect(pull?.body).toMatch(
      /\*\*rolled back\*\*.*Data may be deleted.*uploads.*ImagePull.*Held back.*web.*`1.0.0` \| `2.0.0`/s,
    );
    const changed = (await shop.diffOf(1)).map((each) => each.split(" ")[0]);
    expect(changed).toEqual(["api.yaml", "claim.yaml", "db.yaml", "web.yaml"]);

    await ownerClient.merge(repository, 1);
    const merged = await ownerClient.tipOf(repository, "main");
    await runUntil("the stack is in sync", async () => {
      const status = await readStoredStatus();
      return status?.inSync === true && status.revision === merged && !(await readState("failure"));
    });
    expect(await readWrittenImages()).toEqual(images);
    expect(await shop.listPullRequests()).toMatchObject([{ isMerged: true }]);
  }, 120_000);
});

import { expect, test } from "vitest";
import { ADOPT_BRANCH, openGiteaAgent } from "../../support/cli/gitea-agent.ts";
import { useReleases } from "../../support/cli/releases.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { configMapManifest } from "../../support/manifests/kube-manifests.ts";
import { yamlFiles } from "../../support/stack/edited-shop.ts";

/** The last release that tracked single fields, and committed the report to its pull request. */
const RELEASE = "069eb07";
const mainOf = useReleases();

const NAMES = ["declined", "pending", "later"];
const FILES = yamlFiles({
  ...Object.fromEntries(NAMES.map((name) => [name, configMapManifest(name, { colour: "red" })])),
  secret: {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "db" },
    stringData: { password: "from-the-secret" },
  },
});

function setColour(name: string, colour: string): string {
  return `patch configmap/${name} --patch={"data":{"colour":"${colour}"}}`;
}

describeReal(`An upgrade from ${RELEASE} with an open drift pull request`, () => {
  const gitea = useGitea();

  test("continues the pull request and the report branch, without what an earlier one finished", async () => {
    const shop = await openGiteaAgent(gitea(), { files: FILES, main: mainOf(RELEASE) });
    await shop.kubectl(setColour("declined", "4712"));
    await shop.kubectl('patch secret/db --patch={"stringData":{"password":"typed-by-hand-4711"}}');
    await shop.untilPullRequest(1, "4712", "Secret/");
    await shop.close(1);
    await shop.kubectl(setColour("pending", "4711"));
    // That release repeats the Secret's row, and commits the report.
    await shop.untilPullRequest(2, "4711", "Secret/");
    await shop.until("the report is in the pull request", async () =>
      (await shop.proposedFiles()).includes("drift-reports/test/shop.md"),
    );
    await shop.stop();
    const oldReports = await shop.reportCommits();

    await shop.start();

    const continued = await shop.untilPullRequest(2, "Merging keeps 1 edit");
    expect(continued.body).not.toMatch(/Secret\/|4712/);
    expect(await shop.proposedFiles()).toEqual(["pending.yaml"]);

    await shop.kubectl(setColour("declined", "4712"));
    await shop.kubectl(setColour("later", "4713"));

    const { body } = await shop.untilPullRequest(2, "4711", "4713");
    expect(body).not.toMatch(/Secret\/|4712/);
    expect(await shop.proposedFiles()).toEqual(["later.yaml", "pending.yaml"]);
    expect(await shop.read("pending.yaml", ADOPT_BRANCH)).toContain('colour: "4711"');
    expect(await shop.listPullRequests()).toMatchObject([{ state: "closed" }, { state: "open" }]);
    expect(await shop.readReport()).toContain("4713");
    expect((await shop.reportCommits()).slice(-oldReports.length)).toEqual(oldReports);

    await shop.merge(2);
    expect((await shop.live(configMapManifest("pending", {})))["data"]).toEqual({
      colour: "4711",
    });
    expect((await shop.live(configMapManifest("declined", {})))["data"]).toEqual({ colour: "red" });
  });
});

import { expect, test } from "vitest";
import { ADOPT_BRANCH, type GiteaAgent, openGiteaAgent } from "../../../support/cli/gitea-agent.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { openGiteaClone } from "../../../support/forge/gitea-clone.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";

const SETTINGS = `apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
data:
  colour: red
  shape: round
  weight: light
  finish: matt
  size: large
`;

/** Makes an edit that is only listed. Once it shows, the pull request was updated at main's tip. */
async function untilUpdated(shop: GiteaAgent): Promise<void> {
  await shop.kubectl("delete configmap/settings");
  await shop.untilPullRequest(1, "Deleted by");
}

async function untilRebuilt(shop: GiteaAgent, proposed: string): Promise<void> {
  await shop.until(
    "the branch is rebuilt",
    async () => (await shop.tipOf(ADOPT_BRANCH)) !== proposed,
  );
}

describeReal("The branch of an open drift pull request, when main moves", () => {
  const gitea = useGitea();

  /** Opens pull request 1, which changes the colour to green, on a commit after the first. */
  async function open() {
    const shop = await openGiteaAgent(gitea(), { files: { "settings.yaml": SETTINGS } });
    const first = await shop.tipOf("main");
    await shop.commit({ "notes.txt": "The base of the pull request.\n" });
    await shop.kubectl('patch configmap/settings --patch={"data":{"colour":"green"}}');
    await shop.untilPullRequest(1, "green");
    return { shop, first, proposed: await shop.tipOf(ADOPT_BRANCH) };
  }

  test("is not pushed after commits to the README and to another part of the same file", async () => {
    const { shop, proposed } = await open();
    const resized = SETTINGS.replace("large", "small");

    await shop.commit({ "README.md": "# The shop\n" });
    await shop.commit({ "settings.yaml": resized });
    await untilUpdated(shop);

    expect(await shop.tipOf(ADOPT_BRANCH)).toBe(proposed);
    await shop.merge(1);
    expect(await shop.read("settings.yaml")).toBe(resized.replace("red", "green"));
  });

  test("is rebuilt after a commit that conflicts with it, and can then be merged", async () => {
    const { shop, proposed } = await open();
    // Git cannot merge changes of adjacent lines.
    const reshaped = SETTINGS.replace("round", "square");

    await shop.commit({ "settings.yaml": reshaped });

    await untilRebuilt(shop, proposed);
    await shop.merge(1);
    expect(await shop.read("settings.yaml")).toBe(reshaped.replace("red", "green"));
  });

  test("is rebuilt after a force-push drops its base, so a merge does not bring that back", async () => {
    const { shop, first, proposed } = await open();
    const clone = await openGiteaClone(gitea(), shop.repository);

    const rewritten = await clone.push("main", { "shop/other.txt": "Rewritten.\n" }, first);

    await untilRebuilt(shop, proposed);
    expect(await clone.git(["rev-parse", `${ADOPT_BRANCH}^`])).toBe(`${rewritten}\n`);
    await shop.merge(1);
    expect(await clone.git(["diff", "--name-only", rewritten, "main"])).toBe(
      "shop/settings.yaml\n",
    );
  });
});

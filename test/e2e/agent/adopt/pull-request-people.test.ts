import { expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import { settings, targetIn } from "../../../support/manifests/kube-manifests.ts";
import { type GiteaStack, openGiteaStack, settle } from "../../../support/stack/gitea-stack.ts";
import { untilSeen } from "../../../support/stack/until-seen.ts";
import { type MovableClock, movableClock } from "../../../support/time/movable-clock.ts";

const FILE = "shop/colours.yaml";
const COLOURS = settings("colours", { sky: "blue" });
const TEXT = `apiVersion: v1
kind: ConfigMap
metadata: { name: colours }
data: { sky: blue }
`;

/**
 * The value of `reports.every`. No timer fires within it, so an agent that the test has replaced
 * publishes nothing.
 */
const EVERY = "5m";
const LATER_MS = 300_000;

describeReal("An open pull request on Gitea", () => {
  const gitea = useGitea();

  async function open(): Promise<GiteaStack & { readonly clock: MovableClock }> {
    const clock = movableClock();
    const opened = await openGiteaStack(gitea(), { clock, reports: { every: EVERY } });
    await opened.commit({ [FILE]: TEXT });
    await opened.stack.sync();
    await settle(opened.stack);
    return { ...opened, clock };
  }

  test("the description links to the full report and stays stable, and the agent still owns the pull request after reports.author changes", async () => {
    const opened = await open();
    await edit(opened, "grey");
    const body = await bodyOf(opened);
    const [, page = ""] = /\[`drift-reports\/\S+\.md`\]\((\S+)\)/.exec(body) ?? [];
    expect(page).toContain(`/${opened.repository}/src/branch/lockstep/test/${opened.stack.name}/`);
    const response = await fetch(page);
    expect(response.status).toBe(200);
    expect(await response.text()).toContain("ConfigMap/");
    opened.clock.move(LATER_MS);
    await opened.pass();
    expect(await bodyOf(opened)).toBe(body);

    const { repository, clock, stack } = opened;
    expect(stack.stack.state.current?.content.offers).toContain(
      stack.stack.pullRequests.proposal.notes.pushed,
    );

    const reports = { every: EVERY, author: { name: "Robot", email: "robot@example.org" } };
    const restarted = await openGiteaStack(gitea(), {
      clock,
      at: repository,
      reports,
      like: stack,
    });
    await restarted.pass();
    await edit(restarted, "red");
    clock.move(LATER_MS);
    expect((await restarted.pass()).refusals).toEqual([]);
    expect(await restarted.pulls()).toHaveLength(1);
    expect(await restarted.read(FILE, branchOf(restarted))).toBe(TEXT.replace("blue", "red"));
  });
});

async function bodyOf(opened: GiteaStack): Promise<string> {
  return (await opened.pulls())[0]?.body ?? "";
}

function branchOf({ stack }: GiteaStack): string {
  return `lockstep/test/${stack.name}-adopt`;
}

/** Makes a kubectl edit, which the agent reverts and proposes. */
async function edit(opened: GiteaStack, sky: string): Promise<void> {
  const { stack } = opened;
  const patch = ["--type=merge", `--patch=${JSON.stringify({ data: { sky } })}`];
  await kubectl(["patch", "configmap", "colours", `--namespace=${stack.namespace}`, ...patch]);
  await untilSeen(stack, targetIn(stack.namespace, COLOURS));
  await opened.pass();
}

import { expect, onTestFinished, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { StackOwners } from "../../../../src/web/access/concealment.ts";
import { UserView } from "../../../../src/web/access/user-view.ts";
import { PageLookups } from "../../../../src/web/events/lookups.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { parseRoute } from "../../../../src/web/views/route.ts";
import { release, runSeconds, runWaveAgent } from "../../../support/agent/wave.ts";
import { workload } from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { linkTargets, pageLines, renderPage } from "../../../support/web/page-text.ts";

const PROMOTING = {
  promote: { branch: "live", after: "1h" },
  reports: { status: true, every: "1s" },
};

/** The console of a promoting agent, for a user who may see one stack, or all. */
async function openConsole(only?: string) {
  const agent = await runWaveAgent(PROMOTING);
  agent.source.hasParents = true;
  await runSeconds(5, agent);
  const now = agent.clock.now.bind(agent.clock);
  const reviews = { isAllowed: async (_, { name }) => only === undefined || name === only };
  const deps = { view: agent.manager.view, owners: new StackOwners(), reviews, now };
  const user = new UserView({ username: "ada" }, deps);
  const lookups = new PageLookups(now);
  async function open(address: string) {
    const { pathname, searchParams } = new URL(address, "http://localhost");
    const route = parseRoute(pathname, searchParams);
    await user.refresh();
    await user.refreshVerbs(only);
    const visitor = await lookups.extend(user, route);
    return {
      visitor,
      text: () => pageLines(renderPage(visitor.read(), route)).join("\n"),
      html: () => renderHtml(renderPage(visitor.read(), route), now()),
      links: () => linkTargets(renderPage(visitor.read(), route)),
    };
  }
  return { agent, open };
}

test("the open page of a commit changes once the commit is fetched", async () => {
  const { agent, open } = await openConsole("web");
  const commit = agent.commit(release("web", "1.1.0"), false);
  const page = await open(`/commits/${commit.slice(0, 7).toUpperCase()}`);
  expect(page.text()).toContain("None of your stacks has fetched this commit");
  expect(page.html()).toContain('action="/api/stacks/web/fetch"');
  onTestFinished(page.visitor.watch(() => undefined));
  agent.fetch();
  await runSeconds(5, agent);
  await expect.poll(page.text).toMatch(/web Live\n.*1\.0\.0 → 1\.1\.0.*will be promoted to live/s);
  for (const address of ["/search?q=example/web:1.1.0", "/stacks/web", "/"]) {
    expect((await open(address)).links()).toContain(`/commits/${commit}`);
  }
});

test("the page of a failed commit leads to the object and the rollback", async () => {
  const { agent, open } = await openConsole("web");
  const commit = agent.commit(release("web", "1.1.9"));
  await runSeconds(30, agent);
  const links = (await open(`/commits/${commit}`)).links();
  expect(links).toContain("/stacks/web/rollback");
  expect(links).toContainEqual(expect.stringContaining("/stacks/web/object?id=StatefulSet"));
});

test("a first rollout that fails offers no rollback", async () => {
  const { agent, open } = await openConsole("cart");
  const commit = agent.commit(release("cart", "1.0.9"));
  await runSeconds(35, agent);
  const page = await open("/stacks/cart");
  expect(page.text()).toContain("There is no good commit to roll back to");
  expect([...page.links(), ...(await open(`/commits/${commit}`)).links()]).not.toContain(
    "/stacks/cart/rollback",
  );
});

test("a team sees that another stack holds the promotion, but not which", async () => {
  const { agent, open } = await openConsole("web");
  const commit = agent.commit({ ...release("web", "1.1.0"), ...release("mail", "1.1.9") });
  await runSeconds(30, agent);
  for (const address of [`/commits/${commit}`, "/stacks/web", "/fleet"]) {
    const text = (await open(address)).text();
    expect(text).toMatch(/is not promoted to live: .*another team's stack/);
    expect(text).not.toMatch(/mail|1\.1\.9/);
  }
});

test("the fleet shows all stacks to a user with a cluster-wide right, and says when Git is down", async () => {
  const { agent, open } = await openConsole();
  expect((await open("/fleet")).text()).toMatch(
    /Wave 1.*will be promoted to live.*Last report\ndemo\nIn sync\n.*ago.*mail/s,
  );
  agent.reportBranch.error = new SourceError("unreachable", "Git is down");
  await runSeconds(16, agent);
  expect((await open("/fleet")).text()).toContain("The reports cannot be read: Git is down");
});

test("the page of a commit counts and links all its objects", async () => {
  const { agent, open } = await openConsole("web");
  const names = Array.from({ length: 22 }, (_, index) => `app${index}`);
  const text = names.map((name) => workload(name, "1.0.0")).join("\n---\n");
  const commit = agent.commit({ "apps/web/many.yaml": text });
  await runSeconds(3, agent);
  const page = await open(`/commits/${commit}`);
  expect(page.text()).toContain("22 objects");
  expect(page.links().filter((each) => each.includes("/object?id="))).toHaveLength(22);
  expect((await open("/stacks/web?tab=history")).text()).toContain("20 or more version changes");
});

test("the page tells a commit without a change from an invalid one, and from one that is older than the log", async () => {
  const { agent, open } = await openConsole("web");
  const readme = agent.commit({ "apps/web/README.md": "" });
  await runSeconds(2, agent);
  expect((await open(`/commits/${readme}`)).text()).toContain("No change");
  const invalid = agent.commit({ "apps/web/typo.yaml": "kind: [" });
  await runSeconds(2, agent);
  agent.commit({ "apps/web/typo.yaml": null });
  await runSeconds(2, agent);
  expect((await open(`/commits/${invalid}`)).text()).toMatch(/web Rejected\nIt was not applied/);
  // The state forgets all but its newest change.
  await agent.uninstall();
  const { changes, ...log } = JSON.parse(
    agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-web")).data.changes,
  );
  const kept = JSON.stringify({ ...log, changes: changes.slice(0, 1) });
  await agent.editState("web", { changes: kept }, 0);
  await agent.install({ prod: agent.prod });
  const text = (await open(`/commits/${readme}`)).text();
  expect(text).toContain("What it changed in web is not recorded");
  expect(text).not.toMatch(/No change|changes none/);
});

test("the page of a parent's commit does not name a hidden child", async () => {
  const { agent, open } = await openConsole("prod");
  const commit = agent.commit(release("cart", "1.0.0"));
  await runSeconds(3, agent);
  const text = (await open(`/commits/${commit}`)).text();
  expect(text).toContain("1 not listed");
  expect(text).not.toContain("cart");
});

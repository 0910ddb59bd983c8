import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { openGiteaClone } from "../../../support/forge/gitea-clone.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { addressIn, configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { secret, secretConsumer } from "../../../support/plan/restart-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { type GiteaStack, openGiteaStack } from "../../../support/stack/gitea-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const NOTES = configMapManifest("notes", { motd: "frozen" });

describeReal("Values withheld from reports and pull requests", () => {
  const gitea = useGitea();

  /**
   * Returns the pull request's body, every commit that Lockstep pushed, and the state ConfigMap.
   */
  async function readPublished(giteaStack: GiteaStack, title: RegExp): Promise<readonly string[]> {
    const pull = await eventually("the pull request", async () => {
      await giteaStack.pass();
      return (await giteaStack.listPullRequests()).find((each) => title.test(each.title));
    });
    const clone = await openGiteaClone(gitea(), giteaStack.repository);
    const namespace = giteaStack.stack.agentNamespace;
    return [
      pull.body,
      await clone.git(["log", "--patch", "--all", "--not", "main"]),
      JSON.stringify(await admin().list({ apiVersion: "v1", kind: "ConfigMap", namespace })),
    ];
  }

  test("a password in kubectl set env and values pasted from Secrets are neither shown nor proposed", async () => {
    const values = {
      inCommand: "typed-by-hand-4711",
      inGit: "from-a-manifest",
      live: "only-in-etcd",
      unlabelled: "from-an-operator",
    };
    const giteaStack = await openGiteaStack(gitea());
    const { namespace } = giteaStack.stack;
    const blog = secretConsumer("blog", "db", "cache");
    // The `{}` creates the Secret `cache` without the default label that makes Lockstep watch it.
    await runKubectl(["-n", namespace, "apply", "--filename=-"], {
      input: [secret("db", { url: values.live }), secret("cache", { url: values.unlabelled }, {})]
        .map((each) => JSON.stringify(each))
        .join("\n"),
    });
    await giteaStack.commit({
      "blog.json": JSON.stringify(blog),
      "notes.json": JSON.stringify(NOTES),
      "mail.json": JSON.stringify(secret("mail", { login: values.inGit })),
    });
    await giteaStack.pass();

    await runKubectl([
      "-n",
      namespace,
      "set",
      "env",
      "deploy/blog",
      `DB_PASSWORD=${values.inCommand}`,
    ]);
    // The Deployment's controller writes too, so the first attempt may meet a conflict.
    await eventually("the password is reverted", async () => {
      await giteaStack.pass();
      return !JSON.stringify(await admin().get(addressIn(namespace, blog))).includes("DB_PASSWORD");
    });
    await editNotes(giteaStack, { motd: "verbose" });
    await giteaStack.pass();
    // A separate write, because an edit with a secret value is not proposed at all.
    await editNotes(giteaStack, {
      a: values.inGit,
      b: `use ${values.live}`,
      c: values.unlabelled,
    });

    const published = await readPublished(giteaStack, /^Adopt .*, and report 2 edits/);
    for (const text of published) {
      expect(Object.values(values).filter((each) => text.includes(each))).toEqual([]);
      expect(text).toContain("DB_PASSWORD");
      expect(text).toContain("verbose");
    }
    expect(await giteaStack.listPullRequests()).toHaveLength(1);
    expect(await giteaStack.diffOf(1)).toEqual(["notes.json +1 -1"]);
  });

  test("with reports.values: false, Git gets paths only, and the status keeps the values", async () => {
    const giteaStack = await openGiteaStack(gitea(), { reports: { values: false } });
    await giteaStack.commit({ "notes.json": JSON.stringify(NOTES) });
    await giteaStack.pass();

    await editNotes(giteaStack, { motd: "verbose" });

    const [body, commits] = await readPublished(giteaStack, /^Report the change of motd /);
    for (const text of [body, commits]) {
      expect(text).toContain("data.motd");
      expect(text).not.toMatch(/frozen|verbose/);
    }
    expect(giteaStack.stack.reconciler.status.drift).toMatchObject([{ live: "verbose" }]);
  });

  test("a Namespace applied by kubectl, as after lockstep install, is not drift and opens no pull request", async () => {
    const giteaStack = await openGiteaStack(gitea());
    const target = {
      apiVersion: "v1",
      kind: "Namespace",
      name: `${giteaStack.stack.namespace}-blog`,
    };
    const { name, ...type } = target;
    const input = JSON.stringify({ ...type, metadata: { name } });
    await runKubectl(["apply", "--filename=-"], { input });
    await giteaStack.commit({
      "ns.json": input,
      "cm.json": JSON.stringify(
        configMapManifest("settings", { motd: "frozen" }, { namespace: name }),
      ),
    });

    expect(await giteaStack.pass()).toMatchObject({ inSync: true, drift: [], fights: [] });

    expect(await giteaStack.listPullRequests()).toEqual([]);
    const { ownerClient, repository, stack } = giteaStack;
    expect(await ownerClient.hasBranch(repository, `lockstep/test/${stack.name}`)).toBe(false);
    const annotation = "kubectl.kubernetes.io/last-applied-configuration";
    expect(
      textAt(await admin().get(target), "metadata", "annotations", annotation),
    ).toBeUndefined();
  });
});

async function editNotes({ stack }: GiteaStack, data: object): Promise<void> {
  const patch = JSON.stringify({ data });
  await runKubectl(["-n", stack.namespace, "patch", "configmap/notes", "-p", patch]);
  await untilWatchDelivers(stack, addressIn(stack.namespace, NOTES));
}

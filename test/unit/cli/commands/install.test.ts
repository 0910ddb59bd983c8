import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  CHILD_LABELS,
  CHILD_SETTINGS_KEY,
} from "../../../../src/core/state/records/child-record.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

const config = ['children: { folders: ["/apps/*"] }'];

function openWithInvalidChild() {
  const fake = openFakeStack();
  const files = { "apps/web/a.yaml": configMapText("a", "1") };
  const validCommit = fake.source.commit({ ...files, "apps/db/b.yaml": configMapText("b", "1") });
  fake.source.commit({ ...files, "apps/db/b.yaml": "kind: [" });
  return { fake, validCommit };
}

test("if an invalid child has never run, install warns and prints the roles of the other stacks", async () => {
  const { fake } = openWithInvalidChild();
  const { code, stdout, stderr } = await runFakeCommand(fake, "install", { config });
  expect(code).toBe(0);
  expect(stdout).toMatch(/kind: Role\n/);
  expect(stderr).toMatch(/do not cover stack db.*apps\/db\/b.yaml/);
});

test("if an invalid child has run, install fails, unless --ref names a commit where the child is valid", async () => {
  const { fake, validCommit } = openWithInvalidChild();
  fake.cluster.put(
    configMapManifest("lockstep-db", { revision: validCommit }, { namespace: "agents" }),
  );
  const { code, stdout, stderr } = await runFakeCommand(fake, "install", { config });
  expect([code, stdout]).toEqual([2, ""]);
  expect(stderr).toMatch(/stack db .* would lose its rights; expected a fix .* --ref/);
  expect((await runFakeCommand(fake, `install --ref ${validCommit}`, { config })).code).toBe(0);
});

test("install covers the namespaces that children.name gives", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "apps/web/a.yaml": configMapText("a", "1") });
  const children = 'children: { folders: ["/apps/*"], name: "{name}-staging" }';
  const { stdout } = await runFakeCommand(fake, "install", { config: [children] });
  expect(stdout).toContain("namespace: web-staging\n");
  expect(stdout).not.toContain("namespace: web\n");
});

function openWithInvalidParent() {
  const fake = openFakeStack();
  const files = {
    "web.yaml": stackDocument("web", { source: { path: "web" } }),
    "web/a.yaml": "{ apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: { name: web } }",
    "own.yaml": "{ apiVersion: apps/v1, kind: Deployment, metadata: { name: own } }",
  };
  const revision = fake.source.commit(files);
  fake.source.commit({
    ...files,
    "own.yaml": "kind: [",
    "new.yaml": stackDocument("new", { source: { path: "new" }, namespace: "new-team" }),
    "new/a.yaml": configMapText("a", "1"),
  });
  async function install() {
    return runFakeCommand(fake, "install", { config: ["children: { from: [lockstep] }"] });
  }
  return { fake, revision, install };
}

test("while a parent is invalid, install covers its last valid commit and a new child", async () => {
  const { fake, revision, install } = openWithInvalidParent();
  fake.cluster.put(configMapManifest("lockstep-shop", { revision }, { namespace: "agents" }));
  const { code, stdout, stderr } = await install();
  expect(stderr).toMatch(/stack shop is invalid.*own.yaml/);
  expect(code).toBe(0);
  expect(stdout).toContain("deployments");
  expect(stdout).toContain("ingresses");
  expect(stdout).toContain("namespace: new-team");
});

test("install fails for an invalid parent that has no valid commit to go by", async () => {
  expect(await openWithInvalidParent().install()).toMatchObject({ code: 2, stdout: "" });
});

test("install fails for an invalid parent if a recorded child's declaration is unknown", async () => {
  const { fake, revision, install } = openWithInvalidParent();
  fake.cluster.put(configMapManifest("lockstep-shop", { revision }, { namespace: "agents" }));
  const labels = { [CHILD_LABELS.root]: "shop", [CHILD_LABELS.parent]: "shop" };
  const data = { [CHILD_SETTINGS_KEY]: JSON.stringify({ spec: { source: { path: "db" } } }) };
  fake.cluster.put(configMapManifest("lockstep-db", data, { namespace: "agents", labels }));
  expect(await install()).toMatchObject({ code: 2, stdout: "" });
});

function application(name: string): string {
  const source = { repoURL: "https://git.example/team/stack", path: name };
  const spec = { project: "default", source, destination: { name: "in-cluster", namespace: name } };
  const metadata = { name, namespace: "argocd" };
  return JSON.stringify({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata,
    spec,
  });
}

test("an Application with a typo keeps its roles, and a new one gets its own", async () => {
  const fake = openFakeStack();
  const files = {
    ".lockstepignore": "/old/\n/new/\n",
    "old.yaml": application("old"),
    "old/a.yaml": configMapText("a", "1"),
    "new/a.yaml": configMapText("a", "1"),
  };
  const revision = fake.source.commit(files);
  fake.cluster.put(configMapManifest("lockstep-shop", { revision }, { namespace: "agents" }));
  fake.source.commit({ ...files, "old.yaml": "kind: [", "new.yaml": application("new") });
  const options = { config: ["children: { from: [argocd] }"] };
  const { stdout, stderr } = await runFakeCommand(fake, "install", options);
  expect(stderr).toMatch(/stack shop is invalid.*old.yaml/);
  expect(stdout).toContain("namespace: old");
  expect(stdout).toContain("namespace: new");
});

test.each([
  { rolledBack: "team", folder: "team" },
  { rolledBack: "team", folder: "apps/db" },
  { rolledBack: "db", folder: "apps/db" },
])(
  "if a child has its own repository, the roles cover $folder at the rollback target of $rolledBack",
  async ({ rolledBack, folder }) => {
    const fake = openFakeStack();
    const url = "https://git.example/team/other";
    const files = {
      "team/a.yaml": configMapText("a", "1"),
      "apps/db/b.yaml": configMapText("b", "1"),
    };
    // One fake serves both repositories. Only the tip has the top-level stack's files.
    const to = fake.source.commit({
      ...files,
      [`${folder}/web.yaml`]:
        "{ apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: { name: web } }",
    });
    const from = fake.source.commit({
      ...files,
      "team.yaml": stackDocument("team", {
        source: { url, path: "team" },
        children: { folders: ["/apps/*"] },
      }),
      ".lockstepignore": "/team/\n/apps/\n",
    });
    const options = {
      config: [`children: { from: [lockstep], allow: { repositories: ["${url}"] } }`],
    };
    expect((await runFakeCommand(fake, "install", options)).stdout).not.toContain("ingresses");

    const rollback = JSON.stringify({ to, from, since: "", reason: "" });
    fake.cluster.put(
      configMapManifest(`lockstep-${rolledBack}`, { rollback }, { namespace: "agents" }),
    );
    const { code, stdout } = await runFakeCommand(fake, "install", options);
    expect(code).toBe(0);
    expect(stdout).toContain("ingresses");
  },
);

test("install prints a deleted namespace again, although it has left a volume", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const [metadata, claimRef] = [{ name: "disk" }, { namespace: "shop", uid: "1" }];
  fake.cluster.put({ apiVersion: "v1", kind: "PersistentVolume", metadata, spec: { claimRef } });
  const { code, stdout } = await runFakeCommand(fake, "install");
  expect(code).toBe(0);
  expect(stdout).toContain("kind: Namespace\nmetadata:\n  name: shop");
});

test("--record-users fails on a cluster without MutatingAdmissionPolicy", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  fake.cluster.unservedKinds.add("MutatingAdmissionPolicy.admissionregistration.k8s.io");
  const { code, stderr } = await runFakeCommand(fake, "install --record-users");
  expect(code).toBe(2);
  expect(stderr).toContain("--record-users: the cluster does not serve MutatingAdmissionPolicy");
});

const PUBLIC_PAGE = `cluster: { name: demo, connect: kubeconfig }
agent: { namespace: agents, auth: {}, pageUrl: "https://lockstep.example" }
stacks: [{ name: shop, namespace: shop, source: { url: "https://git.example/team/stack" } }]
`;
const OPTIONS =
  "--image registry.example/lockstep:1 --rbac cluster --ingress nginx --run-as-user none --pod-label a=1 --service-account-annotation b=2 --service-annotation c=3 --record-users";

/** Installs an agent with the options. `install` prints the next installation. */
async function openInstalled(options: string) {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  async function install(flags = "", text = PUBLIC_PAGE) {
    const files = { "agent.config.yaml": text };
    return runFakeCommand(fake, `install -o json ${flags}`.trim(), { files });
  }
  const items: readonly JsonObject[] = JSON.parse((await install(options)).stdout).items;
  for (const item of items) fake.cluster.put(item);
  return { fake, install };
}

test("install keeps the options of the installed agent, and says so", async () => {
  const { install } = await openInstalled(OPTIONS);
  const { stdout, stderr } = await install();
  expect(stdout).toBe((await install(`--reset ${OPTIONS}`)).stdout);
  expect(stderr).toContain(`Kept from the installed agent (--reset keeps nothing): ${OPTIONS}\n`);
});

test("an option changes only its own choice", async () => {
  const { install } = await openInstalled(OPTIONS);
  const { stdout, stderr } = await install("--rbac derived --pod-label a=2");
  expect(stdout).not.toMatch(/"verbs": \[\s*"\*"/);
  expect(stdout).toContain('"a": "2"');
  expect(stdout).toContain('"ingressClassName": "nginx"');
  expect(stderr).toContain("No longer as in the installed agent: --rbac cluster --pod-label a=1");
});

test("--reset keeps nothing", async () => {
  const { install } = await openInstalled(OPTIONS);
  const { stdout, stderr } = await install("--reset");
  expect(stdout).not.toMatch(/nginx|registry.example|"\*"/);
  expect(stderr).toContain("revokes the agent's cluster-wide rights");
});

test("the Ingress is not kept once the page has no login", async () => {
  const { install } = await openInstalled(OPTIONS);
  const { code, stdout } = await install("", PUBLIC_PAGE.replace("auth: {}, ", ""));
  expect(code).toBe(0);
  expect(stdout).not.toContain("nginx");
});

test("neither a default nor the user's own Ingress counts as a choice", async () => {
  const { fake, install } = await openInstalled("--image lockstep:0.4.0");
  const metadata = { name: "lockstep", namespace: "agents" };
  fake.cluster.put({ apiVersion: "networking.k8s.io/v1", kind: "Ingress", metadata });
  expect((await install()).stderr).not.toContain("installed agent");
});

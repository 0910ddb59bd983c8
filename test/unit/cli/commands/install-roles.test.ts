import { expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  textAt,
  textsAt,
} from "../../../../src/core/model/object/json.ts";
import { parseKind } from "../../../../src/core/model/object/object-id.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

type Fake = ReturnType<typeof openFakeStack>;

const RESOURCES = [
  "Service",
  "ServiceAccount",
  "Namespace",
  ...["Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"].map(
    (kind) => `${kind}.rbac.authorization.k8s.io`,
  ),
]
  .map(parseKind)
  .map(({ group, kind }) => ({
    group,
    kind,
    plural: `${kind.toLowerCase()}s`,
    shortNames: [],
    isNamespaced: !/^(?:Cluster|Namespace)/.test(kind),
  }));

async function install(fake: Fake, stack: JsonObject, agent: JsonObject = {}) {
  const text = JSON.stringify({
    cluster: { name: "demo", connect: "kubeconfig" },
    agent: { namespace: "agents", ...agent },
    stacks: [{ name: "shop", source: { url: "https://git.example/team/stack" }, ...stack }],
  });
  const result = await runFakeCommand(fake, "install -o json", {
    files: { "agent.config.yaml": text },
    resources: RESOURCES,
  });
  const items: readonly JsonObject[] = result.code === 0 ? JSON.parse(result.stdout).items : [];
  const grants = items
    .filter((each) => textAt(each, "metadata", "name") === "lockstep-agent:agents")
    .flatMap(grantsOf);
  return { ...result, items, grants };
}

/** Each as `verb namespace/resource/name`. An empty part means all. */
function grantsOf(role: JsonObject): readonly string[] {
  const namespace = textAt(role, "metadata", "namespace") ?? "";
  return listAt(role, "rules").flatMap((rule) => {
    const names = textsAt(rule, "resourceNames");
    return textsAt(rule, "verbs").flatMap((verb) =>
      textsAt(rule, "resources").flatMap((resource) =>
        (names.length > 0 ? names : [""]).map((name) => `${verb} ${namespace}/${resource}/${name}`),
      ),
    );
  });
}

test.each([
  { stack: { replaces: "Kustomization/flux-system/shop" }, mayDelete: true },
  { stack: { children: { from: ["argocd"] } }, mayDelete: true },
  { stack: {}, mayDelete: false },
])("an observing stack with $stack may delete: $mayDelete", async ({ stack, mayDelete }) => {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const { grants, stdout } = await install(fake, { namespace: "shop", mode: "observe", ...stack });
  expect(grants).toContain("patch shop/configmaps/");
  expect(grants.includes("delete shop/configmaps/")).toBe(mayDelete);
  expect(stdout).toContain("mode: observe");
});

const POD = "{ apiVersion: v1, kind: Pod, metadata: { name: reader, namespace: agents } }";

test.each([
  { agentNamespace: [], isGranted: false },
  { agentNamespace: ["blog"], isGranted: true },
])(
  "a child's pod in the agent's namespace gets rights only with $agentNamespace: $isGranted",
  async ({ agentNamespace, isGranted }) => {
    const fake = openFakeStack();
    fake.source.commit({ "apps/blog/pod.yaml": POD });
    const children = { folders: ["/apps/*"], allow: { agentNamespace } };
    const { code, grants } = await install(fake, { namespace: "shop", children });
    expect(code).toBe(0);
    expect(grants.includes("create agents/pods/")).toBe(isGranted);
  },
);

const SELF = {
  namespace: "agents",
  source: { url: "https://git.example/team/stack", path: "lockstep" },
};

function openWithoutFolder(): Fake {
  const fake = openFakeStack();
  fake.source.commit({ "README.md": "" });
  return fake;
}

test("a stack that is to manage the agent gets rights for the output, but none to widen its roles", async () => {
  const { grants, stderr } = await install(openWithoutFolder(), SELF, { auth: {} });
  expect(stderr).toContain("Stack shop has no folder lockstep in Git yet");
  expect(grants).toEqual(
    expect.arrayContaining([
      "patch agents/deployments/",
      "patch /clusterroles/lockstep-agent:agents",
      "patch /clusterroles/lockstep-operator",
      "rollback /stacks/",
    ]),
  );
  expect(grants.filter((each) => /^(?:escalate|bind)|^patch \/clusterroles\/$/.test(each))).toEqual(
    [],
  );
});

test("the role of a namespace that no stack needs any more is not printed again", async () => {
  const fake = openWithoutFolder();
  const { items } = await install(fake, SELF);
  const role = items.find((each) => each["kind"] === "Role");
  const old = { ...role, metadata: { name: "lockstep-agent:agents", namespace: "old" } };
  const text = [...items, old].map((each) => JSON.stringify(each)).join("\n---\n");
  fake.source.commit({ "lockstep/install.yaml": text });
  expect((await install(fake, SELF)).items).toEqual(items);
});

test.each([
  { title: "is in another namespace", stack: { namespace: "shop" } },
  { title: "is a tenant", stack: { allow: { namespaces: ["agents"] } } },
  { title: "has run", stack: {}, hasRun: true },
])("a missing folder is still an error for a stack that $title", async ({ stack, hasRun }) => {
  const fake = openWithoutFolder();
  const data = { revision: fake.source.tip };
  if (hasRun) fake.cluster.put(configMapManifest("lockstep-shop", data, { namespace: "agents" }));
  expect((await install(fake, { ...SELF, ...stack })).stdout).toContain("no such file or folder");
});

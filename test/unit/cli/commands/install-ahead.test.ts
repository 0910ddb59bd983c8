import { describe, expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";

const INGRESS = "{ apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: { name: web } }";

function configMapIn(namespace: string) {
  const body = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a", namespace } };
  return { [`${namespace}.yaml`]: JSON.stringify(body) };
}

/** The namespaces whose Role lets the agent create this resource. */
function namespacesWith(resource: string, stdout: string): readonly string[] {
  return JSON.parse(stdout)
    .items.filter(({ rules }) =>
      rules?.some(
        ({ resources, verbs }) => resources.includes(resource) && verbs.includes("create"),
      ),
    )
    .map(({ metadata }) => metadata.namespace);
}

function open(files, config: readonly string[] = []) {
  const fake = openFakeStack();
  fake.source.commit(files);
  async function install(flags = "") {
    return runFakeCommand(fake, `install -o json ${flags}`.trim(), { config });
  }
  async function apply(flags: string) {
    for (const item of JSON.parse((await install(flags)).stdout).items) fake.cluster.put(item);
  }
  return { fake, install, apply };
}

describe("--rbac namespaces", () => {
  const SHOP = configMapIn("shop");

  test.each([
    ["the namespaces in Git", { ...SHOP, ...configMapIn("cart") }, [], ["cart", "shop"]],
    ["the namespace of a stack that is still empty", { "README.md": "" }, [], ["shop"]],
    ["allow.namespaces", SHOP, ["allow: { namespaces: [shop, cart] }"], ["cart", "shop"]],
    [
      "a child's namespace, but not that of an empty parent",
      { "apps/web/a.yaml": configMapText("a", "1") },
      ['children: { folders: ["/apps/*"] }'],
      ["web"],
    ],
    ["not the agent's namespace", { ...SHOP, ...configMapIn("agents") }, [], ["shop"]],
    ["not kube-system", { ...SHOP, ...configMapIn("kube-system") }, [], ["shop"]],
    ["nothing for a stack with an account", SHOP, ["serviceAccount: deployer"], []],
    ["nothing for a stack with allow.kinds", SHOP, ["allow: { kinds: [ConfigMap] }"], []],
  ])("opens %s", async (_, files, config, namespaces) => {
    const { stdout } = await open(files, config).install("--rbac namespaces");
    expect(namespacesWith("*", stdout)).toEqual(namespaces);
  });

  test.each([
    ["enforce", "get list watch create update patch delete deletecollection"],
    ["observe", "get list watch create patch"],
    ["off", "get list watch"],
  ])("grants a stack of mode %s: %s", async (mode, verbs) => {
    const { stdout } = await open(SHOP, [`mode: "${mode}"`]).install("--rbac namespaces");
    const rules = JSON.parse(stdout).items.flatMap((each) => each.rules ?? []);
    expect(rules).toContainEqual({ apiGroups: ["*"], resources: ["*"], verbs: verbs.split(" ") });
  });

  test("is kept by the next install", async () => {
    const { install, apply } = open(SHOP);
    await apply("--rbac namespaces");
    const { stdout, stderr } = await install();
    expect(namespacesWith("*", stdout)).toEqual(["shop"]);
    expect(stderr).toMatch(/Kept from .* --rbac namespaces/);
  });

  test("is not inferred from a Role, which a namespace's administrator can write", async () => {
    const { fake, install, apply } = open(SHOP);
    await apply("--rbac namespaces");
    fake.cluster.remove("ClusterRole.rbac.authorization.k8s.io/lockstep-agent:agents");
    expect(namespacesWith("*", (await install()).stdout)).toEqual([]);
  });

  test.each(["", "--rbac derived"])(
    "install %s empties the Role of a former namespace",
    async (flags) => {
      const { fake, install, apply } = open({ ...SHOP, ...configMapIn("cart") });
      await apply("--rbac namespaces");
      fake.source.commit(SHOP);
      expect(JSON.parse((await install(flags)).stdout).items).toContainEqual(
        expect.objectContaining({
          metadata: expect.objectContaining({ namespace: "cart" }),
          rules: [],
        }),
      );
    },
  );
});

async function run(command: string, stacks, branches, isAllowed = (_permission) => true) {
  const fake = openFakeStack();
  const tips = new Map(
    Object.entries(branches).map(([name, files]) => [name, fake.source.commit(files)]),
  );
  function openSource(_config, stack, preview) {
    async function findTip() {
      const tip = preview?.tip ?? tips.get(preview?.ref ?? stack.source.branch);
      if (typeof tip !== "string") throw new SourceError("no-such-branch", "no such branch");
      return tip;
    }
    return new Proxy(fake.source, {
      get: (target, key) => (key === "findTip" ? findTip : Reflect.get(target, key).bind(target)),
    });
  }
  fake.cluster.allows = isAllowed;
  const config = {
    cluster: { name: "demo", connect: "kubeconfig" },
    agent: { namespace: "agents" },
    stacks,
  };
  return runFakeCommand(fake, command, {
    files: { "agent.config.yaml": JSON.stringify(config) },
    overrides: { openSource, checkPush: async () => undefined },
  });
}

describe("a stack whose branch is promoted to", () => {
  const URL = "https://git.example/team/stack";

  function stackOf(name: string, branch: string, to?: string, url = URL) {
    const source = { url, branch, path: name };
    return { name, namespace: name, source, ...(to && { promote: { branch: to } }) };
  }
  const CHAIN = [
    stackOf("dev", "main", "next"),
    stackOf("test", "next", "live"),
    stackOf("prod", "live"),
  ];
  const OLD = Object.fromEntries(
    ["dev", "test", "prod"].map((name) => [`${name}/a.yaml`, configMapText("a", "1")]),
  );
  const NEW = { ...OLD, "prod/web.yaml": INGRESS };

  test("gets the rights that it will need, through several promotions", async () => {
    const { stdout, stderr } = await run("install -o json", CHAIN, {
      main: NEW,
      next: OLD,
      live: OLD,
    });
    expect(namespacesWith("ingresses", stdout)).toEqual(["prod"]);
    expect(stderr).toContain("stack prod also cover branch main");
  });

  test("gets them for a child that only the earlier branch declares", async () => {
    const stacks = [CHAIN[0], { ...CHAIN[1], children: { folders: ["/apps/*"] } }];
    const main = { ...OLD, "apps/web/web.yaml": INGRESS };
    const { stdout } = await run("install -o json", stacks, { main, next: OLD });
    expect(namespacesWith("ingresses", stdout)).toEqual(["web"]);
  });

  test("gets them before its branch exists", async () => {
    const { stdout } = await run("install -o json", CHAIN, { main: NEW });
    expect(namespacesWith("ingresses", stdout)).toEqual(["prod"]);
  });

  test("gets none from a promotion in another repository", async () => {
    const stacks = [stackOf("dev", "main", "live", `${URL}-other`), CHAIN[2]];
    const { stdout } = await run("install -o json", stacks, { main: NEW, live: OLD });
    expect(namespacesWith("ingresses", stdout)).toEqual([]);
  });

  test("keeps its roles if it does not render at the earlier branch", async () => {
    const main = { ...OLD, "prod/web.yaml": "kind: [" };
    const { code, stderr } = await run("install -o json", CHAIN, { main, next: OLD, live: OLD });
    expect(code).toBe(0);
    expect(stderr).toMatch(/do not cover stack prod at branch main.*web.yaml/);
  });

  test("has a warning from check while the agent lacks those rights", async () => {
    const branches = { main: NEW, next: OLD, live: OLD };
    const { code, stdout } = await run(
      "check",
      CHAIN,
      branches,
      (each) => each.resource !== "ingresses" || each.verb !== "create",
    );
    expect(code).toBe(0);
    expect(stdout).toMatch(/warning permissions: .* run lockstep install/);
  });
});

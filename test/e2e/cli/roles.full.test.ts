import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { parse, parseAllDocuments, stringify } from "yaml";
import { CREDENTIALS_FOLDER } from "../../../src/core/config/install/pod-config.ts";
import { openInstallation, TOKEN } from "../../support/cli/installation.ts";
import { startLockstep } from "../../support/cli/run-lockstep.ts";
import {
  admin,
  describeReal,
  freshNamespace,
  realCluster,
} from "../../support/cluster/real-cluster.ts";
import { openPreviewedStack } from "../../support/forge/preview-stack.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { git } from "../../support/git/git-repository.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import {
  configMapManifest,
  manifestFiles,
  service,
} from "../../support/manifests/kube-manifests.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";

const SETTINGS = configMapManifest("settings", { a: "1" });
const ROLE = {
  apiVersion: "rbac.authorization.k8s.io/v1",
  kind: "Role",
  metadata: { name: "web" },
  rules: [{ apiGroups: [""], resources: ["endpoints"], verbs: ["get"] }],
};

function linesWith(text: string, output: string): readonly string[] {
  return output.split("\n").filter((line) => line.includes(text));
}

describeReal("roles", () => {
  test("the permissions that a branch lacks are reported in one line, and install --ref grants them in addition to those of main", async () => {
    const { workspace, account, run, runAsAgent, install, isAgentAllowed, propose } =
      await openInstallation();
    const base = await workspace.commit(manifestFiles(SETTINGS));
    await install();
    const [settingsFile = ""] = Object.keys(manifestFiles(SETTINGS));
    const files = { ...manifestFiles(service("a"), service("b"), ROLE), [settingsFile]: null };
    const topic = await propose("topic", files, base);

    for (const format of ["text", "markdown"]) {
      const plan = await runAsAgent(`plan --ref topic -o ${format}`);
      expect(plan.code).toBe(1);
      expect(linesWith(account, plan.stdout + plan.stderr)).toEqual([
        expect.stringMatching(/list roles.*patch services.*Run lockstep install --ref topic and/),
      ]);
    }
    expect(await run("check --ref topic")).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("run lockstep install --ref topic and"),
    });

    await install("--ref topic");
    expect(await run(`check --ref ${topic}`)).toMatchObject({ code: 0 });
    expect(await isAgentAllowed(`patch configmaps -n ${workspace.namespace}`)).toBe(true);
    await workspace.reset(topic);
    expect(await runAsAgent("sync")).toMatchObject({ code: 0 });
  });

  test("a commit with a new kind, or a new namespace, waits whole until install grants its rights", async () => {
    const { workspace, run, runAsAgent, install } = await openInstallation();
    const { namespace } = workspace;
    const settings = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "settings" };
    const far = configMapManifest("far", {}, { namespace: await freshNamespace() });
    await workspace.commit(manifestFiles(SETTINGS));
    await install();
    await runAsAgent("sync");
    for (const [index, added] of [service("a"), ROLE, far].entries()) {
      const [before, a] = [`${index + 1}`, `${index + 2}`];
      await workspace.commit(manifestFiles(configMapManifest("settings", { a }), added));
      expect(await runAsAgent("sync")).toMatchObject({ code: 1 });
      expect((await run("status")).stdout).toContain("Run lockstep install and apply its output");
      expect(await admin().get(settings)).toMatchObject({ data: { a: before } });
      await install();
      expect(await runAsAgent("sync")).toMatchObject({ code: 0 });
    }
  });

  test("install keeps what kubectl applied, but not what others have added", async () => {
    const { workspace, install } = await openInstallation();
    await workspace.commit(manifestFiles(SETTINGS));
    const first = await install(
      "--run-as-user none --pod-label a=1 --service-account-annotation b=2 --service-annotation c=3",
    );
    await kubectl(["-n", workspace.agentNamespace, "annotate", "service", "lockstep", "d=4"]);
    // Only the first output begins with the agent's Namespace.
    expect((await install()).stdout).toBe(first.stdout.replace(/^.*?---\n/s, ""));
  });

  test("generated roles cover the commit that a rollback returns to", async () => {
    const { workspace, run, runAsAgent, install } = await openInstallation();
    const services = manifestFiles(service("a"));
    await workspace.commit({ ...manifestFiles(SETTINGS), ...services });
    expect(await run("sync")).toMatchObject({ code: 0 });
    await workspace.commit(Object.fromEntries(Object.keys(services).map((file) => [file, null])));
    expect(await run("sync")).toMatchObject({ code: 0 });
    await run("rollback shop");
    await install();
    await runAsAgent("sync");
    const id = { apiVersion: "v1", kind: "Service", namespace: workspace.namespace, name: "a" };
    expect(await admin().get(id)).toBeDefined();
  });

  test("--rbac cluster covers any later commit, and stays until --rbac derived revokes it", async () => {
    const { workspace, run, runAsAgent, install, isAgentAllowed } = await openInstallation();
    // The repository is still empty.
    expect((await install("--rbac cluster")).stderr).toContain("without a serviceAccount: shop");
    const namespace = await freshNamespace();
    await workspace.commit(manifestFiles(ROLE, configMapManifest("far", {}, { namespace })));
    expect(await runAsAgent("sync")).toMatchObject({ code: 0 });
    expect(await run("check")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("cluster-wide rights"),
    });

    expect((await install()).stderr).toMatch(/Kept from .* --rbac cluster/);
    expect(await isAgentAllowed("get secrets -n default")).toBe(true);
    expect((await install("--rbac derived")).stderr).toContain(
      "revokes the agent's cluster-wide rights",
    );
    await eventually(
      "the rights are revoked",
      async () => !(await isAgentAllowed("get secrets -n default")),
    );
    expect(await isAgentAllowed(`patch configmaps -n ${namespace}`)).toBe(true);
  });

  test.runIf(IS_SOAK)(
    "denied writes are reported in a single line by sync, status and the log",
    async () => {
      const { workspace, source, account, runAsAgent, install } = await openInstallation();
      await workspace.configure({ source, stack: { mode: "off" } });
      await workspace.commit(manifestFiles(service("a"), service("b"), service("c")));
      await install();
      await workspace.configure({ source });
      const sync = await runAsAgent("sync");
      const jsonLogSync = await runAsAgent("sync --log-format json");
      const status = await runAsAgent("status");
      for (const output of [sync.stdout, sync.stderr, jsonLogSync.stderr, status.stdout]) {
        expect(linesWith(account, output)).toEqual([
          expect.stringContaining("Run lockstep install and apply its output, or add the rule"),
        ]);
      }
      expect(linesWith("Service/", sync.stderr + jsonLogSync.stderr)).toEqual([]);
    },
  );

  test.runIf(IS_SOAK)(
    "a tenant's service account gets no permissions from --rbac cluster",
    async () => {
      const { workspace, source, run, runAsAgent, install } = await openInstallation();
      await workspace.configure({ source, stack: { serviceAccount: "default" } });
      await workspace.commit(manifestFiles(SETTINGS, service("a")));
      await install("--rbac cluster");
      const sync = await runAsAgent("sync");
      expect(sync.code).toBe(1);
      expect(linesWith("system:serviceaccount", sync.stdout)).toEqual([
        expect.stringMatching(/:default may not .*Run lockstep check and grant what it lists/),
      ]);
      expect((await run("check")).stdout).toContain(":default lacks");
    },
  );

  test.runIf(IS_SOAK)(
    "install --ref covers the active commit when the tip is invalid, and a new stack's folder that only the ref has",
    async () => {
      const { workspace, source, run, runAsAgent, install, isAgentAllowed, propose } =
        await openInstallation();
      const { namespace } = workspace;
      const shop = { ...source, path: "shop" };
      await workspace.configure({ source: shop });
      await workspace.commit({ "shop/a.yaml": stringify(SETTINGS) });
      await install();
      expect(await runAsAgent("sync")).toMatchObject({ code: 0 });
      const broken = await workspace.commit({ "shop/a.yaml": "kind: [" });
      await propose(
        "fix",
        { "shop/a.yaml": stringify(service("a")), "new/a.yaml": stringify(ROLE) },
        broken,
      );
      await workspace.configure({
        source: shop,
        extraStacks: [{ name: "new", namespace, source: { ...source, path: "new" } }],
      });
      await install("--ref fix");
      for (const resource of ["configmaps", "services", "roles"]) {
        expect(await isAgentAllowed(`patch ${resource} -n ${namespace}`)).toBe(true);
      }
      for (const command of ["install", "check"]) {
        const { code, stdout, stderr } = await run(`${command} --ref fix --ref fxi`);
        expect([code, stdout + stderr]).toEqual([3, expect.stringContaining('"fxi"')]);
      }
    },
  );

  // These are the steps of "Manage the agent from Git" in docs/upgrading.md.
  test.runIf(IS_SOAK)(
    "the agent manages its own installation, and neither prunes itself nor removes its own permissions",
    { timeout: 180_000 },
    async () => {
      const { workspace, source, env, agentKubeconfig, run, install, isAgentAllowed } =
        await openInstallation();
      const { agentNamespace: namespace, folder, pageUrl, probesUrl } = workspace;
      const selfManaged = {
        source: { ...source, path: "lockstep" },
        stack: { name: "lockstep", namespace, schedule: "* * * * * *" },
      };
      await workspace.configure(selfManaged);
      const { stdout: installed } = await install();
      expect(installed).not.toMatch(/escalate|- bind|"\*"/);
      const guide = await readFile(join(import.meta.dirname, "../../../docs/upgrading.md"), "utf8");
      const kustomization =
        /```yaml\n\s*(# lockstep\/kustomization\.yaml[^`]*)```/.exec(guide)?.[1] ?? "";
      await workspace.commit({
        "lockstep/kustomization.yaml": kustomization,
        "lockstep/install.yaml": installed,
      });

      const checkout = join(folder, "checkout");
      await git(folder, ["clone", "repository.git", checkout]);
      async function applyKustomization() {
        expect(await kubectl(["apply", "-k", join(checkout, "lockstep")])).toMatchObject({
          code: 0,
        });
      }
      await applyKustomization();

      const pod = join(folder, "pod");
      await mkdir(pod);
      await writeFile(join(pod, "GIT_TOKEN"), TOKEN);
      /** Does the kubelet's job of mounting the ConfigMap. Only the connection, paths and ports differ. */
      async function mountConfig() {
        const { data } = await admin().get({
          apiVersion: "v1",
          kind: "ConfigMap",
          namespace,
          name: "lockstep-agent.config",
        });
        const config = parse(data["agent.config.yaml"].replaceAll(CREDENTIALS_FOLDER, pod));
        Object.assign(config.cluster, { connect: "kubeconfig", kubeconfig: agentKubeconfig });
        Object.assign(config.agent, {
          workDir: "work",
          page: new URL(pageUrl).host,
          probes: new URL(probesUrl).host,
        });
        await writeFile(join(pod, "agent.config.yaml"), stringify(config));
      }
      async function waitForStatus(expected) {
        await eventually(
          "the status matches",
          async () => {
            const { stacks } = await (await fetch(`${pageUrl}/status.json`)).json();
            expect(stacks[0]).toMatchObject(expected);
            return true;
          },
          { timeoutMs: 30_000 },
        );
      }
      async function commit(text: string, expected = {}) {
        await waitForStatus({
          revision: await workspace.commit({ "lockstep/install.yaml": text }),
          ...expected,
        });
      }
      const deployment = { apiVersion: "apps/v1", kind: "Deployment", namespace, name: "lockstep" };
      await mountConfig();
      const agent = startLockstep(["run"], { folder: pod, env });
      await waitForStatus({ inSync: true });
      expect(await run("check")).toMatchObject({ code: 0 });
      // A second run prints the same roles. It leaves out only the Namespace, which exists now.
      expect((await run("install")).stdout).toBe(installed.replace(/^.*?---\n/s, ""));

      // An image that cannot be pulled leaves the old pod running, and the next commit repairs it.
      await commit(installed.replace("lockstep:1", "lockstep:broken-2"), {
        objects: expect.arrayContaining([expect.objectContaining({ phase: "Stalled" })]),
      });
      expect((await admin().get(deployment)).status.availableReplicas).toBe(1);
      const upgraded = installed.replace("lockstep:1", "lockstep:2");
      await commit(upgraded, { inSync: true });
      const { spec } = await admin().get(deployment);
      expect(spec.template.spec.containers[0].image).toBe("registry.example/lockstep:2");

      // An invalid configuration is ignored by the running pod, which is not restarted.
      await commit(upgraded.replace("schedule:", "shedule:"), { inSync: true });
      await mountConfig();
      await eventually("the configuration is rejected", async () =>
        agent.output().includes("shedule"),
      );
      expect((await admin().get(deployment)).spec).toEqual(spec);

      // A further stack needs a role in its namespace, which the stack `lockstep` must be able to compare.
      const shop = {
        name: "shop",
        namespace: workspace.namespace,
        source: { ...source, path: "shop" },
      };
      await workspace.commit({ "shop/settings.yaml": stringify(SETTINGS) });
      await workspace.configure({ ...selfManaged, extraStacks: [shop] });
      const { stdout: extended } = await run("install");
      await commit(extended);
      await git(checkout, ["pull"]);
      await applyKustomization();
      await mountConfig();
      await eventually(
        "both stacks are in sync",
        async () => (await run("status")).stdout.match(/: in sync/g)?.length === 2,
        { timeoutMs: 90_000 },
      );
      expect(await run("check")).toMatchObject({ code: 0 });

      // Narrower roles are not applied, and removed manifests are not pruned.
      const objects = parseAllDocuments(extended).map((each) => each.toJS());
      const ownRole = objects.find(
        ({ kind, metadata }) => kind === "Role" && metadata.namespace === namespace,
      );
      const role = { ...ownRole, rules: ownRole.rules.slice(0, 1) };
      await commit(stringify(role), {
        orphans: expect.arrayContaining([expect.objectContaining({ action: "keep" })]),
      });
      const { stacks } = await (await fetch(`${pageUrl}/status.json`)).json();
      expect(stacks[0].orphans.filter(({ action }) => action !== "keep")).toEqual([]);
      expect((await admin().get(deployment)).metadata.deletionTimestamp).toBeUndefined();
      expect(await isAgentAllowed(`patch deployments -n ${namespace}`)).toBe(true);

      // With the agent stopped, kubectl restores the configuration from the earlier checkout.
      agent.signal("SIGTERM");
      await agent.exited;
      const configMap = {
        apiVersion: "v1",
        kind: "ConfigMap",
        namespace,
        name: "lockstep-agent.config",
      };
      await admin().delete(configMap);
      await applyKustomization();
      await mountConfig();
      expect(await readFile(join(pod, "agent.config.yaml"), "utf8")).toContain("name: shop");
    },
  );
});

describe.runIf(IS_SOAK)("on Gitea", () => {
  describeReal("the preview of a pull request that needs more rights", () => {
    const fixture = useGitea();

    test("shows the install command in one line, and passes once that command has been run", {
      timeout: 240_000,
    }, async () => {
      const shop = await openPreviewedStack(fixture(), { schedule: "*/2 * * * * *" });
      onTestFinished(async () => shop.close());
      const { folder, agentNamespace, user } = shop.workspace;
      async function install(...flags: string[]) {
        const { stdout } = await shop.run("install", "--kubeconfig", user.kubeconfig, ...flags);
        expect(await kubectl(["apply", "-f", "-"], { input: stdout })).toMatchObject({ code: 0 });
      }
      const base = await shop.commit("main", { "shop/a.yaml": stringify(SETTINGS) });
      await install();
      const { stdout } = await kubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
      const file = join(folder, "agent.config.yaml");
      const config = parse(await readFile(file, "utf8"));
      config.cluster.kubeconfig = await writeKubeconfig(join(folder, "agent.kubeconfig"), {
        ...realCluster(),
        token: stdout.trim(),
      });
      await writeFile(file, stringify(config));
      shop.start();
      await shop.waitUntilInSync(base);
      const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "db" } };
      const objects = [service("a"), service("b"), secret];
      const pull = await shop.openPullRequest("web", {
        "shop/b.yaml": objects.map((each) => stringify(each)).join("---\n"),
      });
      // Each error in the comment is a list item that starts in bold.
      expect(linesWith("- **", await shop.previewOf(pull))).toEqual([
        expect.stringMatching(
          `Missing permission.*list secrets.*patch services.*lockstep install --ref ${pull.head}`,
        ),
      ]);
      await install("--ref", pull.head);
      await shop.previewOf(pull, "**3 to create**");
    });
  });
});

import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { realCluster } from "../cluster/real-cluster.ts";
import type { GiteaFixture } from "../forge/forge-fixture.ts";
import { hostOnMockForge } from "../forge/hosted-forge.ts";
import { commitFiles } from "../git/git-repository.ts";
import { runKubectl } from "../kubectl/user-command.ts";
import { pathWith } from "../real/programs.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import { lockstep, type RunningLockstep, spawnLockstep } from "./run-lockstep.ts";
import { openWorkspace } from "./workspace.ts";

type Files = Readonly<Record<string, string>>;

interface Pull {
  readonly number: number;
  readonly state: string;
  readonly base: string;
  readonly title: string;
  readonly body: string;
}

/** A repository on a forge, as a person uses it. */
export interface Hosting {
  readonly source: object;
  readonly pullRequest: object;
  readonly token?: string;
  push(files: Files, branch?: string): Promise<string>;
  createBranch?(name: string): Promise<unknown>;
  listPulls(): Promise<readonly Pull[]>;
  merge(number: number, method: string): Promise<void>;
}

export async function hostOnGitea(fixture: GiteaFixture): Promise<Hosting> {
  const { admin: owner, api, url } = fixture.gitea;
  const repository = await fixture.makeRepository();
  return {
    source: { url: `${url}/${repository}.git`, username: owner.user, tokenEnv: "TOKEN" },
    pullRequest: { forge: "gitea", api, repository, tokenEnv: "TOKEN" },
    token: fixture.token,
    push: async (files, branch = "main") => owner.commitFiles(repository, { branch, files }),
    createBranch: async (name) =>
      owner.request("POST", `/repos/${repository}/branches`, { new_branch_name: name }),
    async listPulls() {
      const pulls = await owner.request("GET", `/repos/${repository}/pulls?state=all&limit=50`);
      return pulls.map((each) => ({ ...each, base: each.base.ref }));
    },
    merge: async (number, method) => owner.merge(repository, number, method),
  };
}

export async function hostOnMock(name: "github" | "gitlab"): Promise<Hosting> {
  const hosted = await hostOnMockForge(name);
  return {
    source: hosted.source,
    pullRequest: hosted.pullRequest,
    push: async (files, branch = "main") => commitFiles(hosted.folder, { files, branch }),
    listPulls: async () => hosted.repository.pulls,
    async merge(number, method) {
      expect(await hosted.merge(number, method, { deletesHead: true })).toMatchObject({
        status: 200,
      });
    },
  };
}

export type EnvironmentsAgent = Awaited<ReturnType<typeof openEnvironments>>;

/**
 * Prepares one agent with the generated roles, and a parent for each environment. `nameOf` gives the name and
 * namespace of an application's child.
 */
export async function openEnvironments(hosting: Hosting) {
  const workspace = await openWorkspace();
  const { agentNamespace, folder, namespace, pageUrl } = workspace;
  const options = {
    folder,
    env: { TOKEN: hosting.token ?? "", PATH: pathWith("helm", "kustomize") },
  };
  let agent: RunningLockstep | undefined;
  async function kill(): Promise<void> {
    agent?.signal("SIGKILL");
    await agent?.exited;
  }
  onTestFinished(async () => {
    await kill();
    await workspace.close();
  });
  function nameOf(app: string, environment: string): string {
    return `${app}-${environment}-${namespace.slice(-6)}`;
  }
  function configureParent(environment: string, { source, ...settings }: Record<string, object>) {
    const children = {
      folders: [`/apps/*/${environment}`],
      nameFrom: "wildcard",
      from: ["lockstep"],
    };
    const parent = {
      name: environment,
      namespace,
      source: { ...hosting.source, path: `clusters/${environment}`, ...source },
      children: { ...children, name: nameOf("{name}", environment) },
      schedule: "* * * * * *",
      gates: { progressDeadline: "5s" },
      reports: { every: "1s", pullRequest: hosting.pullRequest },
      ...settings,
    };
    // An object that two stacks share would be written as a YAML alias.
    return structuredClone(parent);
  }
  async function listStatuses() {
    return (await (await fetch(`${pageUrl}/status.json`)).json()).stacks;
  }
  async function until<Value>(what: string, check: () => Promise<Value | undefined | false>) {
    return eventually(what, check, { timeoutMs: 35_000 }).catch(async (error) => {
      const pulls = (await hosting.listPulls()).map((it) => `${it.state} ${it.base} ${it.title}`);
      const stacks = (await listStatuses()).map((it) =>
        JSON.stringify([it.name, it.inSync, it.problems, it.versionPromotion, it.promotion]),
      );
      throw new Error(
        [error.message, ...pulls, ...stacks, agent?.output().slice(-3000)].join("\n"),
      );
    });
  }
  async function start(): Promise<void> {
    agent = spawnLockstep(["run"], { ...options, timeoutMs: 0 });
  }
  return {
    ...hosting,
    nameOf,
    until,
    listStatuses,
    run: async (...args: string[]) => lockstep(args, options),
    async install(staging: Record<string, object>, production: Record<string, object>) {
      const config = {
        stack: configureParent("staging", staging),
        extraStacks: [configureParent("production", production)],
      };
      await workspace.configure(config);
      const roles = await lockstep(["install"], options);
      if (roles.code !== 0) throw new Error(roles.stderr);
      await runKubectl(["apply", "-f", "-"], { input: roles.stdout });
      const token = (
        await runKubectl(["-n", agentNamespace, "create", "token", "lockstep"])
      ).trim();
      const kubeconfig = join(folder, "agent.kubeconfig");
      await writeKubeconfig(kubeconfig, { ...realCluster(), token });
      await workspace.configure({ ...config, cluster: { kubeconfig } });
      await start();
    },
    async restart(): Promise<void> {
      agent?.signal("SIGTERM");
      await agent?.exited;
      await start();
    },
    untilOpen: async (title: RegExp) =>
      until(`a pull request is open for ${title}`, async () =>
        (await hosting.listPulls()).find((it) => it.state === "open" && title.test(it.title)),
      ),
    /** The tag of each pod template that an application has ever had. */
    async listTags(app: string, environment: string): Promise<readonly string[]> {
      const template = "jsonpath={.items[*].spec.template.spec.containers[0].image}";
      const images = await runKubectl([
        "-n",
        nameOf(app, environment),
        "get",
        "rs",
        "-o",
        template,
      ]);
      return [...new Set(images.split(" ").map((each) => each.split(":").at(-1) ?? ""))].toSorted();
    },
    async untilRuns(app: string, environment: string, tag: string): Promise<void> {
      const template = "jsonpath={.items[0].spec.template.spec.containers[0].image}";
      await until(`${app} has ${tag} in ${environment}`, async () =>
        (
          await runKubectl(["-n", nameOf(app, environment), "get", "deploy", "-o", template])
        ).endsWith(`:${tag}`),
      );
    },
  };
}

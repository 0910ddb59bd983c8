import { join } from "node:path";
import { inject, type TestContext } from "vitest";
import { stringify } from "yaml";
import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../src/core/state/records/rollout-history.ts";
import { readStatus } from "../../../src/core/state/records/stored-status.ts";
import { run } from "../../support/real/run.ts";
import { IMAGES, ROOT } from "../images/built-images.ts";
import { addressOf, Cluster, commandLine, isReady, namespaceOf, until } from "./cluster.ts";
import { createRepository, type Files } from "./git-server.ts";
import type { TestBed } from "./test-bed.ts";
import { runInstall } from "./workstation.ts";

declare module "vitest" {
  interface ProvidedContext {
    testBed: TestBed;
  }
}

interface Installation {
  /** Each stack gets the scenario's namespace and a short schedule. */
  readonly stacks: readonly JsonObject[];
  /** More keys of the configuration's `agent` section. */
  readonly agent?: JsonObject;
  /** The workstation's files and variables, besides the Git server's files and `GIT_TOKEN`. */
  readonly files?: Files;
  readonly env?: Readonly<Record<string, string>>;
  /** Keys of the agent's Secret that differ from what the workstation has. */
  readonly credentials?: Readonly<Record<string, string>>;
  /** Chart values for `--set`, such as `replicas=2`. */
  readonly set?: readonly string[];
  readonly image?: string;
  readonly chart?: string;
}

export type Scenario = Awaited<ReturnType<typeof openScenario>>;

/** Gives a test a repository, a namespace for its workloads, and another for its own agent. */
export async function openScenario(name: string, context: TestContext) {
  const { access, admin, git } = inject("testBed");
  const cluster = new Cluster(access, admin);
  const namespace = `${access.namespace}-${name}`;
  const agentNamespace = `${namespace}-agent`;
  const namespaces: string[] = [];
  let installCount = 0;

  async function createNamespace(each: string): Promise<void> {
    await cluster.api.create(namespaceOf(access, each));
    namespaces.push(each);
    const account = { apiVersion: "v1", kind: "ServiceAccount", namespace: each, name: "default" };
    await until("pods can be created", async () => cluster.api.find(account));
  }

  /** An entry of the stack's state ConfigMap. */
  async function stored(stack: string, key: string): Promise<string> {
    const state = { apiVersion: "v1", kind: "ConfigMap", namespace: agentNamespace };
    const found = await cluster.api.find({ ...state, name: `lockstep-${stack}` });
    return textAt(found, "data", key) ?? "";
  }

  async function status(stack: string) {
    return readStatus(await stored(stack, "status.json"));
  }

  context.onTestFinished(async ({ task }) => {
    if (task.result?.state === "fail") await printState(cluster, namespaces, agentNamespace);
    // This leaves the machine to the scenarios that still run. The agent goes first, or it would heal the rest.
    for (const each of new Set([agentNamespace, ...namespaces])) {
      const kinds = "deployments,statefulsets,pods";
      await cluster.kubectl(["-n", each, "delete", kinds, "--all", "--wait=false"]);
    }
    await cluster.api.close();
  });
  await Promise.all([namespace, agentNamespace].map(createNamespace));
  const repository = await createRepository(cluster, git, name);

  return {
    cluster,
    namespace,
    agentNamespace,
    repository,
    createNamespace,
    status,
    /** The stack's records, newest first. */
    async rollouts(stack: string) {
      return parseRollouts(await stored(stack, "rollouts"));
    },
    /** A stack's `source` over HTTPS, as the manual shows it. */
    source: { url: repository.httpsUrl, tokenEnv: "GIT_TOKEN", caFile: "ca.crt" },

    /** Installs or upgrades the agent with the chart, as `docs/install.md` says. */
    async install(installation: Installation): Promise<void> {
      const { image = IMAGES.agent, chart = join(ROOT, "charts/lockstep") } = installation;
      const defaults = { namespace, schedule: "*/5 * * * * *" };
      const config = stringify({
        cluster: { name: "test", connect: "kubeconfig" },
        agent: { namespace: agentNamespace, ...installation.agent },
        stacks: installation.stacks.map((stack) => ({ ...defaults, ...stack })),
      });
      installCount += 1;
      const workstation = { namespace: access.namespace, name: `${name}-${installCount}` };
      const { values, credentials } = await runInstall(cluster, workstation, image, {
        files: { ...git.files, ...installation.files, "agent.config.yaml": config },
        env: { GIT_TOKEN: repository.token, ...installation.env },
      });
      // An upgrade must work with the Secret as it is.
      if (installCount === 1) {
        await cluster.api.create({
          apiVersion: "v1",
          kind: "Secret",
          metadata: { namespace: agentNamespace, name: "lockstep-credentials" },
          stringData: { ...credentials, ...installation.credentials },
        });
      }
      const settings = (installation.set ?? []).flatMap((each) => ["--set", each]);
      const helm = ["helm", "upgrade", "--install", "lockstep", chart, "-n", agentNamespace];
      await run(commandLine(access, ...helm, "-f", "-", ...settings), { input: values });
    },

    /** Waits until the agent has exactly one pod, which is ready and is not `replaced`. */
    async agentPod(replaced?: JsonObject): Promise<JsonObject> {
      return until("the agent has one pod, and it is ready", async () => {
        const [pod, ...others] = await cluster.pods(agentNamespace);
        if (pod === undefined || others.length > 0) return false;
        return isReady(pod) && addressOf(pod).name !== textAt(replaced, "metadata", "name") && pod;
      });
    },

    /** Sets the value of a stack's ConfigMap to `verbose`, and returns the drift report that the agent then pushes. */
    async reportOfEdit(stack: string, configMap: string): Promise<string> {
      const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name: configMap };
      await cluster.api.patch(target, { merge: { data: { value: "verbose" } } });
      const show = `git show lockstep/test/${stack}:drift-reports/test/${stack}.md`;
      // Waiting in the pod spares the machine many starts of kubectl.
      const script = `for n in $(seq 20); do ${show} && exit; sleep 1; done; exit 1`;
      return until("the drift report is pushed", async () => repository.shell(script));
    },

    /** Waits until the stack reports that it runs this commit. Fails at once if the agent crashes. */
    async inSync(stack: string, commit: string): Promise<void> {
      const outcome = await until(`${stack} is in sync at ${commit}`, async () => {
        const pods = await cluster.pods(agentNamespace);
        const crash = pods.map(lastExitOf).find((exit) => exit !== undefined);
        if (crash !== undefined) return new Error(`the agent ended: ${JSON.stringify(crash)}`);
        const found = await status(stack);
        return found?.inSync === true && found.revision === commit;
      });
      if (outcome instanceof Error) throw outcome;
    },
  };
}

/** How the pod's container ended before its latest restart. */
export function lastExitOf(pod: JsonObject): JsonObject | undefined {
  return Object(listAt(pod, "status", "containerStatuses")[0]).lastState?.terminated;
}

/** Prints what explains a failure, because the cluster will be gone when someone reads it. */
async function printState(cluster: Cluster, namespaces: readonly string[], agentNamespace: string) {
  const commands = [
    ...namespaces.map((each) => `-n ${each} get pods -o wide`),
    ...namespaces.map((each) => `-n ${each} get events --field-selector type=Warning`),
    `-n ${agentNamespace} logs -l app.kubernetes.io/name=lockstep --prefix --tail 40`,
  ];
  const outputs = await Promise.all(
    commands.map(async (each) => {
      return `$ kubectl ${each}\n${await cluster.kubectl(each.split(" ")).catch(String)}`;
    }),
  );
  process.stderr.write(outputs.join(""));
}

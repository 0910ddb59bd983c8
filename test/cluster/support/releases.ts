import { setTimeout as delay } from "node:timers/promises";
import type { TestContext } from "vitest";
import { stringify } from "yaml";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { shopImage } from "../images/small-images.ts";
import { addressOf, type Cluster, isReady, until } from "./cluster.ts";
import { startPrometheus } from "./prometheus.ts";
import { openScenario, type Scenario } from "./scenario.ts";

export const VERSION_LABEL = "app.kubernetes.io/version";
const REVISION = "deployment.kubernetes.io/revision";
/** One image plays every release, because its arguments select the fault. */
const IMAGE = shopImage("1.4.0");
/** Many applications are watched at once, for minutes. */
const POLL_MS = 1_000;

export type Releases = Awaited<ReturnType<typeof openReleases>>;

export interface Release {
  readonly version: string;
  /** See `serveWeb` in `test/support/real/go-tools/shop`. */
  readonly fault?: "start" | "exit" | "leak" | "liveness" | "errors" | "checkout";
}

/**
 * A scenario with a Prometheus, for several applications in one namespace. Each has a Deployment, a
 * Service, a branch and a stack of its name, and is promoted to `<name>-production`.
 */
export async function openReleases(name: string, apps: readonly string[], context: TestContext) {
  const scenario = await openScenario(name, context);
  const { cluster, namespace, repository, source } = scenario;
  const prometheus = await startPrometheus(cluster, namespace);
  await repository.shell("git config core.logAllRefUpdates true");
  const urls = new Map<string, string>();
  for (const app of apps) {
    urls.set(app, `http://${await cluster.createService({ namespace, name: app }, 8080)}:8080/`);
  }

  async function podsOf(app: string): Promise<readonly JsonObject[]> {
    return cluster.pods(namespace, `app=${app}`);
  }

  async function waitFor(app: string, description: string, check: () => Promise<boolean>) {
    await waitForStack(scenario, app, description, check);
  }

  return {
    ...scenario,
    urls,
    podsOf,
    waitFor,

    /** An application's stack with `stableFor`, a check of its error rate, a rollback and a promotion. */
    stack(app: string, times: { readonly stableFor: string; readonly soak: string }): JsonObject {
      const [errors, requests] = ["errors", "requests"].map(
        (each) => `sum(rate(shop_${each}_total{app="${app}"}[15s]))`,
      );
      const check = {
        name: "errors",
        object: `Deployment.apps/${app}`,
        every: "5s",
        prometheus: { url: `http://${prometheus}`, query: `${errors} / ${requests}`, max: 0.05 },
      };
      return {
        name: app,
        source: { ...source, branch: app },
        external: { allow: [prometheus] },
        gates: { stableFor: times.stableFor, analysis: [check] },
        onFailure: { rollback: true, after: "5s" },
        promote: { branch: `${app}-production`, after: times.soak },
      };
    },

    /** Sends requests to every application for ten minutes. */
    async startLoad(podName: string): Promise<void> {
      const resources = { requests: { cpu: "20m" } };
      const container = { image: IMAGE, args: ["load", ...urls.values()], resources };
      await cluster.startPod({ namespace, name: podName }, container);
    },

    /** Waits until only pods of this version are left, and each has answered a request. */
    async serves(app: string, version: string): Promise<void> {
      await waitFor(app, `only ${version} serves`, async () => {
        const pods = await podsOf(app);
        for (const pod of pods) {
          if (!isReady(pod) || versionOf(pod) !== version) return false;
          const { status } = await cluster.proxy(namespace, `pods/${addressOf(pod).name}:8080`);
          if (status !== 200) return false;
        }
        return pods.length > 0;
      });
    },

    async versionsOf(deployment: string): Promise<string[]> {
      return listVersions(cluster, namespace, deployment);
    },

    /** Waits until the commit is promoted. Returns each commit that was ever promoted, in order. */
    async promoted(app: string, commit: string): Promise<string[]> {
      const log = `logs/refs/heads/${app}-production`;
      // Waiting in the pod spares the machine many starts of kubectl.
      const script = `for n in $(seq 20); do grep -qs ${commit} ${log} && break; sleep 1; done
        cut -d ' ' -f 2 ${log}`;
      let commits: string[] = [];
      await waitFor(app, `${commit} is promoted`, async () => {
        commits = (await repository.shell(script)).trim().split("\n");
        return commits.includes(commit);
      });
      return commits;
    },
  };
}

/** Like `until`, and a timeout also gives the stack's own account. */
export async function waitForStack<Value>(
  scenario: Scenario,
  stack: string,
  description: string,
  check: () => Promise<Value | undefined | false>,
): Promise<Value> {
  try {
    return await until<Value>(
      `${stack}: ${description}`,
      async () => (await check()) || delay(POLL_MS, undefined),
    );
  } catch (error) {
    const account = [await scenario.status(stack), await scenario.rollouts(stack)];
    process.stderr.write(`${JSON.stringify(account)}\n`);
    throw error;
  }
}

/** Each version that a Deployment was ever set to, in order, as its ReplicaSets record it. */
export async function listVersions(
  cluster: Cluster,
  namespace: string,
  deployment: string,
): Promise<string[]> {
  const kind = { apiVersion: "apps/v1", kind: "ReplicaSet", namespace };
  const versions: string[] = [];
  for (const set of await cluster.api.list(kind, `app=${deployment}`)) {
    const revisions = [REVISION, `${REVISION}-history`].flatMap(
      (key) => textAt(set, "metadata", "annotations", key)?.split(",") ?? [],
    );
    for (const revision of revisions) versions[Number(revision) - 1] = versionOf(set);
  }
  return versions;
}

export function versionOf(podOrReplicaSet: JsonObject): string {
  return textAt(podOrReplicaSet, "metadata", "labels", VERSION_LABEL) ?? "";
}

/** A Deployment that leaves its number of replicas to others. It may wait for the Deployment `after`. */
export function web(name: string, { version, fault }: Release, after?: string): string {
  const probe = { periodSeconds: 2, timeoutSeconds: 10 };
  const container = {
    name: "web",
    image: IMAGE,
    args: ["web", fault ?? []].flat(),
    env: [{ name: "VERSION", value: version }],
    ports: [{ name: "metrics", containerPort: 8080 }],
    resources: { requests: { cpu: "10m" }, limits: { memory: "64Mi" } },
    readinessProbe: { httpGet: { path: "/ready", port: 8080 }, ...probe },
    livenessProbe: {
      httpGet: { path: "/live", port: 8080 },
      ...probe,
      // A busy node may take seconds to start the process.
      initialDelaySeconds: 10,
    },
  };
  const annotations = after && { "lockstep.dev/after": `Deployment.apps/${after}` };
  return stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, annotations },
    spec: {
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name, [VERSION_LABEL]: version } },
        spec: { containers: [container] },
      },
    },
  });
}

/** A Helm test that passes if the URL answers with 200. */
export function helmTest(name: string, url: string): string {
  return stringify({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, annotations: { "helm.sh/hook": "test" } },
    spec: {
      restartPolicy: "Never",
      containers: [{ name: "test", image: IMAGE, args: ["test", url] }],
    },
  });
}

/** Lets every task end, so that one failure does not hide the others. */
export async function allOf(tasks: readonly Promise<void>[]): Promise<void> {
  const results = await Promise.allSettled(tasks);
  const errors = results.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
  if (errors.length > 0) throw new AggregateError(errors, errors.join("\n"));
}

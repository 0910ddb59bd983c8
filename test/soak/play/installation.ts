import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { pathWith } from "../../support/real/programs.ts";
import type { ChartRepository } from "./charts.ts";
import type { Cluster } from "./cluster.ts";
import { type App, PARENT } from "./fleet.ts";
import type { Forge } from "./forge.ts";
import type { Recorder } from "./recorder.ts";

/** It shrinks with the pace, so that the replicas do not skip more commits. */
export function fetchIntervalSecondsAt(pace: number): number {
  return Math.ceil(5 / pace);
}

/** What all replicas have in common. */
export interface Installation {
  readonly folder: string;
  /** The path of the built `main.js`. */
  readonly program: string;
  readonly variables: Readonly<Record<string, string>>;
  /** The memory that the pod requests. */
  readonly requestBytes: number;
  readonly config: { readonly cluster: { readonly name: string }; readonly stacks: JsonObject[] };
}

/**
 * Applies the output of `lockstep install`, whose RBAC roles are derived from the repository's tip.
 * It skips the Deployment, because the replicas run as local processes.
 */
export async function install(
  { folder, program, pace }: Pick<Installation, "folder" | "program"> & { readonly pace: number },
  {
    charts,
    cluster,
    forge,
    recorder,
  }: { charts: ChartRepository; cluster: Cluster; forge: Forge; recorder: Recorder },
): Promise<Installation> {
  const variables = {
    PATH: pathWith("helm", "kustomize", "sops"),
    FORGE_TOKEN: forge.token,
    WEBHOOK_KEY: recorder.plantSecret("webhook key"),
  };
  const api = `${forge.proxyUrl}/api/v1`;
  const stack = {
    name: PARENT.name,
    schedule: `*/${fetchIntervalSecondsAt(pace)} * * * * *`,
    source: {
      url: forge.gitUrl,
      path: PARENT.path,
      tokenEnv: "FORGE_TOKEN",
      allowHosts: [new URL(charts.url).host],
    },
    children: { from: ["lockstep", "flux"] },
    decryption: { ageKeyFile: recorder.pathOf("ageKey") },
    reports: {
      every: "20s",
      history: true,
      pullRequest: { forge: "gitea", api, repository: forge.repository, tokenEnv: "FORGE_TOKEN" },
    },
    notifications: [
      { type: "webhook", url: `${forge.proxyUrl}/notifications`, secretEnv: "WEBHOOK_KEY" },
    ],
  };
  const { kubeconfig } = cluster.plane.address;
  const config = { cluster: { name: "soak", connect: "kubeconfig", kubeconfig }, stacks: [stack] };
  await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    [program, "install", "--image", "lockstep:soak", "--output", "json"],
    { cwd: folder, env: variables, maxBuffer: 2 ** 26 },
  );
  recorder.appendOutput("install.log", stdout + stderr);
  const objects = listAt(JSON.parse(stdout), "items").filter(isJsonObject);
  for (const object of objects) {
    if (object["kind"] !== "Deployment") await cluster.apply(object);
  }
  const requestBytes = memoryRequestOf(objects.find(({ kind }) => kind === "Deployment"));
  return { folder, program, variables, requestBytes, config };
}

function memoryRequestOf(deployment: JsonObject | undefined): number {
  const [container] = listAt(deployment, "spec", "template", "spec", "containers");
  const request = textAt(container, "resources", "requests", "memory") ?? "";
  if (!/^\d+Mi$/.test(request)) throw new Error(`The memory request ${request} is not in Mi.`);
  return Number.parseInt(request, 10) * 2 ** 20;
}

/** A Secret that is not in Git, as an operator for an external store would write it. */
export function externalSecretOf({ namespace }: App, recorder: Recorder): JsonObject {
  const password = recorder.plantSecret(`${namespace}/external`);
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "external", namespace },
    data: { password: Buffer.from(password).toString("base64") },
  };
}

/** The volume for an app's claim. The simulated node never mounts it. */
export function volumeOf({ namespace }: App): JsonObject {
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name: namespace },
    spec: {
      accessModes: ["ReadWriteOnce"],
      capacity: { storage: "1Gi" },
      claimRef: { namespace, name: "data" },
      hostPath: { path: `/volumes/${namespace}` },
    },
  };
}

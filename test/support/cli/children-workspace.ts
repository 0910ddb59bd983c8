import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { stringify } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { stackDocument } from "../agent/child-stacks.ts";
import { commitFiles, type Files, makeRepository } from "../git/git-repository.ts";
import { configMapManifest } from "../manifests/kube-manifests.ts";
import { freePorts } from "../real/free-ports.ts";
import { lockstep } from "./run-lockstep.ts";

/** The YAML of a ConfigMap with this `data.value`. */
export function settings(value: string, name = "settings"): string {
  return stringify(configMapManifest(name, { value }));
}

/**
 * A family of stacks: `shop` and `web` are children because they are folders of `/apps`, and a Stack
 * document declares the child `team`, which declares the grandchild `db`.
 */
export const FAMILY_FILES: Readonly<Record<string, string>> = {
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { from: ["lockstep"] },
  }),
  "team/db.yaml": stackDocument("db", {
    namespace: "db",
    createNamespace: true,
    dependsOn: ["web"],
    source: { path: "values/db" },
  }),
  "values/db/settings.yaml": settings("db"),
  "apps/shop/settings.yaml": settings("shop"),
  "apps/web/settings.yaml": settings("web"),
};

/** A repository with `FAMILY_FILES`, and a configuration of their parent `prod` on the embedded cluster. */
export async function openFamilyWorkspace(parentSettings: JsonObject = {}) {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-children-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  const repository = await makeRepository(join(folder, "repository.git"));
  const [listen, page, probes] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  async function configure(changes: JsonObject): Promise<void> {
    const prod = {
      name: "prod",
      source: { url: "./repository.git", path: "clusters/prod" },
      children: { folders: ["/apps/*"], from: ["lockstep"] },
      ...changes,
    };
    const cluster = { name: "none", connect: "embedded", embedded: { listen } };
    const config = { cluster, agent: { page, probes }, stacks: [prod] };
    await writeFile(join(folder, "agent.config.yaml"), stringify(config));
  }
  await configure(parentSettings);
  async function run(commandLine: string) {
    return lockstep(commandLine.split(" "), { folder });
  }
  return {
    folder,
    repository,
    configure,
    run,
    firstCommit: await commitFiles(repository, { files: FAMILY_FILES }),
    commit: async (files: Files) => commitFiles(repository, { files }),
    /** Runs a command with JSON output. Its stacks are keyed by name. */
    runJson: async (commandLine: string) => {
      const { code, stdout, stderr } = await run(`${commandLine} -o json`);
      const { stacks = [] }: { stacks?: StackStatus[] } = JSON.parse(stdout || `"${stderr}"`);
      const names = stacks.map(({ name }) => name).toSorted();
      return { code, names, stacks: Object.fromEntries(stacks.map((each) => [each.name, each])) };
    },
  };
}

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { freshNamespace, reserveUser, type TestUser } from "../cluster/real-cluster.ts";
import { commitFiles, type Files, git, makeRepository } from "../git/git-repository.ts";
import { freePorts } from "../real/free-ports.ts";

/** Overrides for a working configuration. Sections are merged, not replaced. */
export interface ConfigChange {
  readonly cluster?: JsonObject;
  readonly agent?: JsonObject;
  readonly source?: JsonObject;
  readonly stack?: JsonObject;
  /** Additional stacks. */
  readonly extraStacks?: readonly JsonObject[];
}

/** A folder with a configuration file and a repository, for one stack on the real cluster. */
export interface Workspace {
  readonly folder: string;
  readonly repository: string;
  readonly namespace: string;
  readonly agentNamespace: string;
  readonly user: TestUser;
  /** `http://127.0.0.1:<port>`, where `run` serves the page and the probes. */
  readonly pageUrl: string;
  readonly probesUrl: string;
  /** Writes `agent.config.yaml`. */
  configure(change?: ConfigChange): Promise<void>;
  /** Commits on top of the commit `from`, which defaults to the branch's tip. */
  commit(files: Files, from?: string): Promise<string>;
  /** Moves the branch back, by force. */
  reset(commit: string): Promise<void>;
  close(): Promise<void>;
}

/** Creates a workspace for the stack `shop`, with an empty repository. The caller must close it. */
export async function openWorkspace(): Promise<Workspace> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-cli-"));
  const repository = await makeRepository(join(folder, "repository.git"));
  const [pagePort = 0, probesPort = 0] = await freePorts(2);
  const namespace = await freshNamespace();
  const user = await reserveUser();
  const settings: WorkspaceSettings = { namespace, pagePort, probesPort, user };
  const workspace: Workspace = {
    folder,
    namespace,
    user,
    repository,
    agentNamespace: agentNamespaceOf(namespace),
    pageUrl: `http://127.0.0.1:${pagePort}`,
    probesUrl: `http://127.0.0.1:${probesPort}`,
    async configure(change = {}) {
      await writeFile(join(folder, "agent.config.yaml"), stringify(configOf(settings, change)));
    },
    commit: async (files, from) =>
      commitFiles(repository, { files, ...(from === undefined ? {} : { from }) }),
    async reset(commit) {
      await git(repository, ["update-ref", "refs/heads/main", commit]);
    },
    close: async () => rm(folder, { recursive: true, force: true, maxRetries: 5 }),
  };
  await workspace.configure();
  return workspace;
}

interface WorkspaceSettings {
  readonly namespace: string;
  readonly pagePort: number;
  readonly probesPort: number;
  readonly user: TestUser;
}

function agentNamespaceOf(namespace: string): string {
  return `${namespace}-agent`;
}

function configOf(
  { namespace, pagePort, probesPort, user }: WorkspaceSettings,
  change: ConfigChange,
): JsonObject {
  return {
    cluster: {
      name: "test",
      connect: "kubeconfig",
      kubeconfig: user.kubeconfig,
      ...change.cluster,
    },
    agent: {
      namespace: agentNamespaceOf(namespace),
      page: `127.0.0.1:${pagePort}`,
      probes: `127.0.0.1:${probesPort}`,
      ...change.agent,
    },
    stacks: [
      {
        name: "shop",
        source: { url: "repository.git", ...change.source },
        namespace,
        ...change.stack,
      },
      ...(change.extraStacks ?? []),
    ],
  };
}

import { expect } from "vitest";
import { PreviewPublisher } from "../../../src/agent/previews/publisher.ts";
import { PreviewRepositories } from "../../../src/agent/previews/repository/repository.ts";
import { CHART_RENDERER, SOURCE_WITH_CHARTS } from "./chart-renderer.ts";
import { runParent, stackDocument } from "./child-stacks.ts";
import { runFakeManager } from "./fake-manager.ts";
import { configMapText } from "./fake-stack.ts";
import { PLAIN_RENDERERS } from "./plain-renderers.ts";

export const FILES = {
  "apps/a/a.yaml": configMapText("a", "old"),
  "apps/b/b.yaml": configMapText("b", "old"),
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { from: ["lockstep"] },
  }),
  "team/deep.yaml": stackDocument("deep", { source: { path: "deep" } }),
  "deep/deep.yaml": configMapText("deep", "old"),
  "deep/moving.yaml": configMapText("moving", "old"),
};

const RENDERERS = [CHART_RENDERER, ...PLAIN_RENDERERS];

const CHILDREN = {
  folders: ["/apps/*"],
  from: ["lockstep"],
  allow: { repositories: ["https://git.example/team/other"] },
};

/** Runs the parent `prod`, with previews on a forge in memory. Its children may read the repository `other`. */
export async function runPreviewedParent(
  files: Record<string, string> = FILES,
  otherFiles: Record<string, string> = {},
  { manager = runFakeManager(), settings = {} } = {},
) {
  manager.hooks.renderers = RENDERERS;
  manager.repository("other").commit(otherFiles);
  const agent = await runParent(
    files,
    { source: SOURCE_WITH_CHARTS, children: CHILDREN, ...settings },
    manager,
  );
  const source = agent.repository("prod");
  const base = { commit: agent.firstCommit, files };
  const pulls: object[] = [];
  const comments: string[] = [];
  const statuses: string[] = [];
  const forge = {
    limits: { description: 140 },
    comment: async (_: number, body: string) => void comments.push(body),
    previews: {
      listOpen: async () => pulls,
      compare: async () => ({ mergeBase: base.commit }),
      ensureStatus: async (_pull, _context, { state, description }) =>
        void statuses.push(`${state} ${description}`),
      listComments: async () => comments.map((body, id) => ({ id, body })),
      editComment: async (_: number, { id, body }) => void comments.splice(id, 1, body),
    },
  };
  const { log } = agent.stackOf("prod").setup.ports;
  /** The stack's name for each render of a preview. */
  const rendered: string[] = [];
  /** The path of the file for each of those renders. */
  const renderedFiles: string[] = [];
  const ports = {
    localStacks: agent.registry,
    openForge: () => forge,
    openSource: (stack) => agent.repository(stack.source.url.replace(/.*\//, "")),
    openRenderers: ({ name }) =>
      RENDERERS.map((renderer) => ({
        ...renderer,
        async prepare(file, context) {
          const job = await renderer.prepare(file, context);
          async function run() {
            rendered.push(name);
            renderedFiles.push(file.path);
            return job.run(undefined);
          }
          return { ...job, run };
        },
      })),
  };
  // Any warning or error fails the test.
  log.warn = log.error = (message) => expect.soft(message).toBe("");
  function openPublisher(): PreviewPublisher {
    const repositories = new PreviewRepositories();
    return new PreviewPublisher(agent.stackOf("prod"), { ...ports, repositories });
  }
  let publisher = openPublisher();
  async function publish(): Promise<void> {
    await agent.clock.advance(11_000);
    publisher.poll();
    await publisher.publish(new AbortController().signal);
  }
  return {
    ...agent,
    comments,
    statuses,
    rendered,
    renderedFiles,
    publish,
    /**
     * Changes the parent's settings, and publishes with a new publisher. As after a restart, that
     * publisher knows earlier previews only from their comments.
     */
    async reconfigure(changes: object = {}): Promise<void> {
      await agent.install({ prod: { ...agent.prod, ...changes } });
      publisher = openPublisher();
      await publish();
    },
    /** Pushes a commit that the pull request will be based on. */
    async advanceBase(changes: Record<string, string>): Promise<void> {
      base.commit = await agent.push(changes);
      base.files = { ...base.files, ...changes };
    },
    /**
     * Opens a pull request with these changes, where `null` deletes a file. Returns its preview
     * comment.
     */
    async preview(changes: Record<string, string | null>): Promise<string> {
      const { tip } = source;
      const headFiles = Object.entries({
        "clusters/prod/README.md": "",
        ...base.files,
        ...changes,
      });
      const headCommit = source.commit(
        Object.fromEntries(headFiles.filter(([, text]) => text !== null)),
      );
      // The pull request's commit must not become the tip of the branch.
      source.tip = tip;
      agent.cluster.requests.length = 0;
      pulls.push({ number: 1, headCommit });
      await publish();
      expect(agent.cluster.writes()).toEqual([]);
      return comments[0] ?? "";
    },
  };
}

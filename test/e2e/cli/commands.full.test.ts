import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { type LockstepResult, lockstep, MAIN } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import {
  configMapManifest,
  deployment,
  manifestFiles,
  withMetadata,
} from "../../support/manifests/kube-manifests.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });
const UNCHANGED = configMapManifest("kept", { a: "1" });
const DB = deployment("db");
const WEB = withMetadata(deployment("web"), {
  annotations: { "lockstep.dev/after": "Deployment.apps/db" },
});
// `problems` lists errors in the manifests, and `refusals` lists errors from Git or the cluster.
const IN_SYNC = {
  code: 0,
  stack: { name: "shop", inSync: true, problems: [], refusals: [] },
  hasDocumentOnStderr: false,
};
const ESCAPE = "\u001B";
/** Matches the escape code for a colour, bold or faint text. */
const COLOUR_ESCAPE = new RegExp(`${ESCAPE}\\[[0-9;]*m`);

// Each test continues from the state that the previous one left.
describeReal("The commands on a cluster", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await openWorkspace();
  });
  afterAll(async () => workspace.close());

  async function run(command: string): Promise<LockstepResult> {
    return lockstep(command.split(" "), { folder: workspace.folder });
  }

  /** Resource and name of each object that the agent wrote in the stack's namespace, sorted. */
  async function writtenSince(mark: number): Promise<readonly string[]> {
    const { user, namespace } = workspace;
    const entries = await auditSince(mark, { user: user.name, namespace, isWrite: true });
    const names = entries
      .filter(({ resource }) => resource !== "events")
      .map(({ resource, name }) => `${resource}/${name}`);
    return [...new Set(names)].toSorted();
  }

  test("`plan` writes nothing and lists exactly the objects that the next `sync` writes", async () => {
    await workspace.commit(manifestFiles(COLOURS, UNCHANGED, DB, WEB));
    const rounds = [
      {
        files: {},
        written: ["configmaps/colours", "configmaps/kept", "deployments/db", "deployments/web"],
      },
      {
        files: manifestFiles(
          configMapManifest("colours", { sky: "grey" }),
          configMapManifest("new", {}),
        ),
        written: ["configmaps/colours", "configmaps/new"],
      },
    ];
    for (const { files, written } of rounds) {
      await workspace.commit(files);
      const mark = await auditMark();
      const plan = await run("plan --output json");
      const { user } = workspace;
      expect(await auditSince(mark, { user: user.name, isWrite: true })).toEqual([]);
      expect(plannedWritesIn(plan.stdout)).toEqual(written);
      expect(summaryOf(await run("sync --output json"))).toMatchObject(IN_SYNC);
      expect(await writtenSince(mark)).toEqual(written);
    }
    expect(await run("plan")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("5 unchanged; nothing was written"),
    });
  });

  test("with --output json, `sync --one-pass`, `plan` and `status` print one valid document", async () => {
    for (const command of ["sync --one-pass", "plan", "status"]) {
      expect(summaryOf(await run(`${command} --output json`))).toMatchObject(IN_SYNC);
    }
  });

  test("in a pipe, `plan`, `sync` and `status` print their result on stdout, without escape codes", async () => {
    await workspace.commit(manifestFiles(configMapManifest("colours", { sky: "red" }), DB, WEB));
    // Columns: command, exit code, expected stdout.
    const cases: readonly (readonly [string, number, RegExp])[] = [
      [
        "plan",
        1,
        /^shop: what a sync of [0-9a-f]{7} would do\n[\s\S]*1\. change ConfigMap\/\S*colours/,
      ],
      ["sync", 0, /^shop: in sync at [0-9a-f]{7} \(\d+ objects\)\n[\s\S]*web +Ready/],
      [
        "status",
        0,
        /^shop: in sync at [0-9a-f]{7} \(\d+ objects\), as of \d+s ago\n {2}unwatched: No agent/,
      ],
    ];
    for (const [command, code, pattern] of cases) {
      const result = await run(command);
      expect({ command, ...result }).toMatchObject({ command, code });
      expect(result.stdout).toMatch(pattern);
      expect(result.stdout + result.stderr).not.toContain(ESCAPE);
    }
  });

  test("a terminal gets colours, and none with NO_COLOR", async () => {
    await workspace.commit(manifestFiles(COLOURS, DB, WEB));
    expect(await runOnTerminal(workspace, "status", {})).toMatch(COLOUR_ESCAPE);
    expect(await runOnTerminal(workspace, "sync", { NO_COLOR: "1" })).not.toMatch(COLOUR_ESCAPE);
  });
});

function summaryOf({ code, stdout, stderr }: LockstepResult) {
  return { code, stack: stackIn(stdout), hasDocumentOnStderr: stderr.includes('"stacks"') };
}

/** The only stack of a status document. */
function stackIn(text: string): JsonObject {
  const [stack = null] = listAt(checkSchema("status-document", text), "stacks");
  return isJsonObject(stack) ? stack : {};
}

/** Converts `Deployment.apps/shop/web` to the audit log's form, `deployments/web`. */
function resourceOf(id: string): string {
  const [kind = "", ...segments] = id.split("/");
  return `${(kind.split(".")[0] ?? "").toLowerCase()}s/${segments.at(-1) ?? ""}`;
}

/** Runs the command in a pseudo-terminal, and returns stdout and stderr together. */
async function runOnTerminal(
  { folder }: Workspace,
  command: string,
  env: Readonly<Record<string, string>>,
): Promise<string> {
  const line = `${process.execPath} ${MAIN} ${command}`;
  const script = ["--quiet", "--return", "--command", line, "/dev/null"];
  const path = "/usr/local/bin:/usr/bin:/bin";
  const { stdout } = await promisify(execFile)("script", script, {
    cwd: folder,
    env: { PATH: path, TERM: "xterm-256color", SHELL: "/bin/sh", ...env },
  });
  return stdout;
}

/** The objects that a plan would write, now or when their gates open. */
function plannedWritesIn(text: string): readonly string[] {
  const objects = listAt(stackIn(text), "objects");
  const ids = objects.flatMap((each) =>
    ["apply", "revert", "hold"].includes(textAt(each, "action") ?? "")
      ? (textAt(each, "id") ?? [])
      : [],
  );
  return ids.map(resourceOf).toSorted();
}

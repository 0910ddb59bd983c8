import { readdirSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Document, isMap, parse, visit } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";

const FIXTURES = join(import.meta.dirname, "../../fixtures/releases");

export interface PullRequest {
  readonly number: number;
  readonly state: string;
  /** The name of its branch. */
  readonly head: string;
  readonly title: string;
  readonly body: string;
}

/** What a release told its users about a stack. */
export interface StackOutput {
  readonly revision?: string;
  readonly rollback?: JsonObject;
  readonly suspended?: JsonObject;
  /** The main fields of each rollout in `lockstep history`. */
  readonly history?: readonly JsonObject[];
}

/** What one release stored. `test/fixtures/releases/README.md` describes the files. */
export interface Recording {
  readonly config: JsonObject;
  readonly objects: readonly JsonObject[];
  readonly pullRequests: readonly PullRequest[];
  readonly output: Readonly<Record<string, StackOutput>>;
  /** The output of `git fast-export`. */
  readonly repository: string;
  /** The state file of the embedded cluster, from a run of its own. */
  readonly embeddedState: string;
}

const FILES = {
  config: "agent.config.yaml",
  objects: "cluster.yaml",
  pullRequests: "pull-requests.yaml",
  output: "output.yaml",
  repository: "repository.fast-export",
  embeddedState: "embedded-state.txt",
} as const;

/** The names of the recordings, each `<version>-<commit>`. */
export function listRecordings(): readonly string[] {
  return readdirSync(FIXTURES, { withFileTypes: true })
    .filter((each) => each.isDirectory())
    .map(({ name }) => name);
}

export async function readRecording(name: string): Promise<Recording> {
  async function read(part: keyof Recording): Promise<string> {
    return readFile(join(FIXTURES, name, FILES[part]), "utf8");
  }
  return {
    config: parse(await read("config")),
    objects: parse(await read("objects")),
    pullRequests: parse(await read("pullRequests")),
    output: parse(await read("output")),
    repository: await read("repository"),
    embeddedState: await read("embeddedState"),
  };
}

export async function writeRecording(name: string, recording: Recording): Promise<void> {
  const folder = join(FIXTURES, name);
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
  for (const [part, value] of Object.entries(recording)) {
    await writeFile(join(folder, FILES[part]), typeof value === "string" ? value : toYaml(value));
  }
}

/** Keeps each set of managed fields on one line, which halves the size. */
function toYaml(value: unknown): string {
  const document = new Document(value, { aliasDuplicateObjects: false });
  visit(document, {
    Pair(_, { key, value: node }) {
      if (String(key) === "fieldsV1" && isMap(node)) node.flow = true;
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

import { execFileSync } from "node:child_process";
import { basename } from "node:path";
import type { Journal } from "./journal.ts";
import type { KubeObject } from "./objects.ts";
import { type Content, parseObjects, Renderer } from "./render.ts";

export interface Commit {
  readonly id: string;
  /** The position in the branch, from 0. */
  readonly index: number;
  /** The earliest and the latest time at which it reached the branch. */
  readonly pushStartMs: number;
  readonly pushEndMs: number;
  /** False if the parent's own files are invalid. */
  readonly isValid: boolean;
  /** The names of the declared children. */
  readonly stacks: ReadonlySet<string>;
  /** The rendered objects of each declared child, by its namespace. */
  readonly children: ReadonlyMap<string, Content | "invalid">;
}

export interface Repository {
  /** Oldest first. */
  readonly commits: readonly Commit[];
  readonly commitById: ReadonlyMap<string, Commit>;
  /** The namespace for every name that a child ever had. */
  readonly namespaceByStack: ReadonlyMap<string, string>;
}

/** A child follows a commit at which its own files are valid. Only its removal needs a valid parent. */
export function followsCommit({ children, isValid }: Commit, namespace: string): boolean {
  return children.has(namespace) ? children.get(namespace) !== "invalid" : isValid;
}

const OUTPUT_BYTES_MAX = 1 << 28;

export function runGit(folder: string, args: readonly string[]): string {
  const options = { encoding: "utf8", maxBuffer: OUTPUT_BYTES_MAX } as const;
  return execFileSync("git", ["-C", folder, ...args], options);
}

export function readRepository(folder: string, ageKeyFile: string, journal: Journal): Repository {
  function git(...args: string[]): string {
    return runGit(folder, args).trimEnd();
  }
  const documentsByBlob = new Map<string, readonly KubeObject[] | undefined>();
  function documentsOf(blob: string): readonly KubeObject[] | undefined {
    if (!documentsByBlob.has(blob)) documentsByBlob.set(blob, parseObjects(git("show", blob)));
    return documentsByBlob.get(blob);
  }
  const { branch, path } = journal.run;
  const renderer = new Renderer(folder, ageKeyFile);
  const namespaceByStack = new Map<string, string>();
  const ids = git("rev-list", "--reverse", `refs/heads/${branch}`).split("\n");
  const pushes = journal.pushes.map((each) => ({ ...each, index: ids.indexOf(each.commit) }));
  const commits = ids.map((id, index): Commit => {
    const listing = git("ls-tree", id, `${path}/`, "apps/").matchAll(/(\w+)\t(.+)/g);
    const entries = new Map([...listing].map(([, object = "", file = ""]) => [file, object]));
    const children = new Map<string, Content | "invalid">();
    const stacks = new Set<string>();
    let isValid = true;
    for (const [file, blob] of [...entries].filter(([each]) => each.startsWith(`${path}/`))) {
      const documents = documentsOf(blob);
      isValid &&= documents !== undefined;
      const namespace = basename(file, ".yaml");
      const [declaration, tree] = [documents?.[0], entries.get(`apps/${namespace}`)];
      if (declaration === undefined || tree === undefined) continue;
      const stack = declaration.metadata.name + (declaration.kind === "HelmRelease" ? "-helm" : "");
      stacks.add(stack);
      namespaceByStack.set(stack, namespace);
      children.set(namespace, renderer.render(tree, namespace) ?? "invalid");
    }
    const push = pushes.find((each) => each.index >= index);
    if (push === undefined) throw new Error(`The journal has no push of the commit ${id}.`);
    return {
      id,
      index,
      pushStartMs: push.startMs,
      pushEndMs: push.endMs,
      isValid,
      stacks,
      children,
    };
  });
  return { commits, commitById: new Map(commits.map((each) => [each.id, each])), namespaceByStack };
}

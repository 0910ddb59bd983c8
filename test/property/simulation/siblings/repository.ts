import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { CommitContent, SimCommit } from "../family/git-server.ts";

/** The child whose history is played twice. */
export const SUBJECT = "api";
export const SIBLINGS = ["db", "web"] as const;
export const CHILDREN = [SUBJECT, ...SIBLINGS] as const;

export type Sibling = (typeof SIBLINGS)[number];
export type Child = (typeof CHILDREN)[number];

/** Small, so that a few objects exceed it. */
export const PRUNE_LIMIT = { objects: 1, percent: 30 } as const;

/** A child's folder and declaration. Its objects are a Server and some ConfigMaps, the pages. */
export interface App {
  readonly isDeclared: boolean;
  readonly release: number;
  /** Whether the Server never gets ready. */
  readonly isBroken: boolean;
  readonly pageCount: number;
  /** An annotation that the declaration adds to each object. */
  readonly edition: number;
  /** `manual` waits for approvals, `frozen` has a window that never opens, and `guarded` goes back by itself. */
  readonly policy: "plain" | "manual" | "frozen" | "guarded";
  readonly fault:
    | "none"
    | "invalid manifest"
    | "unparsable manifest"
    | "rejected declaration"
    | "unparsable declaration";
}

export interface Tree {
  readonly apps: Readonly<Record<Child, App>>;
  /** The parent's only object is the ConfigMap `main`. */
  readonly parent: { readonly release: number; readonly hasTypo: boolean };
}

export interface SiblingsCommit extends SimCommit, Tree {
  readonly trailers: readonly string[];
}

/** What a commit changes. */
export interface Change extends Partial<Readonly<Record<Child, Partial<App>>>> {
  readonly parent?: Partial<Tree["parent"]>;
  readonly trailers?: readonly string[];
}

export function applyChange({ apps, parent }: Tree, change: Change): Tree {
  return {
    parent: { ...parent, ...change.parent },
    apps: {
      api: { ...apps.api, ...change.api },
      db: { ...apps.db, ...change.db },
      web: { ...apps.web, ...change.web },
    },
  };
}

/** Whether a file in the parent's folder is not YAML. */
export function isParentUnreadable({ apps, parent }: Tree): boolean {
  const declared = Object.values(apps).filter(({ isDeclared }) => isDeclared);
  return parent.hasTypo || declared.some(({ fault }) => fault === "unparsable declaration");
}

export const REPAIR: Change = {
  parent: { hasTypo: false },
  db: { fault: "none" },
  web: { fault: "none" },
};

export function renderCommit({ index, apps, parent, trailers }: SiblingsCommit): CommitContent {
  const main = configMap("main", { release: String(parent.release) });
  const files = new Map([
    ["README.md", `commit ${index}`],
    ["prod/main.yaml", toYaml(main, parent.hasTypo)],
  ]);
  for (const name of CHILDREN.filter((each) => apps[each].isDeclared)) {
    const app = apps[name];
    const declaration = toYaml(declare(name, app), app.fault === "unparsable declaration");
    files.set(`prod/${name}.yaml`, declaration);
    files.set(`${name}/main.yaml`, toYaml(server(name, app), app.fault === "unparsable manifest"));
    // A number at the end of a name would look like a generated suffix, which the limit leaves out.
    const pages = Array.from({ length: app.pageCount }, (_, page) =>
      configMap(`${name}${page}x`, {}),
    );
    if (pages.length > 0) {
      files.set(`${name}/pages.yaml`, pages.map((page) => JSON.stringify(page)).join("\n---\n"));
    }
  }
  return { files, message: ["change", "", ...trailers].join("\n") };
}

/** The typo is a missing brace. */
function toYaml(document: JsonObject, hasTypo: boolean): string {
  return JSON.stringify(document).slice(0, hasTypo ? -1 : undefined);
}

const POLICIES: Readonly<Record<App["policy"], JsonObject>> = {
  plain: {},
  manual: { apply: { manual: true } },
  frozen: {
    windows: [{ kind: "deny", schedule: "0 0 1 1 *", duration: "7d", allowOverride: true }],
  },
  guarded: { onFailure: { rollback: true, after: "0s" } },
};

function declare(name: Child, { edition, fault, policy }: App): JsonObject {
  return {
    apiVersion: "lockstep.dev/v1",
    kind: "Stack",
    metadata: { name },
    spec: {
      namespace: name,
      source: { path: name },
      commonMetadata: { annotations: { edition: String(edition) } },
      ...POLICIES[policy],
      ...(fault === "rejected declaration" && { mode: "misspelt" }),
    },
  };
}

/** A sibling's Server has another name, or it would look like a successor, for which a removal waits. */
function server(name: Child, { release, isBroken, fault }: App): JsonObject {
  return {
    apiVersion: "example.org/v1",
    kind: "Server",
    metadata: fault === "invalid manifest" ? {} : { name: name === SUBJECT ? "main" : name },
    spec: { release: String(release), version: "1.0.0", isBroken },
  };
}

function configMap(name: string, data: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data };
}

/** Formats a change for the trace, such as `api release=2 pageCount=3; web fault=invalid manifest`. */
export function formatChange({ trailers = [], ...parts }: Change): string {
  const texts = Object.entries(parts).map(([name, fields]) =>
    [name, ...Object.entries(fields).map((field) => field.join("="))].join(" "),
  );
  return [...texts, ...trailers].join("; ");
}

import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { Random } from "../random.ts";
import { idOfCommit, type SimCommit } from "./git-server.ts";

export const CHILDREN = ["db", "api", "web"] as const;
export const MEMBERS = ["prod", ...CHILDREN] as const;

/**
 * The parent or a child, under any of its names. Its objects are in the namespace of this name.
 * `api` has a `lockstep` gate to `db`.
 */
export type Member = (typeof MEMBERS)[number];

/** The content of a member's folder. Every object carries the number, so a write shows its origin. */
export interface Release {
  /** The index of the commit that introduced it. */
  readonly number: number;
  /** The major version. Only `db` and `api` run one. */
  readonly version: number;
  /** Whether it has the ConfigMap `extra` next to the object `main`. */
  readonly hasExtra: boolean;
  /** `broken` never gets ready, `invalid` fails validation, and `removed` is not in Git. */
  readonly quality: "good" | "broken" | "invalid" | "removed";
}

export interface FamilyCommit extends SimCommit {
  readonly releases: Readonly<Record<Member, Release>>;
  /** The names of the stacks: `web`, then `web-3` after a rename in commit 3. */
  readonly names: Readonly<Record<Member, string>>;
  /** The member that the trailer `Lockstep-Override-Window` names. */
  readonly overrides?: Member | undefined;
}

export function memberOf(stackOrNamespace: string): Member | undefined {
  const [prefix] = stackOrNamespace.split("-");
  return MEMBERS.find((member) => member === prefix);
}

export function isWorkload(member: Member): boolean {
  return member === "db" || member === "api";
}

/** The members whose content a stack's status covers. */
export function scopeOf(member: Member): readonly Member[] {
  return member === "prod" ? MEMBERS : [member];
}

/** The names of the stacks that a commit declares. */
export function namesOf({ names, releases }: FamilyCommit): readonly string[] {
  return MEMBERS.flatMap((member) => (releases[member].quality === "removed" ? [] : names[member]));
}

/** Whether a child is added, removed or renamed between two commits. */
export function isRelocated(child: Member, a: FamilyCommit, b: FamilyCommit): boolean {
  const [nameA, nameB] = [a, b].map(
    ({ names, releases }) => releases[child].quality !== "removed" && names[child],
  );
  return nameA !== nameB;
}

export function drawFirstCommit(random: Random): FamilyCommit {
  function draw(): Release {
    return { number: 0, version: 1, hasExtra: random.chance(0.3), quality: "good" };
  }
  return {
    index: 0,
    id: idOfCommit(0),
    releases: { prod: draw(), db: draw(), api: draw(), web: draw() },
    names: { prod: "prod", db: "db", api: "api", web: "web" },
  };
}

/** A commit that changes none, one or several members, and may rename or remove a child. */
export function drawNextCommit(
  random: Random,
  before: FamilyCommit,
  { isFaultFree, hasRemovals }: { readonly isFaultFree: boolean; readonly hasRemovals: boolean },
): FamilyCommit {
  const index = before.index + 1;
  const releases = { ...before.releases };
  const changed = random.pick<readonly Member[]>([
    [],
    ["prod"],
    ["db"],
    ["api"],
    ["web"],
    ["db", "api"],
    ["db", "api"],
    ["prod", "web"],
    MEMBERS,
  ]);
  for (const member of changed) {
    const { version, hasExtra } = releases[member];
    releases[member] = {
      number: index,
      version: member === "api" ? releases.db.version : version + Number(member === "db"),
      hasExtra: hasExtra !== random.chance(0.35),
      quality: isFaultFree ? "good" : drawQuality(random, member),
    };
  }
  if (hasRemovals && before.releases.web.quality !== "removed" && random.chance(0.4)) {
    releases.web = { number: index, version: 1, hasExtra: false, quality: "removed" };
  }
  const renamed = random.chance(isFaultFree ? 0.05 : 0.25) ? random.pick(CHILDREN) : undefined;
  return {
    index,
    id: idOfCommit(index),
    releases,
    names: { ...before.names, ...(renamed && { [renamed]: `${renamed}-${index}` }) },
    overrides: !isFaultFree && random.chance(0.2) ? random.pick(MEMBERS) : undefined,
  };
}

/** The commit with a new release of `web`. */
export function withChartUpgrade(commit: FamilyCommit): FamilyCommit {
  const web = { ...commit.releases.web, number: commit.index };
  return { ...commit, releases: { ...commit.releases, web } };
}

function drawQuality(random: Random, member: Member): Release["quality"] {
  const roll = random.int(100);
  if (roll < 10) return "invalid";
  return roll < 22 && isWorkload(member) ? "broken" : "good";
}

/** A commit that repairs each broken or invalid release. `undefined` if there is none. */
export function findRepair(before: FamilyCommit): FamilyCommit | undefined {
  const faulty = MEMBERS.filter((member) =>
    ["broken", "invalid"].includes(before.releases[member].quality),
  );
  if (faulty.length === 0) return undefined;
  const index = before.index + 1;
  const releases = { ...before.releases };
  for (const member of faulty) {
    releases[member] = { ...releases[member], number: index, quality: "good" };
  }
  return { index, id: idOfCommit(index), releases, names: before.names };
}

export function messageOf({ overrides, names }: FamilyCommit): string {
  return overrides ? `change\n\nLockstep-Override-Window: ${names[overrides]}` : "change";
}

/** The repository's files by path. */
export function filesOf(
  { index, releases, names }: FamilyCommit,
  hasChart: boolean,
): ReadonlyMap<string, string> {
  const files = new Map([["README.md", `commit ${index}`]]);
  const declared = CHILDREN.filter((child) => releases[child].quality !== "removed");
  if (hasChart && declared.includes("web")) files.set("web/Chart.yaml", "name: web");
  for (const member of ["prod", ...declared] as const) {
    const release = releases[member];
    files.set(`${member}/main.yaml`, JSON.stringify(mainManifest(member, release)));
    if (release.hasExtra) {
      files.set(`${member}/extra.yaml`, JSON.stringify(configMap("extra", release)));
    }
  }
  for (const child of declared) {
    const helm = hasChart && child === "web" ? { releaseName: "web" } : undefined;
    const document = {
      apiVersion: "lockstep.dev/v1",
      kind: "Stack",
      metadata: { name: names[child] },
      spec: { namespace: child, source: { path: child }, helm },
    };
    files.set(`prod/${child}.yaml`, JSON.stringify(document));
  }
  return files;
}

function configMap(name: string, { number }: Release): JsonObject {
  const data = { release: String(number), setting: "from-git" };
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data };
}

function mainManifest(member: Member, release: Release): JsonObject {
  if (release.quality === "invalid") return { ...configMap("main", release), metadata: {} };
  if (!isWorkload(member)) return configMap("main", release);
  const annotations = { "lockstep.dev/after": "Server.example.org/db/main@lockstep" };
  return {
    apiVersion: "example.org/v1",
    kind: "Server",
    metadata: { name: "main", ...(member === "api" && { annotations }) },
    spec: {
      release: String(release.number),
      setting: "from-git",
      version: `${release.version}.0.0`,
      isBroken: release.quality === "broken",
    },
  };
}

/** Formats a commit for the trace, such as `c03: db r3 v2 +extra broken; web-3 r0 v1`. */
export function formatFamilyCommit({ id, releases, names, overrides }: FamilyCommit): string {
  const members = MEMBERS.map((member) => {
    const { number, version, hasExtra, quality } = releases[member];
    return [
      `${names[member]} r${number}`,
      isWorkload(member) && `v${version}`,
      hasExtra && "+extra",
      quality !== "good" && quality,
      overrides === member && "(override)",
    ];
  });
  return `${id.slice(0, 3)}: ${members.map((words) => words.filter(Boolean).join(" ")).join("; ")}`;
}

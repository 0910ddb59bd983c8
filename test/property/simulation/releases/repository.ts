import { type JsonObject, listAt, textAt } from "../../../../src/core/model/object/json.ts";
import type { PromotionPort } from "../../../../src/ports/promotion-port.ts";
import type { CommitRelation } from "../../../../src/ports/source-port.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import type { Random } from "../random.ts";

const DB = "Deployment.apps/shop/db";

/** `db`, `api`, `oven` and `flags` are in the child `shop`, `web` in `front`, and `mail` in `late`. */
export type Part = Workload | "flags" | "mail";
export type Workload = "db" | "api" | "web" | "oven";

/**
 * What a commit declares. The notes are changes that concern no workload. `pause` is that of `db`,
 * `stop` scales it to zero, `replicas` those of `api` unless 0, and `hook` the version of the hook's image.
 */
export type Content = Readonly<
  Record<
    | Part
    | "migration"
    | "readme"
    | "shopNote"
    | "frontNote"
    | "pause"
    | "stop"
    | "replicas"
    | "hook",
    number
  >
>;

/** How `api` uses `db`, the ConfigMap `flags`, and a Secret and a Service that are not in Git. */
export interface Wiring {
  /** Whether an annotation says that it needs `db`. */
  readonly isDeclared: boolean;
  readonly reads: "env" | "volume";
  readonly isJobHarmless: boolean;
  /** The host of its cache, which is outside Git. */
  readonly cache?: string;
}

/** What a stack has besides the parts that it releases. */
export interface Extras {
  /** The workload `oven`, which needs nothing and which a bot bumps. */
  readonly hasOven: boolean;
  /** A hook that runs before each release. It is a migration only if its image changes. */
  readonly hasHook: boolean;
  /** A volume claim of `db`. */
  readonly hasClaim: boolean;
}

export function drawExtras(random: Random): Extras {
  return { hasOven: random.chance(0.5), hasHook: random.chance(0.3), hasClaim: random.chance(0.3) };
}

interface Layout {
  /** Those of the child `shop`. */
  readonly gates: JsonObject;
  readonly parts: readonly Part[];
  readonly wiring?: Wiring | undefined;
  readonly extras?: Extras | undefined;
}

export interface Commit {
  readonly id: string;
  readonly content: Content;
  readonly files: Readonly<Record<string, string>>;
}

export function isWorkload(part: Part): part is Workload {
  return part !== "flags" && part !== "mail";
}

/** 0 if the object is absent. */
export function versionOf(live: JsonObject | undefined): number {
  const image = textAt(listAt(live, "spec", "template", "spec", "containers")[0], "image");
  return Number.parseInt(image?.split(":")[1] ?? textAt(live, "data", "x") ?? "0", 10);
}

function deployment(name: string, version: number, after?: string, wiring?: Wiring): string {
  const labels = { app: name };
  // The first installation need not prove itself, which saves time.
  const stableFor = version === 1 ? "0s" : undefined;
  const containers = [{ name: "main", image: `example/${name}:${version}.0.0` }];
  return JSON.stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: {
      name,
      annotations: { "lockstep.dev/after": after, "lockstep.dev/stable-for": stableFor },
    },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: wiring ? wire(containers, wiring) : { containers } },
    },
  });
}

function withSpec(
  manifest: string,
  spec: JsonObject | false,
  podSpec?: JsonObject | false,
): string {
  const body = JSON.parse(manifest);
  Object.assign(body.spec, spec);
  Object.assign(body.spec.template.spec, podSpec);
  return JSON.stringify(body);
}

function wire([container]: readonly JsonObject[], { cache = "cache", reads }: Wiring): JsonObject {
  const volumes = [
    { name: "password", secret: { secretName: "password" } },
    ...(reads === "volume" ? [{ name: "flags", configMap: { name: "flags" } }] : []),
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  const env = reads === "env" && { envFrom: [{ configMapRef: { name: "flags" } }] };
  return {
    volumes,
    containers: [{ ...container, args: [`--cache=${cache}:6379`], volumeMounts, ...env }],
  };
}

function migration(version: number, isHarmless = false): string {
  const annotations = isHarmless ? { "lockstep.dev/harmless": "true" } : {};
  const containers = [{ name: "main", image: "example/migrate:1.0.0" }];
  const spec = { template: { spec: { restartPolicy: "Never", containers } } };
  const metadata = { name: `migrate-${version}`, annotations };
  return JSON.stringify({ apiVersion: "batch/v1", kind: "Job", metadata, spec });
}

function hook(version: number): string {
  const containers = [{ name: "main", image: `example/prepare:${version}.0.0` }];
  const spec = { template: { spec: { restartPolicy: "Never", containers } } };
  const metadata = { name: "prepare", annotations: { "argocd.argoproj.io/hook": "PreSync" } };
  return JSON.stringify({ apiVersion: "batch/v1", kind: "Job", metadata, spec });
}

function child(name: string, settings: JsonObject = {}): string {
  return stackDocument(name, { source: { path: name }, namespace: "shop", ...settings });
}

function filesOf(content: Content, { extras, gates, parts, wiring }: Layout): Commit["files"] {
  const folder = hasChildren(parts) ? "shop" : "prod";
  const after = JSON.stringify(wiring ? {} : { "lockstep.dev/after": DB });
  const api = deployment("api", content.api, wiring?.isDeclared === false ? undefined : DB, wiring);
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "db" } }];
  const db = withSpec(
    deployment("db", content.db),
    { ...(content.pause > 0 && { paused: true }), ...(content.stop > 0 && { replicas: 0 }) },
    extras?.hasClaim && { volumes },
  );
  const files: readonly (readonly [isPresent: boolean, path: string, text: string])[] = [
    [true, "README.md", `${content.readme}`],
    [hasChildren(parts), "prod/shop.yaml", child("shop", { gates })],
    [parts.includes("web"), "prod/front.yaml", child("front")],
    [parts.includes("mail"), "prod/late.yaml", child("late", { dependsOn: ["shop"] })],
    [true, `${folder}/db.yaml`, db],
    [
      parts.includes("api"),
      `${folder}/api.yaml`,
      withSpec(api, content.replicas > 0 && { replicas: content.replicas }),
    ],
    [extras?.hasOven === true, `${folder}/oven.yaml`, deployment("oven", content.oven)],
    [extras?.hasHook === true, `${folder}/hook.yaml`, hook(content.hook)],
    [
      content.migration > 0,
      `${folder}/job.yaml`,
      migration(content.migration, wiring?.isJobHarmless),
    ],
    [
      parts.includes("flags"),
      `${folder}/flags.yaml`,
      configMapText("flags", `${content.flags}`, after),
    ],
    [true, "front/web.yaml", deployment("web", content.web, `${DB}@lockstep`)],
    [true, "late/mail.yaml", configMapText("mail", `${content.mail}`)],
    [content.shopNote > 0, `${folder}/note.yaml`, configMapText("a", `${content.shopNote}`)],
    [content.frontNote > 0, "front/note.yaml", configMapText("b", `${content.frontNote}`)],
  ];
  return Object.fromEntries(files.flatMap(([isPresent, ...file]) => (isPresent ? [file] : [])));
}

/** Otherwise `prod` has the objects of `shop` itself. */
export function hasChildren(parts: readonly Part[]): boolean {
  return parts.includes("web") || parts.includes("mail");
}

/** One linear branch, and the branch that it is promoted to. */
export class Repository {
  readonly commits: Commit[] = [];
  readonly clones = new Set<FakeSource>();
  /** The index of the promoted commit. */
  promoted = -1;
  readonly #layout: Layout;

  constructor(layout: Layout) {
    this.#layout = layout;
    this.commit({});
  }

  get tip(): Content {
    const first = { db: 1, api: 1, web: 1, oven: 1, flags: 1, mail: 1, hook: 1 };
    return (
      this.commits.at(-1)?.content ?? {
        ...first,
        migration: 0,
        readme: 0,
        shopNote: 0,
        frontNote: 0,
        pause: 0,
        stop: 0,
        replicas: 0,
      }
    );
  }

  commit(changes: Partial<Content>): void {
    const content = { ...this.tip, ...changes };
    const files = filesOf(content, this.#layout);
    const message = `change ${this.commits.length}`;
    this.commits.push({ id: new FakeSource().commit(files, message), content, files });
    for (const clone of this.clones) clone.commit(files, message);
  }

  clone(): FakeSource {
    const clone = new FakeSource();
    clone.relate = async (commit, other) => this.#relate(commit, other);
    for (const [index, { files }] of this.commits.entries()) clone.commit(files, `change ${index}`);
    this.clones.add(clone);
    return clone;
  }

  /** @param travel Takes the time of a request. */
  promotionPort(travel: () => Promise<void>, onPush: (commit: Commit) => void): PromotionPort {
    return {
      contains: async (_, commit) =>
        this.promoted < 0 ? undefined : this.#indexOf(commit) <= this.promoted,
      previewMerge: async (_, commit) => ({
        commits: new Set(
          this.commits.slice(this.promoted + 1, this.#indexOf(commit) + 1).map(({ id }) => id),
        ),
      }),
      findNeighbors: async () => new Map(),
      fastForward: async (_, id, mayPush) => {
        await travel();
        const index = this.#indexOf(id);
        const commit = this.commits[index];
        if (commit === undefined || !mayPush()) return false;
        if (index > this.promoted) onPush(commit);
        this.promoted = Math.max(this.promoted, index);
        return true;
      },
      close: async () => undefined,
    };
  }

  #indexOf(commit: string): number {
    return this.commits.findIndex(({ id }) => id === commit);
  }

  #relate(commit: string, other: string): CommitRelation {
    if (commit === other) return "same";
    return this.#indexOf(commit) < this.#indexOf(other) ? "ancestor" : "descendant";
  }
}
